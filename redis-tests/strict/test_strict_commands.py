"""Each family of commands works in a strict database, through any node."""

import itertools
import os
import random
import time
import unittest

from blocking import block
from cluster import Cluster, wait_until
from ctl import run_ctl
from strict.rings import STRICT, StrictTest, ask, by_role, insist

# A write, its reply, a read, and its reply. The key follows each command's name.
TYPES = [
    (("SET", "v"), "OK", ("GET",), b"v"),
    (("INCRBY", 7), 7, ("GET",), b"7"),
    (("SETBIT", 100, 1), 0, ("BITCOUNT",), 1),
    (("PFADD", "a", "b"), 1, ("PFCOUNT",), 2),
    (("HSET", "f", "v"), 1, ("HGETALL",), [b"f", b"v"]),
    (("RPUSH", "a", "b"), 2, ("LRANGE", 0, -1), [b"a", b"b"]),
    (("SADD", "a"), 1, ("SMEMBERS",), [b"a"]),
    (("ZADD", 2, "a", 1, "b"), 2, ("ZRANGE", 0, -1), [b"b", b"a"]),
    (("GEOADD", 13, 38, "a"), 1, ("GEOSEARCH", "FROMLONLAT", 13, 38, "BYRADIUS", 1, "km"), [b"a"]),
    (("XADD", "1-1", "f", "v"), b"1-1", ("XRANGE", "-", "+"), [[b"1-1", [b"f", b"v"]]]),
]
LARGE_VALUE = random.Random(0).randbytes(20 << 20)
ELEMENTS = [b"%040d" % number for number in range(20000)]


