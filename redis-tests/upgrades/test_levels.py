"""The level of a ring rises, by command or by itself. The ring grows from a sample directory.

These are the commands of docs/upgrading.md. rolling_upgrade.py also has the old binary."""

import itertools
import unittest

import samples
from cluster import Cluster, ReplyError, pairs, wait_until

NEEDS_LEVEL = r"^ERR [A-Z]+ (\S+ )?needs level 1, .* send DYN.UPGRADE"
NEW_COMMANDS = [
    ("DELIFEQ", "k", "v"),
    ("MSETEX", 1, "k", "w"),
    ("SET", "k", "w", "IFEQ", "v"),
    ("HSCAN", "k", 0, "NOVALUES"),
    ("ZRANK", "k", "m", "WITHSCORE"),
    ("ZREVRANK", "k", "m", "WITHSCORE"),
    ("XREAD", "STREAMS", "k", "+"),
    ("HEXPIRE", "k", 100, "FIELDS", 1, "f"),
    ("HSETEX", "k", "EX", 100, "FIELDS", 1, "f", "v"),
    ("HTTL", "k", "FIELDS", 1, "f"),
]


def ask(node, *command):
    with node.connect() as connection:
        return connection.ask(*command)


class Levels(unittest.TestCase):

    def ring_of_level(self, level, **options):
        ring = Cluster(1, engine="memory", **options)
        samples.unpack(samples.FORMATS / f"level{level}" / "memory-stopped.tar.xz",
                       ring.nodes[0].directory)
        ring.start()
        self.addCleanup(ring.stop)
        for _ in range(2):
            ring.add(engine="memory", **options)
        ring.wait_ready()
        self.assertEqual([node.status("level") for node in ring.nodes], [level] * 3)
        return ring

    def test_a_new_ring_is_at_the_highest_level(self):
        with Cluster(1, engine="memory") as ring:
            node = ring.nodes[0]
            member = pairs(ask(node, "DYN.NODES")[0])
            self.assertEqual((member["version"], member["highest-level"]), (b"0.5.0", 4))
            self.assertEqual(node.status("level"), member["highest-level"])
            self.assertIn(b"cartwheel_version:%s\r\n" % member["version"], ask(node, "INFO"))
            self.assertEqual(ask(node, "CONFIG", "GET", "upgrade-delay")[1], b"3600")
            self.assertEqual(ask(node, "DYN.UPGRADE"), "OK")
            self.assertIsInstance(ask(node, "DYN.UPGRADE", "now"), ReplyError)

    def test_the_command_names_a_member_that_is_down_and_then_raises_the_level(self):
        ring = self.ring_of_level(0, upgrade_delay=0)
        first, _, third = ring.nodes
        third.kill()
        self.assertRegex(str(ask(first, "DYN.UPGRADE")),
                         rf"^ERR the ring cannot rise from level 0 to 1: node \w{{40}} "
                         rf"\(127.0.0.1:{third.port}\) does not answer: start it, or use DYN")
        third.start()
        ring.wait_ready()
        self.assertEqual(third.status("level"), 0)
        self.assertEqual(ask(first, "DYN.UPGRADE"), "OK")
        highest = pairs(ask(first, "DYN.NODES")[0])["highest-level"]
        self.assertEqual(first.status("level"), highest)
        wait_until(lambda: third.status("level") == highest, "the third node knows")
        for node in ring.nodes:
            node.kill()
        third.start()
        wait_until(lambda: f"3 members, level {highest}" in third.log(), "the level is durable")

    def test_new_programs_wait_for_the_level_also_in_transactions_and_scripts(self):
        ring = self.ring_of_level(0, upgrade_delay=0)
        script = ("EVAL", "return redis.call(unpack(ARGV))", 1, "k")
        for node in ring.nodes:
            ask(node, "CONFIG", "SET", "hll-sparse-max-bytes", 100)  # renews the programs' settings
            for command in NEW_COMMANDS:
                with self.subTest(command), node.connect() as client:
                    client.call("SET", "k", "v")
                    self.assertRegex(str(client.ask(*command)), NEEDS_LEVEL)
                    self.assertRegex(str(client.ask(*script, *command)), NEEDS_LEVEL)
                    client.call("MULTI")
                    self.assertRegex(str(client.ask(*command)), NEEDS_LEVEL)
                    self.assertRegex(str(client.ask("EXEC")), "^EXECABORT")
                    self.assertEqual(client.call("GET", "k"), b"v")
            self.assertRegex(str(ask(node, "WAITAOF", 0, 0, 0)), NEEDS_LEVEL)
            self.assertEqual(ask(node, "SET", "k", "IFEQ", "GET"), b"v")
            self.assertEqual(ask(node, "HSCAN", "none", 0, "MATCH", "NOVALUES"), [b"0", []])
            self.assertIsNone(ask(node, "XREAD", "STREAMS", "+", 0))
        self.assertEqual(ask(ring.nodes[0], "DYN.UPGRADE"), "OK")
        wait_until(lambda: all(node.status("level") > 0 for node in ring.nodes), "the rise")
        for node, command in itertools.product(ring.nodes, NEW_COMMANDS):
            for words in (command, (*script, *command)):
                ask(node, "DEL", "k")
                self.assertNotIsInstance(ask(node, *words), ReplyError, words)

    def test_polls_and_waits_in_scripts_change_at_level_2(self):
        node = self.ring_of_level(1, upgrade_delay=0).nodes[0]
        script = ("EVAL", "return redis.call(unpack(ARGV))", 1, "polled")
        poll = ("XREADGROUP", "GROUP", "g", "c", "BLOCK", 1, "STREAMS", "polled", ">")
        calls = [("WAITAOF", 0, 0, 0), ("XREAD", "BLOCK", 1, "STREAMS", "polled", "$"), poll]
        ask(node, "XGROUP", "CREATE", "polled", "g", 0, "MKSTREAM")
        for call in calls:
            self.assertRegex(str(ask(node, *script, *call)),
                             "in a script needs level 2, and this ring is at level 1.*DYN.UPGRADE")
        self.assertIsNone(ask(node, *poll))
        self.assertEqual(ask(node, "XINFO", "CONSUMERS", "polled", "g"), [])
        self.assertEqual(ask(node, "DYN.UPGRADE"), "OK")
        wait_until(lambda: not isinstance(ask(node, *script, *calls[0]), ReplyError), "the rise")
        self.assertEqual([ask(node, *script, *call) for call in calls], [[0, 0], None, None])
        self.assertEqual(len(ask(node, "XINFO", "CONSUMERS", "polled", "g")), 1)

    def test_the_rest_of_a_pipeline_sees_what_the_ring_has_decided(self):
        with self.ring_of_level(0, upgrade_delay=0).nodes[0].connect() as client:
            replies = client.pipeline([("DYN.UPGRADE",), ("DELIFEQ", "k", "v"),
                                       ("DYN.SETTINGS", "W", 3), ("DYN.SETTINGS",)])
            self.assertEqual(replies, ["OK", 0, "OK", client.call("DYN.SETTINGS")])

    def test_pipelined_zadds_are_one_program_each_at_every_level(self):
        node = self.ring_of_level(0, upgrade_delay=0).nodes[0]
        commands = [("ZADD", "z", 1, "a"), ("ZADD", "z", "NX", 2, "a"), ("ZADD", "z", "x", "a"),
                    ("ZADD", "z", "INCR", 2, "a"), ("ZADD", "z", "GT", "CH", 4, "a", 0, "b")]

        def count_programs():
            ask(node, "DEL", "z")
            before = node.status("programs")
            with node.connect() as client:
                replies = client.pipeline(commands)
            self.assertRegex(str(replies.pop(2)), "^ERR value is not a valid float")
            self.assertEqual(replies, [1, 0, b"3", 2])
            return node.status("programs") - before

        self.assertEqual(count_programs(), len(commands))
        self.assertEqual(ask(node, "DYN.UPGRADE"), "OK")
        wait_until(lambda: node.status("level") > 0, "the rise")
        self.assertEqual(count_programs(), len(commands))

    def check_rise_after_the_delay(self, level):
        ring = self.ring_of_level(level)
        highest = max(pairs(row)["highest-level"] for row in ask(ring.nodes[0], "DYN.NODES"))
        for node in ring.nodes:
            ask(node, "CONFIG", "SET", "upgrade-delay", 1)
        wait_until(lambda: all(node.status("level") > level for node in ring.nodes), "the rise")
        self.assertEqual(ask(ring.nodes[0], "DYN.HISTORY")[0][3], b"LEVEL %d" % highest)

    def test_level_0_rises_by_itself_after_the_delay(self):
        self.check_rise_after_the_delay(0)

    def test_level_1_rises_by_itself_after_the_delay(self):
        self.check_rise_after_the_delay(1)

    def test_level_2_rises_by_itself_after_the_delay(self):
        self.check_rise_after_the_delay(2)

    def test_level_3_rises_by_itself_after_the_delay(self):
        self.check_rise_after_the_delay(3)


if __name__ == "__main__":
    unittest.main()
