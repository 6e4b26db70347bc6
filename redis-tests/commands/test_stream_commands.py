#!/usr/bin/python3
"""Streams: redis-server and Cartwheel must reply with the same bytes, apart from times and lags.
Some commands are handwritten. Many are random, with any words in any order. Then the streams go
over as dumps, and come back."""

import random
import re
import shutil
import unittest

from cluster import Cluster, RedisServer
from same_bytes import commands_of, differences, without_active_times, without_lags

TABLE = r"""
XADD s * a
XADD s * a b c
XADD s 0-0 a b
XADD s 0-* a b
XADD s 0-* a b
XADD s 1-1 a b
XADD s 1 a b
XADD s 1-* a b c d
XADD s 5- a b
XADD s -7 a b
XADD s 007-1 a b
XADD s +8-+1 a b
XADD s 9--1 a b
XADD s 9-1-1 a b
XADD s - a b
XADD s (10 a b
XADD s MAXLEN 10-1 a b
XADD s MAXLEN 10 a b
XADD s MAXLEN = 10 10-1 a b
XADD s MAXLEN ~ 0 LIMIT 1 10-2 a b
XADD s MAXLEN 3 MINID 0 10-3 a b
XADD s MAXLEN 3 LIMIT 5 10-3 a b
XADD s LIMIT 5 10-3 a b
XADD s LIMIT 0 10-3 a b
XADD s MAXLEN -1 10-3 a b
XADD s MAXLEN ~ 3 LIMIT -1 10-3 a b
XADD s MINID = 5 10-3 a b
XADD s NOMKSTREAM NOMKSTREAM 10-4 a b
XADD nosuch nomkstream * a b
XADD s 18446744073709551615-18446744073709551615 a b
XADD s * a b
XADD s 18446744073709551615-* a b
XADD s 18446744073709551616 a b
XREAD STREAMS s 18446744073709551615-18446744073709551614
XREAD STREAMS s 18446744073709551615-18446744073709551615
XRANGE s - + COUNT 0
XRANGE s - + COUNT -1
XRANGE s - + COUNT
XRANGE s - + COUNT x
XRANGE s - + LIMIT 1
XRANGE s + -
XRANGE s 1 1
XRANGE s (- +
XRANGE s ( +
XRANGE s (18446744073709551615-18446744073709551615 +
XRANGE s - (0-0
XRANGE s - (0
XREVRANGE s + (0-1 COUNT 2
XRANGE nosuch - + COUNT 0
XRANGE nosuch a b
XLEN nosuch
XDEL s 1-1 x
XDEL s 1-1 1-1 99
XDEL nosuch x
XTRIM s
XTRIM s MAXLEN
XTRIM s MAXLEN x
XTRIM s LIMIT 1
XTRIM s MAXLEN 5 x
XTRIM nosuch MAXLEN 5
XTRIM s MINID 10-1
XTRIM s MAXLEN = 1
XINFO STREAM s
XINFO STREAM s FULL
XINFO STREAM s COUNT 1
XINFO STREAM s FULL COUNT
XINFO STREAM s FULL COUNT x
XINFO STREAM s FULL LIMIT 1
XINFO STREAM nosuch
XINFO GROUPS nosuch
XINFO CONSUMERS nosuch g
XINFO CONSUMERS s g
XINFO GROUPS s
XINFO NOSUCH s
XGROUP NOSUCH s
XSETID s 1
XSETID nosuch 1
XSETID s x
DEL s
XADD s 5-5 a b
XSETID s 4
XSETID s 6-6 ENTRIESADDED 0
XSETID s 6-6 ENTRIESADDED -1
XSETID s 6-6 ENTRIESADDED 10 MAXDELETEDID 7
XSETID s 6-6 ENTRIESADDED 10 MAXDELETEDID 3
XSETID s 6-6 ENTRIESADDED
XINFO STREAM s
XGROUP CREATE nosuch g $
XGROUP CREATE new g $ MKSTREAM
XGROUP CREATE new g 0 MKSTREAM
XGROUP CREATE new h x
XGROUP CREATE new h 0 ENTRIESREAD -2
XGROUP CREATE new h 0 ENTRIESREAD x
XGROUP CREATE new h 0 ENTRIESREAD
XGROUP CREATE new h - MKSTREAM
XGROUP CREATE new h 0 MKSTREAM ENTRIESREAD 3
XGROUP SETID new h + MKSTREAM
XGROUP SETID new h + ENTRIESREAD 2
XINFO STREAM new
XINFO GROUPS new
EXISTS new
TYPE new
OBJECT ENCODING new
XGROUP SETID new nosuch 0
XGROUP SETID nosuch g 0
XGROUP CREATECONSUMER new g ''
XGROUP CREATECONSUMER new g ''
XGROUP CREATECONSUMER new nosuch c
XGROUP DELCONSUMER new g c
XGROUP DELCONSUMER nosuch g c
XGROUP DESTROY new nosuch
XGROUP DESTROY nosuch g
XREADGROUP GROUP g c STREAMS new >
XREADGROUP GROUP g c STREAMS new nosuch >
XREADGROUP GROUP g c STREAMS nosuch >
XREADGROUP GROUP g c STREAMS new $
XREADGROUP GROUP g c STREAMS new x
XREADGROUP COUNT 1 NOACK NOACK STREAMS new >
XREADGROUP GROUP g c COUNT x STREAMS new >
XREADGROUP GROUP g c BLOCK x STREAMS new >
XREADGROUP GROUP g c BLOCK -1 STREAMS new >
XREADGROUP GROUP g c BLOCK 1 STREAMS new >
XREADGROUP GROUP g c BLOCK 1 STREAMS new 0
XREAD GROUP g c STREAMS new 0
XREAD NOACK STREAMS new 0
XREAD STREAMS new >
XREAD STREAMS new new 0
XREAD STREAMS new $
XREAD COUNT 1 new 0
XREAD BLOCK 1.5 STREAMS new 0
XREAD BLOCK 1 STREAMS nosuch new $ $
XINFO CONSUMERS new g
XACK nosuch g x
XACK new nosuch x
XACK new g x
XACK new g 1 2
XPENDING new g
XPENDING new nosuch
XPENDING new g - +
XPENDING new g - + x
XPENDING new g - + -1
XPENDING new g IDLE 1 - +
XPENDING new g IDLE x - + 1
XPENDING new g IDLE 1 - + 1 nosuch
XPENDING new g a b 1
XPENDING new g (18446744073709551615-18446744073709551615 + 1
XCLAIM new nosuch c 0 1
XCLAIM new g c x 1
XCLAIM new g c 0 1 NOSUCH
XCLAIM new g c 0 1 IDLE x
XCLAIM new g c 0 1 LASTID x
XCLAIM new g c 0 1 FORCE
XCLAIM new g c -5 1 2 RETRYCOUNT 3 TIME 5 JUSTID LASTID 5
XAUTOCLAIM new g c x 0
XAUTOCLAIM new g c 0 x
XAUTOCLAIM new g c 0 0 COUNT 0
XAUTOCLAIM new g c 0 0 COUNT 576460752303423488
XAUTOCLAIM new g c 0 0 COUNT x
XAUTOCLAIM new g c 0 0 NOSUCH
XAUTOCLAIM new nosuch c 0 0
XAUTOCLAIM new g c 0 - JUSTID
SET string x
XADD string * a b
XLEN string
XREAD STREAMS string 0
XREADGROUP GROUP g c STREAMS string >
XACK string g 1
XINFO STREAM string
GET new
RENAME new newer
XINFO GROUPS newer
COPY newer copy
XINFO GROUPS copy
SCAN 0 TYPE stream COUNT 1000 MATCH c*
"""

