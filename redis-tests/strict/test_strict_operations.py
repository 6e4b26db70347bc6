"""An operator's work on strict databases: the switch, changes of the ring, restarts, mistakes."""

import contextlib
import shutil
import unittest

from cluster import Cluster, ReplyError, wait_until
from strict.load import Load
from strict.models import AT_THE_HOME
from strict.rings import (HASTY, PASSING_ERRORS, PLAIN, STRICT, StrictTest, ask, by_role, counting,
                          insist, rows)

KEYS = range(500)
VALUES = [b"value %d" % key for key in KEYS]
EVICTING = {"engine": "memory", "maxmemory": "100mb", "maxmemory_policy": "allkeys-lru"}
STILL_HEARD = ("still runs", "is still heard")


def fill(node):
    insist(node, "MSET", *(word for pair in zip(KEYS, VALUES) for word in pair))


class OperationTest(StrictTest):

    def start_plain(self, count=3, **options):
        return self.enterContext(Cluster(count, **{**PLAIN, **options}))

    def assert_filled(self, nodes):
        for node in nodes:
            self.assertEqual(insist(node, "MGET", *KEYS), VALUES)

    def await_strict(self, nodes, databases):
        for node in nodes:
            wait_until(lambda: list(rows(node)) == databases, lambda: rows(node))

    @contextlib.contextmanager
    def under_load(self, nodes, may_fail=False, **options):
        """The clients of these nodes see one Redis during the block, and earlier keys stay."""
        fill(nodes[0])
        with Load(nodes, **options) as load:
            load.await_answers()
            yield load
            load.add_subjects()
            load.await_answers()
        if anomalies := load.anomalies():
            self.fail("\n".join(anomalies))
        if not may_fail:
            self.assertEqual(load.errors(), [])
        self.assert_filled(nodes)


class Rows(OperationTest):

    def test_each_node_shows_each_strict_database(self):
        ring = self.start(5, strict="0,3-4")
        self.await_strict(ring.nodes, [0, 3, 4])
        home = by_role(ring)[0].id().encode()
        for node in ring.nodes:
            self.assertEqual(list(rows(node)[0]), ["db", "state", "home", "replicas", "behind"])

            def is_whole():
                row = rows(node)[0]
                return (row["state"], row["home"], counting(row)) == (b"on", home, 3)
            wait_until(is_whole, lambda: rows(node))

    def test_a_lone_replica_refuses_and_says_why(self):
        ring = self.start(**HASTY)
        fill(ring.nodes[0])
        home, *followers = by_role(ring)
        for node in followers:
            node.kill()
        clients = [self.connect(home) for _ in range(3)]
        for client, command in zip(clients, [("GET", 0), ("SET", "k", 1), ("DBSIZE",)]):
            client.call("DYN.QUORUM", "R", 1, "W", 1)
            client.send(*command)
        for client in clients:
            self.assert_error(client.read()[1], "^NOQUORUM")
        wait_until(lambda: rows(home)[0]["state"] == b"no-majority", lambda: rows(home))
        followers[0].start()
        self.assert_filled([home, followers[0]])
        wait_until(lambda: rows(home)[0]["state"] == b"on", lambda: rows(home))


class Switch(OperationTest):

    def test_on_and_off_refuse_no_request(self):
        nodes = self.start_plain(4).nodes
        self.assertEqual(rows(nodes[0]), {})
        with self.under_load(nodes, models=AT_THE_HOME) as load:
            for node, mode in zip(nodes, ["ON", "OFF", "ON", "OFF"]):
                self.assertEqual(ask(node, "DYN.STRICT", 0, mode), "OK")
                self.await_strict(nodes, [0] if mode == "ON" else [])
                load.await_answers()

    def test_siblings_need_force_and_the_shown_one_stays(self):
        nodes = self.start_plain().nodes
        client = self.connect(nodes[0])
        for value in "ab":
            client.call("DYN.PUT", "k", "", value, "W", 3)
        shown = client.call("GET", "k")
        self.assert_error(client.ask("DYN.STRICT", 0, "ON"), "1 key has siblings.*FORCE")
        self.await_strict(nodes, [])
        self.assertCountEqual(client.call("DYN.GET", "k")[1], [b"a", b"b"])
        self.assertEqual(client.call("DYN.STRICT", 0, "ON", "FORCE"), "OK")
        self.assertEqual([ask(node, "GET", "k") for node in nodes], [shown] * 3)
        self.assertEqual(client.call("DYN.STRICT", 0, "OFF"), "OK")
        self.assertEqual(client.call("DYN.GET", "k", "R", 3)[1], [shown])

    def test_flushed_keys_stay_away_after_a_switch(self):
        node = self.start_plain().nodes[0]
        for mode in ("ON", "OFF"):
            fill(node)
            self.assertEqual(ask(node, "FLUSHDB"), "OK")
            self.assertEqual(ask(node, "DYN.STRICT", 0, mode), "OK")
            self.assertEqual(ask(node, "EXISTS", *KEYS), 0)

    def test_the_option_counts_only_for_a_new_ring(self):
        ring = self.start(1, strict="0")
        node = ring.nodes[0]
        self.assertEqual(ask(node, "DYN.STRICT", 0, "OFF"), "OK")
        self.assertEqual(ask(node, "DYN.STRICT", 1, "ON"), "OK")
        node.stop()
        ring.start()
        self.assertEqual(list(rows(node)), [1])


