#!/usr/bin/python3
"""Each node counts its keys in conflict, DYN.CONFLICTS lists them, and an event tells of them."""

import random
import unittest

from cluster import Cluster, ReplyError, wait_until
from conflicting import (CACHE, FAR, SiblingsTest, WithSharedRing, await_gauges, call_all,
                         conflicts, context_of, pages_of_conflicts, put_siblings, values_of)
from upgrades import samples

LARGE = random.Random(1).randbytes(300_000)
COMPRESSIBLE = b"the same words again " * 100
EQUAL = {"short": (b"v", b"v"), "empty": (b"", b""), "number": (b"5", b"5"),
         "large": (LARGE, LARGE), "compressible": (COMPRESSIBLE, COMPRESSIBLE)}
DIFFERENT = {"short": (b"a", b"b"), "empty": (b"", b"b"), "number": (b"5", b"6"),
             "padded-number": (b"5", b"05"), "two-of-three": (b"a", b"b", b"a"),
             "large": (LARGE + b"a", LARGE + b"b"), "large-and-short": (LARGE, b"b"),
             "compressible": (COMPRESSIBLE + b"a", COMPRESSIBLE + b"b")}


def put_all_kinds(client):
    """Returns the keys that are in conflict."""
    for prefix, kinds in (("equal:", EQUAL), ("different:", DIFFERENT)):
        for name, values in kinds.items():
            put_siblings(client, prefix + name, *values)
    return sorted("different:" + name for name in DIFFERENT)


