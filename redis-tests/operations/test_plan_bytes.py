"""`plan` and `status` tell where the bytes are, also if a few partitions have them all."""

import unittest

from cluster import Cluster, wait_until
from ctl import ctl_json, run_ctl

KEYS = 3000
BYTES = 1000 * KEYS


def fill(node, prefix):
    with node.connect() as client:
        client.pipeline([["DYN.QUORUM", "W", 3],
                         *(["SET", f"{prefix}{number}", "x" * 1000] for number in range(KEYS))])


def planned(asked, *change):
    return ctl_json("-p", asked.port, "plan", *change)["bytes_moved"]


class Uneven(unittest.TestCase):
    def test_a_standalone_ring(self):
        with Cluster(4, redis_mode="standalone") as ring:
            fill(ring.nodes[0], "key:")
            order = ring.in_order_of("key:0")
            for asked in ring.nodes:
                moved = planned(asked, "remove", f"127.0.0.1:{order[0].port}")
                self.assertAlmostEqual(moved / BYTES, 1.1, delta=0.15)

            def shares():
                title, *rows = run_ctl("-p", order[3].port, "status").stdout.splitlines()[:5]
                return {row.split()[0]: row[title.index("HOLDS"):].split()[0] for row in rows}
            wanted = {f"127.0.0.1:{node.port}": "100" if node in order[:3] else "0"
                      for node in order}
            wait_until(lambda: shares() == wanted, shares)

    def test_keys_with_one_hash_tag(self):
        with Cluster(4) as ring:
            fill(ring.nodes[0], "{tag}")
            leaver = ring.in_order_of("{tag}")[0]
            for asked in ring.nodes:
                moved = planned(asked, "leave", f"127.0.0.1:{leaver.port}")
                self.assertAlmostEqual(moved / BYTES, 1.1, delta=0.15)


if __name__ == "__main__":
    unittest.main()
