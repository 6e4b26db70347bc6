"""The JSON commands on a ring: replies, events, long work, and Debian's redis-py."""

import json
import re
import unittest

from applications.redis_py_json import check_methods
from cluster import Cluster
from tables.json_commands import TABLE


class Json(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(3, notify_keyspace_events="Kd"))

    def setUp(self):
        self.client = self.enterContext(self.ring.nodes[0].connect())

    def test_replies(self):
        for protocol, db in ((2, 0), (3, 0), (2, 1)):
            self.client.call("HELLO", protocol)
            self.client.call("SELECT", db)
            self.client.call("DEL", "k", "a", "b")
            for line in TABLE.strip().splitlines():
                command, replies = line.split(" => ")
                right = replies.split(" || ")[2 - protocol]
                got = self.client.raw(*command.split()).decode().replace("$-1\r", "_\r")
                got = re.sub(r"\$\d+\r\n", "", got).replace("\r\n", " ").strip()
                with self.subTest(command, protocol=protocol, db=db):
                    self.assertEqual(got[:len(right)] if right[0] == "-" else got, right)

    def test_only_changes_have_events(self):
        listener = self.enterContext(self.ring.nodes[0].connect())
        listener.call("SUBSCRIBE", "__keyspace@0__:e")
        for line in ("SET e $ [1]", "SET e $ 1 NX", "TOGGLE e $", "MSET e $ 1 e $ {", "DEL e $.x",
                     "MSET e [0] 2 f $ 1", "ARRPOP e", "FORGET e"):
            self.client.ask(*("JSON." + line).split())
        self.assertEqual([listener.read()[1][2] for _ in range(4)],
                         [b"json.set", b"json.mset", b"json.arrpop", b"json.del"])

    def test_long_work_happens_once_and_outlasts_a_restart(self):
        rows = [{"n": n, "text": "x" * 200} for n in range(5000)]
        self.client.call("JSON.MSET", "{l}small", "$", 1, "{l}", "$", json.dumps(rows))
        self.client.call("JSON.NUMINCRBY", "{l}", "$..n", 1)
        self.assertIn("too large", str(self.client.ask("JSON.GET", "{l}", "INDENT", " " * 99999)))
        home = self.ring.in_order_of("{l}")[0]
        home.stop()
        home.start()
        self.ring.wait_ready()
        with home.connect() as client:
            self.assertEqual(client.call("JSON.DEL", "{l}", "$[?@.n>4000]"), 1000)
            self.assertTrue(json.loads(client.call("JSON.GET", "{l}")) == rows[1:4001])

    def test_a_filter_deletes_no_item_that_lacks_both_values(self):
        self.client.call("JSON.SET", "shop", "$", json.dumps(
            [{"id": 1, "sold": 5, "stock": 5}, {"id": 2, "sold": 1, "stock": 5}, {"id": 3}]))
        self.assertEqual(self.client.call("JSON.DEL", "shop", "$[?(@.sold>=@.stock)]"), 1)
        self.assertEqual(self.client.call("JSON.GET", "shop", "$[*].id"), b"[2,3]")

    def test_a_long_match_runs_in_slices_and_an_endless_one_changes_nothing(self):
        self.client.call("JSON.SET", "texts", "$", json.dumps(["é" * 500_000 + "!", "José"]))
        self.assertIn("too many steps",
                      str(self.client.ask("JSON.DEL", "texts", r"$[?@ =~ '^(\w+){30}$']")))
        self.assertEqual(self.client.call("JSON.DEL", "texts", r"$[?@ =~ '\w+\b\W']"), 1)
        self.assertEqual(self.client.call("JSON.GET", "texts").decode(), '["José"]')

    def test_redis_py(self):
        self.assertGreater(check_methods(f"redis://127.0.0.1:{self.ring.nodes[1].port}", 2), 20)


if __name__ == "__main__":
    unittest.main()
