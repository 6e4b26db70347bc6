"""The memory engine keeps large collections decoded: commands on elements never handle all of one,
and `maxmemory` counts all that it holds."""

import os
import re
import unittest

from cluster import Cluster, ReplyError, wait_until

ELEMENTS = 20_000
BOUND = 24 << 20
ROUNDS = 40
Z = "{h}z"  # in the slot of "h"
MEASURES = not os.environ.get("CARTWHEEL_SANITIZE")


def info(client, field):
    return int(client.call("INFO").decode().split("\n%s:" % field)[1].split()[0])


def large_allocations(node):
    """How many blocks of 256 KB or more the node has ever allocated. An image here is larger."""
    with node.connect() as client:
        report = client.call("MEMORY", "MALLOC-STATS").decode()
    table = re.search(r"^large: +size .*?^(?=\S)", report, re.M | re.S).group(0)
    rows = (line.split() for line in table.splitlines()[1:])
    return sum(int(row[3]) for row in rows if len(row) > 3 and int(row[0]) >= 256 << 10)


def fill(client, command, key, elements=ELEMENTS):
    """Each element is a number and a name, so HSET and ZADD both take it."""
    for first in range(0, elements, 500):
        client.call(command, key, *(word for i in range(first, first + 500) for word in (i, i)))


def commands_on_elements(number):
    return [("HSET", "h", number, "new"), ("HGET", "h", number), ("HDEL", "h", number),
            ("ZADD", Z, -number, number), ("ZRANK", Z, number), ("ZREVRANGE", Z, 0, 9),
            ("EXPIRE", "h", 10_000 + number), ("TTL", "h"), ("TYPE", Z), ("DBSIZE",),
            ("OBJECT", "ENCODING", Z), ("MEMORY", "USAGE", Z), ("SCAN", 0, "COUNT", 100),
            ("CLUSTER", "GETKEYSINSLOT", 11694, 10)]  # the slot of "h"


@unittest.skipUnless(MEASURES, "a sanitizer replaces jemalloc")
class Work(unittest.TestCase):

    def check(self, nodes, policy, expires=True, **more):
        options = {"engine": "memory", "maxmemory": "256mb", "maxmemory-policy": policy, **more}
        # For TYPE and the like, a node that is no replica fetches the collection.
        with Cluster(nodes, **options) as cluster:
            replicas = cluster.in_order_of("h")[:more.get("n", 3)]
            client = self.enterContext(replicas[-1].connect())
            for command, key in (("HSET", "h"), ("ZADD", Z)):
                client.call(command, key, 0, 0)
                if expires:
                    client.call("EXPIRE", key, 10_000)
                fill(client, command, key)
            before = sum(map(large_allocations, cluster.nodes))
            for number in range(1, ROUNDS + 1):
                replies = [client.call(*words) for words in commands_on_elements(number)]
                self.assertEqual(replies[1:5], [b"new", 1, 0, 0])
            # A comparison of replicas may meet a write on its way, and then sends a collection.
            self.assertLess(sum(map(large_allocations, cluster.nodes)) - before, ROUNDS / 2)

    def test_one_node_never_handles_a_whole_collection(self):
        for policy in ("noeviction", "allkeys-lfu", "volatile-ttl"):
            with self.subTest(policy):
                self.check(1, policy, expires=False)

    def test_a_ring_never_handles_a_whole_collection(self):
        for policy in ("noeviction", "allkeys-lru", "volatile-lru"):
            with self.subTest(policy):
                self.check(3, policy)

    def test_a_ring_without_second_replicas_sends_no_collection_that_must_stay(self):
        self.check(2, "volatile-lru", expires=False, n=1, r=1, w=1)


@unittest.skipUnless(MEASURES, "a sanitizer replaces jemalloc")
class Bound(unittest.TestCase):

    def start(self, policy):
        options = {"engine": "memory", "maxmemory": BOUND, "maxmemory-policy": policy}
        return self.enterContext(self.enterContext(Cluster(1, **options)).nodes[0].connect())

    def test_the_dataset_counts_all_that_sorted_sets_hold_and_reads_add_nothing(self):
        client = self.start("noeviction")
        empty = info(client, "used_memory")
        with self.assertRaisesRegex(ReplyError, "^OOM"):
            for key in range(1000):
                fill(client, "ZADD", key, 5000)
        dataset = info(client, "used_memory_dataset")
        for full in range(key):
            self.assertEqual(client.call("ZRANK", full, 4999), 4999)
        self.assertEqual(info(client, "used_memory_dataset"), dataset)
        self.assertLess(info(client, "used_memory"), BOUND + (1 << 20))
        self.assertAlmostEqual(info(client, "used_memory") - empty, dataset, delta=dataset / 20)
        client.call("FLUSHALL")
        wait_until(lambda: info(client, "used_memory_dataset") < 10_000, "the sweep frees them")

    def test_eviction_takes_whole_collections_and_spares_the_one_in_use(self):
        client = self.start("allkeys-lru")
        client.call("CONFIG", "SET", "maxmemory-samples", 64)
        for key in range(120):
            fill(client, "ZADD", key, 5000)
            self.assertEqual(client.call("ZRANK", 0, 4999), 4999)
            self.assertLess(info(client, "used_memory"), BOUND + (1 << 20))
        evicted = info(client, "evicted_keys")
        self.assertGreater(evicted, 0)
        self.assertEqual(client.call("DBSIZE"), 120 - evicted)
        self.assertEqual({client.call("ZCARD", key) for key in range(120)}, {0, 5000})

    def test_an_expired_collection_gives_its_memory_back(self):
        client = self.start("volatile-ttl")
        client.call("CONFIG", "SET", "lazyfree-lazy-expire", "yes", "lazyfree-lazy-user-del", "yes")
        fill(client, "ZADD", Z)
        client.call("PEXPIRE", Z, 1)
        wait_until(lambda: info(client, "used_memory_dataset") < 10_000, "the sweep frees it")
        wait_until(lambda: info(client, "lazyfreed_objects") == 1, "a thread gives the pages back")


if __name__ == "__main__":
    unittest.main()
