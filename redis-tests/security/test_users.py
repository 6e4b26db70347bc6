#!/usr/bin/python3
"""Tests that users belong to the ring: on nodes that run, return, join or are cut off."""

import contextlib
import os
import pathlib
import select
import signal
import subprocess
import tempfile
import time
import unittest

import cluster
import speed
from cluster import Cluster, ReplyError, pairs, wait_until
from partition import PartitionTest

ALL = ("~*", "&*", "+@all")


def logs_in(node, *login):
    with cluster.Connection(node.port) as connection:
        return connection.ask("AUTH", *login) == "OK"


def first_connection(node):
    """Connects as soon as the starting node listens."""
    deadline = time.monotonic() + cluster.PATIENT_SECONDS
    while True:
        try:
            return cluster.Connection(node.port)
        except ConnectionRefusedError:
            if time.monotonic() > deadline:
                raise


@contextlib.contextmanager
def standing_still(node):
    node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)


class RingTest(unittest.TestCase):

    def setUp(self):
        self.ring = self.enterContext(Cluster(3, engine="memory"))
        self.nodes = self.ring.nodes
        self.admin = self.enterContext(self.nodes[0].connect())

    def as_user(self, node, *login):
        connection = self.enterContext(node.connect())
        connection.call("AUTH", *login)
        return connection

    def test_a_change_holds_on_every_node_when_it_is_answered(self):
        self.admin.call("ACL", "SETUSER", "app", "on", ">pw", *ALL)
        clients = [self.as_user(node, "app", "pw") for node in self.nodes]
        listeners = [self.as_user(node, "app", "pw") for node in self.nodes]
        for listener in listeners:
            listener.call("SUBSCRIBE", "news")
        self.admin.call("ACL", "SETUSER", "app", "-get", "resetchannels")
        for client, listener in zip(clients, listeners):
            self.assertRegex(str(client.ask("GET", "k")), "^NOPERM")
            self.assertTrue(listener.closed_by_server())
            client.send("BLPOP", "nothing", 0)
        began = time.monotonic()
        self.assertEqual(self.admin.call("ACL", "DELUSER", "app", "app", "nobody"), 1)
        for client in clients:
            self.assertTrue(client.closed_by_server())
        speed.at_most("ms until a deleted user's connections are closed on all nodes",
                      (time.monotonic() - began) * 1000, 2000)

    def test_a_node_that_was_down_lets_no_deleted_user_in(self):
        self.admin.call("ACL", "SETUSER", "app", "on", ">pw", *ALL)
        self.nodes[2].kill()
        self.admin.call("ACL", "DELUSER", "app")
        self.admin.call("ACL", "SETUSER", "default", ">new")
        self.nodes[2].start()
        with first_connection(self.nodes[2]) as early:
            replies = early.pipeline([("GET", "k"), ("AUTH", "app", "pw"), ("AUTH", "new")])
        self.assertEqual([str(reply).split()[0] for reply in replies],
                         ["NOAUTH", "WRONGPASS", "OK"])

    def test_a_change_that_a_live_node_lacks_is_not_answered_as_done(self):
        ring = self.enterContext(Cluster(2, engine="memory", node_timeout=600_000))
        admin = self.enterContext(ring.nodes[0].connect())
        admin.call("ACL", "SETUSER", "app", "on", ">pw", *ALL)
        admin.call("CONFIG", "SET", "replica-timeout", 100)
        with standing_still(ring.nodes[1]):
            for words in (["SETUSER", "new", "on", ">pw"], ["DELUSER", "app"], ["DELUSER", "app"]):
                self.assertRegex(str(admin.ask("ACL", *words)),
                                 "^NOQUORUM the change holds on this node and will still spread")
            self.assertFalse(logs_in(ring.nodes[0], "app", "pw"))
        wait_until(lambda: admin.ask("ACL", "DELUSER", "app") == 0)
        self.assertTrue(logs_in(ring.nodes[1], "new", "pw"))

    def test_a_node_that_stood_still_serves_no_deleted_user(self):
        self.admin.call("ACL", "SETUSER", "app", "on", ">pw", *ALL)
        old, new = (self.as_user(self.nodes[2], "app", "pw") for _ in range(2))
        new.call("RESET")
        with standing_still(self.nodes[2]):
            wait_until(lambda: not all(pairs(n)["alive"] for n in self.admin.call("DYN.NODES")))
            self.admin.call("ACL", "DELUSER", "app")
            old.send("SET", "k", "v")
            new.send("AUTH", "app", "pw")
            # The node wakes first, so its peers cannot be quicker than its clients.
            with standing_still(self.nodes[0]), standing_still(self.nodes[1]):
                self.nodes[2].process.send_signal(signal.SIGCONT)
                select.select([old.socket, new.socket], [], [], 0.2)
        self.assertTrue(old.closed_by_server())
        self.assertRegex(str(new.read()[1]), "^WRONGPASS")
        self.assertIsNone(new.call("GET", "k"))

    def test_users_outlast_a_flush_and_a_crash_of_all_nodes(self):
        self.admin.call("ACL", "SETUSER", "app", "on", ">pw", "~app:*", "+get", "(+set ~other)")
        self.admin.call("FLUSHALL")
        users = self.admin.call("ACL", "LIST")
        for node in self.nodes:
            node.kill()
        self.nodes[1].start()
        with first_connection(self.nodes[1]) as alone:
            self.assertEqual(alone.call("ACL", "LIST"), users)

    def test_a_joiner_puts_out_whoever_came_before_it_knew_the_users(self):
        self.admin.call("ACL", "SETUSER", "default", ">pw")
        for node in self.nodes:
            node.process.send_signal(signal.SIGSTOP)
            self.addCleanup(node.process.send_signal, signal.SIGCONT)
        new = self.ring.add(engine="memory")
        with first_connection(new) as spy, new.connect() as silent:
            self.assertEqual(spy.call("MONITOR"), "OK")
            for node in self.nodes:
                node.process.send_signal(signal.SIGCONT)
            self.assertTrue(spy.closed_by_server())
            self.assertRegex(str(silent.ask("GET", "k")), "^NOAUTH")
        self.assertTrue(logs_in(new, "pw"))

    def test_requirepass_counts_until_the_ring_has_its_own_default(self):
        self.admin.call("CONFIG", "SET", "requirepass", "own")
        self.admin.call("ACL", "SETUSER", "app")
        self.assertEqual([logs_in(node, "own") for node in self.nodes], [True, False, False])
        self.admin.call("ACL", "SETUSER", "default", "resetpass", ">shared")
        self.assertEqual([logs_in(node, "shared") for node in self.nodes], [True] * 3)
        self.assertFalse(logs_in(self.nodes[0], "own"))
        with self.assertRaisesRegex(ReplyError, "use ACL SETUSER"):
            self.admin.call("CONFIG", "SET", "requirepass", "other")

    def test_a_requirepass_without_effect_is_logged(self):
        self.admin.call("ACL", "SETUSER", "default", "-flushall")
        self.nodes[1].stop()
        self.nodes[1].options["requirepass"] = "hunter2"
        self.nodes[1].start()
        said = "'requirepass' has no effect: the ring has its own user 'default', which needs no"
        wait_until(lambda: said in self.nodes[1].log(), self.nodes[1].log)

    def test_no_reply_or_log_repeats_a_password(self):
        self.admin.call("CONFIG", "SET", "slowlog-log-slower-than", 0, "loglevel", "debug")
        said = [self.admin.ask("ACL", "SETUSER", "app", *rules) for rules in (
            [">hunter2"], ["<hunter22"], ["#hunter2"], ["!hunter2"], ["(+get", ">hunter2)"],
            ["(>hunter2"], ["on\t>hunter2"], ["pass>hunter2"], [">my", "hunter2"])]
        said += [self.admin.ask(*words) for words in (
            ["AUTH", "app", "hunter2"], ["ACL", "DRYRUN", "app", "AUTH", "hunter2"],
            ["ACL", "SETUSER", ">hunter2", "on"], ["HELLO", 3, "app", "hunter2"],
            ["CONFIG", "SET", "cluster-secret", "old", "hunter2"],
            ["CONFIG", "SET", "requirepass=hunter2", "x"],
            ["MIGRATE", "127.0.0.1", self.nodes[1].port, "k", 0, "AUTH", "hunter2"],
            ["COMMAND", "GETKEYS", "MIGRATE", "h", 1, "k", 0, 1, "AUTH", "hunter2"],
            ["CONFIG", "SET", "user", "app >hunter2"], ["ACL", "LIST"], ["ACL", "LOG"],
            ["SLOWLOG", "GET", 100])]
        self.assertNotIn("hunter2", repr(said) + self.nodes[0].log())


