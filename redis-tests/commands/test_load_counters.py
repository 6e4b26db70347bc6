"""Who makes the load: HOTKEYS, the counters and filters of CLIENT LIST, COMMANDLOG and CLUSTER
SLOT-STATS (docs/reference/metrics.md).

LATER_SERVERS may list the programs of Redis 8.8 and Valkey 9.1, separated by colons. The tests that
hold for them then run there too."""

import os
import random
import subprocess
import unittest

from cluster import Cluster, RedisServer, encoded, free_ports, pairs, wait_until

START = ("HOTKEYS", "START", "METRICS", 2, "CPU", "NET")
STATS = ("cluster", "slot-stats")
MEBIBYTE = 1 << 20


def later_server(name, *options):
    for program in filter(None, os.environ.get("LATER_SERVERS", "").split(":")):
        if subprocess.check_output([program, "--version"], text=True).startswith(name):
            return RedisServer(*options, program=program)
    raise unittest.SkipTest("LATER_SERVERS names no " + name)


def hot(client):
    return pairs(client.call("HOTKEYS", "GET")[0])


def fields_of(line):
    return dict(field.split("=", 1) for field in line.decode().split())


def exchange(client, commands):
    """Sends the commands together. Returns the bytes of each request and of its reply."""
    requests = [encoded(*command) for command in commands]
    client.send_bytes(b"".join(requests))
    return [(len(request), len(client.read()[0])) for request in requests]


class OnServer:

    def setUp(self):
        self.c = self.connect()
        self.c.call("FLUSHALL")

    def connect(self):
        return self.enterContext(self.server.connect())

    def configure(self, name, value):
        self.addCleanup(self.c.call, "CONFIG", "SET", name,
                        pairs(self.c.call("CONFIG", "GET", name))[name])
        self.c.call("CONFIG", "SET", name, value)

    def track(self, *options):
        self.addCleanup(self.c.pipeline, [("HOTKEYS", "STOP"), ("HOTKEYS", "RESET")])
        self.c.call(*START, *options)


class AsInRedis(OnServer):

    def test_the_reply_has_its_fields_in_order(self):
        self.track("COUNT", 2)
        for key, size in (("a", 300), ("b", 100), ("c", 200)):
            self.c.call("SET", key, "v" * size)
        self.c.call("HOTKEYS", "STOP")
        self.c.call("SET", "late", "v" * 1000)
        flat = hot(self.c)
        self.assertEqual(list(flat), [
            "tracking-active", "sample-ratio", "selected-slots", "all-commands-all-slots-us",
            "net-bytes-all-commands-all-slots", "collection-start-time-unix-ms",
            "collection-duration-ms", "total-cpu-time-user-ms", "total-cpu-time-sys-ms",
            "total-net-bytes", "by-cpu-time-us", "by-net-bytes"])
        self.assertEqual(list(flat.values())[:3], [0, 1, [[0, 16383]]])
        self.assertEqual(flat["by-net-bytes"], [b"a", 333, b"c", 233])
        self.assertGreater(flat["net-bytes-all-commands-all-slots"], 690)
        self.assertGreater(flat["total-net-bytes"], 690)
        other = self.connect()
        other.call("HELLO", 3)
        self.assertIsInstance(other.call("HOTKEYS", "GET")[0], dict)
        self.assertEqual(hot(other), flat)

    def test_a_duration_ends_it_and_a_metric_brings_only_its_fields(self):
        for metric, absent in (("CPU", "total-net-bytes by-net-bytes"),
                               ("NET", "total-cpu-time-sys-ms by-cpu-time-us")):
            self.c.call("HOTKEYS", "START", "METRICS", 1, metric, "DURATION", 1)
            self.assertFalse(set(absent.split()) & set(hot(self.c)))
            wait_until(lambda: hot(self.c)["tracking-active"] == 0)
        self.c.call("HOTKEYS", "RESET")

    def test_a_sample_counts_a_part_of_the_commands(self):
        self.track("SAMPLE", 10)
        sent = sum(map(sum, exchange(self.c, [("GET", "k")] * 5000)))
        self.assertAlmostEqual(hot(self.c)["by-net-bytes"][1] / sent, 0.1, delta=0.04)
        self.assertGreaterEqual(hot(self.c)["net-bytes-all-commands-all-slots"], sent)

    def test_a_client_has_its_commands_and_bytes(self):
        busy = self.connect()
        commands = [("CLIENT", "SETNAME", "busy"), *[("INCR", "n"), ("GET", "n")] * 200, ("PING",),
                    ("MULTI",), ("INCR", "n"), ("EXEC",), ("MGET", "a", "b"), ("NOSUCH",),
                    ("MULTI",), ("ECHO", "a"), ("EXEC",), ("SET", "large", "v" * MEBIBYTE),
                    ("GET", "large")]
        received, sent = map(sum, zip(*exchange(busy, commands)))
        own = fields_of(busy.call("CLIENT", "INFO"))
        self.assertEqual([int(own[name]) for name in ("tot-cmds", "tot-net-in", "tot-net-out")],
                         [len(commands) - 1, received + len(encoded("CLIENT", "INFO")), sent])


