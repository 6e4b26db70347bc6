"""A hash of 2 MB on a ring of three, while clients write single fields of it. No step may handle
all of it (docs/internals/collections.md), except the repair of a missed write."""

import contextlib
import threading
import unittest

from cluster import Cluster, wait_until

HASH_BYTES = 2_000_000


def logged_bytes(node):
    with node.connect() as client:
        text = client.call("INFO", "everything")
    return int(text.split(b"cartwheel_log_bytes_written:")[1].split()[0])


class LargeCollections(unittest.TestCase):

    def setUp(self):
        self.ring = Cluster(3).start()
        self.addCleanup(self.ring.stop)
        with self.ring.nodes[0].connect() as client:
            client.call("DYN.QUORUM", "W", 3)
            client.call("HSET", "big", *(word for field in range(200)
                                         for word in (field, "v" * (HASH_BYTES // 200))))
            client.call("HSET", "big", "opened", 1)
            ports = [entry[2] for entry in client.call("DYN.PREFLIST", "big")]
        self.home, self.second, self.third = sorted(self.ring.nodes,
                                                    key=lambda node: ports.index(node.port))

    @contextlib.contextmanager
    def writer(self, pause):
        done = threading.Event()

        def write():
            with self.home.connect() as client:
                while not done.wait(pause):
                    client.ask("HINCRBY", "big", "count", 1)
        thread = threading.Thread(target=write)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def test_reads_beside_writes_neither_fetch_nor_log_the_hash(self):
        before = logged_bytes(self.home)
        with self.writer(0.001), self.third.connect() as client:
            counts = [int(client.call("HGET", "big", "count") or 0) for _ in range(500)]
        self.assertEqual(counts, sorted(counts))
        self.assertEqual([node.status("read-repairs") for node in self.ring.nodes], [0, 0, 0])
        self.assertLess(logged_bytes(self.home) - before, 5 * HASH_BYTES)

    def test_a_missed_write_is_mended_while_writes_go_on(self):
        self.third.kill()
        with self.home.connect() as client:
            client.call("HSET", "big", "missed", "v" * HASH_BYTES)
        with self.writer(0.02):
            self.third.start()
            self.ring.wait_ready()
            # A read would repair the key. The small writes add less than 1 MB in this time.
            wait_until(lambda: logged_bytes(self.third) > HASH_BYTES, "the field arrives", 40)


if __name__ == "__main__":
    unittest.main()
