"""JSON documents and Bloom filters are keys like any other, in each kind of ring."""

import json
import pathlib
import random
import re
import unittest

from cluster import Cluster, pairs, wait_until


class Document:
    type = "ReJSON-RL"
    category = "json"
    event = b"json.set"
    made = b'{"b":2,"c":[1,2],"a":3}'

    @staticmethod
    def make(key):
        return [("JSON.SET", key, "$", '{"a":1,"b":1,"c":[1]}'), ("JSON.DEL", key, "$.a"),
                ("JSON.NUMINCRBY", key, "$.b", 1), ("JSON.ARRAPPEND", key, "$.c", 2),
                ("JSON.SET", key, "$.a", 3)]

    @staticmethod
    def change(key):
        return "JSON.SET", key, "$.new", 1

    @staticmethod
    def read(key):
        return "JSON.GET", key


class Filter:
    type = "MBbloom--"
    category = "bloom"
    event = b"bf.add"
    made = [1] * 9 + [0]

    @staticmethod
    def make(key):
        return [("BF.RESERVE", key, 0.00001, 2), ("BF.MADD", key, *range(9))]

    @staticmethod
    def change(key):
        return "BF.ADD", key, "new"

    @staticmethod
    def read(key):
        return "BF.MEXISTS", key, *range(9), "new"


def for_both(test):
    """Runs the test for each type, on an empty ring with the key `k`."""
    def run(self):
        for kind in (Document, Filter):
            with self.subTest(kind.type):
                self.call("FLUSHALL")
                self.make(kind, "k")
                test(self, kind)
    return run


class OnOneNode(unittest.TestCase):
    NODES = 1
    OPTIONS = {}

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(
            Cluster(cls.NODES, redis_mode="standalone", **cls.OPTIONS))

    def setUp(self):
        self.client = self.enterContext(self.ring.nodes[0].connect())
        self.call = self.client.call

    def other(self):
        return self.enterContext(self.ring.nodes[-1].connect())

    def make(self, kind, key):
        for command in kind.make(key):
            self.call(*command)

    def await_size(self, size):
        wait_until(lambda: self.call("DBSIZE") == size, f"DBSIZE is {size}")

    def scan(self, type_name):
        cursor, keys = 0, []
        while cursor != b"0":
            cursor, page = self.call("SCAN", cursor, "TYPE", type_name, "COUNT", 1000)
            keys += page
        return keys

    @for_both
    def test_commands_on_any_key(self, kind):
        self.call("SET", "string", 1)
        self.assertEqual(self.call("TYPE", "k"), kind.type)
        self.assertEqual(self.scan(kind.type), [b"k"])
        self.assertEqual(self.call("OBJECT", "ENCODING", "k"), b"raw")
        self.assertGreater(self.call("MEMORY", "USAGE", "k"), 100)
        self.assertEqual(self.call("MGET", "k", "string"), [None, b"1"])
        for command in (("GET", "k"), ("HSET", "k", 1, 1), ("SORT", "k"), ("BLPOP", "k", 1)):
            self.assertRegex(str(self.client.ask(*command)), "^WRONGTYPE")
        self.await_size(2)
        for removal in (("DEL", "k"), ("UNLINK", "k", "{k}2"), ("PEXPIREAT", "k", 1)):
            self.assertEqual(self.call(*removal), 1)
            self.assertEqual(self.call("KEYS", "*"), [b"string"])
            self.make(kind, "k")
        self.call("HSET", "hash", 1, 1)
        self.assertEqual(*(str(self.client.ask("DYN.GET", key)) for key in ("k", "hash")))
        self.call("SET", "k", "plain")
        self.assertEqual(self.call("GET", "k"), b"plain")

    @for_both
    def test_copies_keep_the_value_and_the_expiry(self, kind):
        self.call("EXPIREAT", "k", 4_000_000_000)
        for target in ("{k}near", "far") * 2:
            self.assertEqual(self.call("COPY", "k", target, "REPLACE"), 1)
            self.assertEqual(self.call(*kind.read(target)), kind.made)
            self.call(*kind.change(target))
            self.assertNotEqual(self.call(*kind.read(target)), kind.made)
        self.call("RENAME", "k", "{k}near")
        self.call("RENAME", "{k}near", "far")
        self.assertEqual(self.call("MOVE", "far", 1), 1)
        self.await_size(0)
        self.assertEqual(
            self.client.pipeline([("SELECT", 1), kind.read("far"), ("EXPIRETIME", "far"),
                                  ("SELECT", 0)])[1:3], [kind.made, 4_000_000_000])

    @for_both
    def test_scripts_and_transactions(self, kind):
        failing = "redis.call(unpack(ARGV)) redis.call('DEL', KEYS[1]) KEYS[1] = KEYS return KEYS"
        self.assertIn("limit", str(self.client.ask("EVAL", failing, 1, "k", *kind.change("k"))))
        self.assertEqual(self.call("EVAL_RO", "return redis.call(unpack(ARGV))", 1, "k",
                                   *kind.read("k")), kind.made)
        self.call("WATCH", "k")
        self.other().call(*kind.change("k"))
        anew = [("MULTI",), ("DEL", "k"), *kind.make("k"), kind.read("k"), ("EXEC",)]
        self.assertIsNone(self.client.pipeline(anew)[-1])
        self.assertEqual(self.client.pipeline(anew)[-1][-1], kind.made)

    @for_both
    def test_events_tracking_and_expiry(self, kind):
        for node in self.ring.nodes:
            with node.connect() as client:
                client.call("CONFIG", "SET", "notify-keyspace-events", "Kdx")
        listener, tracker = self.other(), self.other()
        listener.call("SUBSCRIBE", "__keyspace@0__:k")
        tracker.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON"), kind.read("k")])
        self.call(*kind.change("k"))
        self.assertEqual(tracker.read()[1], [b"invalidate", [b"k"]])
        self.call("PEXPIRE", "k", 50)
        heard = set()
        while not heard >= {kind.event, b"expired"}:
            heard.add(listener.read()[1][2])
        listener.close()
        self.assertEqual(self.call("TYPE", "k"), "none")
        self.make(kind, "k")
        self.assertEqual(self.client.pipeline([kind.read("k"), ("TTL", "k")]), [kind.made, -1])

    def test_a_small_change_of_a_large_document_writes_little(self):
        def written():
            """To files, and to sockets. The kernel counts the latter when a node reads them."""
            texts = (pathlib.Path(f"/proc/{node.process.pid}/io").read_text()
                     for node in self.ring.nodes)
            return sum(map(int, re.findall(r"[rw]char: (\d+)", "".join(texts))))

        self.call("JSON.SET", "large", "$",
                  json.dumps({"n": 0, "text": random.randbytes(1 << 19).hex()}))
        costs = []
        for number in range(30, 0, -1):
            before = written()
            self.call("JSON.SET", "large", "$.n", number)
            costs.append(written() - before)
        self.assertGreater(sum(costs), 0)
        # Gossip and checkpoints write, too.
        self.assertLess(sorted(costs)[15], 1000 * self.NODES, costs)