# These fields depend on the time, or on how Redis keeps its entries.
TIMES = [
    (rb"(seen-time|idle|radix-tree-keys|radix-tree-nodes)\r\n:\d+", rb"\1\r\n:?"),
    (rb":\d{13}\r", b":time\r"),
    # XPENDING: an id, a consumer, for how long it was idle
    (rb"(\*4\r\n\$\d+\r\n\d+-\d+\r\n\$\d+\r\n.*\r\n):\d+", rb"\1:?"),
]


def without_times(reply):
    reply = without_active_times(reply)
    for pattern, shown in TIMES:
        reply = re.sub(pattern, shown, reply)
    return reply


class Words:
    """Draws commands. Most make sense."""

    def __init__(self, seed):
        self.draw = random.Random(seed)
        self.last = 0

    def key(self):
        return self.draw.choice(["s", "s", "s", "s", "t", "none", "string"])

    def group(self):
        return self.draw.choice(["g", "g", "g", "h", "none"])

    def consumer(self):
        return self.draw.choice(["a", "b", "c"])

    def id(self):
        draw = self.draw
        if draw.random() < 0.2:
            return draw.choice(["0", "0-1", "-", "+", "$", ">", "x", str(self.last)])
        text = str(draw.randint(0, self.last + 1))
        return text + draw.choice(["", "-0", "-1", "-2"])

    def ids(self):
        return [self.id() for _ in range(self.draw.choice([1, 1, 2, 5]))]

    def edge(self):
        return self.draw.choice(["-", "+", self.id(), self.id(), "(" + self.id()])

    def maybe(self, *words):
        return list(words) if self.draw.random() < 0.4 else []

    def count(self):
        return self.maybe("COUNT", self.draw.choice([-1, 0, 1, 2, 3, 10]))

    def trim(self):
        # With "~", Redis's internal nodes decide how much is trimmed: see test_nodes_are_trimmed.
        return self.draw.choice([["MAXLEN", *self.maybe("="), self.draw.randint(0, 60)],
                                 ["MINID", *self.maybe("="), self.id()]])

    def add(self):
        draw = self.draw
        self.last += draw.choice([0, 0, 1, 1, 2])
        number = draw.choice(["", "-*", "-*", "-*", "-%d" % draw.randint(0, 5)])
        fields = [word for _ in range(draw.choice([1, 1, 2, 4]))
                  for word in (draw.choice(["f", "g", "7"]), draw.choice(["", "v", 12, -3000]))]
        options = self.trim() if draw.random() < 0.05 else []
        return ["XADD", draw.choice(["s", "s", "s", "t"]), *self.maybe("NOMKSTREAM"), *options,
                "%d%s" % (self.last, number), *fields]

    def read(self):
        keys = [self.key() for _ in range(self.draw.choice([1, 1, 2]))]
        return ["XREAD", *self.count(), "STREAMS", *keys, *(self.id() for _ in keys)]

    def read_group(self):
        keys = [self.draw.choice("sst") for _ in range(self.draw.choice([1, 1, 1, 2]))]
        ids = [">" if self.draw.random() < 0.7 else self.id() for _ in keys]
        return ["XREADGROUP", "GROUP", self.group(), self.consumer(), *self.count(),
                *(["NOACK"] if self.draw.random() < 0.1 else []), "STREAMS", *keys, *ids]

    def claim(self):
        draw = self.draw
        options = [self.maybe("IDLE", draw.choice([0, 500000])), self.maybe("RETRYCOUNT", 3),
                   self.maybe("FORCE"), self.maybe("JUSTID"),
                   ["LASTID", self.id()] if draw.random() < 0.05 else []]
        draw.shuffle(options)
        return ["XCLAIM", draw.choice("sst"), self.group(), self.consumer(),
                draw.choice([0, 0, 100000]), *self.ids(), *sum(options, [])]

    def command(self):
        draw = self.draw
        key, group = self.key(), self.group()
        command = draw.choice([
            self.add, self.add, self.add, self.add, self.add, self.add, self.read,
            self.read_group, self.read_group, self.read_group, self.read_group, self.claim,
            lambda: ["XRANGE", key, self.edge(), self.edge(), *self.count()],
            lambda: ["XREVRANGE", key, self.edge(), self.edge(), *self.count()],
            lambda: ["XLEN", key],
            lambda: ["XDEL", key, *self.ids()],
            lambda: ["XTRIM", key, *self.trim()] if draw.random() < 0.2 else ["XLEN", key],
            lambda: ["XACK", key, group, *self.ids()],
            lambda: ["XAUTOCLAIM", key, group, self.consumer(), draw.choice([0, 100000]),
                     self.edge(), *self.maybe("COUNT", draw.randint(1, 4)),
                     *self.maybe("JUSTID")],
            lambda: ["XPENDING", key, group],
            lambda: ["XPENDING", key, group, *self.maybe("IDLE", 100000), self.edge(),
                     self.edge(), draw.randint(0, 9), *self.maybe(self.consumer())],
            lambda: ["XGROUP", "CREATE", draw.choice("st"), group, self.id(),
                     *self.maybe("MKSTREAM"), *self.maybe("ENTRIESREAD", draw.randint(0, 9))],
            lambda: ["XGROUP", "SETID", key, group, self.id()],
            lambda: ["XGROUP", "CREATECONSUMER", key, group, self.consumer()],
            lambda: ["XGROUP", "DELCONSUMER", key, group, self.consumer()],
            lambda: ["XGROUP", "DESTROY", key, group] if draw.random() < 0.1 else ["XLEN", key],
            lambda: ["XSETID", key, self.id()] if draw.random() < 0.1 else ["XLEN", key],
            lambda: ["XINFO", "STREAM", key, *self.maybe("FULL", *self.count())],
            lambda: ["XINFO", "GROUPS", key],
            lambda: ["XINFO", "CONSUMERS", key, group],
            lambda: ["DEL", key] if draw.random() < 0.05 else ["EXISTS", key],
        ])()
        if draw.random() < 0.02:
            command.insert(draw.randrange(1, len(command) + 1), draw.choice(["x", "COUNT", "1"]))
        return command