class AsInValkey(OnServer):

    def test_filters_choose_the_clients(self):
        self.c.call("ACL", "SETUSER", "app", "on", "nopass", "+@all", "&*")
        self.addCleanup(self.c.call, "ACL", "DELUSER", "app")
        a, b, c = clients = [self.connect() for _ in range(3)]
        ids = [client.call("CLIENT", "ID") for client in clients]
        info = fields_of(a.call("CLIENT", "INFO"))
        a.pipeline([("CLIENT", "SETNAME", "a"), ("SELECT", 2), ("CLIENT", "CAPA", "redirect")])
        b.pipeline([("AUTH", "app", "x"), ("CLIENT", "SETINFO", "LIB-NAME", "lib"),
                    ("CLIENT", "SETINFO", "LIB-VER", "1"), ("CLIENT", "NO-TOUCH", "ON"),
                    ("MULTI",)])
        c.call("SUBSCRIBE", "news")

        def listed(*words):
            lines = self.c.call("CLIENT", "LIST", *words).splitlines()
            found = [int(fields_of(line)["id"]) for line in lines]
            return {name for name, number in zip("abc", ids) if number in found}

        for name, value, chosen in [
                ("NAME", "a", "a"), ("DB", 2, "a"), ("CAPA", "r", "a"), ("ADDR", info["addr"], "a"),
                ("USER", "app", "b"), ("LIB-NAME", "lib", "b"), ("LIB-VER", 1, "b"),
                ("FLAGS", "Tx", "b"), ("FLAGS", "Px", ""), ("FLAGS", "N", "a"), ("ID", ids[1], "b"),
                ("TYPE", "pubsub", "c"), ("IP", "127.0.0.1", "abc"), ("IP", "127.0.0", ""),
                ("LADDR", info["laddr"], "abc")]:
            self.assertEqual(listed(name, value), set(chosen), name)
            self.assertEqual(listed("not-" + name, value), set("abc") - set(chosen), name)
        self.assertEqual(listed("ID", *ids[1:], "TYPE", "normal"), {"b"})
        self.assertEqual(listed("IDLE", 100000) | listed("MAXAGE", 100000), set())
        wait_until(lambda: listed("IDLE", 1, "MAXAGE", 1) == set("abc"))
        own = self.c.call("CLIENT", "ID")
        self.assertEqual(self.c.call("CLIENT", "LIST", "ID", own, "SKIPME", "yes"), b"")
        self.assertEqual(self.c.call("CLIENT", "KILL", "ID", own, *ids, "NOT-NAME", "a"), 2)
        self.assertTrue(b.closed_by_server() and c.closed_by_server())
        self.assertEqual(listed(), {"a"})

    def logged(self, kind):
        entries = self.c.call("COMMANDLOG", "GET", -1, kind)
        return sorted((entry[3][0].decode(), entry[2]) for entry in entries
                      if entry[3][0] not in (b"COMMANDLOG", b"CONFIG"))

    def expect_logged(self, commands, least):
        for kind in ("large-request", "large-reply"):
            self.c.call("COMMANDLOG", "RESET", kind)
        sizes = exchange(self.c, commands)
        for index, kind in enumerate(("large-request", "large-reply")):
            expected = sorted((command[0], size[index]) for command, size in zip(commands, sizes)
                              if size[index] >= least)
            self.assertTrue(expected)
            self.assertEqual(self.logged(kind), expected)

    def test_a_mebibyte_is_logged_by_default(self):
        self.expect_logged([("SET", "a", "v" * MEBIBYTE), ("SET", "b", "v" * 600000), ("GET", "a"),
                            ("GET", "b"), ("MGET", "b", "none", "b"), ("STRLEN", "a")], MEBIBYTE)

    def test_low_limits_hold_for_small_commands(self):
        self.configure("commandlog-request-larger-than", 107)
        self.configure("commandlog-reply-larger-than", 107)
        self.expect_logged([("SET", "a", "v" * 80), ("SET", "a", "v" * 79), ("GET", "a"),
                            ("APPEND", "a", "v" * 21), ("GET", "a"), ("MGET", "a", "b"),
                            ("ECHO", "v" * 200), ("RPUSH", "l", *range(40)), ("LRANGE", "l", 0, -1),
                            ("EVAL", "return ARGV[1]", 1, "a", "v" * 100)], 107)

    def test_a_log_is_bounded_can_be_off_and_hides_passwords(self):
        self.configure("commandlog-large-request-max-len", 2)
        self.configure("commandlog-request-larger-than", 0)
        self.c.pipeline([("PING",)] * 5 + [("AUTH", "nobody", "hunter2")])
        entries = self.c.call("COMMANDLOG", "GET", 10, "large-request")
        self.assertEqual([entry[3][0] for entry in entries], [b"AUTH", b"PING"])
        self.assertNotIn("hunter2", str(entries))
        self.configure("commandlog-request-larger-than", -1)
        self.c.call("COMMANDLOG", "RESET", "large-request")
        self.c.call("SET", "a", "v" * MEBIBYTE)
        self.assertEqual(self.c.call("COMMANDLOG", "LEN", "large-request"), 0)

    def test_the_slow_log_is_that_of_slowlog(self):
        self.configure("slowlog-log-slower-than", 0)
        self.c.call("GET", "a")
        self.configure("commandlog-execution-slower-than", -1)
        self.assertEqual(self.c.call("COMMANDLOG", "GET", 2, "slow"),
                         self.c.call("SLOWLOG", "GET", 2))
        self.assertGreater(self.c.call("COMMANDLOG", "LEN", "slow"), 0)
        self.c.call("COMMANDLOG", "RESET", "slow")
        self.assertEqual(self.c.call("SLOWLOG", "LEN"), 0)