class RingChanges(OperationTest):

    def test_a_ring_grows_from_one_node_to_four(self):
        ring = self.start(1)
        with self.under_load(ring.nodes):
            for _ in range(3):
                ring.add(**PLAIN)
                ring.wait_ready()
        home, *others = by_role(ring)
        home.kill()
        self.assert_filled(others)

    def test_the_home_and_a_follower_leave(self):
        ring = self.start(5)
        nodes = by_role(ring)
        with self.under_load(nodes[2:]):
            for leaver in nodes[:2]:
                self.assertEqual(ask(leaver, "DYN.LEAVE"), "OK")
                self.assertEqual(leaver.wait_end(), 0, leaver.log())
                ring.nodes.remove(leaver)
                ring.wait_ready()

    def test_after_the_removal_of_a_dead_home_another_may_die(self):
        ring = self.start(4, **HASTY)
        home, *others = by_role(ring)
        lost = home.id()
        with self.under_load(others, may_fail=True):
            home.kill()
            ring.nodes.remove(home)
            ring.set_replica_timeout(HASTY["node_timeout"])
            insist(others[0], "DYN.REMOVE", lost, passing=STILL_HEARD)
            ring.wait_ready()
        home, *others = by_role(ring)
        home.kill()
        self.assert_filled(others)


class Restarts(OperationTest):

    def test_all_nodes_stop_and_then_all_crash(self):
        ring = self.start()
        with self.under_load(ring.nodes, may_fail=True) as load:
            for node in ring.nodes:
                node.process.terminate()
            self.assertEqual([node.wait_end() for node in ring.nodes], [0] * 3)
            ring.start()
            load.add_subjects()
            load.await_answers()
            for node in ring.nodes:
                node.kill()
            ring.start()

    def check_end_of_home(self, end):
        ring = self.start(4)
        home, *others = by_role(ring)
        with self.under_load(others) as load:
            end(home)
            load.await_answers()
            home.start()
            ring.wait_ready()
        self.assert_filled([home])

    def test_other_nodes_refuse_nothing_when_the_home_stops(self):
        self.check_end_of_home(lambda home: self.assertEqual(home.stop(), 0))

    def test_other_nodes_refuse_nothing_when_the_home_crashes(self):
        self.check_end_of_home(lambda home: home.kill())


