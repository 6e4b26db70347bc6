"""What the ring knows of an import, asked by DYN.IMPORT itself and without a follower."""

import os
import time
import unittest

from cluster import Cluster, ReplyError, pairs, wait_until
from ctl import run_ctl
from web import get, ring_with_http, samples

NAME = ("redis.example:6379", "owner")


def begin(node, *databases):
    """Returns a connection of the import."""
    follower = node.connect()
    follower.call("DYN.IMPORT", "BEGIN", *NAME, NAME[0])
    follower.call("DYN.IMPORT", "AS", NAME[0])
    for db in databases:
        follower.call("DYN.IMPORT", "USE", *NAME, db)
    return follower


def ask(node, db, *command):
    with node.connect() as client:
        client.call("SELECT", db)
        return client.ask(*command)


def kept(node, db, *command):
    """Asks as the import, which sees the expired keys."""
    with node.connect() as client:
        return client.pipeline([("DYN.IMPORT", "AS", NAME[0]), ("SELECT", db), command])[2]


def row(node):
    return pairs(ask(node, 0, "DYN.IMPORT")[0])


def wait_for_sweep(node):
    """Returns once a key of a database without an import has expired, and is swept."""
    ask(node, 7, "SET", "witness", "v", "PX", 50)
    wait_until(lambda: ask(node, 7, "DBSIZE") == 0, "the sweep has come")


def write_expired(follower):
    """Each kind of expiry, long past. Returns the keys."""
    follower.call("RPUSH", "dumped", "e")
    for command in (("SET", "plain", "v", "PXAT", 1), ("SET", "program", "v", "NX", "PXAT", 1),
                    ("RPUSH", "list", "e"), ("PEXPIREAT", "list", 1),
                    ("HSET", "hash", "f", "v"), ("HPEXPIREAT", "hash", 1, "FIELDS", 1, "f"),
                    ("HSETEX", "fields", "PXAT", 1, "FIELDS", 1, "f", "v"),
                    ("RESTORE", "dumped", 1, follower.call("DUMP", "dumped"), "ABSTTL", "REPLACE"),
                    ("SET", "old name", "v", "PXAT", 1), ("RENAME", "old name", "renamed")):
        follower.call(*command)
    return ["plain", "program", "list", "hash", "fields", "dumped", "renamed"]


