"""Large collections on real nodes: their pages, the parts in which they travel, and the room that
they give back. The tests count bytes, and no time."""

import os
import pathlib
import unittest

import cluster
from page_cache import bytes_read, drop_from_page_cache

ELEMENTS = 100_000
ADD = {"hash": ("HSET", lambda i: (f"field:{i}:", i)), "set": ("SADD", lambda i: (f"member:{i}",)),
       "zset": ("ZADD", lambda i: (i, f"ranked:{i}")), "list": ("RPUSH", lambda i: (i,))}


def fill(client, *keys, elements=ELEMENTS):
    for key in keys:
        command, words = ADD[key]
        for first in range(0, elements, 1000):
            client.call(command, key, *(w for i in range(first, first + 1000) for w in words(i)))


def tree_of(node):
    return pathlib.Path(node.directory, "store", "tree.mdb")


def restart(*nodes, meanwhile=lambda node: None):
    for node in nodes:
        node.stop()
        meanwhile(node)
    for node in nodes:
        node.start()
    for node in nodes:
        cluster.wait_until(node.serves, "the node serves")


def damage(node, text=b"field:777:"):
    """Needs `compression no`. test_compression.py damages compressed pages."""
    data = tree_of(node).read_bytes()
    assert text in data
    tree_of(node).write_bytes(data.replace(text, b"!" + text[1:]))


def are_equal(client, key):
    explained = cluster.pairs(client.call("DYN.EXPLAIN", key))
    replicas = [cluster.pairs(replica) for replica in explained["replicas"]]
    return len(replicas) == 3 and all(replica["same"] == 1 for replica in replicas)


def sent_bytes(nodes):
    return sum(node.status(name) for node in nodes
               for name in ("parts-bytes-sent", "anti-entropy-bytes-sent"))


class PagesTest(unittest.TestCase):
    def check_all(self, client):
        self.assertEqual(client.call("HGET", "hash", "field:777:"), b"777")
        self.assertEqual(client.call("SCARD", "set"), ELEMENTS)
        self.assertEqual(client.call("SISMEMBER", "set", "member:31337"), 1)
        self.assertEqual(client.call("ZRANK", "zset", "ranked:54321"), 54321)
        self.assertEqual(client.call("LINDEX", "list", 90_000), b"90000")

    def test_threads_read_the_cold_pages(self):
        with cluster.Cluster(1) as ring:
            node = ring.nodes[0]
            with node.connect() as client:
                fill(client, *ADD)
            restart(node, meanwhile=lambda node: drop_from_page_cache(node.directory))
            with node.connect() as client:
                self.check_all(client)
                # The code of this command may have to come from the disk, too.
                client.call("ZINCRBY", "zset", 0.5, "ranked:1")
                before = bytes_read(node, only_loop=True)
                self.assertEqual(client.call("LRANGE", "list", 0, -1),
                                 [b"%d" % i for i in range(ELEMENTS)])
                for i in range(0, ELEMENTS, 200):
                    self.assertEqual(client.call("ZINCRBY", "zset", 0.5, f"ranked:{i}"),
                                     b"%d.5" % i)
                self.assertLess(bytes_read(node, only_loop=True) - before, 100_000)

    def test_writes_of_pages_survive_a_kill(self):
        with cluster.Cluster(1) as ring:
            node = ring.nodes[0]
            with node.connect() as client:
                fill(client, *ADD)
            restart(node)
            with node.connect() as client:
                client.call("ZADD", "zset", -1, "ranked:99999")
                client.call("ZREM", "zset", "ranked:5")
                client.call("RENAME", "list", "{list}old")
                client.call("RENAME", "{list}old", "list")
            node.kill()
            restart(node)
            with node.connect() as client:
                self.check_all(client)
                self.assertEqual(client.call("ZRANGE", "zset", 0, 0), [b"ranked:99999"])

    def test_a_lone_node_keeps_the_elements_beside_a_damaged_page(self):
        with cluster.Cluster(1, compression="no") as ring:
            node = ring.nodes[0]
            with node.connect() as client:
                fill(client, "hash")
            restart(node, meanwhile=damage)
            with node.connect() as client:
                self.assertRegex(str(client.ask("HGET", "hash", "field:777:")), "None|is damaged")
                lost = node.status("elements-lost")
                self.assertTrue(0 < lost < 200, lost)
                self.assertEqual(len(client.call("HKEYS", "hash")), ELEMENTS - lost)
                self.assertEqual(client.call("HSET", "hash", "field:777:", 1), 1)
            cluster.wait_until(lambda: f"{lost} of its {ELEMENTS} elements are lost" in node.log())

    def test_a_lone_node_serves_no_string_with_a_hole(self):
        with cluster.Cluster(1, compression="no") as ring:
            node = ring.nodes[0]
            with node.connect() as client:
                client.call("SET", "text", b"".join(b"field:%d:" % i for i in range(ELEMENTS)))
                client.call("APPEND", "text", "!")
            restart(node, meanwhile=damage)
            with node.connect() as client:
                for _ in range(2):
                    self.assertNotIsInstance(client.ask("GET", "text"), bytes)
            self.assertEqual(node.status("records-set-aside"), 1)

    def test_a_large_hint_survives_kill_9_of_its_keepers(self):
        with cluster.Cluster(5) as ring:
            *replicas, first, second = ring.in_order_of("set")
            for node in replicas[:2]:
                node.stop()
            with first.connect() as client:
                client.call("SADD", "set", "first")  # a fallback must have seen the key
                replicas[2].stop()
                for start in range(0, 10_000, 100):
                    self.assertEqual(client.call("SADD", "set", *range(start, start + 100)), 100)
            for node in (first, second):
                node.kill()
            for node in ring.nodes:
                node.start()
            ring.wait_ready()
            with replicas[0].connect() as client:
                cluster.wait_until(lambda: client.ask("SCARD", "set") == 10_001, "all are back")

    def test_a_ring_repairs_a_damaged_page(self):
        with cluster.Cluster(3, compression="no", replica_timeout=cluster.BULK_TIMEOUT) as ring:
            home = ring.in_order_of("hash")[0]
            with home.connect() as client:
                fill(client, "hash")
                cluster.wait_until(lambda: are_equal(client, "hash"), "all have the hash")
            restart(home, meanwhile=damage)
            with home.connect() as client:
                cluster.wait_until(lambda: client.ask("HGET", "hash", "field:777:") == b"777")
                cluster.wait_until(lambda: home.status("records-set-aside") == 1, "it is found")
                cluster.wait_until(lambda: are_equal(client, "hash"), "it is repaired")
                self.assertEqual(client.call("HLEN", "hash"), ELEMENTS)

    def test_the_file_shrinks_after_a_collection_is_deleted(self):
        with cluster.Cluster(1) as ring:
            node = ring.nodes[0]
            with node.connect() as client:
                fill(client, *ADD)
                for i in range(150):
                    client.call("RPUSH", "huge", *(os.urandom(3900) for _ in range(250)))
            restart(node)
            before = tree_of(node).stat().st_size
            with node.connect() as client:
                client.call("DEL", "huge")
            restart(node)  # it need not wait for its next checkpoint then
            with node.connect() as client:
                cluster.wait_until(lambda: tree_of(node).stat().st_size < before / 3, "it shrinks")
                self.check_all(client)


