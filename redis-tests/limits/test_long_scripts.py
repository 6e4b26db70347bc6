"""A long script stops nobody else. The scripts here run until they are killed, so no test depends on
how fast the machine is."""

import unittest

import speed
from cluster import Cluster, pairs, wait_until

ENDLESS = "for _, key in ipairs(KEYS) do redis.call('set', key, 'trace') end while true do end"
LIBRARY = "#!lua name=long\nredis.register_function('spin', function(KEYS) %s end)" % ENDLESS


class OneNode(unittest.TestCase):
    NODES = 1

    def setUp(self):
        self.ring = self.enterContext(Cluster(self.NODES, busy_reply_threshold=50,
                                              replica_timeout=5000))
        self.caller = self.enterContext(self.ring.nodes[0].connect())
        self.other = self.enterContext(self.ring.nodes[-1].connect())
        self.other.call("SET", "k", "old")

    def running(self):
        return pairs(self.other.call("FUNCTION", "STATS"))["running_script"]

    def begin(self, *command):
        self.caller.send(*command)
        wait_until(self.running, "the script")
        for node in self.ring.nodes:
            with node.connect() as client:
                self.assertEqual(client.raw("PING"), b"+PONG\r\n")
                self.assertGreater(client.call("INCR", "another slot"), 0)

    def kill(self, family="SCRIPT"):
        self.other.call(family, "KILL")
        self.assertRegex(str(self.caller.read()[1]), "^ERR Script killed by user")
        self.assertRegex(str(self.other.ask(family, "KILL")), "^NOTBUSY")
        self.assertEqual(self.other.call("APPEND", "k", ""), len("old"))

    def kill_loop(self, start, loop):
        with speed.within("to kill a loop of %s, ring of %d" % (loop, self.NODES), 10):
            self.begin("EVAL", start + "while true do %s end" % loop, 1, "k")
            self.kill()

    def expect_busy(self, writes):
        """If the home answers a plain write late, another replica mints it. Then tries the next."""
        for write in writes:
            # Plain writes avoid a stalled home until it answers again. FUNCTION STATS waits for it.
            self.running()
            retries = self.ring.nodes[-1].status("mint-retries")
            reply = self.other.ask(*write)
            if self.ring.nodes[-1].status("mint-retries") == retries:
                break
        self.assertRegex(str(reply), "^BUSY .* SCRIPT KILL")

    def test_only_its_slot_is_busy_and_a_kill_leaves_no_trace(self):
        neighbours = [f"{{k}}{i}" for i in range(40)]
        self.other.call("MSET", *(word for key in neighbours for word in (key, "old")))
        self.begin("EVAL", ENDLESS, 1, "k")
        for command in (("APPEND", "k", "x"), ("FUNCTION", "KILL")):
            self.assertRegex(str(self.other.ask(*command)), "^BUSY .* SCRIPT KILL")
        self.expect_busy(("SET", key, "x") for key in neighbours[:20])
        self.expect_busy(("DEL", key) for key in neighbours[20:])
        self.other.call("MULTI")
        self.other.call("APPEND", "k", "x")
        self.assertRegex(str(self.other.ask("EXEC")), "^EXECABORT .* BUSY")
        self.kill()

        self.caller.call("MULTI")
        self.caller.call("APPEND", "k", "x")
        self.caller.call("EVAL", ENDLESS, 1, "k")
        self.begin("EXEC")
        self.kill()

        self.caller.call("FUNCTION", "LOAD", LIBRARY)
        for keys in ([], ["k"]):
            self.begin("FCALL", "spin", len(keys), *keys)
            self.assertEqual(pairs(self.running())["command"][:2], [b"fcall", b"spin"])
            self.assertRegex(str(self.other.ask("SCRIPT", "KILL")), "^BUSY .* FUNCTION KILL")
            self.kill("FUNCTION")

    def test_a_loop_around_a_function_in_c_stops_nobody(self):
        start = "local t = {} for i = 1, 1000 do t[i] = i end local s = cjson.encode(t) "
        for loop in ("cjson.decode(s)", "cmsgpack.unpack(s)", "table.sort(t)", "s:gsub('1', '2')",
                     "collectgarbage()", "load(math.random)", "load(function() while true do end end)"):
            self.kill_loop(start, loop)

    def test_a_loop_of_slow_steps_stops_nobody(self):
        start = "local s = ('1'):rep(1e6) local a, b, t = s .. 'a', s .. 'b', {s:byte(1, 7000)} "
        for loop in ("tonumber(s)", "local less = a < b", "unpack(t)"):
            self.kill_loop(start, loop)

    def test_a_script_names_many_keys_late(self):
        self.caller.call("SELECT", 1)
        for command, each in ("incr", 1), ("incr", 2), ("del", 1):
            script = "local n = 0 for i = 1, 6000 do n = n + redis.call('%s', i) end return n" % command
            self.assertEqual(self.caller.call("EVAL", script, 1, "k"), 6000 * each)
        chance = "for i = 1, 3e6 do end return redis.call('incr', math.random(1e9))"
        self.assertEqual(self.caller.call("EVAL", chance, 1, "k"), 1)

    def test_a_script_that_answers_noscript_runs_once(self):
        sha = self.caller.call("SCRIPT", "LOAD", "redis.call('incr', KEYS[1]) return {err = 'NOSCRIPT x'}")
        self.assertEqual(str(self.caller.ask("EVALSHA", sha, 1, "n")), "NOSCRIPT x")
        self.assertEqual(self.caller.call("GET", "n"), b"1")

    def test_long_programs_end_and_an_endless_one_lets_its_node_stop(self):
        late = "for i = 1, 3e6 do end return redis.call('incr', 'late')"
        self.assertEqual(self.caller.call("EVAL", late, 0), 1)
        self.caller.call("SET", "{a}bits", b"\x01" * 6_000_000)
        for destination in ("{a}not", "elsewhere"):
            self.caller.call("BITOP", "NOT", destination, "{a}bits")
            self.assertEqual(self.other.call("BITCOUNT", destination), 7 * 6_000_000)
        self.begin("EVAL", ENDLESS, 0)
        self.assertEqual(self.ring.nodes[0].stop(), 0)
        self.assertRegex(str(self.caller.read()[1]), "its node stops")


class ThreeNodes(OneNode):
    NODES = 3


if __name__ == "__main__":
    unittest.main()
