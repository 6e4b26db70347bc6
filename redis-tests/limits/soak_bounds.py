"""The bounds of docs/security.md that take gigabytes, on each path of a command. The nodes have a
cap on their memory, so a bound that comes too late ends one. test_bounds.py has the light ones."""

import os
import unittest

from capped_ring import MIB, CappedRing
from cluster import DEFAULT_REPLICA_TIMEOUT, Cluster, encoded

TOGETHER = "too large together"
NO_MEMORY = "ERR not enough memory"


class WithValues(CappedRing):
    """Database 0 spreads the keys over slots, and database 1 keeps them in one."""

    def fill(self, db, count, size):
        self.client.call("SELECT", db)
        keys = ["k%d" % i for i in range(count)]
        # Without a bound, a slow disk leaves gigabytes of these writes in the engine's buffers.
        self.bound_buffers("1gb")
        for key in keys:
            self.client.call("SETRANGE", key, size - 1, "x")
        self.bound_buffers("0")
        return keys

    def bound_buffers(self, maxmemory):
        for node in self.ring.nodes:
            with node.connect(600) as connection:
                connection.call("CONFIG", "SET", "maxmemory", maxmemory)

    def read_whole(self, keys, size):
        self.purge()
        self.client.send("MGET", *keys)
        self.assertEqual(self.client.read_line(), b"*%d" % len(keys))
        self.client.skip(len(keys) * (len(b"$%d\r\n" % size) + size + 2))


