"""Walks over all hits, and the bounds of aggregations and cursors."""

import unittest

from cluster import Cluster, wait_until
from searching import fill

COUNT = 21_000
OPEN_CURSOR = "FT.AGGREGATE books * LOAD 1 @year WITHCURSOR COUNT 1".split()


class ManyHits(unittest.TestCase):
    def start(self, nodes, **options):
        self.ring = self.enterContext(Cluster(nodes, **options))
        return self.enterContext(self.ring.nodes[0].connect(timeout=120))

    def walk(self, client):
        client.call(*"FT.CREATE i SCHEMA n NUMERIC t TAG".split())
        for first in range(0, COUNT, 1000):
            client.pipeline([("HSET", f"{n:05}", "n", n // 7, "t", n % 3)
                             for n in range(first, first + 1000)])
        by_key = [b"%05d" % n for n in range(COUNT)]
        falling = sorted(by_key, key=lambda key: -(int(key) // 7))
        for order, keys in (("", by_key), ("SORTBY n DESC", falling)):
            for offset, count in ((9995, 10), (10_000, 3), (20_000, 2), (20_998, 5), (10**6, 1)):
                line = f"FT.SEARCH i * NOCONTENT {order} LIMIT {offset} {count}"
                self.assertEqual(client.call(*line.split()), [COUNT, *keys[offset:offset + count]])
        self.assertEqual(client.call(*"FT.SEARCH i * NOCONTENT LIMIT 1 1000000".split()),
                         [COUNT, *by_key[1:]])
        self.assertEqual(client.call(*"FT.AGGREGATE i * GROUPBY 1 @t REDUCE COUNT 0 AS n".split()),
                         [3, *([b"t", b"%d" % tag, b"n", b"7000"] for tag in range(3))])

    def test_pages_and_groups_reach_past_ten_thousand(self):
        self.walk(self.start(4))

    def test_so_they_do_in_a_strict_database(self):
        self.walk(self.start(3, together="0-15", strict="0"))

    def test_groups_past_their_memory_get_an_error_and_free_it(self):
        client = self.start(1)
        fill(client, 20)
        for book in range(20):  # each gives 90,000 groups
            words = ",".join(f"{book}x{n}" for n in range(300))
            client.call("HSET", f"book:{book}", "title", words)
        line = ("FT.AGGREGATE books * APPLY split(@title) AS a APPLY @a AS b "
                "GROUPBY 2 @a @b TIMEOUT 100000")
        for _ in range(5):  # together they exceed the node's bound
            self.assertIn("64 MiB", str(client.ask(*line.split())))

    def test_abandoned_cursors_have_a_bound_and_make_room_when_they_end(self):
        client = self.start(1)
        fill(client, 3)
        replies = [reply for _ in range(10) for reply in client.pipeline([OPEN_CURSOR] * 1000)]
        cursors = [reply[1] for reply in replies if isinstance(reply, list)]
        self.assertEqual(len(set(cursors)), 128)
        self.assertIn("too many cursors", str(replies[-1]))
        client.call("FT.CURSOR", "DEL", "books", cursors[0])
        client.call(*OPEN_CURSOR, "MAXIDLE", 1)
        wait_until(lambda: isinstance(client.ask(*OPEN_CURSOR), list), "the idle cursor ends")

    def test_a_cursor_ends_with_its_node(self):
        client = self.start(3)
        fill(client, 3)
        node = self.ring.nodes[1]
        _, cursor = self.enterContext(node.connect()).call(*OPEN_CURSOR)
        read = ("FT.CURSOR", "READ", "books", cursor)
        node.kill()
        self.assertRegex(str(client.ask(*read)), f"^Cursor not found.*:{node.port} does not answer")
        node.start()
        wait_until(lambda: "restarted" in str(client.ask(*read)), "the node denies the cursor")


if __name__ == "__main__":
    unittest.main()
