"""Indexes while nodes crash, join and evict, in two sites, and as an operator sees them."""

import unittest

import redis
from cluster import Cluster, pairs, wait_until
from ctl import ctl_json, run_ctl
from searching import CREATE, book, fill, found, info


class Operations(unittest.TestCase):
    def connect(self, node):
        return self.enterContext(node.connect())

    def outlive_a_crash_and_a_join(self, **options):
        ring = self.enterContext(Cluster(3, **options))
        first, second, _ = ring.in_order_of("book:0")
        client = self.connect(second)
        fill(client, 50)
        first.kill()
        for command in (("DEL", "book:0"), book(50)):
            wait_until(lambda: isinstance(client.ask(*command), int), "the others take writes")
        self.assertEqual(found(client), list(range(1, 51)))
        self.assertEqual(info(client)["num_docs"], 50)
        self.assertEqual(str(client.ask(*CREATE)), "Index already exists")
        first.start()
        ring.wait_ready()
        self.assertEqual(found(self.connect(first)), list(range(1, 51)))
        ring.add()
        self.assertEqual(found(client), list(range(1, 51)))
        ring.wait_ready()
        self.assertEqual(found(self.connect(ring.nodes[-1])), list(range(1, 51)))

    def test_a_ring_outlives_a_crash_and_a_join(self):
        self.outlive_a_crash_and_a_join()

    def test_so_does_a_strict_database(self):
        self.outlive_a_crash_and_a_join(together="0-15", strict="0")

    def test_a_lone_node_rebuilds_its_index_unasked(self):
        ring = self.enterContext(Cluster(1))
        node = ring.nodes[0]
        fill(self.connect(node), 50)
        node.kill()
        node.start()
        ring.wait_ready()
        wait_until(lambda: node.status("search-index-bytes") > 0, "the node has an index")
        self.assertEqual(found(self.connect(node)), list(range(50)))

    def test_a_cache_finds_what_it_has_not_evicted(self):
        ring = Cluster(1, engine="memory", maxmemory="16mb", maxmemory_policy="allkeys-lru")
        client = self.connect(self.enterContext(ring).nodes[0])
        client.call(*CREATE)
        for number in range(1000):
            client.call(*book(number), "text", "x" * 30_000)
        wait_until(lambda: found(client) == sorted(int(k[5:]) for k in client.call("KEYS", "*")),
                   "a search finds the keys that are left")
        self.assertIn(len(found(client)), range(1, 600))

    def test_an_index_past_its_memory_is_named_and_returns_with_more(self):
        node = self.enterContext(Cluster(1, engine="memory", maxmemory="32mb")).nodes[0]
        client = self.connect(node)
        for number in range(50):
            client.call("HSET", f"book:{number}", "v", bytes(32768))
        field = "v AS v{} VECTOR FLAT 6 TYPE FLOAT32 DIM 8192 DISTANCE_METRIC L2"
        client.call("FT.CREATE", "books", "SCHEMA", *" ".join(map(field.format, range(12))).split())
        self.assertRegex(str(client.ask("FT.SEARCH", "books", "*")), "^OOM .*maxmemory")
        self.assertIn(b"OOM failure", info(client)["Index Errors"])
        wait_until(lambda: pairs(pairs(client.call("DYN.HEALTH"))["members"][1])[
            "indexes-past-memory"], "the node tells of it")
        self.assertIn("lacks the memory", run_ctl("-p", node.port, "status", status=1).stdout)
        client.call("CONFIG", "SET", "maxmemory", "128mb")
        self.assertEqual(len(found(client)), 50)

    def test_a_refused_flush_keeps_the_index(self):
        ring = self.enterContext(Cluster(3, r=1, w=1))
        client = self.connect(ring.nodes[0])
        fill(client, 0)
        wait_until(lambda: client.call("FT._LIST"), "this node has the index")
        for node in ring.nodes[1:]:
            node.kill()
        self.assertIn("NOQUORUM", str(client.ask("FLUSHALL")))
        self.assertEqual(client.call("FT._LIST"), [b"books"])

    def test_each_site_searches_its_own_copies(self):
        ring = Cluster(2, site=["a", "b"], bootstrap=["yes", "no"], n=1, r=1, w=1)
        near, far = map(self.connect, self.enterContext(ring).nodes)
        fill(near, 20)
        wait_until(lambda: far.ask("FT.SEARCH", "books", "*", "LIMIT", 0, 0) == [20], "b has all")
        ring.nodes[0].kill()
        far.call(*book(20))
        self.assertEqual(found(far), list(range(21)))

    def test_a_cluster_client_gets_the_whole_ring_from_each_node_and_status_shows_memory(self):
        ring = self.enterContext(Cluster(4, redis_mode="cluster", engine="memory"))
        port = ring.nodes[0].port
        self.assertNotIn("earch", run_ctl("-p", port, "status").stdout)
        client = self.enterContext(redis.RedisCluster("127.0.0.1", port))
        client.execute_command(*CREATE)
        for number in range(30):
            client.execute_command(*book(number))
        self.assertEqual(client.ft("books").search("@shelf:{odd}").total, 15)
        for node in ring.nodes:
            self.assertEqual(found(self.connect(node)), list(range(30)))
        wait_until(lambda: all(node.get("index_bytes") and node["indexes_building"] == 0
                               for node in ctl_json("-p", port, "status")["nodes"]), "all tell")
        self.assertIn("Search indexes take up to", run_ctl("-p", port, "status").stdout)
        self.assertIn(b"cartwheel_search_indexes:1\r\n", self.connect(ring.nodes[0]).call("INFO"))


if __name__ == "__main__":
    unittest.main()
