"""Commands that a connection sends together run together (docs/internals/runs.md). No client may
notice that."""

import random
import socket
import struct
import unittest

from cluster import Cluster, RedisServer, ReplyError, encoded, wait_until
from random_pipelines import Commands, raw_replies


def info(connection, section):
    lines = connection.call("INFO", section).decode().splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


class Runs:
    """The tests for any ring."""

    size = 1
    options = {}

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(cls.size, **cls.options))

    def setUp(self):
        self.all = [self.enterContext(node.connect(120)) for node in self.ring.nodes]
        self.c = self.all[0]
        for ours in self.all:
            ours.call("FLUSHALL")

    def expect_as_redis(self, redis, ours, commands):
        expected = raw_replies(redis, commands)
        for i, got in enumerate(raw_replies(ours, commands)):
            if commands[i][0] != "HELLO":
                related = [other for other in commands[:i + 1] if commands[i][1] in other]
                self.assertEqual(got, expected[i], related[-8:])

    def test_deep_pipelines_get_the_replies_of_redis(self):
        redis = self.enterContext(self.enterContext(RedisServer()).connect())
        # Database 0 is spread, and database 1 stays together.
        for seed, (db, keys) in enumerate([(0, 1), (0, 40), (1, 1), (1, 40)]):
            with self.subTest(db=db, keys=keys):
                commands = Commands(seed, keys)
                for connection in (redis, *self.all):
                    connection.call("SELECT", db)
                    connection.call("FLUSHDB")
                for turn in range(4):
                    self.expect_as_redis(redis, self.all[turn % self.size], commands.take(600))
                self.expect_as_redis(redis, self.all[-1], commands.reads())

    def test_large_commands_and_replies_stand_among_small_ones(self):
        redis = self.enterContext(self.enterContext(RedisServer()).connect())
        for ours in self.all:
            commands = [("DEL", "l", "s", "h")]
            for size in (3000, 15000, 60000):
                text = "v" * size
                commands += [("RPUSH", "l", text)] * 80 + [("LRANGE", "l", 0, -1)] * 2
                commands += [("LPOP", "l", 30), ("LLEN", "l")] * 3
                commands += [("SET", "s%d" % i, text) for i in range(80)]
                commands += [("GETDEL", "s%d" % i) for i in range(80)]
                commands += [("HSET", "h", i, text) for i in range(40)] + [("HGET", "h", 1)] * 40
                commands += [("APPEND", "s", text)] * 20 + [("GETSET", "s", "")]
            replies = zip(commands, raw_replies(ours, commands), raw_replies(redis, commands))
            self.assertEqual([(command[0], got[:80]) for command, got, expected in replies
                              if got != expected][:5], [])

    def test_select_and_hello_hold_from_the_next_command_on(self):
        redis = self.enterContext(self.enterContext(RedisServer()).connect())
        commands = Commands(7, 2)
        mixed = []
        for _ in range(100):
            mixed += commands.take(commands.random.randrange(1, 12))
            mixed.append(commands.random.choice(
                [("SELECT", 0), ("SELECT", 1), ("HELLO", 2), ("HELLO", 3)]))
        self.expect_as_redis(redis, self.c, mixed)

    def test_an_error_leaves_no_trace_and_spares_its_neighbours(self):
        redis = self.enterContext(self.enterContext(RedisServer()).connect())
        errors = ["INCRBY n x", "HSET h a", "NOSUCH h", "GET h", "LPUSH h a", "HINCRBY h text 1",
                  "ZADD z 1 a x b", "SET n 1 EX 0", "SET n 1 NX XX", "INCR n n", "LSET l 999 a",
                  "INCRBY n 9223372036854775807", "XADD x 0-0 a b"]
        around = ["INCR n", "HSET h text t", "HINCRBY h count 1", "ZINCRBY z 1 a", "RPUSH l a"]
        lines = [line for error in errors for line in (*around, error)]
        lines += ["GET n", "HGETALL h", "ZRANGE z 0 -1 WITHSCORES", "LLEN l", "EXISTS x"]
        self.expect_as_redis(redis, self.c, [line.split() for line in lines])

    def test_a_script_gets_no_key_of_another_slot_from_the_command_before(self):
        sha = self.c.call("SCRIPT", "LOAD", "return redis.call('incr', 'b')")
        script = ("EVALSHA", sha, 1, "a")
        replies = self.c.pipeline([("MSET", "a", 1, "b", 1), script, ("EXISTS", "a", "b"), script])
        self.assertEqual([str(reply).split()[0] for reply in replies],
                         ["OK", "CROSSSLOT", "2", "CROSSSLOT"])

    def test_the_statistics_count_each_command_once(self):
        self.c.call("CONFIG", "SET", "slowlog-log-slower-than", 0, "slowlog-max-len", 1000)
        self.addCleanup(self.c.call, "CONFIG", "SET", "slowlog-log-slower-than", 10000)
        self.c.call("CONFIG", "RESETSTAT")
        self.c.call("SLOWLOG", "RESET")
        forms = ["SET s%d v", "INCR n%d", "HSET h%d a b", "GET s%d", "GET none%d", "HGET h%d a",
                 "LPUSH s%d a"]
        commands = [(form % i).split() for form in forms for i in range(70)]
        self.c.pipeline(commands)

        stats = info(self.c, "stats")
        self.assertEqual((stats["keyspace_hits"], stats["keyspace_misses"]), ("140", "70"))
        self.assertEqual(info(self.c, "errorstats"), {"errorstat_WRONGTYPE": "count=70"})
        counted = info(self.c, "commandstats")
        for name, calls, failed in [("set", 70, 0), ("incr", 70, 0), ("hset", 70, 0),
                                    ("get", 140, 0), ("hget", 70, 0), ("lpush", 70, 70)]:
            self.assertRegex(counted["cmdstat_" + name],
                             "^calls=%d,.*,rejected_calls=0,failed_calls=%d$" % (calls, failed))
        logged = [[word.decode() for word in entry[3]]
                  for entry in self.c.call("SLOWLOG", "GET", 1000)]
        self.assertCountEqual([words for words in logged if words[0] not in ("INFO", "SLOWLOG")],
                              commands)

    def test_the_statistics_count_each_key_of_a_command(self):
        def changes():
            return int(info(self.c, "persistence")["rdb_changes_since_last_save"])

        before = changes()
        self.c.call("MSET", "a", 1, "b", 2, "c", 3)
        self.c.call("DEL", "a", "b", "none")
        self.assertEqual(changes() - before, 5)
        self.c.call("HSET", "hash", "a", 1)
        self.c.call("CONFIG", "RESETSTAT")
        self.c.call("MGET", "c", "none", "hash")
        stats = info(self.c, "stats")
        self.assertEqual((stats["keyspace_hits"], stats["keyspace_misses"]), ("2", "1"))

    def test_clients_that_leave_in_the_middle_harm_nobody(self):
        keys = ["left%d" % i for i in range(20)]
        pipeline = b"".join(encoded(*command) for i in range(10) for command in [
            *(("INCR", key) for key in keys), *(("GET", key) for key in keys)])
        for turn in range(40):
            with self.ring.nodes[0].connect() as leaver:
                leaver.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                                         struct.pack("ii", turn % 2, 0))
                leaver.send_bytes(pipeline[:len(pipeline) - 100 * turn])
                if turn % 4 < 2:
                    leaver.read()
            self.assertEqual(self.c.pipeline([("INCR", "stays%d" % i) for i in range(30)]),
                             [turn + 1] * 30)
        wait_until(lambda: info(self.c, "clients")["connected_clients"] == "1", "all have left")
        for count in self.c.pipeline([("INCRBY", key, 0) for key in keys]):
            self.assertIn(count, range(401))
        self.assertGreaterEqual(int(self.c.call("GET", keys[0])), 20)


