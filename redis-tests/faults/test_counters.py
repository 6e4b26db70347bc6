#!/usr/bin/python3
"""Counters on two sides of a network partition add up."""

import unittest

from cluster import wait_until
from partition import PartitionTest


class CountersTest(PartitionTest):

    def expect_versions(self, values, key):
        wait_until(lambda: all(sorted(connection.call("DYN.GET", key)[1]) == values
                               for connection in self.connections),
                   "%s has the versions %r everywhere" % (key, values))

    def test_two_sides_of_a_partition_count(self):
        here, there, _ = self.connections
        keys = ("n", "{c}from", "{r}from", "set", "appended", "expiring")
        for key in keys:
            here.call("SET", key, 5)
        here.call("SET", "x", "0.1")
        for key in keys:
            self.expect(b"5", "GET", key)
        self.expect(b"0.1", "GET", "x")
        self.cut_first()

        self.assertEqual([here.call("INCRBY", "n", 6), here.call("DECR", "n")], [11, 10])
        self.assertEqual(there.call("INCRBY", "n", 15), 20)
        self.assertEqual(here.call("INCRBYFLOAT", "x", "0.2"), b"0.3")
        self.assertEqual(there.call("INCRBYFLOAT", "x", "0.4"), b"0.5")
        self.assertEqual([here.call("INCR", "new"), there.call("DECRBY", "new", 3)], [1, -3])
        for side in (here, there):
            self.assertEqual(side.call("INCREX", "limit", "BYINT", 9, "UBOUND", 3, "SATURATE",
                                       "EX", 1000, "ENX"), [3, 3])
        here.call("EXPIRE", "expiring", 1000)
        here.call("COPY", "{c}from", "{c}to")
        self.assertEqual(here.call("INCR", "{c}to"), 6)
        here.call("RENAME", "{r}from", "{r}to")
        here.call("SET", "set", 100)
        here.call("APPEND", "appended", 0)
        for key in keys[1:]:
            self.assertEqual(there.call("INCR", key), 6)
        self.heal()

        self.expect(b"25", "GET", "n")
        self.expect(b"0.7", "GET", "x")
        self.expect(b"-2", "GET", "new")
        self.expect(b"6", "GET", "limit")
        # An expiry holds for both sides.
        self.expect(b"6", "GET", "expiring")
        wait_until(lambda: all(0 < ttl <= 1000 for ttl in self.everywhere("TTL", "expiring")),
                   "the number expires everywhere")
        # A copy is a number of its own.
        self.expect(b"6", "GET", "{c}from")
        self.expect(b"6", "GET", "{c}to")
        self.expect(b"1", "GET", "{r}from")
        self.expect(b"5", "GET", "{r}to")
        # A new number gets the increments that its writer has not seen.
        self.expect_versions([b"101"], "set")
        self.expect_versions([b"51"], "appended")
        # The DYN. commands show one version, too. Its context covers all stored writes.
        self.expect_versions([b"25"], "n")
        context = there.call("DYN.GET", "n")[0]
        self.assertEqual(there.call("INCR", "n"), 26)
        self.expect(b"26", "GET", "n")
        here.call("DYN.PUT", "x", here.call("DYN.GET", "x")[0], "1")
        self.expect_versions([b"1"], "x")
        # The INCR came after that context, so it stays beside the new put.
        here.call("DYN.PUT", "n", context, "7")
        self.expect_versions([b"26", b"7"], "n")


if __name__ == "__main__":
    unittest.main()
