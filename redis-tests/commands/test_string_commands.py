"""Ranges, counters, bits and HyperLogLogs: redis-server and Cartwheel must reply with the same
bytes. Handwritten commands come first, then many random ones."""

import random
import shutil
import unittest

from cluster import Cluster, RedisServer, ReplyError, pairs
from same_bytes import commands_of, differences
from tables.string_commands import TABLE

COMMANDS = """bitcount bitfield bitfield_ro bitop bitpos getbit getrange incrbyfloat lcs msetnx pfadd
pfcount pfdebug pfmerge pfselftest setbit setrange substr""".split()


def drawn(seed):
    """A few hundred commands on few keys, so that they meet each other's values."""
    draw = random.Random(seed)
    keys = ["k%d" % i for i in range(4)]

    def index():
        return draw.choice([draw.randint(-40, 40), draw.randint(-400, 400), 0, -1])

    def value():
        return bytes(draw.choice([0, 255, 97, draw.randrange(256)]) for _ in
                     range(draw.choice([0, 1, 8, 30])))

    def steps():
        for _ in range(draw.randint(1, 6)):
            if draw.random() < 0.4:
                yield from ["OVERFLOW", draw.choice(["WRAP", "SAT", "FAIL"])]
            verb = draw.choice(["GET", "SET", "INCRBY"])
            signed = draw.random() < 0.5
            bits = draw.randint(1, 64 if signed else 63)
            yield from [verb, ("i%d" if signed else "u%d") % bits,
                        draw.choice([str(draw.randint(0, 300)), "#%d" % draw.randint(0, 4)])]
            if verb != "GET":
                size = draw.randint(1, 63)
                yield str(draw.randint(-2 ** size, 2 ** size - 1))

    def units():
        return [[], [str(index()), str(index())],
                [str(index()), str(index()), draw.choice(["BIT", "BYTE"])]]

    def letters():
        return "".join(draw.choice("abc") for _ in range(draw.randint(0, 40)))

    for _ in range(600):
        key, other = draw.choice(keys), draw.choice(keys)
        yield draw.choice([
            lambda: ["SET", key, value()],
            lambda: ["SET", key, letters()],
            lambda: ["GET", key],
            lambda: ["SETBIT", key, draw.randint(0, 300), draw.randint(0, 1)],
            lambda: ["GETBIT", key, draw.randint(0, 300)],
            lambda: ["BITCOUNT", key] + draw.choice(units()),
            lambda: ["BITPOS", key, draw.randint(0, 1)] + draw.choice(units() + [[str(index())]]),
            lambda: ["BITFIELD", key, *steps()],
            lambda: ["BITOP", draw.choice(["AND", "OR", "XOR"]), key, other, *keys[:draw.randint(0, 4)]],
            lambda: ["BITOP", "NOT", key, other],
            lambda: ["GETRANGE", key, index(), index()],
            lambda: ["SETRANGE", key, draw.randint(0, 60), value()],
            lambda: ["LCS", key, other],
            lambda: ["LCS", key, other, "IDX", "WITHMATCHLEN", "MINMATCHLEN", draw.randint(0, 3)],
            lambda: ["SET", "f", repr(draw.uniform(-1, 1) * 10 ** draw.randint(-10, 18))],
            lambda: ["INCRBYFLOAT", "f", repr(draw.uniform(-1, 1) * 10 ** draw.randint(-10, 18))],
            lambda: ["PFADD", "h:" + key] + [draw.randrange(10 ** 6) for _ in
                                             range(draw.choice([0, 1, 5, 200]))],
            lambda: ["PFCOUNT", "h:" + key],
            lambda: ["PFCOUNT", *("h:" + k for k in keys)],
            lambda: ["PFMERGE", "h:" + key, "h:" + other],
            lambda: ["DEL", draw.choice([key, "h:" + key, "f"])],
            lambda: ["MSETNX", key, "x", other, "y"],
        ])()


def drawn_options(seed):
    """SET and GETEX with any words behind them, in any order."""
    draw = random.Random(seed)
    words = ["NX", "XX", "GET", "KEEPTTL", "PERSIST", "nx", "Get", "FOO", ""]
    numbers = ["900000"] * 3 + ["4102444800000", "0", "-1", "x", "9223372036854775807", ""]

    def options():
        for _ in range(draw.choice([0, 1, 1, 2, 3])):
            if draw.random() < 0.6:
                yield draw.choice(words)
            else:
                yield draw.choice(["EX", "PX", "EXAT", "PXAT", "ex"])
                yield draw.choice(numbers)

    for _ in range(1500):
        key = draw.choice("ab")
        yield draw.choice([
            lambda: ["SET", key, draw.choice("xyz"), *options()],
            lambda: ["SET", key, draw.choice("xyz"), *options()],
            lambda: ["GETEX", key, *options()],
            lambda: ["APPEND", key, "+"],
            lambda: ["GET", key],
            lambda: ["STRLEN", key],
            lambda: ["GETDEL", key],
        ])()


