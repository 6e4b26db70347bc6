"""redisvl: the uses of its README. It writes through one node, and reads through another.

    python redisvl_uses.py WRITER_URL READER_URL KILLED_FILE"""

import asyncio
import json
import pathlib
import subprocess
import sys
import unittest

from redisvl.extensions.cache.embeddings import EmbeddingsCache
from redisvl.extensions.cache.llm import SemanticCache
from redisvl.extensions.message_history import SemanticMessageHistory
from redisvl.extensions.router import Route, SemanticRouter
from redisvl.index import AsyncSearchIndex, SearchIndex
from redisvl.query import (AggregateHybridQuery, CountQuery, FilterQuery, HybridQuery, RangeQuery,
                           TextQuery, VectorQuery)
from redisvl.query.filter import Geo, GeoRadius, Num, Tag, Text
from redisvl.utils.vectorize import CustomVectorizer

*URLS, KILLED_FILE = sys.argv[1:]
FIELDS = [
    {"name": "name", "type": "tag"},
    {"name": "price", "type": "numeric"},
    {"name": "shop", "type": "geo"},
    {"name": "about", "type": "text", "attrs": {"sortable": True}},
    {"name": "embedding", "type": "vector", "attrs": {
        "algorithm": "hnsw", "datatype": "float32", "dims": 4, "distance_metric": "cosine"}}]
check = unittest.TestCase()


def embed(text, **unused):
    """A made-up model. Its last dimension keeps the vector from being zero."""
    return [float(topic in text) for topic in ("wheel", "lamp", "bell")] + [0.01]


MODEL = CustomVectorizer(embed)
WHEEL = embed("wheel")


def part(name, price, about, shop="13.4,52.52"):
    return {"name": name, "price": price, "about": about, "shop": shop, "embedding": embed(about)}


class Parts:
    def __init__(self):
        index = {"name": "part-index", "prefix": "part", "storage_type": "json"}
        self.writer = SearchIndex.from_dict({"index": index, "fields": FIELDS}, redis_url=URLS[0])
        self.writer.create()
        self.writer.load([part("a", 80, "spare wheel"), part("b", 30, "wheel lamps"),
                          part("c", 9, "brass bell", "2.35,48.86")], id_field="name")
        self.reader = SearchIndex.from_existing("part-index", redis_url=URLS[1])

    def finds(self, names, query):
        found = [hit["id"] for hit in self.reader.query(query)]
        check.assertEqual(found, [f"part:{name}" for name in names], str(query))

    def read(self):
        cheap = Num("price") <= 30
        check.assertEqual(self.reader.fetch("a"), part("a", 80, "spare wheel"))
        self.finds("ab", VectorQuery(WHEEL, "embedding", num_results=2, ef_runtime=100))
        self.finds("c", VectorQuery(WHEEL, "embedding",
                                    filter_expression=(Tag("name") == ["a", "c"]) & cheap))
        self.finds("ab", RangeQuery(WHEEL, "embedding", distance_threshold=0.5))
        self.finds("b", RangeQuery(WHEEL, "embedding", distance_threshold=0.5,
                                   filter_expression=cheap))
        self.finds("ba", FilterQuery(Text("about") % "whe*", sort_by="price"))
        self.finds("cb", FilterQuery(Text("about") != "spare wheel", sort_by="about"))
        self.finds("c", FilterQuery(Geo("shop") == GeoRadius(2.3, 48.9, 20, "km")))
        check.assertEqual(self.reader.query(CountQuery(cheap)), 2)
        self.finds("ba", TextQuery("wheel lamp", "about", stopwords=None))
        for alpha, names in ((1.0, "abc"), (0.1, "cab")):
            hybrid = AggregateHybridQuery("bell", "about", WHEEL, "embedding", alpha=alpha,
                                          return_fields=["name"], stopwords=None)
            check.assertEqual([row["name"] for row in self.reader.query(hybrid)], list(names))

    def change(self):
        self.writer.load([part("d", 5, "wheel, lamp and bell")], id_field="name")
        self.finds("abdc", VectorQuery(WHEEL, "embedding"))
        check.assertRegex(self.rvl("stats"), r"num_docs\W+4 ")
        check.assertIn("COSINE", self.rvl("index", "info"))
        self.writer.delete()
        check.assertFalse(self.reader.exists())
        check.assertIsNone(self.reader.fetch("a"))

    @staticmethod
    def rvl(*words):
        program = pathlib.Path(sys.executable).with_name("rvl")
        return subprocess.check_output([program, *words, "-i", "part-index", "--url", URLS[1]],
                                       text=True)


