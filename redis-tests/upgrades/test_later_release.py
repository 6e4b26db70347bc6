"""A node refuses a directory in which any format is of a later release, and changes no file."""

import pathlib
import re
import shutil
import subprocess
import unittest

import cluster
from first_release import CONTROL_MAGIC, edit_control
from refusals import expect_refusal

# Offsets behind the node's id, in a control image with a level.
IMAGE_FORMAT, IMAGE_LEVEL = 8, 9


class LaterReleaseTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """A killed node has records in its log, so a start would change most of its files."""
        cls.ring = cluster.Cluster(1, recover="yes").start()
        cls.addClassCleanup(cls.ring.stop)
        cls.node = cls.ring.nodes[0]
        with cls.node.connect() as connection:
            connection.call("SET", "key", "value")
        cls.node.kill()
        cls.original = cls.node.directory
        cls.node.directory += "-later"

    def setUp(self):
        subprocess.run(["cp", "-r", "--sparse=always", self.original, self.node.directory],
                       check=True)
        self.addCleanup(shutil.rmtree, self.node.directory)
        for name in ("lock", "store/LOCK", "store/tree.mdb-lock", "store/reserve"):
            pathlib.Path(self.node.directory, name).unlink()

    def replace(self, files, pattern, replacement):
        for path in pathlib.Path(self.node.directory).glob(files):
            path.write_bytes(re.sub(pattern, replacement, path.read_bytes(), flags=re.DOTALL))

    def put_in_image(self, offset, byte):
        edit_control(self.node.directory, lambda old: old[:offset] + byte + old[offset + 1:])

    def test_control_file(self):
        self.replace("node.?", CONTROL_MAGIC, b"CARTWHEEL NODE 9\n")
        expect_refusal(self.node, r"file format 9, .* file format \d: start")

    def test_control_image(self):
        self.put_in_image(IMAGE_FORMAT, b"\x63")
        expect_refusal(self.node, r"format 99, .* formats? \d.*: start")

    def test_level(self):
        self.put_in_image(IMAGE_LEVEL, b"\x63")
        expect_refusal(self.node, r"level 99, .* up to \d+: start")

    def test_layout(self):
        self.replace("store/tree.mdb", rb"format.(.\0{6})", b"format\x63\\1")
        expect_refusal(self.node, r"layout 99, .* layout \d+: start")

    def test_records(self):
        self.replace("store/tree.mdb", rb"(format.).(\0{6})", b"\\1\x63\\2")
        expect_refusal(self.node, r"record format 99, .* record format \d+: start")

    def test_log(self):
        last = max(pathlib.Path(self.node.directory).glob("store/log-*"))
        last.write_bytes(b"CTWHLOG9, and a header of another kind")
        expect_refusal(self.node, r"log format 9, .* log format \d: start")


if __name__ == "__main__":
    unittest.main()
