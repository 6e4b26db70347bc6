"""JSON documents and Bloom filters come from Redis's files and streams, and go back."""

import os
import pathlib
import struct
import tempfile
import unittest

from cluster import PATIENT_SECONDS, Cluster
from ctl import ctl_json, run_ctl
from followers import WithFollowers, url_of
from source_writes import FAR, source_server

TEXT = '{"b":[1,3.0,null],"a":"é"}'.encode()
CBOR = bytes.fromhex("a261628301f94200f6616162c3a9")
# RedisBloom's id, one item, and one layer of 64 bits with 8 hashes. All its bits are set.
FILTER = (bytes.fromhex("813016e5a289bef804") + b"\2\1\2\1\2\5\2\2" +
          b"\2\5\4" + struct.pack("<d", 0.005) + b"\2\x08\4" + struct.pack("<d", 11.0) +
          b"\2\x40\x40\2\0\5\x08" + b"\xff" * 8 + b"\2\1\0")


def document(data, version=3):
    return bytes.fromhex("8145e25238df912c") + bytes([version, 5, len(data)]) + data + b"\0"


def rdb(**values):
    entries = (bytes([7, len(key)]) + key.encode() + value for key, value in values.items())
    return b"REDIS0012\0\5plain\1v" + b"".join(entries) + b"\xff" + bytes(8)


FILE = rdb(text=document(TEXT), cbor=document(CBOR, 4), filter=FILTER)


def dump_of(value):
    data, crc = b"\7" + value + b"\x0a\0", 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95ac9329ac4bc9b5 if crc & 1 else 0)
    return data + crc.to_bytes(8, "little")


def file_with(test, data):
    file = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory()), "file.rdb")
    file.write_bytes(data)
    return file


