"""Sorted sets and places: redis-server and Cartwheel must reply with the same bytes. Some commands
are handwritten. Many are random, with any words in any order."""

import random
import shutil
import unittest

from cluster import Cluster, RedisServer
from same_bytes import commands_of, differences

TABLE = r"""
ZADD z 1 a 2 b 3 c
ZADD z nan a
ZADD z 1e999 a
ZADD z 0x10 hexadecimal inf most -inf least -0 zero
ZRANGE z 0 -1 WITHSCORES
ZINCRBY z -inf most
ZADD z INCR inf least
ZINCRBY z nx a
ZINCRBY z 0.1 a
ZINCRBY z 0.2 a
ZSCORE z a
ZADD z XX NX 1 a
ZADD z GT LT 1 a
ZADD z NX GT INCR 1 a 2 b
ZADD z INCR 1 a 2 b
ZADD z CH 1
ZADD z CH XX
ZADD z xx incr 1 nosuch
ZADD z nx incr 1 a
ZADD large 1e16 a 1e17 b 123456789012345678 c 1e-5 d 1e-4 e 1e300 f 5e-324 g
ZRANGE large 0 -1 WITHSCORES
ZRANGEBYSCORE z '' ' 5'
ZRANGEBYSCORE z ( +inf
ZRANGEBYSCORE z (1 (nan
ZRANGEBYSCORE z -1e999 1e999 WITHSCORES LIMIT 1 2
ZRANGEBYSCORE z (-inf (+inf
ZADD names 0 '' 0 a 0 ab 0 b 0 "b\x00" 0 c
ZRANGEBYLEX names - +
ZRANGEBYLEX names + -
ZRANGEBYLEX names [ (b
ZRANGEBYLEX names (b [c
ZRANGEBYLEX names b [c
ZREVRANGEBYLEX names [b [a LIMIT 1 -1
ZLEXCOUNT names (a +
ZRANGE names 0 -1 LIMIT 0 1
ZRANGE names 0 -1 LIMIT 3 -1
ZRANGE names - + BYLEX WITHSCORES
ZRANGE names - + BYLEX REV
ZRANGE names + - BYLEX REV LIMIT 0 2
ZRANGESTORE copy names (a [c BYLEX
ZRANGE copy 0 -1
ZRANGESTORE copy names 9 9
EXISTS copy
ZUNION 0 a
ZUNION x a
ZUNION 3 a b
ZUNION 2 z names AGGREGATE x
ZUNION 2 z names WEIGHTS 1
ZUNION 2 z names WEIGHTS 1 x
ZUNIONSTORE out 0 a
ZINTERCARD 2 z z LIMIT -1
ZINTERCARD 2 z z LIMIT 2 LIMIT 3
ZMPOP 0 z MIN
ZMPOP 1 z
ZMPOP 1 z FIRST
ZMPOP 1 z MIN COUNT 0
ZMPOP 1 z MIN COUNT 2 COUNT 2
ZMPOP 1 nosuch MAX
ZPOPMIN z -1
ZPOPMIN z x
ZPOPMIN z 1 2
ZPOPMIN z 0
ZPOPMIN z
ZPOPMAX z 1
ZADD one 0.1 a
ZSCAN one 0
ZSCAN one 0 MATCH b* COUNT 5
ZSCAN one 0 COUNT 0
ZSCAN one x
ZSCAN one 0 NOVALUES
ZRANDMEMBER one
ZRANDMEMBER one 3
ZRANDMEMBER one -3 WITHSCORES
ZRANDMEMBER one 0
ZRANDMEMBER one x
ZRANDMEMBER one 1 x
ZRANDMEMBER one 1 WITHSCORES x
ZRANDMEMBER one -9223372036854775807 WITHSCORES
ZRANDMEMBER nosuch
ZRANDMEMBER nosuch 3
SET string x
ZSCAN string 0
ZRANDMEMBER string
ZUNION 2 z string FOO
ZMSCORE string a
GEORADIUSBYMEMBER string a x x
GEOADD p 13.361389 38.115556 Palermo 15.087269 37.502669 Catania 180 85.05112878 corner -180 -85.05112878 other
ZRANGE p 0 -1 WITHSCORES
GEOPOS p Palermo nosuch corner other
GEOHASH p Palermo nosuch corner other
GEOADD p 181 0 x
GEOADD p 0 x x
GEODIST p Palermo Catania
GEODIST p Palermo Catania km
GEODIST p Palermo Catania yd
GEODIST p Palermo nosuch
GEORADIUS p 15 37 200 km WITHDIST WITHCOORD WITHHASH
GEORADIUS p 15 37 200 km WITHDIST STORE found
GEORADIUS p 15 37 200 km STOREDIST found STORE codes
ZRANGE codes 0 -1 WITHSCORES
GEORADIUS p 15 37 200 km COUNT 1 STOREDIST found
ZRANGE found 0 -1 WITHSCORES
GEORADIUS p 15 37 -1 km
GEORADIUS p 15 37 1 km ANY
GEORADIUS_RO p 15 37 200 km STORE found
GEORADIUSBYMEMBER p nosuch 1 km
GEORADIUSBYMEMBER nosuch x x x STORE found
EXISTS found
GEOSEARCH p BYRADIUS 1 km FROMMEMBER
geosearch p BYRADIUS 1 km ASC ASC
geosearch p FROMLONLAT 15 37 ASC ASC
GEOSEARCH p FROMLONLAT 15 37 BYBOX 400 -1 km
GEOSEARCH p FROMLONLAT 15 37 BYBOX 400 400 km ASC WITHDIST
GEOSEARCHSTORE found p FROMLONLAT 15 37 BYBOX 400 400 km WITHDIST
GEOSEARCHSTORE found p FROMLONLAT 15 37 BYBOX 400 400 km STOREDIST
ZRANGE found 0 -1 WITHSCORES
"""

