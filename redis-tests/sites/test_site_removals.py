#!/usr/bin/python3
"""Each way to remove counted elements, while the other site goes on counting."""

import unittest

from chaos import ProxiedCluster
from cluster import wait_until

FILL = "for i = 1, ARGV[1] do redis.call('ZINCRBY', KEYS[1], 9, i) end"
KEY = object()
REMOVALS = {
    "del": ("DEL", KEY),
    "zrem": ("ZREM", KEY, "n"),
    "pop": ("ZPOPMIN", KEY),
    "range": ("ZREMRANGEBYSCORE", KEY, 0, 100),
    "rename": ("RENAME", KEY, "{k}renamed"),
    "rename to another slot": ("RENAME", KEY, "elsewhere"),
    "store": ("ZUNIONSTORE", KEY, 1, "{k}source"),
    "copy": ("COPY", "{k}source", KEY, "REPLACE"),
    "expire": ("EXPIRE", KEY, 0),
    "script": ("EVAL", "redis.call('DEL', KEYS[1]) redis.call('ZADD', KEYS[1], 1, 'x')", 1, KEY),
}
# The key's name, how many other members it has, and the removal.
CASES = [(f"{{k}}{name}:{others}", others, removal) for name, removal in REMOVALS.items()
         for others in ((0, 3, 1500) if name in ("del", "zrem", "script") else (0, 3))]


class Removals(unittest.TestCase):

    def check(self, engine):
        ring = ProxiedCluster(2, site=["a", "b"], bootstrap=["yes", "no"], n=1, r=1, w=1,
                              engine=engine, gossip_interval=200).start()
        self.addCleanup(ring.stop)
        a, b = (self.enterContext(node.connect()) for node in ring.nodes)

        def set_link(word):
            ring.proxy.ask(word, 0, 1)
            ring.proxy.ask(word, 1, 0)

        def shows(score):
            for key, _, _ in CASES:
                wait_until(lambda: a.ask("ZSCORE", key, "n") == b.ask("ZSCORE", key, "n") == score,
                           key, 60)
                for client in (a, b):
                    self.assertEqual(client.call("ZRANGEBYSCORE", key, score, score), [b"n"])

        a.call("ZADD", "{k}source", 1, "x")
        for key, others, _ in CASES:
            b.call("EVAL", FILL, 1, key, others)
            b.call("ZINCRBY", key, 5, "n")
        shows(b"5")
        for key, others, _ in CASES:
            wait_until(lambda: len(a.call("ZRANGE", key, 0, -1)) == others + 1, key, 60)
        set_link("swallow")
        for key, _, removal in CASES:
            a.call(*(key if word is KEY else word for word in removal))
            self.assertIsNone(a.call("ZSCORE", key, "n"), key)
            self.assertEqual(b.call("ZINCRBY", key, 2, "n"), b"7", key)
        if engine == "lmdb":
            ring.nodes[0].stop()
            ring.nodes[0].start()
            wait_until(ring.nodes[0].serves, "site a serves alone", 60)
            a = self.enterContext(ring.nodes[0].connect())
        set_link("heal")
        shows(b"2")

    def test_only_the_new_increments_stay_on_the_disk(self):
        self.check("lmdb")

    def test_only_the_new_increments_stay_in_memory(self):
        self.check("memory")


if __name__ == "__main__":
    unittest.main()
