"""Read leases on real nodes: the setting, and reads and writes while a holder fails."""

import contextlib
import signal
import subprocess
import tempfile
import unittest

from cluster import BINARY, Cluster, ReplyError, pairs, wait_until

KEYS = [f"key:{number}" for number in range(30)]
CACHE = {"engine": "memory", "maxmemory": "64mb", "maxmemory_policy": "allkeys-lru"}


def lease_of(client):
    return pairs(client.call("DYN.SETTINGS"))["read-lease"]


def leased_reads(client):
    """Reads all keys, and returns how many of them the node has answered alone."""
    before = pairs(client.call("DYN.STATUS"))["leased-reads"]
    client.pipeline([("GET", key) for key in KEYS])
    return pairs(client.call("DYN.STATUS"))["leased-reads"] - before


def await_leases(clients):
    wait_until(lambda: all([leased_reads(client) == len(KEYS) for client in clients]),
               "all nodes read alone")


class ReadLeases(unittest.TestCase):

    def ring(self, **options):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        ring = stack.enter_context(Cluster(3, **options))
        clients = [stack.enter_context(node.connect()) for node in ring.nodes]
        self.write(clients[0], "first")
        return ring, clients

    def write(self, client, value):
        self.assertEqual(client.pipeline([("SET", key, value) for key in KEYS]), ["OK"] * len(KEYS))

    def expect(self, client, value):
        self.assertEqual(client.pipeline([("GET", key) for key in KEYS]), [value] * len(KEYS))

    def test_a_durable_ring_has_leases_only_on_request(self):
        _, clients = self.ring()
        self.assertEqual((lease_of(clients[0]), leased_reads(clients[0])), (0, 0))
        self.assertEqual(clients[0].call("DYN.SETTINGS", "READ-LEASE", 200), "OK")
        await_leases(clients)
        for turn in range(30):
            self.write(clients[turn % 3], turn)
            for client in clients:
                self.expect(client, b"%d" % turn)
            if turn % 10 == 5:
                clients[1].call("DYN.SETTINGS", "READ-LEASE", 20 + turn)
        self.assertEqual(clients[2].call("DYN.SETTINGS", "read-lease", "off"), "OK")
        self.assertEqual((lease_of(clients[2]), leased_reads(clients[2])), (0, 0))

    def test_a_new_cache_has_leases_and_a_connection_may_do_without(self):
        _, clients = self.ring(**CACHE)
        self.assertEqual(lease_of(clients[0]), 100)
        await_leases(clients)
        self.assertEqual(clients[1].pipeline([("DEL", key) for key in KEYS]), [1] * len(KEYS))
        self.expect(clients[0], None)
        self.write(clients[2], "second")
        clients[0].call("DYN.QUORUM", "R", 2)
        self.assertEqual(leased_reads(clients[0]), 0)

    def test_a_holder_that_hangs_fails_no_write_and_reads_nothing_stale(self):
        ring, clients = self.ring(read_lease=200)
        await_leases(clients)
        holder = ring.nodes[0].process
        holder.send_signal(signal.SIGSTOP)
        try:
            self.write(clients[1], "second")
            self.write(clients[2], "third")
            for key in KEYS:  # they are the first that it sees
                clients[0].send("GET", key)
        finally:
            holder.send_signal(signal.SIGCONT)
        self.assertEqual([clients[0].read()[1] for _ in KEYS], [b"third"] * len(KEYS))
        await_leases(clients)

    def test_a_wrong_lease_is_refused(self):
        with Cluster(1) as ring, ring.nodes[0].connect() as client:
            for word in ("19", "201", "0", "-1", "100ms", "", "356"):
                reply = client.ask("DYN.SETTINGS", "READ-LEASE", word)
                self.assertIsInstance(reply, ReplyError)
                self.assertIn("between 20 and 200", str(reply))
            self.assertEqual(lease_of(client), 0)
        with tempfile.TemporaryDirectory() as directory:
            run = subprocess.run([BINARY, "--dir", directory, "--read-lease", "5"], text=True,
                                 capture_output=True, timeout=60, check=False)
        self.assertNotEqual(run.returncode, 0)
        self.assertIn("between 20 and 200", run.stdout + run.stderr)


if __name__ == "__main__":
    unittest.main()
