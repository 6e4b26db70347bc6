"""Hashes and sets: redis-server and Cartwheel must reply with the same bytes, apart from the order
of elements. Handwritten commands come first, then many random ones."""

import random
import shutil
import unittest

from cluster import Cluster, RedisServer
from same_bytes import commands_of, differences

# Commands that pick at random get all elements here, so their replies are comparable.
TABLE = r"""
HSET h a
HSET h a 1 b
HMSET h a 1 b
HSET h a 1 b 2
HSET h a 1 b 2 a 3
HMSET h a 1 b 2
HSETNX h a 1
HSETNX h c 1
HSETNX n c 1
HGET h a
HGET h z
HGET z z
HMGET h a z
HMGET z a z
HGETALL h
HGETALL z
HKEYS h
HKEYS z
HVALS h
HVALS z
HLEN z
HSTRLEN h a
HSTRLEN h z
HSTRLEN z z
HEXISTS h a
HEXISTS h z
HEXISTS z z
HDEL z a
HDEL h z
HDEL h a b
HDEL h c d c
SET s x
HSET s a
HSET s a 1
HINCRBY s a x
HINCRBY s a 1
HINCRBYFLOAT s a x
HINCRBYFLOAT s a 1
HGET s a
HINCRBY h a x
HINCRBY h a 1
HINCRBY h a 9223372036854775807
HINCRBY h a -2
HSET h t foo e '' sp ' 1' f 1.5
HINCRBY h t 1
HINCRBY h e 1
HINCRBY h sp 1
HINCRBY h f 1
HINCRBYFLOAT h t 1
HINCRBYFLOAT h e 1
HINCRBYFLOAT h sp 1
HINCRBYFLOAT h f 1
HINCRBYFLOAT h f inf
HINCRBYFLOAT h f nan
HINCRBYFLOAT h f 1e400
HINCRBYFLOAT h f 1e5000
HINCRBYFLOAT h f 0x10
HINCRBYFLOAT h f ''
HINCRBYFLOAT h f ' 1'
HINCRBYFLOAT h f '1 '
HSET h i inf n nan hx 0x10 z '1\x00' v '1 '
HINCRBYFLOAT h i 1
HINCRBYFLOAT h n 1
HINCRBYFLOAT h hx 1
HINCRBYFLOAT h z 1
HINCRBYFLOAT h v 1
HINCRBYFLOAT h i -inf
HINCRBYFLOAT new q 0.10
HINCRBYFLOAT new q -0.1
HINCRBYFLOAT new w 1e-20
HINCRBYFLOAT new w 1e17
HINCRBYFLOAT new w 1e4930
HINCRBYFLOAT new w 1e4931
HRANDFIELD z
HRANDFIELD z 1
HRANDFIELD z x
HRANDFIELD z 1 x
HRANDFIELD z 1 withvalues
HRANDFIELD z x x
HRANDFIELD z 1 withvalues x
HRANDFIELD s
HRANDFIELD s x
HRANDFIELD s 1 x
HRANDFIELD s 4611686018427387905 withvalues
HRANDFIELD s -9223372036854775808
HRANDFIELD z -9223372036854775808
HRANDFIELD z -9223372036854775807
HRANDFIELD z -9223372036854775807 withvalues
HRANDFIELD z 9223372036854775808
HRANDFIELD z 9223372036854775807
HRANDFIELD z 9223372036854775807 withvalues
HRANDFIELD z 4611686018427387903 withvalues
HRANDFIELD z 4611686018427387904 withvalues
HRANDFIELD z -4611686018427387904 withvalues
HRANDFIELD z -4611686018427387903 withvalues
DEL h
HSET h a 1
HRANDFIELD h
HRANDFIELD h 0
HRANDFIELD h 0 withvalues
HRANDFIELD h 1
HRANDFIELD h 2
HRANDFIELD h 2 withvalues
HRANDFIELD h -2
HRANDFIELD h -2 withvalues

FLUSHALL
SADD s a b b
SADD s a
SADD s a c
SMEMBERS z
SCARD z
SCARD s
SISMEMBER s a
SISMEMBER z a
SMISMEMBER s a z
SMISMEMBER z a z
SREM s z
SREM z z
SREM s a b c z
SADD s a b c
SET str x
SADD str a
SREM str a
SMOVE s nosuch z
SMOVE nosuch str a
SMOVE s str z
SMOVE str s z
SMOVE s new a
SMOVE s new a
SMOVE s s b
SMOVE s s zz
SADD new b
SMOVE s new b
SMOVE s other c
SMOVE other new c
SMOVE new new c
SMOVE nosuch nosuch c
DEL s new other
SPOP z
SPOP z 1
SPOP z x
SPOP z -1
SPOP z 0
SPOP z 1 2
SPOP z x 2
SPOP str
SPOP str x
SPOP str 0
SPOP str 1
SPOP z 9223372036854775808
SPOP z 9223372036854775807
SADD s a
SPOP s 0
SPOP s
SADD s a
SPOP s 1
SADD s a
SPOP s 100
SADD s a b c d e f g h i j k l m n o p
SPOP s 20
SRANDMEMBER z
SRANDMEMBER z 1
SRANDMEMBER z x
SRANDMEMBER z 1 2
SRANDMEMBER z x 2
SRANDMEMBER str
SRANDMEMBER str x
SRANDMEMBER str 0
SRANDMEMBER z -9223372036854775808
SRANDMEMBER z -9223372036854775807
SRANDMEMBER str -9223372036854775807
SADD s a
SRANDMEMBER s
SRANDMEMBER s 0
SRANDMEMBER s 1
SRANDMEMBER s 5
SRANDMEMBER s -3
SADD s a b c d e f
SRANDMEMBER s 6
DEL s
SADD a 1 2 3 4
SADD b 2 3
SADD c 3 9
SDIFF a b
SDIFF a b c
SDIFF z a
SDIFF a a
SDIFF a str
SDIFF str a
SDIFF z str
SDIFF a z
SINTER a b
SINTER a b c
SINTER a z
SINTER z str
SINTER str z
SINTER a z str
SINTER a
SUNION a b
SUNION z
SUNION z str
SUNION a c
SUNION a a
SDIFFSTORE d a b
SDIFFSTORE d a b
SDIFFSTORE d a a
SDIFFSTORE d a a
SDIFFSTORE a a b
SMEMBERS a
SADD a 2 3
SINTERSTORE d a b
SINTERSTORE d a z
SINTERSTORE d a z
SINTERSTORE d a str
SINTERSTORE str a b
SMEMBERS str
EXPIRE str 100
SINTERSTORE str a b
TTL str
SUNIONSTORE d a c
SUNIONSTORE d z
SUNIONSTORE d z y
SET str x
SUNIONSTORE str z
SET str x
SUNIONSTORE d str z
SUNIONSTORE d z str
SUNIONSTORE
SINTERCARD
SINTERCARD x
SINTERCARD x a
SINTERCARD 0 a
SINTERCARD -1 a
SINTERCARD 2 a
SINTERCARD 2 a b
SINTERCARD 2 a b c
SINTERCARD 2 a b LIMIT
SINTERCARD 2 a b LIMIT x
SINTERCARD 2 a b LIMIT -1
SINTERCARD 2 a b LIMIT 1
SINTERCARD 2 a b limit 0
SINTERCARD 2 a b limit 5 limit 1
SINTERCARD 2 a b limit 5 x
SINTERCARD 1 str
SINTERCARD 1 z
SINTERCARD 2 z str
SINTERCARD 2 z str x
SINTERCARD 9223372036854775807 a
SINTERCARD 9223372036854775808 a
SINTERCARD 2147483648 a
SINTERCARD 1 a LIMIT 9223372036854775807
SINTERCARD 1 a LIMIT 9223372036854775808

FLUSHALL
SET str x
SSCAN z 0
SSCAN z x
SSCAN z '' 
SSCAN z ' 1'
SSCAN z 1x
SSCAN z 18446744073709551616
SSCAN z 18446744073709551615
SSCAN z -1
SSCAN z 0 foo
SSCAN str 0 foo
SSCAN str x
SADD s a b
SSCAN s 0 foo
SSCAN s 0 match
SSCAN s 0 count
SSCAN s 0 count x
SSCAN s 0 count 0
SSCAN s 0 count -1
SSCAN s 0 count 9223372036854775807
SSCAN s 0 count 9223372036854775808
SSCAN s 0 type set
SSCAN s 0 match b
SSCAN s 0 match b match a count 1 count 100
HSET h a 1 b 2 c 3 d 4 e 5 f 6 g 7 h 8 i 9 j 10 k 11 l 12 m 13
HSCAN h 0
HSCAN h 5 count 1
HSCAN h 0 match a
HSCAN h 0 match 1
HSCAN str 0
HSCAN z 0
"""


