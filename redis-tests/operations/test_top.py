"""cartwheelctl top: who makes the load, also when nodes, rights or the tool itself fail."""

import fcntl
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios
import unittest

from cluster import PATIENT_SECONDS, Cluster, wait_until
from ctl import CTL, ctl_json, run_ctl
from resp_connection import pairs
from zipf_load import BUSIEST, zipf_load

HOTTEST = ["hot:1", "<img src=x>\x1b[2J\\xff\n", "hot:3", "hot:4", "hot:5"]
ESCAPED = r'"<img src=x>\x1b[2J\xff\n"'


def tracking(node):
    """Its map of HOTKEYS GET, or an empty one."""
    with node.connect() as client:
        return pairs((client.call("HOTKEYS", "GET") or [[]])[0])


def is_tracking(node):
    return tracking(node).get("tracking-active") == 1


class Top(unittest.TestCase):
    def start(self, **options):
        self.ring = self.enterContext(Cluster(3, engine="memory", **options))
        self.nodes = self.ring.nodes
        self.top = ("-p", self.nodes[0].port, "top")

    def spawn(self, *words, output=subprocess.DEVNULL):
        tool = subprocess.Popen([CTL, *map(str, (*self.top, *words))], stdout=output, stderr=output)
        self.addCleanup(tool.wait)
        self.addCleanup(tool.kill)
        return tool

    def test_it_names_the_hottest_keys_and_the_busiest_client_of_a_zipf_load(self):
        self.start()
        with self.nodes[1].connect() as client:
            client.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
            client.call("ECHO", "slow\x1b[2J")
            client.call("CONFIG", "SET", "slowlog-log-slower-than", -1)
        for node in self.nodes[::2]:
            with node.connect() as client:
                client.call("CONFIG", "SET", "slowlog-log-slower-than", -1)
        with zipf_load(self.nodes):
            load = ctl_json(*self.top)
            text = run_ctl(*self.top, "--seconds", 1).stdout
        self.assertEqual((load["seconds"], load["warnings"]), (3, []))
        self.assertEqual([row["key"] for row in load["keys"][:5]], HOTTEST)
        busiest = f"127.0.0.1:{self.nodes[2].port}"
        self.assertEqual([load["clients"][0][name] for name in ("name", "node")],
                         [BUSIEST, busiest])
        self.assertEqual(len(load["clients"]), 3)
        self.assertEqual((load["commands"][0]["command"], load["nodes"][0]["address"]),
                         ("GET", busiest))
        # The hottest key has 60 of 261 reads, at all nodes together.
        sent = sum(node["bytes_out_per_second"] for node in load["nodes"])
        self.assertGreater(load["keys"][0]["bytes_per_second"], .16 * sent)
        for part in (ESCAPED, BUSIEST, r"ECHO slow\x1b[2J", "hit rate 100.0 %"):
            self.assertIn(part, text)
        self.assertNotIn("\x1b", text)
        self.assertFalse(any(map(is_tracking, self.nodes)))

    def test_a_terminal_refreshes_and_outlives_the_asked_node(self):
        self.start(node_timeout=1500)
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 24, 80, 0, 0))
        shown = bytearray()

        def frame_with(text):
            while select.select([screen], [], [], 0)[0]:
                shown.extend(os.read(screen, 65536))
            frames = re.findall(r"\x1b\[H(.*?)\x1b\[J", shown.decode(errors="replace"), re.S)
            return next((frame for frame in frames if text in frame), None)

        with zipf_load(self.nodes[1:]):
            tool = self.spawn("--seconds", 1, output=terminal)
            wait_until(lambda: frame_with(ESCAPED))
        lines = frame_with(ESCAPED).replace("\x1b[K", "").splitlines()
        self.assertLess(len(lines), 24)
        self.assertLessEqual(max(map(len, lines)), 80)
        self.assertNotIn("\x1b", "".join(lines))
        self.nodes[0].kill()
        wait_until(lambda: frame_with(f"the node is down (at 127.0.0.1:{self.nodes[0].port})"))
        tool.send_signal(signal.SIGINT)
        wait_until(lambda: frame_with("no such text") or tool.poll() is not None)
        self.assertEqual(tool.returncode, 0)

    def test_no_signal_leaves_the_tracking_on(self):
        self.start()
        tool = self.spawn("--seconds", 3600)
        wait_until(lambda: all(map(is_tracking, self.nodes)))
        tool.send_signal(signal.SIGINT)
        self.assertEqual(tool.wait(PATIENT_SECONDS), 1)
        self.assertFalse(any(map(is_tracking, self.nodes)))
        tool = self.spawn("--seconds", 3)
        wait_until(lambda: any(map(is_tracking, self.nodes)))
        tool.kill()
        wait_until(lambda: not any(map(is_tracking, self.nodes)))

    def test_it_reads_the_tracking_of_somebody_else_and_leaves_it_on(self):
        self.start()
        with self.nodes[0].connect() as client:
            client.call("HOTKEYS", "START", "METRICS", 1, "NET")
            client.call("SET", "hot long ago", "x" * 5_000_000)
        began = tracking(self.nodes[0])["collection-start-time-unix-ms"]
        with zipf_load(self.nodes[:1]):
            load = ctl_json(*self.top, "--seconds", 2)
        self.assertEqual([row["key"] for row in load["keys"][:3]], HOTTEST[:3])
        self.assertNotIn("hot long ago", str(load["keys"]))
        self.assertRegex(load["warnings"][0], f"somebody else's HOTKEYS.*:{self.nodes[0].port}")
        self.assertTrue(is_tracking(self.nodes[0]))
        self.assertEqual(tracking(self.nodes[0])["collection-start-time-unix-ms"], began)

    def test_it_shows_what_a_user_may_see(self):
        self.start()
        ring = ("+dyn.health", "+dyn.status", "+dyn.nodes")
        with self.nodes[0].connect() as client:
            client.call("ACL", "SETUSER", "blind", "on", ">p", *ring)
            client.call("ACL", "SETUSER", "some", "on", ">p", *ring, "+hotkeys", "+get", "~hot:*")
        for node in self.nodes:
            with node.connect() as client:
                wait_until(lambda c=client: {b"blind", b"some"} <= set(c.call("ACL", "USERS")))
        with zipf_load(self.nodes):
            load = ctl_json(*self.top, "--seconds", 1, "--user", "some", "-a", "p")
        self.assertCountEqual([row["key"] for row in load["keys"]],
                              [key for key in HOTTEST if key.startswith("hot:")])
        self.assertEqual(load["clients"] + load["nodes"], [])
        self.assertIn("this user may not run CLIENT LIST", str(load["warnings"]))
        said = run_ctl(*self.top, "--seconds", 1, "--user", "blind", "-a", "p", status=1).stderr
        self.assertRegex(said, "(?s)may not run HOTKEYS GET.*no node has told its load")
        for seconds in (0, 3601, "x"):
            self.assertIn("--seconds", run_ctl(*self.top, "--seconds", seconds, status=1).stderr)

    def test_a_node_that_hangs_or_lacks_hotkeys_costs_only_its_own_figures(self):
        self.start(node_timeout=60_000)
        old = self.ring.new_node(engine="memory", node_timeout=60_000)
        words = [*old.command(), "--rename-command", "HOTKEYS", ""]
        old.command = lambda: words
        self.nodes.append(old)
        old.start()
        self.ring.wait_ready()
        self.nodes[2].process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.nodes[2].process.send_signal, signal.SIGCONT)
        load = ctl_json(*self.top, "--seconds", 1)
        self.assertCountEqual([int(row["address"].split(":")[1]) for row in load["nodes"]],
                              [self.nodes[0].port, self.nodes[1].port, old.port])
        self.assertRegex("\n".join(load["warnings"]), f"no HOTKEYS GET: .*:{old.port}")
        self.assertRegex("\n".join(load["warnings"]), f"no figures: .*:{self.nodes[2].port}")


if __name__ == "__main__":
    unittest.main()
