"""A follower says only what it knows of its source, and does the source no harm."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import unittest
import unittest.mock

from certificates import Authority
from cluster import ROOT, Cluster, free_ports, wait_until
from ctl import CTL, ctl_json, run_ctl
from followers import Tunnel, WithOneNode, url_of
from source_writes import LIBRARY, Writer, contents, differences, source_server


class OneSource(WithOneNode):
    def replica_of(self, master):
        replica = self.enterContext(source_server("--replicaof", "127.0.0.1", str(master.port)))
        with replica.connect() as client:
            wait_until(lambda: b"master_link_status:up" in client.call("INFO"), "its link is up")
        return replica

    def test_the_lag_is_the_distance_from_the_source_and_a_stop_needs_the_source(self):
        tunnel = self.enterContext(contextlib.closing(Tunnel(self.source)))
        follower = self.follow(self.node, tunnel, until="lag 0 B")
        follower.process.send_signal(signal.SIGHUP)
        tunnel.flows.clear()
        self.theirs.call("SET", "late", "x" * 5_000_000)
        follower.hear("lag 5.0 MB")
        self.source.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.source.process.send_signal, signal.SIGCONT)
        follower.hear("lag unknown")
        self.source.process.send_signal(signal.SIGCONT)
        tunnel.cut()
        tunnel.flows.set()
        self.assertEqual(follower.end(signal.SIGTERM), 1)
        self.assertRegex(follower.said(), "may lack the source's last writes.*again")
        tunnel.is_cut = False
        self.stop(self.follow(self.node, tunnel, until="Going on to follow"))
        self.assertEqual(differences(contents(self.source), contents(self.node)), [])

    def test_a_demoted_master_without_its_master_is_not_current(self):
        follower = self.follow(self.node, self.source, until="lag 0 B")
        self.theirs.call("REPLICAOF", "127.0.0.1", free_ports(1)[0])
        follower.hear("does not hear its master")
        self.assertEqual(follower.end(signal.SIGTERM), 1)
        for flag, way_out in (("--verify-only", "with the master"), ("--scan", "--yes")):
            self.assertRegex(ctl_json(*self.words, flag, status=1)["error"],
                             "does not hear its master.*" + way_out)
        self.assertEqual(ctl_json(*self.words, "--scan", "--yes")["kept"], 31)

    def test_the_stop_waits_until_a_replica_has_its_masters_writes(self):
        self.theirs.call("CONFIG", "SET", "repl-ping-replica-period", 1)
        tunnel = self.enterContext(contextlib.closing(Tunnel(self.source)))
        follower = self.follow(self.node, self.replica_of(tunnel), until="lag 0 B")
        self.assertIn("is a replica of", follower.said())
        tunnel.flows.clear()
        self.theirs.call("SET", "late", "x")
        follower.process.send_signal(signal.SIGTERM)
        follower.hear("hears from its master")
        tunnel.flows.set()
        self.assertEqual(follower.end(), 0, follower.said())
        self.assertEqual(self.ours.call("GET", "late"), b"x")

    def test_failover_passes_it_over_but_wait_and_shutdown_count_it(self):
        self.follow(self.node, self.source, until="lag 0 B")
        self.theirs.call("SET", "key", 1)
        self.assertEqual(self.theirs.call("WAIT", 1, 0), 1)
        self.theirs.call("FAILOVER")
        wait_until(lambda: b"no-failover" in self.theirs.call("INFO"), "the failover gives up")
        self.assertEqual(self.theirs.call("SET", "key", 2), "OK")
        self.theirs.call("CONFIG", "SET", "shutdown-timeout", 3600)
        self.theirs.send("SHUTDOWN")
        wait_until(lambda: self.source.process.poll() == 0, "the source ends")

    def test_a_delivery_count_that_no_replica_gets_is_no_difference(self):
        self.theirs.call("XGROUP", "CREATE", "jobs", "workers", 0, "MKSTREAM")
        follower = self.follow(self.node, self.source, "--verify")
        self.theirs.call("XADD", "jobs", "*", "job", 1)
        for start in (">", 0):
            self.theirs.call("XREADGROUP", "GROUP", "workers", "one", "STREAMS", "jobs", start)
        self.stop(follower)
        self.ours.call("XACK", "jobs", "workers", self.ours.call("XRANGE", "jobs", "-", "+")[0][0])
        self.assertIn("another value", ctl_json(*self.words, "--verify-only", status=1)["error"])

    def test_missing_commands_are_named_before_the_first_write(self):
        for client, rules, flags in ((self.theirs, "-dump", ()), (self.theirs, "-exec", ()),
                                     (self.theirs, "-command|getkeys", ()),
                                     (self.ours, "-del -persist", ()),
                                     (self.ours, "-dyn.import", ()),
                                     (self.ours, "-dump", ("--verify",))):
            client.call("ACL", "SETUSER", "default", *rules.split())
            error = ctl_json(*self.words, "--follow", *flags, status=1)["error"]
            self.assertIn("needs " + rules.replace("-", "+"), error)
            client.call("ACL", "SETUSER", "default", "+@all")
        self.assertEqual((contents(self.node), self.ours.call("DYN.IMPORT")), ({}, []))
        self.node.stop()
        words = [*self.node.command(), "--rename-command", "DEL", ""]
        self.node.command = lambda: words
        self.node.start()
        wait_until(self.node.serves)
        self.assertIn("must offer DEL", ctl_json(*self.words, "--follow", status=1)["error"])

    def test_the_rights_that_the_reference_names_are_enough(self):
        page = pathlib.Path(ROOT, "docs/reference/moving.md").read_text().replace("\\|", "|")
        for client, where in ((self.theirs, "the server"), (self.ours, "the ring")):
            rules = re.search(rf"^\| {where} \| `(.*?)`", page, re.M)[1].split()
            client.call("ACL", "SETUSER", "mover", "on", ">word", "~*", "&*", *rules)
        with unittest.mock.patch.dict(os.environ, CARTWHEEL_SOURCE_AUTH="word"):
            follower = self.follow(self.node, self.source, "--verify", "--source-user", "mover",
                                   "--user", "mover", "-a", "word")
        with Writer(self.source) as writer:
            self.let_write(writer)
        self.theirs.call("FUNCTION", "LOAD", LIBRARY)
        self.stop(follower)
        self.assertNotIn("warning", follower.said())

    def test_a_spool_that_is_full_deletes_nothing(self):
        self.ours.call("SET", "own", "x")
        self.theirs.call("CONFIG", "SET", "rdbcompression", "no")
        self.theirs.call("SET", "large", "x" * 100_000)
        said = subprocess.run(
            ["prlimit", "--fsize=10000", CTL, *map(str, self.words), "--follow", "--mirror"],
            capture_output=True, text=True, stdin=subprocess.DEVNULL, check=False)
        self.assertEqual(said.returncode, 1)
        self.assertRegex(said.stderr, r"cannot write a file in .*--spool-dir.*\n$")
        self.assertEqual(self.ours.call("KEYS", "*"), [b"own"])

    def test_a_follower_names_a_key_that_the_ring_cannot_hold_once(self):
        early, late = "e" * 70_000, "l" * 70_000
        self.theirs.call("INCR", early)
        self.assertIn("--skip-unknown", ctl_json(*self.words, "--follow", status=1)["error"])
        self.assertEqual(contents(self.node), {})
        follower = self.follow(self.node, self.source, "--skip-unknown", "--verify")
        self.theirs.pipeline([("INCR", early), ("INCR", late), ("RENAME", 0, late)])
        self.stop(follower)
        self.assertEqual(re.findall('left out key "(.)', follower.said()), ["e", "l"])
        self.assertIn("except for 2 keys", follower.said())


class Logins(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.old, self.new = Authority(directory + "/old"), Authority(directory + "/new")

    def tls_source(self, *options):
        port = free_ports(1)[0]
        files = [word for name, path in self.old.options().items()
                 for word in ("--" + name.replace("_", "-"), path)]
        return port, self.enterContext(source_server("--tls-port", str(port), *files, *options))

    def test_the_source_has_a_user_and_an_authority_of_its_own(self):
        port, source = self.tls_source()
        with source.connect() as client:
            client.pipeline([("SET", "key", 1), ("ACL", "SETUSER", "mover", "on", ">word", "~*",
                                                 "+@all"), ("ACL", "SETUSER", "default", "off")])
        node = self.enterContext(Cluster(1, tls=self.new.client(), **self.new.options())).nodes[0]
        url = f"rediss://127.0.0.1:{port}"
        own = [flag.replace("--", "--source-") for flag in self.old.flags()[1:]]

        def run(*words, password="", status=1):
            return run_ctl("-p", node.port, *self.new.flags(), "import", *words, status=status,
                           environment={"CARTWHEEL_SOURCE_AUTH": password})
        self.assertIn("certificate is refused", run(url).stderr)
        self.assertRegex(run(url, *own).stderr, "NOAUTH.*CARTWHEEL_SOURCE_AUTH")
        self.assertIn("CARTWHEEL_SOURCE_AUTH", run(url, *own, "--source-user", "mover").stderr)
        self.assertIn("rediss://", run(url_of(source), *own).stderr)
        self.assertIn("both or neither", run(url, *own[:4]).stderr)
        self.assertIn("Copied 1 key",
                      run(url, *own, "--source-user", "mover", password="word", status=0).stdout)
        run(url.replace("//", "//mover:word@"), *own, password="the URL counts", status=0)

    def test_each_master_must_have_a_certificate_for_its_own_host(self):
        port, source = self.tls_source("--cluster-enabled", "yes", "--tls-cluster", "yes",
                                       "--cluster-port", str(free_ports(1)[0]),
                                       "--bind", "127.0.0.1", "127.0.0.2")
        client = self.enterContext(source.connect())
        client.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        node = self.enterContext(Cluster(1)).nodes[0]
        for host, status in (("127.0.0.2", 1), ("localhost", 0)):
            client.call("CONFIG", "SET", "cluster-announce-ip", host)
            said = run_ctl("-p", node.port, "import", f"rediss://127.0.0.1:{port}",
                           *self.old.flags()[3:], status=status,
                           environment={"SSL_CERT_FILE": self.old.path("ca.crt")}).stderr
            self.assertEqual("mismatch" in said, status == 1, said)


if __name__ == "__main__":
    unittest.main()
