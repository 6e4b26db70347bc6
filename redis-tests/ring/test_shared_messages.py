"""What a healthy ring does not send: repairs, a message for each DEL, a count for each INFO."""

import contextlib
import unittest

from cluster import Cluster, wait_until

PATIENT = {"hedge_delay": 5000, "replica_timeout": 10000, "node_timeout": 40000}


class SharedMessages(unittest.TestCase):

    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.ring = stack.enter_context(Cluster(3, **PATIENT))
        self.clients = [stack.enter_context(node.connect()) for node in self.ring.nodes]

    def total(self, name):
        return sum(node.status(name) for node in self.ring.nodes)

    def test_reads_that_meet_writes_repair_nothing(self):
        with self.ring.nodes[0].connect() as first:  # a read that finds nothing may compare
            first.pipeline([("DYN.QUORUM", "W", 3), *(("SET", f"hot:{n}", 0) for n in range(4))])
        for wave in range(100):
            for client in self.clients:
                for number in range(16):
                    key = f"hot:{number % 4}"
                    client.send(*(("SET", key, wave) if number % 7 == 0 else ("GET", key)))
            for client in self.clients:
                self.assertNotIn(b"-", [client.read()[0][:1] for _ in range(16)])
        self.assertEqual(self.total("read-repairs"), 0)

    def test_pipelined_deletions_share_their_messages(self):
        client, keys = self.clients[0], [f"key:{number}" for number in range(60)]

        def messages():
            client.pipeline([("SET", key, "value") for key in keys])
            reads = [("GET", key) for key in keys]
            for reader in self.clients:
                self.assertEqual(reader.pipeline(reads), [b"value"] * len(keys))
            before = self.total("messages-received")
            self.assertEqual(client.pipeline([("DEL", key) for key in keys]), [1] * len(keys))
            return self.total("messages-received") - before
        # Pings add to a count, and so does a minter that has not compared since its start.
        wait_until(lambda: messages() < len(keys), "the DELs share their messages")
        for reader in self.clients:
            self.assertEqual(reader.call("EXISTS", *keys), 0)

    def test_a_flood_of_info_seldom_counts_but_shows_own_writes(self):
        client = self.clients[0]
        client.call("SET", "first", 1)
        for _ in range(300):
            client.call("INFO")
        before = self.total("messages-received")
        for _ in range(1000):
            self.assertIn(b"db0:keys=1,", client.call("INFO"))
        self.assertLess(self.total("messages-received") - before, 4000)  # a count takes eight
        client.call("DYN.QUORUM", "W", 3)
        for number in range(2, 20):
            client.call("SET", number, 1)
            self.assertIn(b"db0:keys=%d," % number, client.call("INFO"))

    def test_large_writes_into_a_large_hash_reach_all_replicas(self):
        for turn, client in enumerate(self.clients * 3):
            fields = [word for i in range(2000)
                      for word in (f"field:{turn * 1500 + i:020}", "v" * 16)]
            self.assertEqual(client.call("HSET", "large", *fields), 1500 if turn else 2000)
        for client in self.clients:
            self.assertEqual(client.call("HLEN", "large"), 14000)
        self.assertEqual(self.total("read-repairs"), 0)

    def test_a_batch_deletes_keys_of_any_kind(self):
        client = self.clients[0]
        client.pipeline([("SET", "string", 1), ("INCR", "counter"), ("HSET", "hash", "a", 1),
                         ("SET", "large", "x" * 100_000), ("SET", "expiring", 1, "EX", 1000),
                         ("DYN.PUT", "siblings", "", "a"), ("DYN.PUT", "siblings", "", "b")])
        keys = ["string", "counter", "hash", "large", "expiring", "siblings"]
        self.assertEqual(client.pipeline([("UNLINK", key) for key in [*keys, "absent", *keys]]),
                         [1] * len(keys) + [0] * (1 + len(keys)))
        for reader in self.clients:
            self.assertEqual(reader.call("EXISTS", *keys), 0)
        self.assertEqual(client.call("INCR", "counter"), 1)


if __name__ == "__main__":
    unittest.main()
