#!/usr/bin/python3
"""DYN.PUT and DYN.DEL with IFCURRENT and KEEPTTL, in MULTI, in scripts and in a cache. Commands
that build on one sibling, or move a key."""

import re
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, ReplyError, wait_until
from conflicting import (CACHE, CARTS, FAR, WithSharedRing, call_all, context_of, put_siblings,
                         values_of)

SIBLINGS_MAX = 100
MOST_DEAD_VERSIONS = 100
CALL = "return redis.call(unpack(ARGV))"
# ARGV has each command as its number of words, and then those words.
CALL_EACH = """local replies, at = {}, 1
while at <= #ARGV do
  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, at + ARGV[at]))
  at = at + ARGV[at] + 1
end
return replies"""
# Each key begins as 10. SEEN stands for the context of that value, and NONE for the empty one.
# A line has the commands without their key, and then the values that remain.
MIXES = f"""
DYN.PUT SEEN a -> a
DYN.PUT NONE a -> a 10
DYN.PUT SEEN a; DYN.PUT SEEN b -> b a
DYN.DEL SEEN ->
DYN.DEL NONE -> 10
DYN.PUT NONE a; DYN.DEL SEEN -> a
SET b; DYN.PUT SEEN a -> a b
SET b; DYN.DEL SEEN -> b
DYN.PUT NONE a; SET b -> b
DYN.DEL SEEN; SET b -> b
SET b; DYN.PUT NONE a; SET c; DYN.PUT NONE d -> d c
DEL; DYN.PUT SEEN a -> a
DYN.PUT NONE a; DEL ->
APPEND x; DYN.PUT SEEN a -> a 10x
DYN.PUT NONE a; APPEND x -> ax 10
DYN.PUT NONE 10; APPEND x -> 10x
DYN.PUT NONE a; SETRANGE 1 x; SETBIT 6 1; BITFIELD SET u8 16 33 -> cx! 10
DYN.PUT NONE a; SET b IFEQ a -> b 10
DYN.PUT NONE a; DELIFEQ a -> 10
DYN.PUT NONE a; GETSET b -> b
DYN.PUT SEEN 5; INCR -> 6
DYN.PUT NONE 5; INCR; INCRBYFLOAT 1 -> 7 10
INCR; DYN.PUT NONE 5; INCR; INCR -> 7 11
INCR; DYN.PUT NONE 5; APPEND 0; INCR -> 51 11
DYN.DEL SEEN; INCR -> 1
INCR; DYN.PUT NONE a -> a 11
INCR; DYN.PUT SEEN 20 -> 20 11
EXPIREAT {FAR}; DYN.PUT SEEN a -> a
EXPIREAT {FAR}; DYN.PUT NONE a -> a 10
DYN.PUT NONE a; EXPIREAT {FAR} -> a 10
DYN.PUT SEEN a EXAT {FAR}; PERSIST -> a
""".strip().splitlines()


def alone(client, commands):
    return [client.ask(*command) for command in commands]


def in_multi(client, commands):
    return call_all(client, [("MULTI",), *commands, ("EXEC",)])[-1]


def in_script(client, commands):
    words = [word for command in commands for word in (len(command), *command)]
    return client.call("EVAL", CALL_EACH, 1, commands[0][1], *words)


WAYS = (alone, in_multi, in_script)


class WithKey(WithSharedRing):
    """`key` is a key of the test's own."""

    def setUp(self):
        super().setUp()
        self.key = self.id()

    def assert_values(self, *values, key=None):
        for client in self.clients:
            self.assertEqual(values_of(client, key or self.key), [text.encode() for text in values])

    def assert_stale(self, key, context, *options):
        before = self.client.call("DYN.GET", key)
        for command in (("DYN.PUT", key, context, "late"), ("DYN.DEL", key, context)):
            self.assert_error(self.client.ask(*command, *options), "^CONFLICT ")
        self.assertEqual(self.client.call("DYN.GET", key), before)

    def assert_one_winner(self, *options):
        """Six clients send their writes before any reads its reply. Two of them delete."""
        racers = [self.connect(node) for node in self.nodes * 2]
        for turn in range(12):
            self.client.call("SET", self.key, "start")
            context = context_of(self.client, self.key)
            writes = [("DYN.PUT", self.key, context, str(i)) if (i + turn) % 3
                      else ("DYN.DEL", self.key, context) for i in range(len(racers))]
            for racer, write in zip(racers, writes):
                racer.send(*write, *options)
            winners = []
            for racer, write in zip(racers, writes):
                if isinstance(reply := racer.read()[1], ReplyError):
                    self.assert_error(reply, "^CONFLICT ")
                else:
                    winners.append(write)
            self.assertEqual(len(winners), 1, winners)
            self.assert_values(*winners[0][3:])


