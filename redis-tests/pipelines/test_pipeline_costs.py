"""Counts what pipelines cost a ring: the messages on its bus, and the bytes in its logs."""

import itertools
import re
import unittest

from cluster import ReplyError, pairs, wait_until
from pipeline_rings import CACHE, SHARDED, STRICT, UNSHARDED, SharedRing
from random_pipelines import CALL, sha_of

TRIES = 5  # gossip and repair also send messages, so the cheapest try counts


def requests_on(key):
    return [[("GET", key)], [("INCR", key)], [("GET", key)],
            [("MULTI",), ("INCR", key), ("EXPIRE", key, 900), ("EXEC",)],
            [("EVALSHA", sha_of(CALL), 1, key, "INCR", key)],
            [("FCALL", "call", 1, key, "INCR", key)], [("EXPIRE", key, 900)], [("GET", key)]]


class Messages(SharedRing):
    def received(self):
        return sum(pairs(admin.call("DYN.STATUS"))["messages-received"] for admin in self.admins)

    def cost(self, client, commands):
        before = self.received()
        replies = client.pipeline(commands)
        self.assertEqual([reply for reply in replies if isinstance(reply, ReplyError)], [])
        return self.received() - before

    def expect_few_messages(self, user=None, listens=False):
        """A request that travels alone needs at least two messages. A script or an EXEC waits for
        the earlier writes of another slot, so the pipeline changes its slot only once."""
        keys = ["app:{%d}%d" % (i // 4, i) for i in range(8)]
        requests = [request for key in keys for request in requests_on(key)]
        for db, place in itertools.product(self.databases, (0, -1)):
            with self.subTest(db=db, at_home=place == 0):
                node = self.ring.in_order_of(keys[0], db)[place]
                client = self.connect(node, db, user)
                with node.connect() as subscriber:  # at another node, each event is a message
                    if listens:
                        subscriber.call("PSUBSCRIBE", "__key*")
                    wait_until(lambda: sum(admin.call("PUBLISH", "__key", "")
                                           for admin in self.admins) == listens * self.size)
                    together = min(self.cost(client, sum(requests, [])) for _ in range(TRIES))
                self.assertGreater(together, 0)
                self.assertLessEqual(together, len(requests))

    def test_a_mixed_pipeline_shares_its_messages(self):
        self.expect_few_messages()

    def test_so_does_that_of_a_restricted_user(self):
        self.expect_few_messages("app")

    def test_so_does_one_with_events(self):
        for admin in self.admins:
            admin.call("CONFIG", "SET", "notify-keyspace-events", "KEA")
        self.expect_few_messages(listens=True)


class Ring(Messages, unittest.TestCase):
    def logged(self):
        return sum(int(re.search(rb"log_bytes_written:(\d+)", admin.call("INFO", "persistence"))[1])
                   for admin in self.admins)

    def test_strict_reads_beside_writes_add_little_to_the_logs(self):
        page = b"x" * 10000
        reads, turns = 20, 10
        for number, node in enumerate(self.ring.nodes):
            with self.subTest(node=number):
                client = self.connect(node, STRICT)
                client.call("MSET", "page", page, "views", 0)
                before = self.logged()
                for turn in range(turns):
                    replies = client.pipeline([("GET", "page")] * reads + [("INCR", "views")])
                    self.assertTrue(replies == [page] * reads + [turn + 1])
                self.assertIn(self.logged() - before, range(1, turns * reads * len(page) // 10))


class CacheRing(Messages, unittest.TestCase):
    options = CACHE
    databases = (SHARDED, UNSHARDED)


if __name__ == "__main__":
    unittest.main()
