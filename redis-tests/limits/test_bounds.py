"""The light bounds of docs/security.md, on each path of a command and under a cap on memory.
soak_bounds.py has those that take gigabytes."""

import unittest

from capped_ring import MIB, CappedRing


class Bounds(CappedRing):
    cap_bytes = 1000 * MIB
    options = {"object_max_bytes": 8 * MIB}

    def test_an_mget_in_one_slot_is_refused_before_its_reply_grows(self):
        self.client.call("SET", "k", "x" * MIB)
        self.refused_on_each_path("too large together", "k", "MGET", *["k"] * 2000)

    def test_the_length_of_a_key(self):
        long = "{k}" + "x" * 70000
        self.client.call("RPUSH", "k", long)
        for command in (("SET", long, 1), ("GET", long), ("HSET", long, "f", 1),
                        ("MGET", "k", long), ("RENAME", "k", long), ("LPOP", long),
                        ("SORT", "k", "BY", "{k}*"), ("SORT", "k", "ALPHA", "STORE", long)):
            self.refused_on_each_path("65536 bytes", "k", *command)

    def test_the_names_in_pending_entries(self):
        ids = range(1, 2001)
        self.client.call("EVAL", "for i = 1, 2000 do redis.call('xadd', 'k', i, 1, 1) end", 1, "k")
        for group in ("fresh", "read"):
            self.client.call("XGROUP", "CREATE", "k", group, 0)
        self.client.call("XREADGROUP", "GROUP", "read", "c", "STREAMS", "k", ">")
        long = "c" * MIB
        for command in (("XREADGROUP", "GROUP", "fresh", long, "STREAMS", "k", ">"),
                        ("XAUTOCLAIM", "k", "read", long, 0, 0, "COUNT", len(ids)),
                        ("XCLAIM", "k", "read", long, 0, *ids)):
            self.refused_on_each_path("object-max-bytes", "k", *command)

    def test_the_steps_of_a_pattern(self):
        self.enterContext(self.node.connect()).call("SUBSCRIBE", "a" * 100000)
        library = "#!lua name=%s\nredis.register_function('f', function() end)" % ("a" * 100)
        self.client.call("FUNCTION", "LOAD", library)
        for words in ("PUBSUB CHANNELS", "CONFIG GET", "COMMAND LIST FILTERBY PATTERN",
                      "FUNCTION LIST LIBRARYNAME"):
            command = (*words.split(), "*[%s]" % ("x" * MIB))
            self.refused("takes too long", *command)
            self.refused_in_exec("takes too long", [command])

    def test_the_bounds_of_scripts(self):
        for error, script in (
                ("nesting", "local t = {} for i = 1, 2000 do t = {t} end cjson.encode(t)"),
                ("too large", "local t = ('a'):rep(1e6) for i = 1, 20 do t = {t, t} end "
                              "cjson.encode(t)"),
                ("memory|too l", "return #('x'):rep(2e9)"),
                ("stack overflow", "local function f() coroutine.wrap(f)() end f()"),
                ("out of bounds", "table.insert({}, -2^31 + 1, 1)")):
            self.script_refused(error, script)

    def test_the_functions_of_a_library(self):
        command = ("FUNCTION", "LOAD", "#!lua name=a\nlocal function f() end "
                   "for i = 1, 1e7 do redis.register_function('f' .. i, f) end")
        self.refused("timeout", *command)
        self.refused_in_exec("timeout", [command])


if __name__ == "__main__":
    unittest.main()
