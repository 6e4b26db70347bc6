"""The frame of cartwheelctl: its command line, logins, TLS, output and exit status."""

import json
import tempfile
import unittest

from certificates import Authority
from cluster import Cluster, RedisServer, free_ports
from ctl import ctl_json, run_ctl

PASSWORD = "p@ss w%rd"


class Frame(unittest.TestCase):
    """The ring takes only TLS, and has a user with a password."""

    @classmethod
    def setUpClass(cls):
        cls.authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.redis = cls.enterClassContext(
            RedisServer("--repl-diskless-sync-delay", "0", program="redis-server"))
        ring = Cluster(1, tls=cls.authority.client(), login=["secret"], requirepass="secret",
                       redis_mode="standalone", **cls.authority.options())
        cls.node = cls.enterClassContext(ring).nodes[0]
        cls.ring = cls.enterClassContext(cls.node.connect())
        cls.ring.call("ACL", "SETUSER", "mover", "on", ">" + PASSWORD, "~*", "&*", "+@all")
        with cls.redis.connect() as source:
            source.call("SET", "key", "value")
        cls.url = f"redis://127.0.0.1:{cls.redis.port}"
        cls.address = ["-p", cls.node.port, *cls.authority.flags()]

    def setUp(self):
        self.ring.call("DEL", "key")

    def assert_copied(self):
        self.assertEqual(self.ring.call("GET", "key"), b"value")

    def test_options_stand_before_the_command(self):
        done = run_ctl("--json", "--yes", *self.address, "-a", "secret", "import", self.url)
        result = json.loads(done.stdout)
        self.assertEqual((result["ok"], result["keys"], result["warnings"]), (True, 1, []))
        self.assert_copied()

    def test_options_stand_after_the_command(self):
        done = run_ctl("import", self.url, *self.address, "-h", "localhost", "--user", "mover",
                       environment={"REDISCLI_AUTH": PASSWORD})
        self.assertIn("Copied 1 key", done.stdout)
        self.assert_copied()

    def test_a_url_names_the_ring(self):
        url = f"rediss://mover:p%40ss%20w%25rd@127.0.0.1:{self.node.port}"
        run_ctl("-u", url, *self.authority.flags()[1:], "import", self.url)
        self.assert_copied()

    def test_a_failure_names_its_cause(self):
        port = ["-p", self.node.port]
        own = self.authority.flags()[3:]
        for words, cause in [
                (self.address, "needs a password"),
                ([*self.address, "-a", "wrong"], "WRONGPASS"),
                ([*self.address, "--user", "mover"], "--user needs a password"),
                (port, "TLS"),
                ([*port, "--tls", *own], "certificate is refused"),
                ([*port, "--tls", "--cacert", "/missing"], "'/missing': No such file"),
                (["-p", free_ports(1)[0]], "connection refused"),
                (["-p", "70000"], "-p needs a number"),
                (["-u", "http://a"], "bad URL")]:
            with self.subTest(words):
                result = ctl_json(*words, "import", self.url, status=1)
                self.assertFalse(result["ok"])
                self.assertIn(cause, result["error"])
        self.assertIsNone(self.ring.call("GET", "key"))

    def test_a_bad_command_line_exits_with_2(self):
        self.assertIn("import", run_ctl(status=2).stderr)
        self.assertIn("imprt", run_ctl("imprt", status=2).stderr)
        self.assertIn("SOURCE", ctl_json("import", status=2)["error"])
        self.assertIn("\\x1b", run_ctl("import", self.url, "--\x1b[2J", status=2).stderr)

    def test_help_lists_commands_and_their_options(self):
        self.assertIn("import", run_ctl("--help").stdout)
        self.assertIn("--replace", run_ctl("import", "--help").stdout)


if __name__ == "__main__":
    unittest.main()
