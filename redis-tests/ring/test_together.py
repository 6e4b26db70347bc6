"""Databases that stay together: all keys of db 1 share one slot, in a ring of three."""

import threading
import unittest

from cluster import Cluster, wait_until

KEYS = 20_000
ACCOUNTS = ["account:%d" % i for i in range(10)]


def connect(node, db=1):
    connection = node.connect()
    connection.call("SELECT", db)
    return connection


def fill(connection, keys, *options):
    for first in range(0, len(keys), 500):
        part = keys[first:first + 500]
        for key in part:
            connection.send("SET", key, "v", *options)
        assert [connection.read()[1] for _ in part] == ["OK"] * len(part)


class Together(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.ring = Cluster(3).start()

    @classmethod
    def tearDownClass(cls):
        cls.ring.stop()

    def setUp(self):
        self.connections = [connect(node) for node in self.ring.nodes]
        for connection in self.connections:
            self.addCleanup(connection.close)
        self.connections[0].call("FLUSHALL")

    def scan_all(self):
        """Each page through another node."""
        found, cursor, pages = set(), b"0", 0
        while pages == 0 or cursor != b"0":
            node = self.connections[pages % len(self.connections)]
            cursor, keys = node.call("SCAN", cursor, "COUNT", 100)
            found.update(keys)
            pages += 1
        return found

    def test_commands_over_all_keys(self):
        a, b, c = self.connections
        names = ["key:%d" % i for i in range(KEYS)]
        fill(a, names)
        with connect(self.ring.nodes[0], 0) as other:
            fill(other, names[:100])
        expected = {name.encode() for name in names}
        self.assertEqual(b.call("DBSIZE"), KEYS)
        self.assertEqual(self.scan_all(), expected)
        self.assertEqual(set(c.call("KEYS", "*")), expected)
        self.assertEqual(len(c.call("KEYS", "key:1999?")), 10)
        self.assertGreater(len({b.call("RANDOMKEY") for _ in range(50)}), 40)
        self.assertEqual(c.call("FLUSHDB"), "OK")
        for connection in self.connections:
            self.assertIsNone(connection.call("RANDOMKEY"))
            self.assertEqual(connection.call("DBSIZE"), 0)
        self.assertEqual(self.scan_all(), set())
        with connect(self.ring.nodes[1], 0) as other:
            self.assertEqual(other.call("DBSIZE"), 100)

    def test_all_keys_are_in_the_slot_that_a_node_names(self):
        a = self.connections[0]
        fill(a, ["a", "b", "c"])
        slots = {a.call("CLUSTER", "KEYSLOT", key) for key in ("a", "b", "c")}
        self.assertEqual([a.call("CLUSTER", "COUNTKEYSINSLOT", slot) for slot in slots], [3])
        self.assertEqual(a.call("CLUSTER", "COUNTKEYSINSLOT", slots.pop() ^ 1), 0)

    def test_keys_that_expire_are_swept(self):
        a, b, _ = self.connections
        fill(a, ["kept:%d" % i for i in range(1000)])
        fill(a, ["gone:%d" % i for i in range(5000)], "PX", 500)
        wait_until(lambda: b.call("DBSIZE") == 1000, "DBSIZE counts no expired keys")

    def test_commands_over_several_keys_are_one_moment(self):
        """Clients move money through all nodes. Every read of all accounts gives the same total."""
        fill_with = [word for account in ACCOUNTS for word in (account, 100)]
        self.assertEqual(self.connections[0].call("MSETNX", *fill_with), 1)
        self.assertEqual(self.connections[1].call("MSETNX", "new", 1, ACCOUNTS[0], 1), 0)
        self.assertEqual(self.connections[2].call("EXISTS", "new"), 0)
        stopping = threading.Event()
        failures = []

        def move(node, number):
            with connect(node) as connection:
                turn = number
                while not stopping.is_set():
                    turn += 1
                    connection.call("MULTI")
                    connection.call("DECRBY", ACCOUNTS[turn % 10], 7)
                    connection.call("INCRBY", ACCOUNTS[turn * 3 % 10], 7)
                    replies = connection.ask("EXEC")
                    if not isinstance(replies, list):
                        failures.append(replies)

        threads = [threading.Thread(target=move, args=(self.ring.nodes[i % 3], i)) for i in range(6)]
        for thread in threads:
            thread.start()
        try:
            totals = set()
            for i in range(300):
                connection = self.connections[i % 3]
                connection.call("MULTI")
                for account in ACCOUNTS:
                    connection.call("GET", account)
                totals.add(sum(int(value) for value in connection.call("EXEC")))
        finally:
            stopping.set()
            for thread in threads:
                thread.join()
        self.assertEqual(failures, [])
        self.assertEqual(totals, {1000})


if __name__ == "__main__":
    unittest.main()
