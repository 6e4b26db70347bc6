"""FT.AGGREGATE, cursors, FT.TAGVALS and aliases: their replies, errors and rights."""

import time
import unittest

from cluster import Cluster, pairs, wait_until
from searching import CREATE, book, fill, found, vector

BY_SHELF = ("* GROUPBY 1 @shelf REDUCE COUNT 0 AS books REDUCE SUM 1 @year AS years "
            "SORTBY 2 @years DESC")
KEYS = "* LOAD 1 @__key WITHCURSOR COUNT 7"


class OnARing(unittest.TestCase):
    NODES = 4
    OPTIONS = {}

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(cls.NODES, **cls.OPTIONS))

    def setUp(self):
        self.clients = [self.enterContext(node.connect()) for node in self.ring.nodes]
        self.client, self.other = self.clients[0], self.clients[-1]
        self.call = self.client.call
        self.call("FLUSHALL")
        fill(self.client, 20)

    def aggregate(self, line, *more, index="books"):
        return self.other.call("FT.AGGREGATE", index, *line.split(), *more)

    def refusal(self, line, *more):
        reply = self.other.ask(*line.split(), *more)
        self.assertIsInstance(reply, Exception, line)
        return str(reply)

    def become(self, *rules):
        self.call("ACL", "SETUSER", "user", "reset", "on", "nopass", *rules)
        self.other.call("AUTH", "user", "any")

    def test_replies_in_both_protocols(self):
        odd, even = ([b"shelf", shelf, b"books", b"10", b"years", years]
                     for shelf, years in ((b"odd", b"100"), (b"even", b"90")))
        self.assertEqual(self.aggregate(BY_SHELF), [2, odd, even])
        self.assertEqual(self.aggregate(BY_SHELF + " WITHCURSOR"), [[2, odd, even], 0])
        self.assertEqual(self.aggregate("* LIMIT 0 0"), [20])
        self.assertEqual(self.aggregate("* FILTER @year<3 LIMIT 0 0"), [3])
        self.assertEqual(self.aggregate("* LOAD * LIMIT 0 1")[1], self.call("HGETALL", "book:0"))
        self.assertEqual(self.aggregate("* LIMIT 1 2 GROUPBY 0 REDUCE TOLIST 1 @year AS all"),
                         [1, [b"all", [b"1", b"10"]]])
        self.other.call("HELLO", 3)
        row = {b"shelf": b"odd", b"books": b"10", b"years": b"100"}
        page = {"attributes": [], "format": "STRING", "total_results": 2, "warning": [],
                "results": [{"extra_attributes": row, "values": []}]}
        self.assertEqual(self.aggregate(BY_SHELF + " MAX 1"), page)
        self.assertEqual(self.aggregate(BY_SHELF + " MAX 1 WITHCURSOR"), [page, 0])
        self.assertEqual(self.other.raw("FT.TAGVALS", "books", "shelf"),
                         b"~2\r\n$4\r\neven\r\n$3\r\nodd\r\n")

    def test_distances_and_scores_are_properties(self):
        self.call("HSET", "book:5", "title", "lamp")
        options = "ADDSCORES SCORER TFIDF LOAD 1 @__key DIALECT 2 PARAMS 2 p".split()
        _, *rows = self.other.call("FT.AGGREGATE", "books", "(~lamp)=>[KNN 2 @v $p AS d]",
                                   *options, vector(4.25, 0), "SORTBY", 2, "@__score", "DESC")
        rows = [pairs(row) for row in rows]
        self.assertEqual([(row["__key"], row["d"]) for row in rows],
                         [(b"book:5", b"0.5625"), (b"book:4", b"0.0625")])
        score = self.call("FT.SEARCH", "books", "lamp", "WITHSCORES", "NOCONTENT")[2]
        self.assertAlmostEqual(float(rows[0]["__score"]), float(score))
        self.assertAlmostEqual(float(self.aggregate("lamp ADDSCORES")[1][1]), float(score))

    def test_json_documents(self):
        self.call(*"FT.CREATE j ON JSON SCHEMA $.tags[*] AS tag TAG".split())
        self.call("JSON.SET", "a", "$", '{"tags":["Red","blue"],"n":10}')
        self.call("JSON.SET", "b", "$", '{"n":9}')
        self.assertEqual(self.other.call("FT.TAGVALS", "j", "tag"), [b"blue", b"red"])
        self.assertEqual(self.aggregate("* LOAD 3 $.n AS n LOAD * SORTBY 1 @n MAX 1", index="j"),
                         [2, [b"n", b"9", b"$", b'{"n":9}']])

    def test_json_values_keep_their_types(self):
        def of(field, steps):
            reply = self.aggregate(f"* LOAD 3 {field} AS v {steps}", index="j")
            return [row[-1] for row in reply[1:]]

        self.call(*"FT.CREATE j ON JSON SCHEMA $.paid AS paid TAG $.n AS n NUMERIC".split())
        for key, document in enumerate((
                '{"s":"1.10","paid":true,"n":null,"id":9007199254740993,"any":"null"}',
                '{"s":"1.1","paid":false,"n":2.5,"id":9007199254740992,"any":[1]}',
                '{"s":"1.9","paid":"true","id":10000000000000000,"any":"\\"a\\n"}')):
            self.call("JSON.SET", key, "$", document)
        self.assertEqual(of("$.s", "GROUPBY 1 @v"), [b"1.1", b"1.10", b"1.9"])
        self.assertEqual(of("$.s", "FILTER @v=='1.1'"), [b"1.1"])
        self.assertEqual(of("@paid", ""), [b"1", b"0", b"true"])
        self.assertEqual(of("@n", "LIMIT 0 2"), [None, b"2.5"])
        self.assertEqual(of("$.any", ""), [b"null", b"[1]", b'"a\n'])
        self.assertEqual(of("$.id", "GROUPBY 1 @v"),
                         [b"9007199254740992", b"9007199254740993", b"10000000000000000"])
        self.assertEqual(of("$.id", "FILTER @v=='9007199254740993'"), [b"9007199254740993"])

    def test_a_temporary_index_takes_its_documents_along(self):
        create = "FT.CREATE t PREFIX 1 book:1 TEMPORARY {} SCHEMA year NUMERIC".format
        self.assertIn("1 second or more", self.refusal(create(0)))
        self.call(*create(999).split())
        self.call("FT.DROPINDEX", "t", "_FORCEKEEPDOCS")
        self.assertEqual(len(found(self.client)), 20)
        self.call(*create(999).split())
        self.call("FT.DROPINDEX", "t")
        self.assertEqual(len(found(self.client)), 9)
        self.client.pipeline(list(map(book, range(1000, 1700))))
        self.call(*create(1).split())
        deadline = time.monotonic() + 30
        while self.call("EXISTS", "book:1000", "book:1499") == 2:
            self.assertLess(time.monotonic(), deadline, "no document goes")
        self.call(*book(1999))  # behind the first page
        wait_until(lambda: self.call("FT._LIST") == [b"books"], "the index expires")
        self.assertEqual(self.call("DEL", "book:1999"), 1)
        self.assertEqual(found(self.client), [0, *range(2, 10)])
        self.become("+@all", "-del", "~*")
        self.assertRegex(self.refusal(create(1)), "^NOPERM TEMPORARY")

    def test_a_cursor_gives_each_key_once_through_any_node_while_keys_change(self):
        self.client.pipeline(list(map(book, range(20, 700))))
        (_, *rows), cursor = self.aggregate(KEYS)
        while cursor:
            self.call("HINCRBY", f"book:{len(rows) % 700}", "year", 1000)
            client = self.clients[len(rows) % self.NODES]
            (_, *page), cursor = client.call("FT.CURSOR", "READ", "books", cursor, "COUNT", 33)
            self.assertTrue(len(page) == 33 or not cursor)
            rows += page
        self.assertEqual([key for _, key in rows], sorted(b"book:%d" % n for n in range(700)))

    def test_a_cursor_ends_by_del_or_when_idle(self):
        _, cursor = self.aggregate(KEYS)
        self.assertEqual(self.call("FT.CURSOR", "DEL", "books", cursor), "OK")
        self.assertRegex(self.refusal("FT.CURSOR READ books", cursor), "^Cursor not found")
        self.assertEqual(str(self.client.ask("FT.CURSOR", "DEL", "books", cursor)),
                         "Cursor does not exist")
        _, cursor = self.aggregate(KEYS + " MAXIDLE 1")
        self.other.call("SELECT", 1)
        wait_until(lambda: "idle" in self.refusal("FT.CURSOR READ books", cursor), "it ends")

    def test_a_cursor_ends_with_its_index(self):
        self.assertEqual(len(found(self.other)), 20)
        _, cursor = self.aggregate(KEYS)
        self.other.call("FT.DROPINDEX", "books")
        self.other.call(*CREATE)
        self.assertRegex(self.refusal("FT.CURSOR READ books", cursor), "^Cursor not found.*index")

    def test_errors_name_their_cause(self):
        for line, cause in (("FT.AGGREGATE none *", "none: no such index"),
                            ("FT.AGGREGATE books * APPLY 1/@year AS x", "divides by zero"),
                            ("FT.AGGREGATE books * FILTER " + "(" * 5000, "too deep"),
                            ("FT.AGGREGATE books * GROUPBY 1 @colour", "'@colour' is not loaded"),
                            ("FT.AGGREGATE books @year:[1", "^Syntax error"),
                            ("FT.CURSOR READ books x", "Bad cursor ID"),
                            ("FT.CURSOR READ books 0", "^Cursor not found"),
                            ("FT.CURSOR GC books 0", "READ or DEL"),
                            ("FT.TAGVALS books year", "Not a tag field"),
                            ("FT.TAGVALS books colour", "No such field"),
                            ("FT.ALIASADD a none", "Unknown index name"),
                            ("FT.ALIASADD books books", "an index has this name"),
                            ("FT.ALIASDEL a", "Alias does not exist")):
            self.assertRegex(self.refusal(line), cause)

    def test_a_user_aggregates_only_its_keys_and_reads_only_its_cursors(self):
        _, foreign = self.call("FT.AGGREGATE", "books", *KEYS.split())
        self.call("FT.ALIASADD", "shop", "books")
        self.become("+@all", "~book:1*")
        self.assertEqual(self.aggregate("* GROUPBY 0 REDUCE COUNT 0 AS n"), [1, [b"n", b"11"]])
        self.other.call(*"FT.CREATE mine PREFIX 1 book:1 SCHEMA shelf TAG".split())
        for line in (f"FT.CURSOR READ books {foreign}", f"FT.CURSOR DEL books {foreign}",
                     "FT.ALIASADD a books", "FT.ALIASDEL shop", "FT.ALIASUPDATE shop mine",
                     "FT.DROPINDEX shop"):
            self.assertRegex(self.refusal(line), "^NOPERM")
        _, own = self.aggregate(KEYS)
        self.become("+@all", "~book:1")
        self.assertRegex(self.refusal("FT.CURSOR READ books", own), "^NOPERM.*rights")
        self.assertEqual(self.other.call("FT.TAGVALS", "books", "shelf"), [b"odd"])

    def test_an_alias_stands_for_its_index_and_goes_with_it(self):
        self.call(*"FT.CREATE teens PREFIX 1 book:1 SCHEMA year NUMERIC".split())
        self.call("FT.ALIASADD", "shop", "books")
        self.assertEqual(self.refusal("FT.ALIASADD shop teens"), "Alias already exists")
        self.assertIn("an alias has", self.refusal("FT.CREATE shop SCHEMA a TAG"))
        self.assertEqual(self.aggregate("* LIMIT 0 0", index="shop"), [20])
        self.call("FT.ALIASUPDATE", "shop", "teens")
        self.assertEqual(self.other.call("FT.SEARCH", "shop", "*", "LIMIT", 0, 0), [11])
        self.assertEqual(self.other.call("FT.INFO", "shop")[1], b"teens")
        self.assertEqual(self.other.call("FT._LIST"), [b"books", b"teens"])
        self.other.call("FT.DROPINDEX", "shop", "DD")
        self.assertEqual(len(found(self.client)), 9)
        for ending in ("FT.ALIASDEL shop", "FT.DROPINDEX shop", "FLUSHDB"):
            self.call("FT.ALIASADD", "shop", "books")
            self.call(*ending.split())
            self.client.ask(*CREATE)
            self.assertEqual(self.refusal("FT.SEARCH shop *"), "shop: no such index")


class InAStrictDatabase(OnARing):
    OPTIONS = {"together": "0-15", "strict": "0"}


class InACache(OnARing):
    NODES = 2
    OPTIONS = {"engine": "memory", "maxmemory": "64mb", "maxmemory_policy": "allkeys-lru"}


if __name__ == "__main__":
    unittest.main()
