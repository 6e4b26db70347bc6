#!/usr/bin/python3
"""A Lua function settles the conflicts of a prefix for each command that reads a string."""

import concurrent.futures
import json
import os
import pathlib
import tempfile
import unittest

from cluster import Cluster, ReplyError, pairs, wait_until
from conflicting import (CACHE, CARTS, FAR, SiblingsTest, WithSharedRing, call_all, conflicts,
                         context_of, put_siblings, values_of)
from ctl import run_ctl

WORKING = {
    "show": "return keys[1] .. #keys .. '=' .. table.concat(values, '|')",
    "add": "return tostring(values[1] + values[2])",
    "count": "runs = runs + 1 return tostring(runs)",
}
FAILING = {
    "raises": "error('out of luck')",
    "loops": "while true do end",
    "catches": "while true do pcall(function() while true do end end) end",
    "recurses": "local function deeper() return 1 + deeper() end return deeper()",
    "gives_table": "return values",
    "gives_nothing": "return",
    "gives_huge": "local text = 'x' for _ = 1, 30 do text = text .. text end return text",
    "gives_400_mb": "return ('x'):rep(4e8)",
    "hoards": "local all, s = {}, ('x'):rep(4e6) while true do all[#all + 1] = s .. #all end",
    "backtracks": "return tostring(('a'):rep(3000):find('.-.-.-.-b'))",
    "calls": "redis.call('SET', keys[1], 'stored') return ''",
    "reads_clock": "return tostring(os.clock())",
    "draws": "return tostring(math.random())",
}
CALL = "return redis.call(unpack(ARGV))"
# KEY stands for the key under test, and OTHER for a plain key of its slot.
READS = ["GET KEY", "MGET KEY OTHER KEY", "STRLEN KEY", "GETRANGE KEY 2 6", "SUBSTR KEY 0 -2",
         "GETBIT KEY 70", "BITCOUNT KEY", "BITPOS KEY 1 5", "BITFIELD_RO KEY GET u8 64",
         "BITFIELD KEY GET u8 64", "LCS KEY OTHER", "GETEX KEY", "DUMP KEY", "TYPE KEY",
         "SET KEY v NX GET", "DELIFEQ KEY lamp"]
WRITES = ["APPEND KEY ,pen", "SETBIT KEY 6 0", "SETRANGE KEY 1 x", "BITFIELD KEY INCRBY u8 64 1",
          "GETSET KEY v", "SET KEY v GET", "GETDEL KEY", "SET KEY v IFEQ book,lamp",
          "DELIFEQ KEY book,lamp", "BITOP NOT KEY KEY"]


def library(name, functions):
    return f"#!lua name={name}\nlocal runs = 0\n" + "".join(
        f"redis.register_function('{function}', function(keys, values) {body} end)\n"
        for function, body in functions.items())


def load_libraries(client):
    for text in (CARTS, library("others", WORKING | FAILING)):
        client.call("FUNCTION", "LOAD", text)


def resolvers(client):
    rows = map(pairs, client.call("DYN.RESOLVER", "LIST"))
    return sorted((row["db"], row["prefix"].decode(), row["function"].decode()) for row in rows)


def words_of(line, key, other="other:{t}"):
    return [{"KEY": key, "OTHER": other}.get(word, word) for word in line.split()]