class Clock(unittest.TestCase):

    def test_it_stands_in_the_imports_databases_until_the_last_import_ends(self):
        for options in ({}, {"engine": "memory", "maxmemory": "100mb",
                             "maxmemory_policy": "allkeys-lru"}):
            with self.subTest(**options), Cluster(3, **options) as ring:
                self.check_clock(ring)

    def test_other_clients_see_no_expired_key_and_remove_none(self):
        for count, options in (1, {}), (3, {"strict": "1"}):
            with self.subTest(**options), Cluster(count, **options) as ring:
                node = ring.nodes[0]
                ask(node, 0, "FT.CREATE", "i", "SCHEMA", "f", "TAG")
                with begin(node, 0, 1) as follower:
                    follower.pipeline([("HSET", "doc", "f", "v"), ("PEXPIREAT", "doc", 1)])
                    self.assertEqual(ask(node, 0, "FT.SEARCH", "i", "*"), [0])
                    follower.call("PERSIST", "doc")
                    self.assertEqual(ask(node, 0, "FT.SEARCH", "i", "*", "NOCONTENT"), [1, b"doc"])
                    follower.call("SELECT", 1)
                    keys = write_expired(follower)
                    self.check_hidden(node, 1, keys)
                    self.assertEqual(follower.call("EXISTS", *keys), len(keys))

    def check_hidden(self, node, db, keys):
        checks = ((("GET", "plain"), None), (("MGET", "plain", "program"), [None, None]),
                  (("EXISTS", *keys), 0), (("TTL", "list"), -2), (("LRANGE", "list", 0, 9), []),
                  (("HGETALL", "hash"), []), (("EXPIRE", "plain", 600), 0),
                  (("LPOP", "list"), None),
                  (("GETEX", "plain", "PERSIST"), None), (("KEYS", "[dfhlpr]*"), []),
                  (("EVAL", "return redis.call('get', KEYS[1])", 1, "plain"), None),
                  (("WATCH", "plain"), "OK"), (("MULTI",), "OK"), (("GET", "plain"), "QUEUED"),
                  (("EXEC",), [None]))
        commands, replies = map(list, zip(*checks))
        with node.connect() as client:
            client.call("SELECT", db)
            self.assertEqual(client.pipeline(commands), replies)
            self.assertEqual([client.call(*command) for command in commands], replies)

    def check_clock(self, ring):
        first, second, third = ring.nodes
        ask(first, 0, "SET", "long gone", "v", "PX", 1)
        wait_until(lambda: ask(first, 0, "GET", "long gone") is None, "the key expires")
        with begin(first, 0, 1) as follower:
            keys = write_expired(follower)
            follower.call("SELECT", 1)
            write_expired(follower)
            follower.call("SET", "extended", "v", "PXAT", 1)
            follower.call("SET", "soon", "v", "PX", 1)
            wait_for_sweep(third)
            self.assertEqual(follower.call("PEXPIRE", "extended", 600_000), 1)
        for node in ring.nodes:
            for db in 0, 1:
                self.check_hidden(node, db, keys)
        self.assertEqual([kept(node, db, "EXISTS", *keys) for node in ring.nodes for db in (0, 1)],
                         [len(keys)] * 6)
        self.assertIsNone(kept(second, 0, "GET", "long gone"))
        self.assertEqual(kept(second, 1, "PTTL", "soon"), 0)
        self.assertEqual(kept(second, 1, "HPTTL", "hash", "FIELDS", 1, "f"), [1])
        # Another client's expiries count from the true time.
        before_ms = time.time() * 1000
        ask(second, 1, "SET", "own", "v", "EX", 600)
        self.assertGreater(ask(second, 1, "PEXPIRETIME", "own"), before_ms + 599_000)
        ask(second, 1, "EXPIRE", "own", 0)
        self.assertEqual(ask(second, 1, "EXISTS", "own"), 0)

        ask(second, 0, "DYN.IMPORT", "BEGIN", "other", "owner", "other:6379")
        ask(second, 0, "DYN.IMPORT", "USE", "other", "owner", 1)
        self.assertEqual(ask(third, 0, "DYN.IMPORT", "END", *NAME), "OK")
        self.assertEqual([kept(first, db, "EXISTS", *keys) for db in (0, 1)], [0, len(keys)])
        self.assertEqual(ask(third, 0, "DYN.IMPORT", "END", "other"), "OK")
        self.assertEqual(kept(first, 1, "EXISTS", "soon", *keys), 0)
        wait_until(lambda: [ask(first, db, "DBSIZE") for db in (0, 1)] == [0, 1], "all is swept")

    def test_it_stands_through_restarts_a_join_a_backup_and_a_forced_removal(self):
        with Cluster(3) as ring:
            away = ring.nodes[2]
            away.kill()
            wait_until(lambda: not all(pairs(member)["alive"] for member in
                                       ask(ring.nodes[0], 0, "DYN.NODES")), "the node is missed")
            with begin(ring.nodes[0], 1) as follower:
                follower.call("SELECT", 1)
                keys = write_expired(follower)
                follower.call("DYN.IMPORT", "NOTE", NAME[0], "place", "7")
            self.assertEqual(row(ring.nodes[0])["written"], [1], "it cannot know")
            for node in ring.nodes[:2]:
                node.kill()
            ring.start()
            ring.add()
            ring.wait_ready()
            wait_for_sweep(away)
            for node in ring.nodes:
                with node.connect() as client:
                    client.call("SELECT", 1)
                    client.call("DYN.QUORUM", "R", 3)
                    client.call("DYN.IMPORT", "AS", NAME[0])
                    self.assertEqual(client.call("MGET", "plain", "program"), [b"v", b"v"])
                    self.assertEqual(client.call("DYN.IMPORT", "NOTES", NAME[0]), [b"place", b"7"])
            file = os.path.join(ring.directory, "backup.rdb")
            said = run_ctl("-p", away.port, "backup", file).stdout
            self.assertIn(f"Wrote {len(keys)} keys", said)

            stays, *lost = ring.in_order_of("plain", 1)
            ids = [node.id() for node in lost]
            for node in lost:
                node.kill()
            wait_until(lambda: ask(stays, 0, "DYN.REMOVE", *ids, "FORCE") == "OK", "FORCE")
            wait_until(lambda: kept(stays, 1, "EXISTS", *keys) == len(keys), "the keys are there")
            self.assertEqual(ask(stays, 0, "DYN.IMPORT", "END", NAME[0]), "OK")
            self.assertEqual(kept(stays, 1, "EXISTS", *keys), 0)