class InMemory(WithSharedRing):

    def tearDown(self):
        # DEL lowers the gauges at once. After FLUSHALL, each test would wait for the sweep.
        for db in (0, 1):
            client = self.connect(self.nodes[0], db)
            client.call("DYN.SCOPE", "RING")
            call_all(client, [("DEL", key) for key in client.call("KEYS", "*")])
        await_gauges(self.nodes, 0)

    def assert_conflicts(self, *keys):
        await_gauges(self.nodes, len(keys))
        for client in self.clients:
            self.assertEqual(conflicts(client), sorted(keys))

    def found(self):
        return [node.status("conflicts-found") for node in self.nodes]

    def subscribe(self):
        subscriber = self.connect(self.nodes[2])
        subscriber.call("SUBSCRIBE", "__keyevent@0__:conflict")
        self.addCleanup(self.set_events, "")
        return subscriber

    def set_events(self, classes):
        for client in self.clients:
            client.call("CONFIG", "SET", "notify-keyspace-events", classes)

    def test_a_key_counts_once_from_its_second_value_on(self):
        before = self.found()
        put_siblings(self.client, "cart", "book")
        self.assert_conflicts()
        self.assertEqual(self.found(), before)
        for client, value in zip(self.clients, ("lamp", "pen", "cup")):
            put_siblings(client, "cart", value)
            self.assert_conflicts("cart")
            self.assertEqual(self.found(), [count + 1 for count in before])

    def test_each_write_that_leaves_one_value_ends_the_conflict(self):
        for name, *words in (("SET", "v"), ("GETSET", "v"), ("DEL",), ("GETDEL",),
                             ("DYN.PUT", "v"), ("DYN.DEL",)):
            with self.subTest(name):
                put_siblings(self.client, name, 1, 2)
                self.assert_conflicts(name)
                context = [context_of(self.client, name)] if name.startswith("DYN.") else []
                self.client.call(name, name, *context, *words)
                self.assert_conflicts()

    def test_only_different_values_are_a_conflict(self):
        self.assert_conflicts(*put_all_kinds(self.client))

    def test_a_counter_compares_by_the_number_that_it_shows(self):
        for key, value in (("equal", 6), ("different", 5)):
            call_all(self.client, [("SET", key, 5), ("INCR", key)])
            put_siblings(self.client, key, value)
        self.assert_conflicts("different")

    def test_a_deletion_or_a_collection_is_no_conflict(self):
        call_all(self.client, [("SET", "k", "v"), ("DYN.DEL", "k", ""), ("SADD", "set", 1, 2)])
        self.assert_conflicts()

    def test_a_conflict_outlasts_expire_and_ends_when_a_value_expires(self):
        put_siblings(self.client, "lasting", "a", "b")
        self.client.call("EXPIREAT", "lasting", FAR)
        put_siblings(self.client, "one-expires", "a")
        self.client.call("DYN.PUT", "one-expires", "", "b", "PX", 200)
        put_siblings(self.client, "both-expire", "a", "b")
        self.client.call("PEXPIRE", "both-expire", 200)
        wait_until(lambda: not self.client.call("EXISTS", "both-expire"), "the values expire")
        self.assertEqual(conflicts(self.client), ["lasting"])
        self.assert_conflicts("lasting")

    def test_each_database_has_its_own_list_and_a_flush_empties_it(self):
        other = self.connect(self.nodes[1], db=1)
        put_siblings(self.client, "first", "a", "b")
        put_siblings(other, "second", "a", "b")
        await_gauges(self.nodes, 2)
        self.assertEqual((conflicts(self.client), conflicts(other)), (["first"], ["second"]))
        other.call("FLUSHDB")
        self.assertEqual(conflicts(other), [])
        self.assert_conflicts("first")

    def test_match_filters_and_count_bounds_a_page(self):
        keys = sorted(f"{kind}:{i}" for kind in ("cart", "draft") for i in range(60))
        call_all(self.client, [("DYN.PUT", key, "", value) for key in keys for value in "ab"])
        call_all(self.client, [("SET", f"cart:calm:{i}", "v") for i in range(60)])
        self.assert_conflicts(*keys)
        for count in (1, 7, 1000):
            self.assertEqual(conflicts(self.client, "COUNT", count), keys)
            self.assertEqual(conflicts(self.client, "MATCH", "cart:*", "COUNT", count), keys[:60])
        self.assertEqual(conflicts(self.client, "MATCH", "none*"), [])
        # As with SCAN, COUNT is only a hint.
        self.assertLess(max(map(len, pages_of_conflicts(self.client, "COUNT", 5))), 60)

    def test_bad_arguments_are_refused(self):
        for words in ((), ("x",), (0, "COUNT", 0), (0, "COUNT", "x"), (0, "MATCH"), (0, "NO", 1)):
            with self.subTest(words):
                self.assert_error(self.client.ask("DYN.CONFLICTS", *words),
                                  "^ERR (wrong number|invalid cursor|syntax|value is not)")

    def test_a_user_sees_only_the_keys_that_it_may_read(self):
        for key in ("own:1", "read:1", "written:1", "secret:1"):
            put_siblings(self.client, key, "a", "b")
        self.client.call("ACL", "SETUSER", "app", "on", "nopass", "+@read", "~own:*", "%R~read:*",
                         "%W~written:*")
        user = self.connect(self.nodes[0])
        user.call("AUTH", "app", "")
        self.assertEqual(conflicts(user), ["own:1", "read:1"])
        self.assertEqual(conflicts(user, "MATCH", "secret:1"), [])
        self.client.call("ACL", "SETUSER", "app", "-@keyspace")
        self.assert_error(user.ask("DYN.CONFLICTS", 0), "^NOPERM")

    def test_one_event_tells_that_a_key_has_come_into_conflict(self):
        subscriber = self.subscribe()
        self.set_events("EX")
        # The keys share a slot, so one node publishes all events, in order.
        put_siblings(self.client, "{e}equal", "a", "a")
        put_siblings(self.client, "{e}twice", "a", "b", "c")
        self.client.call("SET", "{e}twice", "settled")
        put_siblings(self.clients[1], "{e}twice", "d")
        put_siblings(self.clients[2], "{e}last", "a", "b")
        self.assertEqual([subscriber.read()[1][2] for _ in range(3)],
                         [b"{e}twice", b"{e}twice", b"{e}last"])

    def test_the_class_a_does_not_include_the_event(self):
        subscriber = self.subscribe()
        for classes in ("EA", "EAX"):
            self.set_events(classes)
            shown = self.client.call("CONFIG", "GET", "notify-keyspace-events")[1]
            self.assertEqual(sorted(shown.decode()), sorted(classes))
            put_siblings(self.client, "{e}" + classes, "a", "b")
        self.assertEqual(subscriber.read()[1][2], b"{e}EAX")


class OnDisk(InMemory):
    OPTIONS = {"engine": "lmdb"}


