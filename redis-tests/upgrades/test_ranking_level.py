"""Scores wait for level 4, and an older index keeps the order of its keys."""

import unittest

import samples
from cluster import Cluster


class AtLevel3(unittest.TestCase):

    def test_an_older_index_ranks_only_if_a_query_asks(self):
        ring = Cluster(1, engine="memory", upgrade_delay=0)
        self.addCleanup(ring.stop)
        node = ring.nodes[0]
        samples.unpack(samples.FORMATS / "level3" / "memory-stopped.tar.xz", node.directory)
        ring.start()
        client = self.enterContext(node.connect())

        def keys(index, *options):
            return client.call("FT.SEARCH", index, "cart", "NOCONTENT", *options)[1:]

        schema = "PREFIX 1 note: SCHEMA text TEXT".split()
        client.call("FT.CREATE", "older", *schema)
        client.call("HSET", "note:1", "text", "one cart among many other words")
        client.call("HSET", "note:2", "text", "cart")
        for words in (("cart", "WITHSCORES"), ("cart", "SCORER", "BM25"), ("~cart",),
                      ("cart=>{$weight:2}",)):
            self.assertRegex(str(client.ask("FT.SEARCH", "older", *words)), "level 4.*DYN.UPGRADE")
        self.assertEqual(keys("older"), [b"note:1", b"note:2"])
        client.call("DYN.UPGRADE")
        client.call("FT.CREATE", "newer", *schema)
        self.assertEqual(keys("older"), [b"note:1", b"note:2"])
        self.assertEqual(keys("older", "SCORER", "BM25"), [b"note:2", b"note:1"])
        self.assertEqual(keys("older", "WITHSCORES")[::2], [b"note:2", b"note:1"])
        self.assertEqual(keys("newer"), [b"note:2", b"note:1"])


if __name__ == "__main__":
    unittest.main()