class Writes(unittest.TestCase):

    def test_no_follower_empties_a_database_to_which_another_client_has_written(self):
        with Cluster(3, redis_mode="standalone") as ring:
            first, second, _ = ring.nodes
            for commands, written in (
                    ([("GET", "k"), ("PUBLISH", "c", "m"), ("EVAL_RO", "return 1", 0)], []),
                    ([("SELECT", 5), ("SET", "k", "v")], []),
                    ([("SET", "k", "v")], [0]),
                    ([("SELECT", 1), ("MULTI",), ("INCR", "n"), ("EXEC",)], [1]),
                    ([("SELECT", 5), ("MULTI",), ("SELECT", 1), ("INCR", "n"), ("EXEC",)], [0, 1]),
                    ([("SELECT", 5), ("MOVE", "k", 1)], [0, 1]),
                    ([("EVAL", "return redis.call('incr', 'n')", 0)], [0, 1]),
                    ([("DYN.PUT", "k", "", "v")], [0]),
                    ([("DYN.IMPORT", "AS", "other"), ("SET", "k", "v")], [0]),
                    ([("DYN.IMPORT", "AS", NAME[0]), ("RESET",), ("SET", "k", "v")], [0])):
                with self.subTest(commands), begin(first, 0, 1) as follower:
                    follower.call("SET", "imported", "v")
                    with second.connect() as client:
                        replies = client.pipeline(commands)
                    self.assertEqual([one for one in replies if isinstance(one, ReplyError)], [])
                    self.assertEqual(row(second)["written"], written)
                    reply = follower.ask("DYN.IMPORT", "EMPTY", *NAME, 0)
                    self.assertRegex(str(reply), "^WRITTEN " if 0 in written else "^OK$")
                    self.assertEqual(follower.call("EXISTS", "imported"), int(0 in written))
                    follower.call("DYN.IMPORT", "EMPTY", *NAME, 0, "FORCE")
                    self.assertEqual((ask(second, 0, "DBSIZE"), row(first)["flushed"]), (0, []))
                    follower.call("DYN.IMPORT", "END", *NAME)

    def test_a_write_that_no_majority_can_note_is_refused(self):
        with Cluster(3) as ring:
            begin(ring.nodes[0], 0).close()
            ring.set_replica_timeout(500)
            for node in ring.nodes[1:]:
                node.kill()
            with ring.nodes[0].connect() as client:
                client.call("DYN.QUORUM", "R", 1, "W", 1)
                self.assertRegex(str(client.ask("SET", "k", "v")), "^NOQUORUM an import")
                wait_until(lambda: client.ask("GET", "k") is None, "the key is not there")
                client.call("SELECT", 2)
                wait_until(lambda: client.ask("SET", "k", "v") == "OK", "other databases serve")

    def test_an_overdue_key_does_not_migrate_and_a_renamed_flush_stays_so(self):
        ring = Cluster(1)
        node = ring.nodes[0]
        words = node.command() + ["--rename-command", "FLUSHDB", ""]
        node.command = lambda: words
        with ring, Cluster(1) as other, begin(node, 0) as follower:
            follower.call("SET", "k", "v", "PXAT", 1)
            wait_until(lambda: follower.call("PTTL", "k") == 0, "the key is overdue")
            self.assertEqual(
                ask(node, 0, "MIGRATE", "127.0.0.1", other.nodes[0].port, "k", 0, 60_000), "NOKEY")
            self.assertIn("renamed FLUSHDB", str(follower.ask("DYN.IMPORT", "EMPTY", *NAME, 0)))

    def test_notes_outlast_a_flush_and_end_with_their_import(self):
        with Cluster(1) as ring, begin(ring.nodes[0], 3) as follower:
            node = ring.nodes[0]
            follower.call("DYN.IMPORT", "NOTE", NAME[0], "a", "1", "b", "2")
            follower.call("DYN.IMPORT", "FORGET", NAME[0], "a")
            for flush in (("FLUSHALL",), ("SCRIPT", "FLUSH"), ("FUNCTION", "FLUSH")):
                self.assertEqual(ask(node, 0, *flush), "OK")
            self.assertEqual(follower.call("DYN.IMPORT", "NOTES", NAME[0]), [b"b", b"2"])
            self.assertEqual(row(node)["flushed"], [3])
            follower.call("DYN.IMPORT", "USE", *NAME, 3)
            self.assertEqual(row(node)["flushed"], [])
            follower.call("DYN.IMPORT", "BEGIN", NAME[0], "next", NAME[0])
            for words, error in ((("HEARD", *NAME), "^TAKEN "), (("END", *NAME), "^TAKEN "),
                                 (("USE", *NAME, 4), "^TAKEN "), (("END", "no such"), "^NOIMPORT "),
                                 (("USE", NAME[0], "next", 16), "out of range"),
                                 (("EMPTY", NAME[0], "next", 4), "does not use database 4"),
                                 (("BEGIN", "n" * 513, "o", "s"), "1 to 512 bytes"),
                                 (("NOTE", NAME[0], "a", "1", "b"), "wrong number"),
                                 (("BEGIN",), "syntax error")):
                self.assertRegex(str(follower.ask("DYN.IMPORT", *words)), error)
            follower.call("ACL", "SETUSER", "default", "-flushdb")
            self.assertIn("NOPERM", str(follower.ask("DYN.IMPORT", "EMPTY", NAME[0], "next", 3)))
            follower.call("DYN.IMPORT", "END", NAME[0])
            follower.call("DYN.IMPORT", "BEGIN", *NAME, NAME[0])
            self.assertEqual(follower.call("DYN.IMPORT", "NOTES", NAME[0]), [])