class PartsTest(unittest.TestCase):
    def test_a_replica_gets_only_the_writes_that_it_missed(self):
        for engine in ("lmdb", "memory"):
            with self.subTest(engine=engine), cluster.Cluster(3, engine=engine) as ring:
                home, second, third = ring.in_order_of("set")
                with home.connect() as client:
                    fill(client, "set")
                    cluster.wait_until(lambda: are_equal(client, "set"), "all have the set")
                    third.stop()
                    for i in range(5):
                        client.call("SADD", "set", f"new:{i}")
                        client.call("SREM", "set", f"member:{i * 19_000}")
                    before = sent_bytes((home, second))
                    restart(third)
                    cluster.wait_until(lambda: third.status("pulls") > 0, "it has pulled")
                    cluster.wait_until(lambda: not third.status("may-have-lost"), "it is whole")
                    sent = sent_bytes(ring.nodes) - before
                    cluster.wait_until(lambda: are_equal(client, "set"), "all are equal again")
                # A node of the memory engine has missed everything.
                self.assertEqual(sent < 100_000, engine == "lmdb", sent)

    def test_a_joining_node_gets_collections_that_change_meanwhile(self):
        with cluster.Cluster(1) as ring:
            with ring.nodes[0].connect() as client:
                fill(client, *ADD)
                ring.add()
                ring.add()
                pushed = 0
                while not all(node.ready(3) for node in ring.nodes):
                    pushed += 1
                    self.assertEqual(client.call("RPUSH", "list", pushed), ELEMENTS + pushed)
                for key in ADD:
                    cluster.wait_until(lambda: are_equal(client, key), "all have " + key)
            self.assertGreater(ring.nodes[1].status("pulls"), 0)
            ring.nodes[0].stop()
            with ring.nodes[1].connect() as client:
                PagesTest.check_all(self, client)
                self.assertEqual(client.call("LLEN", "list"), ELEMENTS + pushed)


if __name__ == "__main__":
    unittest.main()
