"""Steps of an operator that would lose data or split a ring. Each is refused, with the way out."""

import shutil
import unittest

from cluster import Cluster, ReplyError, wait_until
from ctl import run_ctl


def ask(node, *words):
    with node.connect() as client:
        return client.ask(*words)


def copy_of(node):
    return shutil.copytree(node.directory, node.directory + ".copy")


class Quorums(unittest.TestCase):

    def test_r_falls_only_when_all_replicas_have_the_earlier_writes(self):
        with Cluster(3) as ring:
            first, last = ring.nodes[0], ring.nodes[2]
            self.assertRegex(str(ask(first, "DYN.SETTINGS", "R", 1, "W", 3)),
                             "^ERR with R 1, .* first send DYN.SETTINGS W 3")
            self.assertRegex(str(ask(first, "DYN.SETTINGS", "N", 2, "R", 1)), "first lower N")
            last.stop()
            self.assertEqual(ask(first, "SET", "k", "on two replicas"), "OK")
            self.assertEqual(ask(first, "DYN.SETTINGS", "W", 3), "OK")
            self.assertRegex(str(ask(first, "DYN.SETTINGS", "R", 1)), "run `cartwheelctl repair`")
            last.start()
            ring.wait_ready()
            run_ctl("-p", first.port, "repair")
            self.assertEqual(ask(first, "DYN.SETTINGS", "R", 1), "OK")
            self.assertEqual(ask(last, "GET", "k"), b"on two replicas")


class Directories(unittest.TestCase):

    def test_the_memory_engine_does_not_start_beside_a_store(self):
        with Cluster(1, engine="lmdb") as ring:
            node = ring.nodes[0]
            ask(node, "SET", "k", "v")
            node.stop()
            node.options["engine"] = "memory"
            node.start()
            self.assertEqual(node.wait_end(), 1)
            self.assertIn("Start it with `engine lmdb`, or remove", node.log())
            node.options["engine"] = "lmdb"
            ring.start()
            self.assertEqual(ask(node, "GET", "k"), b"v")

    def test_an_old_copy_starts_only_with_its_whole_ring_or_by_order(self):
        with Cluster(3, engine="lmdb", tombstone_min_age=2, w=3) as ring:
            first, moved, last = ring.nodes
            ask(first, "SET", "k", "deleted")
            last.stop()
            for node in first, moved:
                node.stop()
            together = [shutil.copytree(n.directory, n.directory + ".all") for n in ring.nodes]
            old = copy_of(last)
            ring.start()
            ring.wait_ready()
            wait_until(lambda: not isinstance(ask(first, "DEL", "k"), ReplyError))
            wait_until(lambda: all(node.status("tombstones-dropped") for node in ring.nodes))
            for node in ring.nodes:
                node.stop()
            first.directory, moved.directory = copy_of(first), copy_of(moved)
            ring.start()

            last.stop()
            last.directory = old
            for _ in range(2):
                last.start()
                self.assertEqual(last.wait_end(), 1)
            self.assertIn("this directory is an old copy", last.log())
            self.assertIsNone(ask(first, "GET", "k"))
            last.options["recover"] = "yes"
            last.start()
            ring.wait_ready()
            last.stop()
            del last.options["recover"]
            last.start()
            ring.wait_ready()

            for node, directory in zip(ring.nodes, together):
                node.stop()
                node.directory = directory
            ring.start()
            run_ctl("-p", first.port, "repair")
            self.assertEqual(ask(last, "GET", "k"), b"deleted")


class LateSeeds(unittest.TestCase):

    def test_of_nodes_with_data_only_the_first_seed_serves(self):
        ring = Cluster(3, engine="lmdb")
        self.addCleanup(ring.stop)
        for node in ring.nodes:
            seeds, node.seeds = node.seeds, ""
            node.start()
            wait_until(node.serves)
            ask(node, "SET", "whose", node.port)
            node.stop()
            node.seeds = seeds
        first, *others = ring.nodes
        for node in ring.nodes:
            node.start()
            wait_until(first.serves)
        for node in others:
            node.await_log("start it with an empty directory")
            self.assertRegex(str(ask(node, "SET", "lock", 1, "NX")), "^LOADING ")
        first.stop()
        self.assertFalse(any(node.serves() for node in others), "a silent seed may still serve")
        for node in others:
            node.stop()
            shutil.rmtree(node.directory)
        ring.start()
        self.assertEqual(ask(others[0], "GET", "whose"), b"%d" % first.port)


if __name__ == "__main__":
    unittest.main()
