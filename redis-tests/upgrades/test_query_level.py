"""Options and queries that 0.4.0 refuses, or reads in another way, wait for level 4. So do scores,
and an older index keeps the order of its keys."""

import unittest

import samples
from cluster import Cluster


class AtLevel3(unittest.TestCase):

    def setUp(self):
        ring = Cluster(1, engine="memory", upgrade_delay=0)
        self.addCleanup(ring.stop)
        node = ring.nodes[0]
        samples.unpack(samples.FORMATS / "level3" / "memory-stopped.tar.xz", node.directory)
        ring.start()
        self.client = self.enterContext(node.connect())

    def test_new_options_get_an_error_that_names_the_upgrade(self):
        client = self.client
        client.call(*"FT.CREATE old PREFIX 1 note: SCHEMA t TEXT g TAG n NUMERIC".split())
        client.call("HSET", "note:1", "t", "covid-19", "g", "x", "n", 1)
        creations = [f"FT.CREATE new{number} {line}".split() for number, line in enumerate((
            "LANGUAGE german SCHEMA t TEXT", "TEMPORARY 5 SCHEMA t TEXT",
            "SCHEMA t TAG INDEXMISSING", "SCHEMA t TAG INDEXEMPTY", "SCHEMA t TAG WITHSUFFIXTRIE"))]
        searches = [("FT.SEARCH", "old", *line.split(), "NOCONTENT") for line in (
            "covid-19", "@g:{'x'}", "@n>0", "covid VERBATIM", "* FILTER n 0 1", "* TIMEOUT 0")]
        for words in creations + searches:
            self.assertRegex(str(client.ask(*words)), "level 4.*DYN.UPGRADE", words)
        self.assertEqual(client.call("FT.SEARCH", "old", "covid @g:{x}", "NOCONTENT")[0], 1)
        client.call("DYN.UPGRADE")
        for words in creations:
            client.call(*words)
        for words in searches:
            self.assertEqual(client.call(*words), [1, b"note:1"], words)

    def test_an_older_index_ranks_only_if_a_query_asks(self):
        client = self.client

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
