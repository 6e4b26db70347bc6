"""The level of a ring rises, by command or by itself. The ring grows from a sample directory.

These are the commands of docs/upgrading.md. rolling_upgrade.py also has the old binary."""

import unittest

import samples
from cluster import Cluster, ReplyError, pairs, wait_until


def ask(node, *command):
    with node.connect() as connection:
        return connection.ask(*command)


class Levels(unittest.TestCase):

    def ring_of_level_4(self, **options):
        ring = Cluster(1, engine="memory", **options)
        samples.unpack(samples.FORMATS / "level4" / "memory-stopped.tar.xz",
                       ring.nodes[0].directory)
        ring.start()
        self.addCleanup(ring.stop)
        for _ in range(2):
            ring.add(engine="memory", **options)
        ring.wait_ready()
        self.assertEqual([node.status("level") for node in ring.nodes], [4] * 3)
        return ring

    def test_a_new_ring_is_at_the_highest_level(self):
        with Cluster(1, engine="memory") as ring:
            node = ring.nodes[0]
            member = pairs(ask(node, "DYN.NODES")[0])
            self.assertEqual((member["version"], member["highest-level"]), (b"0.6.0", 5))
            self.assertEqual(node.status("level"), member["highest-level"])
            self.assertIn(b"cartwheel_version:%s\r\n" % member["version"], ask(node, "INFO"))
            self.assertEqual(ask(node, "CONFIG", "GET", "upgrade-delay")[1], b"3600")
            self.assertEqual(ask(node, "DYN.UPGRADE"), "OK")
            self.assertIsInstance(ask(node, "DYN.UPGRADE", "now"), ReplyError)

    def test_the_command_names_a_member_that_is_down_and_then_raises_the_level(self):
        ring = self.ring_of_level_4(upgrade_delay=0)
        first, _, third = ring.nodes
        third.kill()
        self.assertRegex(str(ask(first, "DYN.UPGRADE")),
                         rf"^ERR the ring cannot rise from level 4 to 5: node \w{{40}} "
                         rf"\(127.0.0.1:{third.port}\) does not answer: start it, or use DYN")
        third.start()
        ring.wait_ready()
        self.assertEqual(third.status("level"), 4)
        self.assertEqual(ask(first, "DYN.UPGRADE"), "OK")
        highest = pairs(ask(first, "DYN.NODES")[0])["highest-level"]
        self.assertEqual(first.status("level"), highest)
        wait_until(lambda: third.status("level") == highest, "the third node knows")
        for node in ring.nodes:
            node.kill()
        third.start()
        wait_until(lambda: f"3 members, level {highest}" in third.log(), "the level is durable")

    def test_the_rest_of_a_pipeline_sees_what_the_ring_has_decided(self):
        with self.ring_of_level_4(upgrade_delay=0).nodes[0].connect() as client:
            replies = client.pipeline([("DYN.UPGRADE",), ("DELIFEQ", "k", "v"),
                                       ("DYN.SETTINGS", "W", 3), ("DYN.SETTINGS",)])
            self.assertEqual(replies, ["OK", 0, "OK", client.call("DYN.SETTINGS")])

    def test_the_level_rises_by_itself_after_the_delay(self):
        ring = self.ring_of_level_4()
        highest = max(pairs(row)["highest-level"] for row in ask(ring.nodes[0], "DYN.NODES"))
        for node in ring.nodes:
            ask(node, "CONFIG", "SET", "upgrade-delay", 1)
        wait_until(lambda: all(node.status("level") > 4 for node in ring.nodes), "the rise")
        self.assertEqual(ask(ring.nodes[0], "DYN.HISTORY")[0][3], b"LEVEL %d" % highest)

    def test_an_empty_node_falls_to_the_level_of_the_ring_that_it_joins(self):
        ring = self.ring_of_level_4(upgrade_delay=0)
        joiner = ring.add(seeds="", engine="memory")
        wait_until(joiner.serves, joiner.log)
        self.assertEqual(joiner.status("level"), 5)
        self.assertEqual(ask(joiner, "DYN.JOIN", f"127.0.0.1:{ring.nodes[0].bus_port}"), "OK")
        ring.wait_ready()
        self.assertEqual(joiner.status("level"), 4)


if __name__ == "__main__":
    unittest.main()
