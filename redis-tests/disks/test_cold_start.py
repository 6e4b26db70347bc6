"""Nodes start with an empty page cache. Their background work must not wait for the disk on the
loop, so the tests count the bytes that the kernel reads for the loop's thread."""

import os
import pathlib
import unittest

import cluster
from page_cache import bytes_read, drop_from_page_cache

VALUE_BYTES = 12_000


def fill(node, keys):
    value = os.urandom(VALUE_BYTES)
    with node.connect() as client:
        for first in range(0, keys, 100):
            replies = client.pipeline([("SET", key, value) for key in range(first, first + 100)])
            assert replies == ["OK"] * 100, replies


def restart_cold(nodes):
    for node in nodes:
        node.stop()
        drop_from_page_cache(node.directory)
    for node in nodes:
        node.start()
    for node in nodes:
        cluster.wait_until(node.serves, "the node serves")


@unittest.skipUnless(pathlib.Path("/proc/self/io").exists(), "the kernel counts no reads")
class ColdStartTest(unittest.TestCase):

    def check_reads(self, nodes, is_done):
        def totals():
            return [sum(bytes_read(node, loop) for node in nodes) for loop in (False, True)]
        before = totals()
        cluster.wait_until(is_done, "the work is done", 4 * cluster.PATIENT_SECONDS)
        in_all, on_loops = (now - then for now, then in zip(totals(), before))
        if in_all < 1 << 20:
            self.skipTest("the files stay in memory here")
        # The program's own pages may come from the disk, too.
        self.assertLess(on_loops, in_all / 20)

    def test_the_scrub_reads_on_a_thread(self):
        with cluster.Cluster(1) as ring:
            node = ring.nodes[0]
            fill(node, 1000)
            restart_cold([node])
            self.check_reads([node], lambda: node.status("scrub-records") >= 400)

    def test_anti_entropy_reads_on_a_thread(self):
        for restarted in (slice(2, 3), slice(0, 3)):
            with self.subTest(restarted), cluster.Cluster(3) as ring:
                fill(ring.nodes[0], 2000)
                ring.nodes[2].stop()
                fill(ring.nodes[0], 1000)
                for node in ring.nodes:
                    node.options["gossip_interval"] = 2000  # the count begins before the repair
                restart_cold(ring.nodes[restarted])
                self.check_reads(ring.nodes[restarted],
                                 lambda: ring.nodes[2].status("anti-entropy-rounds") >= 2)


if __name__ == "__main__":
    unittest.main()
