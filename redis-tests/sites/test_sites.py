#!/usr/bin/python3
"""Two sites of three real nodes, with a long link between them."""

import os
import shutil
import tempfile
import time
import unittest

from certificates import Authority
from chaos import ProxiedCluster
from cluster import Cluster, ReplyError, pairs, wait_until
from ctl import run_ctl


def sites_of(connection):
    return {row["name"].decode(): row for row in map(pairs, connection.call("DYN.SITES"))}


class WithTwoSites(unittest.TestCase):
    """`a` is a client of the first site, and `b` one of the second."""

    OPTIONS = {}

    def setUp(self):
        self.ring = ProxiedCluster(6, site=list("aaabbb"), bootstrap=["yes"] + ["no"] * 5,
                                   gossip_interval=200, **self.OPTIONS).start()
        self.addCleanup(self.ring.stop)
        self.set_link("delay", 10)
        self.a, self.b = (self.enterContext(self.ring.nodes[i].connect()) for i in (1, 4))

    def set_link(self, word, *arguments):
        for near in range(3):
            for far in range(3, 6):
                self.ring.proxy.ask(word, near, far, *arguments)
                self.ring.proxy.ask(word, far, near, *arguments)

    def cut(self):
        self.set_link("swallow")
        for client, other in ((self.a, "b"), (self.b, "a")):
            wait_until(lambda: sites_of(client)[other]["state"] == b"silent")

    def meet(self):
        self.set_link("heal")
        self.ring.wait_ready()
        wait_until(lambda: all(row["state"] == b"normal" for client in (self.a, self.b)
                               for row in sites_of(client).values()), "both sites vote")

    def shows(self, value, *command):
        wait_until(lambda: self.a.ask(*command) == self.b.ask(*command) == value, f"{command[:2]}")

    def refuses(self, client, text, *command):
        reply = client.ask(*command)
        self.assertIsInstance(reply, ReplyError)
        self.assertIn(text, str(reply))


class LongReplicaTimeout(WithTwoSites):
    OPTIONS = {"replica_timeout": 20_000}

    def test_a_far_client_waits_for_longer_than_node_timeout(self):
        self.a.call("DYN.SITES", "HOME", 1, "a")
        for client in (self.a, self.b):
            client.call("SELECT", 1)
        self.b.send("BLPOP", "jobs", 0)
        time.sleep(5)
        self.a.call("RPUSH", "jobs", "job")
        self.assertEqual(self.b.read()[1], [b"jobs", b"job"])


class InMemory(WithTwoSites):
    OPTIONS = {"engine": "memory", "redis_mode": "standalone"}

    def test_a_whole_site_restarts_and_gets_its_keys_back(self):
        self.b.call("DYN.QUORUM", "SITES", 2)
        self.b.call("HSET", "k", "f", "v")
        for node in self.ring.nodes[3:]:
            node.kill()
        for node in self.ring.nodes[3:]:
            node.start()
        self.ring.wait_ready()
        self.b = self.enterContext(self.ring.nodes[4].connect())
        self.shows(b"v", "HGET", "k", "f")
        for client, nodes in ((self.a, self.ring.nodes[:3]), (self.b, self.ring.nodes[3:])):
            port = client.call("SENTINEL", "get-master-addr-by-name", "mymaster")[1]
            self.assertIn(int(port), [node.port for node in nodes])

    def test_a_full_node_holds_up_no_writes(self):
        self.a.call("DYN.QUORUM", "SITES", 2)
        self.a.call("SET", "large", os.urandom(2 << 20))
        for node in self.ring.nodes[3:]:
            with node.connect() as full:
                full.call("CONFIG", "SET", "maxmemory", "1mb")
                wait_until(lambda: self.a.ask("SET", "k", node.port) == "OK", "two sites store")
                full.call("CONFIG", "SET", "maxmemory", 0)
        self.ring.nodes[1].await_log("of site b is full")


