"""A short run of recovery.py, which make soak runs long."""

import unittest

import recovery


class RecoveryTest(unittest.TestCase):

    def test_a_node_catches_up_without_a_full_copy(self):
        self.check(nodes=5, keys=20_000, rate=800, away=4)

    def test_so_it_does_where_all_keys_share_a_slot(self):
        self.check(nodes=3, keys=100_000, rate=800, away=4, db=1, value_bytes=48)

    def check(self, **options):
        figures, wrong = recovery.run(**options)
        print(recovery.text_of(figures))
        self.assertEqual(wrong, [])


if __name__ == "__main__":
    unittest.main()
