"""cartwheelctl's commands for the ring and its members, and its demo."""

import fcntl
import os
import pathlib
import pty
import signal
import socket
import struct
import subprocess
import tempfile
import termios
import unittest

from cluster import (PATIENT_SECONDS, Cluster, Connection, RedisServer, free_ports, pairs,
                     port_with_bus, wait_until)
from ctl import CTL, ctl_json, run_ctl

KEYS = 300


def at_terminal(*words, columns=80, answer=b""):
    """Returns the status, and all that the terminal has got."""
    outer, inner = pty.openpty()
    fcntl.ioctl(inner, termios.TIOCSWINSZ, struct.pack("4H", 24, columns, 0, 0))
    with subprocess.Popen([CTL, *map(str, words)], stdin=inner, stdout=inner, stderr=inner) as ctl:
        os.close(inner)
        os.write(outer, answer)
        said = b""
        with open(outer, "rb", buffering=0) as screen:
            try:
                while more := screen.read(4096):
                    said += more
            except OSError:
                pass  # the program has ended
    return ctl.returncode, said.decode()


def name(node):
    return f"127.0.0.1:{node.port}"


class WithRing(unittest.TestCase):
    def setUp(self):
        self.ring = Cluster(3).start()
        self.addCleanup(self.ring.stop)
        self.node = self.ring.nodes[0]
        self.at = ("-p", self.node.port)
        with self.node.connect() as client:
            client.pipeline([["SET", f"key:{number}", "x" * 2000] for number in range(KEYS)])

    def fresh_node(self, **options):
        node = self.ring.add(seeds="", **options)
        wait_until(node.serves, node.log)
        return node

    def assert_ring_is(self, *nodes):
        found = ctl_json("-p", nodes[0].port, "status")
        self.assertEqual({member["address"] for member in found["nodes"]}, set(map(name, nodes)))
        with nodes[-1].connect() as client:
            self.assertEqual(client.call("DBSIZE"), KEYS)

    def kill(self, node):
        lost = node.id()
        node.kill()
        for other in self.ring.nodes[:3]:
            if other.process is not None:
                other.await_down(lost)
        return lost


class Alone(unittest.TestCase):
    def test_the_only_member_does_not_wait_for_its_lost_writes(self):
        with Cluster(1, n=1, r=1, w=1) as ring:
            node = ring.nodes[0]
            node.kill()
            os.remove(os.path.join(node.directory, "store", "run"))
            node.start()
            ring.wait_ready()
            self.assertEqual(node.status("may-have-lost"), 1)
            wait_until(lambda: ctl_json("-p", node.port, "status")["nodes"][0]["state"] == "up")


