"""Tests a ring of five while nodes are down, with N = 3 and R = W = 2.

If one node is killed or stands still, no read or write fails. While two nodes live, none fails for
lack of a key's replicas. This is sloppy quorums and hinted handoff (Dynamo, section 4.6)."""

import random
import re
import signal
import threading
import time
import unittest

from cluster import Cluster, ReplyError, pairs, wait_until

# A program gets this reply if its home died or hung while running it.
UNKNOWN = "NOQUORUM the key's home did not answer"


class Load:
    """A context manager whose clients write and read through some nodes, one thread each.
    `failures` lists the failed operations, and `done` counts the others."""

    def __init__(self, nodes, keys=200, may_be_unknown=("INCR",)):
        self.keys = keys
        self.may_be_unknown = may_be_unknown
        self.failures = []
        self.unknown = 0
        self.done = 0
        self.stopping = False
        self.threads = [threading.Thread(target=self.work, args=(number, node))
                        for number, node in enumerate(nodes)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *unused):
        self.stopping = True
        for thread in self.threads:
            thread.join()

    def go_on(self, operations=100):
        """Waits until so many more operations are done."""
        goal = self.done + operations
        wait_until(lambda: self.done >= goal or self.failures, "the clients go on")

    def work(self, number, node):
        chance = random.Random(number)
        try:
            with node.connect() as connection:
                while not self.stopping:
                    self.act(connection, chance, node.port)
        except OSError as error:
            self.failures.append("port %d: %r" % (node.port, error))

    def act(self, connection, chance, port):
        key = "key:%d" % chance.randrange(self.keys)
        command = chance.choice([
            ("SET", key, "v"), ("GET", key), ("DYN.GET", key), ("DYN.SIBLINGS", key),
            ("DEL", key), ("INCR", "count:" + key), ("MERGE", key)])
        began = time.monotonic()
        if command[0] == "MERGE":
            answer = connection.ask("DYN.GET", key)
            if not isinstance(answer, ReplyError):
                answer = connection.ask("DYN.PUT", key, answer[0], "w")
        else:
            answer = connection.ask(*command)
        if not isinstance(answer, ReplyError):
            self.done += 1
        elif command[0] in self.may_be_unknown and str(answer).startswith(UNKNOWN):
            self.unknown += 1
        else:
            self.failures.append("port %d: %s after %.3f s: %s" % (
                port, command, time.monotonic() - began, answer))


