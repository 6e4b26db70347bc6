"""A backup has the ring's search indexes. An import names those that it leaves behind."""

import pathlib
import subprocess
import tempfile
import unittest

from cluster import Cluster
from ctl import ctl_json, run_ctl
from followers import WithOneNode, url_of
from resp_connection import encoded
from search.searching import CREATE, fill, found
from source_writes import source_server


def note(*fields):
    """A note of the module ft_index0, of texts and small numbers."""
    return bytes.fromhex("f7817edfe29dd7b1d018") + b"".join(
        bytes([2, one]) if isinstance(one, int) else bytes([5, len(one) + 1]) + one + b"\0"
        for one in fields) + b"\0"


def rdb(entries):
    return b"REDIS0010" + entries + b"\0\3key\1v\xff" + bytes(8)


SCHEMA = (51, 1, b"title", 1, b"$.title", 1, 0, 0, b"JSON", 1, b"doc:", 0, 1, b"lang", 0, 0, 0)
OF_REDIS = rdb(note(1, 2, b"first", *SCHEMA, b"second", *SCHEMA))
OWN_INDEX = b"\xfa\x0fcartwheel-index\x12\0\1\4\1i\6SCHEMA\1a\3TAG"


class Indexes(WithOneNode):
    def setUp(self):
        super().setUp()
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "dump.rdb")

    def ctl(self, *words, status=0):
        return ctl_json("-p", self.node.port, *words, status=status)

    def load(self, data, status=0):
        self.file.write_bytes(data)
        return self.ctl("import", self.file, status=status)

    def start_on(self, name, data):
        ring = Cluster(1, redis_mode="standalone")
        folder = pathlib.Path(ring.nodes[0].directory)
        folder.mkdir(exist_ok=True)
        (folder / name).write_bytes(data)
        return self.enterContext(ring).nodes[0]

    def test_a_backup_has_them_for_a_restore_and_a_first_load(self):
        self.ours.call("SELECT", 2)
        fill(self.ours, 5)
        self.ours.call("FT.ALIASADD", "a:shop", "books")
        self.ctl("backup", self.file)
        subprocess.run(["redis-check-rdb", self.file], check=True, capture_output=True)
        self.ours.call("FT.DROPINDEX", "books", "DD")
        for choice in (("--match", "book:1"), ("--db", 0)):
            self.assertEqual(self.ctl("restore", self.file, *choice)["indexes"], 0)
        for db, choice in ((2, ()), (3, ("--db", 2, "--into-db", 3))):
            self.assertEqual(self.ctl("restore", self.file, *choice)["indexes"], 1)
            self.ours.call("SELECT", db)
            self.assertEqual(found(self.ours, "@shelf:{odd}"), [1, 3])
            self.assertEqual(self.ours.call("FT.INFO", "a:shop")[1], b"books")
        self.assertIn("Kept 1 search index",
                      run_ctl("-p", self.node.port, "restore", self.file).stdout)
        other = self.start_on("dump.rdb", self.file.read_bytes())
        with other.connect() as client:
            client.call("SELECT", 2)
            self.assertEqual(found(client, "@shelf:{odd}"), [1, 3])
            self.assertEqual(client.call("FT.INFO", "a:shop")[1], b"books")
        self.assertEqual(self.ctl("import", url_of(other), "--scan")["left_indexes"], ["books"])

    def test_only_an_index_that_was_temporary_is_so_after_a_restore(self):
        words = b"i PREFIX 2 key temporary TEMPORARY 999 SCHEMA a TAG".split()
        for form, left in ((2, 1), (3, 0), (4, 0)):
            text = bytes([0, form, len(words)]) + b"".join(bytes([len(w)]) + w for w in words)
            self.ours.call("FLUSHALL")
            self.load(rdb(b"\xfa\x0fcartwheel-index" + bytes([len(text)]) + text))
            self.ours.call("HSET", "temporary", "a", "b")
            self.assertEqual(self.ours.call("FT.SEARCH", "i", "*", "LIMIT", 0, 0), [1])
            self.ours.call("FT.DROPINDEX", "i")
            self.assertEqual(self.ours.call("EXISTS", "temporary"), left)

    def test_a_damaged_index_stops_a_load_before_it_writes(self):
        result = self.load(rdb(b"\0\1a\1v" + OWN_INDEX.replace(b"\4", b"\5")), status=1)
        self.assertIn("search index at offset 14 is damaged", result["error"])
        self.assertEqual(self.ours.call("KEYS", "*"), [])

    def test_the_indexes_of_a_file_of_redis_are_named(self):
        self.assertEqual(self.load(rdb(note(1, 0)))["left_indexes"], [])
        self.assertEqual(self.load(rdb(note(1, 1, 9, b"a later form")))["left_indexes"], [""])
        self.assertEqual(self.load(OF_REDIS)["left_indexes"], ["first", "second"])
        log = encoded("FT._CREATEIFNX", *CREATE[1:]) + encoded("FT._ALIASADDIFNX", "b", "books")
        node = self.start_on("appendonly.aof", OF_REDIS + log)
        for name in ("first", "second", "books"):
            node.await_log(f'left behind the search index "{name}"')

    def test_a_follower_names_a_new_index_and_goes_on(self):
        # Under these names, a Redis without modules sends the commands of RediSearch.
        source = self.enterContext(source_server("--rename-command", "SADD", "FT._CREATEIFNX",
                                                 "--rename-command", "UNLINK", "FT._DROPINDEXIFX"))
        follower = self.follow(self.node, source, "--yes")
        with source.connect() as theirs:
            theirs.pipeline([("FT._CREATEIFNX", *CREATE[1:]), ("SET", "DD", "a document")])
            follower.hear('left behind the search index "books"')
            self.ours.call(*CREATE)  # this is no write that would forbid a new copy
            self.catch_up(source, self.node)
            theirs.call("FT._DROPINDEXIFX", "books", "DD")
        follower.hear("Copied", times=2)
        self.stop(follower)
        self.assertEqual(self.ours.call("KEYS", "*"), [b"marker"])


if __name__ == "__main__":
    unittest.main()
