#!/usr/bin/python3
"""Across a network partition, an expiry undoes nothing, and a reset counts once."""

import unittest

from cluster import wait_until
from partition import PartitionTest

LARGE = "x" * (3 << 20)


class OriginsTest(PartitionTest):

    def apart(self, first, second):
        """Each side runs its commands unseen by the other. Returns the first side's replies."""
        here, there, _ = self.connections
        for connection in self.connections:
            connection.call("DYN.REPAIR")
        self.cut_first()
        replies = [here.call(*command) for command in first]
        for command in second:
            there.call(*command)
        self.heal()
        # A repair compares with live nodes only.
        wait_until(lambda: [self.alive(number) for number in range(3)] == [3] * 3, "all nodes meet")
        for connection in self.connections:
            wait_until(lambda: isinstance(connection.call("DYN.REPAIR"), int), "a repair ends")
        return replies

    def versions(self, key):
        return [answer[1] for answer in self.everywhere("DYN.GET", key)]

    def setUp(self):
        self.connections[0].call("FLUSHALL")
        self.expect(0, "DBSIZE")

    def test_an_expiry_undoes_no_set_and_no_del(self):
        here = self.connections[0]
        for key in ("set", "deleted", "persisted", "extended"):
            here.call("SET", key, "old", "EX", 600)
        here.call("SET", "large", LARGE)
        here.call("SET", "large deleted", LARGE)
        self.apart([("SET", "set", "new"), ("DEL", "deleted"), ("PERSIST", "persisted"),
                    ("EXPIRE", "extended", 9000), ("SETRANGE", "large", 0, "new"),
                    ("DEL", "large deleted")],
                   [("GETEX", "set", "EX", 900), ("PERSIST", "deleted"),
                    ("EXPIRE", "persisted", 900), ("EXPIRE", "extended", 900),
                    ("EXPIRE", "large", 900), ("EXPIRE", "large deleted", 900)])

        self.assertEqual(self.versions("set"), [[b"new"]] * 3)
        self.assertEqual(self.versions("extended"), [[b"old"]] * 3)
        self.assertEqual(self.everywhere("GETRANGE", "large", 0, 3), [b"newx"] * 3)
        self.assertEqual(self.everywhere("EXISTS", "deleted", "large deleted"), [0] * 3)
        for key in ("set", "persisted", "large"):
            self.assertEqual(self.everywhere("TTL", key), [-1] * 3, key)
        self.assertGreater(min(self.everywhere("TTL", "extended")), 900)
        self.assertEqual(self.everywhere("DBSIZE"), [4] * 3)
        self.assertEqual(sorted(here.call("KEYS", "*")),
                         [b"extended", b"large", b"persisted", b"set"])

    def test_a_string_beside_an_older_collection_is_listed(self):
        self.apart([("HSET", "k", "f", 1)], [("SET", "k", "v")])
        self.assertEqual(self.everywhere("GET", "k"), [b"v"] * 3)
        self.assertEqual(self.everywhere("KEYS", "*"), [[b"k"]] * 3)

    def test_each_increment_counts_once_beside_a_reset(self):
        here = self.connections[0]
        resets = [("GETDEL", "taken"), ("GETSET", "swapped", 0), ("DEL", "deleted"),
                  ("SET", "set", 0), ("MSET", "mset", 0)]
        keys = [reset[1] for reset in resets]
        for key in keys:
            here.call("INCRBY", key, 100)
        here.call("HINCRBY", "hash", "f", 100)
        begin = [("SET", "limit", 0, "NX", "EX", 600), ("INCRBY", "limit", 5)]
        replies = self.apart(resets + begin + [("HSET", "hash", "f", 0)],
                             [("INCR", key) for key in keys] + begin
                             + [("HINCRBY", "hash", "f", 1)])

        self.assertEqual(replies[:2], [b"100", b"100"])
        self.assertEqual(self.everywhere("MGET", *keys), [[b"1"] * len(keys)] * 3)
        self.assertEqual(self.everywhere("GET", "limit"), [b"10"] * 3)
        self.assertEqual(self.everywhere("HGET", "hash", "f"), [b"1"] * 3)
        self.assertEqual(sorted(here.call("KEYS", "*")),
                         sorted(key.encode() for key in keys + ["limit", "hash"]))
        self.assertEqual([here.call("INCR", key) for key in keys], [2] * len(keys))


if __name__ == "__main__":
    unittest.main()