COMMANDS = """geoadd geodist geohash geopos georadius georadius_ro georadiusbymember
georadiusbymember_ro geosearch geosearchstore zadd zcard zcount zdiff zdiffstore zincrby zinter
zintercard zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex
zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore zrevrange
zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore""".split()


class Words:
    """Draws the words of commands. Now and then a word is missing, extra or nonsense."""

    def __init__(self, seed):
        self.draw = random.Random(seed)

    def key(self):
        return self.draw.choice(["z1", "z2", "z3", "z3", "none", "string", "set"])

    def keys(self):
        count = self.draw.choice([1, 2, 2, 3])
        return [str(count), *(self.key() for _ in range(count))]

    def member(self):
        return self.draw.choice("abcdefgh") + self.draw.choice(["", "", "x"])

    def members(self):
        return [self.member() for _ in range(self.draw.choice([1, 1, 2, 5]))]

    def score(self):
        draw = self.draw
        return draw.choice([
            str(draw.randint(-3, 9)), str(draw.randint(-3, 9)), "%.1f" % draw.uniform(-3, 9),
            repr(draw.uniform(-1, 1) * 10 ** draw.randint(-8, 20)),
            draw.choice(["inf", "-inf", "-0", "1e3"])])

    def bound(self):
        return self.draw.choice(["", "", "("]) + self.score()

    def name(self):
        return self.draw.choice(["-", "+", "[" + self.member(), "(" + self.member()])

    def rank(self):
        return str(self.draw.randint(-9, 9))

    def maybe(self, *words):
        return list(words) if self.draw.random() < 0.4 else []

    def limit(self):
        return self.maybe("LIMIT", self.draw.randint(-1, 4), self.draw.randint(-1, 6))

    def spoiled(self, words):
        draw = self.draw
        if draw.random() < 0.06:
            index = draw.randint(1, len(words))
            nonsense = draw.choice(["x", "", "0", "-1", "NX", "WITHSCORES", "COUNT", "LIMIT", "STORE",
                                    "nan", "1.5", "9223372036854775807", "ANY"])
            words[index:index + draw.randint(0, 1)] = [nonsense] * draw.randint(0, 2)
        return [str(word).encode() for word in words]


