"""What Cartwheel has of Redis 7.2 and of later servers. Debian's redis-server lacks it, so the
replies stand in tables/later_commands.py, and in the other files of that form.

LATER_SERVERS may list the programs of such servers, separated by colons. They then get the same
tables."""

import os
import re
import subprocess
import unittest

from cluster import Cluster, RedisServer, ReplyError, pairs, wait_until
from same_bytes import words_of
from tables import later_commands, level_3_commands, level_4_commands, load_commands

TABLES = (later_commands.TABLES + level_3_commands.TABLES + level_4_commands.TABLES
          + load_commands.TABLES)
LATER_SERVERS = [path for path in os.environ.get("LATER_SERVERS", "").split(":") if path]


def wrong_replies(server, table, others=()):
    """`others` are further nodes, which are configured alike."""
    wrong = []
    with server.connect() as connection:
        connection.call("FLUSHALL")
        for line in table.strip().splitlines():
            command, _, expected = line.partition(" => ")
            for other in others if command.startswith("CONFIG SET") else ():
                with other.connect() as there:
                    there.ask(*words_of(command))
            got = connection.raw(*words_of(command)).decode().replace("\r\n", " ").strip()
            if expected and got != expected:
                wrong.append(f"{line}, not {got}")
    return wrong


class LaterCommands(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(3, engine="memory"))

    def setUp(self):
        self.client = self.enterContext(self.ring.nodes[0].connect())
        self.client.call("FLUSHALL")

    def test_the_replies_are_those_of_the_tables(self):
        for table, _ in TABLES:
            for node in self.ring.nodes:
                self.assertEqual(wrong_replies(node, table, self.ring.nodes), [])

    @unittest.skipUnless(LATER_SERVERS, "LATER_SERVERS names no server")
    def test_the_tables_are_those_of_the_servers(self):
        for program in LATER_SERVERS:
            said = subprocess.check_output([program, "--version"], text=True)
            name, *version = re.match(r"(\w+) server v=(\d+)\.(\d+)", said, re.I).groups()
            with self.subTest(said), RedisServer(program=program) as server:
                for table, since in TABLES:
                    if name in since and tuple(map(int, version)) >= since[name]:
                        self.assertEqual(wrong_replies(server, table), [])

    def test_increx_sends_the_events_of_what_it_changes(self):
        self.client.call("CONFIG", "SET", "notify-keyspace-events", "KA")
        self.addCleanup(self.client.call, "CONFIG", "SET", "notify-keyspace-events", "")
        listener = self.enterContext(self.ring.nodes[0].connect())
        listener.call("SUBSCRIBE", "__keyspace@0__:n")
        for options in ("EX 99", "EX 99 ENX", "UBOUND 0 EX 99", "PERSIST", "BYFLOAT 1 PERSIST",
                        "EXAT 1"):
            self.client.call("INCREX", "n", *options.split())
        events = b"incrby expire incrby incrby persist incrbyfloat del".split()
        self.assertEqual([listener.read()[1][2] for _ in events], events)

    def test_every_place_reports_the_same_version(self):
        script = "return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}"
        version, number = self.client.call("EVAL", script, 0)
        self.assertEqual(version, b"7.4.%d" % (number - 0x070400))
        self.assertIn(b"redis_version:%s\r\n" % version, self.client.call("INFO", "server"))
        self.assertEqual(pairs(self.client.call("HELLO"))["version"], version)

    def test_maxage_closes_the_older_clients(self):
        def age_of(client):
            return int(re.search(rb" age=(\d+)", client.call("CLIENT", "INFO"))[1])
        node = self.ring.nodes[1]
        old = self.enterContext(node.connect())
        wait_until(lambda: age_of(old) >= 2, "an old client")
        young = self.enterContext(node.connect())
        age, number = age_of(old), old.call("CLIENT", "ID")
        self.assertEqual(young.call("CLIENT", "KILL", "ID", number, "MAXAGE", age + 1000), 0)
        self.assertEqual(young.call("CLIENT", "KILL", "MAXAGE", age), 1)
        self.assertTrue(old.closed_by_server())

    def test_watching_and_subscribed_clients_are_shown(self):
        def counts():
            return re.findall(rb"(?:pubsub|watching)_clients:(\d+)", self.client.call("INFO"))
        self.assertEqual(counts(), [b"0", b"0"])
        self.client.call("WATCH", "a", "b", "a")
        self.assertRegex(self.client.call("CLIENT", "INFO"), rb" watch=2\s")
        self.assertEqual(counts(), [b"0", b"1"])
        with self.ring.nodes[0].connect() as listener:
            listener.call("PSUBSCRIBE", "c*")
            self.client.call("UNWATCH")
            self.assertEqual(counts(), [b"1", b"0"])
        self.assertRegex(self.client.call("CLIENT", "INFO"), rb" watch=0\s")

    def test_a_read_of_the_last_entry_waits_for_an_empty_stream(self):
        writer = self.enterContext(self.ring.nodes[0].connect())
        self.client.send("XREAD", "BLOCK", 0, "STREAMS", "x", "y", "+", "+")
        wait_until(lambda: b"blocked_clients:1" in writer.call("INFO", "clients"), "the wait")
        writer.pipeline([["MULTI"], ["XADD", "y", "1-1", "f", 1], ["XADD", "y", "2-1", "f", 2],
                         ["EXEC"]])
        self.assertEqual(self.client.read()[1],
                         [[b"y", [[b"1-1", [b"f", b"1"]], [b"2-1", [b"f", b"2"]]]]])

    def times_of(self, key, consumer):
        """The consumer's seen-time and active-time."""
        (group,) = pairs(self.client.call("XINFO", "STREAM", key, "FULL"))["groups"]
        (found,) = (one for one in map(pairs, pairs(group)["consumers"]) if one["name"] == consumer)
        return found["seen-time"], found["active-time"]

    def test_a_consumer_is_active_only_when_an_entry_becomes_pending_for_it(self):
        call = self.client.call
        call("XGROUP", "CREATE", "x", "g", 0, "MKSTREAM")
        for number in (1, 2):
            call("XADD", "x", number, "f", "v")
        call("XGROUP", "CREATECONSUMER", "x", "g", "claims")
        call("XREADGROUP", "GROUP", "g", "reads", "NOACK", "COUNT", 1, "STREAMS", "x", ">")
        self.assertEqual([pairs(one)["inactive"] for one in call("XINFO", "CONSUMERS", "x", "g")],
                         [-1, -1])
        call("XREADGROUP", "GROUP", "g", "reads", "STREAMS", "x", ">")
        seen, active = self.times_of("x", b"reads")
        self.assertEqual(seen, active)

        def is_seen_later():
            call("XREADGROUP", "GROUP", "g", "reads", "STREAMS", "x", 0)
            return self.times_of("x", b"reads")[0] > seen
        wait_until(is_seen_later, "a later read of the history")
        self.assertEqual(self.times_of("x", b"reads")[1], active)
        reads = pairs(call("XINFO", "CONSUMERS", "x", "g")[1])
        self.assertGreater(reads["inactive"], reads["idle"])
        call("COPY", "x", "{x}copy")
        for consumer in (b"claims", b"reads"):
            self.assertEqual(self.times_of("{x}copy", consumer), self.times_of("x", consumer))
        call("XCLAIM", "x", "g", "claims", 0, 2)
        self.assertGreater(self.times_of("x", b"claims")[1], active)

    def test_refusals_are_counted_and_their_entries_have_ids_and_times(self):
        self.client.call("ACL", "SETUSER", "u", "on", ">p", "+get", "+publish", "~k")
        self.addCleanup(self.client.call, "ACL", "DELUSER", "u")
        self.client.call("CONFIG", "RESETSTAT")
        began_ms = int(self.client.call("TIME")[0]) * 1000
        with self.ring.nodes[0].connect() as user:
            self.assertIsInstance(user.ask("AUTH", "u", "wrong"), ReplyError)
            user.call("AUTH", "u", "p")
            user.pipeline([["SET", "k", 1], *[["GET", "x"]] * 3, *[["PUBLISH", "c", 1]] * 4,
                           ["SET", "k", 1]])
        counts = re.findall(rb"acl_access_denied_(\w+):(\d+)", self.client.call("INFO", "stats"))
        self.assertEqual(dict(counts),
                         {b"auth": b"1", b"cmd": b"2", b"key": b"3", b"channel": b"4",
                          b"tls_cert": b"0", b"db": b"0"})
        entries = [pairs(entry) for entry in self.client.call("ACL", "LOG")]
        self.assertEqual([(entry["reason"], entry["entry-id"]) for entry in entries],
                         [(b"command", 1), (b"channel", 3), (b"key", 2), (b"auth", 0)])
        for entry in entries:
            self.assertLessEqual(began_ms, entry["timestamp-created"])
            self.assertLessEqual(entry["timestamp-created"], entry["timestamp-last-updated"])


if __name__ == "__main__":
    unittest.main()
