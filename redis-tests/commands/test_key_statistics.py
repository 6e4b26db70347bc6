"""INFO's keyspace, OBJECT IDLETIME and CLIENT NO-TOUCH."""

import re
import signal
import time
import unittest

from cluster import Cluster, RedisServer, wait_until


def keyspace(connection):
    return re.findall(rb"db\d+:keys=\d+,expires=\d+", connection.call("INFO"))


class Keyspace(unittest.TestCase):
    def run_on_both(self, *lines):
        with self.ring.nodes[0].connect() as ours:
            for line in ("SELECT 0", *lines):
                self.assertEqual(ours.call(*line.split()), self.redis.call(*line.split()))
        for node in self.ring.nodes:
            with node.connect() as ours:
                wait_until(lambda: keyspace(ours) == keyspace(self.redis),
                           lambda: (keyspace(ours), keyspace(self.redis)))

    def count_with(self, engine):
        self.redis = self.enterContext(self.enterContext(RedisServer()).connect())
        self.ring = self.enterContext(Cluster(4, engine=engine))
        large = "SADD large " + " ".join(map(str, range(1000)))
        for select in ("SELECT 0", "SELECT 3"):
            self.run_on_both(select, *["SET k%d v EX 9000" % i for i in range(40)], "SET plain v",
                             "HSET h f v", "EXPIRE h 9000", large, "EXPIRE large 9000")
            self.run_on_both(select, "PERSIST k0", "SET k1 v", "DEL k2", "PEXPIRE k3 1",
                             "RENAME k4 plain", "SADD large x", "SETRANGE k5 200000 x", "HDEL h f")
        self.run_on_both("PERSIST large", "SELECT 3", "FLUSHDB", "SET k9 v EX 9000", "SET k8 v")

    def test_counts_the_ring_in_memory(self):
        self.count_with("memory")

    def test_counts_the_ring_on_disk_and_after_restarts(self):
        self.count_with("lmdb")
        for end in ("stop", "kill"):
            for node in self.ring.nodes:
                getattr(node, end)()
            self.ring.start()
            self.run_on_both("SET k5 v", "SET %s v EX 9000" % end)

    def test_counts_the_databases_that_only_other_nodes_store(self):
        redis = self.enterContext(RedisServer("--databases", "1024"))
        self.redis = self.enterContext(redis.connect())
        self.ring = self.enterContext(Cluster(3, databases=1024, n=1, r=1, w=1))
        self.run_on_both()
        self.run_on_both(*(line for db in (1, 15, 16, 500, 1023)
                           for line in ("SELECT %d" % db, "SET k%d v" % db)))

    def test_info_answers_while_all_peers_are_silent(self):
        with Cluster(3) as ring, ring.nodes[0].connect() as ours:
            ours.call("SET", "k", "v", "EX", 9000)
            wait_until(lambda: b"cartwheel_stored_keys:1\r" in ours.call("INFO"))
            for node in ring.nodes[1:]:
                node.process.send_signal(signal.SIGSTOP)
            counts = keyspace(ours)
            for node in ring.nodes[1:]:
                node.kill()
            self.assertEqual(counts, [b"db0:keys=1,expires=1"])


class IdleTime(unittest.TestCase):
    READS = (("GET", "s"), ("STRLEN", "s"), ("MGET", "s", "other"), ("MGET", "s", "{s}h"),
             ("HGETALL", "{s}h"), ("EVAL", "return redis.call('hlen', '{s}h')", 1, "s"),
             ("MULTI",), ("GET", "s"), ("EXEC",))

    def begin(self, engine):
        ring = self.enterContext(Cluster(4, engine=engine))
        self.clients = [self.enterContext(node.connect()) for node in ring.nodes]
        self.client = self.clients[0]
        self.client.call("DYN.QUORUM", "R", 3, "W", 3)
        self.client.call("SET", "s", "v")
        self.client.call("HSET", "{s}h", "f", "v")
        wait_until(lambda: min(self.idle("s"), self.idle("{s}h")) >= 3)

    def idle(self, key):
        return self.client.call("OBJECT", "IDLETIME", key)

    def assert_reads_are_no_use(self):
        for client in self.clients:
            for command in self.READS:
                client.call(*command)
                if command[0] not in ("MULTI", "GET"):
                    self.assertGreaterEqual(min(self.idle("s"), self.idle("{s}h")), 3, command)

    def assert_is_use(self, *command):
        began = time.monotonic()
        self.client.call(*command)
        self.assertLessEqual(self.idle(command[1]), time.monotonic() - began + 1)

    def test_lmdb_gives_the_time_since_the_last_write(self):
        self.begin("lmdb")
        self.assert_reads_are_no_use()
        self.assert_is_use("SET", "s", "w")
        self.assert_is_use("HSET", "{s}h", "g", "w")

    def test_with_no_touch_only_touch_is_a_use(self):
        self.begin("memory")
        for client in self.clients:
            client.call("CLIENT", "NO-TOUCH", "ON")
        self.assertIn(b" flags=T ", self.client.call("CLIENT", "INFO"))
        self.assert_reads_are_no_use()
        self.assert_is_use("TOUCH", "s")
        self.client.call("RESET")
        self.assert_is_use("HLEN", "{s}h")


if __name__ == "__main__":
    unittest.main()
