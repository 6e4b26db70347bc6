"""Follows an operator's pages on one ring: deploying, monitoring and operating.

Each machine of the pages is a loopback address and a directory. The commands that need real
machines are left to redis-tests/machines/test_deploying.py."""

import os
import re
import unittest

from cluster import wait_until
from documented import PATIENCE, PageTest

LIBRARY = "#!lua name=moved\nredis.register_function('answer', function() return 42 end)"
# Each write, and the read that shows its result.
DATA = [
    (("SET", "a 'quoted' name", "text", "EXAT", 4_000_000_000), ("GET", "a 'quoted' name")),
    (("HSET", "hash", "field", "value"), ("HGETALL", "hash")),
    (("RPUSH", "list", "a", "b"), ("LRANGE", "list", 0, -1)),
    (("SADD", "set", "member"), ("SMEMBERS", "set")),
    (("ZADD", "zset", 1.5, "member"), ("ZRANGE", "zset", 0, -1, "WITHSCORES")),
    (("XADD", "stream", "1-1", "field", "value"), ("XRANGE", "stream", "-", "+")),
    (("XGROUP", "CREATE", "stream", "group", 0), ("XINFO", "GROUPS", "stream")),
    (("MSET", *(word for i in range(250) for word in ("key:%d" % i, i))), ("DBSIZE",)),
]


def contents(connection):
    return ([connection.call(*read) for _, read in DATA],
            connection.call("TTL", "a 'quoted' name") > 0)


class Machines(PageTest):

    def password(self):
        path = os.path.join(self.directory, "ring.conf")
        with open(path, encoding="utf-8") as file:
            return re.search(r"^requirepass (.*)", file.read(), re.M)[1]

    def assert_ring_has(self, expected):
        wait_until(self.is_settled, "the ring settles", PATIENCE)
        with self.connect(min(self.nodes())) as ring:
            ring.call("SELECT", 1)
            self.assertEqual(contents(ring), expected)
            self.assertEqual(ring.call("FCALL", "answer", 0), 42)

    def fill(self):
        """Returns what the ring's database 1 holds afterwards."""
        with self.connect(min(self.nodes())) as ring:
            ring.call("SELECT", 1)
            for write, _ in DATA:
                ring.call(*write)
            ring.call("FUNCTION", "LOAD", LIBRARY)
            return contents(ring)

    def test_the_life_of_a_ring(self):
        first_ring = self.checkout.read("docs/deploying.md").partition("\n## Firewall")[0]
        self.follow(first_ring, least=10)
        self.follow(self.checkout.read("docs/monitoring.md"), least=3)
        filled = self.fill()
        self.follow(self.checkout.read("docs/operating.md"), least=15)
        self.assert_ring_has(filled)


if __name__ == "__main__":
    unittest.main()
