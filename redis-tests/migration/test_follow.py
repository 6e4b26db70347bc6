"""`cartwheelctl import --follow` keeps a ring equal to a Redis that takes writes.

The servers in LATER_SERVERS are followed too."""

import signal
import subprocess
import time
import unittest

import speed
from cluster import PATIENT_SECONDS, Cluster, free_ports, pairs, wait_until
from ctl import ctl_json
from followers import WithFollowers, WithOneNode, url_of
from source_writes import (FAR, LATER_SERVERS, LIBRARY, SHORT_MS, Writer, contents, differences,
                           source_server)


class UnderFaults(WithFollowers):
    def play(self, program, mode, **options):
        source = self.enterContext(source_server(program=program))
        ring = self.enterContext(Cluster(3, redis_mode=mode, **options))
        first, second, _ = ring.nodes
        with Writer(source) as writer:
            self.let_write(writer)
            follower = self.follow(first, source)
            self.assertEqual("is spread" in follower.said(), mode == "both")
            self.let_write(writer)
            first.kill()
            self.let_write(writer)
            self.catch_up(source, second)
            first.start()
            ring.wait_ready()
            follower.end(signal.SIGKILL)
            self.let_write(writer)
            follower = self.follow(second, source, "--verify", until="Going on to follow")
            with source.connect() as client:
                client.call("FUNCTION", "LOAD", LIBRARY)
                client.call("CLIENT", "KILL", "TYPE", "replica")
            follower.hear("Going on to follow", times=2)
            self.let_write(writer)
        time.sleep(SHORT_MS / 1000)
        self.stop(follower)
        self.assertIn("the ring is equal to the source", follower.said())
        self.assertNotIn("Copied", follower.said())
        self.assertNotIn("fetched whole", follower.said())
        self.assertEqual(differences(contents(source), contents(first)), [])
        with first.connect() as client:
            self.assertEqual(client.call("FCALL", "answer", 0), 42)

    def test_a_spread_database(self):
        self.play("redis-server", "both")

    def test_strict_databases(self):
        self.play("redis-server", "standalone", strict="0-15")

    def test_a_stop_fails_while_a_node_that_is_down_may_hold_a_doubted_write(self):
        source = self.enterContext(source_server())
        theirs = self.enterContext(source.connect())
        ring = self.enterContext(Cluster(3, redis_mode="standalone"))
        first, _, third = ring.nodes
        theirs.call("SET", "first", "x")  # so the import uses the database while all nodes are up
        self.follow(first, source).end(signal.SIGKILL)
        theirs.call("INCR", "count")  # the next follower cannot tell whether this has run
        with ring.default_deadlines():
            third.kill()
            follower = self.follow(first, source, until="Going on to follow")
            self.assertEqual(follower.end(signal.SIGINT), 1, follower.said())
            self.assertRegex(follower.said(), 'is down.*"count".*start that node')
            third.start()
            ring.wait_ready()
        self.stop(self.follow(first, source, until="Going on to follow"))
        self.assertEqual(differences(contents(source), contents(first)), [])

    def test_later_servers(self):
        if not LATER_SERVERS:
            self.skipTest("LATER_SERVERS names none")
        for program in LATER_SERVERS:
            for mode in ("both", "standalone"):
                with self.subTest(program=program, mode=mode):
                    self.play(program, mode)
                self.doCleanups()


