"""Commands that once aborted a node, filled its memory, or held it. The node must answer."""

import os
import unittest

import speed
from cluster import Cluster, pairs, wait_until

MEGABYTE = "x" * 1_000_000


class WithNode(unittest.TestCase):
    def setUp(self):
        ring = Cluster(1, busy_reply_threshold=20, replica_timeout=20000, object_max_bytes=8 << 20)
        self.node = self.enterContext(ring).nodes[0]
        self.addCleanup(self.node.kill)
        self.client = self.enterContext(self.node.connect(120))  # some commands touch a gigabyte

    def refused(self, error, *command):
        self.assertRegex(str(self.client.ask(*command))[-300:], error)

    def eval(self, script):
        return self.client.call("EVAL", script, 1, "k")

    def fill_stream(self, entries):
        self.eval("for i = 1, %d do redis.call('xadd', 'k', i, 'f', 'v') end" % entries)
        self.client.call("XGROUP", "CREATE", "k", "g", 0)


class Scripts(WithNode):
    def test_a_verbatim_reply_is_padded_and_runs_no_code(self):
        self.client.call("HELLO", 3)
        for table, reply in (("{format = 'a', string = 'b'}", b"=5\r\na  :b\r\n"),
                             ("setmetatable({}, {__index = function() return 'txt' end})", b"_\r\n")):
            self.assertEqual(self.client.raw("EVAL", "return {verbatim_string = %s}" % table, 0), reply)

    def test_unbounded_work_is_an_error(self):
        for error, script in (
                ("stack overflow", "local f = type for i = 1, 2e4 do local g = f "
                                   "f = coroutine.wrap(function() g() end) end f()"),
                ("too complex", "string.find(('a'):rep(3e5), ('a?'):rep(3e5))"),
                ("too complex", "for _ in ('a'):gfind(('.-'):rep(3e5)) do end"),
                ("stack overflow", "local function f() coroutine.wrap(f)() end f()"),
                ("stack overflow", "tostring(setmetatable({}, {__tostring = tostring}))"),
                ("stack limit", "local t = {} t[1] = t t[2] = t return t"),
                ("out of bounds", "table.insert({}, -2^31 + 1, 1)"),
                ("too large", "cjson.encode_sparse_array(false, 0) cjson.encode({[2e9] = 1})"),
                ("too large", "local t = ('a'):rep(1e6) for i = 1, 20 do t = {t, t} end "
                              "cjson.new().encode(t)")):
            self.refused(error, "EVAL", script, 0)
        self.refused("timeout", "FUNCTION", "LOAD", "#!lua name=a\nlocal function f() end "
                     "for i = 1, 1e5 do redis.register_function('f' .. i, f) end")

    def test_settings_of_cjson_end_with_their_script(self):
        self.assertEqual(self.eval("cjson.encode_max_depth(1) cjson.encode_sparse_array(true) "
                                   "return cjson.encode({[2e9] = 1})"), b'{"2000000000":1}')
        self.assertEqual(self.eval("return cjson.encode({{1}})"), b"[[1]]")

    def test_work_in_libraries_and_replies_can_be_killed(self):
        other = self.enterContext(self.node.connect())
        for script in ("local s = ('a'):rep(1e7) while true do redis.sha1hex(s) end",
                       "local t = {} for i = 1, 8 do t[i] = t end cmsgpack.pack(t)",
                       "local t = {} for i = 1, 60 do t = {t, t} end return t"):
            self.client.send("EVAL", script, 0)
            wait_until(lambda: other.raw("SCRIPT", "KILL") == b"+OK\r\n", "the kill")
            self.assertRegex(str(self.client.read()[1]), "killed")

    def test_a_long_key_is_refused(self):
        self.refused("65536 bytes", "EVAL", "redis.call('set', '{k}' .. ('x'):rep(7e4), 1)", 1, "k")

    def test_endless_scripts_do_not_starve_a_long_command(self):
        for _ in range(64):
            hog = self.enterContext(self.node.connect())
            hog.send("EVAL", "while true do end", 0)
        wait_until(lambda: pairs(self.client.call("FUNCTION", "STATS"))["running_script"])
        self.assertEqual(self.client.call("SADD", "s", *range(6000)), 6000)