class ElementWords(Words):
    def range(self):
        """A range as ZRANGE reads it."""
        by, bound = self.draw.choice([([], self.rank), (["BYSCORE"], self.bound),
                                      (["BYLEX"], self.name)])
        options = [by, self.maybe("REV"), self.limit() if by else []]
        self.draw.shuffle(options)
        return [bound(), bound(), *sum(options, [])]

    def joined(self, stores):
        keys = self.keys()
        weights = self.maybe("WEIGHTS", *(self.score() for _ in keys[1:]))
        options = [weights, self.maybe("AGGREGATE", self.draw.choice(["SUM", "MIN", "max"]))]
        if not stores:
            options.append(self.maybe("WITHSCORES"))
        self.draw.shuffle(options)
        return keys + sum(options, [])

    def command(self):
        draw, key = self.draw, self.key()
        pairs = sum(([self.score(), member] for member in self.members()), [])
        options = sum((self.maybe(word) for word in ["NX", "XX", "GT", "LT", "CH", "INCR"]
                       if draw.random() < 0.4), [])
        end = draw.choice(["MIN", "MAX"])
        if draw.random() < 0.03:
            return [b"ZADD", b"names", b"0", self.member().encode()]  # never another score
        return self.spoiled(draw.choice([
            lambda: ["ZADD", key, *pairs],
            lambda: ["ZADD", key, *pairs],
            lambda: ["ZADD", key, *pairs],
            lambda: ["ZADD", key, *options, *pairs],
            lambda: ["ZADD", key, *options, *pairs[:2]],
            lambda: ["DEL", key] if draw.random() < 0.3 else ["EXISTS", key],
            lambda: ["SADD", "set", *self.members()],
            lambda: ["ZINCRBY", key, self.score(), self.member()],
            lambda: ["ZCARD", key],
            lambda: ["ZSCORE", key, self.member()],
            lambda: ["ZMSCORE", key, *self.members()],
            lambda: [draw.choice(["ZRANK", "ZREVRANK"]), key, self.member()],
            lambda: ["ZREM", key, *self.members()],
            lambda: ["ZCOUNT", key, self.bound(), self.bound()],
            lambda: ["ZLEXCOUNT", "names", self.name(), self.name()],
            lambda: [draw.choice(["ZRANGEBYSCORE", "ZREVRANGEBYSCORE"]), key, self.bound(),
                     self.bound(), *self.maybe("WITHSCORES"), *self.limit()],
            lambda: [draw.choice(["ZRANGEBYLEX", "ZREVRANGEBYLEX"]), "names", self.name(),
                     self.name(), *self.limit()],
            lambda: ["ZREVRANGE", key, self.rank(), self.rank(), *self.maybe("WITHSCORES")],
            lambda: ["ZRANGE", "names", *self.range(), *self.maybe("WITHSCORES")],
            lambda: ["ZRANGE", key, self.rank(), self.rank(), *self.maybe("REV"),
                     *self.maybe("WITHSCORES")],
            lambda: ["ZRANGE", key, self.bound(), self.bound(), "BYSCORE", *self.maybe("REV"),
                     *self.maybe("WITHSCORES"), *self.limit()],
            lambda: ["ZRANGESTORE", "z3", "names", *self.range()],
            lambda: ["ZREMRANGEBYRANK", key, self.rank(), self.rank()],
            lambda: ["ZREMRANGEBYSCORE", key, self.bound(), self.bound()],
            lambda: ["ZREMRANGEBYLEX", "names", self.name(), self.name()],
            lambda: [draw.choice(["ZPOPMIN", "ZPOPMAX"]), key, *self.maybe(draw.randint(-1, 4))],
            lambda: ["ZMPOP", *self.keys(), end, *self.maybe("COUNT", draw.randint(0, 4))],
            lambda: [draw.choice(["ZUNION", "ZINTER"]), *self.joined(False)],
            lambda: ["ZDIFF", *self.keys(), *self.maybe("WITHSCORES")],
            lambda: [draw.choice(["ZUNIONSTORE", "ZINTERSTORE"]), "z2", *self.joined(True)],
            lambda: ["ZDIFFSTORE", "z1", *self.keys()],
            lambda: ["ZINTERCARD", *self.keys(), *self.maybe("LIMIT", draw.randint(0, 3))],
        ])())