def master_port(node):
    address = ask(node, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    return int(address[1]) if isinstance(address, list) else None


class CommandTest(StrictTest):

    def write_types(self, client):
        for key, ((name, *words), reply, _, _) in enumerate(TYPES):
            self.assertEqual(client.call(name, key, *words), reply, name)

    def assert_types(self, client):
        for key, (_, _, (name, *words), reply) in enumerate(TYPES):
            self.assertEqual(client.call(name, key, *words), reply, name)

    def write_large(self, client):
        client.call("SET", "large", LARGE_VALUE)
        client.call("SETRANGE", "large", 0, "patch")
        for start in range(0, len(ELEMENTS), 5000):
            some = ELEMENTS[start:start + 5000]
            client.call("RPUSH", "list", *some)
            client.call("HSET", "hash", *(word for name in some for word in (name, name)))
            client.call("ZADD", "zset", *(word for name in some for word in (int(name), name)))
        client.call("HDEL", "hash", ELEMENTS[0])

    def assert_large(self, client):
        self.assertTrue(client.call("GET", "large") == b"patch" + LARGE_VALUE[5:])
        self.assertEqual(client.pipeline([("LLEN", "list"), ("ZCARD", "zset"), ("HLEN", "hash")]),
                         [len(ELEMENTS), len(ELEMENTS), len(ELEMENTS) - 1])
        self.assertEqual(client.call("LRANGE", "list", -10, -1), ELEMENTS[-10:])
        self.assertEqual(client.call("ZRANGE", "zset", 9000, 9009), ELEMENTS[9000:9010])
        self.assertEqual(client.call("HMGET", "hash", *ELEMENTS[::500]),
                         [None, *ELEMENTS[500::500]])

    def block(self, node, *command):
        """Returns a client that waits in the command."""
        client = block(node, self.connect(node), *command)
        ask(node, "INCR", "barrier")  # the home takes a node's calls in order
        return client


class ThreeNodes(CommandTest):
    NODES = 3
    ENGINE = "lmdb"

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(cls.NODES, engine=cls.ENGINE, **STRICT))

    def setUp(self):
        self.nodes = by_role(self.ring)
        self.clients = [self.connect(node) for node in self.nodes]
        self.first, self.last = self.clients[0], self.clients[-1]
        self.first.call("FLUSHALL")

    def assert_everywhere(self, reply, *command):
        self.assertEqual([client.call(*command) for client in self.clients], [reply] * self.NODES)

    def configure(self, option, value):
        for client in self.clients:
            self.addCleanup(client.call, "CONFIG", "SET", *client.call("CONFIG", "GET", option))
            client.call("CONFIG", "SET", option, value)

    def test_each_type_is_written_and_read_through_each_node(self):
        for writer in self.clients:
            self.write_types(writer)
            for reader in self.clients:
                self.assert_types(reader)
            self.assert_error(writer.ask("LPUSH", 0, "a"), "^WRONGTYPE")
            self.assertEqual(writer.call("DEL", *range(len(TYPES))), len(TYPES))
            self.assert_everywhere(0, "EXISTS", *range(len(TYPES)))

    def test_a_pipeline_keeps_the_order_of_reads_and_writes(self):
        steps = [step for n in range(100) for step in (
            (("SET", "k", n), "OK"), (("GET", "k"), b"%d" % n), (("INCR", "k"), n + 1),
            (("MGET", "k", "absent"), [b"%d" % (n + 1), None]), (("DBSIZE",), 1),
            (("DEL", "k"), 1), (("GET", "k"), None))]
        for client in self.clients:
            self.assertEqual(client.pipeline([command for command, _ in steps]),
                             [reply for _, reply in steps])

    def test_exec_runs_unless_a_watched_key_has_changed(self):
        transaction = [("MULTI",), ("INCR", "a"), ("DECR", "b"), ("GET", "a"), ("EXEC",)]
        other = self.connect(self.nodes[-1])
        for client in self.clients:
            client.call("WATCH", "a")
            other.call("MSET", "a", 10, "b", 10)
            self.assertIsNone(client.pipeline(transaction)[-1])
            client.call("WATCH", "a")
            self.assertEqual(client.pipeline(transaction)[-1], [11, 9, b"11"])
            self.assert_everywhere([b"11", b"9"], "MGET", "a", "b")

    def test_scripts_and_functions_see_the_whole_database(self):
        script = "redis.call('set', ARGV[1], 1) return redis.call('keys', '*')"
        for number, client in enumerate(self.clients):
            keys = client.call("EVALSHA", client.call("SCRIPT", "LOAD", script), 0, number)
            self.assertCountEqual(map(int, keys), range(number + 1))
        self.assert_everywhere(self.NODES, "EVAL_RO", "return redis.call('dbsize')", 0)
        self.last.call("FUNCTION", "LOAD", "#!lua name=counting\nredis.register_function("
                       "'count', function(keys) return redis.call('incr', keys[1]) end)")
        self.assertEqual(self.last.call("FCALL", "count", 1, 0), 2)

    def test_a_long_script_runs_once_and_shows_nothing_halfway(self):
        self.configure("busy-reply-threshold", 0)
        caller = self.connect(self.nodes[-1])
        caller.send("EVAL", "redis.call('incr', 'a') for i = 1, 3e7 do end "
                    "return redis.call('incr', 'b')", 0)

        def has_ended():
            a, b = self.first.call("MGET", "a", "b")
            self.assertEqual(a, b)
            return a is not None
        wait_until(has_ended, "the script ends")
        self.assertEqual(caller.read()[1], 1)
        self.assert_everywhere([b"1", b"1"], "MGET", "a", "b")

    def test_a_killed_script_leaves_no_trace(self):
        self.configure("busy-reply-threshold", 50)
        caller = self.connect(self.nodes[-1])
        caller.send("EVAL", "redis.call('set', KEYS[1], 1) while true do end", 1, "k")
        wait_until(lambda: self.first.ask("SCRIPT", "KILL") == "OK", "the kill")
        self.assert_error(caller.read()[1], "killed")
        self.assert_everywhere(None, "GET", "k")

    def test_waiting_clients_are_served_in_order(self):
        waiters = [self.block(node, "BLPOP", "queue", 0) for node in self.nodes[::-1] * 2]
        self.last.call("RPUSH", "queue", *range(len(waiters)), "rest")
        self.assertEqual([int(waiter.read()[1][1]) for waiter in waiters], [*range(len(waiters))])
        self.assert_everywhere([b"rest"], "LRANGE", "queue", 0, -1)

    def test_a_wait_that_timed_out_takes_nothing(self):
        self.assert_everywhere(None, "BLPOP", "queue", 0.02)
        self.first.call("RPUSH", "queue", "job")
        self.assert_everywhere(1, "LLEN", "queue")

    def test_blmove_and_bzpopmin_wake(self):
        for node in self.nodes:
            mover = self.block(node, "BLMOVE", "queue", "busy", "LEFT", "RIGHT", 0)
            popper = self.block(node, "BZPOPMIN", "zset", 0)
            self.last.call("RPUSH", "queue", "job")
            self.last.call("ZADD", "zset", 1, "job")
            self.assertEqual(mover.read()[1], b"job")
            self.assertEqual(popper.read()[1], [b"zset", b"job", b"1"])
        self.assert_everywhere(self.NODES, "LLEN", "busy")

    def test_a_waiting_consumer_gets_a_new_entry(self):
        self.first.call("XGROUP", "CREATE", "s", "group", "$", "MKSTREAM")
        for node in self.nodes:
            consumer = self.block(node, "XREADGROUP", "GROUP", "group", "me", "BLOCK", 0,
                                  "STREAMS", "s", ">")
            entry = self.last.call("XADD", "s", "*", "f", "v")
            self.assertEqual(consumer.read()[1], [[b"s", [[entry, [b"f", b"v"]]]]])
            self.assertEqual(self.first.call("XPENDING", "s", "group")[0], 1)
            self.assertEqual(consumer.call("XACK", "s", "group", entry), 1)

    def test_a_key_that_expired_at_one_node_is_gone_at_all(self):
        for client in self.clients:
            client.call("SET", "k", "v", "PX", 30)
            wait_until(lambda: client.call("GET", "k") is None, "the expiry")
            self.assert_everywhere(-2, "PTTL", "k")

    def test_keys_and_fields_expire_unread(self):
        self.last.call("SET", "long", "v", "EX", 10000)
        self.last.call("HSET", "partly", "stays", 1)
        for key in ("partly", "wholly"):
            self.last.call("HSETEX", key, "PX", 50, "FIELDS", 1, "goes", 1)
        self.last.call("SET", "short", "v", "PX", 50)
        for client in self.clients:
            wait_until(lambda: client.call("DBSIZE") == 2, "the sweep")
            self.assertGreater(client.call("TTL", "long"), 0)
        self.assert_everywhere([b"stays"], "HKEYS", "partly")

    def test_large_values_and_collections(self):
        self.write_large(self.last)
        for client in self.clients:
            self.assert_large(client)

    def test_each_subscriber_hears_each_event_once(self):
        self.configure("notify-keyspace-events", "KA")
        subscribers = [self.connect(node) for node in self.nodes]
        for subscriber in subscribers:
            subscriber.call("SUBSCRIBE", "__keyspace@0__:k")
        for client, (command, events) in itertools.product(self.clients, [
                (("RPUSH", "k", "a"), [b"rpush"]), (("DEL", "k"), [b"del"]),
                (("SET", "k", "v", "PX", 20), [b"set", b"expire", b"expired"])]):
            client.call(*command)
            for subscriber in subscribers:
                self.assertEqual([subscriber.read()[1][2] for _ in events], events)

    def test_a_write_invalidates_a_tracked_key(self):
        for key, (node, writer) in enumerate(itertools.product(self.nodes, self.clients)):
            cache = self.connect(node)
            cache.call("HELLO", 3)
            cache.call("CLIENT", "TRACKING", "ON")
            self.assertIsNone(cache.call("GET", key))
            writer.call("SET", key, "v")
            self.assertEqual(cache.read()[1], [b"invalidate", [b"%d" % key]])

    def test_a_backup_is_restored(self):
        file = os.path.join(self.ring.directory, "backup.rdb")
        other = self.connect(self.nodes[0], db=5)
        for client in (self.first, other):
            self.write_types(client)
        run_ctl("-p", self.nodes[-1].port, "backup", file)
        self.first.call("FLUSHALL")
        run_ctl("-p", self.nodes[-1].port, "restore", file)
        for client in (*self.clients, other):
            self.assert_types(client)
            self.assertEqual(client.call("DBSIZE"), len(TYPES))

    def test_a_users_rights_hold_at_the_home(self):
        self.first.call("ACL", "SETUSER", "app", "on", ">word", "~app:*", "+@all")
        for count, node in enumerate(self.nodes, 1):
            client = self.connect(node)
            wait_until(lambda: client.ask("AUTH", "app", "word") == "OK", "the node has the user")
            self.assertEqual(client.call("INCR", "app:count"), count)
            self.assert_error(client.ask("SET", "other", 1), "^NOPERM")
            self.assert_error(client.ask("EVAL", "return redis.call('set', 'other', 1)", 0),
                              "access")
        self.assert_everywhere(0, "EXISTS", "other")

    def test_listings_show_the_live_keys_and_nothing_else(self):
        self.assert_everywhere(None, "RANDOMKEY")
        keys = [b"%d" % number for number in range(200)]
        self.last.pipeline([("INCR", key) for key in keys])
        self.last.call("DEL", keys.pop())
        self.assert_everywhere(len(keys), "DBSIZE")
        for client in self.clients:
            self.assertCountEqual(client.call("KEYS", "*"), keys)
            self.assertIn(client.call("RANDOMKEY"), keys)
        cursor, found = b"0", set()
        for client in itertools.cycle(self.clients):
            cursor, some = client.call("SCAN", cursor, "COUNT", 20)
            found.update(some)
            if cursor == b"0":
                break
        self.assertEqual(found, set(keys))

    def test_a_flush_takes_earlier_writes_and_spares_later_ones(self):
        other = self.connect(self.nodes[-1], db=1)
        for client, flush in itertools.product(self.clients, ("FLUSHDB", "FLUSHALL")):
            other.call("SET", "k", "v")
            self.assertEqual(client.pipeline([("SET", "old", 1), (flush,), ("INCR", "new")]),
                             ["OK", "OK", 1])
            self.assert_everywhere([b"new"], "KEYS", "*")
            self.assertEqual(other.call("EXISTS", "k"), flush == "FLUSHDB")

    def test_wait_counts_the_other_replicas(self):
        followers = min(3, self.NODES) - 1
        for client in self.clients:
            client.call("INCR", "k")
            self.assertEqual(client.call("WAIT", followers, 0), followers)
            if self.ENGINE == "lmdb":
                self.assertEqual(client.call("WAITAOF", 1, followers, 0), [1, followers])

    def test_move_and_copy_reach_another_database(self):
        for db, client in enumerate(self.clients, 1):
            self.write_types(client)
            for key in range(len(TYPES)):
                self.assertEqual(client.call("COPY", key, key, "DB", 15, "REPLACE"), 1)
                self.assertEqual(client.call("MOVE", key, 15), 0)
                self.assertEqual(client.call("MOVE", key, db), 1)
            self.assert_everywhere([], "KEYS", "*")
            for target in (db, 15):
                self.assert_types(self.connect(self.nodes[0], target))


