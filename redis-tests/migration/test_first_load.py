"""A node that makes a new ring beside Redis's files loads them.

The append-only files of the servers in LATER_SERVERS are loaded too."""

import os
import pathlib
import shutil
import signal
import time
import unittest

from cluster import PATIENT_SECONDS, Cluster, RedisServer, ReplyError, encoded, wait_until
from configured import Configured
from source_writes import (FAR, LATER_SERVERS, LIBRARY, SHORT_MS, Writer, contents, differences)

MANY = 300_000


def rdb_of(count):
    """A file without a checksum, with the keys 0000000 and up."""
    return b"REDIS0010\xfe\0%s\xff%s" % (b"".join(b"\0\7%07d\1v" % i for i in range(count)),
                                         bytes(8))


class Loading(Configured):
    def put(self, name, data):
        (self.data / name).parent.mkdir(parents=True, exist_ok=True)
        (self.data / name).write_bytes(data)

    def put_log(self, *commands, tail=b""):
        self.put("appendonlydir/appendonly.aof.manifest", b"file 1.aof seq 1 type i\n")
        self.put("appendonlydir/1.aof", b"".join(encoded(*words) for words in commands) + tail)

    def crash(self):
        self.process.kill()
        self.process.wait()

    def test_a_snapshot_loads_once_and_past_all_guards(self):
        self.put("other.rdb", rdb_of(5))
        conf = ('dbfilename other.rdb\nrename-command restore ""\nrename-command select ""\n'
                "user default on nopass ~* +dbsize +del +info\n")
        client = self.start(conf)
        self.assertEqual(client.call("DEL", "0000001"), 1)
        self.await_log("loaded 5 keys")
        self.crash()
        self.assertEqual(self.start(conf).call("DBSIZE"), 4)
        self.await_log("other.rdb is not loaded")

    def test_a_load_resumes_after_a_kill_and_admits_nobody_meanwhile(self):
        self.put("dump.rdb", rdb_of(MANY))
        mark = self.data / "loading"
        with Cluster(0) as others:
            self.process = self.launch("")
            self.await_log("into the new ring")
            refusal = self.connect().ask("GET", "k")
            self.process.send_signal(signal.SIGSTOP)
            joiner = others.new_node(seeds=f"127.0.0.1:{self.bus_port}")
            joiner.options.pop("cluster_secret")
            others.nodes.append(joiner)
            joiner.start()

            def has_marked():
                """The node gets so little time that no machine could finish the load."""
                self.process.send_signal(signal.SIGCONT)
                time.sleep(0.002)
                self.process.send_signal(signal.SIGSTOP)
                return ("still loading" in joiner.log() and " %" in self.log() and
                        mark.read_text()[:2] not in ("", "0 "))
            wait_until(has_marked, self.log, 3 * PATIENT_SECONDS)
            self.crash()
            self.assertIsInstance(refusal, ReplyError)
            self.assertRegex(str(refusal), "^LOADING ")
            self.assertRegex(self.log(), r"(checking|loading) .*dump.rdb: \d+ %")
            joiner.stop()
            self.assertEqual(self.start("").call("DBSIZE"), MANY)
            self.assertRegex(self.await_log("the load resumes"), "the load resumes at offset [1-9]")
            self.assertFalse(mark.exists())

    def test_a_founder_that_returns_to_another_ring_discards_its_load_and_joins(self):
        self.put("dump.rdb", rdb_of(MANY))
        mark = self.data / "loading"
        self.process = self.launch("")
        self.await_log("into the new ring")

        def has_marked():
            self.process.send_signal(signal.SIGCONT)
            time.sleep(0.002)
            self.process.send_signal(signal.SIGSTOP)
            return mark.read_text()[:2] not in ("", "0 ")
        wait_until(has_marked, self.log, 3 * PATIENT_SECONDS)
        self.crash()
        with Cluster(1) as ring:
            other = ring.nodes[0]
            with other.connect() as client:
                client.call("SET", "theirs", "1")
            self.process = self.launch(f"seeds 127.0.0.1:{other.bus_port}\n"
                                       f"cluster-secret \"{other.options['cluster_secret']}\"")
            wait_until(lambda: other.ready(2), self.log)
            self.await_log("dump.rdb is not loaded")
            wait_until(lambda: self.connect().ask("KEYS", "*") == [b"theirs"], self.log)
            self.await_log("discards what it has loaded")
            self.assertTrue((self.data / "dump.rdb").exists())
            self.process.terminate()
            self.assertEqual(self.process.wait(PATIENT_SECONDS), 0)

    def test_a_joiner_names_cartwheelctl(self):
        self.put("dump.rdb", rdb_of(5))
        with Cluster(1) as ring:
            client = self.start(f"seeds 127.0.0.1:{ring.nodes[0].bus_port}\n"
                                f"cluster-secret \"{ring.nodes[0].options['cluster_secret']}\"")
            self.assertEqual(client.call("DBSIZE"), 0)
        self.assertRegex(self.await_log("dump.rdb is not loaded"),
                         "dump.rdb is not loaded.* joins a ring.*cartwheelctl import")

    def test_a_refused_file_writes_nothing_and_a_good_one_loads_afterwards(self):
        self.put("dump.rdb", rdb_of(1000)[:5000])
        self.assertRegex(self.refusal(""), r"dump.rdb: the file is cut short.*at offset \d+")
        self.put("dump.rdb", rdb_of(3).replace(b"\xfe\0", b"\xfe\x14"))
        self.assertIn("database 20, and `databases` is 16", self.refusal(""))
        self.put("dump.rdb", rdb_of(2))
        self.assertEqual(self.start("").call("DBSIZE"), 2)

    def test_bad_append_only_files_are_refused(self):
        for commands, tail, cause in [
                ([("TOPK.ADD", "k", "$", 1)], b"", "TOPK.ADD, which ends at offset 39"),
                ([("FT._DROPINDEXIFX", "i", "DD")], b"", "deletes the keys of a search index"),
                ([("SWAPDB", 0, 1)], b"", "BGREWRITEAOF"),
                ([("SHUTDOWN",)], b"", "it is no write"),
                ([("SET", "k", "v")], b"*1\r\n#3\r\nDEL\r\n", "damaged after offset 27")]:
            self.put_log(*commands, tail=tail)
            self.assertIn(cause, self.refusal(""))
        self.put("appendonlydir/appendonly.aof.manifest", b"file ../lock seq 1 type i\n")
        self.assertIn("line 1 is damaged", self.refusal(""))
        shutil.rmtree(self.data / "appendonlydir")
        self.assertEqual(self.start("").call("DBSIZE"), 0)

    def test_commands_that_broke_off_begin_anew_and_a_torn_end_is_left_out(self):
        self.put_log(("INCR", "n"), ("RPUSH", "n", "x"))
        self.assertRegex(self.refusal(""), r"RPUSH, which ends at offset \d+: WRONGTYPE")
        shutil.rmtree(self.data / "appendonlydir")
        self.assertIn("has only a part of Redis's data", self.refusal(""))
        self.put_log(("INCR", "n"), ("MULTI",), ("INCR", "n"), tail=b"*1\r\n$4\r\nEX")
        self.assertEqual(self.start("").call("GET", "n"), b"1")
        self.await_log("the rest is left out")

    def test_a_write_without_effect_fails_the_load(self):
        document = ("JSON.SET", "k", "$", '{"list":[]}')
        for lost in [("JSON.SET", "k", "$.a.b", 1), ("JSON.NUMINCRBY", "k", "$.n", 1),
                     ("ZADD", "sorted", "XX", 1, "m"), ("LMOVE", "a", "b", "LEFT", "LEFT")]:
            self.put_log(document, lost)
            self.assertRegex(self.refusal(""), r"which ends at offset \d+: it has no effect here")
        self.put_log(document, ("JSON.ARRPOP", "k", "$.list"), ("DEL", "missing"))
        self.assertEqual(self.start("").call("DBSIZE"), 1)
        self.await_log("JSON.ARRPOP, which ends at offset")

    def test_appendonly_chooses_the_files_or_else_their_age(self):
        for conf, newer, key in [("appendonly yes", "dump.rdb", b"log"),
                                 ("appendonly no", "appendonly.aof", b"0000000"),
                                 ("", "dump.rdb", b"0000000"), ("", "appendonly.aof", b"log")]:
            self.put("dump.rdb", rdb_of(1))
            self.put("appendonly.aof", b"#TS:1\r\n" + encoded("SET", "log", 1))
            os.utime(self.data / newer, (FAR // 1000, FAR // 1000))
            self.assertEqual(self.start(conf).call("KEYS", "*"), [key], (conf, newer))
            self.crash()
            shutil.rmtree(self.data)

    def load_the_log_of(self, program, preamble):
        with RedisServer("--appendonly", "yes", "--aof-use-rdb-preamble", preamble,
                         program=program) as redis, redis.connect() as client:
            with Writer(redis) as writer:
                wait_until(lambda: writer.count > 200)
                # Their first deadlines are in the base, and pass before the load.
                client.pipeline([("SET", "extended", 1, "PX", SHORT_MS), ("BGREWRITEAOF",),
                                 ("PERSIST", "extended"), ("FUNCTION", "LOAD", LIBRARY),
                                 ("SET", "ended", 1, "PX", SHORT_MS), ("INCR", "ended")])
                count = writer.count
                wait_until(lambda: writer.count > count + 400 and
                           b"aof_rewrite_in_progress:0" in client.call("INFO", "persistence"))
            time.sleep(SHORT_MS / 1000)
            expected = contents(redis)
            redis.process.terminate()
            redis.process.wait()
            shutil.copytree(pathlib.Path(redis.directory, "appendonlydir"),
                            self.data / "appendonlydir")
        self.assertEqual(self.start("appendonly yes").call("FCALL", "answer", 0), 42)
        self.assertEqual(differences(expected, contents(self)), [])
        self.crash()
        shutil.rmtree(self.data)

    def test_the_append_only_files_of_real_servers(self):
        for program in ["redis-server", *LATER_SERVERS]:
            for preamble in ("yes", "no"):
                with self.subTest(program=program, preamble=preamble):
                    self.load_the_log_of(program, preamble)


if __name__ == "__main__":
    unittest.main()
