"""A short run of recovery.py, which make soak runs long."""

import unittest

import recovery
from cluster import Cluster


class RecoveryTest(unittest.TestCase):

    def test_a_node_catches_up_without_a_full_copy(self):
        self.check(nodes=5, keys=20_000, db=0, value_bytes=1024)

    def test_so_it_does_where_all_keys_share_a_slot(self):
        self.check(nodes=3, keys=100_000, db=1, value_bytes=48)

    def check(self, nodes, **options):
        with Cluster(nodes) as cluster:
            run = recovery.Recovery(cluster, rate=800, **options)
            run.fill()
            figures = run.measure(away=4)
            recovery.report(figures, "%d nodes" % nodes)
            print(recovery.text_of(figures))
            # In any order of events, only a hint and each other replica can bring a missed key.
            sent = run.miss_without_load(step=500)
            print("after it had missed one key in 500, it got %d bytes" % sent)
            self.assertLess(sent, figures["all-bytes"] / 5)
            self.assertEqual([line for writer in run.writers for line in writer.failures], [])


if __name__ == "__main__":
    unittest.main()
