"""`cartwheelctl import --follow` keeps a ring equal to a Redis that takes writes.

The servers in LATER_SERVERS are followed too."""

import contextlib
import signal
import subprocess
import tempfile
import time
import unittest

from cluster import PATIENT_SECONDS, Cluster, free_ports, wait_until
from ctl import CTL, ctl_json
from source_writes import (FAR, LATER_SERVERS, LIBRARY, SHORT_MS, Writer, contents, differences,
                           source_server)


def url_of(server):
    return f"redis://127.0.0.1:{server.port}"


class Follower:
    def __init__(self, node, source, *flags):
        self.output = tempfile.TemporaryFile()
        self.process = subprocess.Popen(
            [CTL, "-p", str(node.port), "import", url_of(source), "--follow", *flags],
            stdin=subprocess.DEVNULL, stdout=self.output, stderr=self.output)

    def said(self):
        with open(f"/proc/self/fd/{self.output.fileno()}", encoding="utf-8") as file:
            return file.read()

    def hear(self, text, times=1):
        wait_until(lambda: self.said().count(text) >= times, lambda: f"{text} in {self.said()}")

    def end(self, number=None):
        """Returns the exit status."""
        if number is not None:
            self.process.send_signal(number)
        return self.process.wait(2 * PATIENT_SECONDS)

    def close(self):
        self.end(signal.SIGKILL)
        self.output.close()


class WithFollowers(unittest.TestCase):
    def follow(self, node, source, *flags, until="Ctrl-C"):
        follower = self.enterContext(contextlib.closing(Follower(node, source, *flags)))
        follower.hear(until)
        return follower

    def stop(self, follower):
        self.assertEqual(follower.end(signal.SIGINT), 0, follower.said())

    def catch_up(self, source, node):
        """Returns when the ring has a write that the source gets now."""
        with source.connect() as theirs, node.connect() as ours:
            count = str(theirs.call("INCR", "marker")).encode()
            wait_until(lambda: ours.ask("GET", "marker") == count, "the ring has the marker")

    def let_write(self, writer):
        count = writer.count + 200
        wait_until(lambda: writer.count >= count, "the source takes writes")


class UnderFaults(WithFollowers):
    def play(self, program, mode):
        source = self.enterContext(source_server(program=program))
        ring = self.enterContext(Cluster(3, redis_mode=mode))
        first, second, _ = ring.nodes
        with Writer(source) as writer:
            self.let_write(writer)
            follower = self.follow(first, source)
            self.assertEqual("is spread" in follower.said(), mode == "both")
            self.let_write(writer)
            first.kill()
            self.let_write(writer)
            self.catch_up(source, second)
            first.start()
            ring.wait_ready()
            follower.end(signal.SIGKILL)
            self.let_write(writer)
            follower = self.follow(second, source, "--verify", until="Going on to follow")
            with source.connect() as client:
                client.call("FUNCTION", "LOAD", LIBRARY)
                client.call("CLIENT", "KILL", "TYPE", "replica")
            follower.hear("Going on to follow", times=2)
            self.let_write(writer)
        time.sleep(SHORT_MS / 1000)
        self.stop(follower)
        self.assertIn("the ring is equal to the source", follower.said())
        self.assertNotIn("Copied", follower.said())
        self.assertNotIn("fetched whole", follower.said())
        self.assertEqual(differences(contents(source), contents(first)), [])
        with first.connect() as client:
            self.assertEqual(client.call("FCALL", "answer", 0), 42)

    def test_a_spread_database(self):
        self.play("redis-server", "both")

    def test_later_servers(self):
        if not LATER_SERVERS:
            self.skipTest("LATER_SERVERS names none")
        for program in LATER_SERVERS:
            for mode in ("both", "standalone"):
                with self.subTest(program=program, mode=mode):
                    self.play(program, mode)
                self.doCleanups()