@unittest.skipUnless(shutil.which("redis-server"), "redis-server is not installed")
class SameBytesAsRedis(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.redis = RedisServer()
        cls.addClassCleanup(cls.redis.stop)
        cls.cluster = Cluster(3).start()
        cls.addClassCleanup(cls.cluster.stop)

    def compare(self, commands, hello=None):
        first, second, third = self.cluster.nodes
        with (self.redis.connect() as theirs, second.connect() as ours, first.connect() as one,
              third.connect() as other):
            if hello:
                theirs.call("HELLO", hello)
                ours.call("HELLO", hello)
            found = differences(theirs, ours, commands, [one, other])
            self.assertEqual(found, [], "\n" + "\n".join(found))

    def test_resp2(self):
        self.compare(commands_of(TABLE))

    def test_resp3(self):
        self.compare(commands_of(TABLE), "3")

    def test_drawn_commands(self):
        for seed in range(4):
            with self.subTest(seed=seed):
                self.compare(list(drawn(seed)), "3" if seed % 2 else None)

    def test_drawn_options(self):
        self.compare(list(drawn_options(1)))

    def test_command_info(self):
        with self.redis.connect() as theirs, self.cluster.nodes[0].connect() as ours:
            for name in COMMANDS:
                expected = theirs.call("COMMAND", "INFO", name)[0]
                got = ours.call("COMMAND", "INFO", name)[0]
                self.assertEqual(sorted(got[2]), sorted(expected[2]), name)
                self.assertEqual(sorted(got[6]), sorted(expected[6]), name)
                self.assertEqual(got[:2] + got[3:6], expected[:2] + expected[3:6], name)

    def test_a_hyperloglog_moves_between_the_two(self):
        """Each server counts and extends the other's HyperLogLog, sparse and dense."""
        with self.redis.connect() as theirs, self.cluster.nodes[2].connect() as ours:
            for count in (10, 500, 20000):
                elements = ["element:%d" % i for i in range(count)]
                for one, other in ((theirs, ours), (ours, theirs)):
                    for connection in (one, other):
                        connection.call("DEL", "moved")
                    for start in range(0, count, 1000):
                        one.call("PFADD", "moved", *elements[start:start + 1000])
                    other.call("SET", "moved", one.call("GET", "moved"))
                    self.assertEqual(other.call("PFCOUNT", "moved"), one.call("PFCOUNT", "moved"))
                    self.assertEqual(other.call("PFADD", "moved", *elements[:1000]), 0)
                    self.assertEqual(other.call("PFADD", "moved", *map(str, range(1000))), 1)


class Siblings(unittest.TestCase):

    def test_hyperloglogs_of_both_sides_are_counted_together(self):
        with Cluster(1) as cluster, cluster.nodes[0].connect() as c:
            c.call("PFADD", "one", "a", "b", "c")
            c.call("PFADD", "other", "c", "d", "e", "f")
            for value in (c.call("GET", "one"), c.call("GET", "other")):
                c.call("DYN.PUT", "both", "", value)
            self.assertEqual(len(c.call("DYN.GET", "both")[1]), 2)
            self.assertEqual(c.call("PFCOUNT", "both", "nosuch"), 6)
            self.assertEqual(len(c.call("DYN.GET", "both")[1]), 2)
            self.assertEqual(c.call("PFADD", "both", "a", "f"), 0)
            self.assertEqual(c.call("PFADD", "both", "g"), 1)
            self.assertEqual(len(c.call("DYN.GET", "both")[1]), 1)
            self.assertEqual(c.call("PFCOUNT", "both"), 7)


class Bounds(unittest.TestCase):

    def test_values_end_at_proto_max_bulk_len(self):
        with Cluster(1, proto_max_bulk_len="2mb") as cluster, cluster.nodes[0].connect() as c:
            size = 2 << 20
            self.assertEqual(c.call("SETRANGE", "r", size - 1, "x"), size)
            self.assertEqual(c.call("SETBIT", "b", 8 * size - 1, 1), 0)
            self.assertEqual(c.call("STRLEN", "b"), size)
            for command in (("SETRANGE", "r", size, "x"), ("APPEND", "r", "x"),
                            ("SETBIT", "b", 8 * size, 1), ("BITFIELD", "b", "GET", "u8", 8 * size),
                            ("BITFIELD", "b", "SET", "u8", "#%d" % size, 1)):
                self.assertIsInstance(c.ask(*command), ReplyError, command)
            # A field that begins in the last byte may end behind it, as in Redis.
            self.assertEqual(c.call("BITFIELD", "b", "SET", "u8", 8 * size - 1, 255), [128])
            self.assertEqual(c.call("STRLEN", "b"), size + 1)
            self.assertEqual(pairs(c.call("CONFIG", "GET", "hll-sparse-max-bytes")),
                             {"hll-sparse-max-bytes": b"3000"})


if __name__ == "__main__":
    unittest.main()
