#!/usr/bin/python3
"""Listings leap over the deleted keys of a database that stays together, and miss no live key."""

import unittest

from cluster import Cluster

JOBS = 12_000  # enough for the slot to get fine leaves


class ListingTest(unittest.TestCase):
    def work(self, node, name, live):
        """Adds jobs, and deletes nearly all of them."""
        with node.connect() as client:
            client.call("SELECT", 1)
            for first in range(0, JOBS, 500):
                keys = [b"%s:%d" % (name, number) for number in range(first, first + 500)]
                client.call("MSET", *[word for key in keys for word in (key, 1)])
                client.call("DEL", *keys[2:])
                client.call("HSET", keys[2], "field", 1)
                live.update(keys[:3])
            gone = sorted(live)[::4]
            client.call("DEL", *gone)
            live.difference_update(gone)

    def check(self, node, live):
        with node.connect() as client:
            client.call("SELECT", 1)
            self.assertCountEqual(client.call("KEYS", "*"), live)
            script = "return redis.call('keys', '*')"
            self.assertCountEqual(client.call("EVAL_RO", script, 1, "any"), live)
            self.assertIn(client.call("RANDOMKEY"), live)
            cursor, scanned = 0, set()
            while cursor != b"0":
                cursor, keys = client.call("SCAN", cursor, "COUNT", 7)
                scanned.update(keys)
            self.assertEqual(scanned, live)

    def test_one_node_in_memory(self):
        with Cluster(1, engine="memory") as ring:
            live = set()
            self.work(ring.nodes[0], b"job", live)
            self.check(ring.nodes[0], live)

    def test_one_node_after_restarts(self):
        with Cluster(1) as ring:
            [node], live = ring.nodes, set()
            self.work(node, b"first", live)
            for end in node.stop, node.kill:
                end()
                node.start()
                ring.wait_ready()
                self.check(node, live)
                self.work(node, end.__name__.encode(), live)
                self.check(node, live)

    def test_a_replica_that_missed_deletions_shows_no_deleted_key(self):
        with Cluster(3) as ring:
            first, _, absent = ring.in_order_of("any", 1)
            live = set()
            self.work(first, b"before", live)
            absent.stop()
            self.work(first, b"meanwhile", live)
            absent.start()
            ring.wait_ready()
            for node in absent, first:
                self.check(node, live)


if __name__ == "__main__":
    unittest.main()