def drawn(seed):
    """A few hundred commands on few keys, so that they meet each other's elements."""
    draw = random.Random(seed)
    hashes, sets = ["h1", "h2"], ["s1", "s2", "s3", "s4"]

    def some(words, most=4):
        return [draw.choice(words) for _ in range(draw.randint(1, most))]

    def number():
        return draw.choice(["1", "-5", "0.1", "1e3", "9223372036854775807", "x", "", "inf",
                            repr(draw.uniform(-1, 1) * 10 ** draw.randint(-10, 18))])

    for _ in range(1000):
        field, member = draw.choice("abcde"), draw.choice("abcdefgh")
        a_hash, a_set = draw.choice(hashes), draw.choice(sets)
        if draw.random() < 0.02:
            a_hash = a_set = draw.choice(hashes + sets + ["text"])
        yield draw.choice([
            lambda: ["SET", "text", "x"],
            lambda: ["DEL", a_hash, a_set],
            lambda: ["TYPE", a_set],
            lambda: ["HSET", a_hash, field, number()],
            lambda: ["HSET", a_hash] + some("abcde12", 8),
            lambda: ["HMSET", a_hash, field, number()],
            lambda: ["HSETNX", a_hash, field, number()],
            lambda: ["HGET", a_hash, field],
            lambda: ["HMGET", a_hash] + some("abcdez"),
            lambda: ["HDEL", a_hash] + some("abcdez"),
            lambda: ["HGETALL", a_hash],
            lambda: [draw.choice(["HKEYS", "HVALS", "HLEN"]), a_hash],
            lambda: [draw.choice(["HSTRLEN", "HEXISTS"]), a_hash, field],
            lambda: ["HINCRBY", a_hash, field, number()],
            lambda: ["HINCRBYFLOAT", a_hash, field, number()],
            lambda: ["HSCAN", a_hash, "0"] + draw.choice([[], ["MATCH", "[a-c]"], ["COUNT", "x"]]),
            lambda: ["HRANDFIELD", a_hash, "10"] + draw.choice([[], ["WITHVALUES"]]),
            lambda: ["SADD", a_set] + some("abcdefgh"),
            lambda: ["SADD", a_set] + some("abcdefgh"),
            lambda: ["SREM", a_set] + some("abcdefgh"),
            lambda: ["SISMEMBER", a_set, member],
            lambda: ["SMISMEMBER", a_set] + some("abcdefgh"),
            lambda: [draw.choice(["SMEMBERS", "SCARD"]), a_set],
            lambda: ["SMOVE", a_set, draw.choice(sets), member],
            lambda: [draw.choice(["SRANDMEMBER", "SPOP"]), a_set, "10"],
            lambda: ["SSCAN", a_set, "0"],
            lambda: [draw.choice(["SDIFF", "SINTER", "SUNION"]), a_set] + some(sets),
            lambda: [draw.choice(["SDIFFSTORE", "SINTERSTORE", "SUNIONSTORE"]), a_set] + some(sets),
            lambda: ["SINTERCARD", "2", a_set, draw.choice(sets)] + draw.choice(
                [[], ["LIMIT", draw.choice(["0", "1", "2", "-1"])]]),
        ])()


