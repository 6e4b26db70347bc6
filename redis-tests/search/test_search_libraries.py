"""The commands that libraries send by default, large documents, and the default dialect."""

import json
import unittest

from cluster import Cluster, pairs, wait_until
from searching import vector


class OnARing(unittest.TestCase):
    OPTIONS = {}

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(3, **cls.OPTIONS))

    def setUp(self):
        self.client = self.enterContext(self.ring.nodes[0].connect())
        self.other = self.enterContext(self.ring.nodes[-1].connect())
        self.call = self.client.call
        self.call("FLUSHALL")

    def create(self, line):
        self.call("FT.CREATE", "i", *line.split())

    def store(self, **documents):
        for key, document in documents.items():
            self.call("JSON.SET", key, "$", json.dumps(document))

    def keys(self, query, *options):
        keys = self.other.call("FT.SEARCH", "i", query, "NOCONTENT", *options)[1:]
        return b" ".join(sorted(keys)).decode()

    def test_redis_om_for_spring(self):
        self.create("ON JSON PREFIX 1 p LANGUAGE english SCORE 1.0 SCHEMA $.name AS name TEXT "
                    "$.mail AS mail TAG SEPARATOR | $.age AS age NUMERIC SORTABLE "
                    "$.home AS home GEO $.tags[*] AS tags TAG INDEXMISSING")
        self.store(p1={"name": "Ada Byron", "mail": "a@b.c", "age": 36, "home": "1,2",
                       "tags": ["x", "y"]}, p2={"name": "Alan", "mail": "t@b.c", "age": 41})
        for query, keys in ((r"@mail:{a\@b\.c}", "p1"), ("@age:-[36 36]", "p2"),
                            ("@age:[(36 inf] -@name:%%%byrne%%%", "p2"), ("@name:*yron", "p1"),
                            ("@tags:{x} @tags:{y}", "p1"), ("@home:[1.0 2.0 1 m]", "p1"),
                            ("(@age:[0 50]) ((@tags:{z})|ismissing(@tags))", "p2")):
            self.assertEqual(self.keys(query, "LIMIT", 0, 10000, "DIALECT", 2), keys, query)

    def test_redis_om_for_dotnet(self):
        self.create("ON Json PREFIX 1 p SCHEMA $.Name AS Name TEXT INDEXMISSING INDEXEMPTY "
                    "$.Tag AS Tag TAG SEPARATOR | INDEXMISSING INDEXEMPTY SORTABLE "
                    "$.Age AS Age NUMERIC $.Home AS Home GEO "
                    "$.V AS V VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2")
        self.store(p1={"Name": "Steve", "Tag": "a b", "Age": 32, "Home": "5,6", "V": [1, 0]},
                   p2={"Name": "", "Tag": "", "Age": 40, "V": [9, 0]}, p3={"Age": 50})
        two = ("DIALECT", 2)
        for query, options, keys in (
                ('(@Tag:{""})', two, "p2"), ('(@Name:"")', two, "p2"),
                ("(ismissing(@Tag))", two, "p3"), ("-(ismissing(@Name))", two, "p1 p2"),
                (r"((@Age:[-inf (33]) | (-@Tag:{a\ b}))", (), "p1 p2 p3"),
                ("(@Name:Steve|Alice|Bob)", (), "p1"), ("*", ("FILTER", "Age", 35, 45), "p2"),
                ("*", ("GEOFILTER", "Home", 5, 6, 1, "km"), "p1"),
                ("(*)=>[KNN 1 @V $0 AS KnnNeighborScore]",
                 ("PARAMS", 2, 0, vector(8, 0), *two), "p2")):
            self.assertEqual(self.keys(query, *options, "LIMIT", 0, 100), keys, query)
        # It compares these flags with its model, to see whether the index is current.
        attributes = dict(pairs(self.other.call("FT.INFO", "i")))["attributes"]
        self.assertEqual(attributes[0][-2:], ["INDEXEMPTY", "INDEXMISSING"])

    def test_the_cache_handler_of_next_js(self):
        self.store(page={"value": {"html": '<a href="x">' * 200_000}, "tags": ["_N_T__blog"]},
                   other={"body": "QUJD" * 1_000_000, "tags": ["shop"]})
        self.create("ON JSON TEMPORARY 31536000 SCHEMA $.tags AS tag TEXT")
        for tag, key in (("_N_T__blog", "page"), ("shop", "other")):
            self.assertEqual(self.keys(f"@tag:({tag})", "LIMIT", 0, 100, "TIMEOUT", 25000), key)

    def test_llamaindex_and_mem0(self):
        self.create("ON HASH PREFIX 1 n SCORE 1.0 SCHEMA id TAG SEPARATOR , text TEXT WEIGHT 1 "
                    "at NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE")
        for number in (1, 2, 900):
            self.call("HSET", f"n{number}", "id", f"u-{number}", "at", number, "v",
                      vector(1, number))
        ids = r"@id:{u\-2}"
        for number in range(3, 1000):
            ids = rf"({ids} | @id:{{u\-{number}}})"
        self.assertEqual(self.keys(ids, "DIALECT", 2), "n2 n900")
        self.assertEqual(self.keys(f"({ids} @at:[0 +inf])=>[KNN 1 @v $vector AS vector_distance]",
                                   "SORTBY", "vector_distance", "ASC", "DIALECT", 2, "LIMIT", 0, 1,
                                   "PARAMS", 2, "vector", vector(1, 0)), "n2")

    def test_a_long_text_is_found_and_deleted(self):
        self.create("SCHEMA session TAG text TEXT")
        text = " ".join(f"word{number % 5000}" for number in range(150_000))
        for key in ("gone", "long"):
            self.call("HSET", key, "session", "s", "text", text + " the last wheels")
        self.call("DEL", "gone")
        self.call("HSET", "short", "session", "s", "text", "wheel")
        self.assertEqual(self.keys("@session:{s}"), "long short")
        self.assertEqual(self.keys('wheel "word4999 last"'), "long")
        self.other.call("FT.DROPINDEX", "i", "DD")
        self.assertEqual(self.call("EXISTS", "long", "short"), 0)

    def test_long_texts_change_beside_searches_for_them(self):
        self.create("SCHEMA text TEXT")
        texts = [" ".join(f"w{first + number}" for number in range(40_000)) + " wheel"
                 for first in (0, 20_000)]
        self.call("HSET", "stays", "text", texts[0])
        writes = [("HSET", "changes", "text", texts[0]), ("HSET", "changes", "text", texts[1]),
                  ("DEL", "changes")]
        for write in writes * 3:
            self.other.send("FT.SEARCH", "i", "wheel w7", "NOCONTENT", "WITHSCORES")
            self.call(*write)
            self.assertIn(b"stays", self.other.read()[1])
            self.assertEqual(self.keys("w59999"), "changes" * (write == writes[1]))
        self.call(*writes[0])
        self.call("FT.DROPINDEX", "i")
        self.create("SCHEMA text TEXT")
        self.assertEqual(self.keys("w7 wheel"), "changes stays")

    def test_a_search_past_its_timeout_gets_an_error(self):
        self.call("HSET", "long", "text", " ".join(f"w{number}s" for number in range(100_000)))
        self.create("SCHEMA text TEXT")
        wait_until(lambda: str(self.other.ask("FT.SEARCH", "i", "w7s", "TIMEOUT", 1))
                   == "Timeout limit was reached", "a search times out")
        self.assertEqual(self.keys("w7s", "TIMEOUT", 0), "long")

    def test_the_dialect_of_the_clients_node_holds_on_all_replicas(self):
        self.create("SCHEMA name TEXT city TEXT")
        for number in range(30):
            self.call("HSET", f"p{number}", "name", "james", "city", "brown")
        count = ("FT.SEARCH", "i", "@name:james brown", "LIMIT", 0, 0)
        self.addCleanup(self.other.call, "CONFIG", "SET", "search-default-dialect", 1)
        self.other.call("CONFIG", "SET", "search-default-dialect", 2)
        self.assertEqual(self.other.call(*count), [30])
        self.assertEqual(self.other.call(*count, "DIALECT", 1), [0])
        self.assertEqual(self.call(*count), [0])
        self.assertEqual(self.other.call("FT.AGGREGATE", *count[1:3], "GROUPBY", 0, "REDUCE",
                                         "COUNT", 0, "AS", "n")[1:], [[b"n", b"30"]])
        self.assertIsInstance(self.other.ask("CONFIG", "SET", "search-default-dialect", 3),
                              Exception)


class InAStrictDatabase(OnARing):
    OPTIONS = {"together": "0-15", "strict": "0"}


if __name__ == "__main__":
    unittest.main()
