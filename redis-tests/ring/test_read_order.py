"""Pipelined reads of one key never go back in time on a healthy ring, while the key is written."""

import os
import threading
import time
import unittest

from cluster import Cluster

SECONDS = 1.5  # for each coordinator
PIPELINE = 16


class ReadOrder(unittest.TestCase):

    def test_a_later_get_never_shows_an_older_value(self):
        # A hedge asks another replica, which may be behind. A busy machine must not cause one.
        with Cluster(3, hedge_delay=5000, replica_timeout=5000, node_timeout=20000) as ring:
            for number, node in enumerate(ring.nodes):
                with node.connect() as reader, ring.nodes[number - 1].connect() as writer:
                    self.read_while_counting(reader, writer, "key:%d" % number)

    def read_while_counting(self, reader, writer, key):
        end = time.monotonic() + SECONDS
        writer.call("SET", key, 0)

        def count():
            value = 0
            while time.monotonic() < end or value < 10:
                value += 1
                writer.call("SET", key, value)

        counter = threading.Thread(target=count)
        counter.start()
        try:
            while counter.is_alive():
                for _ in range(PIPELINE):
                    reader.send("GET", key)
                    os.sched_yield()  # spreads the GETs over several turns
                values = [int(reader.read()[1]) for _ in range(PIPELINE)]
                self.assertEqual(values, sorted(values))
        finally:
            counter.join()
        self.assertGreater(int(reader.call("GET", key)), 0)


if __name__ == "__main__":
    unittest.main()
