"""A ring restores redis-server's dumps, and redis-server restores the ring's. The tests then run
SORT and OBJECT on the restored values at both. The replies must be the same bytes."""

import random
import shutil
import unittest

from cluster import Cluster, RedisServer
from older_replies import older_encoding
from same_bytes import commands_of

# Encodings for Redis's collections: all packed, none packed, and its defaults.
ENCODINGS = [{"entries": 1000, "value": 100000}, {"entries": 0, "value": 0}, {}]

# SORT gives a sorted set another encoding in Redis, so OBJECT comes first.
TABLE = r"""
OBJECT REFCOUNT numbers
OBJECT ENCODING numbers
OBJECT ENCODING scores
OBJECT ENCODING thing_1
SORT numbers
SORT numbers DESC
SORT numbers ALPHA
SORT numbers LIMIT 1 2
SORT numbers LIMIT -5 2
SORT numbers LIMIT 1 -1
SORT numbers LIMIT 10 2
SORT numbers LIMIT 2 9223372036854775807
SORT numbers BY weight_*
SORT numbers BY weight_* DESC GET # GET weight_* GET nosuch_*
SORT numbers BY weight_* LIMIT 0 1
SORT numbers BY weight_* ALPHA DESC LIMIT 0 2
SORT numbers BY thing_*->size GET thing_*->name
SORT numbers BY thing_*->
SORT numbers GET thing_* GET weight_*->size
SORT numbers GET fixed GET *
SORT_RO numbers BY thing_*->size DESC GET thing_*->name GET #
SORT names
SORT names ALPHA
SORT names LIMIT a 1
SORT names FOO
SORT names BY
SORT_RO names STORE x
SORT scores
SORT scores ALPHA DESC
SORT scores BY nosort
SORT scores BY nosort DESC
SORT scores BY nosort LIMIT 1 2 GET #
SORT scores BY nosort DESC LIMIT 1 2
SORT thing_1
SORT thing_1 FOO
SORT weight_1
SORT nosuch
SORT list
SORT list ALPHA DESC LIMIT 1 2
SORT list BY nosort GET # GET weight_*
SORT list BY nosort DESC LIMIT 1 2
SORT scores LIMIT 9 1 ALPHA STORE nosuch
SORT numbers BY weight_* GET # GET thing_*->name STORE sorted
LRANGE sorted 0 -1
SORT names BY nosort STORE sorted
LRANGE sorted 0 -1
SORT names STORE sorted
LLEN sorted
SORT numbers LIMIT 9 1 STORE names
EXISTS names
CONFIG GET hash-max-listpack-entries
CONFIG GET hash-max-listpack-value
CONFIG GET hash-max-ziplist-entries
CONFIG GET hash-max-ziplist-value
CONFIG GET zset-max-listpack-entries
CONFIG GET zset-max-listpack-value
CONFIG GET zset-max-ziplist-entries
CONFIG GET zset-max-ziplist-value
CONFIG GET set-max-intset-entries
CONFIG SET hash-max-listpack-entries -1
CONFIG SET hash-max-listpack-entries x
CONFIG SET hash-max-listpack-value x
CONFIG SET zset-max-ziplist-value 1kb
CONFIG GET zset-max-listpack-value
CONFIG SET zset-max-listpack-value 64
"""


def random_text(chance):
    kind = chance.randrange(4)
    if kind == 0:
        return str(chance.choice([1, -1]) * chance.randrange(2 ** chance.choice([4, 8, 16, 31, 63])))
    if kind == 1:
        return chance.choice("ab") * chance.choice([20, 63, 64, 65, 300, 5000, 20000])
    return chance.randbytes(chance.randrange(12))


def random_value(chance):
    """Returns the words that create a random value, without the key."""
    names = list({random_text(chance) for _ in range(chance.choice([1, 3, 40, 300]))})
    kind = chance.randrange(6)
    if kind == 0:
        return "SET", [names[0]]
    if kind == 1:
        return "SADD", names
    if kind == 2:
        return "SADD", [chance.randrange(-2 ** 31, 2 ** 31) for _ in names]
    if kind == 3:
        return "HSET", [word for name in names for word in (name, random_text(chance))]
    if kind == 4:
        return "RPUSH", names + names[:2]
    scores = ["inf", "-inf", "5e-324", "-1.5e300", 0.1, 3, -7]
    return "ZADD", [word for name in names
                    for word in (chance.choice(scores + [chance.random()]), name)]


