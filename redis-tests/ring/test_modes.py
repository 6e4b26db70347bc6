"""What each redis-mode tells its clients, and which keys a node lists."""

import itertools
import unittest

from cluster import Cluster, RedisServer, ReplyError, pairs, wait_until

LIBRARY = "#!lua name=shop\nredis.register_function('price', function() return %d end)"
TWO_KEYS = ("EVAL", "return redis.call('COPY', KEYS[1], KEYS[2])", 2, "a", "b")
COUNTS_IN_SLOT = "return redis.call('CLUSTER', 'COUNTKEYSINSLOT', 15495)"
TRANSACTION = [("MULTI",), ("SET", "a", 1), ("SET", "b", 1), ("EXEC",)]


def kind_of(client):
    info = dict(line.split(b":", 1) for line in client.call("INFO").splitlines() if b":" in line)
    return (info[b"redis_mode"], info[b"cluster_enabled"], pairs(client.call("HELLO"))["mode"],
            client.call("CONFIG", "GET", "cluster-enabled")[1])


def scan(client):
    cursor, keys = client.call("SCAN", 0, "COUNT", 7)
    while cursor != b"0":
        cursor, page = client.call("SCAN", cursor, "COUNT", 7)
        keys += page
    return sorted(keys)


class Standalone(unittest.TestCase):

    def test_it_answers_as_a_single_redis(self):
        with Cluster(3, redis_mode="standalone") as ring, RedisServer() as redis, \
                ring.nodes[1].connect() as ours, redis.connect() as theirs:
            self.assertEqual(kind_of(ours), kind_of(theirs))
            for command in [("CLUSTER", "INFO"), ("CLUSTER", "SLOTS"), ("CLUSTER", "KEYSLOT", "a"),
                            ("CLUSTER", "HELP"), ("READONLY",), ("ASKING",), TWO_KEYS,
                            ("LMOVE", "c", "d", "LEFT", "LEFT"), *TRANSACTION, ("DBSIZE",)]:
                self.assertEqual(ours.raw(*command), theirs.raw(*command), command)
            self.assertEqual(ring.nodes[1].status("execs-over-slots"), 0)
            script = "redis.call('SELECT', 2) return redis.call('GET', 'b')"
            self.assertRegex(str(ours.ask("EVAL", script, 1, "a")), "^CROSSSLOT .*one database$")

    def test_cluster_enabled_is_another_name(self):
        for value, mode in (("no", b"standalone"), ("yes", b"cluster")):
            with Cluster(1, cluster_enabled=value) as ring, ring.nodes[0].connect() as client:
                self.assertEqual(client.call("CONFIG", "GET", "redis-mode")[1], mode)

    def test_a_ring_that_spreads_database_0_is_refused_and_keeps_its_data(self):
        with Cluster(1) as ring:
            member = ring.nodes[0]
            with member.connect() as client:
                client.call("SET", "a", "kept")
            joiner = ring.add(redis_mode="standalone")
            self.assertEqual(joiner.wait_end(), 1)
            member.stop()
            member.options["redis_mode"] = "standalone"
            member.start()
            self.assertEqual(member.wait_end(), 1)
            for node in (joiner, member):
                self.assertRegex(node.log(), "use database 1 .* layout 0 together")
            del member.options["redis_mode"]
            member.start()
            wait_until(lambda: member.ready(1))
            with member.connect() as client:
                self.assertEqual(client.call("GET", "a"), b"kept")
            founder = ring.add(seeds="", redis_mode="standalone", together="1-15")
            self.assertEqual(founder.wait_end(), 1)
            self.assertIn("needs database 0", founder.log())