def drawn(seed, count):
    words = Words(seed)
    begin = [[b"SET", b"string", b"x"], [b"XGROUP", b"CREATE", b"s", b"g", b"0", b"MKSTREAM"],
             [b"XGROUP", b"CREATE", b"t", b"g", b"0", b"MKSTREAM"]]
    return begin + [words.command() for _ in range(count)]


@unittest.skipUnless(shutil.which("redis-server"), "redis-server is not installed")
class SameBytesAsRedis(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.redis = RedisServer()
        cls.addClassCleanup(cls.redis.stop)
        cls.cluster = Cluster(3).start()
        cls.addClassCleanup(cls.cluster.stop)

    def connect(self, hello):
        theirs, ours = self.redis.connect(), self.cluster.nodes[1].connect()
        for connection in (theirs, ours):
            self.addCleanup(connection.close)
            connection.call("HELLO", hello)
            # Here several keys of a group share a slot.
            connection.call("SELECT", 9)
        return theirs, ours

    def compare(self, commands, hello):
        theirs, ours = self.connect(hello)
        found = differences(theirs, ours, commands,
                            compared=lambda reply: without_lags(without_times(reply)))
        self.assertEqual(found, [], "\n" + "\n".join(found[:20]))
        return theirs, ours

    def test_table(self):
        for hello in "23":
            with self.subTest(protocol=hello):
                self.compare(commands_of(TABLE), hello)

    def test_drawn_commands(self):
        for seed in range(8):
            with self.subTest(seed=seed):
                self.compare(drawn(seed, 1500), "3" if seed % 2 else "2")

    def test_nodes_are_trimmed(self):
        draw = random.Random(1)
        commands = []
        for number in range(1, 2000):
            options = draw.choice([["MAXLEN", "~", draw.randint(0, 900)],
                                   ["MAXLEN", draw.randint(0, 900)],
                                   ["MINID", "~", max(0, number - draw.randint(0, 900))],
                                   ["MAXLEN", "~", 50, "LIMIT", draw.randint(0, 300)]])
            commands.append(["XADD", "s", *(options if draw.random() < 0.05 else []), number,
                             "a", "b"])
            if draw.random() < 0.05:
                commands += [["XTRIM", "s", *options], ["XLEN", "s"]]
        self.compare(commands, "2")

    def test_dumps_go_over_and_come_back(self):
        for seed in range(20, 30):
            with self.subTest(seed=seed):
                theirs, ours = self.compare(drawn(seed, 300), "2")
                for key in ("s", "t"):
                    if not theirs.call("EXISTS", key):
                        continue
                    ours.call("RESTORE", "taken", 0, theirs.call("DUMP", key), "REPLACE")
                    theirs.call("RESTORE", "back", 0, ours.call("DUMP", "taken"), "REPLACE")
                    shown = [without_times(server.raw("XINFO", "STREAM", name, "FULL", "COUNT", 0))
                             for server, name in ((theirs, key), (ours, "taken"), (theirs, "back"))]
                    shown = [without_lags(reply, [b"lag"]) for reply in shown]
                    self.assertEqual(shown[1:], shown[:1] * 2)


if __name__ == "__main__":
    unittest.main()
