"""Scripts may get any bytes in KEYS, and may keep a cursor as a Lua number."""

import unittest

from cluster import Cluster

DATA = bytes(range(256)) * 300
ADD = "return redis.call('incrby', 'sum', #KEYS[1] + #KEYS[#KEYS])"
LIBRARY = f"#!lua name=a\nredis.register_function('add', function(KEYS) {ADD} end)"
IN_SCRIPT = ("EVAL", "return redis.call(unpack(ARGV))", 0)
# Two keys of database 1, and their places. No round cursor lies between them.
NEIGHBOURS = {b"n35713": 1768835381346323, b"n182214": 1768835381346334}


class OnOneNode(unittest.TestCase):
    NODES, OPTIONS = 1, {"engine": "memory"}

    @classmethod
    def setUpClass(cls):
        ring = cls.enterClassContext(Cluster(cls.NODES, **cls.OPTIONS))
        cls.clients = [cls.enterClassContext(node.connect()) for node in ring.nodes]
        cls.client = cls.clients[0]

    def use(self, db):
        for client in self.clients:
            client.call("SELECT", db)
        self.client.call("FLUSHDB")

    def scan(self, *command, count=40):
        """Asks each node in turn, with the cursor as Lua prints it."""
        cursor, found = 0, []
        for turn in range(200):
            client = self.clients[turn % self.NODES]
            given, page = client.call(*command, cursor, "COUNT", count)
            cursor = client.call("EVAL", "return tostring(tonumber(ARGV[1]))", 0, given)
            self.assertEqual(float(cursor), int(given))
            found += page
            if given == b"0":
                return found
        self.fail("the scan does not end")

    def test_keys_may_have_data_that_is_too_long_for_a_key(self):
        sha = self.client.call("SCRIPT", "LOAD", ADD)
        self.client.call("FUNCTION", "LOAD", LIBRARY)
        for db in 0, 1:
            self.use(db)
            total = 0
            for client in self.clients:
                for keys in ("sum", DATA), (DATA, "sum"), (DATA,):
                    step = len(keys[0]) + len(keys[-1])
                    for script in ("EVAL", ADD), ("EVALSHA", sha), ("FCALL", "add"):
                        total += 2 * step
                        self.assertEqual(client.call(*script, len(keys), *keys), total - step)
                        client.call("MULTI")
                        client.call(*script, len(keys), *keys)
                        self.assertEqual(client.call("EXEC"), [total])

    def test_such_data_is_no_key(self):
        for db in 0, 1:
            self.use(db)
            for client in self.clients:
                for use in "'get', KEYS[1]", "'hset', KEYS[1], 1, 1", "'rename', 'k', KEYS[1]":
                    script = f"redis.call('set', 'k', 1) redis.call({use})"
                    for keys in (DATA,), (DATA, "k"):
                        self.assertIn("a key may have no more than 65536 bytes",
                                      str(client.ask("EVAL", script, len(keys), *keys)))
            self.assertEqual(self.client.call("KEYS", "*"), [])
        longest = DATA[:65536]
        self.client.call("EVAL", "redis.call('set', KEYS[1], 1)", 1, longest)
        self.assertEqual(self.client.call("KEYS", "*"), [longest])

    def test_a_cursor_passes_tostring(self):
        names = [b"m%d" % number for number in range(600)]
        for db, before in (0, ()), (1, ()), (1, IN_SCRIPT):
            self.use(db)
            self.client.call("MSET", *[word for name in names for word in (name, 1)])
            self.assertCountEqual(self.scan(*before, "SCAN"), names)
        self.client.call("SADD", "s", *names)
        self.client.call("HSET", "h", *[word for name in names for word in (name, 1)])
        self.client.call("ZADD", "z", *[word for name in names for word in (1, name)])
        for before in (), IN_SCRIPT:
            for command, key, step in ("SSCAN", "s", 1), ("HSCAN", "h", 2), ("ZSCAN", "z", 2):
                self.assertCountEqual(self.scan(*before, command, key)[::step], names)

    def test_close_keys_come_once_and_any_number_is_a_place(self):
        self.use(1)
        first, second = NEIGHBOURS
        self.client.call("MSET", first, 1, second, 1)
        for before in (), IN_SCRIPT:
            self.assertCountEqual(self.scan(*before, "SCAN", count=1), NEIGHBOURS)
            for past, rest in (0, [second]), (1, []):
                self.assertEqual(self.client.call(*before, "SCAN", NEIGHBOURS[second] + past),
                                 [b"0", rest])
        for cursor in "e+15 1.e+15 12e+14 1.xe+15 -1e+15 1e+16 1.23456789012345e+15".split():
            self.assertIn("invalid cursor", str(self.client.ask("SCAN", cursor)))


class OnARing(OnOneNode):
    NODES, OPTIONS = 4, {}


class InAStrictDatabase(OnOneNode):
    NODES, OPTIONS = 3, {"strict": "1"}


if __name__ == "__main__":
    unittest.main()