class OneNode(ThreeNodes):
    NODES = 1


class FiveNodes(ThreeNodes):
    NODES = 5


class InMemory(ThreeNodes):
    ENGINE = "memory"


class WithAKilledNode(CommandTest):

    def test_waiting_clients_keep_their_order_at_a_new_home(self):
        home, *others = by_role(self.start(5))
        waiters = [self.block(node, "BLPOP", "queue", 0) for node in others]
        home.kill()
        for node in others:
            insist(node, "INCR", "barrier")
        ask(others[0], "RPUSH", "queue", *range(len(waiters)), "rest")
        self.assertEqual([int(waiter.read()[1][1]) for waiter in waiters], [*range(len(waiters))])
        self.assertEqual(ask(others[1], "LRANGE", "queue", 0, -1), [b"rest"])

    def test_sentinel_names_the_elected_home(self):
        ring = self.start()
        home, *others = by_role(ring)
        wait_until(lambda: set(map(master_port, ring.nodes)) == {home.port}, "the first home")
        listener = self.connect(others[0])
        listener.call("SUBSCRIBE", "+switch-master")
        time.sleep(1)  # events compare looks that are 250 ms apart, so one must see this home
        home.kill()
        self.assertIn(int(listener.read()[1][2].split()[-1]), [node.port for node in others])
        home.start()
        ring.wait_ready()
        wait_until(lambda: set(map(master_port, ring.nodes)) == {by_role(ring)[0].port},
                   "all name the present home")

    def check_catching_up(self, engine, overwrites):
        ring = self.start(engine=engine)
        home, follower, late = by_role(ring)
        client = self.connect(follower)
        client.call("MSET", "deleted", 1, "hash", "of another type")
        client.call("WAIT", 2, 0)
        late.kill()
        client.call("DEL", "deleted", "hash")
        self.write_types(client)
        for _ in range(overwrites):
            client.call("SET", "large", LARGE_VALUE)
        self.write_large(client)
        late.start()
        ring.wait_ready()
        client.call("INCR", "barrier")
        self.assertEqual(client.call("WAIT", 2, 0), 2)
        by_role(ring)
        home.kill()
        reader = self.connect(late)
        self.assertEqual(reader.call("INCR", "barrier"), 2)
        self.assertEqual(reader.call("EXISTS", "deleted"), 0)
        self.assert_types(reader)
        self.assert_large(reader)

    def test_a_replica_gets_large_values_from_the_tail(self):
        self.check_catching_up("lmdb", overwrites=0)

    def test_a_replica_behind_the_tail_copies_large_values(self):
        self.check_catching_up("lmdb", overwrites=4)

    def test_an_emptied_replica_copies_large_values(self):
        self.check_catching_up("memory", overwrites=0)


if __name__ == "__main__":
    unittest.main()