class OnARing(OnOneNode):
    NODES = 4


class InAStrictDatabase(OnOneNode):
    NODES = 3
    OPTIONS = {"together": "0-15", "strict": "0"}


class InACache(OnOneNode):
    NODES = 3
    OPTIONS = {"engine": "memory", "maxmemory": "64mb", "maxmemory_policy": "allkeys-lru"}


class ALargeFilter(unittest.TestCase):

    def test_buffered_bits_survive_crashes_and_missed_writes(self):
        batches = [range(first, first + 500) for first in range(0, 18_000, 500)]
        with Cluster(3, redis_mode="standalone") as ring:
            with ring.nodes[0].connect() as client:
                client.call("BF.RESERVE", "k", 1e-9, 50_000)
            for turn, absent in enumerate(ring.nodes):
                absent.stop()
                with ring.nodes[turn - 1].connect() as client:
                    for batch in batches[turn::3]:
                        wait_until(lambda: isinstance(client.ask("BF.MADD", "k", *batch), list),
                                   "the filter takes the items")
                absent.start()
                ring.wait_ready()
            for node in ring.nodes:
                node.kill()
            for node in ring.nodes:
                node.start()
            ring.wait_ready()
            with ring.nodes[0].connect() as client:
                client.call("RESTORE", "copy", 0, client.call("DUMP", "k"))
                for key in "k", "copy":
                    self.assertEqual(client.call("BF.MEXISTS", key, -1, *range(18_000)),
                                     [0] + [1] * 18_000)


class Names(unittest.TestCase):

    def test_modules_categories_and_statistics(self):
        with Cluster(1, engine="memory") as ring, ring.nodes[0].connect() as client:
            call = client.call
            modules = [pairs(row)["name"] for row in call("MODULE", "LIST")]
            self.assertEqual(modules, [b"ReJSON", b"bf", b"search"])
            for name, kind, other in zip(modules, (Document, Filter), (Filter, Document)):
                self.assertIn(b"module:name=%s,ver=80000," % name, call("INFO", "modules"))
                self.assertIn(kind.event, call("COMMAND", "LIST", "FILTERBY", "MODULE", name))
                self.assertIn(kind.event, call("ACL", "CAT", kind.category))
                call("ACL", "SETUSER", "u", "reset", "~k", "+@" + kind.category, "-@write")
                self.assertEqual(call("ACL", "DRYRUN", "u", *kind.read("k")), "OK")
                for denied in (kind.change("k"), kind.read("secret"), other.read("k")):
                    self.assertIn(b"no permissions", call("ACL", "DRYRUN", "u", *denied))
                client.ask(*kind.change("k"))
                self.assertIn(b"cmdstat_%s:calls=1," % kind.event, call("INFO", "commandstats"))


if __name__ == "__main__":
    unittest.main()
