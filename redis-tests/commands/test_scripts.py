"""Lua scripts must give the same bytes on redis-server and Cartwheel. Further tests need a ring:
every node knows every script, and a script that raises an error keeps its writes."""

import hashlib
import shutil
import time
import unittest

from cluster import Cluster, RedisServer, encoded, pairs, wait_until
from same_bytes import differences
from tables.scripts import CALLS, LANGUAGE, LIBRARIES, VALUES

HEADERS = [
    "#!lua\nreturn 1",
    "#!lua flags=no-writes\nreturn redis.call('get', KEYS[1])",
    "#!lua flags=no-writes\nreturn redis.call('set', KEYS[1], 1)",
    "#!lua flags=no-writes,allow-stale\nreturn 1",
    "#!lua flags=nothing\nreturn 1",
    "#!lua name=x\nreturn 1",
    "#!python\nreturn 1",
    "#!lua",
    "#!lua flags=no-writes\r\nreturn 1",
    "return redis.pcall('ping', 'a', 'b')",
    "-- it's a comment\nreturn [[\\.]] .. 'a\\\r\n\\.'",
    "#!lua\nlocal a = nil\nreturn a.b",
]


FUNCTIONS = rb"""#!lua name=a
redis.register_function('f', function(keys, args) return {keys[1], args[1], #keys, #args} end)
redis.register_function{function_name = 'g', flags = {'allow-stale', 'no-writes'},
    description = 'reads', callback = function(keys, args) return redis.call('get', keys[1]) end}
redis.register_function('h', function(keys, args) return redis.call('set', keys[1], 1) end)
redis.register_function('i', function(keys, args) local x = redis.register_function('x', 1) end)
redis.register_function('j', function(keys, args) local x = KEYS[1] end)
redis.register_function('l', function(keys, args) error('x') end)
redis.register_function('m', function(keys, args) local x = redis.call('nothing') end)
"""
# Libraries that FUNCTION LOAD refuses, each with its error.
LIBRARY_BODIES = [
    b"return 1", b"return 1 1", b"error('x')", b"redis.call('get', 'x')", b"x = 1", b"return x",
    b"redis.register_function()", b"redis.register_function(1)", b"redis.register_function(1, 2)",
    b"redis.register_function('f', 2)", b"redis.register_function('f-', function() end)",
    b"redis.register_function('f', function() end) redis.register_function('f', function() end)",
    b"redis.register_function{}", b"redis.register_function{function_name = 'f'}",
    b"redis.register_function{callback = 1}", b"redis.register_function{flags = 1}",
    b"redis.register_function{flags = {1}}", b"redis.register_function{flags = {'x'}}",
    b"redis.register_function{other = 1}", b"redis.register_function{[1] = 1}",
    b"redis.register_function('f', function() end, 3)", b"return KEYS[1]", b"redis.setresp(3)",
    b"redis.log(redis.LOG_WARNING, 'x')", b"return pairs(redis)",
]
LIBRARY_HEADS = [b"", b"#!lua", b"#!lua\n", b"#!lua name=\n", b"#!lua name=a-b\n", b"#!js name=a\n",
                 b"#!lua name=a name=b\n", b"#!lua x=a\n"]
FUNCTION_CALLS = b"""
FCALL f 1 a b
FCALL F 1 a b
FCALL g 1 a b
FCALL h 1 a b
FCALL i 0
FCALL j 1 a
FCALL l 0
FCALL m 0
FCALL none 0
FCALL f x
FCALL f -1
FCALL f 5
FCALL f
FCALL_RO f 0
FCALL_RO g 1 a
MULTI
FCALL f 1 a b
FCALL none 0
EXEC
FUNCTION LIST LIBRARYNAME x*
FUNCTION LIST X
FUNCTION LIST LIBRARYNAME
FUNCTION LIST LIBRARYNAME a LIBRARYNAME a
FUNCTION STATS
FUNCTION RESTORE x
FUNCTION RESTORE x y
FUNCTION RESTORE x FLUSH y
FUNCTION KILL
FUNCTION DELETE x
FUNCTION LOAD
FUNCTION LOAD REPLACE
FUNCTION LOAD X Y
FUNCTION FLUSH x
FUNCTION DELETE a
FCALL f 0
FUNCTION DELETE a
FUNCTION DUMP
FUNCTION STATS
"""