class Both(unittest.TestCase):

    def test_several_slots_name_the_way_out(self):
        with Cluster(1) as ring, ring.nodes[0].connect() as client:
            self.assertEqual(kind_of(client), (b"cluster", b"1", b"cluster", b"yes"))
            self.assertRegex(str(client.ask(*TWO_KEYS)), "^CROSSSLOT .*redis-mode standalone")
            client.pipeline(TRANSACTION + [("CONFIG", "RESETSTAT")] + TRANSACTION)
            client.pipeline([("SELECT", 1)] + TRANSACTION)
            self.assertEqual(ring.nodes[0].status("execs-over-slots"), 2)
            self.assertEqual(ring.nodes[0].status("execs-without-isolation"), 0)

    def test_an_exec_lists_and_counts_keys_in_its_order(self):
        looks = [("DBSIZE",), ("KEYS", "*"), ("SCAN", 0), ("RANDOMKEY",), ("SCAN", "no cursor")]
        commands = [("MULTI",), *looks, ("SET", "a", 1), *looks, ("RENAME", "a", "b"), *looks,
                    ("DEL", "b"), ("EXEC",), ("MULTI",), *looks, ("EXEC",)]
        with Cluster(4, together="0-15") as ring, RedisServer() as redis:
            for node, version in itertools.product(ring.nodes, (2, 3)):
                with node.connect() as ours, redis.connect() as theirs:
                    for client in (ours, theirs):
                        client.call("HELLO", version)
                    wait_until(lambda: ours.call("DBSIZE") == 0)
                    for command in commands:
                        self.assertEqual(ours.raw(*command), theirs.raw(*command))
                self.assertEqual(node.status("execs-over-slots"), 0)

    def check_map(self, ring, live):
        """All three maps must name Sentinel's master, with all other nodes as its replicas."""
        master = ring.master()
        master_id = master.id().encode()
        for node in live:
            with node.connect() as client:
                (first, last, *nodes), = client.call("CLUSTER", "SLOTS")
                self.assertEqual((first, last, nodes[0][1]), (0, 16383, master.port))
                self.assertCountEqual([one[1] for one in nodes], [one.port for one in live])
                lines = client.call("CLUSTER", "NODES").replace(b"myself,", b"").splitlines()
                self.assertRegex(lines[0], b"^%s .* master - .* 0-16383$" % master_id)
                for line in lines[1:]:
                    self.assertRegex(line, b" slave(,fail)? %s .*connected$" % master_id)
                shard, = map(pairs, client.call("CLUSTER", "SHARDS"))
                self.assertEqual([(pairs(one)["id"], pairs(one)["role"]) for one in shard["nodes"]],
                                 [(master_id, b"master")] +
                                 [(line[:40], b"replica") for line in lines[1:]])
                self.assertEqual((shard["slots"], len(lines)), ([0, 16383], len(ring.nodes)))
                self.assertIn(b"cluster_size:1\r", client.call("CLUSTER", "INFO"))
                moved = f"MOVED 15495 127.0.0.1:{master.port}"
                self.assertEqual(str(client.ask("GET", "a")), "None" if node is master else moved)
                self.assertEqual(client.pipeline([("READONLY",), ("GET", "a")]), ["OK", None])

    def test_the_map_has_one_master_also_after_its_death(self):
        with Cluster(5, moved="yes") as ring:
            self.check_map(ring, ring.nodes)
            master, master_id = ring.master(), ring.master().id()
            master.kill()
            live = [node for node in ring.nodes if node is not master]
            for node in live:
                node.await_down(master_id)
            self.check_map(ring, live)

    def test_each_node_knows_the_shard_and_the_keys_of_each_slot(self):
        keys = sorted(b"{a}%d" % number for number in range(1200))  # more than a page
        with Cluster(4, engine="memory", w=3) as ring:
            clients = [self.enterContext(node.connect()) for node in ring.nodes]
            clients[0].pipeline([("SET", key, 1) for key in [*keys, *range(100)]])
            self.assertEqual(len({client.call("CLUSTER", "MYSHARDID") for client in clients}), 1)
            for client in clients:
                self.assertEqual(client.call("CLUSTER", "COUNTKEYSINSLOT", 15495), len(keys))
                self.assertEqual(sorted(client.call("CLUSTER", "GETKEYSINSLOT", 15495, 2000)), keys)
                self.assertEqual(len(client.call("CLUSTER", "GETKEYSINSLOT", 15495, 3)), 3)
                self.assertIn(client.call("EVAL", COUNTS_IN_SLOT, 0), (0, len(keys)))

    def test_the_keys_of_a_slot_follow_each_acknowledged_write(self):
        for mode in ("both", "cluster"):
            with self.subTest(mode), Cluster(3, engine="memory", redis_mode=mode) as ring:
                clients = [self.enterContext(node.connect()) for node in ring.nodes]
                for turn in range(90):
                    writer, reader = clients[turn % 3], clients[turn // 3 % 3]
                    writer.call("SET", "{a}", turn)
                    self.assertEqual(reader.call("CLUSTER", "COUNTKEYSINSLOT", 15495), 1)
                    writer.call("DEL", "{a}")
                    self.assertEqual(reader.call("CLUSTER", "GETKEYSINSLOT", 15495, 9), [])

    def test_the_keys_of_a_slot_need_only_its_replicas(self):
        with Cluster(5, engine="memory") as ring:
            nodes = ring.in_order_of("a")
            client = self.enterContext(nodes[0].connect())
            client.call("SET", "a", 1)
            for node in nodes[3:]:
                node.kill()
            self.assertEqual(client.call("CLUSTER", "COUNTKEYSINSLOT", 15495), 1)


class ClusterClients(unittest.TestCase):

    def setUp(self):
        self.ring = self.enterContext(Cluster(5, redis_mode="cluster"))
        self.clients = [self.enterContext(node.connect()) for node in self.ring.nodes]

    def check_shares(self, keys, count):
        slots = self.clients[0].pipeline([("CLUSTER", "KEYSLOT", key) for key in keys])
        listed = []
        for node, client in zip(self.ring.nodes[:count], self.clients):
            runs = [run[:2] for run in client.call("CLUSTER", "SLOTS") if run[2][1] == node.port]
            own = [key for key, slot in zip(keys, slots)
                   if any(first <= slot <= last for first, last in runs)]
            self.assertEqual(sorted(client.call("KEYS", "*")), own)
            self.assertEqual(scan(client), own)
            self.assertEqual(client.call("DBSIZE"), len(own))
            self.assertLessEqual(set(client.pipeline([("RANDOMKEY",)] * 10)), set(own))
            listed += own
        self.assertEqual(sorted(listed), keys)

    def test_each_master_lists_its_own_slots_also_while_one_is_down(self):
        keys = sorted(b"key:%d" % number for number in range(300))
        self.clients[0].pipeline([("DYN.QUORUM", "W", 3)] + [("SET", key, 1) for key in keys])
        self.check_shares(keys, 5)
        self.ring.nodes[4].kill()
        wait_until(lambda: all(b"fail" in client.call("CLUSTER", "NODES")
                               for client in self.clients[:4]))
        self.check_shares(keys, 4)

    def test_the_map_names_no_replicas_and_covers_each_slot_once(self):
        runs = self.clients[0].call("CLUSTER", "SLOTS")
        self.assertEqual({len(run) for run in runs}, {3})
        self.assertEqual({run[2][1] for run in runs}, {node.port for node in self.ring.nodes})
        self.assertEqual([slot for run in runs for slot in range(run[0], run[1] + 1)],
                         list(range(16384)))
        self.assertTrue(all(one[2:] != after[2:] for one, after in zip(runs, runs[1:])))
        for shard in self.clients[0].call("CLUSTER", "SHARDS"):
            numbers = pairs(shard)["slots"]
            self.assertTrue(all(a + 1 < b for a, b in zip(numbers[1::2], numbers[2::2])))
        for line in self.clients[0].call("CLUSTER", "NODES").splitlines():
            ends = [[int(end) for end in word.split(b"-")] for word in line.split()[8:]]
            self.assertTrue(all(a[-1] + 1 < b[0] for a, b in zip(ends, ends[1:])), line)
        own = self.clients[0].call("CLUSTER", "MYID")
        self.assertEqual(self.clients[0].call("CLUSTER", "REPLICAS", own), [])
        self.assertEqual(self.clients[0].call("CLUSTER", "MYSHARDID"), own)

    def test_a_change_through_every_master_is_no_error(self):
        def tell_all(*command):
            for client in self.clients:
                client.send(*command)
            return {client.read()[1] for client in self.clients}
        self.assertEqual(tell_all("FUNCTION", "LOAD", LIBRARY % 1), {b"shop"})
        self.assertIsInstance(self.clients[0].ask("FUNCTION", "LOAD", LIBRARY % 2), ReplyError)
        dump = self.clients[0].call("FUNCTION", "DUMP")
        for command in [("FUNCTION", "DELETE", "shop"), ("FUNCTION", "RESTORE", dump),
                        ("FUNCTION", "FLUSH"), ("SCRIPT", "FLUSH"), ("FLUSHALL",), ("FLUSHDB",)]:
            self.assertEqual(tell_all(*command), {"OK"}, command)


if __name__ == "__main__":
    unittest.main()