class BadInput(OperationTest):

    def assert_no_start(self, word, **options):
        node = self.enterContext(Cluster(0)).add(**options)
        self.assertEqual(node.wait_end(), 1, node.log())
        self.assertIn(word, node.log().splitlines()[-1])

    def test_malformed_words_change_nothing(self):
        for databases in ("16", "3-1", "some"):
            self.assert_no_start("strict", **PLAIN, strict=databases)
        node = self.start_plain(1).nodes[0]
        for words in ("0", "16 ON", "-1 ON", "x ON", "0 MAYBE", "0 ON NOW", "0 ON FORCE FORCE"):
            self.assert_error(ask(node, "DYN.STRICT", *words.split()), "^ERR")
        self.assertEqual(rows(node), {})

    def test_a_spread_database_cannot_be_strict(self):
        self.assert_no_start("together", strict="0")
        node = self.start_plain(1, redis_mode="both").nodes[0]
        self.assert_error(ask(node, "DYN.STRICT", 0, "ON"), "together")

    def test_a_cache_that_evicts_cannot_be_strict(self):
        self.assert_no_start("evict", **STRICT, **EVICTING)
        node = self.start_plain(1, **EVICTING).nodes[0]
        self.assert_error(ask(node, "DYN.STRICT", 0, "ON"), "evict")

    def test_a_strict_ring_cannot_begin_to_evict(self):
        ring = self.start(1, engine="memory", maxmemory="100mb")
        node = ring.nodes[0]
        self.assert_error(ask(node, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru"), "strict")
        ring.add(**PLAIN, **EVICTING).await_log("strict")
        self.assertEqual(len(ask(node, "DYN.NODES")), 1)

    def test_a_switch_needs_all_members(self):
        first, _, third = self.start(strict="1", **HASTY).nodes
        fill(first)
        third.kill()
        for words in ((0, "ON"), (1, "OFF")):
            self.assert_error(ask(first, "DYN.STRICT", *words), "^(ERR|NOQUORUM) .*(node|member)")
        self.await_strict([first], [1])
        self.assert_filled([first])

    def test_no_client_can_make_siblings(self):
        for node in self.start(4, strict="0").nodes:
            self.assertEqual(ask(node, "SET", "k", "v"), "OK")
            self.assert_error(ask(node, "DYN.PUT", "k", "", "sibling"), "strict")
            self.assert_error(ask(node, "DYN.DEL", "k", ""), "strict")
            self.assertEqual(ask(node, "GET", "k"), b"v")
            self.connect(node, db=1).call("DYN.PUT", "k", "", "sibling")


class LostData(OperationTest):

    def assert_right_or_refused(self, nodes):
        for node in nodes:
            insist(node, "PING", passing=("LOADING",))
        clients = [self.connect(node) for node in nodes]
        for client in clients:
            client.send("GET", KEYS[0])
        for node, client in zip(nodes, clients):
            try:
                reply = client.read()[1]
            except ConnectionError:  # a node that has lost its peers closes its clients once
                reply = self.connect(node).ask("GET", KEYS[0])
            if isinstance(reply, ReplyError):
                self.assertTrue(str(reply).startswith(PASSING_ERRORS), reply)
            else:
                self.assertEqual(reply, VALUES[0])

    def test_a_restored_old_directory_gives_no_old_value(self):
        ring = self.start(**HASTY)
        insist(ring.nodes[0], "SET", KEYS[0], "old")
        restored, keeper, behind = by_role(ring)
        restored.stop()
        copy = shutil.copytree(restored.directory, restored.directory + ".copy")
        restored.start()
        ring.wait_ready()
        by_role(ring)
        behind.kill()
        fill(keeper)
        keeper.kill()
        restored.kill()
        shutil.rmtree(restored.directory)
        shutil.move(copy, restored.directory)
        # These two are a majority, and neither has the new values.
        for node in (restored, behind):
            node.start()
        self.assert_right_or_refused([restored, behind])
        keeper.start()
        self.assert_filled(ring.nodes)

    def lose_two(self, ring):
        """Kills the home and a follower. Returns the other replica, and the killed ones by id."""
        home, follower, survivor = by_role(ring)[:3]
        fill(home)
        self.assert_filled([survivor])  # a follower reads its own copy
        lost = {node.id(): node for node in (home, follower)}
        for node in lost.values():
            node.kill()
        return survivor, lost

    def test_two_emptied_replicas_do_not_outvote_the_third(self):
        ring = self.start(engine="memory", **HASTY)
        _, lost = self.lose_two(ring)
        for node in lost.values():
            node.start()
        self.assert_filled(ring.nodes)

    def test_two_new_disks_give_no_empty_database(self):
        ring = self.start(**HASTY)
        survivor, lost = self.lose_two(ring)
        for node in lost.values():
            shutil.rmtree(node.directory)
            node.start()
        self.assert_right_or_refused(ring.nodes)
        for node in lost.values():
            node.kill()
        insist(survivor, "DYN.REMOVE", *lost, "FORCE", passing=STILL_HEARD + PASSING_ERRORS)
        self.assert_filled([survivor])

    def test_only_force_removes_a_majority_of_the_replicas(self):
        ring = self.start(5, **HASTY)
        survivor, lost = self.lose_two(ring)
        ring.nodes = [node for node in ring.nodes if node not in lost.values()]
        self.assert_error(ask(survivor, "GET", KEYS[0]), "^NOQUORUM")
        ring.set_replica_timeout(HASTY["node_timeout"])
        with self.assertRaisesRegex(ReplyError, "FORCE"):
            insist(survivor, "DYN.REMOVE", *lost, passing=STILL_HEARD)
        self.assertEqual(ask(survivor, "DYN.REMOVE", *lost, "FORCE"), "OK")
        ring.wait_ready()
        self.assert_filled(ring.nodes)
        self.assertEqual(insist(survivor, "SET", "k", "v"), "OK")


if __name__ == "__main__":
    unittest.main()
