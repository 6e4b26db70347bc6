"""A backup is an RDB file that Redis loads. cartwheelctl, BGSAVE and redis-cli all give it."""

import os
import random
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import unittest

from cluster import Cluster, RedisServer, ReplyError, wait_until
from ctl import CTL, ctl_json, run_ctl
from disks.small_disk import SmallDisk, may_mount

FAR = 4102444800000  # an expiry in the year 2100
LIBRARY = "#!lua name=kept\nredis.register_function('answer', function() return 42 end)"


def every_type():
    """Commands that make small and large values of each type."""
    noise = random.Random(1).randbytes(300_000)
    for db in (0, 1, 3):
        yield "SELECT", db
        for i in range(300):
            yield "SET", "text:%d" % i, "value %d" % i
        yield "SET", b"\0\xff\r\n", ""
        yield "SET", "expiring", "x", "PXAT", FAR
        yield "INCRBY", "counter", -7
        yield "SET", "gone", "x"
        yield "DEL", "gone"
        yield "SET", "noise", noise
        yield "SETRANGE", "chunked", 400_000, "end"
        yield "SETBIT", "chunked", 77, 1
        yield "PFADD", "unique", "a", "b"
        for size in (3, 5000):
            names = ["element %d" % i for i in range(size)]
            yield "RPUSH", "list:%d" % size, *names
            yield "SADD", "set:%d" % size, *names
            yield "HSET", "hash:%d" % size, *[word for name in names for word in (name, len(name))]
            yield "ZADD", "sorted:%d" % size, *[w for i in range(size) for w in (i / 4, names[i])]
            yield "PEXPIREAT", "set:%d" % size, FAR
        for i in range(1, 350):
            yield "XADD", "stream", "%d-1" % i, "field", "value %d" % i
        yield "XGROUP", "CREATE", "stream", "group", 0
        yield "XREADGROUP", "GROUP", "group", "reader", "COUNT", 3, "STREAMS", "stream", ">"
    yield "FUNCTION", "LOAD", LIBRARY


def redis_with(path):
    """A redis-server that has loaded the file."""
    server = RedisServer("--enable-debug-command", "yes", "--dir", os.path.dirname(path),
                         "--dbfilename", os.path.basename(path), program="redis-server")
    try:
        with server.connect() as client:
            wait_until(lambda: client.ask("PING") == "PONG", "Redis has loaded the file")
    except BaseException:
        server.stop()
        raise
    return server


def info(client, name):
    return client.call("INFO", "persistence").decode().split(name + ":")[1].split()[0]


class WithScratch(unittest.TestCase):
    def setUp(self):
        self.scratch = tempfile.mkdtemp(prefix="backup-test-")
        self.addCleanup(shutil.rmtree, self.scratch)
        self.file = os.path.join(self.scratch, "backup.rdb")

    def keep_old_file(self):
        with open(self.file, "w", encoding="ascii") as file:
            file.write("the last good one")

    def assert_only_old_file(self):
        self.assertEqual(os.listdir(os.path.dirname(self.file)), ["backup.rdb"])
        with open(self.file, encoding="ascii") as file:
            self.assertEqual(file.read(), "the last good one")