class Values(WithValues):
    def try_many(self, db, count, size):
        keys = self.fill(db, count, size)
        self.refused(TOGETHER, "MGET", *keys)
        self.refused(TOGETHER, "MGET", *keys[:1] * 2 * count)
        self.refused(TOGETHER, "BITOP", "OR", "result", *keys)
        self.refused_in_exec(TOGETHER, [("MGET", *keys)])
        self.refused_in_exec(TOGETHER, [("GET", key) for key in keys])
        if db == 1:
            script = "for _, key in ipairs(%s) do redis.call('get', key) end"
            self.refused(TOGETHER, "EVAL", script % "KEYS", count, *keys)
            # A script runs again for each undeclared key of this size, which takes too long.
            if size != MIB:
                self.refused(TOGETHER, "EVAL", script % "ARGV", 1, keys[0], *keys)
            self.client.call("RPUSH", "names", *keys)
            self.refused(TOGETHER, "SORT", "names", "BY", "nosort", "GET", "*")
        self.read_whole(keys[:1000 * MIB // size], size)
        self.purge()
        self.assertEqual(self.client.call("EXISTS", *keys), count)
        replies = self.client.pipeline([["MULTI"], ["EXISTS", *keys], ["EXEC"]])
        self.assertEqual(replies[-1], [count])
        self.assertEqual(self.client.call("DEL", *keys), count)

    def test_many_values_in_many_slots(self):
        self.try_many(0, 2000, MIB)

    def test_many_values_in_one_slot(self):
        self.try_many(1, 2000, MIB)

    def test_smaller_values_in_one_slot(self):
        self.try_many(1, 3500, 1_000_000)

    def test_programs_of_one_round_do_not_add_up(self):
        keys = self.fill(1, 2000, MIB)
        halves = (keys[:1000], keys[1000:])
        self.client.send_bytes(b"".join(encoded("EVAL", "return #KEYS", len(half), *half)
                                        for half in halves * 2))
        self.assertEqual([self.client.read()[1] for _ in range(4)], [1000] * 4)

    def test_parts_of_huge_values_leave_a_small_one_whole(self):
        self.client.call("SELECT", 1)
        self.bound_buffers("1gb")
        value = os.urandom(50 * MIB)
        for key in range(22):
            self.client.call("SET", key, value)
        self.client.call("SET", "small", "whole")
        parts = [("GETRANGE", key, 0, 1) for key in range(22)]
        replies = self.client.pipeline([("MULTI",), *parts, ("STRLEN", "small"), ("EXEC",)])
        self.assertEqual(replies[-1], [value[:2]] * 22 + [5])

    def test_huge_values_in_many_slots(self):
        self.try_many(0, 64, 50 * MIB)

    def test_huge_values_in_one_slot(self):
        self.try_many(1, 64, 50 * MIB)


class UnderTheBound(CappedRing):
    cap_bytes = 5000 * MIB

    def test_a_huge_value_counts_once_in_an_exec_over_slots(self):
        value = os.urandom(400 * MIB)
        self.client.call("SET", "a", value)
        self.purge()
        self.client.pipeline([("MULTI",), ("GET", "a"), ("GET", "b")])
        self.client.send("EXEC")
        self.assertEqual(self.client.read_line(), b"*2")
        self.client.skip(len(b"$%d\r\n" % len(value)) + len(value) + 2)
        self.assertIsNone(self.client.read()[1])


class LongTurns(unittest.TestCase):
    def test_an_exec_that_holds_each_node_for_longer_than_its_timeout(self):
        count = 2_000_000
        with Cluster(3, replica_timeout=DEFAULT_REPLICA_TIMEOUT, node_timeout=1000) as ring, \
                ring.nodes[0].connect(600) as client:
            client.call("MULTI")
            for first in range(0, count, 1000):
                client.pipeline([("INCR", key) for key in range(first, first + 1000)])
            client.send("EXEC")
            self.assertEqual(client.read_line(), b"*%d" % count)
            client.skip(len(b":1\r\n") * count)
            ring.wait_ready()
            self.assertEqual(client.call("MGET", 0, count - 1), [b"1", b"1"])


class Repetitions(CappedRing):
    def test_a_command_that_repeats_an_element(self):
        large = "x" * MIB
        for command in (("SET", "v", large), ("HSET", "h", "f", large), ("SADD", "s", large),
                        ("ZADD", "z", 1, large), ("XADD", "x", 1, "f", large),
                        ("XGROUP", "CREATE", "x", "g", 0)):
            self.client.call(*command)
        for key, *command in (("v", "MGET", *["v"] * 4000),
                              ("h", "HMGET", "h", *["f"] * 4000),
                              ("h", "HRANDFIELD", "h", -4000, "WITHVALUES"),
                              ("s", "SRANDMEMBER", "s", -4000),
                              ("z", "ZRANDMEMBER", "z", -4000),
                              ("s", "SORT", "s", "ALPHA", *["GET", "#"] * 3500),
                              ("x", "XREAD", "STREAMS", *["x"] * 3500, *[0] * 3500),
                              ("x", "XCLAIM", "x", "g", "c", 0, *[1] * 4000, "FORCE")):
            self.refused_on_each_path(TOGETHER, key, *command)

    def test_an_exec_that_repeats_a_read(self):
        self.client.call("RPUSH", "l", "x" * (MIB - 100))
        self.refused_in_exec(TOGETHER, [("LRANGE", "l", 0, -1)] * 4000)

    def test_an_exec_that_repeats_it_in_many_slots(self):
        for key in range(40):
            self.client.call("RPUSH", key, "x" * (MIB - 100))
        self.refused_in_exec(TOGETHER, [("LRANGE", key, 0, -1) for key in range(40)] * 100)

    def test_an_exec_that_makes_large_values_in_many_slots(self):
        self.refused_in_exec(TOGETHER, [("SETRANGE", key, 50 * MIB, "x") for key in range(100)])
        self.assertEqual(self.client.call("EXISTS", *range(100)), 0)


class Scripts(CappedRing):
    def test_a_reply(self):
        self.script_refused("ERR the reply of the script is too large",
                            "local s, t = ('x'):rep(1e6), {} "
                            "for i = 1, 4000 do t[i] = s end return t")

    def test_a_string(self):
        self.script_refused(NO_MEMORY, "local s = 'x' while true do s = s .. s end")

    def test_the_memory_of_lua(self):
        self.script_refused(NO_MEMORY, "local s, t = ('x'):rep(1e6), {} "
                            "for i = 1, 4000 do t[i] = i .. s end")

    def test_the_keys_of_a_sort(self):
        self.client.call("SELECT", 1)
        self.client.call("RPUSH", "l", *range(2000))
        gets = [word for i in range(1000) for word in ("GET", "%d:*" % i)]
        self.refused(TOGETHER, "SORT", "l", *gets)


class ValuesInRuns(WithValues):
    """In a ring, an MGET joins a run if the connection's last replies were small."""

    nodes = 2
    options = {"n": 2, "r": 2, "w": 2}

    def read_small_values(self):
        for _ in range(200):
            self.client.call("MGET", "a", "b")

    def test_huge_values_in_many_slots(self):
        keys = self.fill(0, 64, 50 * MIB)
        for r in (2, 1):
            self.client.call("DYN.QUORUM", "R", r)
            self.read_small_values()
            self.refused(TOGETHER, "MGET", *keys)
        self.read_small_values()
        self.read_whole(keys[:20], 50 * MIB)


class ValuesOfOtherNodes(WithValues):
    """The values come over the bus. The link may end first: huge answers overfill it, and a peer
    with a slow disk falls silent. Both nodes must live."""

    nodes = 2
    options = {"n": 1, "r": 1, "w": 1}

    def try_mget(self, db, count, size):
        self.refused(TOGETHER + "|NOQUORUM", "MGET", *self.fill(db, count, size))
        self.ring.wait_ready()

    def test_many_values_in_many_slots(self):
        self.try_mget(0, 2000, MIB)

    def test_many_values_in_one_slot(self):
        self.try_mget(1, 2000, MIB)

    def test_huge_values_in_many_slots(self):
        self.try_mget(0, 64, 50 * MIB)


if __name__ == "__main__":
    unittest.main()