class OneNode(WithOneNode):
    def test_a_key_waits_for_an_extension_that_lags(self):
        follower = self.follow(self.node, self.source)
        self.theirs.call("RPUSH", "cart", "a")
        self.theirs.call("PEXPIRE", "cart", 1000 * PATIENT_SECONDS)
        self.catch_up(self.source, self.node)
        self.assertEqual(self.ours.call("PEXPIRETIME", "cart"),
                         self.theirs.call("PEXPIRETIME", "cart"))
        follower.process.send_signal(signal.SIGSTOP)
        self.theirs.pipeline([("MULTI",), ("PEXPIRE", "cart", 50), ("RPUSH", "cart", "b"),
                              ("PEXPIREAT", "cart", FAR), ("EXEC",)])
        time.sleep(0.1)
        follower.process.send_signal(signal.SIGCONT)
        self.stop(follower)
        self.assertEqual(self.ours.call("LRANGE", "cart", 0, -1), [b"a", b"b"])
        self.assertEqual(differences(contents(self.source), contents(self.node)), [])

    def test_a_flush_of_the_source_ends_it_and_the_ring_keeps_its_keys(self):
        follower = self.follow(self.node, self.source)
        before = contents(self.source)
        self.theirs.call("FLUSHALL")
        self.assertEqual(follower.end(), 1)
        self.assertRegex(follower.said(), r"has run FLUSHALL at offset \d+")
        self.assertEqual(differences(before, contents(self.node)), [])

    def test_keys_are_not_fetched_from_behind_a_flush(self):
        self.theirs.call("MSET", *range(10_000))
        self.follow(self.node, self.source).end(signal.SIGKILL)
        self.theirs.pipeline([*(("INCR", i) for i in range(0, 10_000, 2)), ("FLUSHALL",)])
        follower = self.follow(self.node, self.source)
        self.assertEqual(follower.end(), 1)
        self.assertIn("has run FLUSHALL", follower.said())
        self.assertEqual(self.ours.call("DBSIZE"), 5001)

    def test_a_mirror_follows_a_flush(self):
        self.ours.call("SET", "stale", "x")
        follower = self.follow(self.node, self.source, "--mirror")
        self.assertIsNone(self.ours.call("GET", "stale"))
        self.theirs.call("FLUSHALL")
        follower.hear("Ctrl-C", times=2)
        self.catch_up(self.source, self.node)
        self.stop(follower)
        self.assertEqual(self.ours.call("KEYS", "*"), [b"marker"])

    def test_a_source_that_comes_back_empty_empties_nothing(self):
        follower = self.follow(self.node, self.source)
        before = contents(self.source)
        self.source.process.kill()
        self.source.process.wait()
        follower.hear("the source is away")
        self.source.process = subprocess.Popen(self.source.process.args, stdout=subprocess.DEVNULL)
        self.assertEqual(follower.end(), 1)
        self.assertIn("has lost its data", follower.said())
        self.assertEqual(differences(before, contents(self.node)), [])

    def test_a_flush_of_the_ring_ends_it(self):
        follower = self.follow(self.node, self.source)
        self.ours.call("FLUSHALL")
        self.assertEqual(follower.end(signal.SIGINT), 1)
        self.assertIn("has flushed", follower.said())

    def test_without_its_source_a_stop_fails_and_detach_starts_the_expiries(self):
        self.follow(self.node, self.source).end(signal.SIGKILL)
        before = contents(self.source)
        self.source.process.kill()
        follower = self.follow(self.node, self.source, until="the source is away")
        self.assertEqual(follower.end(signal.SIGINT), 1)
        self.assertRegex(follower.said(), "may lack the source's last writes.*--detach")
        ctl_json(*self.words, "--detach")
        self.assertEqual(differences(before, contents(self.node)), [])

    def test_a_second_follower_puts_the_first_out(self):
        first = self.follow(self.node, self.source)
        second = self.follow(self.node, self.source)
        self.assertEqual(first.end(), 1)
        self.assertIn("has taken this import over", first.said())
        self.catch_up(self.source, self.node)
        self.stop(second)

    def test_a_refused_login_ends_no_import_and_detach_does(self):
        self.follow(self.node, self.source).end(signal.SIGKILL)
        before = contents(self.source)
        self.theirs.call("CONFIG", "SET", "requirepass", "word")
        self.assertRegex(ctl_json(*self.words, "--follow", status=1)["error"], "NOAUTH.*--detach")
        self.assertEqual(len(self.ours.call("DYN.IMPORT")), 1)
        ctl_json(*self.words, "--detach")
        self.assertEqual(self.ours.call("DYN.IMPORT"), [])
        self.assertEqual(differences(before, contents(self.node)), [])

    def test_the_clock_stands_until_detach_and_needs_no_scripts_or_keys(self):
        self.ours.call("ACL", "SETUSER", "default", "-@scripting", "-flushdb")
        self.ours.pipeline([("SELECT", 1), ("SET", "own", "x", "PX", 1), ("SELECT", 0)])
        follower = self.follow(self.node, self.source)
        self.assertEqual(differences(contents(self.source), contents(self.node)), [])
        self.theirs.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)  # so no DEL comes
        self.theirs.call("SET", "short", "x", "PX", 1)
        self.catch_up(self.source, self.node)
        follower.end(signal.SIGKILL)
        time.sleep(0.01)
        self.assertIsNone(self.ours.call("GET", "short"))
        with self.node.connect() as importer:
            name = pairs(importer.call("DYN.IMPORT")[0])["name"]
            importer.call("DYN.IMPORT", "AS", name)
            self.assertEqual(importer.call("GET", "short"), b"x")
        row, = map(pairs, self.ours.call("DYN.IMPORT"))
        self.assertEqual((row["source"], row["databases"], row["written"]),
                         (b"127.0.0.1:%d" % self.source.port, [0], []))
        self.assertIn("no such import",
                      ctl_json(*self.words, "--db", 0, "--detach", status=1)["error"])
        ctl_json(*self.words, "--detach")
        self.assertEqual(self.ours.call("DYN.IMPORT"), [])
        self.assertIsNone(self.ours.call("GET", "short"))

    def test_a_key_whose_deadline_passes_before_its_database_is_used_gets_its_extension(self):
        follower = self.follow(self.node, self.source)
        follower.process.send_signal(signal.SIGSTOP)
        self.theirs.pipeline([("SELECT", 2), ("MULTI",), ("SET", "cart", "a", "PX", 50),
                              ("APPEND", "cart", "b"), ("PEXPIREAT", "cart", FAR), ("EXEC",)])
        time.sleep(0.1)
        follower.process.send_signal(signal.SIGCONT)
        self.stop(follower)
        self.assertEqual(differences(contents(self.source), contents(self.node)), [])

    def test_a_database_with_keys_needs_a_yes_also_when_the_source_comes_to_it_later(self):
        self.ours.pipeline([("SET", 0, "mine"), ("SELECT", 2), ("SET", "own", "x"), ("SELECT", 0)])
        self.assertRegex(ctl_json(*self.words, "--follow", status=1)["error"], "database 0.*--yes")
        self.assertEqual((self.ours.call("GET", 0), self.ours.call("DYN.IMPORT")), (b"mine", []))
        self.ours.call("DEL", 0)
        follower = self.follow(self.node, self.source)
        self.theirs.pipeline([("SELECT", 2), ("SET", "theirs", "x")])
        self.assertEqual(follower.end(), 1)
        self.assertRegex(follower.said(), "database 2.*--yes")
        follower = self.follow(self.node, self.source, "--yes")
        self.break_stream()
        follower.hear("Ctrl-C", times=2)
        self.stop(follower)
        self.assertEqual({key for db, key in contents(self.node) if db == 2}, {b"own", b"theirs"})

    def test_no_new_copy_touches_a_database_to_which_a_client_has_written(self):
        for is_running in (True, False):
            follower = self.follow(self.node, self.source, "--yes")
            if not is_running:
                follower.end(signal.SIGKILL)
            self.ours.call("MSET", "order", "new", 0, "changed")
            before = contents(self.node)
            self.break_stream()
            if not is_running:
                follower = self.follow(self.node, self.source, "--yes", until="anew")
            self.assertEqual(follower.end(), 1)
            self.assertRegex(follower.said(), "needs a new copy.*database 0.*--mirror")
            self.assertEqual(differences(before, contents(self.node)), [])
            self.assertEqual(self.ours.call("DYN.IMPORT"), [])
            self.stop(self.follow(self.node, self.source, "--mirror"))
            self.assertEqual(differences(contents(self.source), contents(self.node)), [])
            self.ours.call("FLUSHALL")

    def test_a_new_copy_deletes_what_the_source_has(self):
        self.follow(self.node, self.source).end(signal.SIGKILL)
        self.break_stream(("DEL", 0))
        self.stop(self.follow(self.node, self.source))
        self.assertEqual(differences(contents(self.source), contents(self.node)), [])

    def test_after_a_flush_of_the_ring_the_next_follower_copies_anew(self):
        self.follow(self.node, self.source).end(signal.SIGKILL)
        self.ours.call("FLUSHDB")
        self.stop(self.follow(self.node, self.source))
        self.assertEqual(differences(contents(self.source), contents(self.node)), [])

    def test_the_ring_hears_a_follower_that_waits_for_its_source(self):
        follower = self.follow(self.node, self.source)
        self.source.process.kill()
        follower.hear("the source is away")
        ages = [0]

        def is_heard_again():
            ages.append(pairs(self.ours.call("DYN.IMPORT")[0])["heard-ms"])
            return ages[-1] < ages[-2]
        wait_until(is_heard_again, "the ring hears the follower")

    def test_a_cache_that_has_lost_its_keys_ends_it(self):
        cache = self.start_node(engine="memory")
        follower = self.follow(cache, self.source)
        cache.kill()
        cache.start()
        self.assertEqual(follower.end(), 1)
        self.assertIn("has lost its data", follower.said())

    def test_no_write_builds_on_a_key_that_a_cache_has_lost(self):
        cache = self.start_node(engine="memory", maxmemory="100mb", maxmemory_policy="allkeys-lru")
        self.theirs.pipeline([("RPUSH", "list", "a", "b"), ("SET", "n", 1000, "PXAT", FAR)])
        follower = self.follow(cache, self.source)
        with cache.connect() as client:
            client.call("DEL", "list", "n", "session")  # as an eviction does
        self.theirs.pipeline([("RPUSH", "list", "c"), ("INCR", "n"),
                              ("SET", "session", "y", "KEEPTTL")])
        self.stop(follower)
        self.assertEqual(differences(contents(self.source), contents(cache)), [])

    def test_a_follower_needs_a_yes_to_go_on_where_a_client_has_written(self):
        self.follow(self.node, self.source).end(signal.SIGKILL)
        self.ours.call("SET", "session", "new")
        self.theirs.call("DEL", "session")
        self.assertRegex(ctl_json(*self.words, "--follow", status=1)["error"], "--yes.*--detach")
        self.assertEqual(self.ours.call("GET", "session"), b"new")
        self.stop(self.follow(self.node, self.source, "--yes"))
        self.assertIsNone(self.ours.call("GET", "session"))

    def test_the_rings_libraries_stay_without_their_users_word(self):
        own = LIBRARY.replace("moved", "own").replace("answer", "mine")
        self.ours.call("FUNCTION", "LOAD", own)
        self.ours.call("FUNCTION", "LOAD", LIBRARY.replace("42", "1"))
        self.theirs.call("FUNCTION", "LOAD", LIBRARY)
        self.assertIn('library "moved"', ctl_json(*self.words, "--follow", status=1)["error"])
        follower = self.follow(self.node, self.source, "--yes")
        self.theirs.call("FUNCTION", "RESTORE", self.theirs.call("FUNCTION", "DUMP"), "FLUSH")
        self.theirs.call("FUNCTION", "FLUSH")
        self.stop(follower)
        self.assertEqual(follower.said().count("has flushed its libraries"), 2)
        for name in ("mine", "answer"):
            self.assertEqual(self.ours.call("FCALL", name, 0), 42)

    def test_an_end_tells_of_a_copy_that_is_not_whole_and_of_another_import(self):
        name = f"127.0.0.1:{self.source.port}"
        self.ours.call("DYN.IMPORT", "BEGIN", name, "owner", name)
        self.assertIn("no complete copy", str(ctl_json(*self.words, "--detach")["warnings"]))
        self.ours.call("DYN.IMPORT", "BEGIN", "other:6379", "owner", "other:6379")
        self.ours.call("DYN.IMPORT", "USE", "other:6379", "owner", 0)
        follower = self.follow(self.node, self.source)
        self.stop(follower)
        self.assertRegex(follower.said(), "database 0 keeps its expired keys.*other:6379")
        self.assertNotIn("on its own", follower.said())


