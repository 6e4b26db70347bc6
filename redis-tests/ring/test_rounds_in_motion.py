#!/usr/bin/python3
"""Programs that travel in no batch still share their rounds while other partitions move."""

import binascii
import os
import unittest

from cluster import Cluster, wait_until

PROGRAMS = 60


class RoundsInMotionTest(unittest.TestCase):
    def test_slots_that_stay_share_a_round(self):
        with Cluster(3) as cluster, cluster.nodes[0].connect() as client:
            first = cluster.nodes[0]
            client.pipeline([("SET", f"ballast:{i}", os.urandom(4000)) for i in range(1000)])
            own = first.id().encode()
            led = {slot for run in client.call("DYN.RING") if run[2][0] == own
                   for slot in range(run[0], run[1] + 1)}
            keys = [key for key in (b"%d" % i for i in range(1000))
                    if binascii.crc_hqx(key, 0) % 16384 in led][:PROGRAMS]
            cluster.add(weight=0.01, transfer_rate=200)
            wait_until(lambda: all(node.status("ring-phase") == 1 for node in cluster.nodes[:3]))

            def messages():
                before = first.status("messages-received")
                replies = client.pipeline([("EVAL_RO", "return 1", 1, key) for key in keys])
                self.assertEqual(replies, [1] * PROGRAMS)
                return first.status("messages-received") - before

            self.assertLess(min(messages() for _ in range(5)), PROGRAMS / 2)
            self.assertEqual(first.status("ring-phase"), 1)


if __name__ == "__main__":
    unittest.main()