class OnOneNode(WithFollowers):
    def setUp(self):
        self.source = self.enterContext(source_server())
        self.theirs = self.enterContext(self.source.connect())
        self.node = self.enterContext(Cluster(1, redis_mode="standalone")).nodes[0]
        self.ours = self.enterContext(self.node.connect())
        self.theirs.call("MSET", *range(60))
        self.theirs.call("SET", "session", "x", "PXAT", FAR)

    def test_a_key_waits_for_an_extension_that_lags(self):
        follower = self.follow(self.node, self.source)
        self.theirs.call("RPUSH", "cart", "a")
        self.theirs.call("PEXPIRE", "cart", 1000 * PATIENT_SECONDS)
        self.catch_up(self.source, self.node)
        self.assertGreater(self.ours.call("PEXPIRETIME", "cart"), FAR)
        follower.process.send_signal(signal.SIGSTOP)
        self.theirs.pipeline([("MULTI",), ("PEXPIRE", "cart", 50), ("RPUSH", "cart", "b"),
                              ("PEXPIREAT", "cart", FAR), ("EXEC",)])
        time.sleep(0.1)
        follower.process.send_signal(signal.SIGCONT)
        self.stop(follower)
        self.assertEqual(self.ours.call("LRANGE", "cart", 0, -1), [b"a", b"b"])
        self.assertEqual(differences(contents(self.source), contents(self.node)), [])

    def test_a_flush_of_the_source_ends_it_and_the_ring_keeps_its_keys(self):
        follower = self.follow(self.node, self.source)
        before = contents(self.source)
        self.theirs.call("FLUSHALL")
        self.assertEqual(follower.end(), 1)
        self.assertRegex(follower.said(), r"has run FLUSHALL at offset \d+")
        self.assertEqual(differences(before, contents(self.node)), [])

    def test_keys_are_not_fetched_from_behind_a_flush(self):
        self.theirs.call("MSET", *range(10_000))
        self.follow(self.node, self.source).end(signal.SIGKILL)
        self.theirs.pipeline([*(("INCR", i) for i in range(0, 10_000, 2)), ("FLUSHALL",)])
        follower = self.follow(self.node, self.source)
        self.assertEqual(follower.end(), 1)
        self.assertIn("has run FLUSHALL", follower.said())
        self.assertEqual(self.ours.call("DBSIZE"), 5001)

    def test_a_new_copy_deletes_what_the_source_has_but_no_keys_of_another_follower(self):
        follower = self.follow(self.node, self.source)

        def copy_anew_without(key):
            copies = follower.said().count("Ctrl-C")
            follower.process.send_signal(signal.SIGSTOP)
            self.theirs.pipeline([("REPLICAOF", "127.0.0.1", free_ports(1)[0]),
                                  ("REPLICAOF", "NO", "ONE"), ("DEL", key)])
            follower.process.send_signal(signal.SIGCONT)
            follower.hear("Ctrl-C", times=copies + 1)
        copy_anew_without(0)
        self.assertEqual(self.ours.call("MGET", 0, 2), [None, b"3"])
        with source_server() as other, other.connect() as client:
            client.call("SET", "other", "x")
            self.stop(self.follow(self.node, other))
        copy_anew_without(2)
        self.assertIn("has had another follower", follower.said())
        self.stop(follower)
        self.assertEqual(self.ours.call("GET", "other"), b"x")
        self.assertNotIn(b"db15", self.ours.call("INFO", "keyspace"))

    def test_a_refused_login_ends_no_import_and_detach_does(self):
        self.follow(self.node, self.source).end(signal.SIGKILL)
        before = contents(self.source)
        self.theirs.call("CONFIG", "SET", "requirepass", "word")
        words = ("-p", self.node.port, "import", url_of(self.source))
        self.assertRegex(ctl_json(*words, "--follow", status=1)["error"], "NOAUTH.*--detach")
        self.assertGreater(self.ours.call("PEXPIRETIME", "session"), FAR)
        file = self.node.directory + "/held.rdb"
        self.assertIn("--detach", ctl_json("-p", self.node.port, "backup", file)["warnings"][0])
        ctl_json(*words, "--detach")
        self.assertEqual(differences(before, contents(self.node)), [])
        # A restore of one database brings the far expiries back, and no record.
        ctl_json("-p", self.node.port, "restore", file, "--db", 0, "--replace")
        self.theirs.call("CONFIG", "SET", "requirepass", "")
        self.assertIn("another expiry", ctl_json(*words, "--verify-only", status=1)["error"])
        ctl_json(*words, "--detach")
        self.assertEqual(differences(before, contents(self.node)), [])

    def test_a_mirror_follows_a_flush(self):
        self.ours.call("SET", "stale", "x")
        follower = self.follow(self.node, self.source, "--mirror")
        self.assertIsNone(self.ours.call("GET", "stale"))
        self.theirs.call("FLUSHALL")
        follower.hear("Ctrl-C", times=2)
        self.catch_up(self.source, self.node)
        self.stop(follower)
        self.assertEqual(self.ours.call("KEYS", "*"), [b"marker"])

    def test_a_source_that_comes_back_empty_empties_nothing(self):
        follower = self.follow(self.node, self.source)
        before = contents(self.source)
        self.source.process.kill()
        self.source.process.wait()
        follower.hear("the source is away")
        self.source.process = subprocess.Popen(self.source.process.args, stdout=subprocess.DEVNULL)
        self.assertEqual(follower.end(), 1)
        self.assertIn("has lost its data", follower.said())
        self.assertEqual(differences(before, contents(self.node)), [])

    def test_without_its_source_a_second_follower_still_starts_the_expiries(self):
        self.follow(self.node, self.source).end(signal.SIGKILL)
        before = contents(self.source)
        self.source.process.kill()
        follower = self.follow(self.node, self.source, until="the source is away")
        self.stop(follower)
        self.assertIn("may lack the source's last writes", follower.said())
        self.assertEqual(differences(before, contents(self.node)), [])

    def test_a_second_follower_puts_the_first_out(self):
        first = self.follow(self.node, self.source)
        second = self.follow(self.node, self.source)
        self.assertEqual(first.end(), 1)
        self.assertIn("has taken this import over", first.said())
        self.catch_up(self.source, self.node)
        self.stop(second)