class OneNodeOnDisk(Runs, unittest.TestCase):
    pass


class OneNodeInMemory(Runs, unittest.TestCase):
    options = {"engine": "memory"}

    def test_each_command_is_a_use_of_a_key_that_its_run_has_made(self):
        self.c.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "lfu-log-factor", 0,
                    "lfu-decay-time", 0)
        self.addCleanup(self.c.call, "CONFIG", "SET", "maxmemory-policy", "noeviction")
        self.c.pipeline([("GET", "none")] * 200)
        self.c.pipeline([("SET", "together", 1)] * 50)
        for _ in range(50):
            self.c.call("SET", "singly", 1)
        self.assertEqual(self.c.call("OBJECT", "FREQ", "together"),
                         self.c.call("OBJECT", "FREQ", "singly"))


class RingOfThree(Runs, unittest.TestCase):
    size = 3


class RingOfFive(Runs, unittest.TestCase):
    size = 5


def edits(chance, first, count):
    """Commands that change single elements of four collections."""
    for i in range(first, first + count):
        name, gone = ("name%d" % chance.randrange(6000) for _ in range(2))
        value = "%060d" % i
        yield from [("HSET", "h", name, value), ("ZADD", "z", i % 97, name), ("RPUSH", "l", value),
                    ("XADD", "x", "%d-1" % (i + 1), "field", value)]
        if i % 5 == 4:
            yield from [("HDEL", "h", gone), ("ZREM", "z", gone), ("LPOP", "l"),
                        ("LSET", "l", 1, name), ("XDEL", "x", "%d-1" % chance.randint(1, i))]


class Crashes(unittest.TestCase):
    def contents(self, node):
        with node.connect(120) as connection:
            return raw_replies(connection, [
                ("HGETALL", "h"), ("ZRANGE", "z", 0, -1, "WITHSCORES"), ("LRANGE", "l", 0, -1),
                ("XRANGE", "x", "-", "+")])

    def edit(self, node, commands):
        commands = list(commands)
        with node.connect(120) as connection:
            for first in range(0, len(commands), 500):
                replies = connection.pipeline(commands[first:first + 500])
                self.assertEqual([one for one in replies if isinstance(one, ReplyError)], [])

    def crash_and_compare(self, ring):
        chance = random.Random(1)
        done = 0
        # After the clean stop the collections have pages. The log then has only their changes.
        for count, is_clean in [(3000, True), (300, False), (300, False)]:
            self.edit(ring.nodes[0], edits(chance, done, count))
            done += count
            before = self.contents(ring.nodes[0])
            for node in ring.nodes:
                node.stop() if is_clean else node.kill()
            for node in ring.nodes:
                node.start()
            ring.wait_ready()
            self.assertTrue(self.contents(ring.nodes[-1]) == before, "after %d edits" % done)

    def test_one_node_keeps_its_edits(self):
        self.crash_and_compare(self.enterContext(Cluster(1)))

    def test_a_ring_keeps_its_edits(self):
        self.crash_and_compare(self.enterContext(Cluster(3)))


if __name__ == "__main__":
    unittest.main()