class Restarts(SiblingsTest):

    def test_the_count_outlasts_a_crash_and_a_stop(self):
        ring = self.enterContext(Cluster(1, fsync="always"))
        node = ring.nodes[0]

        def restart(end, keys):
            end()
            node.start()
            ring.wait_ready()
            await_gauges([node], len(keys))
            client = self.connect(node)
            self.assertEqual(conflicts(client), sorted(keys))
            return client

        keys = put_all_kinds(self.connect(node))
        restart(node.kill, keys)
        client = restart(node.stop, keys)
        # The stop has compressed the older values. The new ones are only in the log.
        for name, values in EQUAL.items():
            put_siblings(client, "equal:" + name, values[0])
        client.call("SET", keys.pop(), "settled")
        put_siblings(client, "new", "a", "b")
        await_gauges([node], len(keys) + 1)
        restart(node.kill, [*keys, "new"])

    def test_a_node_that_has_lost_its_memory_counts_what_repair_brings(self):
        ring = self.enterContext(Cluster(3, engine="memory", w=3))
        keys = put_all_kinds(self.connect(ring.nodes[0]))
        ring.nodes[2].kill()
        ring.nodes[2].start()
        ring.wait_ready()
        self.connect(ring.nodes[2]).call("DYN.REPAIR")
        await_gauges(ring.nodes, len(keys))

    def test_plain_writes_on_both_sides_of_a_failure_count_before_any_read(self):
        ring = self.enterContext(Cluster(3, r=1, w=1))
        keys = sorted(f"cart:{i}" for i in range(50))

        def write_and_stop(nodes, value):
            wait_until(nodes[0].serves, "the side serves")
            client = self.connect(nodes[0])
            wait_until(lambda: client.ask("SET", value, 1) == "OK", "the side takes writes")
            call_all(client, [("SET", key, value) for key in keys])
            for node in nodes:
                node.stop()

        for node in ring.nodes[1:]:
            node.stop()
        write_and_stop(ring.nodes[:1], "book")
        for node in ring.nodes[1:]:
            node.start()
        write_and_stop(ring.nodes[1:], "lamp")
        ring.start()
        for node in ring.nodes:
            self.connect(node).call("DYN.REPAIR")
        await_gauges(ring.nodes, len(keys))
        self.assertGreaterEqual(sum(node.status("conflicts-found") for node in ring.nodes), 50)
        client = self.connect(ring.nodes[0])
        self.assertEqual(conflicts(client), keys)
        self.assertEqual(values_of(client, keys[0]), [b"lamp", b"book"])


class OtherRings(SiblingsTest):

    def test_each_of_five_nodes_lists_the_whole_ring_in_cluster_mode(self):
        ring = self.enterContext(Cluster(5, engine="memory", redis_mode="cluster", w=3))
        clients = {node.port: self.connect(node) for node in ring.nodes}
        keys = sorted(f"cart:{i}" for i in range(40))
        for key in keys:
            put_siblings(clients[ring.in_order_of(key)[0].port], key, "a", "b")
        for client in clients.values():
            self.assertEqual(conflicts(client, "COUNT", 7), keys)
        self.assertEqual(sum(node.status("keys-in-conflict") for node in ring.nodes), 3 * len(keys))

    def test_a_strict_database_and_a_cache_have_none(self):
        for options in ({"strict": 0, "redis_mode": "standalone", "engine": "memory"}, CACHE):
            with self.subTest(options), Cluster(1, **options) as ring:
                client = self.connect(ring.nodes[0])
                client.call("SET", "k", "a")
                self.assertIsInstance(client.ask("DYN.PUT", "k", "", "b"), ReplyError)
                self.assertEqual(conflicts(client), [])

    def test_a_converted_node_finds_the_stored_conflicts(self):
        ring = Cluster(1, upgrade_delay=0)
        samples.unpack(samples.FORMATS / "level3" / "lmdb-stopped.tar.xz", ring.nodes[0].directory)
        client = self.connect(self.enterContext(ring).nodes[0])
        self.assertGreater(len(set(values_of(client, "siblings"))), 1)
        wait_until(lambda: "siblings" in conflicts(client), "the stored conflict is listed")
        self.assertGreaterEqual(ring.nodes[0].status("keys-in-conflict"), 1)


if __name__ == "__main__":
    unittest.main()