class Looking(WithRing):
    def test_status_and_wait_follow_a_death(self):
        run_ctl(*self.at, "wait", "--timeout", PATIENT_SECONDS)
        self.assertIn("All is well: 3 nodes", run_ctl(*self.at, "status").stdout)
        wait_until(lambda: [node["keys"] for node in ctl_json(*self.at, "status")["nodes"]] ==
                   [KEYS] * 3, "each node's report arrives")
        for columns in (20, 60, 80, 200):
            lines = at_terminal(*self.at, "status", columns=columns)[1].splitlines()[:4]
            self.assertLessEqual(max(map(len, lines)), columns)
            self.assertEqual("ZONE" in lines[0], columns == 200)
        lost = self.ring.nodes[2]
        self.kill(lost)
        found = ctl_json(*self.at, "status", status=1)
        self.assertEqual((found["partitions_short"], found["partitions_below_quorum"]), (256, 0))
        self.assertIn(f"{name(lost)} is down: start it", found["problems"][0])
        self.assertIn(f"{name(lost)} is down",
                      run_ctl(*self.at, "wait", "--timeout", 1, status=1).stderr)
        self.assertIn(f"because down: {name(lost)}", run_ctl(*self.at, "repair", status=1).stderr)
        self.assertRegex(run_ctl(*self.at, "explain", "key:1").stdout, name(lost) + " +no answer")
        with subprocess.Popen([CTL, "-p", str(self.node.port), "wait"],
                              stdout=subprocess.PIPE) as wait:
            lost.start()
            self.assertIn(b"may be stopped", wait.communicate(timeout=PATIENT_SECONDS)[0])
        self.assertEqual(ctl_json(*self.at, "repair")["nodes"], 3)

    def test_explain_shows_each_replicas_siblings_as_text(self):
        key, values = "<\x1b[2J\u009b\udcff>", [b"plain", b"\x1b]0;x\x07\xff"]
        with self.node.connect() as client:
            client.call("SELECT", 3)
            for value in values:
                client.call("DYN.PUT", os.fsencode(key), "", value, "W", 3)
            client.call("SETRANGE", "large", 3_000_000, "x")
        said = at_terminal(*self.at, "explain", key, "--db", 3)[1]
        self.assertRegex(said, r"^[ -~\r\n]*$")
        self.assertIn(f'{name(self.node)} holds 5 bytes: "plain"', said)
        found = ctl_json(*self.at, "explain", key, "--db", 3)
        self.assertEqual([(copy["siblings"], copy["same"]) for copy in found["replicas"]],
                         [(2, True)] * 3)
        self.assertIn("holds 3000001 bytes",
                      run_ctl(*self.at, "explain", "large", "--db", 3).stdout)
        self.assertIn("does not exist", run_ctl(*self.at, "explain", "none").stdout)

    def test_mistakes_say_what_to_do(self):
        other = name(self.ring.nodes[1])
        with RedisServer(program="redis-server") as redis:
            for words, advice in (
                    (["leave", "127.0.0.1:1"], "names no member.*" + other),
                    (["remove", other], "still runs: use `cartwheelctl leave"),
                    (["join", other], "is a member already"), (["join", "nothing"], "host:port"),
                    (["join", f"127.0.0.1:{self.node.bus_port}"], "port for clients"),
                    (["plan", "leave"], "plan leave NODE"), (["plan", "--weight", "x"], "weight"),
                    (["leave", other], "answer y, or give --yes"),
                    (["-p", free_ports(1)[0], "status"], "name a running node"),
                    (["-p", redis.port, "status"], "no node of Cartwheel")):
                self.assertRegex(run_ctl(*self.at, *words, status=1).stderr, advice)
        self.assertIn("the only one",
                      run_ctl("-p", self.fresh_node().port, "wait", status=1).stderr)
        self.assert_ring_is(*self.ring.nodes[:3])