@unittest.skipUnless(shutil.which("redis-server"), "redis-server is not installed")
class SameAsRedis(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.redis = RedisServer()
        cls.addClassCleanup(cls.redis.stop)
        cls.cluster = Cluster(3).start()
        cls.addClassCleanup(cls.cluster.stop)

    def compare(self, commands, hello):
        with self.redis.connect() as theirs, self.cluster.nodes[1].connect() as ours:
            theirs.call("HELLO", hello)
            ours.call("HELLO", hello)
            # Only in database 1 do all keys share a slot, as SMOVE needs it.
            found = differences(theirs, ours, [words for words in commands
                                               if words[0] not in ("SMOVE", b"SMOVE")])
            found += differences(theirs, ours, [["SELECT", "1"], *commands])
            self.assertEqual(found, [], "\n" + "\n".join(found))

    def test_table(self):
        for hello in "23":
            with self.subTest(hello=hello):
                self.compare(commands_of(TABLE), hello)

    def test_some_commands_need_one_slot(self):
        with self.cluster.nodes[0].connect() as ours:
            ours.call("SADD", "{one}from", 1)
            for words in ("SMOVE {one}from to 1", "SORT {one}from BY w*", "SORT_RO {one}from GET w*"):
                self.assertIn("CROSSSLOT", str(ours.ask(*words.split())), words)
            self.assertEqual(ours.call("SORT_RO", "{one}from", "BY", "{one}w*"), [b"1"])

    def test_drawn_commands(self):
        for seed in range(4):
            with self.subTest(seed=seed):
                self.compare(list(drawn(seed)), "23"[seed % 2])


class Scans(unittest.TestCase):

    def test_a_cursor_holds_on_every_node(self):
        with Cluster(3) as cluster:
            connections = [node.connect() for node in cluster.nodes]
            fields = {b"field:%d" % i for i in range(2000)}
            connections[0].call("HSET", "h", *[word for field in fields for word in (field, "v")])
            connections[0].call("SADD", "s", *fields)
            for command, key, step in (("HSCAN", "h", 2), ("SSCAN", "s", 1)):
                cursor, found, pages = b"0", [], 0
                while pages == 0 or cursor != b"0":
                    cursor, elements = connections[pages % 3].call(command, key, cursor)
                    found += elements[::step]
                    pages += 1
                self.assertEqual(sorted(found), sorted(fields))
                self.assertGreater(pages, 100)
            for connection in connections:
                connection.close()


if __name__ == "__main__":
    unittest.main()
