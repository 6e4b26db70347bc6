"""`cartwheelctl backup --follow`, `backup --list`, and `restore` of such a folder."""

import datetime
import random
import resource
import shutil
import signal
import stat
import subprocess
import time
import unittest

import reference_redis
from change_tools import WithChanges, edit_large_keys, fill_large_keys
from cluster import wait_until
from ctl import CTL, ctl_json, run_ctl
from source_writes import FAR, contents

LIBRARY = "#!lua name={0}\nredis.register_function('{0}', function(_, all) return all[1] end)"


def bytes_of_steps(folder):
    return sum(path.stat().st_size for path in folder.glob("*.incr.aof"))


class OneNode(WithChanges):
    def setUp(self):
        self.node, = self.ring(replica_timeout=500).nodes
        self.client = self.enterContext(self.node.connect())
        self.folder = self.scratch() / "backup"
        self.client.call("MSET", *range(200))

    def ctl(self, *words, status=0):
        done = run_ctl("-p", self.node.port, *words, status=status)
        return done.stdout + done.stderr

    def test_one_command_undoes_a_flush_with_siblings_and_expiries(self):
        self.client.call("FUNCTION", "LOAD", LIBRARY.format("old"))
        tool = self.back_up(self.node, self.folder)
        long_sibling = b"\r\n#" * 900
        self.client.pipeline([
            ("SET", "session", "x", "PXAT", FAR), ("DEL", 0), ("DYN.PUT", "cart", "", long_sibling),
            ("DYN.PUT", "cart", "", "milk"), ("FUNCTION", "DELETE", "old"),
            ("FUNCTION", "LOAD", LIBRARY.format("new")), ("DYN.RESOLVER", "SET", "r:", "new"),
            ("FT.CREATE", "index", "PREFIX", 1, "doc:", "SCHEMA", "title", "TEXT")])
        before = contents(self.node)
        self.await_step(self.node)
        self.client.pipeline([("FLUSHALL",), ("SET", "afterwards", 1), ("SET", 2, "newer")])
        self.await_step(self.node)
        self.assertRegex(self.ctl("backup", "--list", self.folder),
                         r"covered .*\nflush .* FLUSHALL")
        self.assertIn("kept", self.ctl("restore", self.folder, "--until", "before-flush"))
        self.assert_equal_keys(contents(self.node), before | {
            (0, b"afterwards"): ("string", -1, b"1"), (0, b"2"): ("string", -1, b"newer")})
        self.assertCountEqual(self.client.call("DYN.GET", "cart")[1], [long_sibling, b"milk"])
        self.stop(tool)
        other, = self.ring().nodes
        report = ctl_json("-p", other.port, "restore", self.folder, "--until", "before-flush")
        self.assertEqual([report[one] for one in ("libraries", "resolvers", "indexes")], [1, 1, 1])
        self.assertEqual(stat.S_IMODE(self.folder.stat().st_mode), 0o700)
        self.assertEqual({stat.S_IMODE(one.stat().st_mode) for one in self.folder.iterdir()},
                         {0o600})

    def test_it_gives_the_keys_of_a_moment(self):
        tool = self.back_up(self.node, self.folder)
        self.client.pipeline([("SET", "order:1", "new"), ("SET", "other", 1)])
        moment = self.await_step(self.node)
        self.client.call("SET", "order:1", "paid")
        self.stop(tool)
        zone = datetime.timezone(datetime.timedelta(hours=2))
        written = datetime.datetime.fromtimestamp(moment, zone).isoformat()
        for db, until in (3, moment), (4, written):
            self.ctl("restore", self.folder, "--until", until, "--match", "order:*", "--db", 0,
                     "--into-db", db)
            found = self.client.pipeline([("SELECT", db), ("KEYS", "*"), ("GET", "order:1")])
            self.assertEqual(found, ["OK", [b"order:1"], b"new"])
        for until, why in (("10m", "it begins at"), (int(time.time()) + 60, "it ends at"),
                           ("yesterday", "is no time"), ("2030-01-31T14:05:00", "its zone"),
                           ("before-flush", "has no flush")):
            self.assertIn(why, self.ctl("restore", self.folder, "--until", until, status=1))

    def test_it_goes_on_after_a_kill_of_both_sides_and_a_cut_file(self):
        self.client.call("MSET", *(word for n in range(2000) for word in (f"k{n}", "v" * 100)))
        time.sleep(2.5)  # a scan also takes the last seconds
        self.kill(self.back_up(self.node, self.folder))
        last, = self.folder.glob("*.incr.aof")
        with last.open("ab") as file:
            file.write(b"#TS:1\r\n*1\r\n$5\r\nMULTI\r\n*2\r\n$3\r\nDEL\r\n$9\r\nha")
        self.assertIn("ends within a step", self.ctl("restore", self.folder))
        self.client.pipeline([("DEL", "k1"), ("SET", "k2", "changed")])
        time.sleep(2)
        gap = time.time()
        self.node.kill()
        self.node.start()
        wait_until(self.node.serves)
        tool = self.back_up(self.node, self.folder)
        self.stop(tool)
        self.assertNotIn("snapshot", tool.said())
        self.assertLess(bytes_of_steps(self.folder), 3000)
        self.assertIn("has no step between",
                      self.ctl("restore", self.folder, "--until", gap, status=1))
        self.assert_equal_keys(contents(self.node), self.restored(self.node, self.folder))

    def test_before_flush_finds_each_kind_of_flush(self):
        self.back_up(self.node, self.folder)
        self.client.pipeline([("SELECT", 2), ("DYN.STRICT", 2, "ON")])
        for value, flush in enumerate(([("FLUSHALL",)], [("FLUSHDB",)],
                                       [("FLUSHALL",), ("DYN.LAYOUT", 3, "SPREAD")])):
            self.client.call("SET", "key", value)
            self.await_step(self.node)
            for command in flush:
                self.client.call(*command)
            self.await_step(self.node)
            self.ctl("restore", self.folder, "--until", "before-flush", "--db", 2)
            self.assertEqual(self.client.call("GET", "key"), b"%d" % value)

    def test_edits_outlive_the_fields_of_the_snapshot(self):
        fields = [f"field{number}" for number in range(3000)]
        self.client.call("HSET", "hash", *(word for field in fields for word in (field, 1)))
        self.client.call("HPEXPIRE", "hash", 4000, "FIELDS", len(fields), *fields)
        tool = self.back_up(self.node, self.folder)
        self.client.call("HSET", "hash", "lasting", 2)
        self.stop(tool)
        wait_until(lambda: self.client.call("HLEN", "hash") == 1)
        self.assert_equal_keys(contents(self.node), self.restored(self.node, self.folder))

    def test_damage_hides_only_what_follows_it(self):
        tool = self.back_up(self.node, self.folder)
        self.client.call("SET", "late", "value")
        self.stop(tool)
        last, = self.folder.glob("*.incr.aof")
        last.write_bytes(last.read_bytes().replace(b"late", b"lame"))
        said = self.ctl("restore", self.folder, status=1)
        self.assertIn("is damaged", said)
        self.assertEqual(len(self.restored(self.node, self.folder, *said.split()[-2:])), 100)
        tool = self.back_up(self.node, self.folder)
        self.stop(tool)
        self.assertIn("a new snapshot", tool.said())

    def test_a_full_disk_leaves_the_folder_usable(self):
        self.stop(self.back_up(self.node, self.folder))
        self.client.call("SET", "large", random.randbytes(60_000))

        def limit():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (60_200, 60_200))
        done = subprocess.run([CTL, "-p", str(self.node.port), "backup", "--follow", self.folder],
                              capture_output=True, text=True, preexec_fn=limit, timeout=60)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "cannot write .*incr.aof")
        self.assertNotIn("within a step", self.ctl("backup", "--list", self.folder))
        self.stop(self.back_up(self.node, self.folder))
        self.assert_equal_keys(contents(self.node), self.restored(self.node, self.folder))

    def test_bad_input(self):
        tool = self.back_up(self.node, self.folder)
        foreign = self.scratch()
        (foreign / "appendonly.aof.1.base.rdb").write_text("of a Redis")
        for words, why in ((("backup", "--follow", self.folder), "another `cartwheelctl backup"),
                           (("backup", "--follow", foreign), "has other files"),
                           (("backup", "--follow", foreign / "a/b"), "cannot create"),
                           (("backup", "--follow", foreign, "--keep", "7"), "is no duration"),
                           (("backup", "--follow", foreign, "--force"), "does not go with"),
                           (("backup", "file", "--keep", "1d"), "needs --follow"),
                           (("backup", "--list", foreign), "has no backup"),
                           (("restore", foreign), "has no backup"),
                           (("restore", foreign / "x", "--until", "1m"), "needs the folder")):
            self.assertIn(why, self.ctl(*words, status=1))
        self.stop(tool)
        other, = self.ring().nodes
        self.assertIn("another ring", run_ctl("-p", other.port, "backup", "--follow", self.folder,
                                              status=1).stderr)