class OfEveryType(WithScratch):
    @classmethod
    def setUpClass(cls):
        with RedisServer("--enable-debug-command", "yes", program="redis-server") as redis, \
                redis.connect() as client:
            client.pipeline(list(every_type()))
            cls.digest = client.call("DEBUG", "DIGEST")
        cls.ring = Cluster(3).start()
        cls.addClassCleanup(cls.ring.stop)
        cls.node = cls.ring.nodes[0]
        with cls.node.connect() as client:
            client.pipeline(list(every_type()))

    def assert_whole(self, path):
        with redis_with(path) as redis, redis.connect() as client:
            self.assertEqual(client.call("DEBUG", "DIGEST"), self.digest)
            self.assertEqual(client.call("PEXPIRETIME", "set:5000"), FAR)
            self.assertEqual(client.call("XPENDING", "stream", "group")[0], 3)
            self.assertEqual(client.call("FCALL", "answer", 0), 42)

    def test_cartwheelctl(self):
        result = ctl_json("-p", self.node.port, "backup", self.file)
        self.assertEqual(result["keys"], 3 * 315)
        self.assertEqual(result["bytes"], os.path.getsize(self.file))
        self.assertEqual(os.stat(self.file).st_mode & 0o077, 0)
        self.assert_whole(self.file)

    def test_standard_output(self):
        with open(self.file, "wb") as file:
            subprocess.run([CTL, "-p", str(self.node.port), "backup", "-"], check=True, stdout=file,
                           stderr=subprocess.DEVNULL, cwd=self.scratch, timeout=120)
        self.assert_whole(self.file)

    def test_redis_cli(self):
        subprocess.run(["redis-cli", "-p", str(self.ring.nodes[1].port), "--rdb", self.file],
                       check=True, capture_output=True, timeout=120)
        self.assert_whole(self.file)

    def test_bgsave(self):
        with self.node.connect() as client:
            self.assertEqual(client.call("BGSAVE"), "Background saving started")
            wait_until(lambda: info(client, "rdb_bgsave_in_progress") == "0", "BGSAVE ends")
            self.assertEqual(info(client, "rdb_last_bgsave_status"), "ok")
            self.assertEqual(info(client, "rdb_changes_since_last_save"), "0")
        self.assert_whole(os.path.join(self.node.directory, "dump.rdb"))

    def test_no_replica_gets_a_file(self):
        with self.node.connect() as client:
            self.assertIn("feeds no replica", str(client.ask("REPLCONF", "listening-port", 1)))
            self.assertIn("feeds no replica", str(client.ask("SYNC")))

    def test_bad_requests(self):
        port = self.node.port
        for words, cause in ((("backup", self.scratch), "no regular file"),
                             (("backup", self.file + "/x"), "No such file"),
                             (("backup", self.file, "--format", "csv"), "redis or valkey")):
            self.assertIn(cause, run_ctl("-p", port, *words, status=1).stderr)
        with self.node.connect() as client:
            backup = client.call("DYN.BACKUP", "BEGIN")[0]
            self.assertEqual(client.call("DYN.BACKUP", "END", backup), "OK")
            self.assertIn("no such backup", str(client.ask("DYN.BACKUP", "NEXT", backup)))
            self.assertIn("syntax", str(client.ask("DYN.BACKUP", "NEXT", "x")))

    def test_a_signal_leaves_the_old_file(self):
        self.keep_old_file()
        stopped = self.ring.nodes[2].process
        stopped.send_signal(signal.SIGSTOP)  # so the backup cannot end
        try:
            with subprocess.Popen([CTL, "-p", str(self.node.port), "backup", self.file],
                                  stderr=subprocess.DEVNULL) as tool:
                wait_until(lambda: os.path.exists(self.file + ".partial"), "the backup begins")
                tool.send_signal(signal.SIGINT)
                self.assertEqual(tool.wait(), 1)
        finally:
            stopped.send_signal(signal.SIGCONT)
        self.assert_only_old_file()

    def test_a_full_disk_leaves_the_old_file(self):
        if not may_mount(self.scratch):
            self.skipTest("only root may mount a small disk")
        disk = SmallDisk(os.path.join(self.scratch, "small"), 1)
        self.addCleanup(disk.unmount)
        self.file = os.path.join(disk.path, "backup.rdb")
        self.keep_old_file()
        errors = run_ctl("-p", self.node.port, "backup", self.file, status=1).stderr
        self.assertRegex(errors, r"offset \d+ of .*No space left")
        self.assert_only_old_file()