class Health(unittest.TestCase):

    def test_every_node_tells_of_a_silent_import_and_of_the_last_backup(self):
        with ring_with_http(2) as ring, begin(ring.nodes[0], 0) as follower:
            first, second = ring.nodes

            def metric(name):
                return samples(get(second, "/metrics").text)["cartwheel_" + name]
            self.assertEqual((metric("imports"), metric("last_backup_timestamp_seconds")), (1, 0))
            began = int(time.time())
            run_ctl("-p", first.port, "backup", os.path.join(ring.directory, "backup.rdb"))
            wait_until(lambda: metric("last_backup_timestamp_seconds") >= began, "it is known")

            wait_until(lambda: row(second)["state"] == b"silent", "the import is silent", 120)
            self.assertGreaterEqual(metric("import_silence_seconds"), 30)
            self.assertIn(f'The import from "{NAME[0]}" is silent',
                          run_ctl("-p", second.port, "status", status=1).stdout)
            follower.call("DYN.IMPORT", "HEARD", *NAME)
            wait_until(lambda: row(second)["state"] == b"following", "the peer hears of it")

            for node in ring.nodes:
                node.kill()
            ring.start()
            self.assertGreaterEqual(metric("last_backup_timestamp_seconds"), began)


if __name__ == "__main__":
    unittest.main()