def function_commands():
    found = [[b"FUNCTION", b"LOAD", head + b"return 1"] for head in LIBRARY_HEADS]
    found += [[b"FUNCTION", b"LOAD", b"#!lua name=a\n" + body] for body in LIBRARY_BODIES]
    found += [[b"FUNCTION", b"LOAD", FUNCTIONS], [b"FUNCTION", b"LOAD", FUNCTIONS],
              [b"FUNCTION", b"LOAD", b"#!lua name=b\nredis.register_function('F', function() end)"],
              [b"FUNCTION", b"LOAD", b"REPLACE", FUNCTIONS]]
    found += [line.split() for line in FUNCTION_CALLS.splitlines() if line]
    one = b"#!lua name=one\nredis.register_function{function_name = 'f', callback = function() end}"
    return [*found, [b"FUNCTION", b"LOAD", one], [b"FUNCTION", b"LIST", b"WITHCODE"],
            [b"FUNCTION", b"FLUSH"], [b"FUNCTION", b"LIST"]]


def scripts_of(text):
    """One script a line."""
    return [line for line in text.splitlines() if line]


def commands():
    found = []
    for script in [*scripts_of(VALUES + CALLS + LANGUAGE + LIBRARIES), *HEADERS]:
        found.append([b"EVAL", script.encode("latin-1"), b"1", b"{k}", b"argument"])
    sha = hashlib.sha1(b"return ARGV[1]").hexdigest().encode()
    text = rb"""
SCRIPT EXISTS SHA x
EVALSHA SHA 0 a
EVALSHA x 0 a
SCRIPT LOAD SCRIPT
SCRIPT EXISTS SHA x
EVALSHA SHA 0 a
EVALSHA SHA 1 k a
EVALSHA SHA 0
EVALSHA SHA x
EVALSHA SHA -1
EVALSHA SHA 5 a
EVALSHA SHA
EVALSHA_RO SHA 0 a
EVAL_RO SCRIPT 0 a
EVAL SCRIPT 2 a
EVAL
SCRIPT
SCRIPT NOTHING
SCRIPT LOAD
SCRIPT EXISTS
SCRIPT FLUSH X
SCRIPT FLUSH SYNC X
SCRIPT KILL
SCRIPT FLUSH ASYNC
SCRIPT EXISTS SHA
EVALSHA SHA 0 a
SCRIPT FLUSH SYNC
SCRIPT FLUSH
MULTI
EVAL SCRIPT 1 k a
EVALSHA SHA 1 k a
EXEC
"""
    for line in text.split(b"\n"):
        words = {b"SHA": sha, b"SCRIPT": b"return ARGV[1]"}
        line_words = line.split()
        if line_words:
            found.append(line_words[:1] + [words.get(word, word) for word in line_words[1:]])
    found.append([b"EVAL_RO", b"return redis.call('set', KEYS[1], 1)", b"1", b"k"])
    return found