class Ours(AsInRedis, AsInValkey):
    size = 1
    options = {}

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(cls.size, **cls.options))
        cls.server = cls.ring.nodes[0]

    def test_every_path_counts_its_keys_once(self):
        script = "return redis.call('incr', KEYS[1])"
        sha = self.c.call("SCRIPT", "LOAD", script)
        self.c.call("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\nredis.register_function("
                    "'f', function(keys) return redis.call('incr', keys[1]) end)")
        self.c.call("RPUSH", "pop", *range(10))
        self.track("COUNT", 64)
        long_key = "k" * 300
        commands = {
            "set": ("SET", "set", "v"), "get": ("GET", "get"), "hash": ("HSET", "hash", "a", "b"),
            "del": ("DEL", "del"), "large": ("SET", "large", "v" * 100000),
            "pop": ("BLPOP", "pop", 0),
            "eval": ("EVAL", script, 1, "eval"), "sha": ("EVALSHA", sha, 1, "sha"),
            "fcall": ("FCALL", "f", 1, "fcall"), "wait": ("BLPOP", "wait", 0.01),
            "error": ("INCRBY", "error", "x"), long_key: ("SET", long_key, "v" * 100000)}
        expected = dict.fromkeys(commands, 0)
        for batch in (list(commands) * 3, *([key] for key in commands)):
            for key, sizes in zip(batch, exchange(self.c, [commands[key] for key in batch])):
                expected[key] += sum(sizes)
        for command, keys in ((("MGET", "m1", "m2", "m3"), ("m1", "m2", "m3")),
                              (("MSET", "s1", "a", "s2", "b"), ("s1", "s2"))):
            before = set(expected)
            total = sum(exchange(self.c, [command])[0])
            counted = pairs(hot(self.c)["by-net-bytes"])
            self.assertEqual(set(counted) - before, set(keys))
            self.assertEqual(sum(counted[key] for key in keys), total)
            expected.update({key: counted[key] for key in keys})
        self.c.pipeline([("MULTI",), ("INCR", "run"), ("EXEC",), ("WATCH", "watched"), ("MULTI",),
                         ("INCR", "call"), ("EXEC",), ("SPUBLISH", "channel", "a"),
                         ("GET", "x", "y")])
        expected.update(run=len(encoded("INCR", "run")) + 4, call=len(encoded("INCR", "call")) + 4,
                        watched=len(encoded("WATCH", "watched")) + 5)
        counted = pairs(hot(self.c)["by-net-bytes"])
        # A run gets the replies of its transaction in one piece.
        self.assertIn(expected.pop("run") - counted.pop("run"), (0, 4))
        self.assertEqual(counted, expected)
        self.assertEqual(set(pairs(hot(self.c)["by-cpu-time-us"])), {*expected, "run"})

    def test_the_time_of_exec_goes_to_its_keys(self):
        self.c.call("SADD", "set", *range(5000))
        for before in ([], [("WATCH", "set")]):
            self.track()
            self.c.pipeline([*before, ("MULTI",), ("SMEMBERS", "set"), ("EXEC",)])
            self.c.call("HOTKEYS", "STOP")
            self.assertGreater(pairs(hot(self.c)["by-cpu-time-us"])["set"], 20)

    def test_the_hottest_keys_stand_out_of_many(self):
        self.track("COUNT", 5)
        keys = random.Random(1).choices(range(20000), [1 / (i + 1) for i in range(20000)], k=20000)
        for i in range(0, len(keys), 1000):
            self.c.pipeline([("GET", "key:%05d" % key) for key in keys[i:i + 1000]])
        self.assertEqual(hot(self.c)["by-net-bytes"][::2], [b"key:%05d" % i for i in range(5)])

    def test_a_user_sees_only_the_keys_that_it_may_read(self):
        long_key = "app:" + "k" * 2000
        self.c.call("ACL", "SETUSER", "app", "on", "nopass", "+hotkeys",
                    "~app:*", "%W~log:*", "~*k")
        self.addCleanup(self.c.call, "ACL", "DELUSER", "app")
        self.track("COUNT", 2)
        self.c.pipeline([("SET", key, "v" * 9000) for key in ("secret", "log:1", "k" * 2000 + "x")]
                        + [("GET", "app:1"), ("GET", long_key)])
        user = self.connect()
        user.call("AUTH", "app", "x")
        for metric in ("by-net-bytes", "by-cpu-time-us"):
            self.assertEqual(set(pairs(hot(user)[metric])),
                             {"app:1", long_key[:1024] + "... (980 more bytes)"})


