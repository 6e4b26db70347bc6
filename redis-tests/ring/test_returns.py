"""What clients see while a node is away, and when it returns with or without its directory."""

import contextlib
import shutil
import threading
import time
import unittest

from cluster import Cluster, ReplyError, pairs, wait_until

CACHE = {"engine": "memory", "maxmemory": "100mb", "maxmemory_policy": "allkeys-lru"}
SLOTS = 16384


def answers_ping(node):
    """Tries many times, so that the caller learns of the first PONG at once."""
    for _ in range(100):
        with contextlib.suppress(OSError), node.connect() as connection:
            if connection.ask("PING") == "PONG":
                return True
        time.sleep(0.002)
    return False


class Writer(threading.Thread):

    def __init__(self, node):
        super().__init__(daemon=True)
        self.connection = node.connect(60)
        self.errors = []
        self.rounds = 0
        self.ended = threading.Event()

    def run(self):
        while not self.ended.wait(0.005):
            key = self.rounds % 100
            for command in (("SET", key, "value"), ("GET", key), ("INCR", "count%d" % key)):
                if isinstance(reply := self.connection.ask(*command), ReplyError):
                    self.errors.append((command, reply))
            self.rounds += 1

    def wait_for_rounds(self, count):
        goal = self.rounds + count
        wait_until(lambda: self.rounds >= goal, "the client goes on")

    def end(self):
        self.ended.set()
        self.join()
        self.connection.close()


class RollingRestart(unittest.TestCase):

    def test_it_is_enough_to_wait_for_ping(self):
        with Cluster(3) as cluster:
            for stays in cluster.nodes:
                cluster.wait_ready()
                writer = Writer(stays)
                writer.start()
                try:
                    for node in cluster.nodes:
                        if node is stays:
                            continue
                        self.assertEqual(node.stop(), 0)
                        # Meanwhile the peers' pauses between two dials grow.
                        writer.wait_for_rounds(250)
                        node.start()
                        wait_until(lambda: answers_ping(node), node.log)
                    writer.wait_for_rounds(20)
                finally:
                    writer.end()
                self.assertEqual(writer.errors, [])


class EmptiedCacheNode(unittest.TestCase):

    def empty(self, node):
        node.kill()
        shutil.rmtree(node.directory)

    def test_it_replaces_the_member_at_its_address(self):
        with Cluster(3, **CACHE) as cluster:
            node = cluster.nodes[0]
            before = node.id()
            with node.connect() as connection:
                connection.call("SET", "key", "value")
            self.empty(node)
            node.start()
            cluster.wait_ready()
            self.assertNotEqual(node.id(), before)
            node.await_log("member %s has this node's address" % before)

    def test_without_a_majority_it_waits_and_names_the_way_out(self):
        with Cluster(3, **CACHE) as cluster:
            *emptied, last = cluster.nodes
            lost = [node.id() for node in emptied]
            for node in emptied:
                self.empty(node)
            for node in emptied:
                node.start()
            for node in emptied:
                wait_until(lambda: "DYN.REMOVE and FORCE" in node.log(), node.log)
                self.assertFalse(node.serves())
            with last.connect() as connection:
                wait_until(lambda: connection.ask("DYN.REMOVE", *lost, "FORCE") == "OK", last.log)
            cluster.wait_ready()

    def test_a_node_with_a_disk_replaces_nobody_by_itself(self):
        with Cluster(3) as cluster:
            node = cluster.nodes[1]
            self.empty(node)
            node.start()
            wait_until(lambda: "to take its place use DYN.REPLACE" in node.log(), node.log)
            self.assertFalse(node.serves())


def masters(ranges):
    """Takes (first slot, last slot, id). Returns the id for each slot."""
    return {slot: id for first, last, id in ranges for slot in range(int(first), int(last) + 1)}


def three_maps(connection):
    lines = [line.split() for line in connection.call("CLUSTER", "NODES").splitlines()]
    shards = [pairs(shard) for shard in connection.call("CLUSTER", "SHARDS")]
    return [
        masters((run.split(b"-")[0], run.split(b"-")[-1], line[0])
                for line in lines for run in line[8:]),
        masters((first, last, pairs(shard["nodes"][0])["id"]) for shard in shards
                for first, last in zip(shard["slots"][::2], shard["slots"][1::2])),
        masters((run[0], run[1], run[2][2]) for run in connection.call("CLUSTER", "SLOTS"))]


class Maps(unittest.TestCase):

    def wait_for_masters(self, connection, nodes):
        ids = {node.id().encode() for node in nodes}

        def agree():
            by_nodes, by_shards, by_slots = three_maps(connection)
            return (by_nodes == by_shards == by_slots and len(by_slots) == SLOTS
                    and set(by_slots.values()) == ids)
        wait_until(agree, lambda: connection.call("CLUSTER", "NODES").decode())

    def test_nodes_shards_and_slots_name_the_same_live_node(self):
        with Cluster(3, redis_mode="cluster") as cluster, cluster.nodes[0].connect() as connection:
            self.wait_for_masters(connection, cluster.nodes)
            cluster.nodes[2].kill()
            self.wait_for_masters(connection, cluster.nodes[:2])
            cluster.nodes[2].start()
            cluster.wait_ready()
            self.wait_for_masters(connection, cluster.nodes)


if __name__ == "__main__":
    unittest.main()