class FromACluster(WithFollowers):
    def test_each_master_is_copied_and_followed(self):
        buses = free_ports(2)
        masters = [self.enterContext(source_server("--cluster-enabled", "yes", "--cluster-port",
                                                   str(bus))) for bus in buses]
        clients = [self.enterContext(master.connect()) for master in masters]
        clients[0].call("CLUSTER", "ADDSLOTSRANGE", 0, 8191)
        clients[1].call("CLUSTER", "ADDSLOTSRANGE", 8192, 16383)
        clients[0].call("CLUSTER", "MEET", "127.0.0.1", masters[1].port, buses[1])
        wait_until(lambda: all(b"state:ok" in one.call("CLUSTER", "INFO") for one in clients))

        def count_all():
            for client in clients:  # each master refuses the other's keys
                client.pipeline([command for i in range(100)
                                 for command in (("INCR", i), ("PEXPIREAT", i, FAR))])
        node = self.enterContext(Cluster(3, redis_mode="cluster")).nodes[0]
        count_all()
        result = ctl_json("-p", node.port, "import", url_of(masters[0]), "--verify")
        self.assertEqual((result["keys"], result["compared"], result["warnings"]), (100, 100, []))
        follower = self.follow(node, masters[1], "--verify")
        count_all()
        self.stop(follower)
        with node.connect() as client:
            self.assertEqual(client.call("MGET", *range(100)), [b"2"] * 100)
            self.assertEqual(set(client.pipeline([("PEXPIRETIME", i) for i in range(100)])), {FAR})
            client.call("DYN.SCOPE", "RING")
            self.assertEqual(client.call("DBSIZE"), 100)
            client.call("DYN.SCOPE", "MODE")
            self.assertLess(client.call("DBSIZE"), 100)


if __name__ == "__main__":
    unittest.main()
