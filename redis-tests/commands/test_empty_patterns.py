"""In every command, an empty pattern matches what it matches in redis-server: the empty name."""

import unittest

from cluster import Cluster, RedisServer
from same_bytes import commands_of, differences

TABLE = r"""
SET k v
KEYS ''
SET '' v
KEYS ''
HSET h '' 1 f 2
HSCAN h 0 MATCH ''
SADD s '' m
SSCAN s 0 MATCH ''
ZADD z 1 '' 2 m
ZSCAN z 0 MATCH ''
EVAL "return redis.call('keys', '')" 0
EVAL "return redis.call('scan', 0, 'match', '', 'count', 1000)[2]" 0
RPUSH l 2 1
SORT l BY ''
SORT l GET ''
CONFIG GET ''
COMMAND LIST FILTERBY PATTERN ''
FUNCTION LIST LIBRARYNAME ''
ACL SETUSER u on ~ & +get +publish
ACL DRYRUN u GET ''
ACL DRYRUN u PUBLISH '' m
"""

CHANNELS = """
PUBSUB CHANNELS ''
PUBSUB SHARDCHANNELS ''
PUBSUB NUMPAT
PUBLISH '' m
PUBLISH c m
EVAL "return redis.call('pubsub', 'channels', '')" 0
"""

LIBRARY = "#!lua name=a\nredis.register_function('f', function() end)"


class EmptyPatterns(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.servers = (cls.enterClassContext(RedisServer()),
                       cls.enterClassContext(Cluster(1, engine="memory")).nodes[0])

    def setUp(self):
        self.clients = self.connect("SELECT", 1)

    def connect(self, *command):
        clients = [self.enterContext(server.connect()) for server in self.servers]
        for client in clients:
            client.call(*command)
        return clients

    def compare(self, table):
        self.assertEqual(differences(*self.clients, commands_of(table)), [])

    def test_names_of_keys_elements_options_and_commands(self):
        self.connect("FUNCTION", "LOAD", LIBRARY)
        self.compare(TABLE)
        for client in self.clients:
            cursor, found = client.call("SCAN", 0, "MATCH", "")
            while cursor != b"0":
                cursor, keys = client.call("SCAN", cursor, "MATCH", "")
                found += keys
            self.assertEqual(set(found), {b""})
            for command in (("GET", "k"), ("PUBLISH", "c", "m")):
                self.assertIn(b"no permissions", client.call("ACL", "DRYRUN", "u", *command))

    def test_channels(self):
        for command, name in (("SUBSCRIBE", "c"), ("SSUBSCRIBE", "c"), ("PSUBSCRIBE", "x*"),
                              ("PSUBSCRIBE", ""), ("SUBSCRIBE", ""), ("SSUBSCRIBE", "")):
            self.connect(command, name)
            self.compare(CHANNELS)


if __name__ == "__main__":
    unittest.main()
