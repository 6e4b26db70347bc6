"""Today's binary opens the data directories that the binary of each level wrote.

make_directories.py made them. If a test fails, keep the samples and mend the reader: users have
such directories (docs/internals/formats.md)."""

import contextlib
import hashlib
import json
import pathlib
import re
import shlex
import shutil
import unittest

import parted_sites
import samples
from cluster import Cluster, pairs, wait_until
from make_directories import EVALUATED, FLUSHED_DB, LEVEL4_DB, LEVEL5_DB, PASSWORD, RENEWED

# A level gets its directories before it is sealed.
LEVELS = sorted({archive.parent for archive in samples.FORMATS.glob("level*/*.tar.xz")})


def highest_layout(node):
    """Of all pages of the tree, also the free ones."""
    tree = pathlib.Path(node.directory, "store/tree.mdb").read_bytes()
    return max(found[0] for found in re.findall(rb"format(.).\0{6}", tree, re.DOTALL))


def replies(client, commands):
    return {command: samples.plain(client.ask(*shlex.split(command))) for command in commands}


class ReleasedDirectories(unittest.TestCase):
    maxDiff = None
    DOCUMENTS = {
        "JSON.GET doc:1":
            '{"name":"Steel wheels","n":42,"list":["two",2.5,3],"v":[3,4],"inner":{"on":false}}',
        "FT.SEARCH docs wheel SORTBY n NOCONTENT": [2, "doc:2", "doc:1"],
        "FT.SEARCH docs '*=>[KNN 1 @v $p AS d]' RETURN 1 d DIALECT 2 PARAMS 2 p " + "\0" * 8:
            [1, "doc:2", ["d", "5"]],
        "JSON.NUMINCRBY doc:1 $.n 1": "[43]",
        "FT.SEARCH docs '@n:[43 43]' NOCONTENT": [1, "doc:1"],
        "BF.MADD filter a b c d": [0, 0, 0, 1],
        "BF.INFO filter CAPACITY": [8],
    }
    LEVEL3 = {
        "JSON.GET 'paged document' $.span": "[[7,7]]",
        "JSON.GET 'paged document' $.items[699:702]": "[699,{},701]",
        "JSON.ARRAPPEND 'paged document' $.items 0": [1501],
        "BF.MADD 'paged filter' 0 199 late later": [0, 0, 0, 1],
        "XCLAIM released group next 0 1-1 2-1 JUSTID": ["1-1", "2-1"],
        "FT._LIST": ["docs", "shops"],
        r"FT.SEARCH shops 'the @tags:{a\,b} @place:[13.4 52.5 1 km]' NOCONTENT": [1, "shop:1"],
        "FT.SEARCH shops '(@name:wheel) | (@tags:{red})'": [0],
    }
    LEVEL4 = {
        "GET early:resolved": "b+a",
        "GET late:resolved": "b+a",
        "HPEXPIRETIME timed FIELDS 1 text": [32_503_680_000_008],
        "BF.MADD buffered 0 2999 3099 later": [0, 0, 0, 1],
        "FT.SEARCH early haus NOCONTENT": [2, "book:2", "book:1"],
        "FT.SEARCH late ismissing(@shelf) NOCONTENT": [1, "book:1"],
        """FT.SEARCH books '@shelf:{""}' NOCONTENT""": [1, "book:2"],
        "FT.SEARCH books '*=>[KNN 1 @v $p AS d]' RETURN 1 d DIALECT 2 PARAMS 2 p " + "\0" * 4:
            [1, "book:1", ["d", "5"]],
        f"EVALSHA {hashlib.sha1(EVALUATED.encode()).hexdigest()} 0": "of EVAL",
    }
    LEVEL5 = {
        "MGET renewed 'renewed in the log' persisted forgotten": [RENEWED] * 3 + [None],
        "PEXPIRETIME renewed": 32_503_680_000_010,
        "PEXPIRETIME 'renewed in the log'": 32_503_680_000_010,
        "PEXPIRETIME persisted": -1,
        "FT.SEARCH visits wheel NOCONTENT": [1, "visit:1"],
    }
    CONFLICTS = [b"early:long", b"early:resolved", b"late:long", b"late:resolved", b"late:small"]

    @contextlib.contextmanager
    def opened(self, level, engine, end):
        """Yields a ring of one node on the sample, and what that node answered before its end."""
        answers = json.loads((level / f"{engine}-{end}.json").read_text(encoding="ascii"))
        ring = Cluster(1, engine=engine)
        samples.unpack(level / f"{engine}-{end}.tar.xz", ring.nodes[0].directory)
        with ring:
            self.assertEqual(ring.nodes[0].id(), answers["id"])
            yield ring, answers

    def check_token_and_dumps(self, call, answers):
        call("DYN.PUT", "siblings", answers["token"], "book and lamp")
        self.assertEqual(samples.plain(call("DYN.GET", "siblings")[1:]), [["book and lamp"]])
        self.assertTrue(answers["dumps"])
        for key, dump in answers["dumps"].items():
            call("RESTORE", "restored " + key, 0, bytes.fromhex(dump))
            self.assertEqual(samples.describe(call, "restored " + key), answers["keys"]["0 " + key])

    def check_work_goes_on(self, call, answers):
        self.assertEqual(call("EVALSHA", answers["script"], 1, "k", "a"), [b"k", b"a"])
        self.assertEqual(call("FCALL", "echo", 0, "a"), b"a")
        self.assertEqual(call("INCR", "counter"), 43)
        self.assertEqual(call("PFCOUNT", "sparse"), 3)
        self.assertEqual(call("HSET", "open", "field 7", "again", "field 100", "back"), 1)
        self.assertEqual(call("XREADGROUP", "GROUP", "group", "reader", "STREAMS", "stream", ">"),
                         [[b"stream", [[b"3-1", [b"n", b"3"]]]]])

    def check_users(self, node, answers):
        with node.connect() as connection:
            self.assertEqual(samples.read_users(connection.call), answers["level1"]["users"])
            self.assertEqual(connection.call("AUTH", "reader", PASSWORD), "OK")
            self.assertRegex(str(connection.ask("DEL", "paged set")), "^NOPERM")

    def check_level1(self, node, answers):
        self.check_users(node, answers)
        with node.connect() as connection:
            call = connection.call
            self.assertEqual(samples.read_level1(call), answers["level1"])
            self.assertEqual(call("ZRANK", "paged zset", "an element with the number 0700"), 1499)
            self.assertEqual(call("LINDEX", "paged list", 400), b"inserted")
            self.assertEqual(call("HSET", "paged hash", "new", "again", "newer", "v"), 1)
            self.assertEqual(call("APPEND", "chunked", "!"), 101_601)
            self.assertEqual(call("GETRANGE", "chunked", 49_999, 50_007), b"9spliced7")

    def check_level2(self, call, answers):
        self.assertEqual(samples.read_level2(call), answers["level2"])
        self.assertEqual(call("DYN.IMPORT", "NOTES", "sample"), [b"offset", b"2"])
        self.assertEqual(call("APPEND", "compressed", "!"), 1201)
        self.assertEqual(call("INCR", "reset"), 102)
        call("SELECT", 3)
        self.assertIsNone(call("SET", "lock", "yours", "NX"))
        self.assertEqual(call("LPOP", "list"), b"a")

    def check_level3(self, client, answers):
        self.assertEqual(samples.read_level3(client.call), answers["level3"])
        for db in (5, 3, 0):
            client.call("SELECT", db)
            self.assertEqual(replies(client, self.DOCUMENTS), self.DOCUMENTS, db)
        self.assertEqual(replies(client, self.LEVEL3), self.LEVEL3)

    def check_level4(self, node, answers):
        with node.connect() as client:
            self.assertEqual(samples.read_level4(client.call), answers["level4"])
            client.call("AUTH", "bound", "any")
            self.assertRegex(str(client.ask("GET", "string")), "^NOPERM .* database")
            client.call("SELECT", LEVEL4_DB)
            self.assertEqual(replies(client, self.LEVEL4), self.LEVEL4)
            self.assertEqual(sorted(client.call("DYN.CONFLICTS", 0, "COUNT", 100)[1]),
                             self.CONFLICTS)

    def check_level5(self, node):
        with node.connect() as client:
            client.call("SELECT", FLUSHED_DB)
            self.assertEqual(client.call("KEYS", "*"), [b"after the flush"])
            client.call("SELECT", LEVEL5_DB)
            self.assertEqual(replies(client, self.LEVEL5), self.LEVEL5)
            client.call("FT.DROPINDEX", "visits")
            wait_until(lambda: client.call("EXISTS", "visit:1") == 0, "the index was temporary")

    def check_lmdb(self, end):
        for level in LEVELS:
            with self.subTest(level.name), self.opened(level, "lmdb", end) as (ring, answers):
                node = ring.nodes[0]
                log = node.await_log(", data in ")  # this line follows the replay
                self.assertEqual("writes from the log" in log, end == "killed", log)
                with node.connect() as connection:
                    self.assertEqual(samples.read_keys(connection.call), answers["keys"])
                    self.check_token_and_dumps(connection.call, answers)
                    self.check_work_goes_on(connection.call, answers)
                    if level.name != "level0":
                        self.check_level1(node, answers)
                    if "level2" in answers:
                        self.check_level2(connection.call, answers)
                    if "level3" in answers:
                        self.check_level3(connection, answers)
                    if "level4" in answers:
                        self.check_level4(node, answers)
                    if level in LEVELS[5:]:
                        self.check_level5(node)
                    written = samples.read_keys(connection.call)
                node.kill()
                node.start()
                ring.wait_ready()
                with node.connect() as connection:
                    self.assertEqual(samples.read_keys(connection.call), written)

    def check_memory(self, end):
        for level in LEVELS:
            with self.subTest(level.name), self.opened(level, "memory", end) as (ring, answers):
                with ring.nodes[0].connect() as connection:
                    self.assertEqual(samples.read_keys(connection.call), {})
                    self.check_token_and_dumps(connection.call, answers)
                    if "level2" in answers:
                        self.assertEqual(samples.read_level2(connection.call), answers["level2"])
                    if "level3" in answers:
                        self.assertEqual(samples.read_level3(connection.call), answers["level3"])
                    if "level4" in answers:
                        self.assertEqual(samples.read_level4(connection.call), answers["level4"])
                if level.name != "level0":
                    self.check_users(ring.nodes[0], answers)

    def test_the_released_levels_have_samples(self):
        self.assertEqual([level.name for level in LEVELS[:5]],
                         ["level0", "level1", "level2", "level3", "level4"])

    def test_each_level_rises_to_the_highest_and_keeps_every_key(self):
        for level in LEVELS:
            with self.subTest(level.name), self.opened(level, "lmdb", "killed") as (ring, answers):
                node = ring.nodes[0]
                self.assertEqual(node.status("level"), max(4, int(level.name[len("level"):])))
                with node.connect() as connection:
                    self.assertEqual(connection.call("DYN.UPGRADE"), "OK")
                    highest = pairs(connection.call("DYN.NODES")[0])["highest-level"]
                node.kill()
                node.start()
                ring.wait_ready()
                self.assertEqual(node.status("level"), highest)
                with node.connect() as connection:
                    self.assertEqual(samples.read_keys(connection.call), answers["keys"])

    def test_a_stopped_lmdb_node_has_every_key(self):
        self.check_lmdb("stopped")

    def test_a_killed_lmdb_node_replays_its_log_and_has_every_key(self):
        self.check_lmdb("killed")

    def test_the_tree_gets_a_layout_that_level_0_refuses(self):
        with self.opened(LEVELS[0], "lmdb", "killed") as (ring, _):
            ring.nodes[0].kill()
            self.assertEqual(highest_layout(ring.nodes[0]), 4)

    def test_a_stopped_memory_node_keeps_its_identity_and_its_ring(self):
        self.check_memory("stopped")

    def test_a_killed_memory_node_keeps_its_identity_and_its_ring(self):
        self.check_memory("killed")