class ThreeNodes(WithChanges):
    def test_redis_and_a_restore_have_all_writes_and_edits(self):
        program = reference_redis.require_7_4()
        ring = self.ring(3)
        node, folder, chance = ring.nodes[0], self.scratch() / "backup", random.Random(1)
        client = self.enterContext(node.connect())
        fill_large_keys(client)
        with self.writes(node):
            tool = self.back_up(ring.nodes[1], folder)
            for turn in range(8):
                edit_large_keys(client, chance, 100)
                self.await_step(node)
                if turn == 3:
                    self.kill(tool)
                    tool = self.back_up(ring.nodes[1], folder)
        self.stop(tool)
        steps = b"".join(path.read_bytes() for path in folder.glob("*.incr.aof"))
        for edit in b"HSET", b"SREM", b"ZADD", b"LINSERT", b"XCLAIM", b"SETRANGE":
            self.assertIn(b"\r\n" + edit + b"\r\n", steps)
        wanted = contents(node)
        self.assert_equal_keys(wanted, contents(self.redis_on(folder, program)))
        self.assert_equal_keys(wanted, self.restored(node, folder))
        new = ring.new_node(seeds="", redis_mode="standalone", appendonly="yes")
        shutil.copytree(folder, f"{new.directory}/appendonlydir")
        new.start()
        self.addCleanup(new.stop)
        wait_until(new.serves, new.log)
        self.assert_equal_keys(wanted, contents(new))

    def test_it_begins_a_new_snapshot_and_drops_the_old_one(self):
        node, = self.ring().nodes
        folder = self.scratch() / "backup"
        tool = self.back_up(node, folder, "--keep", "1s")
        with node.connect() as client:
            client.call("MSET", *(word for n in range(50) for word in (n, random.randbytes(10**5))))
            tool.hear("Wrote a snapshot", 2)
            client.call("SET", "last", 1)
        wait_until(lambda: not list(folder.glob("appendonly.aof.1.*")), "the old one is gone")
        self.stop(tool)
        self.assert_equal_keys(contents(node), contents(self.redis_on(folder, "redis-server")))


if __name__ == "__main__":
    unittest.main()