class AfterAWrongFlush(WithScratch):
    def test_the_good_file_stays_behind_its_link_and_the_log_names_the_client(self):
        os.mkdir(os.path.join(self.scratch, "disk"))
        os.symlink("disk/real.rdb", self.file)
        real = os.path.join(self.scratch, "disk", "real.rdb")
        with Cluster(1) as ring, ring.nodes[0].connect() as client:
            node = ring.nodes[0]
            client.call("SET", "key", os.urandom(2000))
            self.assertEqual(ctl_json("-p", node.port, "backup", self.file)["warnings"], [])
            good = os.path.getsize(real)
            client.pipeline([("ACL", "SETUSER", "ada", "on", "nopass", "~*", "+@all"),
                             ("AUTH", "ada", "x"), ("CLIENT", "SETNAME", "cron"), ("FLUSHALL",),
                             ("SELECT", 2), ("FLUSHDB",), ("SELECT", 3), ("MULTI",),
                             ("SET", "a", 1), ("FLUSHDB",), ("EXEC",), ("FUNCTION", "FLUSH")])
            warnings = ctl_json("-p", node.port, "backup", self.file)["warnings"]
            self.assertIn(f"stays as {real}.previous", warnings[0])
            self.assertEqual(ctl_json("-p", node.port, "backup", self.file)["warnings"], [])
            self.assertEqual(os.path.getsize(real + ".previous"), good)
            self.assertLess(os.path.getsize(real), 100)
            self.assertTrue(os.path.islink(self.file))
            wait_until(lambda: "FUNCTION FLUSH by" in node.log(), node.log)
            who = r' by user "ada", client id=\d+ addr=127.0.0.1:%d name="cron"'
            self.assertEqual(re.findall("(F[A-Z].*)" + who % client.socket.getsockname()[1],
                                        node.log()),
                             ["FLUSHALL", "FLUSHDB of database 2", "FLUSHDB of database 3",
                              "FUNCTION FLUSH"])


class WhileServing(WithScratch):
    def test_a_bank_has_its_exact_sum(self):
        accounts = 20_000
        stop = threading.Event()
        transfers = []

        def transfer(node):
            with node.connect() as client:
                client.call("SELECT", 1)
                while not stop.is_set():
                    one, other = random.sample(range(accounts), 2)
                    transfers.append(client.pipeline([("MULTI",), ("DECRBY", one, 3),
                                                      ("INCRBY", other, 3), ("EXEC",)])[-1])
        for engine in ("lmdb", "memory"):
            with self.subTest(engine), Cluster(3, engine=engine) as ring:
                with ring.nodes[0].connect() as client:
                    client.call("SELECT", 1)
                    for first in range(0, accounts, 1000):
                        client.call("MSET", *[w for i in range(first, first + 1000)
                                              for w in (i, 100)])
                stop.clear()
                clients = [threading.Thread(target=transfer, args=(node,)) for node in ring.nodes]
                for thread in clients:
                    thread.start()
                try:
                    transfers.clear()
                    wait_until(lambda: len(transfers) > 50, "transfers run")
                    run_ctl("-p", ring.nodes[1].port, "backup", self.file)
                finally:
                    stop.set()
                    for thread in clients:
                        thread.join()
                with redis_with(self.file) as redis, redis.connect() as client:
                    client.call("SELECT", 1)
                    balances = [int(text) for text in client.call("MGET", *range(accounts))]
                self.assertEqual(sum(balances), 100 * accounts)
                self.assertNotEqual(set(balances), {100})

    def test_a_failed_save_says_so_and_leaves_the_old_file(self):
        with Cluster(1) as ring, ring.nodes[0].connect() as client:
            path = os.path.join(ring.nodes[0].directory, "dump.rdb")
            client.call("SET", "key", "first")
            client.call("SAVE")
            client.call("SET", "key", "second")
            os.mkdir(path + ".partial")
            failure = client.ask("SAVE")
            self.assertIsInstance(failure, ReplyError)
            self.assertIn("dump.rdb.partial", str(failure))
            self.assertEqual(info(client, "rdb_last_bgsave_status"), "err")
            with redis_with(path) as redis, redis.connect() as loaded:
                self.assertEqual(loaded.call("GET", "key"), b"first")


if __name__ == "__main__":
    unittest.main()
