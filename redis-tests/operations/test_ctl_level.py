"""cartwheelctl refuses a ring below level 4 before it changes anything."""

import contextlib
import pathlib
import re
import tempfile
import unittest

from cluster import Cluster, RedisServer, free_ports, wait_until
from ctl import ctl_json, run_ctl
from relay import Relay

QUESTIONS = {b"PING", b"DYN.STATUS", b"DYN.NODES"}


class OldNode(Relay):
    """Stands for a node, and replaces the level in its DYN.STATUS by `field`."""

    def __init__(self, node, field):
        self.port = free_ports(1)[0]
        self.field = field
        super().__init__(self.port, node.port)

    def before_forwarding(self, piece):
        piece[:] = re.sub(rb"level\r\n:\d+", self.field, piece)

    def commands(self):
        requests = b"".join(one for one in self.seen if one.startswith(b"*1\r\n$4\r\nPING"))
        return set(re.findall(rb"\*\d+\r\n\$\d+\r\n(\S+)", requests))


class Level(unittest.TestCase):
    def old_node(self, field=b"level\r\n:3"):
        node = self.enterContext(Cluster(1)).nodes[0]
        return self.enterContext(contextlib.closing(OldNode(node, field)))

    def test_each_command_says_so_once_and_only_asks(self):
        old, fresh = self.old_node(), self.enterContext(Cluster(1)).nodes[0]
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "dump.rdb")
        source = f"redis://127.0.0.1:{self.enterContext(RedisServer(program='redis-server')).port}"
        lines = [f"backup {file}", f"restore {file}", f"import {source} --follow",
                 f"import {source} --detach", f"join 127.0.0.1:{fresh.port}",
                 f"replace abc 127.0.0.1:{fresh.port}", "leave", "remove abc", "plan", "repair",
                 "wait", "top", "explain key", "conflicts", "layout 1 sharded", "strict 1 on",
                 "sites rename default east", f"-p {fresh.port} join 127.0.0.1:{old.port}"]
        for line in lines:
            with self.subTest(line):
                done = run_ctl("-p", old.port, "--yes", *line.split(), status=1)
                self.assertRegex(done.stdout + done.stderr,
                                 rf"\A.*:{old.port} is at level 3.*DYN.UPGRADE.*release\n\Z")
        self.assertEqual(old.commands(), QUESTIONS)
        self.assertFalse(file.exists())

    def test_a_release_without_levels_is_at_level_0(self):
        old = self.old_node(b"other\r\n:9")
        self.assertIn("is at level 0", ctl_json("-p", old.port, "repair", status=1)["error"])

    def test_status_still_shows_the_nodes_with_their_versions(self):
        result = ctl_json("-p", self.old_node().port, "status", status=1)
        self.assertIn("is at level 3", result["error"])
        self.assertRegex(result["nodes"][0]["version"], r"^\d+\.\d+")

    def test_a_node_that_waits_for_its_ring_is_not_old(self):
        ring = Cluster(2)
        self.addCleanup(ring.stop)
        node = ring.nodes[0]
        node.start()

        def error():
            return ctl_json("-p", node.port, "repair", status=1)["error"]
        wait_until(lambda: "cannot connect" not in error())
        self.assertIn("has no ring yet", error())

    def test_a_user_who_may_not_ask_for_the_level_takes_a_backup(self):
        node = self.enterContext(Cluster(1)).nodes[0]
        with node.connect() as client:
            client.call("ACL", "SETUSER", "saver", "on", ">word", "+dyn.backup")
        run_ctl("-p", node.port, "--user", "saver", "-a", "word", "backup",
                node.directory + "/dump.rdb")

    def test_an_import_into_a_redis_names_the_mistake(self):
        redis = self.enterContext(RedisServer(program="redis-server"))
        result = ctl_json("-p", redis.port, "import", f"redis://127.0.0.1:{redis.port}", status=1)
        self.assertIn("no node of Cartwheel", result["error"])


if __name__ == "__main__":
    unittest.main()