class Modules(WithFollowers):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(1, redis_mode="standalone")).nodes[0]

    def setUp(self):
        self.ring = self.enterContext(self.node.connect(PATIENT_SECONDS))
        self.ring.call("FLUSHALL")

    def ctl(self, *words, status=0):
        return ctl_json("-p", self.node.port, *words, status=status)

    def assert_has_the_file(self, ring):
        self.assertEqual([ring.call("JSON.GET", key) for key in ("text", "cbor")], [TEXT, TEXT])
        self.assertEqual(ring.call("DUMP", "cbor"), dump_of(document(TEXT)))
        self.assertEqual(ring.call("DUMP", "filter"), dump_of(FILTER))

    @unittest.skipIf(os.environ.get("CARTWHEEL_SANITIZE"), "a sanitizer holds freed memory")
    def test_a_backup_does_not_hold_an_empty_filter_in_memory(self):
        def peak_kb():
            status = pathlib.Path(f"/proc/{self.node.process.pid}/status").read_text()
            return int(status.split("VmHWM:")[1].split()[0])
        self.ring.call("BF.RESERVE", "empty", 0.01, 50_000_000)
        before, backup = peak_kb(), file_with(self, b"")
        self.ctl("backup", backup)
        self.assertGreater(backup.stat().st_size, 60e6)
        self.assertLess(peak_kb() - before, 40_000)

    def test_a_file_comes_in_and_goes_out_and_a_large_filter_goes_in_parts(self):
        backup = file_with(self, b"")
        self.assertFalse(self.ctl("backup", backup)["needs_modules"])
        self.assertEqual(self.ctl("import", file_with(self, FILE))["keys"], 4)
        self.ring.call("BF.INSERT", "large", "CAPACITY", 50, "EXPANSION", 32768, "ITEMS",
                       *range(300))
        for key in ("large", "text"):
            self.ring.call("PEXPIREAT", key, FAR)
        large = self.ring.call("DUMP", "large")
        self.assertIn("needs the modules", run_ctl("-p", self.node.port, "backup", backup).stdout)
        self.ring.call("FLUSHALL")
        self.ctl("restore", backup)
        self.assertIn(b"dyn.restore-part:calls=2,", self.ring.call("INFO", "commandstats"))
        self.assert_has_the_file(self.ring)
        self.assertTrue(self.ring.call("DUMP", "large") == large)
        self.assertEqual([self.ring.call("PEXPIRETIME", key) for key in ("large", "text")],
                         [FAR, FAR])

    def test_other_forms_are_refused_by_name_and_can_be_left_out(self):
        for value, name in ((document(TEXT, 5), "ReJSON-RL in version 5"),
                            (document(CBOR[:-1], 4), "CBOR is damaged"),
                            (FILTER.replace(b"\2\5\2\2", b"\2\4\2\2"), "options 4"),
                            (FILTER.replace(b"\x40\x40", b"\x81\1" + bytes(7)), "too large"),
                            (bytes.fromhex("816e5a2899f96dac01") + b"\2\1\0", "Valkey's Bloom")):
            file = file_with(self, rdb(odd=value, filter=FILTER))
            self.assertIn(name, self.ctl("import", file, status=1)["error"])
            self.assertIn(name, str(self.ring.ask("RESTORE", "odd", 0, dump_of(value))))
            result = self.ctl("import", file, "--skip-unknown", "--replace")
            self.assertEqual((result["keys"], result["unknown"]), (2, 1))

    def test_a_damaged_dump_leaves_the_key(self):
        self.ring.call("SET", "key", "old")
        for value in (document(b'{"a":'), document(b'"\xff"'), FILTER[:-5], FILTER + b"\0"):
            self.assertIn("ERR", str(self.ring.ask("RESTORE", "key", 0, dump_of(value), "REPLACE")))
        self.assertEqual(self.ring.call("GET", "key"), b"old")

    def test_a_first_load_then_migrate_and_a_comparison(self):
        log = b""
        for line in (b"BF.RESERVE full 0.01 1 NONSCALING", b"BF.MADD full a b", b"BF.ADD full c",
                     b"JSON.MSET one $ [1] two $ 2", b"JSON.ARRAPPEND one $ 5"):
            log += b"*%d\r\n" % len(line.split())
            log += b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in line.split())
        ring = Cluster(1, redis_mode="standalone")
        folder = pathlib.Path(ring.nodes[0].directory)
        folder.mkdir(exist_ok=True)
        (folder / "appendonly.aof").write_bytes(FILE + log)
        with ring, ring.nodes[0].connect() as other:
            other.call("MIGRATE", "127.0.0.1", self.node.port, "", 0, 60_000, "COPY", "KEYS",
                       *other.call("KEYS", "*"))
            self.assert_has_the_file(self.ring)
            self.assertEqual(self.ring.call("JSON.GET", "one"), b"[1,5]")
            self.assertEqual(self.ring.call("BF.MEXISTS", "full", "a", "b"), [1, 0])
            other.pipeline([("JSON.SET", "one", "$[0]", 2), ("BF.LOADCHUNK", "full", 5, "bits")])
            found = self.ctl("import", url_of(ring.nodes[0]), "--verify-only", status=1)
        self.assertEqual(sorted(found["differences"]),
                         [f'key "{key}" of database 0 has another value'
                          for key in ("full", "one")])

    def test_a_follower_replays_their_commands_and_fetches_a_filter_that_it_lacks(self):
        # Under these names, a Redis without modules sends their commands.
        source = self.enterContext(source_server("--rename-command", "SADD", "BF.ADD",
                                                 "--rename-command", "HSET", "JSON.SET"))
        follower = self.follow(self.node, source, "--yes")
        self.ring.call("BF.RESERVE", "known", 0.01, 10)
        with source.connect() as theirs:
            theirs.pipeline([("JSON.SET", "text", "$", TEXT), ("BF.ADD", "known", "a"),
                             ("BF.ADD", "new", "a")])
        self.stop(follower)
        self.assertEqual(self.ring.call("JSON.GET", "text"), TEXT)
        self.assertEqual(self.ring.call("BF.EXISTS", "known", "a"), 1)
        self.assertEqual(self.ring.call("SMEMBERS", "new"), [b"a"])

    def test_a_follower_fetches_a_key_whose_write_has_no_effect(self):
        # The source's key is a list, so its type shows that it was fetched.
        source = self.enterContext(source_server("--rename-command", "RPUSH", "JSON.SET"))
        follower = self.follow(self.node, source, "--yes")
        with source.connect() as theirs:
            for key, path in (("plain", "$.a.b"), ("deep", "$.x.y"), ("branching", "$.*.c")):
                theirs.pipeline([("JSON.SET", key, "$", '{"a":{"c":0},"b":{}}'),
                                 ("JSON.SET", key, path, 1)])
        self.stop(follower)
        self.assertEqual([self.ring.call("TYPE", key) for key in ("plain", "deep", "branching")],
                         ["ReJSON-RL", "list", "list"])
        self.assertIn("the ring does not apply JSON.SET", follower.said())


if __name__ == "__main__":
    unittest.main()
