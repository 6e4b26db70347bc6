"""Walks the command table. No deep pipeline of any command, on large keys or with large arguments,
takes a node past 1.5 times its `maxmemory` plus 64 MB, or makes a lone node evict a key."""

import os
import re
import time
import unittest

from capped_ring import MIB, CappedRing
from cluster import encoded, wait_until
from command_samples import Samples, call_with_room

MAXMEMORY = 64 * MIB
SIZE = 256 << 10
DEPTH = 1000
MOST_INPUT = 8 * MIB


def peak_bytes(node):
    with open(f"/proc/{node.process.pid}/status") as status:
        return int(re.search(r"VmHWM:\s*(\d+)", status.read())[1]) << 10


def forget_peak(node):
    with open(f"/proc/{node.process.pid}/clear_refs", "w") as file:
        file.write("5")


@unittest.skipIf(os.environ.get("CARTWHEEL_SANITIZE"), "it measures memory")
class Alone(CappedRing):
    cap_bytes = 1500 * MIB
    options = {"engine": "memory", "maxmemory": MAXMEMORY, "maxmemory_policy": "allkeys-lru"}

    def evictions(self):
        return sum(int(re.search(rb"evicted_keys:(\d+)", other.call("INFO", "stats"))[1])
                   for other in self.others)

    def flood(self, request):
        """Reads no reply, and leaves when the node has stopped working on the pipeline."""
        with self.node.connect(60) as flooder:
            number = flooder.call("CLIENT", "ID")
            flooder.send_bytes(request * min(DEPTH, MOST_INPUT // len(request)))
            before, now = 0, None
            while now != before:
                time.sleep(0.01)
                line = self.client.call("CLIENT", "LIST", "ID", number)
                before, now = now, re.findall(rb"(?:tot-cmds|tot-net-in|omem)=\d+", line)
            self.client.call("CLIENT", "KILL", "ID", number)
        wait_until(lambda: not self.client.call("CLIENT", "LIST", "ID", number))

    def test_every_command(self):
        samples = Samples(self.client, SIZE)
        self.others = [self.enterContext(node.connect(60)) for node in self.ring.nodes]
        evictions = 0
        for title, group, words in samples:
            with self.subTest(title):
                samples.make_key(group)
                with self.node.connect(60) as first:
                    call_with_room(first, words)
                samples.make_key(group)
                for node in self.ring.nodes:
                    forget_peak(node)
                self.flood(encoded(*words))
                samples.make_key("")
                peak = max(map(peak_bytes, self.ring.nodes))
                before, evictions = evictions, self.evictions()
                if peak > MAXMEMORY:
                    self.purge()
                if evictions != before:
                    samples.make_shared_keys()
                    self.assertGreater(self.nodes, 1, "it has evicted keys")
                self.assertLess(peak, MAXMEMORY * 3 // 2 + 64 * MIB)


class InARing(Alone):
    nodes = 3


if __name__ == "__main__":
    unittest.main()
