#!/usr/bin/python3
"""MIGRATE between a ring, another ring and redis-server; and to a target that the test plays."""

import socket
import unittest

from cluster import Cluster, RedisServer

HOST = "127.0.0.1"
PATIENT_MS = 20000
# For each type: the commands that make a key, and the one that shows it.
VALUES = {
    "string": (["SET string " + "x" * 300000], "GET string"),
    "number": (["INCRBY number 7", "EXPIRE number 1000"], "GET number"),
    "list": (["RPUSH list a 1 b"], "LRANGE list 0 -1"),
    "set": (["SADD set a 1"], "SORT set ALPHA"),
    "hash": (["HSET hash f 1 g two"], "HMGET hash f g"),
    "zset": (["ZADD zset 1.5 a -inf b"], "ZRANGE zset 0 -1 WITHSCORES"),
    "hll": (["PFADD hll a b c"], "PFCOUNT hll"),
    "stream": (["XADD stream 1-1 f v", "XGROUP CREATE stream g 0",
                "XREADGROUP GROUP g c STREAMS stream >"], "XREADGROUP GROUP g c STREAMS stream 0"),
}


class Migrate(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(3, replica_timeout=5000)).nodes
        cls.redis = cls.enterClassContext(RedisServer())

    def setUp(self):
        self.ours = self.enterContext(self.nodes[0].connect())
        self.theirs = self.enterContext(self.redis.connect())

    def test_every_type_goes_from_redis_over_two_rings_and_back(self):
        other = self.enterContext(Cluster(1)).nodes[0]
        for commands, _ in VALUES.values():
            for command in commands:
                self.theirs.call(*command.split())
        shown = [self.theirs.call(*show.split()) for _, show in VALUES.values()]
        source = self.theirs
        for server, db in ((self.nodes[1], 0), (other, 3), (self.redis, 5)):
            self.assertEqual(source.call("MIGRATE", "localhost", server.port, "", db, PATIENT_MS,
                                         "KEYS", "missing", *VALUES), "OK")
            self.assertEqual(source.call("EXISTS", *VALUES), 0)
            source = self.enterContext(server.connect())
            source.call("SELECT", db)
            self.assertEqual([source.call(*show.split()) for _, show in VALUES.values()], shown)
            self.assertTrue(0 < source.call("TTL", "number") <= 1000)
            self.assertEqual(source.call("TTL", "list"), -1)

    def test_options_are_answered_as_redis_answers_them(self):
        lines = ("MSET a 1 b 2 c 3, > none 0 T, > a x T, > a 0 x, > a 0 T X, > a 0 T AUTH, "
                 "> a 0 T AUTH2 u, > a 0 T KEYS a, > _ 0 T KEYS, > a 0 T, > a 0 T AUTH wrong, "
                 "> a 0 T COPY AUTH keys, > _ 0 T AUTH keys KEYS a b, MGET a b, "
                 "> a 0 T REPLACE AUTH2 default keys, GET a, "
                 "MULTI, > c 0 T AUTH keys, SET c 4, EXEC, GET c, > c 99 T AUTH keys, GET c, "
                 "COMMAND GETKEYS > a 0 T, COMMAND GETKEYS > _ 0 T AUTH keys KEYS a b").split(", ")
        replies = []
        for source in (self.ours, self.theirs):
            with RedisServer() as target, target.connect() as connection:
                connection.call("CONFIG", "SET", "requirepass", "keys")
                short = {">": ["MIGRATE", HOST, target.port], "_": [""], "T": [PATIENT_MS]}
                replies.append([source.raw(*(word for written in line.split()
                                             for word in short.get(written, [written])))
                                for line in lines])
        for line, ours, theirs in zip(lines, *replies):
            self.assertEqual(ours, theirs, line)

    def begin_migration(self, *keys):
        """Returns the target's end of the connection. The node has read the keys by then."""
        with socket.create_server((HOST, 0)) as listener:
            listener.settimeout(20)
            self.ours.send("MIGRATE", *listener.getsockname(), "", 0, PATIENT_MS, "KEYS", *keys)
            target = self.enterContext(listener.accept()[0])
        self.assertIn(b"SELECT", target.recv(1000))
        target.sendall(b"+OK\r\n")
        self.assertIn(b"RESTORE", target.recv(1000))
        return target

    def test_a_key_that_is_written_meanwhile_stays(self):
        self.ours.call("MSET", "written", "old", "quiet", "old")
        self.ours.call("SADD", "grown", "old")
        target = self.begin_migration("written", "quiet", "grown")
        with self.nodes[0].connect() as same, self.nodes[1].connect() as other:
            same.call("SET", "written", "new")
            other.call("SADD", "grown", "new")
        target.sendall(b"+OK\r\n" * 3)
        self.assertIn("'written' changed during MIGRATE", str(self.ours.read()[1]))
        self.assertEqual(self.ours.call("MGET", "written", "quiet"), [b"new", None])
        self.assertEqual(self.ours.call("SCARD", "grown"), 2)

    def test_a_target_that_fails_takes_no_key(self):
        self.ours.call("SET", "kept", 1)
        for reply in (b"", b":1\r\n", b"+" + b"x" * 10000):
            with self.begin_migration("kept") as target:
                target.sendall(reply)
            self.assertRegex(self.ours.read()[0], b"^-IOERR")
        with socket.socket() as target:
            target.bind((HOST, 0))
            command = ("MIGRATE", *target.getsockname(), "kept", 0)
            self.assertRegex(self.ours.raw(*command, PATIENT_MS), b"^-IOERR.*refused")
            target.listen()
            self.assertRegex(self.ours.raw(*command, 50), b"^-IOERR.*timed out")
        self.assertEqual(self.ours.call("GET", "kept"), b"1")


if __name__ == "__main__":
    unittest.main()
