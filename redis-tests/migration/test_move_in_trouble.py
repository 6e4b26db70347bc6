"""Moves a Redis into a ring, and restores a backup, while parts fail at random moments.

After each failure it does what the program says. A command that exits with 0 and gives no advice
must have left equal data. MOVE_SEED is the first seed, and MOVE_SEEDS their number. A seed chooses
the writes, the faults and their delays, but not how the processes interleave."""

import contextlib
import os
import random
import signal
import subprocess
import time
import unittest

from cluster import PATIENT_SECONDS, Cluster, wait_until
from ctl import CTL, run_ctl
from followers import Follower, Tunnel, restart
from source_writes import FAR, SHORT_MS, Writer, contents, differences, source_server

FIRST_SEED = int(os.environ.get("MOVE_SEED", "1"))
SEEDS = int(os.environ.get("MOVE_SEEDS", "1"))
MOST_TRIES = 5  # without faults


class Move:
    def __init__(self, seed, stack):
        self.chance = random.Random(seed)
        self.stack = stack
        self.source = stack.enter_context(source_server("--appendonly", "yes"))
        self.tunnel = stack.enter_context(contextlib.closing(Tunnel(self.source)))
        mode = self.chance.choice(("standalone", "both"))
        self.ring = stack.enter_context(Cluster(3, redis_mode=mode, replica_timeout=500))
        self.writer = Writer(self.source, seed)
        stack.callback(lambda: self.writer.client.close())
        self.flags = []
        self.follower = None
        self.story = [f"seed {seed}, {mode}"]

    def live_node(self):
        return self.chance.choice([node for node in self.ring.nodes if node.process])

    def linger(self):
        time.sleep(self.chance.choice((0, 0.01, 0.1, 0.5)) * self.chance.random())

    def kill_node(self):
        if all(node.process for node in self.ring.nodes):
            self.live_node().kill()

    def kill_follower(self):
        self.follower.end(signal.SIGKILL)

    def hang_up(self):
        self.follower.process.send_signal(signal.SIGHUP)

    def cut_off_source(self):
        self.tunnel.cut()

    def kill_source(self):
        restart(self.source)
        self.writer.client.close()
        self.writer.client = self.source.connect()

    def strike(self, fault):
        self.linger()
        self.story.append(fault.__name__)
        fault()

    def heal(self):
        self.tunnel.is_cut = False
        for node in self.ring.nodes:
            if node.process is None:
                node.start()
        self.ring.wait_ready()

    def run_follower(self):
        """Starts one if none runs, with the flag that the last one's error names."""
        if self.follower is not None:
            if self.follower.process.poll() is None:
                return
            self.story.append(self.follower.said())
            error = self.story[-1].rstrip().rpartition("\n")[2]
            self.flags += [flag for flag in ("--mirror", "--yes")
                           if flag in error and flag not in self.flags]
        self.follower = self.stack.enter_context(
            contextlib.closing(Follower(self.live_node(), self.tunnel, *self.flags)))

    def await_follower(self):
        wait_until(lambda: self.run_follower() or "lag 0 B" in self.follower.said(),
                   lambda: "\n".join([*self.story, self.follower.said()]), 2 * PATIENT_SECONDS)

    def follow_and_switch(self):
        with self.source.connect() as client:
            client.call("RPUSH", "long", *(f"{i:2000}" for i in range(2000)))  # it goes in parts
            client.call("PEXPIREAT", "long", FAR)
        faults = [self.kill_node, self.kill_follower, self.hang_up, self.cut_off_source,
                  self.kill_source]
        for fault in self.chance.sample(faults, len(faults)):
            self.writer.write(50)
            self.run_follower()
            if self.chance.random() < 0.5:
                self.await_follower()
            self.writer.write(200)
            self.strike(fault)
            self.writer.write(50)
            self.linger()
            self.heal()
        self.await_follower()
        self.writer.write(200)
        self.strike(self.chance.choice(faults))
        for _ in range(MOST_TRIES):
            with self.source.connect() as client:
                client.call("CONFIG", "SET", "min-replicas-to-write", 99)
            status = self.follower.end(signal.SIGTERM)
            self.heal()
            if status == 0:
                self.story.append(self.follower.said())
                return
            self.await_follower()
        raise AssertionError("\n".join(["no stop succeeds", *self.story]))

    def restore(self):
        file = self.ring.directory + "/backup.rdb"
        self.patiently("backup", file)
        with self.live_node().connect() as client:
            wait_until(lambda: client.ask("FLUSHALL") == "OK", "the flush")
        flags = []
        for kills_node in self.chance.sample((False, False, True), 3):
            with subprocess.Popen([CTL, "-p", str(self.live_node().port), "restore", file, *flags],
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True) as restore:
                self.strike(self.kill_node if kills_node else restore.kill)
                said = restore.communicate(timeout=2 * PATIENT_SECONDS)[0]
            self.story.append(said)
            self.heal()
            if restore.returncode == 0:
                return
            if "with --replace" in said:
                self.patiently("repair")
                flags = ["--replace"]
        self.ring.set_replica_timeout(10_000)  # no write of the last try may end in doubt
        self.patiently("restore", file, *flags)

    def patiently(self, *words):
        self.story.append(run_ctl("-p", self.live_node().port, *words).stderr)

    def find_differences(self):
        """The repair brings back each write that only a killed node had."""
        time.sleep(SHORT_MS / 1000)
        self.ring.set_replica_timeout(10_000)
        self.patiently("repair")
        found = differences(contents(self.source), contents(self.live_node()))
        self.ring.set_replica_timeout(500)
        return found


class InTrouble(unittest.TestCase):
    def test_each_run_ends_with_equal_data(self):
        for seed in range(FIRST_SEED, FIRST_SEED + SEEDS):
            with self.subTest(seed=seed), contextlib.ExitStack() as stack:
                move = Move(seed, stack)
                for step in (move.follow_and_switch, move.restore):
                    step()
                    self.assertEqual(move.find_differences(), [], "\n".join(move.story))


if __name__ == "__main__":
    unittest.main()