class PlaceWords(Words):
    def __init__(self, seed):
        super().__init__(seed)
        # Near each other, and anywhere.
        draw = self.draw
        self.centre = draw.choice([(15, 37), (0, 0), (179.9, 10), (-120, 60), (30, 80), (20, -70)])
        self.spread = draw.choice([0.01, 1, 10])

    def point(self):
        draw = self.draw
        if draw.random() < 0.1:
            return ["%.6f" % draw.uniform(-181, 181), "%.6f" % draw.uniform(-86, 86)]
        return ["%.6f" % (middle + draw.gauss(0, self.spread)) for middle in self.centre]

    def unit(self):
        return self.draw.choice(["m", "km", "FT", "mi"])

    def length(self):
        """A length with its unit, from far less to far more than the places are apart."""
        unit = self.unit()
        metres = 111000 * self.spread * 10 ** self.draw.uniform(-1, 1)
        return ["%.3f" % (metres / {"m": 1, "km": 1000, "FT": 0.3048, "mi": 1609.34}[unit]), unit]

    def options(self, shows=True):
        draw = self.draw
        options = [self.maybe(draw.choice(["ASC", "DESC"])),
                   self.maybe("COUNT", draw.randint(1, 9), *self.maybe("ANY"))]
        if shows:
            options += [self.maybe("WITHDIST"), self.maybe("WITHCOORD"), self.maybe("WITHHASH")]
        draw.shuffle(options)
        return sum(options, [])

    def shape(self):
        draw = self.draw
        origin = draw.choice([["FROMMEMBER", self.member()], ["FROMLONLAT", *self.point()]])
        size = self.length()
        if draw.random() < 0.5:
            return origin + ["BYRADIUS", *size]
        return ["BYBOX", "%.3f" % (float(size[0]) * draw.uniform(0.2, 3)), *size] + origin

    def stores(self):
        return self.draw.choice([["STORE", "z2"], ["STOREDIST", "z3"]])

    def command(self):
        draw = self.draw
        add = ["GEOADD", "p", *self.maybe(draw.choice(["NX", "XX", "CH"])),
               *sum((self.point() + [member] for member in self.members()), [])]
        key = draw.choice(["p", "p", "p", "p", "p", "p", "none", "string"])
        return self.spoiled(draw.choice([
            lambda: add, lambda: add, lambda: add,
            lambda: ["ZREM", "p", self.member()],
            lambda: ["ZRANGE", "p", "0", "-1", "WITHSCORES"],
            lambda: ["GEOPOS", key, *self.members()],
            lambda: ["GEOHASH", key, *self.members()],
            lambda: ["GEODIST", key, self.member(), self.member(), *self.maybe(self.unit())],
            lambda: ["GEORADIUS", key, *self.point(), *self.length(), *self.options()],
            lambda: ["GEORADIUS_RO", key, *self.point(), *self.length(), *self.options()],
            lambda: ["GEORADIUSBYMEMBER", key, self.member(), *self.length(), *self.options()],
            lambda: ["GEORADIUSBYMEMBER_RO", key, self.member(), *self.length(), *self.options()],
            lambda: ["GEORADIUS", key, *self.point(), *self.length(), *self.options(False),
                     *self.stores()],
            lambda: ["GEORADIUSBYMEMBER", key, self.member(), *self.length(), *self.stores(),
                     *self.options(False)],
            lambda: ["geosearch", key, *self.shape(), *self.options()],
            lambda: ["geosearch", key, *self.shape(), *self.options()],
            lambda: ["geosearch", key, *self.shape(), *self.options()],
            lambda: ["geosearchstore", "z2", key, *self.shape(), *self.options(False),
                     *self.maybe("STOREDIST")],
            lambda: ["ZRANGE", draw.choice(["z2", "z3"]), "0", "-1", "WITHSCORES"],
        ])())


def drawn(words, count):
    return [[b"SET", b"string", b"x"], *(words.command() for _ in range(count))]


@unittest.skipUnless(shutil.which("redis-server"), "redis-server is not installed")
class SameBytesAsRedis(unittest.TestCase):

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
            found = differences(theirs, ours, commands)
            self.assertEqual(found, [], "\n" + "\n".join(found[:20]))

    def test_table(self):
        for hello in "23":
            with self.subTest(protocol=hello):
                self.compare(commands_of(TABLE), hello)

    def test_drawn_commands(self):
        for seed in range(6):
            with self.subTest(seed=seed):
                self.compare(drawn(ElementWords(seed), 1500), "3" if seed % 2 else "2")

    def test_drawn_places(self):
        for seed in range(12):
            with self.subTest(seed=seed):
                self.compare(drawn(PlaceWords(seed), 500), "3" if seed % 2 else "2")


if __name__ == "__main__":
    unittest.main()
