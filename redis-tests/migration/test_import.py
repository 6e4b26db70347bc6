"""cartwheelctl copies files and servers into a ring, compares them, and restores backups."""

import pathlib
import shutil
import tempfile
import time
import unittest

from cluster import Cluster
from ctl import ctl_json
from source_writes import FAR, LIBRARY, SHORT_MS, Writer, contents, differences, source_server


class WithASource(unittest.TestCase):
    """The ring has three nodes, and is empty at the start of each test."""

    @classmethod
    def setUpClass(cls):
        cls.source = cls.enterClassContext(source_server())
        with Writer(cls.source) as writer:
            writer.stop.set()
            writer.thread.join()
            writer.write(1000)
        with cls.source.connect() as client:
            client.call("RPUSH", "long", *range(40_000))  # it goes in parts
            client.call("PEXPIREAT", "long", FAR)
            client.call("FUNCTION", "LOAD", LIBRARY)
            client.call("ACL", "SETUSER", "renter", "on", ">word", "~*", "+@all", "-psync", "-sync")
            time.sleep(SHORT_MS / 1000)
            cls.expected = contents(cls.source)
            client.call("SAVE")
        cls.rdb = pathlib.Path(cls.source.directory, "dump.rdb")
        cls.url = f"redis://127.0.0.1:{cls.source.port}"
        cls.node = cls.enterClassContext(Cluster(3)).nodes[0]

    def setUp(self):
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "file.rdb")
        self.ring = self.enterContext(self.node.connect())
        self.ring.call("FLUSHALL")
        self.ring.call("FUNCTION", "FLUSH")

    def ctl(self, *words, status=0):
        return ctl_json("-p", self.node.port, *words, status=status)

    def assert_whole(self):
        self.assertEqual(differences(self.expected, contents(self.node)), [])
        self.assertEqual(self.ring.call("FCALL", "answer", 0), 42)

    def test_a_file_leaves_keys_that_exist_unless_it_may_replace(self):
        self.ring.call("MSET", "long", "mine", "bits", "mine")
        result = self.ctl("import", self.rdb)
        self.assertEqual((result["keys"], result["kept"]), (len(self.expected) - 2, 2))
        self.assertIn("database 0 of the ring is spread", result["warnings"][0])
        self.assertEqual(self.ring.call("MGET", "long", "bits"), [b"mine", b"mine"])
        self.ctl("import", self.rdb, "--replace")
        self.assert_whole()

    def test_a_refused_file_writes_nothing(self):
        good = self.rdb.read_bytes()
        huge = b"\0\3big\x81" + (1 << 60).to_bytes(8, "big")
        module = b"\7\3doc\x81" + bytes.fromhex("45e25238df912c00")
        for data, cause in [
                (good[:len(good) // 2], r"cut short.*at offset \d+"),
                (good[:-1] + bytes([good[-1] ^ 1]), "the checksum is wrong"),
                (good[:-9] + huge, 'cut short.*key "big"'),
                (good[:-9] + module, 'module ReJSON-RL.*key "doc"'),
                (good[:-9] + b"\x63\3new", 'type 99 .*key "new"'),
                (good[:-9] + b"\xfe\x14\0\1k\1v\xff" + bytes(8), "database 20"),
                (b"REDIS0099" + good[9:], "version 99"),
                (good + b"*1\r\n$4\r\nPING\r\n", "append-only"),
                (b"", "no RDB file")]:
            with self.subTest(cause):
                self.file.write_bytes(data)
                self.assertRegex(self.ctl("import", self.file, status=1)["error"], cause)
        self.assertIn("no regular file", self.ctl("import", self.file.parent, status=1)["error"])
        self.assertIn("--follow", self.ctl("import", self.rdb, "--follow", status=1)["error"])
        self.assertEqual(contents(self.node), {})

    def test_a_server_by_its_snapshot_and_what_verify_finds(self):
        result = self.ctl("import", self.url, "--verify")
        self.assertEqual((result["method"], result["different"]), ("psync", 0))
        self.assert_whole()
        self.ring.pipeline([("LSET", "long", 777, "x"), ("DEL", "bits"), ("SET", "extra", "x"),
                            ("PEXPIREAT", "count:1", FAR)])
        found = self.ctl("import", self.url, "--verify-only", status=1)["differences"]
        self.assertEqual(sorted(found), ['key "bits" of database 0 is missing in the ring',
                                         'key "count:1" of database 0 has another expiry',
                                         'key "extra" of database 0 is only in the ring',
                                         'key "long" of database 0 has another value'])

    def test_a_server_that_forbids_psync(self):
        url = self.url.replace("//", "//renter:word@")
        self.assertIn("Without --follow", self.ctl("import", url, "--follow", status=1)["error"])
        self.assertEqual(self.ctl("import", url, "--verify")["method"], "scan")
        self.assert_whole()

    def test_one_database_into_another(self):
        result = self.ctl("import", self.url, "--db", 0, "--into-db", 5, "--verify")
        self.assertEqual(result["warnings"], [])
        moved = {(5, key): value for (db, key), value in self.expected.items() if db == 0}
        self.assertEqual(differences(moved, contents(self.node)), [])

    def test_a_restore_undoes_a_flush_and_a_del_and_keeps_siblings(self):
        self.ctl("import", self.rdb)
        for value in "ab":
            self.ring.call("DYN.PUT", "twins", "", value)
        self.ring.call("HSETEX", "fields", "PXAT", FAR, "FIELDS", 1, "field", "value")
        before = contents(self.node)
        self.ctl("backup", self.file)
        self.ring.call("DEL", "count:1", "long")
        result = self.ctl("restore", self.file, "--match", "count:*", "--db", 0)
        self.assertEqual((result["keys"], result["kept"], result["warnings"]), (1, 11, []))
        self.assertEqual(self.ring.call("EXISTS", "count:1", "long"), 1)
        self.ring.call("FLUSHALL")
        self.ctl("restore", self.file)
        with Cluster(1) as restored, Cluster(1) as started:
            ctl_json("-p", restored.nodes[0].port, "restore", self.file)
            started.nodes[0].stop()
            shutil.rmtree(started.nodes[0].directory)
            pathlib.Path(started.nodes[0].directory).mkdir()
            shutil.copy(self.file, pathlib.Path(started.nodes[0].directory, "dump.rdb"))
            started.start()
            for node in (self.node, restored.nodes[0], started.nodes[0]):
                self.assertEqual(differences(before, contents(node)), [])
                with node.connect() as client:
                    self.assertEqual(sorted(client.call("DYN.GET", "twins")[1]), [b"a", b"b"])


if __name__ == "__main__":
    unittest.main()