class Caches:
    def __init__(self):
        # The second one compares its schema with the reply to FT.INFO.
        self.writer, self.reader = (
            SemanticCache("answers", distance_threshold=0.1, vectorizer=MODEL, redis_url=url)
            for url in URLS)
        self.writer.store("How large is the wheel?", "28 inches", ttl=600)
        self.vectors = EmbeddingsCache("vectors", ttl=600, redis_url=URLS[0])
        CustomVectorizer(embed, cache=self.vectors).embed("wheel")

    def answers(self, prompt):
        return [hit["response"] for hit in self.reader.check(prompt)]

    def read(self):
        check.assertEqual(self.answers("Which wheel fits?"), ["28 inches"])
        check.assertEqual(self.answers("Is the bell loud?"), [])

    def change(self):
        self.reader.set_ttl(600)  # now each hit also writes
        self.writer.store("How loud is the bell?", "very")
        check.assertEqual(self.answers("Is the bell loud?"), ["very"])
        self.writer.clear()
        check.assertEqual(self.answers("Which wheel fits?"), [])
        blank = CustomVectorizer(lambda text, **unused: [0.0] * 4, cache=self.vectors)
        check.assertEqual(blank.embed("wheel"), WHEEL)


class History:
    MESSAGES = [{"role": "user", "content": "My wheel wobbles."},
                {"role": "system", "content": "Offer a bell."},
                {"role": "llm", "content": "Tighten the spokes.", "metadata": {"tokens": 4}}]

    def __init__(self):
        self.writer, self.reader = (
            SemanticMessageHistory("chat", session_tag="ride-1", distance_threshold=0.7,
                                   vectorizer=MODEL, redis_url=url) for url in URLS)
        self.writer.add_messages(self.MESSAGES)

    def read(self):
        check.assertEqual(self.reader.get_recent(top_k=1), self.MESSAGES[2:])
        check.assertEqual(self.reader.get_recent(role=["user", "system"]), self.MESSAGES[:2])
        check.assertEqual(self.reader.get_relevant("wheel", top_k=1), self.MESSAGES[:1])

    def change(self):
        message = {"role": "user", "content": "Now the lamp fails."}
        self.writer.add_message(message)
        check.assertEqual(self.reader.get_relevant("lamp"), [message])


class Router:
    def __init__(self):
        routes = [Route(name="repairs", references=["wheel", "bent wheel"], distance_threshold=0.4),
                  Route(name="lights", references=["lamp"], distance_threshold=0.35)]
        self.writer = SemanticRouter("topics", routes, vectorizer=MODEL, redis_url=URLS[0])
        self.reader = SemanticRouter("topics", routes, vectorizer=MODEL, redis_url=URLS[1])

    def read(self):
        check.assertEqual(self.reader("My wheel wobbles.").name, "repairs")
        check.assertIsNone(self.reader("Is the bell loud?").name)
        both = self.reader.route_many("a lamp on the wheel", max_k=2)
        check.assertEqual({match.name for match in both}, {"repairs", "lights"})

    def change(self):
        self.writer.add_route_references("lights", ["bell"])
        check.assertEqual(self.reader("Is the bell loud?").name, "lights")


async def check_other_connections(schema):
    async with AsyncSearchIndex(schema, redis_url=URLS[1]) as index:
        check.assertEqual(await index.query(CountQuery("*")), 3)
    sentinels = ",".join(url.removeprefix("redis://") for url in URLS)
    with SearchIndex(schema, redis_url=f"redis+sentinel://{sentinels}/mymaster") as index:
        check.assertEqual(index.query(CountQuery("*")), 3)


def check_refusal(index):
    """HybridQuery sends Redis 8.4's command. The error must name it."""
    with check.assertRaisesRegex(Exception, "(?i)FT.HYBRID"):
        index.query(HybridQuery("wheel", "about", WHEEL, "embedding", stopwords=None))


def check_pagination():
    schema = {"index": {"name": "spokes", "prefix": "spoke"},
              "fields": [{"name": "number", "type": "numeric"}]}
    writer, reader = (SearchIndex.from_dict(schema, redis_url=url) for url in URLS)
    writer.create()
    writer.load([{"number": number} for number in range(20_000)], batch_size=1000)
    pages = reader.paginate(FilterQuery("*", ["number"], sort_by="number"), page_size=900)
    check.assertEqual([int(hit["number"]) for page in pages for hit in page], list(range(20_000)))
    writer.delete(drop=False)


def main():
    uses = [Parts(), Caches(), History(), Router()]
    check_refusal(uses[0].reader)
    check_pagination()
    asyncio.run(check_other_connections(uses[0].reader.schema))

    def read():
        for use in uses:
            use.read()

    read()
    print("half", flush=True)
    while not pathlib.Path(KILLED_FILE).exists():
        read()
    read()
    for use in uses:
        use.change()
    print(json.dumps({"passed": True}))


if __name__ == "__main__":
    main()
