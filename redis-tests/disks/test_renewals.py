"""A string that keeps its value enters the log only once, and outlives a kill."""

import pathlib
import unittest

from cluster import Cluster, wait_until
from upgrades import samples

VALUE = bytes(range(250)) * 6
LAST_MS = 32_503_680_000_000


def times_logged(node, text):
    return sum(segment.read_bytes().count(text)
               for segment in pathlib.Path(node.directory, "store").glob("log-*"))


def renew(node):
    with node.connect() as client:
        for command in [("EXPIRE", "session", 100), ("PERSIST", "session"),
                        ("PEXPIRE", "session", 200_000), ("PEXPIREAT", "session", LAST_MS)]:
            client.call(*command)


class Renewals(unittest.TestCase):
    def check_ring(self, ring):
        with ring.nodes[0].connect() as client:
            client.call("SET", "session", VALUE)
            wait_until(lambda: all(times_logged(node, VALUE) for node in ring.nodes), "all copies")
            renew(ring.nodes[0])
        self.assertEqual({times_logged(node, VALUE) for node in ring.nodes}, {1})
        for node in ring.nodes:
            node.kill()
        ring.start()
        for node in ring.nodes:
            with node.connect() as client:
                self.assertEqual(client.call("GET", "session"), VALUE)
                self.assertEqual(client.call("PEXPIRETIME", "session"), LAST_MS)
            self.assertNotIn("damaged or missing", node.log())

    def test_one_node(self):
        with Cluster(1) as ring:
            self.check_ring(ring)

    def test_a_ring(self):
        with Cluster(3) as ring:
            self.check_ring(ring)

    def test_a_strict_ring(self):
        with Cluster(3, redis_mode="standalone", strict="0") as ring:
            self.check_ring(ring)

    def test_level_4_logs_whole_values(self):
        ring = Cluster(1, upgrade_delay=0)
        node = ring.nodes[0]
        samples.unpack(samples.FORMATS / "level4" / "lmdb-stopped.tar.xz", node.directory)
        with ring, node.connect() as client:
            client.call("SET", "session", VALUE)
            renew(node)
            self.assertEqual(times_logged(node, VALUE), 5)
            client.call("DYN.UPGRADE")
            renew(node)
            self.assertEqual(times_logged(node, VALUE), 5)


if __name__ == "__main__":
    unittest.main()