class OutagesTest(unittest.TestCase):

    def check(self, load, unknown):
        self.assertEqual(load.failures, [])
        self.assertLessEqual(load.unknown, unknown)

    def test_nobody_notices_one_node_of_five_that_is_killed(self):
        with Cluster(5) as cluster:
            victim, *others = cluster.nodes
            clients = 4 * others  # many, so that some are at work at the victim
            with Load(clients) as load:
                for _ in range(3):
                    load.go_on(500)
                    victim.kill()
                    load.go_on(500)
                    victim.start()
                    cluster.wait_ready()
            # Each client has at most one command in flight at the node that dies.
            self.check(load, 3 * len(clients))
            self.assertGreaterEqual(others[0].status("links-lost"), 3)

    def test_nobody_notices_one_node_of_five_that_stands_still(self):
        with Cluster(5) as cluster:
            victim, *others = cluster.nodes
            with Load(others) as load:
                for pause in (0.1, 0.7, 3.5):
                    load.go_on(500)
                    victim.process.send_signal(signal.SIGSTOP)
                    time.sleep(pause)
                    if pause > 3:
                        wait_until(lambda: others[0].status("nodes-lost"), "it counts as down")
                        load.go_on()
                    victim.process.send_signal(signal.SIGCONT)
                cluster.wait_ready()
            self.check(load, 3 * len(others))
            wait_until(lambda: re.search(r"this node stood still for ([3-9]|\d\d+)\d{3} ms",
                                         victim.log()), victim.log)
            with victim.connect() as connection:
                self.assertGreaterEqual(pairs(connection.call("DYN.STATUS"))["pauses"], 1)

    def test_nobody_notices_one_killed_while_another_stands_still(self):
        with Cluster(5) as cluster:
            dead, still, *others = cluster.nodes
            # Both are programs. If their home dies while a witness is silent, nobody knows the end.
            with Load(others, may_be_unknown=("INCR", "DEL")) as load:
                load.go_on()
                still.process.send_signal(signal.SIGSTOP)
                time.sleep(1)
                dead.kill()
                time.sleep(2)
                load.go_on()
                dead.start()
                still.process.send_signal(signal.SIGCONT)
                cluster.wait_ready()
            self.check(load, 2 * len(others))

    def test_cluster_commands_show_who_is_down(self):
        with Cluster(5, node_timeout=1000, gossip_interval=300) as cluster:
            asked, second, *victims = cluster.nodes
            ids = [node.id() for node in victims]
            with asked.connect() as connection:
                self.assert_shown(connection, cluster, ids[:0])
                victims[0].kill()
                self.assert_shown(connection, cluster, ids[:1])
                self.assertEqual(self.cluster_info(connection), ("ok", 16384, 0))
                for node in victims[1:]:
                    node.kill()
                self.assert_shown(connection, cluster, ids)
                # Two of five are enough for a write, but some slots had their three copies elsewhere.
                state, served, failed = self.cluster_info(connection)
                self.assertEqual((state, served + failed), ("ok", 16384))
                self.assertGreater(failed, 0)
                self.assertLess(failed, 16384)
                second.kill()
                wait_until(lambda: self.cluster_info(connection) == ("fail", 0, 16384))

    def cluster_info(self, connection):
        text = connection.call("CLUSTER", "INFO").decode()
        info = dict(line.split(":") for line in text.split())
        self.assertEqual(info["cluster_slots_assigned"], "16384")
        return (info["cluster_state"], int(info["cluster_slots_ok"]),
                int(info["cluster_slots_fail"]))

    def assert_shown(self, connection, cluster, down):
        """Exactly the nodes in `down` must be down in NODES, SHARDS and DYN.NODES, and missing
        in SLOTS."""
        def in_nodes():
            lines = [line.split() for line in connection.call("CLUSTER", "NODES").decode().splitlines()]
            self.assertEqual(len(lines), len(cluster.nodes))
            for line in lines:
                self.assertEqual("fail" in line[2].split(","), line[7] == "disconnected", line)
            return {line[0] for line in lines if line[7] == "disconnected"}
        wait_until(lambda: in_nodes() == set(down))
        shards = [pairs(shard) for shard in connection.call("CLUSTER", "SHARDS")]
        health = {pairs(node)["id"].decode(): pairs(node)["health"]
                  for shard in shards for node in shard["nodes"]}
        self.assertEqual({node for node, is_ in health.items() if is_ == b"fail"}, set(down))
        for _, _, *nodes in connection.call("CLUSTER", "SLOTS"):
            self.assertEqual({node[2].decode() for node in nodes}, set(health) - set(down))

    def test_keys_whose_replicas_are_gone_are_written_and_read(self):
        with Cluster(5) as cluster:
            with cluster.nodes[0].connect() as connection:
                ports = [node[2] for node in connection.call("DYN.PREFLIST", "cart")]
                connection.call("SET", "cart", "before")
            replicas = [node for port in ports for node in cluster.nodes if node.port == port]
            for gone, victim in enumerate(replicas, 1):
                victim.kill()
                for number, node in enumerate(cluster.nodes):
                    if node.process is None:
                        continue
                    with node.connect() as connection:
                        with self.subTest(gone=gone, through=number):
                            self.use(connection, "cart", "%d.%d" % (gone, number), gone)
                            if gone < len(replicas):
                                new = "new:{cart}:%d.%d" % (gone, number)
                                self.use(connection, new, "v", gone)
            self.come_back(cluster, replicas)

    def use(self, connection, key, value, gone):
        context, _ = connection.call("DYN.GET", key)
        connection.call("DYN.PUT", key, context, value)
        self.assertEqual(connection.call("DYN.GET", key)[1], [value.encode()])
        self.assertEqual(connection.call("SET", key, value + "!"), "OK")
        self.assertEqual(connection.call("GET", key), value.encode() + b"!")
        if gone == 1:
            self.assertEqual(connection.call("APPEND", key, "?"), len(value) + 2)
        else:  # it builds on a value that does not merge
            self.assertRaisesRegex(ReplyError, "^NOQUORUM", connection.call, "APPEND", key, "?")
            self.assertEqual(connection.call("GET", key), value.encode() + b"!")
        self.assertEqual(connection.call("DEL", key), 1)
        self.assertIsNone(connection.call("GET", key))
        self.assertEqual(connection.call("SET", key, value), "OK")

    def come_back(self, cluster, replicas):
        """The three replicas must get the writes that they missed. No copy may stay behind."""
        with next(node for node in cluster.nodes if node.process is not None).connect() as last:
            value = last.call("GET", "cart")
        for node in replicas:
            node.start()
        cluster.wait_ready()
        wait_until(lambda: not any(node.status("hints-pending") for node in cluster.nodes),
                   "no hints remain")
        for node in cluster.nodes:
            with node.connect() as connection:
                self.assertEqual(connection.call("DYN.GET", "cart", "R", 3)[1], [value])


if __name__ == "__main__":
    unittest.main()
