"""The compact hashes of Redis 8.10 and the compressed files of Valkey 9.2, on each way into a ring.
Debian has neither server, so the bytes are made here."""

import ctypes
import subprocess
import unittest

from cluster import Cluster, encoded
from configured import Configured
from ctl import CTL, ctl_json
from followers import WithFollowers
from source_writes import source_server
from test_modules import file_with

HASH = [b"age", b"41", b"name", b"Ada"]
NAMES, VALUES = b"\2\3age\4name", b"\xc0\x29\3Ada"
COMPACT = b"REDIS0015\xf2\0" + NAMES + b"\xfe\0\x20\4user\0" + VALUES + b"\xff" + bytes(8)
# As Redis logs a HIMPORT SET: without a checksum.
DUMP = b"\x1f\1" + NAMES + VALUES + b"\x0f\0" + bytes(8)
KEYS = 30_000
PLAIN = (b"VALKEY081\xfe\0" + b"".join(b"\0\7%07d\5value" % i for i in range(KEYS)) + b"\xff" +
         bytes(8))


def with_lz4(rdb):
    """Linked blocks and a checksum of the content, as Valkey writes them."""
    library = ctypes.CDLL("liblz4.so.1")
    room = ctypes.create_string_buffer(2 * len(rdb))
    preferences = (ctypes.c_uint * 14)(0, 0, 1)
    size = library.LZ4F_compressFrame(room, ctypes.c_size_t(len(room)), rdb,
                                      ctypes.c_size_t(len(rdb)), preferences)
    return b"VCS\1\1\0\1" + room.raw[:size]


COMPRESSED = with_lz4(PLAIN)


class Imports(WithFollowers):
    def setUp(self):
        self.node = self.enterContext(Cluster(1, redis_mode="standalone")).nodes[0]
        self.ring = self.enterContext(self.node.connect())

    def load(self, data, status=0):
        return ctl_json("-p", self.node.port, "import", file_with(self, data), status=status)

    def test_a_compact_hash_comes_in_a_file_or_a_dump(self):
        self.load(COMPACT)
        self.ring.call("RESTORE", "restored", 0, DUMP)
        for key in ("user", "restored"):
            self.assertEqual(self.ring.call("HGETALL", key), HASH)

    def test_a_compressed_file_comes_through_a_pipe(self):
        subprocess.run([CTL, "-p", str(self.node.port), "import", "-"], input=COMPRESSED,
                       capture_output=True, check=True)
        self.assertEqual(self.ring.call("DBSIZE"), KEYS)

    def test_a_damaged_compressed_file_writes_nothing(self):
        for data, why in ((COMPRESSED[:-1] + bytes([COMPRESSED[-1] ^ 1]), "LZ4 frame is damaged"),
                          (COMPRESSED[:-9], "cut short"), (COMPRESSED + b"x", "more bytes follow")):
            self.assertIn(why, self.load(data, status=1)["error"])
        self.assertEqual(self.ring.call("DBSIZE"), 0)
        self.assertEqual(self.load(COMPRESSED)["keys"], KEYS)

    def test_a_follower_fetches_a_compact_hash(self):
        # This source answers a DUMP with the key's text.
        source = self.enterContext(source_server("--rename-command", "DUMP", "",
                                                 "--rename-command", "GET", "DUMP",
                                                 "--rename-command", "APPEND", "HIMPORTED"))
        follower = self.follow(self.node, source)
        with source.connect() as theirs:
            theirs.call("HIMPORTED", "user", DUMP)
        self.stop(follower)
        self.assertEqual(self.ring.call("HGETALL", "user"), HASH)


class FirstLoads(Configured):
    def start_on(self, base, *commands):
        folder = self.data / "appendonlydir"
        folder.mkdir(parents=True)
        (folder / "appendonly.aof.manifest").write_text(
            "file base.rdb seq 1 type b\nfile 1.aof seq 1 type i\n")
        (folder / "base.rdb").write_bytes(base)
        (folder / "1.aof").write_bytes(b"".join(encoded(*words) for words in commands))
        return self.start("hash-min-template-entries 2\nrdbcompression lz4\n")

    def test_compact_hashes_in_the_base_and_in_the_log(self):
        client = self.start_on(COMPACT, ("RESTORE", "logged", 0, DUMP, "REPLACE"))
        for key in ("user", "logged"):
            self.assertEqual(client.call("HGETALL", key), HASH)

    def test_a_compressed_base(self):
        client = self.start_on(COMPRESSED, ("DEL", "0000000"))
        self.assertEqual(client.call("DBSIZE"), KEYS - 1)


if __name__ == "__main__":
    unittest.main()
