"""XREADGROUP with CLAIM, and entries that XNACK has released: order, waits and copies."""

import unittest

from cluster import Cluster, pairs, wait_until

HOUR_MS = 3_600_000


def claim(least_idle_ms, *options, key="s"):
    return ("XREADGROUP", "GROUP", "g", "claims", "CLAIM", least_idle_ms, *options,
            "STREAMS", key, ">")


def ids_and_deliveries(reply):
    return [(entry[0], entry[3]) for entry in reply[0][1]]


class InARing(unittest.TestCase):
    NODES = 3
    OPTIONS = {}

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(cls.NODES, **cls.OPTIONS))

    def setUp(self):
        self.call = self.enterContext(self.ring.nodes[0].connect()).call
        self.call("DEL", "s")
        self.call("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
        for number in (1, 2, 3):
            self.call("XADD", "s", number, "f", "v")
        self.call("XREADGROUP", "GROUP", "g", "first", "STREAMS", "s", ">")

    def block(self, *command):
        client = self.enterContext(self.ring.nodes[0].connect())
        number = client.call("CLIENT", "ID")
        client.send(*command)
        wait_until(lambda: b"flags=b" in self.call("CLIENT", "LIST", "ID", number), "the wait")
        return client

    def test_released_entries_come_first_then_the_oldest_then_new_ones(self):
        self.call("XADD", "s", 4, "f", "v")
        self.call("XCLAIM", "s", "g", "first", 0, 1, "IDLE", 2 * HOUR_MS)
        self.call("XNACK", "s", "g", "SILENT", "IDS", 2, 3, 2)
        self.assertEqual(ids_and_deliveries(self.call(*claim(HOUR_MS, "COUNT", 1))), [(b"3-0", 0)])
        self.assertEqual(ids_and_deliveries(self.call(*claim(HOUR_MS))),
                         [(b"2-0", 0), (b"1-0", 2), (b"4-0", 0)])

    def test_a_release_serves_the_waiting_consumers_that_claim(self):
        plain = self.block("XREADGROUP", "GROUP", "g", "plain", "BLOCK", 0, "STREAMS", "s", ">")
        claimers = [self.block(*claim(HOUR_MS, "BLOCK", 0, "COUNT", 1)) for _ in range(2)]
        self.call("XNACK", "s", "g", "FAIL", "IDS", 2, 1, 2)
        self.assertCountEqual([ids_and_deliveries(one.read()[1]) for one in claimers],
                              [[(b"1-0", 1)], [(b"2-0", 1)]])
        self.call("XADD", "s", 4, "f", "v")
        self.assertEqual(plain.read()[1], [[b"s", [[b"4-0", [b"f", b"v"]]]]])

    def test_a_wait_ends_when_an_entry_becomes_idle(self):
        patient = self.block(*claim(2 * HOUR_MS, "BLOCK", 0))
        for node in self.ring.nodes:
            self.call("XCLAIM", "s", "g", "first", 0, 2, "IDLE", HOUR_MS - 200)
            with node.connect() as client:
                ((_, (entry,)),) = client.call(*claim(HOUR_MS, "BLOCK", 0))
            self.assertEqual(entry[0], b"2-0")
            self.assertGreaterEqual(entry[2], HOUR_MS)
        self.call("XCLAIM", "s", "g", "first", 0, 3, "IDLE", 2 * HOUR_MS)
        self.assertEqual(ids_and_deliveries(patient.read()[1]), [(b"3-0", 2)])

    def test_further_tries_do_not_prolong_the_timeout(self):
        self.call("XDEL", "s", 1, 2, 3)
        self.assertIsNone(self.call(*claim(0, "BLOCK", 250)))

    def test_copies_and_dumps_keep_released_entries(self):
        self.call("XNACK", "s", "g", "FAIL", "IDS", 1, 2, "RETRYCOUNT", 5)
        self.call("COPY", "s", "copied")
        self.call("RESTORE", "restored", 0, self.call("DUMP", "s"))
        for key in ("s", "copied", "restored"):
            self.assertEqual(self.call("XPENDING", key, "g", 2, 2, 1), [[b"2-0", b"", -1, 5]])
            group = pairs(pairs(self.call("XINFO", "STREAM", key, "FULL"))["groups"][0])
            self.assertEqual((group["nacked-count"], len(group["consumers"])), (1, 1))
            self.assertEqual(ids_and_deliveries(self.call(*claim(HOUR_MS, key=key))), [(b"2-0", 5)])
            self.assertEqual(self.call("XACKDEL", key, "g", "ACKED", "IDS", 1, 2), [1])


class AtALoneNode(InARing):
    NODES = 1


class InAStrictDatabase(InARing):
    OPTIONS = {"redis_mode": "standalone", "strict": "0"}


if __name__ == "__main__":
    unittest.main()
