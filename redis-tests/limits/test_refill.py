"""Tests what a returning cache node takes from its peers, and what that costs them."""

import unittest

from cluster import PATIENT_SECONDS, Cluster, pairs, wait_until
from ctl import run_ctl

KEYS = 1500
VALUE = b"v" * 10_000
CACHE = {"engine": "memory", "maxmemory": "100mb", "maxmemory_policy": "volatile-lfu",
         "lfu_log_factor": 0, "lfu_decay_time": 0}


def info(node, field):
    with node.connect() as client:
        return int(client.call("INFO").decode().split(f"\n{field}:")[1].split()[0])


class Refill(unittest.TestCase):

    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, **CACHE))
        self.returning, self.peer, _ = self.cluster.nodes
        self.client = self.enterContext(self.peer.connect())
        for key in range(KEYS):
            self.client.call("SET", key, VALUE, "EX", 86400)

    def restart(self, **options):
        self.assertEqual(self.returning.stop(), 0)
        self.returning.options.update(options)
        self.returning.start()
        self.cluster.wait_ready()

    def wait(self):
        run_ctl("-p", self.peer.port, "wait", "--timeout", PATIENT_SECONDS)

    def test_wait_holds_until_the_keys_are_back_with_their_uses(self):
        for _ in range(20):
            self.client.call("GET", 0)
        uses = [self.client.call("OBJECT", "FREQ", key) for key in (0, 1)]
        self.restart(transfer_rate="1kb")
        wait_until(lambda: self.returning.status("keys-brought-back") > 0, self.returning.log)
        self.returning.await_log("stop no node until that ends")
        self.assertTrue(pairs(self.client.call("DYN.HEALTH"))["not-safe-to-stop"])
        with self.returning.connect() as client:
            client.call("CONFIG", "SET", "transfer-rate", "64mb")
            self.wait()
            self.returning.await_log(f"has got {KEYS} keys, and is done")
            self.assertEqual([self.client.call("OBJECT", "FREQ", key) for key in (0, 1)], uses)
            client.call("DYN.QUORUM", "R", 1)  # only this node's copies answer
            self.assertEqual([client.call("OBJECT", "FREQ", key) for key in (0, 1)], uses)

    def test_a_smaller_node_takes_what_fits_and_evicts_nothing(self):
        self.restart(maxmemory="12mb")
        self.wait()
        self.returning.await_log("has no room for more")
        self.assertGreater(self.returning.status("keys-brought-back"), KEYS / 4)
        self.assertEqual([info(node, "evicted_keys") for node in self.cluster.nodes], [0, 0, 0])


if __name__ == "__main__":
    unittest.main()