class FileTest(unittest.TestCase):

    def setUp(self):
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "users.acl"
        self.file.write_text("user default off\nuser admin on >a ~* &* +@all\nuser app on >b\n")
        self.ring = Cluster(2, login=("admin", "a"), aclfile=self.file)
        self.addCleanup(self.ring.stop)

    def test_the_file_applies_only_while_the_ring_has_no_users(self):
        first, second = self.ring.start().nodes
        with first.connect() as admin:
            admin.call("ACL", "DELUSER", "app")
        second.stop()
        second.start()
        self.ring.wait_ready()
        second.await_log("'aclfile' differs from the ring's users, which hold: app; ACL LOAD")
        self.assertFalse(logs_in(second, "app", "b"))
        with second.connect() as admin:
            self.assertEqual(admin.call("ACL", "LOAD"), "OK")
        self.assertTrue(logs_in(first, "app", "b"))

    def test_load_closes_only_the_clients_of_users_that_go(self):
        node = self.ring.start().nodes[0]
        with node.connect() as admin, node.connect() as goes, node.connect() as stays:
            admin.call("ACL", "SETUSER", "stays", "on", ">s", "+ping")
            admin.call("ACL", "SAVE")
            admin.call("ACL", "SETUSER", "goes", "on", ">g", "+ping")
            goes.call("AUTH", "goes", "g")
            stays.call("AUTH", "stays", "s")
            admin.call("ACL", "LOAD")
            self.assertTrue(goes.closed_by_server())
            self.assertEqual(stays.call("PING"), "PONG")

    def test_a_saved_file_does_not_differ_from_the_ring(self):
        node = self.ring.start().nodes[0]
        with node.connect() as admin:
            admin.call("ACL", "SAVE")
        self.file.write_text(self.file.read_text() + "user extra off\n")
        node.stop()
        node.start()
        node.await_log("differs from the ring's users, which hold: extra; ")

    def test_a_wrong_line_changes_nothing_and_stops_a_start(self):
        first, second = self.ring.start().nodes
        self.file.write_text("user admin on >a ~* &* +@all\nuser app on >hunter2 +gett\n")
        said = "users.acl:2: user 'app', rule '+gett': Unknown command"
        with first.connect() as admin:
            before = admin.call("ACL", "LIST")
            self.assertIn(said, str(admin.ask("ACL", "LOAD")))
            self.assertEqual(admin.call("ACL", "LIST"), before)
        second.stop()
        done = subprocess.run(second.command(), capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 1)
        self.assertIn(said, done.stderr)
        self.assertNotIn("hunter2", done.stdout + done.stderr)

    def test_a_file_that_has_lost_its_default_user_opens_nothing(self):
        first, _ = self.ring.start().nodes
        for text in ("user admin on >a ~* &* +@all\n", ""):
            self.file.write_text(text)
            with first.connect() as admin:
                self.assertIn("users.acl: it has no user 'default'", str(admin.ask("ACL", "LOAD")))
        with cluster.Connection(first.port) as stranger:
            self.assertRegex(str(stranger.ask("GET", "k")), "^NOAUTH")

    def test_save_writes_no_file_that_would_be_read_differently(self):
        before = self.file.read_text()
        with self.ring.start().nodes[0].connect() as admin:
            for name, *rules in (["", "on", ">pw", *ALL], ["odd", "(~a) +get)"]):
                admin.call("ACL", "SETUSER", name, *rules)
                self.assertIn("would be read back as another one", str(admin.ask("ACL", "SAVE")))
                admin.call("ACL", "DELUSER", name)
        self.assertEqual(self.file.read_text(), before)

    def test_save_keeps_the_files_mode_and_writes_no_password(self):
        self.file.chmod(0o600)
        with self.ring.start().nodes[1].connect() as admin:
            admin.call("ACL", "SETUSER", "new", ">hunter2")
            admin.call("ACL", "SAVE")
            self.assertEqual(self.file.read_bytes().splitlines(), admin.call("ACL", "LIST"))
        self.assertNotIn("hunter2", self.file.read_text())
        self.assertEqual(os.stat(self.file).st_mode & 0o777, 0o600)


class CutTest(PartitionTest):

    def test_changes_on_two_sides_never_add_up(self):
        lone, other, _ = self.connections
        for name in ("changed", "deleted"):
            lone.call("ACL", "SETUSER", name, "on", "nopass", "~*")
        self.cut_first()
        other.call("ACL", "SETUSER", "changed", "+get")
        other.call("ACL", "DELUSER", "deleted")
        lone.call("ACL", "SETUSER", "changed", "+set")
        lone.call("ACL", "SETUSER", "deleted", "+set")
        self.heal()
        self.expect([b"changed", b"default"], "ACL", "USERS")
        wait_until(lambda: {pairs(user)["commands"] for user in self.everywhere(
            "ACL", "GETUSER", "changed")} == {b"-@all +set"})
        for node, line in ((0, "user 'deleted' was changed on two nodes at once: its deletion"),
                           (1, "user 'changed' was changed on two nodes at once: the later")):
            log = self.cluster.nodes[node].log
            wait_until(lambda: line in log(), log)


if __name__ == "__main__":
    unittest.main()