class Commands(WithNode):
    def processor_seconds(self):
        with open("/proc/%d/stat" % self.node.process.pid) as stat:
            return int(stat.read().split()[13]) / os.sysconf("SC_CLK_TCK")

    def test_a_reply_has_a_gigabyte_at_most(self):
        self.client.call("XADD", "k", 1, "f", MEGABYTE)
        self.client.call("XGROUP", "CREATE", "k", "g", 0)
        self.refused("too large together", "XCLAIM", "k", "g", "c", 0, *[1] * 1100, "FORCE")
        self.refused("too large together", "XREAD", "STREAMS", *["k"] * 1100, *[0] * 1100)

    def test_names_in_pending_entries_count(self):
        self.fill_stream(50)
        self.refused("object-max-bytes", "XREADGROUP", "GROUP", "g", MEGABYTE, "STREAMS", "k", ">")
        self.client.call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "k", ">")
        self.refused("object-max-bytes", "XAUTOCLAIM", "k", "g", MEGABYTE, 0, 0)
        self.refused("object-max-bytes", "XCLAIM", "k", "g", MEGABYTE, 0, *range(1, 51))
        self.client.call("XAUTOCLAIM", "k", "g", "c" * 20000, 0, 0)
        with Cluster(1, object_max_bytes=1 << 20) as small, small.nodes[0].connect() as other:
            self.assertRegex(str(other.ask("RESTORE", "k", 0, self.client.call("DUMP", "k"))),
                             "object-max-bytes")

    def test_many_entries_go_in_slices_and_once(self):
        self.fill_stream(6000)
        self.client.call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "k", ">")
        self.client.call("COPY", "k", "{k}2")
        self.assertEqual(self.client.call("XGROUP", "DELCONSUMER", "k", "g", "c"), 6000)
        self.assertEqual(self.client.call("XPENDING", "k", "g")[0], 0)
        self.assertEqual(self.client.call("XGROUP", "DESTROY", "{k}2", "g"), 1)
        self.assertEqual(self.client.call("XTRIM", "{k}2", "MAXLEN", 1), 5999)
        self.assertEqual(self.client.call("XADD", "k", "MAXLEN", 1, 7000, "f", "v"), b"7000-0")

    @unittest.skipIf(os.environ.get("CARTWHEEL_SANITIZE"), "takes those builds very long")
    def test_many_keys_take_linear_time(self):
        keys = ["k%07d" % i for i in range(40000)]
        self.client.call("RPUSH", keys[0], *keys)
        for command in (("SINTER", *keys[1:]), ("BLPOP", *keys, 1),
                        ("SORT", keys[0], "BY", "{%s}*" % keys[0], "LIMIT", 0, 1)):
            before = self.processor_seconds()
            self.client.call(*command)
            speed.at_most("processor seconds for %s of 40,000 keys" % command[0],
                          self.processor_seconds() - before, 2)

    def test_a_costly_pattern_is_an_error(self):
        self.enterContext(self.node.connect()).call("SUBSCRIBE", "a" * 100000)
        self.client.call("FUNCTION", "LOAD",
                         "#!lua name=%s\nredis.register_function('f', function() end)" % ("a" * 100))
        for command in ("FUNCTION LIST LIBRARYNAME", "CONFIG GET", "COMMAND LIST FILTERBY PATTERN",
                        "PUBSUB CHANNELS"):
            self.refused("takes too long", *command.split(), "*[%s]" % MEGABYTE)

    def test_odd_cursors_and_indices_are_as_in_redis(self):
        self.client.call("HSET", "h", "f", "v")
        self.assertEqual(self.client.call("HSCAN", "h", 2**64 - 1), [b"0", [b"f", b"v"]])
        self.assertIsNone(self.client.call("LINDEX", "missing", "x"))

    def test_short_members_count_with_their_overhead(self):
        with Cluster(1, object_max_bytes=1 << 20) as small, small.nodes[0].connect() as other:
            self.assertRegex(str(other.ask("SADD", "s", *range(50000))), "object-max-bytes")

    def test_a_run_of_insertions_keeps_places_short(self):
        for side, order in (("before", -1), ("after", 1)):
            self.eval("redis.call('del', 'k') redis.call('rpush', 'k', 'a', 0, 'z') "
                      "for i = 1, 1000 do redis.call('linsert', 'k', '%s', i - 1, i) end" % side)
            self.assertEqual(self.client.call("LRANGE", "k", 1, -2),
                             [b"%d" % i for i in range(1001)][::order])
            self.assertLess(self.client.call("MEMORY", "USAGE", "k"), 80 * 1000)


if __name__ == "__main__":
    unittest.main()
