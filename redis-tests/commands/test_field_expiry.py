"""Fields of hashes expire on real nodes: in both engines, in large hashes, and across a crash."""

import unittest

from cluster import Cluster, wait_until

FAR_MS = 32503680000000
LARGE = 6000


def stored_bytes(connection, key):
    return connection.call("MEMORY", "USAGE", key)


def expire_soon(connection, key, *fields):
    """Returns when the fields are hidden."""
    connection.call("HPEXPIRE", key, 30, "FIELDS", len(fields), *fields)
    wait_until(lambda: not connection.call("HEXISTS", key, fields[-1]), "the field expires")


class InARing(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, redis_mode="standalone", together="0-1",
                              enable_debug_command="yes", engine=["lmdb", "lmdb", "memory"]).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.all = [node.connect() for node in self.cluster.nodes]
        for connection in self.all:
            self.addCleanup(connection.close)
        self.first = self.all[0]
        self.first.call("FLUSHALL")

    def stop_sweeps(self):
        for connection in self.all:
            connection.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
            self.addCleanup(connection.call, "DEBUG", "SET-ACTIVE-EXPIRE", 1)

    def test_subscribers_of_every_node_hear_each_removal_once(self):
        self.first.call("CONFIG", "SET", "notify-keyspace-events", "Kgh")
        self.addCleanup(self.first.call, "CONFIG", "SET", "notify-keyspace-events", "")
        listeners = [node.connect() for node in self.cluster.nodes]
        for listener in listeners:
            self.addCleanup(listener.close)
            listener.call("SUBSCRIBE", "__keyspace@0__:h")

        def expect(*events):
            for listener in listeners:
                self.assertCountEqual([listener.read()[1][2] for _ in events], events)
        self.first.call("HSET", "h", "a", 1, "b", 2)
        self.first.call("HPEXPIRE", "h", 30, "FIELDS", 1, "a")
        expect(b"hset", b"hexpire", b"hexpired")
        self.first.call("HPEXPIRE", "h", 30, "FIELDS", 1, "b")
        expect(b"hexpire", b"hexpired", b"del")
        self.first.call("HSET", "h", "a", 1)
        expect(b"hset")

    def test_a_tracking_client_hears_of_an_expired_field(self):
        self.stop_sweeps()
        self.first.call("HSET", "h", "a", 1, "b", 2)
        expire_soon(self.first, "h", "a")
        with self.cluster.nodes[1].connect() as tracker:
            tracker.call("HELLO", 3)
            tracker.call("CLIENT", "TRACKING", "ON")
            tracker.call("HGET", "h", "b")
            for connection in self.all:
                connection.call("DEBUG", "SET-ACTIVE-EXPIRE", 1)
            self.assertIn(b"invalidate", tracker.read()[0])

    def test_other_commands_miss_an_expired_field_before_any_sweep(self):
        self.stop_sweeps()
        self.first.call("SELECT", 1)
        self.first.call("RPUSH", "ids", 1)
        self.first.call("HSET", "h1", "a", 1, "b", 2)
        self.first.call("HSET", "gone", "a", 1)
        expire_soon(self.first, "gone", "a")
        expire_soon(self.first, "h1", "a")
        self.assertEqual(self.first.call("SORT", "ids", "GET", "h*->a", "GET", "h*->b"),
                         [None, b"2"])
        self.assertEqual(self.first.call("EVAL", "return redis.call('hkeys', 'h1')", 0), [b"b"])
        self.assertCountEqual(self.first.call("KEYS", "*"), [b"ids", b"h1"])
        self.assertEqual(self.first.call("EXISTS", "gone"), 0)

    def test_copies_keep_deadlines_in_one_slot_and_across_slots(self):
        self.first.call("SELECT", 2)
        self.first.call("HSET", "{a}1", "stays", 1, "ends", 2)
        self.first.call("HPEXPIREAT", "{a}1", FAR_MS, "FIELDS", 1, "ends")
        self.first.call("COPY", "{a}1", "{a}2")
        self.first.call("RENAME", "{a}2", "{b}")
        self.first.call("MOVE", "{b}", 1)
        self.first.call("SELECT", 1)
        self.assertEqual(self.first.call("HPEXPIRETIME", "{b}", "FIELDS", 2, "stays", "ends"),
                         [-1, FAR_MS])
        self.assertEqual(self.first.call("TTL", "{b}"), -1)

    def test_a_large_hash_expires_in_part_and_reaches_a_replica_that_was_away(self):
        home, _, away = self.cluster.in_order_of("large")
        away.kill()
        with home.connect() as connection:
            fill(connection)
            before = stored_bytes(connection, "large")
            expire_soon(connection, "large", *range(0, LARGE, 2))
            wait_until(lambda: stored_bytes(connection, "large") < before * 0.6, "the sweep")
        away.start()
        self.cluster.wait_ready()
        for node in self.cluster.nodes:
            with node.connect() as connection:
                self.assertEqual(connection.call("HLEN", "large"), LARGE // 2)
                self.assertEqual(connection.call("HPEXPIRETIME", "large", "FIELDS", 2, 2, 3),
                                 [-2, FAR_MS + 3])


def fill(connection):
    connection.pipeline([("HSETEX", "large", "PXAT", FAR_MS + i, "FIELDS", 1, i, "value")
                         for i in range(LARGE)])


class AfterARestart(unittest.TestCase):

    def test_deadlines_come_back_from_pages_and_from_the_log_and_the_sweep_goes_on(self):
        with Cluster(1, enable_debug_command="yes") as cluster:
            node = cluster.nodes[0]
            with node.connect() as connection:
                fill(connection)
                connection.call("HSETEX", "small", "PXAT", FAR_MS, "FIELDS", 1, "a", 1)
            for end, first in ((node.stop, 0), (node.kill, 1), (node.stop, 2)):
                with node.connect() as connection:
                    connection.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
                    expire_soon(connection, "large", *range(first, LARGE, 4))
                    connection.call("HSETEX", "brief", "PX", 30, "FIELDS", 1, "a", 1)
                    before = stored_bytes(connection, "large")
                end()
                node.start()
                cluster.wait_ready()
                with node.connect() as connection:
                    self.assertEqual(connection.call("HLEN", "large"), LARGE * (3 - first) // 4)
                    wait_until(lambda: stored_bytes(connection, "large") < before * 0.85 and
                               connection.call("DBSIZE") == 2, "the sweep")
            with node.connect() as connection:
                self.assertEqual(connection.call("HPEXPIRETIME", "large", "FIELDS", 2, 2, 3),
                                 [-2, FAR_MS + 3])
                self.assertIn(b"keys=2,expires=0", connection.call("INFO", "keyspace"))


if __name__ == "__main__":
    unittest.main()
