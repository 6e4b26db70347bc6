"""Directories of levels 0 to 3 are converted to level 4. convert_rings.py has the old binaries."""

import itertools
import json
import os
import pathlib
import random
import shutil
import unittest

import old_rings
import samples
from cluster import Cluster, wait_until
from disks import power_loss, small_disk
from old_rings import keys_at
from test_conversion import CAN_PRELOAD, kill_at


def install(node, level):
    """Gives the node the directory of a killed ring of one, and returns its keys."""
    shutil.rmtree(node.directory, ignore_errors=True)
    folder = samples.FORMATS / f"level{level}"
    samples.unpack(folder / "lmdb-killed.tar.xz", node.directory)
    return json.loads((folder / "lmdb-killed.json").read_text(encoding="ascii"))["keys"]


class OldLevels(old_rings.ConvertingTest):

    def lone(self, **options):
        ring = Cluster(1, **options)
        self.addCleanup(ring.stop)
        return ring, ring.nodes[0]

    def test_a_ring_that_was_killed_during_a_join_opens_whole(self):
        ring, answers = old_rings.unpacked()
        self.addCleanup(ring.stop)
        self.check_conversion(ring, answers)
        self.check_backup_and_dumps(ring, answers)

    def test_the_option_changes_no_new_or_current_directory(self):
        ring, node = self.lone(convert="yes")
        for _ in range(2):
            ring.start()
            self.assertEqual(node.status("level"), 5)
            node.stop()
        keys = install(node, 4)
        ring.start()
        self.assertEqual((node.status("level"), keys_at(node)), (4, keys))
        self.assertNotIn("conversion", node.log())

    def test_a_lost_control_file_brings_no_old_level_back(self):
        ring, node = self.lone(recover="yes")
        for lost, is_converted in itertools.product(("node.0", "node.1"), (False, True)):
            with self.subTest(lost, is_converted=is_converted):
                keys = install(node, 2)
                if is_converted:
                    ring.start()
                    node.kill()
                pathlib.Path(node.directory, lost).unlink()
                ring.start()
                self.assertEqual((node.status("level"), keys_at(node)), (4, keys))
                node.kill()

    @unittest.skipUnless(CAN_PRELOAD, "needs the library that kills")
    def test_a_kill_or_a_power_loss_at_any_step_loses_nothing(self):
        ring, node = self.lone(fsync="always")
        journal = os.path.join(ring.directory, "journal")
        for step, loses_power in ((n // 2, n % 2) for n in itertools.count(2)):
            keys = install(node, 0)
            os.remove(os.path.join(node.directory, "store", "reserve"))  # it would fill the journal
            has_started = kill_at(step, node, journal)
            if loses_power:
                power_loss.lose(journal, random.Random(step))
            ring.start()
            self.assertEqual((node.status("level"), keys_at(node)), (4, keys), step)
            node.kill()
            if has_started and loses_power:
                break
        print(f"killed at each of {step - 1} writes")
        self.assertGreater(step, 10)

    def test_a_full_disk_converts_or_names_the_cause(self):
        ring, node = self.lone()
        if not small_disk.may_mount(ring.directory):
            self.skipTest("only root may mount a small disk")
        disk = small_disk.SmallDisk(os.path.join(ring.directory, "disk"), 300)
        self.addCleanup(disk.unmount)
        self.addCleanup(node.kill)
        node.directory = os.path.join(disk.path, "node")
        for level, has_reserve in itertools.product((0, 1, 3), (True, False)):
            with self.subTest(level=level, has_reserve=has_reserve):
                keys = install(node, level)
                for path in pathlib.Path(node.directory).rglob("*"):
                    if path.is_file() and path.stat().st_size > 0:
                        with path.open("r+b") as file:  # the archive has holes
                            os.posix_fallocate(file.fileno(), 0, path.stat().st_size)
                if not has_reserve:
                    os.remove(os.path.join(node.directory, "store", "reserve"))
                pathlib.Path(node.log_path).write_text("")
                disk.fill()
                node.start()
                wait_until(lambda: node.process.poll() is not None or "data in" in node.log())
                if "data in" not in node.log():
                    self.assertEqual(node.process.poll(), 1)
                    self.assertRegex(node.log(), "No space left|no room")
                node.kill()
                disk.make_room()
                ring.start()
                self.assertEqual(keys_at(node), keys)
                node.kill()


if __name__ == "__main__":
    unittest.main()