class OneNode(Ours, unittest.TestCase):
    pass


class ThreeNodes(Ours, unittest.TestCase):
    size = 3


class Cache(Ours, unittest.TestCase):
    size = 3
    options = {"engine": "memory"}


class Redis(AsInRedis, unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(later_server("Redis"))


class Valkey(AsInValkey, unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(later_server("Valkey"))


class Slots(OnServer):
    """The keys a and b have the slots 15495 and 3300."""

    def test_hotkeys_keeps_to_its_slots(self):
        for words, error in [((0, 1), "SLOTS count must be between 1 and 16384"),
                             ((2, 1), "not enough slot numbers provided"),
                             ((1, 16384), "Invalid or out of range slot"),
                             ((2, 1, 1), "duplicate slot number"),
                             ((1, 1, "SLOTS", 1, 2), "SLOTS parameter already specified")]:
            self.assertEqual(str(self.c.ask(*START, "SLOTS", *words)), "ERR " + error)
        self.track("SAMPLE", 2, "SLOTS", 4, 15495, 3, 1, 2)
        self.c.pipeline([("GET", "a"), ("GET", "b")] * 100)
        found = hot(self.c)
        self.assertEqual(found["selected-slots"], [[1, 3], [15495]])
        self.assertEqual(list(found)[3:9], [
            "sampled-commands-selected-slots-us", "all-commands-selected-slots-us",
            "all-commands-all-slots-us", "net-bytes-sampled-commands-selected-slots",
            "net-bytes-all-commands-selected-slots", "net-bytes-all-commands-all-slots"])
        self.assertEqual(found["net-bytes-all-commands-selected-slots"], 2500)
        self.assertEqual(found["by-net-bytes"],
                         [b"a", found["net-bytes-sampled-commands-selected-slots"]])

    def test_slot_stats_refuses_wrong_words(self):
        for words, error in [
                ("x y", "unknown subcommand or wrong number of arguments for 'slot-stats'. "
                        "Try CLUSTER HELP."),
                ("SLOTSRANGE 2 1", "Start slot number 2 is greater than end slot number 1"),
                ("SLOTSRANGE 1 16384", "Invalid or out of range slot"),
                ("ORDERBY cpu-usec", "Unrecognized sort metric for ORDERBY."),
                ("ORDERBY key-count LIMIT 0",
                 "Limit has to lie in between 1 and 16384 (maximum number of slots)."),
                ("ORDERBY key-count LIMIT", "syntax error"),
                ("ORDERBY key-count ASC DESC",
                 "Multiple filters of the same type are disallowed.")]:
            self.assertEqual(str(self.c.ask(*STATS, *words.split())), "ERR " + error)

    def test_slot_stats_counts_and_orders(self):
        self.c.call("MSET", "{a}1", 1, "{a}2", 2)
        self.assertEqual(self.c.call(*STATS, "ORDERBY", "key-count", "LIMIT", 2),
                         [[15495, [b"key-count", 2]], [0, [b"key-count", 0]]])
        self.assertEqual([row[0] for row in self.c.call(*STATS, "ORDERBY", "key-count", "ASC")],
                         [*range(15495), *range(15496, 16384), 15495])
        self.configure("cluster-slot-stats-enabled", "cpu net")
        self.c.pipeline([("SET", "b", "v"), ("GET", "b"), ("GET", "a")])
        other = self.connect()
        other.call("HELLO", 3)
        (slot, row), = other.call(*STATS, "ORDERBY", "network-bytes-in", "LIMIT", 1)
        self.assertGreaterEqual(row.pop(b"cpu-usec"), 0)
        self.assertEqual((slot, row), (3300, {b"key-count": 1, b"network-bytes-in": 47,
                                              b"network-bytes-out": 12}))
        self.c.call("CONFIG", "RESETSTAT")
        self.configure("cluster-slot-stats-enabled", "net")
        self.assertEqual(self.c.call(*STATS, "SLOTSRANGE", 3300, 3300), [
            [3300, [b"key-count", 1, b"network-bytes-in", 0, b"network-bytes-out", 0]]])


class OurSlots(Slots, unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Cluster(1)).nodes[0]

    def test_the_replies_of_all_nodes_add_up(self):
        ring = self.enterContext(Cluster(3, engine="memory", w=3, cluster_slot_stats_enabled="yes"))
        clients = [self.enterContext(node.connect()) for node in ring.nodes]
        for client in clients:
            client.call("CONFIG", "RESETSTAT")
        sent = sum(size for size, _ in exchange(clients[0], [("SET", i, 1) for i in range(100)]))

        def total(name):
            return sum(pairs(row)[name] for client in clients
                       for _, row in client.call(*STATS, "SLOTSRANGE", 0, 16383))
        wait_until(lambda: total("key-count") == 100)
        self.assertEqual(total("network-bytes-in"), sent)
        self.assertGreaterEqual(total("cpu-usec"), 100)

    def test_a_standalone_ring_shows_no_slots(self):
        ring = self.enterContext(Cluster(1, engine="memory", redis_mode="standalone"))
        client = self.enterContext(ring.nodes[0].connect())
        self.assertIn("non-cluster mode", str(client.ask(*START, "SLOTS", 1, 1)))
        self.assertIn("cluster support disabled", str(client.ask(*STATS, "SLOTSRANGE", 1, 1)))


class SlotsOfRedis(Slots, unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(later_server(
            "Redis", "--cluster-enabled", "yes", "--cluster-port", str(free_ports(1)[0])))
        with cls.server.connect() as client:
            client.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
            wait_until(lambda: b"cluster_state:ok" in client.call("CLUSTER", "INFO"))


if __name__ == "__main__":
    unittest.main()
