#!/usr/bin/python3
"""Hashes on two sides of a network partition merge by themselves. The tests use three real nodes,
whose buses a proxy joins and cuts."""

import os
import subprocess
import time
import unittest

from cluster import ROOT, pairs, wait_until
from partition import PartitionTest


CART = os.path.join(ROOT, "examples", "cart", "hash_cart.py")


class CollectionsTest(PartitionTest):

    def test_both_sides_add_to_a_cart(self):
        here, there, _ = self.connections
        here.call("HSET", "cart", "book", 1, "pen", 2)
        self.expect({"book": b"1", "pen": b"2"}, "HGETALL", "cart")
        self.cut_first()
        here.call("HSET", "cart", "lamp", 1)
        here.call("HDEL", "cart", "pen")
        there.call("HSET", "cart", "cup", 3)
        there.call("HSET", "cart", "book", 2)
        self.heal()
        self.expect({"book": b"2", "lamp": b"1", "cup": b"3"}, "HGETALL", "cart")

    def test_the_cart_of_the_examples_needs_no_merging(self):
        def run(command, node, *words):
            port = str(self.cluster.nodes[node].port)
            done = subprocess.run(["/usr/bin/python3", CART, command, port, "ann", *words],
                                  capture_output=True, text=True, timeout=60, check=True)
            return done.stdout
        run("add", 0, "1", "book")
        run("add", 0, "1", "pen")
        self.expect({"book": b"1", "pen": b"1"}, "HGETALL", "hash-cart:ann")
        self.cut_first()
        run("add", 0, "2", "book")
        run("remove", 0, "pen")
        run("add", 1, "1", "lamp")
        run("add", 1, "1", "book")
        self.heal()
        self.expect({"book": b"4", "lamp": b"1"}, "HGETALL", "hash-cart:ann")
        self.assertEqual(run("show", 2), "4 book\n1 lamp\n")

    def test_the_versions_of_one_element_can_be_seen(self):
        here, there, _ = self.connections
        self.cut_first()
        here.call("HSET", "order", "size", "small")
        there.call("HSET", "order", "size", "large")
        self.heal()

        def versions():
            found = here.call("DYN.SIBLINGS", "order", "ELEMENT", "size")
            return [pairs(version)["value"] for version in found]

        def differences():
            replicas = pairs(here.call("DYN.EXPLAIN", "order"))["replicas"]
            return [pairs(replica).get("different-elements") for replica in replicas]
        wait_until(lambda: differences() == [0, 0, 0], "the replicas agree")
        self.assertCountEqual(versions(), [b"large", b"small"])
        # The newest comes first. Within one millisecond, either write may count as the newest.
        self.assertEqual(versions()[0], here.call("HGET", "order", "size"))
        self.assertEqual(here.call("DYN.SIBLINGS", "order", "ELEMENT", "colour"), [])
        for command in (("DYN.GET", "order"), ("DYN.PUT", "order", "", "v")):
            self.assertRegex(str(here.ask(*command)), "^WRONGTYPE .*DYN.SIBLINGS key ELEMENT")
        here.call("HSET", "order", "size", "medium")
        wait_until(lambda: versions() == [b"medium"], "a write replaces both")

    def test_a_deletion_leaves_what_it_did_not_know(self):
        here, there, _ = self.connections
        here.call("HSET", "basket", "old", 1)
        self.expect({"old": b"1"}, "HGETALL", "basket")
        self.cut_first()
        here.call("DEL", "basket")
        there.call("HSET", "basket", "new", 1)
        self.heal()
        self.expect({"new": b"1"}, "HGETALL", "basket")

    def test_an_expiry_does_not_end_the_next_life_of_its_key(self):
        here, there, _ = self.connections
        for key in ("deleted", "outlived"):
            here.call("HSET", key, "old", 1)
            self.expect({"old": b"1"}, "HGETALL", key)
        self.cut_first()
        here.call("EXPIRE", "deleted", 1000)
        there.call("DEL", "deleted")
        here.call("PEXPIRE", "outlived", 200)
        time.sleep(0.3)
        there.call("HSET", "outlived", "new", 1)
        self.heal()
        self.expect({}, "HGETALL", "deleted")
        # With R = 1 the home may not know the EXPIRE yet. The HSET would then be concurrent with it.
        with self.cluster.nodes[0].connect() as asks_all:
            wait_until(lambda: self.alive(0) == self.alive(1) == self.alive(2) == 3, "one ring")
            asks_all.call("DYN.QUORUM", "R", 3)
            asks_all.call("HSET", "deleted", "new", 1)
        for key in ("deleted", "outlived"):
            self.expect({"new": b"1"}, "HGETALL", key)
            self.expect(-1, "TTL", key)

    def test_a_member_that_is_added_again_beats_its_removal(self):
        here, there, _ = self.connections
        here.call("SADD", "set", "a")
        here.call("ZADD", "scores", 1, "a")
        self.expect(2, "EXISTS", "set", "scores")
        self.cut_first()
        here.call("SREM", "set", "a")
        here.call("ZREM", "scores", "a")
        self.assertEqual(there.call("SADD", "set", "a"), 0)
        self.assertEqual(there.call("ZADD", "scores", "CH", 1, "a"), 0)
        self.heal()
        self.expect(2, "EXISTS", "set", "scores")

    def test_an_expired_hash_goes_everywhere(self):
        here = self.connections[0]
        here.call("HSET", "short", "a", 1)
        self.assertEqual(here.call("PEXPIRE", "short", 300), 1)
        self.expect({}, "HGETALL", "short")
        wait_until(lambda: self.everywhere("DBSIZE")[0] == len(here.call("KEYS", "*")),
                   "expired hashes are no keys any more")


if __name__ == "__main__":
    unittest.main()
