"""The replies, errors and rights of FT.*, in each kind of ring."""

import unittest

from cluster import Cluster, pairs, wait_until
from searching import CREATE, book, fill, found, info, vector

NEAREST = ("*=>[KNN 2 @v $p AS d]", "PARAMS", 2, "p", vector(4.25, 0), "DIALECT", 2)


class OnOneNode(unittest.TestCase):
    NODES = 1
    OPTIONS = {}

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(cls.NODES, **cls.OPTIONS))

    def setUp(self):
        self.client = self.enterContext(self.ring.nodes[0].connect())
        self.other = self.enterContext(self.ring.nodes[-1].connect())
        self.call = self.client.call
        self.call("FLUSHALL")
        fill(self.client, 20)

    def refusal(self, *words):
        reply = self.other.ask(*words)
        self.assertIsInstance(reply, Exception)
        return str(reply)

    def become(self, *rules):
        self.call("ACL", "SETUSER", "user", "reset", "on", "nopass", *rules)
        self.other.call("AUTH", "user", "any")

    def test_replies_in_both_protocols(self):
        page = ("FT.SEARCH", "books", "run @shelf:{odd}", "SORTBY", "year", "DESC", "LIMIT", 1, 1)
        self.assertEqual(self.other.call(*page, "RETURN", 1, "year"),
                         [10, b"book:17", [b"year", b"17"]])
        self.assertEqual(self.other.call(*page, "RETURN", 0), [10, b"book:17"])
        self.assertEqual(pairs(self.other.call(*page)[2]), pairs(self.call("HGETALL", "book:17")))
        self.assertEqual(self.other.call("FT.SEARCH", "books", *NEAREST, "RETURN", 1, "d"),
                         [2, b"book:4", [b"d", b"0.0625"], b"book:5", [b"d", b"0.5625"]])
        self.other.call("HELLO", 3)
        self.assertEqual(self.other.call(*page, "RETURN", 1, "year"), {
            "attributes": [], "format": "STRING", "total_results": 10, "warning": [],
            "results": [{"id": b"book:17", "extra_attributes": {b"year": b"17"}, "values": []}]})
        self.assertEqual(self.other.call(*page, "NOCONTENT")["results"],
                         [{"id": b"book:17", "values": []}])
        self.assertEqual(self.other.raw("FT._LIST"), b"~1\r\n$5\r\nbooks\r\n")
        self.assertEqual(self.other.call("FT.INFO", "books")["attributes"][2], {
            "identifier": b"year", "attribute": b"year", "type": b"NUMERIC", "flags": ["SORTABLE"]})

    def test_json_documents(self):
        self.call(*"FT.CREATE j ON JSON SCHEMA $.tags[*] AS tag TAG".split())
        self.call("JSON.SET", "doc", "$", '{"tags":["a"]}')
        self.call("JSON.ARRAPPEND", "doc", "$.tags", '"b"')
        self.assertEqual(self.other.call("FT.SEARCH", "j", "@tag:{b}"),
                         [1, b"doc", [b"$", b'{"tags":["a","b"]}']])

    def test_info_has_the_positions_that_clients_read_and_counts_failures(self):
        self.call("HSET", "book:bad", "year", "soon")
        reply = self.other.call("FT.INFO", "books")
        self.assertEqual([reply[at] for at in (0, 4, 6, 8, 38, 40, 42, 44, 46)],
                         "index_name index_definition attributes num_docs hash_indexing_failures "
                         "indexing percent_indexed gc_stats cursor_stats".split())
        self.assertEqual(reply[5][:4], ["key_type", b"HASH", "prefixes", [b"book:"]])
        self.assertEqual([reply[at] for at in (9, 39, 41, 43)], [20, 1, 0, b"1"])
        self.assertEqual(reply[7][3][6:], ["algorithm", b"HNSW", "data_type", b"FLOAT32", "dim", 2,
                                           "distance_metric", b"L2", "search", b"EXACT"])
        self.assertEqual(self.call("HGET", "book:bad", "year"), b"soon")

    def test_a_pipeline_keeps_its_order(self):
        search = ("FT.SEARCH", "books", "@year:[50 50]", "NOCONTENT")
        replies = self.client.pipeline([book(50), search, ("DEL", "book:50"), search] * 10)
        self.assertEqual([reply[1:] for reply in replies[1::2]], [[b"book:50"], []] * 10)
        replies = self.client.pipeline([("FT.DROPINDEX", "books", "DD"), book(50), CREATE, search])
        self.assertEqual(replies[-1], [1, b"book:50"])

    def test_no_expired_key_is_found(self):
        self.call("PEXPIRE", "book:3", 20)
        wait_until(lambda: not self.other.call("EXISTS", "book:3"), "the key expires")
        self.assertEqual(found(self.other, "@year:[2 4]"), [2, 4])

    def test_a_drop_holds_on_all_nodes_and_deletes_only_with_dd(self):
        self.assertEqual(len(found(self.other)), 20)
        self.call("FT.DROPINDEX", "books", "")
        self.assertEqual(self.refusal("FT.SEARCH", "books", "*"), "books: no such index")
        for name in ("FT.INFO", "FT.DROPINDEX"):
            self.assertEqual(self.refusal(name, "books"), "Unknown index name")
        self.assertEqual(self.call("EXISTS", "book:1"), 1)
        self.client.pipeline([CREATE, ("SET", "book:string", 1), ("HSET", "else", "year", 1),
                              *map(book, range(20, 600))])
        self.other.call("FT.DROPINDEX", "books", "DD")
        self.assertEqual(sorted(self.call("KEYS", "*")), [b"book:string", b"else"])
        self.assertEqual(self.call("FT._LIST"), [])

    def test_each_database_has_its_own_indexes_and_a_flush_drops_them(self):
        self.other.call("SELECT", 1)
        self.assertEqual(self.other.call("FT._LIST"), [])
        fill(self.other, 2)
        self.assertEqual(found(self.other), [0, 1])
        self.other.call("FLUSHDB")
        self.assertEqual(self.other.call("FT._LIST"), [])
        self.assertEqual(len(found(self.client)), 20)

    def test_errors_name_their_cause(self):
        self.assertEqual(self.refusal(*CREATE), "Index already exists")
        for line, cause in (("FT.HYBRID books *", "'FT.HYBRID'.*search has only"),
                            ("FT.SEARCH books * EXPLAINSCORE", "EXPLAINSCORE"),
                            ("FT.SEARCH books @year:[1", "^Syntax error"),
                            ("FT.SEARCH books " + "(" * 5000, "deep"),
                            ("FT.CREATE i NOFREQS SCHEMA a TAG", "NOFREQS"),
                            ("FT.DROPINDEX books DDD", "DDD"),
                            ("FT.DROPINDEX books DD now", "now")):
            self.assertRegex(self.refusal(*line.split()), cause)
        self.assertIn("bytes", self.refusal("FT.SEARCH", "books", *NEAREST[:4], vector(1)))
        for words in (CREATE, ("FT.SEARCH", "books", "*"), ("FT.INFO", "books"), ("FT._LIST",),
                      ("FT.DROPINDEX", "books")):
            self.assertIn("not allowed from script",
                          self.refusal("EVAL", "return redis.call(unpack(ARGV))", 0, *words))
            self.assertRegex(str(self.other.pipeline([("MULTI",), words, ("EXEC",)])),
                             "not allowed inside a transaction.*EXECABORT")

    def test_a_user_finds_and_counts_only_what_it_may_read(self):
        self.call("HSET", "book:secret", "year", "secret")
        self.become("+@search", "%R~book:1?", "%W~book:2", "(+ft.search ~book:7)", "(+get ~*)")
        self.assertEqual(found(self.other), [7, *range(10, 20)])
        self.assertEqual(found(self.other, *NEAREST), [7, 10])
        self.assertEqual(self.other.call("FT.SEARCH", "books", "*", "LIMIT", 0, 0), [11])
        facts = info(self.other)
        self.assertEqual((facts["num_docs"], facts["hash_indexing_failures"]), (10, 0))
        self.assertNotIn("secret", str(facts))
        self.become("+ft.info|books", "~book:*")
        self.assertEqual(info(self.other)["hash_indexing_failures"], 1)
        self.become("+@read")
        self.assertEqual(self.other.call("FT.SEARCH", "books", "*"), [0])
        self.assertRegex(self.refusal("FT.DROPINDEX", "books"), "^NOPERM")

    def test_a_user_creates_and_drops_only_indexes_of_its_keys(self):
        self.become("+@all", "~mine:*")
        for line in ("FT.DROPINDEX books", "FT.CREATE i SCHEMA a TAG",
                     "FT.CREATE i PREFIX 2 mine: book: SCHEMA a TAG"):
            self.assertRegex(self.refusal(*line.split()), "^NOPERM")
        self.other.call(*"FT.CREATE i PREFIX 1 mine: SCHEMA a TAG".split())
        self.other.call("FT.DROPINDEX", "i")
        self.assertEqual(self.call("FT._LIST"), [b"books"])

    def test_a_flush_drops_an_index_that_another_node_has_just_made(self):
        for _ in range(5):
            self.call(*"FT.CREATE i SCHEMA a TAG".split())
            self.other.call("FLUSHDB")
            self.assertEqual(self.call("FT._LIST"), [])

    def test_dd_needs_the_right_to_delete_each_key_of_the_prefixes(self):
        for rules in ("+@all ~book:1*", "+@all %R~*", "+@all ~book:?", "+@all ~book:\\*",
                      "+@search ~*"):
            self.become(*rules.split())
            self.assertRegex(self.refusal("FT.DROPINDEX", "books", "DD"), "^NOPERM")
        self.assertEqual(len(found(self.client)), 20)
        self.become("+@search", "+del", "%W~b[o]ok*")
        self.other.call("FT.DROPINDEX", "books", "DD")
        self.assertEqual(self.call("KEYS", "*"), [])


class OnARing(OnOneNode):
    NODES = 4


class InAStrictDatabase(OnOneNode):
    NODES = 4
    OPTIONS = {"together": "0-15", "strict": "0"}


class InACache(OnOneNode):
    NODES = 3
    OPTIONS = {"engine": "memory", "maxmemory": "64mb", "maxmemory_policy": "allkeys-lru"}


if __name__ == "__main__":
    unittest.main()
