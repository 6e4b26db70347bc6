"""Valkey's names in scripts, and rules for commands of later servers, wait for level 2."""

import pathlib
import unittest

import samples
from cluster import Cluster

NEEDS_LEVEL = r"needs level 2\b.* send DYN.UPGRADE"
LIBRARY = "#!lua name=a\nserver.register_function('f', function() return server.call('PING') end)"
USERS = "user default on nopass ~* &* +@all\nuser app on +get (+@all -@json)\n"


class AtLevel1(unittest.TestCase):

    def setUp(self):
        self.ring = Cluster(1, engine="memory", upgrade_delay=0)
        self.addCleanup(self.ring.stop)
        self.node = self.ring.nodes[0]
        samples.unpack(samples.FORMATS / "level1" / "memory-stopped.tar.xz", self.node.directory)
        self.users = pathlib.Path(self.ring.directory) / "users.acl"

    def test_the_commands_work_after_the_rise(self):
        self.users.write_text(USERS.splitlines()[0])
        self.node.options["aclfile"] = self.users
        self.ring.start()
        self.users.write_text(USERS)
        commands = [("EVAL", "return server.call('PING')", 0), ("EVAL", "return os.clock()", 1, 1),
                    ("FUNCTION", "LOAD", LIBRARY), ("ACL", "SETUSER", "other", "+delex"),
                    ("ACL", "LOAD")]
        with self.node.connect() as client:
            for command in commands:
                self.assertRegex(str(client.ask(*command)), NEEDS_LEVEL)
            self.assertIsNone(client.call("EVAL", "return redis.SERVER_NAME", 0))
            client.call("ACL", "SETUSER", "old", "+@all", "-replicaof", "~+delex")
            self.assertEqual(client.call("MODULE", "LIST"), [])
            client.call("DYN.UPGRADE")
            for command in commands:
                client.call(*command)
            self.assertEqual(client.call("FCALL", "f", 0), "PONG")

    def test_data_in_keys_waits_for_level_3(self):
        self.ring.start()
        command = "EVAL", "return #KEYS[2]", 2, "k", "x" * 70000
        with self.node.connect() as client:
            self.assertRegex(str(client.ask(*command)), r"KEYS needs level 3\b.* send DYN.UPGRADE")
            client.call("DYN.UPGRADE")
            self.assertEqual(client.call(*command), 70000)

    def test_a_start_gives_the_ring_no_such_rule(self):
        self.users.write_text(USERS)
        self.node.options.update(aclfile=self.users, reset_users="yes")
        self.node.start()
        self.assertEqual(self.node.wait_end(), 1)
        self.assertRegex(self.node.log(),
                         "option 'aclfile': user 'app', rule '-@json': .*" + NEEDS_LEVEL)
        self.node.options = {"engine": "memory", "upgrade_delay": 0}
        self.ring.start()
        with self.node.connect() as client:
            self.assertIsNone(client.call("ACL", "GETUSER", "app"))


class AtLevel3(unittest.TestCase):

    def test_names_of_the_newest_servers_wait_for_level_4(self):
        ring = Cluster(1, engine="memory", upgrade_delay=0)
        samples.unpack(samples.FORMATS / "level3" / "memory-stopped.tar.xz",
                       ring.nodes[0].directory)
        with ring, ring.nodes[0].connect() as client:
            client.call("ACL", "SETUSER", "app", "+@all", "-increx")
            command = "ACL", "SETUSER", "app", "+@all", "-himport"
            self.assertRegex(str(client.ask(*command)), r"needs level 4\b.* send DYN.UPGRADE")
            client.call("DYN.UPGRADE")
            client.call(*command)

    def test_increx_and_rules_for_databases_wait_for_level_4(self):
        ring = Cluster(1, engine="memory", upgrade_delay=0)
        samples.unpack(samples.FORMATS / "level3" / "memory-stopped.tar.xz",
                       ring.nodes[0].directory)
        commands = [("ACL", "SETUSER", "app", "db=1"), ("ACL", "SETUSER", "app", "(resetdbs)"),
                    ("INCREX", "hits"), ("EVAL", "return redis.call('INCREX', 'hits')", 1, "hits")]
        with ring, ring.nodes[0].connect() as client:
            client.call("ACL", "SETUSER", "app", "db=1", "alldbs")
            for command in commands:
                self.assertRegex(str(client.ask(*command)), r"needs level 4\b.* send DYN.UPGRADE")
            self.assertIn("EXECABORT", str(client.pipeline([["MULTI"], commands[2], ["EXEC"]])[2]))
            client.call("DYN.UPGRADE")
            for command in commands:
                client.call(*command)


if __name__ == "__main__":
    unittest.main()