class Writes(WithKey):
    OPTIONS = {"engine": "lmdb"}

    def put(self, context, value, *options):
        return self.client.call("DYN.PUT", self.key, context, value, *options)

    def test_the_reply_of_ifcurrent_serves_the_next_write(self):
        context = ""
        for turn, client in enumerate(self.clients * 2):
            older, context = context, client.call("DYN.PUT", self.key, context, turn, "IFCURRENT")
            self.assert_values(str(turn))
            self.assert_stale(self.key, older, "IFCURRENT")
        context = self.client.call("DYN.DEL", self.key, context, "ifcurrent", "W", 3, "SITES", 1)
        self.assert_values()
        self.put(context, "again", "IFCURRENT", "EXAT", FAR, "SITES", 1)
        self.assertEqual(self.client.call("EXPIRETIME", self.key), FAR)

    def test_ifcurrent_sees_each_kind_of_change(self):
        for name, *words in (("SET", 1), ("DEL",), ("EXPIREAT", FAR), ("INCR",), ("APPEND", "x"),
                             ("SETBIT", 0, 1), ("DYN.PUT", "", 1), ("DYN.DEL", "")):
            with self.subTest(name):
                key = self.key + name
                call_all(self.client, [("SET", key, 0), ("INCR", key)])
                context = context_of(self.client, key)
                self.clients[1].call(name, key, *words)
                self.assert_stale(key, context, "IFCURRENT")
                self.client.call("DYN.PUT", key, context_of(self.client, key), "new", "IFCURRENT")
                self.assert_values("new", key=key)

    def test_ifcurrent_sees_a_version_that_has_expired_unseen(self):
        context = self.put("", "seen")
        self.put("", "brief", "PX", 1)
        wait_until(lambda: values_of(self.client, self.key) == [b"seen"], "the value expires")
        self.assert_stale(self.key, context, "IFCURRENT")

    def test_the_empty_context_means_only_if_the_key_is_missing(self):
        for ending in (("DEL", self.key), ("PEXPIRE", self.key, 1)):
            self.put("", "first", "IFCURRENT")
            self.assert_stale(self.key, "", "IFCURRENT")
            self.client.call(*ending)
            wait_until(lambda: not self.client.call("EXISTS", self.key), "the key is gone")
        self.put("", "last", "IFCURRENT")
        self.assert_values("last")

    def test_one_of_the_conditional_writes_with_one_context_succeeds(self):
        self.assert_one_winner("IFCURRENT")

    def test_watch_sees_a_put_and_a_delete(self):
        for name, *value in (("DYN.PUT", "theirs"), ("DYN.DEL",)):
            self.client.call("SET", self.key, "start")
            self.client.call("WATCH", self.key)
            context = context_of(self.client, self.key)
            self.clients[1].call(name, self.key, context, *value)
            self.assertIsNone(in_multi(self.client, [("DYN.PUT", self.key, context, "mine")]))
            self.assertNotIn(b"mine", values_of(self.client, self.key))

    def test_each_exec_under_watch_is_one_increment(self):
        def increment(client):
            done = 0
            while done < 15:
                client.call("WATCH", self.key)
                context, values = client.call("DYN.GET", self.key)
                put = ("DYN.PUT", self.key, context, max(map(int, values)) + 1)
                done += in_multi(client, [put]) is not None
            return done

        self.client.call("SET", self.key, 0)
        with ThreadPoolExecutor(len(self.clients)) as pool:
            self.assert_values(str(sum(pool.map(increment, self.clients))))

    def play(self, way, line):
        """Returns all that a client sees of a line of MIXES, except for the contexts."""
        key = f"{way.__name__} {line}"
        self.client.call("SET", key, 10)
        contexts = {"SEEN": context_of(self.client, key), "NONE": ""}
        text, values = line.split("->")
        commands = [(name, key, *(contexts.get(word, word) for word in words))
                    for name, *words in map(str.split, text.split(";"))]
        reads = [("GET", key), ("EXPIRETIME", key)]
        *replies, (context, inside) = way(self.client, [*commands, *reads, ("DYN.GET", key)])
        self.assertEqual(inside, values.encode().split())
        self.assert_values(*values.split(), key=key)
        self.assertEqual(alone(self.clients[1], reads), replies[-2:])
        self.clients[2].call("DYN.PUT", key, context, "merged")
        self.assert_values("merged", key=key)
        return [type(reply) if command[0].startswith("DYN.") else reply
                for command, reply in zip(commands + reads, replies)]

    def test_multi_and_scripts_do_what_the_commands_do_alone(self):
        for line in MIXES:
            for way in WAYS:
                with self.subTest(line, way=way.__name__):
                    seen = self.play(way, line)
                    if way is alone:
                        expected = seen
                    self.assertEqual(seen, expected)

    def test_a_refused_write_leaves_the_rest_of_a_transaction(self):
        context = self.put("", "first")
        replies = in_multi(self.client, [
            ("DYN.PUT", self.key, context, "second", "IFCURRENT"),
            ("DYN.PUT", self.key, context, "third", "IFCURRENT"), ("APPEND", self.key, "!")])
        self.assert_error(replies[1], "^CONFLICT ")
        self.assert_values("second!")

    def test_a_script_merges_and_goes_on_with_its_own_contexts(self):
        put_siblings(self.client, self.key, "book", "lamp")
        context = self.client.call("EVAL", """
            local context, values = unpack(redis.call('DYN.GET', KEYS[1]))
            context = redis.call('DYN.PUT', KEYS[1], context, 'draft', 'IFCURRENT')
            return redis.call('DYN.PUT', KEYS[1], context, table.concat(values, ','), 'IFCURRENT')
            """, 1, self.key)
        self.assert_values("lamp,book")
        self.put(context, "next", "IFCURRENT")
        self.assert_values("next")

    def test_a_context_from_a_script_covers_no_later_write(self):
        takes = ("local context = redis.call('DYN.PUT', KEYS[1], '', 'early')",
                 "redis.call('SET', KEYS[1], 'early') "
                 "local context = redis.call('DYN.GET', KEYS[1])[1]")
        leak = "'<<' .. context .. '>>'"
        for number, take in enumerate(takes):
            with self.subTest("the ring fails the script", take=take):
                key = f"{self.key}:fails:{number}"
                reply = self.client.ask("EVAL", f"{take} error({{err = 'NOQUORUM ' .. {leak}}})",
                                        1, key)
                context = re.search("<<(.+)>>", str(reply))[1]
                for client in self.clients:
                    client.call("EVAL", CALL, 1, key, "DYN.PUT", key, "", "later")
                self.client.call("DYN.DEL", key, context)
                self.assertEqual(set(values_of(self.client, key)), {b"later"})
                self.assertEqual(str(self.client.call("DYN.SIBLINGS", key)).count("later"), 3)
            with self.subTest("the script writes again", take=take):
                key = f"{self.key}:writes:{number}"
                script = f"{take} redis.call('SET', KEYS[1], 'later') return context"
                self.client.call("DYN.DEL", key, self.client.call("EVAL", script, 1, key))
                self.assert_values("later", key=key)

    def test_a_forged_context_is_refused_in_each_way(self):
        context = self.put("", "kept")
        middle = len(context) // 2
        other = b"B" if context[middle:middle + 1] == b"A" else b"A"
        foreign = self.client.call("DYN.PUT", self.key + ":other", "", "v")
        for bad in (b"x", context[:-4], context[:middle] + other + context[middle + 1:], foreign):
            for write in (("DYN.PUT", self.key, bad, "v"), ("DYN.DEL", self.key, bad)):
                self.assert_error(self.client.ask(*write, "IFCURRENT"), "^BADCONTEXT ")
                self.assert_error(in_multi(self.client, [write])[0], "^BADCONTEXT ")
                self.assert_error(self.client.ask("EVAL", CALL, 1, self.key, *write), "BADCONTEXT ")
        self.assert_values("kept")

    def test_a_script_may_not_choose_a_quorum_or_write_when_read_only(self):
        put, delete = ("DYN.PUT", self.key, "", "v"), ("DYN.DEL", self.key, "")
        for words in (("DYN.GET", self.key, "R", 1), (*put, "W", 1), (*put, "SITES", 1),
                      (*delete, "W", 1), (*delete, "SITES", 1)):
            self.assert_error(self.client.ask("EVAL", CALL, 1, self.key, *words), "^ERR")
        for words in (put, delete):
            self.assert_error(self.client.ask("EVAL_RO", CALL, 1, self.key, *words), "read-only")
        self.assertEqual(self.client.call("EVAL_RO", CALL, 1, self.key, "DYN.GET", self.key),
                         [b"", []])

    def test_keepttl_takes_the_latest_expiry_that_the_context_covers(self):
        for way in WAYS:
            for expiries, expected in (((FAR + 9, FAR), FAR + 9), ((FAR, FAR + 9), FAR + 9),
                                       ((None, FAR), -1), ((FAR, None), -1), ((), FAR + 99)):
                with self.subTest(expiries, way=way.__name__):
                    self.client.call("DEL", self.key)
                    for number, expiry in enumerate(expiries):
                        self.put("", number, *(("EXAT", expiry) if expiry else ()))
                    context = context_of(self.client, self.key)
                    self.put("", "unseen", "EXAT", FAR + 99)
                    way(self.client, [("DYN.PUT", self.key, context, "merged", "KEEPTTL")])
                    self.assert_values("merged", "unseen")
                    self.assertEqual(self.client.call("EXPIRETIME", self.key), expected)

    def test_a_repeated_put_keeps_the_expiry(self):
        for way in WAYS:
            self.client.call("SET", self.key, "old", "EXAT", FAR)
            put = ("DYN.PUT", self.key, context_of(self.client, self.key), "new", "KEEPTTL")
            for _ in range(2):
                way(self.client, [put])
                self.assertEqual(self.client.call("EXPIRETIME", self.key), FAR)

    def test_a_key_with_a_hidden_value_does_not_go_where_only_one_fits(self):
        target = self.enterContext(Cluster(1)).nodes[0]
        self.client.call("DYN.STRICT", 9, "ON")
        self.client.call("FUNCTION", "LOAD", CARTS)
        migrate = ("MIGRATE", "127.0.0.1", target.port, self.key, 0, 20000, "REPLACE")
        for command, there in ((migrate, self.connect(target)),
                               (("MOVE", self.key, 9), self.connect(self.nodes[1], 9))):
            put_siblings(self.client, self.key, "book", "lamp")
            self.assert_error(self.client.ask(*command), "has siblings")
            self.assert_values("lamp", "book")
            self.client.call("DYN.RESOLVER", "SET", self.key, "unite")
            self.client.call(*command)
            self.client.call("DYN.RESOLVER", "DEL", self.key)
            self.assert_values()
            self.assertEqual(there.call("GET", self.key), b"book,lamp")

    def test_options_that_contradict_each_other_are_refused(self):
        for unit in ("EX", "PX", "EXAT", "PXAT"):
            for options in (("KEEPTTL", unit, FAR), (unit, FAR, "KEEPTTL")):
                self.assert_error(self.client.ask("DYN.PUT", self.key, "", "v", *options),
                                  "^ERR syntax error$")
        self.assert_error(self.client.ask("DYN.DEL", self.key, "", "KEEPTTL"), "^ERR syntax error$")
        self.assert_values()

    def test_dead_versions_block_no_put_and_stay_bounded(self):
        for ending in ("deleted", "expired"):
            with self.subTest(ending):
                key = self.key + ending
                for _ in range(SIBLINGS_MAX + 30):
                    if ending == "deleted":
                        self.client.call("DYN.DEL", key, self.client.call("DYN.PUT", key, "", "v"))
                    else:
                        self.client.call("DYN.PUT", key, "", "v", "PX", 1)
                wait_until(lambda: not self.client.call("EXISTS", key), "the key is gone")
                put_siblings(self.client, key, "alive")
                self.assert_values("alive", key=key)
                self.assertLessEqual(len(self.client.call("DYN.SIBLINGS", key)),
                                     MOST_DEAD_VERSIONS + 1)

    def test_too_many_live_versions_refuse_a_put_in_each_way(self):
        put_siblings(self.client, self.key, *range(SIBLINGS_MAX))
        put = ("DYN.PUT", self.key, "", "one more")
        self.assert_error(self.client.ask(*put), "^TOOMANYSIBLINGS ")
        self.assert_error(in_multi(self.client, [put])[0], "^TOOMANYSIBLINGS ")
        self.assert_error(self.client.ask("EVAL", CALL, 1, self.key, *put), "TOOMANYSIBLINGS ")
        context, values = self.client.call("DYN.GET", self.key)
        self.assertEqual(len(values), SIBLINGS_MAX)
        in_multi(self.client, [("DYN.PUT", self.key, context, "merged")])
        self.assert_values("merged")

    def test_large_versions_refuse_a_third_but_never_a_merge(self):
        large = "v" * (5 << 20)
        context = self.client.call("DYN.PUT", self.key, "", "small")
        put_siblings(self.client, self.key, "first" + large, "other")
        # One put adds a version, and the other lets a version grow.
        for put in (("DYN.PUT", self.key, "", large), ("DYN.PUT", self.key, context, large)):
            for reply in (self.client.ask(*put), in_multi(self.client, [put])[0]):
                self.assert_error(reply, "^TOOMANYSIBLINGS .* 8 MiB")
        context, values = self.client.call("DYN.GET", self.key)
        self.assertEqual(len(values), 3)
        self.client.call("DYN.PUT", self.key, context, "merged" + large)
        self.client.call("DYN.PUT", self.key, "", "second" + large)
        self.assertEqual(len(self.client.call("DYN.GET", self.key)[1]), 2)

    def test_reused_replies_stay_small_and_cover_no_unseen_value(self):
        # EXPIRE leaves a copy, which would die with its origin if a context covered that.
        call_all(self.client, [("SET", self.key, "bystander"), ("EXPIREAT", self.key, FAR)])
        # One node mints for both devices, so each context has a gap for each put of the other.
        # It has also made the copy, so it knows that these puts came later.
        leader = self.ring.in_order_of(self.key)[0].connect()
        self.addCleanup(leader.close)
        contexts, latest = {}, {}
        for turn in range(1000):
            device = turn % 2
            latest[device] = b"%d" % turn
            contexts[device], (_, values) = call_all(leader, [
                ("DYN.PUT", self.key, contexts.get(device, ""), turn), ("DYN.GET", self.key)])
            self.assertCountEqual(values, [b"bystander", *latest.values()])
        self.assertLess(max(map(len, contexts.values())), 500)


class InCache(WithKey):
    OPTIONS = CACHE

    def test_a_second_put_with_the_empty_context_is_refused(self):
        context = self.clients[1].call("DYN.PUT", self.key, "", "book")
        self.assert_stale(self.key, "")
        self.assert_error(in_multi(self.client, [("DYN.PUT", self.key, "", "v")])[0], "^CONFLICT ")
        self.clients[2].call("DYN.PUT", self.key, context, "book,lamp")
        self.assert_values("book,lamp")

    def test_an_old_context_removes_no_later_write(self):
        self.client.call("SET", self.key, "old")
        context = context_of(self.client, self.key)
        self.client.call("SET", self.key, "new")
        self.assert_stale(self.key, context)
        self.client.call("DYN.DEL", self.key, context_of(self.client, self.key))
        self.assert_values()

    def test_one_of_the_writes_with_one_context_succeeds(self):
        self.assert_one_winner()


if __name__ == "__main__":
    unittest.main()
