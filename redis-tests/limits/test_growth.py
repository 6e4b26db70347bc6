"""Work grows no faster than its input. The node runs under callgrind, which counts its
instructions, so no result depends on the machine's speed. With -v, the tests print their counts."""

import glob
import os
import pathlib
import re
import shutil
import sys
import unittest

from cluster import PATIENT_SECONDS, Cluster, ReplyError, free_ports, wait_until
from libraries import library
from web import get

DEFAULT = "user default on nopass ~* &* +@all\n"


@unittest.skipIf(os.environ.get("CARTWHEEL_SANITIZE") or not shutil.which("valgrind"),
                 "needs valgrind, and a build without sanitizers")
class Counted(unittest.TestCase):
    """Each ACL WHOAMI makes callgrind write the count since the one before."""

    @classmethod
    def start(cls, **options):
        ring = Cluster(1, engine="memory", http_port=free_ports(1), **options)
        cls.addClassCleanup(ring.stop)
        node, folder = ring.nodes[0], pathlib.Path(ring.directory)
        node.users = node.options["aclfile"] = folder / "users.acl"
        node.users.write_text(DEFAULT)
        node.counts = folder / "counts"
        command = ["valgrind", "--tool=callgrind", "--vgdb=no", "--dump-line=no",
                   "--dump-before=*AclWhoAmI*", f"--callgrind-out-file={node.counts}",
                   *node.command()]
        node.command = lambda: command
        node.start()
        wait_until(lambda: node.ready(1), node.log, 4 * PATIENT_SECONDS)
        node.client = cls.enterClassContext(node.connect(4 * PATIENT_SECONDS))
        return node

    def count(self, node, work):
        node.client.call("ACL", "WHOAMI")
        work()
        node.client.call("ACL", "WHOAMI")
        last = max(glob.glob(f"{node.counts}.*"), key=lambda path: int(path.rsplit(".", 1)[1]))
        return int(re.search(rb"^totals: (\d+)", pathlib.Path(last).read_bytes(), re.M)[1])

    def assert_grows(self, small, large, at_most):
        if "-v" in sys.argv:
            print(f"{small:,} and {large:,} instructions ({large / small:.1f} times)", end=" ")
        self.assertLess(large, at_most * small)


class OneNode(Counted):

    @classmethod
    def setUpClass(cls):
        cls.node = cls.start(databases=16)
        cls.client = cls.node.client

    def setUp(self):
        self.client.call("FUNCTION", "FLUSH")

    def cost(self, *command):
        return self.count(self.node, lambda: self.client.call(*command))

    def test_the_users_of_a_load_and_of_a_deletion(self):
        def costs(count):
            names = [f"app{count}-{number}" for number in range(count)]
            self.node.users.write_text(DEFAULT + "".join(
                f"user {name} on nopass ~{name}:* +@all -@dangerous\n" for name in names))
            return self.cost("ACL", "LOAD"), self.cost("ACL", "DELUSER", *names)
        for small, large in zip(costs(100), costs(1000)):
            self.assert_grows(small, large, 20)

    def test_the_patterns_of_a_user(self):
        def cost(count):
            self.addCleanup(self.client.call, "ACL", "DELUSER", f"u{count}")
            return self.cost("ACL", "SETUSER", f"u{count}",
                             *[f"{kind}p{number:05}" for kind in "~&" for number in range(count)])
        self.assert_grows(cost(300), cost(3000), 20)

    def test_the_rules_for_commands_of_a_user(self):
        def cost(count):
            self.addCleanup(self.client.call, "ACL", "DELUSER", f"c{count}")
            return self.cost("ACL", "SETUSER", f"c{count}",
                             *[f"+select|{number:04}" for number in range(count)])
        self.assert_grows(cost(200), cost(2000), 20)

    def test_the_length_of_a_wrong_rule(self):
        def cost(length):
            return self.count(self.node, lambda: self.assertRaisesRegex(
                ReplyError, "Syntax", self.client.call, "ACL", "SETUSER", "u", "x" * length))
        self.assert_grows(cost(500), cost(5000), 15)

    def calls(self, name):
        """The node's timers add to a count, and so does its read of the libraries."""
        commands = [("FCALL", name, 1, "k")] * 100
        return min(self.count(self.node, lambda: self.client.pipeline(commands)) for _ in range(2))

    def test_a_call_does_not_cost_its_library(self):
        for text in (library("small"), library("long", 200_000), library("many", functions=1000)):
            self.client.call("FUNCTION", "LOAD", text)
        small = self.calls("small")
        self.assert_grows(small, self.calls("long"), 2)
        self.assert_grows(small, self.calls("many"), 2)

    def test_a_load_does_not_cost_the_other_libraries(self):
        def cost(count):
            self.client.call("FUNCTION", "FLUSH")
            return self.count(self.node, lambda: [
                self.client.call("FUNCTION", "LOAD", library(f"l{number}", 1000))
                for number in range(count)])
        self.assert_grows(cost(30), cost(300), 15)

    def test_a_scrape_passes_over_empty_databases(self):
        def cost(node):
            node.client.call("SET", "a", "b")
            return min(self.count(node, lambda: get(node, "/metrics")) for _ in range(3))
        self.assert_grows(cost(self.node), cost(self.start(databases=4096)), 8)


if __name__ == "__main__":
    unittest.main()
