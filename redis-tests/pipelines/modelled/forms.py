"""Draws commands that suit a key's present value. Each collection grows or shrinks towards a size,
which changes now and then, from nothing to thousands of elements."""

import itertools
import json

from modelled.calls import read_of_whole
from modelled.model import is_number
from modelled.values import FAR

KINDS = ("string", "hash", "hash", "list", "list", "zset", "zset", "set", "json", "stream")
SMALL_SIZES = (0, 1, 3, 8, 20, 40, 70, 150)
LARGE_SIZES = (400, 700, 1400)
HUGE_SIZE = 4500
MOST_SHORT_EXPIRY_MS = 150


def expires_soon(words):
    return words[0] in ("PEXPIRE", "HPEXPIRE") or (words[0] == "SET" and "PX" in words[3:])


class Texts:
    """Makes values that name their writer, and differ from all others."""

    def __init__(self, writer, chance):
        self.writer, self.chance, self.serials = writer, chance, itertools.count(1)

    def next(self):
        padding = self.chance.randbytes(self.chance.choice((0, 4, 20, 20, 50, 90))).hex()
        return f"v{self.writer}.{next(self.serials)}.{padding}"


class Draw:
    """One command on a key of the group. Each kind has a method that returns its candidates."""

    def __init__(self, chance, texts, group, key):
        self.chance, self.texts, self.key = chance, texts, key
        self.value = group.state.get(key)
        self.kind = self.value.kind if self.value else chance.choice(KINDS)
        self.data = self.value.data if self.value else ()
        if self.value and self.kind == "json":
            self.data = self.data["m"]
        self.others = [other for other in group.awake_keys() if other != key]
        self.alike = [other for other in self.others
                      if other not in group.state or group.state[other].kind == self.kind][:1]
        if key not in group.sizes or chance.random() < 0.015:
            large = LARGE_SIZES + (HUGE_SIZE,) * (chance.random() < 0.2)
            group.sizes[key] = chance.choice(SMALL_SIZES + (() if group.mode.evicts else large))
        self.size = group.sizes[key]
        gap = self.size - len(self.data)
        self.grows = chance.random() < (0.85 if gap > 0 else 0.15)
        takes_many = self.grows == (gap > 0) and chance.random() < 0.5
        self.count = chance.randint(1, max(1, min(abs(gap), 300))) if takes_many else 1
        self.index = chance.randrange(len(self.data) or 1)
        self.reads = chance.random() < 0.33

    def command(self):
        dice = self.chance.random()
        if dice < 0.025:
            return self.chance.choice(self.ending_commands())
        if dice < 0.14:
            return self.chance.choice(self.key_commands())
        return self.chance.choice(getattr(self, self.kind + "_commands")())

    def old(self, count=1):
        """Names of present elements."""
        names = sorted(self.data) if self.kind == "set" else list(self.data)
        return self.chance.sample(names, min(count, len(names))) or ["none"]

    def name(self):
        return f"e{self.chance.randrange(3 * max(self.size, 3))}"

    def member(self):
        return self.name() if self.chance.random() < 0.5 else self.texts.next()

    def several(self, *makers):
        return [make() for _ in range(self.count) for make in makers]

    def soon(self):
        return self.chance.randint(1, MOST_SHORT_EXPIRY_MS)

    def far(self):
        return FAR + self.chance.randrange(10**6)

    def ending_commands(self):
        key = self.key
        commands = [("DEL", key), ("UNLINK", key), ("SET", key, self.texts.next()),
                    ("PEXPIRE", key, self.soon())]
        if self.others and self.value:
            other = self.chance.choice(self.others)
            commands += [("RENAME", key, other), ("COPY", key, other, "REPLACE")]
        return commands

    def key_commands(self):
        key = self.key
        return [("TYPE", key), ("EXISTS", key), ("PERSIST", key), ("PEXPIREAT", key, self.far()),
                *[("PEXPIRETIME", key), read_of_whole(self.kind, key)] * 2]

    def string_commands(self):
        key, chance = self.key, self.chance
        if self.reads:
            return [("GET", key), ("GET", key), ("STRLEN", key)]
        if is_number(self.data or "0") and chance.random() < 0.8:
            return [*[("INCRBY", key, chance.randint(-5, 99))] * 5,
                    ("SET", key, chance.randint(1, 999))]
        text = self.texts.next() * chance.choice((1, 1, 1, 30, 200))
        options = [(), ("KEEPTTL",), ("PXAT", self.far()), ("PX", self.soon()),
                   (chance.choice(("NX", "XX")),)]
        return [*(("SET", key, text, *option) for option in options),
                ("APPEND", key, text), ("APPEND", key, self.texts.next()), ("GETSET", key, 5),
                ("SETRANGE", key, self.index, self.texts.next()), ("GETDEL", key), ("DEL", key)]

    def hash_commands(self):
        key = self.key
        if self.reads:
            return [("HGET", key, *self.old()), ("HMGET", key, *self.old(3), self.name()),
                    ("HLEN", key), ("HPEXPIRETIME", key, "FIELDS", 1, *self.old())]
        if self.chance.random() < 0.08:
            field = ("FIELDS", 1, *self.old())
            return [*[("HPEXPIREAT", key, self.far(), *field)] * 3,
                    ("HPEXPIRE", key, self.soon(), *field)]
        if not self.grows:
            return [("HDEL", key, *self.old(self.count))]
        return [*[("HSET", key, *self.several(self.name, self.texts.next))] * 2,
                ("HINCRBY", key, "n" + self.name(), self.chance.randint(1, 9)),
                ("HINCRBY", key, "n", 1), ("HSETNX", key, self.name(), 7)]

    def list_commands(self):
        key, index = self.key, self.index
        if self.reads:
            return [("LLEN", key), ("LINDEX", key, index), ("LRANGE", key, index, index + 5),
                    ("LRANGE", key, -3, -1)]
        if not self.grows:
            return [("LPOP", key, self.count), ("RPOP", key, self.count),
                    ("LTRIM", key, self.count, -1), ("LREM", key, 0, *self.old()),
                    *(("LMOVE", key, other, "LEFT", "RIGHT") for other in self.alike)]
        push = (self.chance.choice(("RPUSH", "LPUSH")), key, *self.several(self.texts.next))
        return [*[push] * 3, ("LSET", key, index, self.texts.next()),
                ("LINSERT", key, "BEFORE", *self.old(), self.texts.next())]

    def set_commands(self):
        key = self.key
        if self.reads:
            return [("SCARD", key), ("SISMEMBER", key, *self.old())]
        if not self.grows:
            return [("SREM", key, *self.old(self.count)),
                    *(("SMOVE", key, other, *self.old()) for other in self.alike)]
        return [("SADD", key, *self.several(self.member))]

    def zset_commands(self):
        key, index = self.key, self.index
        if self.reads:
            return [("ZCARD", key), ("ZSCORE", key, *self.old()), ("ZRANK", key, *self.old()),
                    ("ZRANGE", key, index, index + 4, "WITHSCORES")]
        if not self.grows:
            return [("ZREM", key, *self.old(self.count)), ("ZPOPMIN", key, self.count),
                    ("ZREMRANGEBYRANK", key, index, index + self.count - 1)]
        add = ("ZADD", key, *self.several(lambda: self.chance.randrange(500), self.member))
        member = self.chance.choice((self.name(), *self.old()))
        return [add, add, ("ZINCRBY", key, self.chance.randint(1, 50), member)]

    def stream_commands(self):
        key = self.key
        if self.reads:
            return [("XLEN", key)]
        if not self.grows:
            return [("XDEL", key, *(self.old(self.count) if self.data else ["1-1"])),
                    ("XTRIM", key, "MAXLEN", max(0, len(self.data) - self.count))]
        text = self.texts.next() * self.chance.choice((1, 1, 10))
        return [("XADD", key, f"{next(self.texts.serials)}-1", "f", text)]

    def json_commands(self):
        key, chance, text = self.key, self.chance, self.texts.next
        if not self.value or chance.random() < 0.04:
            document = {"n": 1, "m": {self.name(): text() for _ in range(self.count)},
                        "a": [text() for _ in range(self.count // 3)]}
            return [("JSON.SET", key, "$", json.dumps(document))]
        old_member = "$.m." + self.old()[0]
        if self.reads:
            return [("JSON.GET", key, old_member), ("JSON.ARRLEN", key, "$.a")]
        if not self.grows:
            return [("JSON.DEL", key, old_member),
                    ("JSON.ARRPOP", key, "$.a", chance.choice((0, -1)))]
        member = chance.choice((text(), {"x": [1, text()]}))
        items = (json.dumps(text()) for _ in range(min(self.count, 40)))
        return [("JSON.SET", key, "$.m." + self.name(), json.dumps(member)),
                ("JSON.NUMINCRBY", key, "$.n", chance.randint(1, 9)),
                ("JSON.ARRAPPEND", key, "$.a", *items)]