class ScriptTest(unittest.TestCase):
    @unittest.skipIf(shutil.which("redis-server") is None, "no redis-server to compare with")
    def test_same_replies(self):
        with RedisServer() as redis, Cluster(3) as ring:
            for resp in (2, 3):
                theirs, ours = redis.connect(), ring.nodes[0].connect()
                theirs.call("HELLO", resp)
                ours.call("HELLO", resp)
                found = differences(theirs, ours, commands())
                self.assertEqual(found, [], "\n".join(found))

                found = differences(theirs, ours, function_commands())
                self.assertEqual(found, [], "\n".join(found))
                theirs.close()
                ours.close()

    @unittest.skipIf(shutil.which("redis-server") is None, "no redis-server to exchange with")
    def test_dumped_functions_go_both_ways(self):
        with RedisServer() as redis, Cluster(1) as ring, redis.connect() as theirs, \
                ring.nodes[0].connect() as ours:
            for source, target in ((theirs, ours), (ours, theirs)):
                source.call("FUNCTION", "LOAD", "REPLACE", FUNCTIONS)
                dump = source.call("FUNCTION", "DUMP")
                target.call("FUNCTION", "FLUSH")
                self.assertEqual(target.raw("FUNCTION", "RESTORE", dump), b"+OK\r\n")
                self.assertEqual(target.call("FCALL", "f", 1, "a", "b"), [b"a", b"b", 1, 1])
                self.assertIn("already exists", str(target.ask("FUNCTION", "RESTORE", dump)))
                self.assertEqual(target.raw("FUNCTION", "RESTORE", dump, "REPLACE"), b"+OK\r\n")

    def test_functions_belong_to_the_ring(self):
        with Cluster(3) as ring:
            clients = [node.connect() for node in ring.nodes]
            clients[0].call("FUNCTION", "LOAD", FUNCTIONS)
            for client in clients:
                self.assertEqual(client.call("FCALL", "f", 1, "a", "b"), [b"a", b"b", 1, 1])
                client.close()
            for node in ring.nodes:
                node.stop()
            for node in ring.nodes:
                node.start()
            ring.wait_ready()
            with ring.nodes[1].connect() as client:
                client.call("FLUSHALL")
                self.assertEqual(client.call("FCALL", "f", 1, "a", "b"), [b"a", b"b", 1, 1])

    def test_a_load_sees_what_other_nodes_have_changed_since_this_nodes_last(self):
        def load(client, name, function):
            return str(client.ask("FUNCTION", "LOAD", "REPLACE", "#!lua name=%s\n"
                                  "redis.register_function('%s', function() end)" % (name, function)))
        with Cluster(3) as ring, ring.nodes[0].connect() as ours, ring.nodes[1].connect() as theirs:
            for changed in ("mine", "other"):
                load(ours, "first", "f")
                load(ours, "mine", "g")
                load(theirs, changed, "h")
                self.assertIn("already exists", load(ours, "late", "h"))
                load(ours, "mine", "h" if changed == "mine" else "g")
                theirs.call("FUNCTION", "DELETE", changed)
                self.assertEqual(load(ours, "late", "h"), "b'late'")
                ours.call("FUNCTION", "FLUSH")

    def test_after_the_reply_to_a_change_no_node_runs_the_old_code(self):
        def library(version):
            return "#!lua name=a\nredis.register_function('f', function() return %d end)" % version

        def check(changer, change, reply):
            changer.call("FUNCTION", *change)
            for client in clients:
                calls = client.pipeline([("FCALL", "f", 1, "k"), ("FCALL", "f", 0)])
                self.assertEqual(list(map(str, calls)), [reply] * 2, change)
        with Cluster(3) as ring:
            clients = [self.enterContext(node.connect()) for node in ring.nodes]
            check(clients[0], ("LOAD", library(0)), "0")
            dump, gone = clients[0].call("FUNCTION", "DUMP"), "ERR Function not found"
            for turn, (change, reply) in enumerate([
                    (("LOAD", "REPLACE", library(1)), "1"), (("RESTORE", dump, "REPLACE"), "0"),
                    (("DELETE", "a"), gone), (("LOAD", library(2)), "2"),
                    (("RESTORE", dump, "FLUSH"), "0"), (("FLUSH",), gone),
                    (("LOAD", library(3)), "3")]):
                check(clients[turn % 3], change, reply)
            script = ("EVALSHA", clients[0].call("SCRIPT", "LOAD", "return 1"), 0)
            self.assertEqual([client.call(*script) for client in clients], [1] * 3)
            clients[1].call("SCRIPT", "FLUSH")
            self.assertEqual({str(client.ask(*script))[:8] for client in clients}, {"NOSCRIPT"})
            # A node that does not answer may still have its lease.
            silent = ring.nodes[2].id()
            ring.nodes[2].kill()
            ring.nodes[0].await_down(silent)
            del clients[2]
            began = time.monotonic()
            check(clients[0], ("LOAD", "REPLACE", library(4)), "4")
            self.assertGreater(time.monotonic() - began, 1)

    def test_every_node_knows_every_script(self):
        with Cluster(3) as ring:
            first, second, third = (node.connect() for node in ring.nodes)
            sha = first.call("SCRIPT", "LOAD", "return redis.call('incr', KEYS[1])")
            self.assertEqual([client.call("EVALSHA", sha, 1, "n") for client in (second, third)],
                             [1, 2])
            first.call("EVAL", "return 'by EVAL'", 0)
            by_eval = hashlib.sha1(b"return 'by EVAL'").hexdigest()
            self.assertEqual(second.call("EVALSHA", by_eval, 0), b"by EVAL")
            self.assertEqual(third.call("SCRIPT", "EXISTS", sha, by_eval), [1, 1])
            third.close()
            ring.nodes[2].stop()
            late = second.call("SCRIPT", "LOAD", "return {KEYS[1], ARGV[1]}")
            ring.nodes[2].start()
            ring.wait_ready()
            with ring.nodes[2].connect() as third:
                self.assertEqual(third.call("EVALSHA", late, 1, "k", "v"), [b"k", b"v"])
                third.call("MULTI")
                third.call("EVALSHA", sha, 1, "n")
                third.call("EVALSHA", sha, 1, "n")
                self.assertEqual(third.call("EXEC"), [3, 4])
                third.call("SCRIPT", "FLUSH")
            self.assertEqual(first.call("SCRIPT", "EXISTS", sha, late), [0, 0])
            self.assertIn("NOSCRIPT", str(second.ask("EVALSHA", sha, 1, "n")))
            first.close()
            second.close()

    def test_deleted_libraries_and_flushed_scripts_are_freed(self):
        library = ("#!lua name=a\nlocal held = ('x'):rep(4e7) "
                   "redis.register_function('f', function() return #held end)")
        with Cluster(2) as ring, ring.nodes[0].connect() as client, \
                ring.nodes[1].connect() as other:
            def holds_much():
                return client.call("EVAL", "return collectgarbage('count')", 0) > 30_000
            client.call("FUNCTION", "LOAD", library)
            self.assertTrue(holds_much())
            client.call("FUNCTION", "DELETE", "a")
            self.assertFalse(holds_much())
            for letter in "abcdefghij":
                client.call("SCRIPT", "LOAD", "return '%s'" % (letter * 4_000_000))
            self.assertTrue(holds_much())
            other.call("SCRIPT", "FLUSH")
            wait_until(lambda: not holds_much(), "freed scripts")

    def test_publish_counts_the_subscribers_of_its_node(self):
        with Cluster(1) as ring, ring.nodes[0].connect() as client, \
                ring.nodes[0].connect() as listener:
            for words in (("SUBSCRIBE", "news"), ("PSUBSCRIBE", "n*"), ("PSUBSCRIBE", "x*")):
                listener.call(*words)
            for turns in (0, 10_000_000):  # the second script runs in slices
                script = "for i = 1, %d do end return redis.call('publish', 'news', 1)" % turns
                self.assertEqual(client.call("EVAL", script, 0), 2)
                self.assertEqual(client.call("EVAL", script, 1, "k"), 2)

    def test_a_replacement_that_fails_leaves_the_variables_of_a_library(self):
        library = """#!lua name=a
            local count = 0
            redis.register_function('f', function() count = count + 1 return count end)"""
        with Cluster(1) as ring, ring.nodes[0].connect() as client:
            client.call("FUNCTION", "LOAD", library)
            for count, code in enumerate(("(", "error()", "return"), 1):
                client.ask("FUNCTION", "LOAD", "REPLACE", "#!lua name=a\n" + code)
                self.assertEqual(client.call("FCALL", "f", 0), count)

    def test_a_library_may_register_other_names_when_it_is_loaded_again(self):
        library = """#!lua name=a
            local name, held = 'f', ('x'):rep(4e7)
            for i = 1, 50 do  -- the addresses of its keys decide when Lua rebuilds a table
                local t, keys = {1, nil, 3, a = 1, b = 1, c = 1, d = 1, e = 1}, {}
                while #t == 3 do
                    local key = {}
                    keys[#keys + 1], t[key] = key, 1
                    t[key] = nil
                end
                name = name .. #keys
            end
            redis.register_function(name, function() return #held end)"""
        with Cluster(1) as ring, ring.nodes[0].connect() as client:
            client.call("FUNCTION", "LOAD", library)
            name = pairs(pairs(client.call("FUNCTION", "LIST")[0])["functions"][0])["name"]
            # This fails. But Lua holds much, so the node has freed the old version first.
            client.ask("FUNCTION", "LOAD", "REPLACE", "#!lua name=a\nreturn")
            # During a pause, the node looks up whether the function only reads.
            client.call("CLIENT", "PAUSE", 300, "WRITE")
            self.assertEqual(client.raw("FCALL", name, 0), b"-ERR Function not found\r\n")

    def test_keys_that_a_script_does_not_declare(self):
        with Cluster(3) as ring, ring.nodes[0].connect() as client:
            script = "redis.call('set', 'a{k}', 1); return redis.call('incr', 'a{k}')"
            self.assertEqual(client.call("EVAL", script, 0), 2)
            self.assertEqual(client.call("EVAL", script, 1, "b{k}"), 2)
            self.assertEqual(client.call("GET", "a{k}"), b"2")
            self.assertIn("CROSSSLOT", str(client.ask("EVAL", script, 1, "elsewhere")))
            self.assertIn("CROSSSLOT", str(client.ask("EVAL", "return 1", 2, "a", "b")))
            client.call("SELECT", 1)
            self.assertEqual(client.call("EVAL", script, 2, "a", "b"), 2)

    def test_pipelined_commands_keep_their_order_around_scripts(self):
        def write(value):
            return f"return redis.call('set', 'unnamed', '{value}')"

        def library(number):
            return f"#!lua name=l\nredis.register_function('f', function() return {number} end)"

        with Cluster(3) as ring:
            for number, node in enumerate(ring.nodes * 5):
                fresh = f"return {number}"
                sha = hashlib.sha1(fresh.encode()).hexdigest()
                steps = [
                    (("SELECT", 1), "OK"),
                    (("EVAL", write("first"), 1, "a"), "OK"), (("SET", "unnamed", "second"), "OK"),
                    (("EVAL", "return redis.call('get', 'unnamed')", 1, "b"), b"second"),
                    (("EVAL", write("third"), 0), "OK"), (("GET", "unnamed"), b"third"),
                    (("EVAL", write(number), 1, "a"), "OK"), (("EVAL", write("first"), 1, "b"), "OK"),
                    (("GET", "unnamed"), b"first"),
                    (("SELECT", 0), "OK"),
                    (("EVAL", fresh, 1, "a"), number), (("EVALSHA", sha, 1, "b"), number),
                    (("FUNCTION", "FLUSH"), "OK"), (("FUNCTION", "LOAD", library(number)), b"l"),
                    (("FCALL", "f", 1, "a"), number),
                    (("MULTI",), "OK"), (("FUNCTION", "LOAD", "REPLACE", library(-1)), "QUEUED"),
                    (("FCALL", "f", 1, "a"), "QUEUED"), (("EXEC",), [b"l", -1]),
                    (("SCRIPT", "FLUSH"), "OK"), (("SCRIPT", "EXISTS", sha), [0])]
                with node.connect() as client:
                    client.send_bytes(b"".join(encoded(*words) for words, _ in steps))
                    for words, reply in steps:
                        self.assertEqual(client.read()[1], reply, words)

    def test_a_script_that_raises_an_error_keeps_its_writes(self):
        script = "redis.call('incr', KEYS[1]) for i = 1, ARGV[1] do end error('no')"
        with Cluster(3, strict=2) as ring:
            for node in ring.nodes:
                with node.connect() as client:
                    for db in (0, 1, 2):  # sharded, unsharded and strict
                        key = f"tries:{node.port}"
                        short, sliced = (("EVAL", script, 1, key, steps) for steps in (0, 10**7))
                        client.call("SELECT", db)
                        replies = [client.ask(*short), *client.pipeline([short, short, sliced]),
                                   *client.pipeline([("MULTI",), short, sliced, ("EXEC",)])[-1]]
                        for reply in replies:
                            self.assertIn(": no script", str(reply))
                        self.assertEqual(client.call("GET", key), b"6", db)

    def test_only_the_errors_of_redis_keep_a_scripts_writes(self):
        with Cluster(1, siblings_max=1) as ring, ring.nodes[0].connect() as client:
            client.call("SET", "{k}full", "v")
            for call, count in (("'keys', '*'", 0), ("'get', ('k'):rep(70000)", 0),
                                ("'dyn.put', '{k}full', '', 'w'", 0), ("'lpop', '{k}full'", 1),
                                ("'incr', '{k}full'", 2)):
                script = f"redis.call('incr', KEYS[1]) redis.call({call})"
                self.assertIn("script:", str(client.ask("EVAL", script, 1, "k")))
                self.assertEqual(int(client.call("GET", "k") or 0), count, call)


if __name__ == "__main__":
    unittest.main()