class Changing(WithRing):
    def test_join_and_leave(self):
        moved = ctl_json(*self.at, "plan", "join")["partitions_moved"]
        new = self.fresh_node(transfer_rate="100kb")
        self.assertEqual(at_terminal(*self.at, "join", name(new), answer=b"n\n")[0], 1)
        self.assert_ring_is(*self.ring.nodes[:3])
        status, said = at_terminal(*self.at, "join", name(new), answer=b"y\n")
        self.assertEqual(status, 0, said)
        self.assertRegex(said, rf"(?s)moves {moved} partitions.*\[#+ *\] \d+/\d+ .*has joined")
        self.assert_ring_is(*self.ring.nodes)
        self.assertTrue(ctl_json(*self.at, "leave", "--yes")["done"])
        self.assertEqual(self.node.wait_end(), 0)
        self.assert_ring_is(*self.ring.nodes[1:])

    def test_a_join_that_cannot_end_says_so(self):
        stranger = self.fresh_node(cluster_secret="the secret of another ring")
        self.assertIn("cluster-secret",
                      run_ctl(*self.at, "join", name(stranger), "--yes", status=1).stderr)
        new = self.fresh_node(transfer_rate="1kb")
        with subprocess.Popen([CTL, "-p", str(self.node.port), "join", name(new), "--yes"],
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as join:
            self.addCleanup(join.kill)
            self.assertIn("fetching", join.stderr.readline())
            self.kill(new)
            run_ctl(*self.at, "remove", name(new), "--force", "--yes")
            self.assertIn("was removed before", join.communicate(timeout=PATIENT_SECONDS)[1])

    def test_replace_only_removes_if_the_new_node_has_joined_by_itself(self):
        first, second, third = self.ring.nodes
        new = self.ring.add()
        self.ring.wait_ready()
        run_ctl(*self.at, "replace", name(third), name(new), "--yes", status=1)
        new.await_down(self.kill(third))
        run_ctl(*self.at, "replace", name(third), name(new), status=1)  # nobody has said yes
        self.assertIn("has joined already",
                      at_terminal(*self.at, "replace", name(third), name(new), answer=b"y\n")[1])
        self.assert_ring_is(first, second, new)

    def test_replace_and_remove(self):
        first, second, third = self.ring.nodes
        lost_id = third.id()
        self.kill(third)
        new = self.fresh_node()
        run_ctl(*self.at, "replace", lost_id[:8], name(new), "--yes")
        self.assert_ring_is(first, second, new)
        run_ctl(*self.at, "repair")
        # The new node is asked here, and the member is named.
        another = self.fresh_node()
        run_ctl("-p", another.port, "join", name(first), "--yes")
        second.kill()

        def is_removed():
            done = subprocess.run([CTL, "-p", str(first.port), "remove",
                                   f"localhost:{second.port}"],
                                  input="y\n", capture_output=True, text=True)
            self.assertRegex(done.stdout + done.stderr, "Removed|still runs|is still heard")
            return done.returncode == 0
        wait_until(is_removed, "the dead node is removed")
        self.assert_ring_is(first, new, another)


class Demo(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="cartwheel-demo-")
        self.addCleanup(scratch.cleanup)
        self.directory = pathlib.Path(scratch.name, "a ring")
        self.port, self.http = port_with_bus(3), port_with_bus(3)
        self.words = ["demo", "-p", self.port, "--http-port", self.http, "--dir", self.directory]

    def start(self):
        demo = subprocess.Popen([CTL, *map(str, self.words)], stdout=subprocess.PIPE, text=True)
        for end in (demo.stdout.close, demo.wait, demo.terminate):
            self.addCleanup(end)
        said = ""
        for line in demo.stdout:
            said += line
            if line.startswith("Ctrl-C"):
                return demo, said
        self.fail(said)

    def all_have_ended(self):
        return all((self.directory / f"{self.port + index}.log").read_text().endswith("stopped\n")
                   for index in (1, 2))

    def test_it_keeps_its_data_and_leaves_no_node_behind(self):
        with socket.create_server(("127.0.0.1", self.http)):
            demo, said = self.start()
        self.assertIn(f"http://127.0.0.1:{self.http + 1}/", said)
        self.assertEqual((self.directory / f"{self.port}.conf").stat().st_mode & 0o077, 0)
        with Connection(self.port) as client:
            client.call("DYN.PUT", "k", "", "kept", "W", 3)
        self.assertIn("another demo", run_ctl(*self.words, status=1).stderr)
        demo.send_signal(signal.SIGINT)
        self.assertEqual(demo.wait(PATIENT_SECONDS), 0)
        self.assertTrue(self.all_have_ended())
        self.assertIn("other ports", run_ctl(*self.words, "-p", port_with_bus(3), status=1).stderr)
        demo, _ = self.start()
        with Connection(self.port + 2) as client:
            self.assertEqual(client.call("GET", "k"), b"kept")
            self.assertEqual(pairs(client.call("DYN.HEALTH"))["not-ready"], b"")
        run_ctl("-p", self.port, "leave", "--yes")
        demo.terminate()
        demo.wait(PATIENT_SECONDS)
        demo, said = self.start()
        self.assertIn("ready: 2 nodes", said)
        demo.kill()
        wait_until(self.all_have_ended, "the nodes end with their parent")


if __name__ == "__main__":
    unittest.main()
