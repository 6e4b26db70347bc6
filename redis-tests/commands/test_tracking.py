#!/usr/bin/python3
"""CLIENT TRACKING on a ring: a cache hears of every change. Redis's own suite tests the modes."""

import unittest

from cluster import Cluster, RedisServer, wait_until
from partition import PartitionTest


class Cache:
    """A RESP3 client that keeps each value until it is invalidated."""

    def __init__(self, test, node, *options):
        self.connection = test.enterContext(node.connect())
        self.values = {}
        self.call("HELLO", 3)
        self.call("CLIENT", "TRACKING", "ON", *options)

    def call(self, *command):
        self.connection.send(*command)
        while True:
            raw, value = self.connection.read()
            if not raw.startswith(b">"):
                return value
            for key in value[1] or list(self.values):
                self.values.pop(key, None)

    def get(self, key):
        self.call("PING")
        if key not in self.values:
            self.values[key] = self.call("GET", key)
        return self.values[key]

    def expect(self, key, value):
        wait_until(lambda: self.get(key) == value, "the cache has %r for %r" % (value, key))


class OnARing(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        # With four nodes, each lacks some keys.
        cls.nodes = cls.enterClassContext(Cluster(4, replica_timeout=5000)).nodes
        cls.writers = [cls.enterClassContext(node.connect()) for node in cls.nodes]

    def test_writes_through_every_node_reach_every_cache(self):
        caches = [Cache(self, node, *options) for node in self.nodes
                  for options in ((), ("BCAST", "PREFIX", "k"))]
        script = "return redis.call('set', 'k', 'undeclared')"
        steps = [(writer, command, value) for writer in self.writers for command, value in (
            (("SET", "k", 1), b"1"), (("INCR", "k"), b"2"), (("DEL", "k"), None),
            (("EVAL", script, 0), b"undeclared"))]
        for writer, command, value in steps + [(self.writers[1], ("FLUSHALL",), None)]:
            writer.call(*command)
            for cache in caches:
                cache.expect(b"k", value)

    def test_an_expiry_reaches_every_cache(self):
        caches = [Cache(self, node) for node in self.nodes]
        self.writers[0].call("SET", "short", 1, "PX", 300)
        wait_until(lambda: {cache.get(b"short") for cache in caches} == {None}, "it has expired")

    def test_a_script_tracks_the_keys_that_it_reads_and_no_others(self):
        script = ("redis.call('incr', '{s}written') redis.call('mget', '{s}late', KEYS[1]) "
                  "if ARGV[1] then error('no') end")
        once = ["EVAL", script, 2, "{s}read", "{s}declared"]
        for node in self.nodes:
            for commands in ([once], [[*once, "fails"]], [["MULTI"], once, ["EXEC"]]):
                cache = Cache(self, node)
                for command in commands:
                    cache.call(*command)
                keys = [b"{s}declared", b"{s}written", b"{s}read", b"{s}late"]
                cache.values = dict.fromkeys(keys)
                for key in keys:
                    self.writers[0].call("SET", key, 1)
                wait_until(lambda: cache.call("PING") and len(cache.values) <= 2, "two are invalid")
                self.assertEqual(list(cache.values), keys[:2])

    def test_a_blocked_client_gets_invalidations(self):
        cache = Cache(self, self.nodes[0])
        cache.get(b"watched")
        cache.connection.send("BLPOP", "never", 0)
        wait_until(lambda: b"blocked_clients:1" in self.writers[0].call("INFO"), "it is blocked")
        self.writers[1].call("SET", "watched", 1)
        self.assertEqual(cache.connection.read()[1][0], b"invalidate")

    def test_words_are_read_as_redis_reads_them(self):
        lines = ("caching yes, tracking maybe, tracking on x, tracking on prefix a, "
                 "tracking on redirect x, tracking on redirect 0, tracking on bcast optin, "
                 "tracking on optin optout, tracking on bcast prefix a prefix ab, "
                 "tracking on optin noloop, tracking on optout, tracking on bcast, caching no, "
                 "caching x, caching yes, trackinginfo, getredir, tracking off, "
                 "tracking on bcast prefix a, tracking on bcast prefix a, trackinginfo")
        commands = [["CLIENT", *line.split()] for line in lines.split(", ")]
        with RedisServer() as redis, redis.connect() as theirs, self.nodes[0].connect() as ours:
            for command in commands + [["RESET"], ["CLIENT", "TRACKINGINFO"]]:
                self.assertEqual(ours.raw(*command), theirs.raw(*command), command)


class OverAPartition(PartitionTest):

    def test_a_cache_is_emptied_by_a_cut_and_is_right_after_it(self):
        cache = Cache(self, self.cluster.nodes[0])
        cache.get(b"k")
        self.cut_first()
        self.connections[1].call("SET", "k", "new")
        wait_until(lambda: cache.call("PING") and not cache.values, "the cache is empty")
        self.assertIsNone(cache.get(b"k"))
        self.heal()
        cache.expect(b"k", b"new")


if __name__ == "__main__":
    unittest.main()
