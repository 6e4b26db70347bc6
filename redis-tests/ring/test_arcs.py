#!/usr/bin/python3
"""`placement arcs`: a running ring takes it and gives it up, and it refuses unequal weights."""

import unittest

from cluster import Cluster, pairs, wait_until
from ring_load import RingLoad

OLD_OPTION = "the ring's placement arcs holds, not this node's equal"


def ask(node, *command):
    with node.connect() as connection:
        return connection.ask(*command)


def lists_of(node):
    return {tuple(nodes) for _, _, nodes in ask(node, "DYN.RING")}


def replicas_of(node):
    """Those of each of the 256 partitions."""
    return [set(nodes) for first, last, nodes in ask(node, "DYN.RING")
            for _ in range(first, last + 1, 64)]


def of_members(node, field):
    return sorted(pairs(row)[field] for row in ask(node, "DYN.NODES"))


class ArcsTest(unittest.TestCase):
    def change(self, cluster, placement):
        self.assertEqual(ask(cluster.nodes[0], "DYN.SETTINGS", "PLACEMENT", placement), "OK")
        for node in cluster.nodes:
            wait_until(lambda: pairs(ask(node, "DYN.SETTINGS"))["placement"] == placement)
        cluster.wait_ready()

    def test_a_ring_under_load_takes_arcs_gains_a_node_and_loses_one(self):
        with Cluster(4, placement="equal") as cluster:
            first = cluster.nodes[0]
            with RingLoad(cluster.nodes, threads=2) as load:
                wait_until(lambda: load.done > 200)
                plan = pairs(ask(first, "DYN.PLAN", "PLACEMENT", "arcs"))
                before = replicas_of(first)
                self.change(cluster, b"arcs")
                self.assertEqual(len(lists_of(first)), 4)
                self.assertGreater(plan["bytes-moved"], 0)
                self.assertEqual(plan["partitions-moved"],
                                 sum(old != new for old, new in zip(before, replicas_of(first))))
                cluster.add(placement="equal").await_log(OLD_OPTION)
                cluster.wait_ready()
                self.assertEqual(len(lists_of(first)), 5)
                leaver = cluster.nodes.pop(1)
                load.let_go(leaver)
                self.assertEqual(ask(leaver, "DYN.LEAVE"), "OK")
                self.assertEqual(leaver.wait_end(), 0)
                cluster.wait_ready()
            self.assertEqual(load.failures, [])
            self.assertEqual(first.stop(), 0)
            first.start()
            cluster.wait_ready()
            first.await_log(OLD_OPTION, times=2)
            self.assertEqual(of_members(first, "tokens"), [64] * 4)
            self.change(cluster, b"equal")
            self.assertGreater(len(lists_of(first)), 4)
            for node in cluster.nodes:
                ask(node, "DYN.REPAIR")
            with first.connect() as connection:
                self.assertEqual(load.lost(connection), [])

    def test_arcs_refuse_unequal_weights(self):
        refusal = "placement arcs needs equal weights"
        with Cluster(2, placement="arcs", weight=2) as cluster:
            first, second = cluster.nodes
            self.assertIn(refusal, str(ask(first, "DYN.PLAN", "JOIN", 1, "default")))
            joiner = cluster.add()
            self.assertEqual(joiner.wait_end(), 1)
            self.assertIn(refusal + ": give the node `weight 2`, not 1", cluster.nodes.pop().log())
            self.assertEqual(second.stop(), 0)
            second.options.update(weight=3, zone="new")
            second.start()
            second.await_log("this node keeps its weight, because " + refusal)
            wait_until(lambda: b"new" in of_members(first, "zone"))
            self.assertEqual(of_members(first, "weight"), [b"2", b"2"])
            self.change(cluster, b"equal")
            wait_until(lambda: of_members(first, "weight") == [b"2", b"3"])
            for command in ("DYN.PLAN", "DYN.SETTINGS"):
                self.assertIn(refusal, str(ask(first, command, "PLACEMENT", "arcs")))

    def test_tokens_stay_and_bad_words_are_refused(self):
        with Cluster(1, placement="tokens") as cluster:
            for command in ("DYN.PLAN", "DYN.SETTINGS"):
                for words, error in ((["arcs"], "cannot change from or to placement tokens"),
                                     (["tokens"], "must be equal or arcs"),
                                     (["arcs", "PLACEMENT", "arcs"], "syntax error")):
                    self.assertIn(error, str(ask(cluster.nodes[0], command, "PLACEMENT", *words)))


if __name__ == "__main__":
    unittest.main()
