"""On one node, a blocking pop that finds an element is part of a run. No client may notice that."""

import unittest

from cluster import Cluster, RedisServer, wait_until
from random_pipelines import raw_replies

POPS = [("BRPOP", "empty", "list", 0.01), ("BLPOP", "list", 0.01), ("BZPOPMIN", "scores", 0.01),
        ("BLMOVE", "list", "other", "LEFT", "RIGHT", 0.01), ("BRPOPLPUSH", "other", "other", 0.01),
        ("BLMPOP", 0.01, 2, "empty", "list", "LEFT", "COUNT", 2), ("BLPOP", "scores", 0.01),
        ("BLPOP", "list", "soon"), ("BZMPOP", 0.01, 1, "scores", "MAX")]


class PopsInRuns(unittest.TestCase):

    def setUp(self):
        self.node = self.enterContext(Cluster(1, redis_mode="standalone")).nodes[0]
        self.client = self.enterContext(self.node.connect())

    def test_pops_among_pushes_get_the_replies_of_redis(self):
        redis = self.enterContext(self.enterContext(RedisServer()).connect())
        fill = [("RPUSH", "list", *range(7)), ("ZADD", "scores", 1, "a", 2, "b", 3, "c")]
        commands = (fill + POPS * 3) * 2 + [("LRANGE", "other", 0, -1)]
        self.assertEqual(raw_replies(self.client, commands), raw_replies(redis, commands))
        for section in (redis, self.client):
            self.assertIn(b"cmdstat_brpop:calls=6,", section.call("INFO", "commandstats"))

    def test_a_waiting_client_is_served_first(self):
        waiting = self.enterContext(self.node.connect())
        waiting.send("BRPOP", "list", 0)
        wait_until(lambda: b"blocked_clients:1" in self.client.call("INFO", "clients"),
                   "the client waits")
        self.assertEqual(self.client.pipeline([("LPUSH", "list", "first", "second"),
                                               ("BRPOP", "list", 0)]), [2, [b"list", b"second"]])
        self.assertEqual(waiting.read()[1], [b"list", b"first"])


if __name__ == "__main__":
    unittest.main()
