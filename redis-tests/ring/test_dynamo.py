"""Tests Dynamo's features on three real processes: siblings, contexts, plain writes in turn, and
the data that survives a kill -9."""

import base64
import os
import signal
import subprocess
import threading
import time
import unittest

from cluster import BULK_TIMEOUT, REPLICA_TIMEOUT, Cluster, ReplyError, pairs, wait_until


class ThreeNodes(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3).start()

    @classmethod
    def tearDownClass(cls):
        cls.cluster.stop()

    def setUp(self):
        self.nodes = [node.connect() for node in self.cluster.nodes]
        for connection in self.nodes:
            self.addCleanup(connection.close)

    def test_blind_puts_are_siblings_and_a_context_merges_them(self):
        a, b, c = self.nodes
        a.call("DYN.PUT", "cart", "", "book")
        b.call("DYN.PUT", "cart", "", "lamp")
        context, values = c.call("DYN.GET", "cart")
        self.assertEqual(sorted(values), [b"book", b"lamp"])
        for node in self.nodes:
            self.assertIn(node.call("GET", "cart"), values)
        a.call("DYN.PUT", "cart", context, "book lamp")
        for node in self.nodes:
            self.assertEqual(node.call("DYN.GET", "cart")[1], [b"book lamp"])
            self.assertEqual(node.call("GET", "cart"), b"book lamp")

    def test_the_context_of_a_put_covers_only_what_its_holder_saw(self):
        a, b, c = self.nodes
        mine = a.call("DYN.PUT", "own", "", "1")
        b.call("DYN.PUT", "own", "", "2")  # the holder of `mine` has not seen this one
        c.call("DYN.PUT", "own", mine, "3")
        self.assertEqual(sorted(a.call("DYN.GET", "own")[1]), [b"2", b"3"])
        # A chain of puts by one client never takes the other's value away.
        for i in range(10):
            mine = self.nodes[i % 3].call("DYN.PUT", "own", mine, "chain%d" % i)
        self.assertEqual(sorted(b.call("DYN.GET", "own")[1]), [b"2", b"3", b"chain9"])

    def test_a_context_of_another_key_is_refused_everywhere(self):
        a, b, _ = self.nodes
        context = a.call("DYN.PUT", "mine", "", "v")
        for node in self.nodes:
            for command in (("DYN.PUT", "other", context, "w"), ("DYN.DEL", "other", context)):
                reply = node.ask(*command)
                self.assertIsInstance(reply, ReplyError)
                self.assertTrue(str(reply).startswith("BADCONTEXT "), reply)
        self.assertEqual(b.call("DYN.GET", "other"), [b"", []])

    def test_a_context_that_the_ring_has_not_made_is_refused_and_changes_nothing(self):
        a, b, c = self.nodes
        context = a.call("DYN.PUT", "forged", "", "v")
        known = base64.urlsafe_b64decode(context + b"=" * (-len(context) % 4))
        # It ends in one actor (a node, its birth, its counter of 1), and no single dots.
        actor, birth, rest = known[:-10], int.from_bytes(known[-10:-2], "little"), known[-2:]
        self.assertEqual(rest, b"\1\0")
        made_up = [known[:-2] + b"\xff" * 9 + b"\1\0", known[:-2] + b"\x7f\0"]
        made_up += [actor + (birth + i).to_bytes(8, "little") + rest for i in range(1, 50)]
        made_up += [known[:-1], bytes(17) + known[17:], b"\1" + known[1:]]
        tokens = [base64.urlsafe_b64encode(token).rstrip(b"=") for token in made_up]
        with Cluster(1) as other, other.nodes[0].connect() as stranger:
            tokens.append(stranger.call("DYN.PUT", "forged", "", "v"))
        for token in tokens:
            for command in (("DYN.PUT", "forged", token, "w"), ("DYN.DEL", "forged", token)):
                reply = b.ask(*command)
                self.assertTrue(str(reply).startswith("BADCONTEXT "), (token, reply))
        self.assertEqual(c.call("DYN.GET", "forged"), [context, [b"v"]])
        for i in range(60):
            self.nodes[i % 3].call("SET", "forged", "v%d" % i)
            self.assertEqual(self.nodes[(i + 1) % 3].call("GET", "forged"), b"v%d" % i)

    def test_thirty_blind_puts_are_thirty_siblings(self):
        for i in range(30):
            self.nodes[i % 3].call("DYN.PUT", "thirty", "", "v%d" % i)
        expected = sorted(b"v%d" % i for i in range(30))
        for node in self.nodes:
            self.assertEqual(sorted(node.call("DYN.GET", "thirty")[1]), expected)
            dots = [pairs(sibling)["dot"] for sibling in node.call("DYN.SIBLINGS", "thirty")]
            self.assertEqual(len(set(dots)), 30)

    def test_plain_sets_in_turn_leave_one_version_the_last(self):
        for i in range(1000):
            self.assertEqual(self.nodes[i % 3].call("SET", "turn", "v%d" % i), "OK")
        for node in self.nodes:
            self.assertEqual(node.call("DYN.GET", "turn")[1], [b"v999"])
            self.assertEqual(len(node.call("DYN.SIBLINGS", "turn")), 1)

    def test_a_write_through_one_node_is_read_through_the_others(self):
        for i in range(200):
            key = "seen:%d" % i
            self.nodes[i % 3].call("SET", key, i)
            for node in self.nodes:
                self.assertEqual(node.call("GET", key), b"%d" % i)

    def test_a_delete_is_seen_by_all_and_stays(self):
        a, b, c = self.nodes
        for i in range(50):
            a.call("SET", "gone:%d" % i, "v")
        self.assertEqual(b.call("DEL", *["gone:%d" % i for i in range(50)]), 50)
        for node in self.nodes:
            self.assertEqual(node.call("EXISTS", *["gone:%d" % i for i in range(50)]), 0)
        context, values = c.call("DYN.GET", "gone:0")
        self.assertEqual(values, [])
        self.assertNotEqual(context, b"")
        c.call("DYN.PUT", "gone:0", context, "back")
        self.assertEqual(a.call("GET", "gone:0"), b"back")

    def test_increments_through_all_nodes_all_count(self):
        def add(node):
            with node.connect() as connection:
                for _ in range(100):
                    connection.call("INCR", "counter")
        threads = [threading.Thread(target=add, args=(node,))
                   for node in self.cluster.nodes for _ in range(2)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        for node in self.nodes:
            self.assertEqual(node.call("GET", "counter"), b"600")
            self.assertEqual(len(node.call("DYN.SIBLINGS", "counter")), 1)

    def test_set_nx_is_won_once(self):
        for i in range(50):
            won = []

            def attempt(node, key="lock:%d" % i):
                with node.connect() as connection:
                    if connection.call("SET", key, node.port, "NX") == "OK":
                        won.append(node.port)
            threads = [threading.Thread(target=attempt, args=(node,))
                       for node in self.cluster.nodes]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            self.assertEqual(len(won), 1)
            self.assertEqual(self.nodes[i % 3].call("GET", "lock:%d" % i), b"%d" % won[0])

    def test_scan_and_count_cover_the_ring_from_any_node(self):
        for connection in self.nodes:
            connection.call("SELECT", "2")
        names = {b"ring:%d" % i for i in range(500)}
        for i, name in enumerate(sorted(names)):
            self.nodes[i % 3].call("SET", name, "v")
        for node in self.nodes:
            self.assertEqual(node.call("DBSIZE"), 500)
            self.assertEqual(set(node.call("KEYS", "ring:*")), names)
        # A cursor is valid on every node.
        found = set()
        cursor = b"0"
        turn = 0
        while True:
            cursor, keys = self.nodes[turn % 3].call("SCAN", cursor, "COUNT", "20")
            found.update(keys)
            turn += 1
            if cursor == b"0":
                break
        self.assertEqual(found, names)
        # A majority has a second to sync its promise and its vote. A busy disk may take longer.
        # Then the reply says that the outcome is unknown.
        wait_until(lambda: self.nodes[1].ask("FLUSHDB") == "OK", "FLUSHDB is decided")
        for node in self.nodes:
            wait_until(lambda n=node: n.call("DBSIZE") == 0, "FLUSHDB reaches every node")
            self.assertEqual(node.call("KEYS", "*"), [])
            self.assertIsNone(node.call("GET", "ring:1"))

    def test_quorums_of_a_request_and_of_a_connection(self):
        a, b, c = self.nodes
        context = a.call("DYN.PUT", "quorum", "", "v", "W", "3")
        self.assertEqual(b.call("DYN.GET", "quorum", "R", "3"), [context, [b"v"]])
        self.assertEqual(c.call("DYN.QUORUM", "R", "3", "W", "3"), "OK")
        self.assertEqual(pairs(c.call("DYN.QUORUM")), {"r": 3, "w": 3})
        self.assertEqual(pairs(a.call("DYN.QUORUM")), {"r": 2, "w": 2})
        self.assertEqual(c.call("SET", "quorum", "w"), "OK")
        self.assertEqual(c.call("GET", "quorum"), b"w")

    def test_every_node_shows_the_same_ring(self):
        a = self.nodes[0]
        for command in (("DYN.RING",), ("CLUSTER", "SHARDS"), ("CLUSTER", "KEYSLOT", "k"),
                        ("DYN.PREFLIST", "k"), ("CLUSTER", "SLOTS"), ("DYN.HISTORY",)):
            expected = a.raw(*command)
            for node in self.nodes[1:]:
                self.assertEqual(node.raw(*command), expected, command)
        lines = [sorted(node.call("CLUSTER", "NODES").decode().replace("myself,", "").splitlines())
                 for node in self.nodes]
        self.assertEqual(lines[0], lines[1])
        self.assertEqual(lines[0], lines[2])
        self.assertEqual(len(lines[0]), 3)
        next_slot = 0
        for first, last, replicas in a.call("DYN.RING"):
            self.assertEqual(first, next_slot)
            self.assertEqual(len(set(replicas)), 3)
            next_slot = last + 1
        self.assertEqual(next_slot, 16384)
        shares = [float(pairs(node)["owns"]) for node in a.call("DYN.NODES")]
        self.assertAlmostEqual(sum(shares), 1.0)
        for share in shares:
            self.assertAlmostEqual(share, 1 / 3, delta=0.01)

    def test_links_go_to_both_peers_and_come_from_them(self):
        a = self.nodes[0]
        a.call("DYN.GET", "links", "R", "3")
        identity = a.call("CLUSTER", "MYID")
        peers = {pairs(node)["id"] for node in a.call("DYN.NODES")} - {identity}
        links = [pairs(link) for link in a.call("CLUSTER", "LINKS")]
        self.assertEqual({(link["direction"], link["node"]) for link in links},
                         {(way, peer) for way in (b"to", b"from") for peer in peers})
        for link in links:
            self.assertLess(abs(link["create-time"] - time.time() * 1000), 600000)

    def test_preflist_heads_the_slots_of_the_ring(self):
        a = self.nodes[0]
        runs = a.call("DYN.RING")
        for key in ("a", "b", "{tag}x", "some longer key"):
            slot = a.call("CLUSTER", "KEYSLOT", key)
            preference = [entry[0] for entry in a.call("DYN.PREFLIST", key)]
            self.assertEqual([run[2] for run in runs if run[0] <= slot <= run[1]], [preference])

    def test_explain_names_three_replicas_that_agree(self):
        a, b, _ = self.nodes
        a.call("DYN.PUT", "explained", "", "v", "W", "3")
        explanation = pairs(b.call("DYN.EXPLAIN", "explained"))
        replicas = [pairs(replica) for replica in explanation["replicas"]]
        self.assertEqual({replica["node"] for replica in replicas},
                         set(explanation["preference-list"]))
        for replica in replicas:
            self.assertEqual((replica["role"], replica["siblings"], replica["same"]),
                             (b"primary", 1, 1))


class Crashes(unittest.TestCase):

    def test_one_node_down_neither_loses_nor_refuses(self):
        with Cluster(3) as cluster:
            first, _, third = cluster.nodes
            with first.connect() as connection:
                for i in range(100):
                    connection.call("SET", "before:%d" % i, i)
                third.kill()
                for i in range(100):
                    self.assertEqual(connection.call("SET", "after:%d" % i, i), "OK")
                    self.assertEqual(connection.call("GET", "before:%d" % i), b"%d" % i)
            third.start()
            cluster.wait_ready()
            for node in cluster.nodes:
                with node.connect() as connection:
                    # DBSIZE also counts the keys that the third node has missed.
                    self.assertEqual(connection.call("DBSIZE"), 200)
                    for i in range(100):
                        self.assertEqual(connection.call("GET", "before:%d" % i), b"%d" % i)
                        self.assertEqual(connection.call("GET", "after:%d" % i), b"%d" % i)

    def test_a_node_gets_its_missed_writes_without_reads(self):
        def copies(node):
            with node.connect() as connection:
                for line in connection.call("INFO", "persistence").decode().splitlines():
                    if line.startswith("cartwheel_stored_keys:"):
                        return int(line.split(":")[1])
            return 0

        with Cluster(3) as cluster:
            first, _, third = cluster.nodes
            third.kill()
            with first.connect() as connection:
                for i in range(300):
                    self.assertEqual(connection.call("SET", "missed:%d" % i, "v" * i), "OK")
            third.start()
            cluster.wait_ready()
            wait_until(lambda: copies(third) >= 300, "the missed writes arrive")
            self.assertEqual(copies(third), 300)
            repaired = 0
            for node in cluster.nodes:
                with node.connect() as connection:
                    self.assertEqual(connection.call("DYN.REPAIR"), 0)
                    status = pairs(connection.call("DYN.STATUS"))
                    self.assertGreater(status["anti-entropy-last"], 0)
                    self.assertGreater(status["anti-entropy-rounds"], 1)
                    self.assertGreater(status["anti-entropy-bytes-sent"], 0)
                    repaired += status["anti-entropy-keys-repaired"]
            self.assertGreaterEqual(repaired, 300)
            with first.connect() as connection:
                self.assertEqual(connection.call("CONFIG", "SET", "repair-rate", "1mb"), "OK")
                self.assertEqual(pairs(connection.call("CONFIG", "GET", "repair-rate")),
                                 {"repair-rate": b"1048576"})

    def test_hints_go_to_their_node_and_dead_versions_go_for_good(self):
        def total(name):
            sum_of_all = 0
            for node in cluster.nodes:
                if node.process is not None:
                    with node.connect() as connection:
                        sum_of_all += pairs(connection.call("DYN.STATUS"))[name]
            return sum_of_all

        # A node refuses data that was delayed for half of tombstone-min-age.
        with Cluster(5, tombstone_min_age=2 * REPLICA_TIMEOUT // 1000 + 1) as cluster:
            first, down = cluster.nodes[0], cluster.nodes[4]
            with first.connect() as connection:
                missed = sum(entry[2] == down.port for i in range(200)
                             for entry in connection.call("DYN.PREFLIST", "kept:%d" % i)[:3])
                down.kill()
                for i in range(200):
                    if i == 150:  # with W = 2, the live replicas may always answer first
                        connection.call("DYN.QUORUM", "W", 3)
                    self.assertEqual(connection.call("SET", "kept:%d" % i, i), "OK")
            # A live node that was slow may have hints, too. Those do not stay.
            wait_until(lambda: total("hints-pending") >= missed, "a missed write has no hint")
            self.assertGreater(total("sloppy-writes"), 0)
            self.assertGreater(total("hints-pending"), 50)
            self.assertGreater(total("hints-pending-bytes"), 50 * 10)
            for node in cluster.nodes[:4]:
                node.kill()
                node.start()
            for node in cluster.nodes[:4]:
                wait_until(node.serves, "it does not start")
            wait_until(lambda: total("hints-pending") >= missed, "hints do not survive a kill")
            down.start()
            cluster.wait_ready()
            wait_until(lambda: total("hints-pending") == 0, "hints were not handed over")
            self.assertGreater(total("hints-delivered"), 50)
            with down.connect() as connection:
                for i in range(200):
                    key = "kept:%d" % i
                    self.assertEqual(connection.call("DYN.GET", key, "R", 1)[1][0], b"%d" % i)
                    self.assertEqual(connection.call("DEL", key), 1)
            wait_until(lambda: total("tombstones-dropped") >= 3 * 200, "dead versions stay")
            with first.connect() as connection:
                self.assertEqual(connection.call("DYN.REPAIR"), 0)
                self.assertIsNone(connection.call("GET", "kept:0"))

    @unittest.skipIf(os.environ.get("CARTWHEEL_SANITIZE") == "thread",
                     "so large a value has its own time, of which that build needs several")
    def test_a_very_large_value_is_a_value(self):
        value = os.urandom(1 << 20) * 80
        with Cluster(3, replica_timeout=BULK_TIMEOUT) as cluster:
            first, second, third = cluster.nodes
            with first.connect(120) as connection:
                self.assertEqual(connection.call("SET", "large", value), "OK")
                self.assertEqual(connection.call("APPEND", "large", "end"), len(value) + 3)
            for node in (second, third):
                with node.connect(120) as connection:
                    self.assertEqual(connection.call("STRLEN", "large"), len(value) + 3)
            read = subprocess.run(["redis-cli", "-p", str(second.port), "GET", "large"],
                                  stdout=subprocess.PIPE, check=True).stdout
            self.assertTrue(read == value + b"end\n")

    def test_a_stopped_node_brings_no_old_write_back(self):
        with Cluster(3) as cluster:
            first, second, third = cluster.nodes
            with first.connect() as connection:
                keys = [key for key in ("stop:%d" % i for i in range(100))
                        if connection.call("DYN.PREFLIST", key)[0][2] == second.port]
                self.assertGreater(len(keys), 2)
                for key in keys:
                    connection.call("SET", key, "first")
                second.process.send_signal(signal.SIGSTOP)
                try:
                    # The first of these writes goes to the node that stands still. Another replica
                    # mints it after replica-timeout.
                    for key in keys:
                        for value in ("old", "new"):
                            self.assertEqual(connection.call("SET", key, value), "OK")
                    self.assertEqual(connection.call("DEL", keys[1]), 1)
                    time.sleep(1)
                finally:
                    second.process.send_signal(signal.SIGCONT)
            time.sleep(1)
            for node in (first, second, third):
                with node.connect() as connection:
                    for key in keys:
                        expected = None if key == keys[1] else b"new"
                        self.assertEqual(connection.call("GET", key), expected)

    def test_kill_9_of_all_keeps_every_acknowledged_set(self):
        with Cluster(3) as cluster:
            acknowledged = [{} for _ in range(6)]
            threads = [threading.Thread(target=load, args=(cluster.nodes[i % 3], i,
                                                           acknowledged[i])) for i in range(6)]
            for thread in threads:
                thread.start()
            time.sleep(2.0)
            wait_until(lambda: sum(map(len, acknowledged)) > 1000, "enough load to tell anything")
            for node in cluster.nodes:
                node.process.kill()
            for node in cluster.nodes:
                node.kill()
            for thread in threads:
                thread.join()
            total = sum(len(keys) for keys in acknowledged)
            for node in cluster.nodes:
                node.start()
            cluster.wait_ready()
            missing = []
            for i, keys in enumerate(acknowledged):
                with cluster.nodes[(i + 1) % 3].connect() as connection:
                    missing += self.missing(connection, keys)
            self.assertEqual(missing, [], "%d of %d are gone" % (len(missing), total))

    @staticmethod
    def missing(connection, keys):
        gone = []
        names = sorted(keys)
        for start in range(0, len(names), 500):
            part = names[start:start + 500]
            for name in part:
                connection.send("GET", name)
            for name in part:
                value = connection.read()[1]
                # Unacknowledged writes after the acknowledged one may have taken effect.
                if value is None or isinstance(value, ReplyError) or int(value) < keys[name]:
                    gone.append((name, keys[name], value))
        return gone


def load(node, number, acknowledged):
    """Pipelined SETs of rising values until the node dies."""
    value = 0
    try:
        with node.connect() as connection:
            while True:
                batch = []
                for _ in range(16):
                    value += 1
                    key = "load:%d:%d" % (number, value % 997)
                    batch.append((key, value))
                    connection.send("SET", key, value)
                for key, sent in batch:
                    if connection.read()[1] == "OK":
                        acknowledged[key] = sent
    except OSError:
        pass


if __name__ == "__main__":
    unittest.main()
