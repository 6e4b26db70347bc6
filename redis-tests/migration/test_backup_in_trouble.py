"""A backup works whenever reads do, and warns if it may lack writes."""

import os
import unittest

from cluster import Cluster, wait_until
from ctl import ctl_json
from disks.small_disk import SmallDisk, may_mount

KEYS = 100


def write_keys(node):
    with node.connect() as client:
        for key in range(KEYS):
            wait_until(lambda key=key: client.ask("SET", key, "v") == "OK", node.log)


class BackupInTrouble(unittest.TestCase):
    def ring(self, count):
        ring = Cluster(count)
        self.addCleanup(ring.stop)
        self.file = os.path.join(ring.directory, "backup.rdb")
        return ring

    def fill_disk_of(self, ring, node):
        """Starts the ring. Returns when the node refuses values, which all go to one key."""
        if not may_mount(ring.directory):
            self.skipTest("only root may mount a small disk")
        disk = SmallDisk(os.path.join(ring.directory, "small"), 200)
        self.addCleanup(disk.unmount)
        self.addCleanup(node.stop)
        node.directory = os.path.join(disk.path, "node")
        ring.start()
        write_keys(node)
        disk.fill()
        with node.connect() as client:
            wait_until(lambda: client.pipeline([("SET", 0, b"v" * 500_000)] * 8)
                       and b"aof_last_write_status:err" in client.call("INFO"), node.log)

    def test_after_a_power_loss_with_a_node_still_away(self):
        ring = self.ring(3).start()
        first, second, _ = ring.nodes
        write_keys(first)
        for node in ring.nodes:
            node.kill()
            os.remove(os.path.join(node.directory, "store", "run"))
        first.start()
        second.start()
        for node in (first, second):
            wait_until(node.serves, node.log)
        result = ctl_json("-p", first.port, "backup", self.file)
        self.assertEqual((result["keys"], result["partitions_behind"]), (KEYS, 256))
        self.assertIn("may lack the latest writes of 256 partitions", result["warnings"][0])
        with second.connect(60) as client:
            self.assertEqual(client.call("SAVE"), "OK")
            self.assertIn(b"cartwheel_last_save_partitions_behind:256\r\n", client.call("INFO"))
        wait_until(lambda: "the backup may lack the latest writes" in second.log(), second.log)

    def test_beside_a_full_disk(self):
        ring = self.ring(3)
        full, other, _ = ring.nodes
        self.fill_disk_of(ring, full)
        with other.connect(60) as client:
            for key in range(KEYS, 2 * KEYS):  # the full node misses these
                wait_until(lambda key=key: client.ask("SET", key, "v") == "OK", other.log)
            self.assertEqual(client.call("SAVE"), "OK")
        result = ctl_json("-p", full.port, "backup", self.file)
        self.assertEqual((result["keys"], result["warnings"]), (2 * KEYS, []))

    def test_of_a_lone_node_with_a_full_disk(self):
        ring = self.ring(1)
        node = ring.nodes[0]
        self.fill_disk_of(ring, node)
        result = ctl_json("-p", node.port, "backup", self.file)
        self.assertEqual((result["keys"], result["warnings"]), (KEYS, []))
        with node.connect() as client:
            self.assertIn("use `cartwheelctl backup`", str(client.ask("SAVE")))


if __name__ == "__main__":
    unittest.main()