class Resolvers(WithSharedRing):
    """`unite` is the resolver of "cart:" in database 0."""

    OPTIONS = {"engine": "lmdb"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        with cls.nodes[0].connect() as client:
            load_libraries(client)
            client.call("DYN.RESOLVER", "SET", "cart:", "unite")

    def test_the_example_for_json_keeps_empty_arrays_and_long_numbers(self):
        example = pathlib.Path(__file__).parents[2] / "examples/json/resolver.lua"
        self.client.call("FUNCTION", "LOAD", example.read_text())
        self.register("json:", "merge_json")
        both = {"id": 2**63 + 1, "tags": [], "more": {}, "#": ['"1\\', "#2", -1.5e300, None, False]}
        put_siblings(self.client, "json:ada",
                     json.dumps({**both, "seen": [{"a": 1, "b": []}, 2], "old": [[]], "v": 1}),
                     json.dumps({**both, "seen": [3, {"b": [], "a": 1}], "v": 2}))
        self.assertEqual(json.loads(self.client.call("GET", "json:ada")),
                         {**both, "seen": [3, {"a": 1, "b": []}, 2], "old": [[]], "v": 2})

    def register(self, prefix, function, client=None):
        client = client or self.client
        self.assertEqual(client.call("DYN.RESOLVER", "SET", prefix, function), "OK")
        self.addCleanup(client.call, "DYN.RESOLVER", "DEL", prefix)

    def cart(self, key):
        self.client.call("DEL", key)
        put_siblings(self.client, key, "book", "lamp")
        return key

    def assert_shows(self, key, value):
        self.assertEqual([client.call("GET", key) for client in self.clients], [value] * 3)

    def test_each_node_shows_the_result_and_a_read_stores_nothing(self):
        key = self.cart("cart:read")
        before = self.client.call("DYN.GET", key)
        self.assert_shows(key, b"book,lamp")
        self.assertEqual(self.client.call("DYN.GET", key), before)
        self.assertEqual(before[1], [b"lamp", b"book"])
        self.assertEqual(len(self.client.call("DYN.SIBLINGS", key)), 2)
        self.assertIn(key, conflicts(self.client))
        self.client.call("SET", key, "pen")
        self.assertEqual(values_of(self.client, key), [b"pen"])

    def test_the_function_gets_the_key_and_the_different_live_values_newest_first(self):
        self.register("shown", "show")
        put_siblings(self.client, "shown", "a", b"\0\xff", "c", "c")
        call_all(self.client, [("DYN.DEL", "shown", ""), ("DYN.PUT", "shown", "", "d", "PX", 1)])
        wait_until(lambda: b"d" not in values_of(self.client, "shown"), "the value expires")
        self.assert_shows("shown", b"shown1=c|\0\xff|a")

    def test_the_function_runs_only_for_a_key_in_conflict(self):
        self.register("calm:", "raises")
        put_siblings(self.client, "calm:one", "v")
        put_siblings(self.client, "calm:equal", "v", "v")
        self.assertEqual(self.client.call("MGET", "calm:one", "calm:equal", "calm:missing"),
                         [b"v", b"v", None])

    def test_hyperloglogs_keep_their_union(self):
        self.register("visitors", "raises")
        for name in ("ann", "bob"):
            self.client.call("PFADD", name, name)
            put_siblings(self.client, "visitors", self.client.call("GET", name))
        self.assertEqual(self.client.call("PFCOUNT", "visitors"), 2)
        self.assertTrue(self.client.call("GET", "visitors").startswith(b"HYLL"))

    def test_the_longest_prefix_of_the_own_database_wins(self):
        other = self.connect(self.nodes[1], db=1)
        self.register("cart:long:", "show")
        self.register("", "show", other)
        self.assertEqual(resolvers(self.clients[2]),
                         [(0, "cart:", "unite"), (0, "cart:long:", "show"), (1, "", "show")])
        self.assert_shows(self.cart("cart:long:a"), b"cart:long:a1=lamp|book")
        self.assert_shows(self.cart("cart:long"), b"book,lamp")
        self.assert_shows(self.cart("cart"), b"lamp")
        put_siblings(other, "cart:a", "book", "lamp")
        self.assertEqual(other.call("GET", "cart:a"), b"cart:a1=lamp|book")
        self.assertEqual([client.call("DYN.RESOLVER", "DEL", "cart:long:")
                          for client in (other, self.client, self.client)], [0, 1, 0])
        self.assert_shows("cart:long:a", b"book,lamp")

    def test_each_reading_command_sees_the_result(self):
        key = self.cart("cart:{t}read")
        self.client.call("MSET", "plain:{t}", "book,lamp", "other:{t}", "look,damp")
        for line in READS:
            with self.subTest(line):
                expected = self.client.call(*words_of(line, "plain:{t}"))
                words = words_of(line, key)
                for client in self.clients:
                    self.assertEqual(client.call(*words), expected)
                self.assertEqual(call_all(self.client, [("MULTI",), words, ("EXEC",)])[-1],
                                 [expected])
                self.assertEqual(self.client.call("EVAL", CALL, 1, key, *words), expected)
                self.assertEqual(values_of(self.client, key), [b"lamp", b"book"])

    def test_a_command_that_writes_elsewhere_reads_the_result(self):
        key = self.cart("cart:{t}source")
        self.client.call("BITOP", "OR", "bits:{t}", key)
        self.assert_shows("bits:{t}", b"book,lamp")
        self.assertEqual(values_of(self.client, key), [b"lamp", b"book"])

    def test_sort_reads_the_result(self):
        client = self.connect(self.nodes[0], db=2)
        self.register("cart:", "unite", client)
        put_siblings(client, "cart:1", "book", "lamp")
        client.call("RPUSH", "ids", 1)
        self.assertEqual(client.call("SORT", "ids", "GET", "cart:*"), [b"book,lamp"])

    def test_each_write_builds_on_the_result_and_replaces_the_siblings(self):
        for line in WRITES:
            with self.subTest(line):
                key = self.cart("cart:written")
                self.client.call("SET", "plain", "book,lamp")
                self.assertEqual(self.clients[1].call(*words_of(line, key)),
                                 self.client.call(*words_of(line, "plain")))
                self.assertEqual(values_of(self.client, key), values_of(self.client, "plain"))

    def test_increments_build_on_the_result(self):
        self.register("sum:", "add")
        for name, *words, total in (("INCR", b"8"), ("DECRBY", 2, b"5"),
                                    ("INCRBYFLOAT", 0.5, b"7.5")):
            put_siblings(self.client, "sum:" + name, 3, 4)
            self.client.call(name, "sum:" + name, *words)
            self.assertEqual(values_of(self.client, "sum:" + name), [total])

    def test_commands_on_the_key_treat_siblings_as_without_a_resolver(self):
        elsewhere = self.connect(self.nodes[0], db=3)
        for line in (f"EXPIREAT KEY {FAR}", "PERSIST KEY", f"GETEX KEY EXAT {FAR}",
                     "GETEX KEY PERSIST", "RENAME KEY OTHER", "COPY KEY OTHER", "MOVE KEY 3"):
            with self.subTest(line):
                outcomes = []
                for key in ("cart:{t}" + line, "bare:{t}" + line):
                    for value in ("book", "lamp"):
                        self.client.call("DYN.PUT", key, "", value, "EXAT", FAR + 1)
                    self.client.call(*words_of(line, key, "to:" + key))
                    outcomes.append([values_of(self.client, key), values_of(elsewhere, key),
                                     values_of(self.client, "to:" + key)])
                self.assertEqual(*outcomes)

    def test_the_expiry_is_that_of_the_newest_value(self):
        self.client.call("DYN.PUT", "cart:expires", "", "book", "EXAT", FAR + 9)
        self.client.call("DYN.PUT", "cart:expires", "", "lamp", "EXAT", FAR)
        self.assertEqual(self.client.call("EXPIRETIME", "cart:expires"), FAR)

    def test_pipelines_and_mget_over_many_slots_keep_their_order(self):
        keys = [f"cart:many:{i}" for i in range(60)]
        call_all(self.client, [("DYN.PUT", key, "", value) for i, key in enumerate(keys)
                               for value in (f"a{i}", "b")[:i % 3]])
        expected = [(None, b"a%d" % i, b"a%d,b" % i)[i % 3] for i in range(len(keys))]
        for client in self.clients:
            self.assertEqual(client.call("MGET", *keys), expected)
            self.assertEqual(client.pipeline([("GET", key) for key in keys]), expected)
        key, get = keys[2], ("GET", keys[2])
        replies = self.client.pipeline([get, ("DYN.PUT", key, "", "c"), get,
                                        ("APPEND", key, "!"), get, ("DEL", key), get])
        self.assertEqual(replies[::2], [b"a2,b", b"a2,b,c", b"a2,b,c!", None])

    def test_a_script_sees_the_result_of_its_own_put(self):
        words = [("DYN.PUT", "cart:own", "", "pen"), ("GET", "cart:own")]
        self.cart("cart:own")
        self.assertEqual(call_all(self.client, [("MULTI",), *words, ("EXEC",)])[-1][1],
                         b"book,lamp,pen")
        script = "redis.call('DYN.PUT', KEYS[1], '', 'cup') return redis.call('GET', KEYS[1])"
        self.assertEqual(self.client.call("EVAL", script, 1, "cart:own"), b"book,cup,lamp,pen")

    def test_no_variable_outlasts_a_run(self):
        self.register("counted", "count")
        self.cart("counted")
        self.assertEqual(self.client.pipeline([("GET", "counted")] * 3), [b"1"] * 3)

    def test_only_a_new_registration_takes_a_changed_library(self):
        def load(result):
            text = library("changing", {"changes": f"return '{result}'"})
            self.client.call("FUNCTION", "LOAD", "REPLACE", text)

        load("old")
        self.register(self.cart("copied"), "changes")
        load("new")
        self.assert_shows("copied", b"old")
        for number, client in enumerate(self.clients):
            load(number)
            self.register("copied", "changes", client)
            self.assert_shows("copied", b"%d" % number)
        self.client.call("FUNCTION", "DELETE", "changing")
        self.assert_shows("copied", b"2")

    def test_a_change_invalidates_the_caches_of_clients(self):
        key = self.cart("tracked")
        for change in (("SET", key, "unite"), ("SET", key, "show"), ("DEL", key)):
            with self.subTest(change), self.nodes[2].connect() as tracker:
                call_all(tracker, [("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("GET", key)])
                self.client.call("DYN.RESOLVER", *change)
                self.assertIn(tracker.read()[1],
                              ([b"invalidate", None], [b"invalidate", [key.encode()]]))

    def test_a_read_during_a_change_gets_the_result_of_one_function(self):
        self.register(self.cart("swapped"), "unite")
        reader = self.clients[1]
        for function in ("show", "unite") * 2:
            for _ in range(50):
                reader.send("GET", "swapped")
            self.client.call("DYN.RESOLVER", "SET", "swapped", function)
            self.assertLessEqual({reader.read()[1] for _ in range(50)},
                                 {b"book,lamp", b"swapped1=lamp|book"})

    def test_a_failure_names_the_function_and_loses_no_version(self):
        def failures():
            return sum(node.status("resolver-failures") for node in self.nodes)

        for function in FAILING:
            with self.subTest(function):
                key, before = self.cart("bad:" + function), failures()
                self.register(key, function)
                self.assert_error(self.client.ask("GET", key),
                                  f"^ERR the resolver '{function}' failed: .")
                self.assertGreater(failures(), before)
                self.assertGreater(max(node.status("resolver-last-failure") for node in self.nodes),
                                   0)
                self.assertEqual(values_of(self.client, key), [b"lamp", b"book"])

    @unittest.skipIf(os.environ.get("CARTWHEEL_SANITIZE"), "measures memory")
    def test_many_runs_that_allocate_hold_the_memory_of_one(self):
        node = self.enterContext(Cluster(1)).nodes[0]
        clients = [self.connect(node) for _ in range(12)]
        load_libraries(clients[0])
        clients[0].call("DYN.RESOLVER", "SET", "", "hoards")
        for key, client in enumerate(clients):
            put_siblings(client, key, "a", "b")
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            for reply in pool.map(lambda key: clients[key].ask("GET", key), range(len(clients))):
                self.assert_error(reply, "may hold 64 MiB|has 100 ms")
        status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
        self.assertLess(int(status.split("VmHWM:")[1].split()[0]) >> 10, 200)

    def test_a_failure_stops_only_the_commands_that_need_the_value(self):
        self.register("broken", "raises")
        key, good = self.cart("broken"), self.cart("cart:good")
        for words in (("STRLEN", key), ("APPEND", key, "x"), ("INCR", key), ("GETDEL", key),
                      ("GETSET", key, "v"), ("DUMP", key), ("EVAL", CALL, 1, key, "GET", key)):
            self.assert_error(self.client.ask(*words), "resolver 'raises' failed: .*out of luck")
            self.assertEqual(values_of(self.client, key), [b"lamp", b"book"], words)
        self.assertIn("resolver 'raises' failed", str(self.client.ask("MGET", good, key)))
        self.assertEqual(self.client.pipeline([("GET", good), ("GET", key), ("GET", good)])[::2],
                         [b"book,lamp"] * 2)
        call_all(self.client, [("DYN.SIBLINGS", key), ("EXISTS", key), ("EXPIREAT", key, FAR)])
        self.client.call("DYN.PUT", key, context_of(self.client, key), "merged", "IFCURRENT")
        self.assert_shows(key, b"merged")
        self.assertEqual(self.client.call("SET", self.cart(key), "set"), "OK")
        self.assert_shows(key, b"set")
        self.assertEqual(self.client.call("DEL", self.cart(key)), 1)

    def test_bad_requests_change_nothing(self):
        self.assert_error(self.client.ask("DYN.RESOLVER", "SET", "cart:", "nosuch"),
                          "^ERR Function not found")
        for words in ((), ("SET", "p"), ("SET", "p", "unite", "x"), ("DEL",), ("LIST", "x"),
                      ("NOSUCH",), ("RESTORE", "no resolver")):
            self.assert_error(self.client.ask("DYN.RESOLVER", *words), "^ERR")
        self.client.call("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "-@admin")
        user = self.connect(self.nodes[0])
        user.call("AUTH", "app", "")
        for words in (("SET", "p", "unite"), ("DEL", "cart:"), ("LIST",)):
            self.assert_error(user.ask("DYN.RESOLVER", *words), "^NOPERM")
        self.assertEqual(user.call("GET", self.cart("cart:user")), b"book,lamp")
        self.assertEqual(resolvers(self.client), [(0, "cart:", "unite")])


class OwnRings(SiblingsTest):

    def one_node(self, **options):
        node = self.enterContext(Cluster(1, **{"engine": "memory", **options})).nodes[0]
        return node, self.connect(node)

    def test_a_strict_database_and_a_cache_refuse_a_resolver(self):
        for options in ({"strict": 0, "redis_mode": "standalone"}, CACHE):
            with self.subTest(options):
                _, client = self.one_node(**options)
                load_libraries(client)
                self.assertIsInstance(client.ask("DYN.RESOLVER", "SET", "p", "unite"), ReplyError)
                self.assertEqual(resolvers(client), [])

    def test_the_number_of_resolvers_is_bounded(self):
        _, client = self.one_node()
        client.call("FUNCTION", "LOAD", CARTS)
        call_all(client, [("DYN.RESOLVER", "SET", number, "unite") for number in range(256)])
        self.assert_error(client.ask("DYN.RESOLVER", "SET", "more", "unite"), "^ERR")
        client.call("DYN.RESOLVER", "SET", 0, "unite")
        self.assertEqual(len(resolvers(client)), 256)

    def test_the_texts_of_resolvers_are_bounded(self):
        _, client = self.one_node()
        accepted = []
        for number, kib in enumerate((65, 60, 60, 60, 60, 60)):
            name = f"f{number}"
            client.call("FUNCTION", "LOAD", library(name, {name: "return ''"}) + "-" * (kib << 10))
            accepted.append(client.ask("DYN.RESOLVER", "SET", name, name) == "OK")
        self.assertEqual(accepted, [False, True, True, True, True, False])

    def test_a_node_that_was_down_learns_a_change_and_a_crash_loses_none(self):
        ring = self.enterContext(Cluster(3, fsync="always"))
        client, late = self.connect(ring.nodes[0]), ring.nodes[2]
        load_libraries(client)
        client.call("DYN.RESOLVER", "SET", "gone:", "show")
        put_siblings(client, "cart:1", "book", "lamp")
        late.stop()
        client.call("DYN.RESOLVER", "SET", "cart:", "unite")
        client.call("DYN.RESOLVER", "DEL", "gone:")
        late.start()
        ring.wait_ready()
        client = self.connect(late)
        wait_until(lambda: resolvers(client) == [(0, "cart:", "unite")], "the node learns it")
        self.assertEqual(client.call("GET", "cart:1"), b"book,lamp")
        for node in ring.nodes:
            node.kill()
        for node in ring.start().nodes:
            self.assertEqual(self.connect(node).call("GET", "cart:1"), b"book,lamp")

    def test_a_backup_has_the_result_the_siblings_and_the_resolvers(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "ring.rdb"
        node, client = self.one_node()
        load_libraries(client)
        client.call("DYN.RESOLVER", "SET", "cart:", "unite")
        self.connect(node, db=1).call("DYN.RESOLVER", "SET", "other:", "show")
        keys = ("cart:1", "broken:1", "bare:1")
        for key in keys:
            put_siblings(client, key, "book", "lamp")
        self.assertNotIn("resolver", run_ctl("-p", node.port, "backup", file).stderr)
        client.call("DYN.RESOLVER", "SET", "broken:", "raises")
        client.call("FUNCTION", "FLUSH")
        self.assertIn("resolver", run_ctl("-p", node.port, "backup", file).stderr)

        target, restored = self.one_node()
        self.assertIn("Set 3 resolvers", run_ctl("-p", target.port, "restore", file).stdout)
        self.assertEqual(resolvers(restored), resolvers(client))
        restored.call("ACL", "SETUSER", "default", "-dyn.resolver|restore")
        self.assertIn("left behind 3 resolvers: NOPERM",
                      run_ctl("-p", target.port, "restore", file).stderr)
        self.assertEqual([values_of(restored, key) for key in keys], [[b"lamp", b"book"]] * 3)
        self.assertEqual(restored.call("GET", "cart:1"), b"book,lamp")

        # An import takes only the values that Redis would read from the file.
        target, imported = self.one_node()
        run_ctl("-p", target.port, "import", file)
        self.assertEqual([values_of(imported, key) for key in keys],
                         [[b"book,lamp"], [b"lamp"], [b"lamp"]])


if __name__ == "__main__":
    unittest.main()