def content(connection, key):
    kind = connection.call("TYPE", key)
    if kind == "string":
        return kind, connection.call("GET", key)
    if kind == "set":
        return kind, sorted(connection.call("SMEMBERS", key))
    if kind == "list":
        return kind, connection.call("LRANGE", key, 0, -1)
    if kind == "zset":
        return kind, connection.call("ZRANGE", key, 0, -1, "WITHSCORES")
    flat = connection.call("HGETALL", key)
    return kind, dict(zip(flat[::2], flat[1::2]))


@unittest.skipUnless(shutil.which("redis-server"), "redis-server is not installed")
class Dumps(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3).start()

    @classmethod
    def tearDownClass(cls):
        cls.cluster.stop()

    def setUp(self):
        # Each test gets its own server. After a score like 5e-324, SORT refuses all numbers for a
        # while.
        redis = RedisServer()
        self.addCleanup(redis.stop)
        self.theirs = redis.connect()
        self.nodes = [node.connect() for node in self.cluster.nodes]
        for connection in [self.theirs, *self.nodes]:
            self.addCleanup(connection.close)

    def encode(self, entries=None, value=None):
        """Sets the largest size of a packed collection on all servers."""
        for connection in [self.theirs, *self.nodes]:
            for kind, most in (("hash", 512), ("zset", 128)):
                connection.call("CONFIG", "SET", kind + "-max-listpack-entries",
                                most if entries is None else entries,
                                kind + "-max-listpack-value", 64 if value is None else value)
            connection.call("CONFIG", "SET", "set-max-intset-entries",
                            512 if entries is None else entries)

    def test_values_go_over_and_come_back(self):
        seed = random.randrange(1 << 32)
        chance = random.Random(seed)
        for number in range(150):
            self.encode(**chance.choice(ENCODINGS))
            command, words = random_value(chance)
            self.theirs.call("DEL", "given")
            self.theirs.call(command, "given", *words)
            dump = self.theirs.call("DUMP", "given")
            said = "seed %d, value %d, a %s" % (seed, number, command)
            ours = chance.choice(self.nodes)
            self.assertEqual(ours.call("RESTORE", "taken", 0, dump, "REPLACE"), "OK", said)
            encoding = ours.call("OBJECT", "ENCODING", "taken")
            self.assertEqual(older_encoding(ours.call("TYPE", "taken"), encoding),
                             self.theirs.call("OBJECT", "ENCODING", "given"), said)
            dump = chance.choice(self.nodes).call("DUMP", "taken")
            self.assertEqual(self.theirs.call("RESTORE", "back", 0, dump, "REPLACE"), "OK", said)
            self.assertEqual(content(self.theirs, "back"), content(self.theirs, "given"), said)
            self.assertEqual(self.theirs.call("OBJECT", "ENCODING", "back"),
                             self.theirs.call("OBJECT", "ENCODING", "given"), said)

    def test_sort_and_object_match_redis_on_restored_values(self):
        self.encode()
        theirs = self.theirs
        theirs.call("FLUSHALL")
        theirs.call("SADD", "numbers", 3, 1, 2, 10)
        theirs.call("SADD", "names", "x", "y", "z", "")
        theirs.call("ZADD", "scores", 3, "a", 1, "b", 2, "c", 1, "a2")
        theirs.call("RPUSH", "list", 3, 1, 2, 1)
        for number, weight in ((1, 9), (2, -1.5), (3, "0x10")):
            theirs.call("SET", "weight_%d" % number, weight)
            theirs.call("HSET", "thing_%d" % number, "size", 20 - number, "name", "n" * number)
        self.nodes[0].call("SELECT", 1)  # SORT's patterns need one slot
        self.addCleanup(self.nodes[0].call, "SELECT", 0)
        for key in theirs.call("KEYS", "*"):
            self.nodes[0].call("RESTORE", key, 0, theirs.call("DUMP", key), "REPLACE")
        for command in commands_of(TABLE):
            self.assertEqual(self.nodes[0].raw(*command), theirs.raw(*command), command)


if __name__ == "__main__":
    unittest.main()
