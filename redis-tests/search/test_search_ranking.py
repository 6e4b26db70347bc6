"""Text ranks by BM25, with the same scores through every node, in each kind of ring."""

import math
import random
import unittest

from cluster import Cluster, wait_until

WORDS = "cart wheel horse road town river".split()


def plain_ranking(texts, words, knows_counts=True):
    """Pairs of a key and its score, for a query that needs one of the words."""
    mean = sum(map(len, texts.values())) / len(texts) if knows_counts else 32
    scores = {}
    for word in words:
        having = [key for key, text in texts.items() if word in text]
        idf = math.log(1 + (len(texts) - len(having) + 0.5) / (len(having) + 0.5))
        for key in having:
            times = texts[key].count(word)
            part = times * 2.2 / (times + 1.2 * (0.25 + 0.75 * len(texts[key]) / mean))
            scores[key] = scores.get(key, 0) + (idf if knows_counts else 1) * part
    return sorted(scores.items(), key=lambda hit: (-hit[1], hit[0]))


def ranking(client, query, *options):
    reply = client.call("FT.SEARCH", "notes", query, "WITHSCORES", "NOCONTENT", *options)
    return list(zip(reply[1::2], map(float, reply[2::2])))


class OnARing(unittest.TestCase):
    NODES = 5
    OPTIONS = {}

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(cls.NODES, **cls.OPTIONS))

    def setUp(self):
        self.clients = [self.enterContext(node.connect()) for node in self.ring.nodes]
        self.client = self.clients[0]
        self.client.call("FLUSHALL")
        self.client.call(*"FT.CREATE notes PREFIX 1 note: SCHEMA text TEXT n NUMERIC".split())
        self.random = random.Random(1)
        self.texts = {}
        self.write(300)

    def write(self, count):
        commands = []
        for number in self.random.sample(range(400), count):
            key = b"note:%d" % number
            self.texts[key] = self.random.choices(WORDS, k=self.random.randint(1, 9))
            commands.append(("HSET", key, "text", " ".join(self.texts[key]), "n", number))
        self.client.pipeline(commands)

    def await_ranking(self, client, words, expected, offset=0):
        """A write reaches its last replica after its reply."""
        def agrees():
            got = ranking(client, "|".join(words), "LIMIT", offset, len(expected))
            return len(got) == len(expected) and all(
                a[0] == b[0] and math.isclose(a[1], b[1]) for a, b in zip(got, expected))
        wait_until(agrees, f"the ranking of {words}")

    def test_every_node_has_the_plain_scores_while_the_documents_change(self):
        for _ in range(5):
            words = self.random.sample(WORDS, self.random.randint(1, 3))
            for client in self.clients:
                self.await_ranking(client, words, plain_ranking(self.texts, words)[3:23], 3)
            self.write(50)
            self.client.call("DEL", self.texts.popitem()[0])

    def test_scores_in_both_protocols_and_beside_other_orders(self):
        expected = plain_ranking(self.texts, ["cart"])
        key, score = expected[0]
        for client in self.clients:
            self.await_ranking(client, ["cart"], expected[:1])
        best = ("FT.SEARCH", "notes", "cart", "LIMIT", 0, 1, "RETURN", 1, "n")
        self.assertEqual(self.client.call(*best), [len(expected), key, [b"n", key[5:]]])
        reply = self.client.call(*best, "WITHSCORES", "SCORER", "BM25STD")
        self.assertAlmostEqual(float(reply.pop(2)), score)
        self.assertEqual(reply, self.client.call(*best))
        by_number = ranking(self.client, "~cart", "SORTBY", "n")
        self.assertEqual([hit[0] for hit in by_number],
                         sorted(self.texts, key=lambda name: int(name[5:]))[:10])
        for name, got in by_number:
            self.assertAlmostEqual(got, dict(expected).get(name, 0))
        self.client.call("HELLO", 3)
        hit, = self.client.call(*best, "WITHSCORES")["results"]
        self.assertEqual(list(hit), ["id", "score", "extra_attributes", "values"])
        self.assertAlmostEqual(hit["score"], score)

    def test_scores_tell_a_user_nothing_of_keys_that_it_may_not_read(self):
        own = {key: text for key, text in self.texts.items() if key.startswith(b"note:1")}
        for pattern, expected in (("~note:1*", plain_ranking(own, WORDS[:2], False)),
                                  ("~no*", plain_ranking(self.texts, WORDS[:2]))):
            self.client.call("ACL", "SETUSER", "user", "reset", "on", "nopass", "+@all", pattern)
            self.client.call("AUTH", "user", "any")
            self.await_ranking(self.client, WORDS[:2], expected[:10])


class InAnUnshardedDatabase(OnARing):
    NODES = 4
    OPTIONS = {"together": "0-15"}


class InAStrictDatabase(OnARing):
    NODES = 3
    OPTIONS = {"together": "0-15", "strict": "0"}


class InACache(OnARing):
    NODES = 4
    OPTIONS = {"engine": "memory", "maxmemory": "64mb", "maxmemory_policy": "allkeys-lru"}


if __name__ == "__main__":
    unittest.main()
