"""With the memory engine and `save` lines, a ring of one keeps its keys as Redis does."""

import os
import unittest

from cluster import BULK_TIMEOUT, PATIENT_SECONDS, Cluster, ReplyError, wait_until
from configured import Configured
from source_writes import FAR, LIBRARY

SAVING = ("maxmemory 200mb\nmaxmemory-policy volatile-lru\nsave 3600 1\nsave 1800 100\n"
          f"replica-timeout {BULK_TIMEOUT}\n")
SLOW_WRITE = "for i = 1, 3e7 do end return redis.call('SET', KEYS[1], 1)"


class RingOfOne(Configured):
    def end(self, client, *words):
        client.send("SHUTDOWN", *words)
        self.assertTrue(client.closed_by_server())
        self.assertEqual(self.process.wait(PATIENT_SECONDS), 0)

    def crash_and_start(self, text):
        self.process.kill()
        self.process.wait()
        return self.start(text)

    def test_each_stop_saves_unless_it_is_told_not_to(self):
        client = self.start(SAVING)
        client.pipeline([("SET", "job", 1, "PXAT", FAR), ("FUNCTION", "LOAD", LIBRARY)])
        client.call("RPUSH", "long", *range(40_000))
        self.process.terminate()
        self.assertEqual(self.process.wait(PATIENT_SECONDS), 0)
        client = self.start(SAVING)
        self.assertEqual(client.call("INCR", "job"), 2)
        self.end(client)
        client = self.start(SAVING)
        self.assertEqual(client.call("INCR", "job"), 3)
        self.end(client, "NOSAVE")
        client = self.start(SAVING)
        self.assertIn(b"rdb_changes_since_last_save:0", client.call("INFO", "persistence"))
        self.assertEqual(client.pipeline([("GET", "job"), ("PEXPIRETIME", "job"), ("LLEN", "long"),
                                          ("TTL", "long"), ("FCALL", "answer", 0)]),
                         [b"2", FAR, 40_000, -1, 42])

    def test_a_stop_saves_every_write_that_it_has_acknowledged(self):
        client = self.start(SAVING)
        client.call("RPUSH", "long", *range(100_000))
        count = client.call("INCR", "count")
        self.process.terminate()
        with self.assertRaises(ConnectionError):
            while True:
                count = client.call("INCR", "count")
        self.assertEqual(self.process.wait(PATIENT_SECONDS), 0)
        self.assertEqual(int(self.start(SAVING).call("GET", "count")), count)

    def test_a_script_that_outlasts_the_save_is_not_acknowledged(self):
        client = self.start(SAVING)
        client.send("EVAL", SLOW_WRITE, 1, "late")
        other = self.connect()
        wait_until(lambda: b"cmd=eval" in other.call("CLIENT", "LIST"), "the script runs")
        self.process.terminate()
        is_acknowledged = not client.closed_by_server()
        self.assertEqual(self.process.wait(PATIENT_SECONDS), 0)
        self.assertGreaterEqual(self.start(SAVING).call("EXISTS", "late"), is_acknowledged)

    def test_a_save_point_and_a_flush_outlast_a_crash(self):
        client = self.start(SAVING)
        client.call("CONFIG", "SET", "save", "1 2")
        client.call("MSET", "a", os.urandom(2000), "b", 2)
        self.await_log("saved 2 keys")
        client = self.crash_and_start(SAVING)
        self.assertEqual(client.call("DBSIZE"), 2)
        saved = (self.data / "dump.rdb").read_bytes()
        client.call("FLUSHALL")
        self.await_log("saved 0 keys")
        self.assertEqual((self.data / "dump.rdb.previous").read_bytes(), saved)
        self.assertEqual(self.crash_and_start(SAVING).call("DBSIZE"), 0)

    def test_a_node_that_cannot_save_serves_on(self):
        client = self.start(SAVING)
        client.call("SET", "job", 1)
        (self.data / "dump.rdb.partial").mkdir()
        self.process.terminate()
        self.await_log("does not stop")
        self.assertIn("Errors trying to SHUTDOWN", str(self.connect().ask("SHUTDOWN")))
        self.assertEqual(client.call("INCR", "job"), 2)
        self.end(client, "FORCE")

    def test_a_damaged_snapshot_ends_the_start_and_stays(self):
        client = self.start(SAVING)
        client.call("SET", "job", 1)
        self.end(client)
        damaged = (self.data / "dump.rdb").read_bytes()[:-3]
        (self.data / "dump.rdb").write_bytes(damaged)
        self.assertIn("cut short", self.refusal(SAVING))
        self.assertEqual((self.data / "dump.rdb").read_bytes(), damaged)
        (self.data / "dump.rdb").unlink()
        self.assertEqual(self.start(SAVING).call("DBSIZE"), 0)

    def test_the_snapshot_of_a_full_node_loads(self):
        text = "engine memory\nmaxmemory 16mb\nsave 3600 1"
        client = self.start(text)
        keys = 0
        while not isinstance(client.ask("SET", keys, os.urandom(10_000)), ReplyError):
            keys += 1
        self.end(client)
        client = self.start(text)
        self.assertEqual(client.call("DBSIZE"), keys)
        replies = [client.ask("SET", f"more:{i}", bytes(10_000)) for i in range(keys)]
        self.assertIn("OOM", str(replies[-1]))

    def test_without_save_points_a_cache_starts_empty_and_save_keeps_the_old_file(self):
        text = SAVING + 'save ""'
        client = self.start(text)
        client.pipeline([("SET", "job", os.urandom(2000)), ("SAVE",)])
        self.end(client)
        self.assertEqual(self.start(text).pipeline([("DBSIZE",), ("SAVE",)]), [0, "OK"])
        self.assertGreater((self.data / "dump.rdb.previous").stat().st_size, 2000)
        self.await_log("stays as ./data/dump.rdb.previous")

    def test_config_shows_and_rewrites_the_points(self):
        client = self.start(SAVING)
        self.assertEqual(client.call("CONFIG", "GET", "save")[1], b"3600 1 1800 100")
        client.call("CONFIG", "REWRITE")
        self.assertTrue((self.folder / "redis.conf").read_text().startswith(SAVING))
        self.assertIn("pairs of seconds", str(client.ask("CONFIG", "SET", "save", "60")))
        client.pipeline([("CONFIG", "SET", "save", "900 5"), ("CONFIG", "REWRITE")])
        client = self.crash_and_start((self.folder / "redis.conf").read_text())
        self.assertEqual(client.call("CONFIG", "GET", "save")[1], b"900 5")

    def test_a_wrong_line_gets_a_warning(self):
        self.start("engine memory\nsave 60")
        self.assertRegex(self.await_log("saves nothing"),
                         "redis.conf:2: option 'save'.*saves nothing")

    def test_lmdb_ignores_even_a_wrong_line(self):
        client = self.start("save 1 0\nsave 60")
        self.assertEqual(client.call("CONFIG", "GET", "save")[1], b"")
        self.assertIn("memory engine", str(client.ask("CONFIG", "SET", "save", "1 1")))
        self.end(client, "SAVE")
        self.assertFalse((self.data / "dump.rdb").exists())


class LargerRing(unittest.TestCase):
    def test_it_warns_and_loads_no_old_snapshot(self):
        with Cluster(2, engine="memory", save="3600 1", loglevel="warning") as ring:
            for node in ring.nodes:
                wait_until(lambda: "keys end when all nodes stop" in node.log(), node.log)
            node = ring.nodes[0]
            with node.connect() as client:
                client.pipeline([("SET", "old", 1), ("SAVE",), ("DEL", "old")])
            self.assertEqual(node.stop(), 0)
            node.start()
            ring.wait_ready()
            with node.connect() as client:
                self.assertIsNone(client.call("GET", "old"))


if __name__ == "__main__":
    unittest.main()