class TwoSites(WithTwoSites):

    def test_a_link_that_is_slower_than_the_writes_loses_nothing(self):
        writer = self.ring.nodes[1]
        self.a.call("CONFIG", "SET", "site-buffer", "64kb")
        self.set_link("throttle", 100_000)
        values = [os.urandom(1000) for _ in range(1000)]
        self.assertEqual(self.a.pipeline([("SET", *pair) for pair in enumerate(values)]),
                         ["OK"] * len(values))
        writer.await_log("slower than the writes: see `site-buffer`")
        self.shows(values, "MGET", *range(len(values)))

    def test_all_kinds_of_data_reach_the_other_site(self):
        large = os.urandom(3 << 20)
        self.a.call("SET", "large", large)
        self.a.call("SET", "bits", b"\0" * 100_000)
        self.a.call("SETBIT", "bits", 700_000, 1)
        for begin in range(0, 40_000, 1000):
            self.a.call("SADD", "set", *(f"member {i}" for i in range(begin, begin + 1000)))
        self.b.call("XADD", "stream", "*", "f", "v")
        sha = self.a.call("SCRIPT", "LOAD", "return 7")
        self.shows(large, "GET", "large")
        self.shows(1, "BITCOUNT", "bits")
        self.shows(40_000, "SCARD", "set")
        self.shows(1, "XLEN", "stream")
        self.shows(7, "EVALSHA", sha, 0)
        self.shows(4, "DBSIZE")
        backup = os.path.join(self.ring.directory, "b.rdb")
        run_ctl("-p", self.ring.nodes[4].port, "backup", backup)

        with self.ring.nodes[5].connect() as waiter, self.ring.nodes[3].connect() as listener:
            listener.call("SUBSCRIBE", "news")
            waiter.send("BLPOP", "jobs", 0)
            self.a.call("RPUSH", "jobs", "job")
            self.a.call("PUBLISH", "news", "text")
            self.assertEqual(waiter.read()[1], [b"jobs", b"job"])
            self.assertEqual(listener.read()[1], [b"message", b"news", b"text"])
        self.a.call("ACL", "SETUSER", "app", "on", ">secret", "+ping")
        self.assertIn(b"app", self.b.call("ACL", "USERS"))
        self.b.call("FLUSHALL")
        self.shows(0, "DBSIZE")
        run_ctl("-p", self.ring.nodes[1].port, "restore", backup)
        self.shows(40_000, "SCARD", "set")
        self.shows(large, "GET", "large")

        own = {node.port for node in self.ring.nodes[3:]}
        slots = self.b.call("CLUSTER", "SLOTS")
        self.assertEqual({replica[1] for run in slots for replica in run[2:]}, own)
        self.assertEqual(sorted(pairs(node)["site"] for node in self.a.call("DYN.NODES")),
                         [b"a"] * 3 + [b"b"] * 3)
        self.refuses(self.a, "several sites cannot evict",
                     "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        self.refuses(self.a, "needs a home site", "DYN.STRICT", 1, "ON")
        self.refuses(self.a, "no site has that name", "DYN.SITES", "REMOVE", "c")
        self.refuses(self.a, "between 1 and the ring's 2", "DYN.QUORUM", "SITES", 3)

    def test_both_sites_write_while_they_are_apart(self):
        self.a.call("DYN.QUORUM", "SITES", 2)
        self.a.call("SET", "doomed", "v")
        self.assertEqual(self.b.call("GET", "doomed"), b"v")
        self.cut()
        self.refuses(self.a, "SITES=2 needed, 1 answered (nothing is written)", "INCR", "count")
        self.a.call("DYN.QUORUM", "SITES", 1)
        for node in self.ring.nodes:
            with node.connect() as client:
                client.call("CONFIG", "SET", "site-buffer", "64kb")
        self.a.call("DEL", "doomed")
        for name, client in (("a", self.a), ("b", self.b)):
            client.pipeline([("INCR", "count")] * 100)
            client.pipeline([("SET", f"{name}:{i}", "v" * 100) for i in range(2000)])
        self.assertGreater(self.ring.nodes[1].status("site-bytes-dropped"), 0)
        self.refuses(self.a, "DYN.SITES AWAY", "DYN.SETTINGS", "R", 3)
        wait_until(lambda: self.a.ask("DYN.SITES", "AWAY", "b", "FORCE") == "OK", "a long silence")
        self.a.call("DYN.SETTINGS", "R", 3)
        self.meet()
        self.shows(b"200", "GET", "count")
        self.shows(None, "GET", "doomed")
        self.shows(4001, "DBSIZE")
        wait_until(lambda: sites_of(self.a)["b"]["lag-ms"] == 0, "no lag")

    def test_two_rings_are_reported_and_the_removed_one_ends(self):
        self.cut()
        for client, other, changes in ((self.a, "b", "3"), (self.b, "a", "323")):
            wait_until(lambda: client.ask("DYN.SITES", "AWAY", other, "FORCE") == "OK", "a silence")
            for r in changes:
                client.call("DYN.SETTINGS", "R", r)
        self.b.call("SET", "k", "v")
        self.set_link("heal")
        for node in self.ring.nodes:
            node.await_log("stays in another ring")
        for subcommand in ("status", "sites"):
            said = run_ctl("-p", self.ring.nodes[0].port, subcommand, status=1).stdout
            self.assertIn("sites remove SITE --force", " ".join(said.split()))
        wait_until(lambda: sites_of(self.b)["a"]["lag-ms"] == 0, "no lag")
        self.a.call("DYN.SITES", "REMOVE", "b", "FORCE")
        self.assertEqual([node.wait_end() for node in self.ring.nodes[3:]], [1, 1, 1])
        self.assertEqual(self.a.call("GET", "k"), b"v")

    def test_a_database_follows_its_home_site_and_the_old_site_leaves(self):
        self.a.call("DYN.SITES", "HOME", 1, "a")
        for client in (self.a, self.b):
            client.call("SELECT", 1)
        self.assertEqual(self.a.call("SET", "lock", "a", "NX"), "OK")
        self.assertIsNone(self.b.call("SET", "lock", "b", "NX"))
        commands = [("INCR", "n")] * 50 + [("GET", "n"), ("DEL", "n"), ("SET", "n", 1)]
        self.assertEqual(self.b.pipeline(commands), [*range(1, 51), b"50", 1, "OK"])
        large = os.urandom(5 << 20)
        self.assertEqual(self.b.pipeline([("SET", "large", large), ("SET", "small", "v"),
                                          ("GET", "large")]), ["OK", "OK", large])
        self.b.call("WATCH", "n")
        self.a.call("INCR", "n")
        self.assertIsNone(self.b.pipeline([("MULTI",), ("SET", "n", 0), ("EXEC",)])[-1])
        self.assertIsNone(self.b.call("BLPOP", "jobs", 0.1))
        self.refuses(self.a, "site a is the home of database 1", "DYN.SITES", "REMOVE", "a")

        with self.ring.nodes[5].connect() as waiter:
            waiter.call("SELECT", 1)
            waiter.send("BLPOP", "jobs", 0)
            self.b.call("DYN.SITES", "HOME", 1, "b")
            self.assertEqual(sites_of(self.b)["b"]["home-of"], [1])
            self.b.call("DYN.SITES", "REMOVE", "a")
            self.assertEqual([node.wait_end() for node in self.ring.nodes[:3]], [0, 0, 0])
            self.b.call("RPUSH", "jobs", "job")
            self.assertEqual(waiter.read()[1], [b"jobs", b"job"])
        self.assertEqual(self.b.call("MGET", "lock", "n"), [b"a", b"2"])
        self.assertEqual(list(sites_of(self.b)), ["b"])

    def test_a_strict_database_serves_both_sites_and_moves(self):
        self.a.call("DYN.SITES", "HOME", 1, "a")
        self.a.call("DYN.STRICT", 1, "ON")
        for client in (self.a, self.b):
            client.call("SELECT", 1)
        large = os.urandom(3 << 20)
        self.b.call("SET", "large", large)
        self.assertEqual(self.b.pipeline([("INCR", "n")] * 50), list(range(1, 51)))
        self.refuses(self.b, "home site", "WAITAOF", 1, 0, 100)
        self.b.send("BLPOP", "jobs", 0)
        self.a.call("DYN.SITES", "HOME", 1, "b")
        self.a.call("DYN.QUORUM", "SITES", 2)
        self.a.call("RPUSH", "jobs", "job")
        self.assertEqual(self.b.read()[1], [b"jobs", b"job"])
        self.a.call("DYN.SITES", "REMOVE", "a")
        self.assertEqual([node.wait_end() for node in self.ring.nodes[:3]], [0, 0, 0])
        self.assertEqual(self.b.call("MGET", "n", "large"), [b"50", large])

    def test_a_home_site_without_its_disks_names_the_site_that_has_the_data(self):
        self.a.call("DYN.SITES", "HOME", 1, "a")
        self.a.call("DYN.STRICT", 1, "ON")
        self.b.call("SELECT", 1)
        self.b.call("DYN.QUORUM", "SITES", 2)
        self.b.call("SET", "k", "v")
        for node in self.ring.nodes[:3]:
            node.kill()
            shutil.rmtree(os.path.join(node.directory, "store"))
        for node in self.ring.nodes[:3]:
            node.start()
        self.ring.nodes[0].await_log("DYN.SITES HOME 1 b FORCE keeps them")
        self.refuses(self.b, "NOQUORUM", "GET", "k")
        wait_until(lambda: self.b.ask("DYN.SITES", "HOME", 1, "b", "FORCE") == "OK", "the move")
        self.assertEqual(self.b.call("GET", "k"), b"v")

    def test_a_flush_of_a_strict_database_reaches_the_caches_of_another_site(self):
        self.a.call("DYN.SITES", "HOME", 1, "a")
        self.a.call("DYN.STRICT", 1, "ON")
        for client in (self.a, self.b):
            client.call("SELECT", 1)
        self.a.call("DYN.QUORUM", "SITES", 2)
        self.a.call("SET", "k", "v")
        self.b.call("HELLO", 3)
        self.b.call("CLIENT", "TRACKING", "ON")
        self.assertEqual(self.b.call("GET", "k"), b"v")
        self.a.call("FLUSHDB")
        self.assertEqual(self.b.read()[1][0], b"invalidate")


class WithoutAProxy(unittest.TestCase):
    SITES = {"site": list("aaabbb"), "bootstrap": ["yes"] + ["no"] * 5, "gossip_interval": 200}

    def test_sites_talk_with_certificates(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        with (Cluster(6, tls=authority.client(), tls_cluster="yes", cluster_secret="",
                      **authority.options(), **self.SITES) as ring,
              ring.nodes[0].connect() as a, ring.nodes[3].connect() as b):
            a.call("SET", "k", "v")
            wait_until(lambda: b.ask("GET", "k") == b"v", "the write arrives")

    def test_a_site_that_is_too_small_or_cannot_leave_is_named(self):
        with Cluster(6, **self.SITES) as ring, ring.nodes[0].connect() as a:
            def says(text):
                return text in run_ctl("-p", ring.nodes[0].port, "sites", status=1).stdout
            with ring.nodes[5].connect() as leaver:
                leaver.call("DYN.LEAVE")
            wait_until(lambda: sites_of(a)["b"]["nodes"] == 2, "the node has left")
            self.assertTrue(says("Site b has 2 of the 3 nodes"))
            ring.nodes[4].kill()
            a.call("DYN.SITES", "REMOVE", "b")
            wait_until(lambda: not all(pairs(node)["alive"] for node in a.call("DYN.NODES")))
            self.assertTrue(says(f"cannot leave without 127.0.0.1:{ring.nodes[4].port}"))

    def test_a_node_is_replaced_while_the_other_site_is_away(self):
        with Cluster(6, **self.SITES) as ring, ring.nodes[0].connect() as a:
            a.call("MSET", "{k}count", 5, "{k}doomed", "v")
            away = ring.nodes[3:]
            with away[0].connect() as b:
                wait_until(lambda: b.ask("GET", "{k}doomed") == b"v", "the write arrives")
            wait_until(lambda: sites_of(a)["b"]["state"] == b"normal", "the site votes")
            for node in away:
                node.kill()
            wait_until(lambda: a.ask("DYN.SITES", "AWAY", "b", "FORCE") == "OK", "a long silence")
            a.call("DEL", "{k}doomed")
            a.call("INCR", "{k}count")
            lost = ring.nodes.pop(1)
            lost_id = lost.id()
            lost.kill()
            wait_until(ring.add(site="a", replace=lost_id).serves, "the replacement serves")
            for node in away:
                node.start()
            ring.wait_ready()
            with away[0].connect() as b:
                wait_until(lambda: b.call("MGET", "{k}count", "{k}doomed") == [b"6", None])
                wait_until(lambda: sites_of(a)["b"]["state"] == b"normal", "the site votes")


class Names(unittest.TestCase):

    def test_a_misspelt_site_does_no_harm(self):
        with Cluster(3, site="europe") as ring, ring.nodes[0].connect() as client:
            stray = ring.add(site="europa")
            wait_until(lambda: "europa" in sites_of(client), "the node joins")
            self.assertEqual(sites_of(client)["europa"]["state"], b"joining")
            stray.await_log("joined ring")
            with stray.connect() as lost:
                self.assertIn("If the name is misspelt", str(lost.ask("GET", "k")))
            client.call("DYN.SITES", "REMOVE", "europa")
            self.assertEqual(stray.wait_end(), 1)

    def test_a_member_keeps_its_site_until_that_is_renamed(self):
        with Cluster(1) as ring:
            node = ring.nodes[0]
            with node.connect() as client:
                client.call("SET", "k", "v")
                client.call("DYN.SITES", "RENAME", "default", "europe")
            node.stop()
            node.start()
            self.assertEqual(node.wait_end(), 1)
            self.assertIn("start it with `site europe`", node.log())
            node.options["site"] = "europe"
            node.start()
            ring.wait_ready()
            with node.connect() as client:
                self.assertEqual(client.call("GET", "k"), b"v")

    def test_a_cache_refuses_a_second_site(self):
        with Cluster(2, engine="memory", maxmemory="64mb", maxmemory_policy="allkeys-lru") as ring:
            node = ring.add(engine="memory", site="far")
            self.assertEqual(node.wait_end(), 1)
            self.assertIn("several sites cannot evict", node.log())


if __name__ == "__main__":
    unittest.main()
