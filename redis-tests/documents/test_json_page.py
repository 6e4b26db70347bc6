"""Runs the commands, paths and queries of docs/json.md and docs/search.md on `make run`."""

import json
import re
import unittest

from cluster import Connection
from documented import PageTest, commands_of

SCHEMA = ("name TEXT color TAG price NUMERIC shop GEO "
          "v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2")


def examples_under(heading, page):
    """The code in the first column of a section's table."""
    section = page.partition(f"## {heading}\n")[2].partition("\n#")[0]
    cells = "".join(re.findall(r"(?m)^\| (`.*?`) \| ", section))
    return re.findall("`(.*?)`", cells.replace("\\|", "|"))


class JsonPage(PageTest):

    def test_the_page(self):
        self.start_demo()
        page = self.checkout.read("docs/json.md") + self.checkout.read("docs/search.md")
        commands = commands_of(page)
        self.assertGreaterEqual(len(commands), 12)
        for _, text, answer in commands:
            self.say(text, answer)
        with Connection(self.checkout.ports[7001]) as client:
            self.check_paths(client, examples_under("Paths", page))
            self.check_queries(client, examples_under("Queries", page))

    def check_paths(self, client, paths):
        self.assertGreaterEqual(len(paths), 11)
        client.call("JSON.SET", "object", "$", json.dumps({"a": {"b": 1}, "a b": 2}))
        client.call("JSON.SET", "array", "$", json.dumps({"a": [{"n": 2}, {"name": "Ada"}]}))
        for path in paths:
            found = client.call("JSON.MGET", "object", "array", path)
            self.assertTrue(any(map(json.loads, found)), path)

    def check_queries(self, client, queries):
        self.assertGreaterEqual(len(queries), 17)
        client.call("FT.CREATE", "table", "SCHEMA", *SCHEMA.split())
        client.call("HSET", "hit", "name", "Steel wheels", "color", "sky-blue", "price", 40,
                    "shop", "13.3,52.5", "v", bytes(8))
        client.call("HSET", "miss", "name", "Brass bell", "color", "gold", "price", -1,
                    "shop", "2.3,48.9", "v", b"A" * 8)
        for query in queries:
            found = client.call("FT.SEARCH", "table", query, "NOCONTENT", "DIALECT", 2,
                                "PARAMS", 2, "point", bytes(8))
            self.assertEqual(found, [2, b"hit", b"miss"] if query == "*" else [1, b"hit"], query)


if __name__ == "__main__":
    unittest.main()