class PartedSites(unittest.TestCase):
    MERGED = {
        "GET deleted": None,
        "GET extended": "v",
        "PEXPIRETIME extended": parted_sites.EXPIRY_MS,
        "GET reset": "102",
        "GET counter": "111",
        "SMEMBERS set": ["new"],
        "XRANGE stream - +": [["1-1", ["by", "both"]], ["2-1", ["by", "b"]], ["3-1", ["by", "a"]]],
    }
    MERGED_AT_LEVEL3 = {
        "HGET removed n": "2",
        "ZSCORE ranks a": "2",
        "SMEMBERS renewed": ["new"],
        "PEXPIRETIME renewed": -1,
        "JSON.GET doc": '{"n":111,"list":[1,2]}',
        "TYPE rootless": "none",
        "BF.MEXISTS filter both a b c": [1, 1, 1, 0],
        "BF.CARD filter": 3,
        "FT.SEARCH docs * RETURN 1 n": [1, "doc", ["n", "111"]],
    }
    BACKED_UP = {
        "JSON.GET doc": '{"n":1,"gone":0,"list":[1]}',
        "BF.MEXISTS filter both a": [1, 0],
        "FT.SEARCH docs '@n:[1 1]' NOCONTENT": [1, "doc"],
    }

    def check_node(self, node, level):
        merged = self.MERGED | (self.MERGED_AT_LEVEL3 if level in LEVELS[3:] else {})
        with node.connect() as client:
            wait_until(lambda: replies(client, merged) == merged,
                       lambda: f"the sites merge: {replies(client, merged)}")
            client.call("SELECT", parted_sites.STRICT_DB)
            self.assertIsNone(client.call("SET", "lock", "yours", "NX"))
            self.assertEqual(client.call("LRANGE", "jobs", 0, -1), [b"2", b"3", b"4"])
            if level in LEVELS[3:]:
                self.assertEqual(client.call("GET", "published"), b"2")
                client.call("SELECT", parted_sites.SPREAD_DB)
                self.assertEqual(client.call("GET", "spread"), b"v")
                self.assertEqual(samples.read_level3(client.call), {
                    "placement": "arcs", "spread": [0, 2], "copies": {"a": 3, "b": 3, "c": 1}})

    def check_backup(self, file):
        ring = Cluster(1)
        pathlib.Path(ring.nodes[0].directory).mkdir()
        shutil.copy(file, ring.nodes[0].directory)
        with ring, ring.nodes[0].connect() as client:
            self.assertEqual(replies(client, self.BACKED_UP), self.BACKED_UP)

    def test_they_merge_and_the_strict_database_moves_whole(self):
        for level in LEVELS[2:]:
            archive = level / parted_sites.ARCHIVE
            with self.subTest(level.name), parted_sites.unpacked(archive) as ring:
                for node in ring.nodes:
                    self.check_node(node, level)
                parted_sites.send(ring.nodes[3], 0, f"DYN.SITES HOME {parted_sites.STRICT_DB} b")
                parted_sites.kill(ring.nodes[:3])
                self.check_node(ring.nodes[3], level)
                if level in LEVELS[3:]:
                    self.check_backup(pathlib.Path(ring.directory, parted_sites.BACKUP))

    def test_the_small_site_still_knows_that_it_has_lost_its_data(self):
        for level in LEVELS[3:]:
            ring = parted_sites.unpacked(level / parted_sites.ARCHIVE)
            self.addCleanup(shutil.rmtree, ring.directory)
            self.addCleanup(ring.nodes[-1].kill)
            parted_sites.start_emptied(ring.nodes[-1])


if __name__ == "__main__":
    unittest.main()