class WithManyKeys(WithFollowers):
    @speed.benchmark
    def test_the_stop_takes_no_longer_for_a_million_expiries(self):
        source = self.enterContext(source_server())
        theirs = self.enterContext(source.connect())
        for first in range(0, 1_000_000, 100_000):
            theirs.call("EVAL", "for i = ARGV[1], ARGV[1] + 99999 do "
                                "redis.call('SET', 'session:' .. i, i, 'EX', 86400) end", 0, first)
        # The copy is no part of the figure, so a slow machine must not fail it.
        ring = self.enterContext(Cluster(3, redis_mode="standalone", replica_timeout=10_000))
        node = ring.nodes[0]
        follower = self.follow(node, source, until="")
        wait_until(lambda: "lag 0 B" in follower.said() or follower.process.poll() is not None,
                   follower.said, seconds=500)
        with speed.within("for the stop of a follower with a million expiring keys", 2):
            self.stop(follower)
        with node.connect() as client:
            self.assertEqual(client.call("DBSIZE"), 1_000_000)
            self.assertIn(client.call("TTL", "session:7"), range(1, 86401))


class FromACluster(WithFollowers):
    def start_masters(self, program="redis-server"):
        buses = free_ports(2)
        masters = [self.enterContext(source_server("--cluster-enabled", "yes", "--cluster-port",
                                                   str(bus), program=program)) for bus in buses]
        clients = [self.enterContext(master.connect()) for master in masters]
        clients[0].call("CLUSTER", "ADDSLOTSRANGE", 0, 8191)
        clients[1].call("CLUSTER", "ADDSLOTSRANGE", 8192, 16383)
        clients[0].call("CLUSTER", "MEET", "127.0.0.1", masters[1].port, buses[1])
        wait_until(lambda: all(b"state:ok" in one.call("CLUSTER", "INFO") for one in clients))
        return masters, clients

    def test_an_atomic_migration_of_slots_makes_a_new_copy(self):
        if not LATER_SERVERS:
            self.skipTest("LATER_SERVERS names none")
        for program in LATER_SERVERS:
            masters, (giver, taker) = self.start_masters(program)
            node = self.enterContext(Cluster(1)).nodes[0]
            giver.pipeline([("RPUSH", i, "before") for i in range(1000)])
            follower = self.follow(node, masters[0], "--verify")
            if b"valkey_version" in giver.call("INFO"):
                giver.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 4000, "NODE",
                           taker.call("CLUSTER", "MYID"))
            else:
                taker.call("CLUSTER", "MIGRATION", "IMPORT", 0, 4000)
            wait_until(lambda: taker.ask("RPUSH", "b", "after") == 1, "slot 3300 has moved")
            follower.hear("Ctrl-C", times=2)
            with node.connect() as client:
                wait_until(lambda: client.call("EXISTS", "b"), "the ring has the later write")
            self.stop(follower)
            self.doCleanups()

    def test_each_master_is_copied_and_followed(self):
        masters, clients = self.start_masters()

        def count_all():
            for client in clients:  # each master refuses the other's keys
                client.pipeline([command for i in range(100)
                                 for command in (("INCR", i), ("PEXPIREAT", i, FAR))])
        node = self.enterContext(Cluster(3, redis_mode="cluster")).nodes[0]
        count_all()
        result = ctl_json("-p", node.port, "import", url_of(masters[0]), "--verify")
        self.assertEqual((result["keys"], result["compared"], result["warnings"]), (100, 100, []))
        follower = self.follow(node, masters[1], "--verify", "--yes")
        count_all()
        self.stop(follower)
        with node.connect() as client:
            self.assertEqual(client.call("MGET", *range(100)), [b"2"] * 100)
            self.assertEqual(set(client.pipeline([("PEXPIRETIME", i) for i in range(100)])), {FAR})
            client.call("DYN.SCOPE", "RING")
            self.assertEqual(client.call("DBSIZE"), 100)
            client.call("DYN.SCOPE", "MODE")
            self.assertLess(client.call("DBSIZE"), 100)


if __name__ == "__main__":
    unittest.main()
