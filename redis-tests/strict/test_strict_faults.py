"""A strict database stays linearizable while nodes die, stand still or are cut off.

STRICT_SECONDS sets the time of faults on each ring. Each fault comes at least once. STRICT_FAULTS
chooses among the methods of Faults. A slow machine only makes more outcomes unknown."""

import contextlib
import os
import random
import signal
import time
import unittest

from chaos import ProxiedCluster
from strict.load import Load
from strict.rings import STRICT, by_role

SECONDS = float(os.environ.get("STRICT_SECONDS", 15))
FAULTS = os.environ.get("STRICT_FAULTS", "kill,pause,partition,deafen,kill_two").split(",")
# Some faults end before an election, and some outlast the deadline of a request.
NODE_TIMEOUT = 2000
SHORTEST_FAULT, SEVERE_FAULT, LONGEST_FAULT = 0.2, 1.5, 3


class Faults:
    """Each fault holds within its block. `victim` is mostly the home, and `other` a replica."""

    def __init__(self, ring, is_severe):
        self.ring = ring
        nodes = by_role(ring)
        replicas, self.outsiders = nodes[:3], nodes[3:]
        self.victim = replicas.pop(0 if is_severe else random.choice([0, 0, 1, 2]))
        self.other = random.choice(replicas)
        self.seconds = random.uniform(SEVERE_FAULT if is_severe else SHORTEST_FAULT, LONGEST_FAULT)

    def none(self):
        return contextlib.nullcontext()

    def kill(self):
        return self._dead(self.victim)

    def kill_two(self):
        return self._dead(self.victim, self.other)

    @contextlib.contextmanager
    def pause(self):
        self.victim.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.victim.process.send_signal(signal.SIGCONT)

    def partition(self):
        """In a ring of five, the victim's side may have most nodes, but only one replica."""
        side = [self.victim, *self.outsiders[:random.randint(1, 2)]]
        return self._cut(lambda sender, receiver: (sender in side) != (receiver in side))

    def deafen(self):
        """The victim still sends, so its writes arrive and their acknowledgements do not."""
        return self._cut(lambda sender, receiver: receiver is self.victim)

    @contextlib.contextmanager
    def _dead(self, *nodes):
        for node in nodes:
            node.kill()
        yield
        for node in nodes:
            node.start()

    @contextlib.contextmanager
    def _cut(self, is_cut):
        how = random.choice(["hold", "swallow"])
        for i, sender in enumerate(self.ring.nodes):
            for j, receiver in enumerate(self.ring.nodes):
                if i != j and is_cut(sender, receiver):
                    self.ring.proxy.ask(how, i, j)
        yield
        self.ring.proxy.ask("heal", "*", "*")


class UnderFaults(unittest.TestCase):

    def play(self, ring, load, number):
        """Plays one fault, and returns a line about it. The first of each kind is severe."""
        name = FAULTS[number % len(FAULTS)]
        faults = Faults(ring, is_severe=number < len(FAULTS))
        with ring.default_deadlines():
            load.add_subjects()
            load.await_answers()
            began = time.monotonic()
            with getattr(faults, name)():
                time.sleep(faults.seconds)
                load.add_subjects()  # all clients may write again while the ring heals
            ended = time.monotonic()
            ring.wait_ready()
        load.await_answers()
        return f"{began:.4f} to {ended:.4f}: {name}, node {ring.nodes.index(faults.victim)}"

    def check(self, count):
        ring = self.enterContext(ProxiedCluster(count, **{**STRICT, "node_timeout": NODE_TIMEOUT}))
        played = []
        with Load(ring.nodes) as load:
            end = time.monotonic() + SECONDS
            while len(played) < len(FAULTS) or time.monotonic() < end:
                played.append(self.play(ring, load, len(played)))
        anomalies = load.anomalies()
        print(f"{count} nodes, {len(played)} faults: "
              f"{sum(client.answered for client in load.clients)} answers, "
              f"{len(load.errors())} errors, {len(anomalies)} objects with an anomaly")
        if anomalies:
            self.fail("\n".join(["Each client has the number of its node.", *played, *anomalies]))

    def test_three_nodes_are_one_redis(self):
        self.check(3)

    def test_five_nodes_are_one_redis(self):
        self.check(5)


if __name__ == "__main__":
    unittest.main()
