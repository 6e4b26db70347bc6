"""Options and queries that 0.4.0 refuses, or reads in another way, wait for level 4."""

import unittest

import samples
from cluster import Cluster


class AtLevel3(unittest.TestCase):

    def test_they_get_an_error_that_names_the_upgrade(self):
        ring = Cluster(1, engine="memory", upgrade_delay=0)
        self.addCleanup(ring.stop)
        node = ring.nodes[0]
        samples.unpack(samples.FORMATS / "level3" / "memory-stopped.tar.xz", node.directory)
        ring.start()
        client = self.enterContext(node.connect())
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


if __name__ == "__main__":
    unittest.main()
