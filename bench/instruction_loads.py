"""The loads of bench/instructions: their data, their requests, and the reply that each must get.

Each load has its own keys, so its replies do not depend on the others."""

import hashlib
from collections.abc import Callable
from typing import NamedTuple

Command = tuple[object, ...]

KEYS = 1600
ELEMENTS = 10_000
VALUE = b"sixteen bytes it"
# The tag of all large collections. Clients ask a node that is not their home.
TAG = "{large}"
SCRIPT = "return redis.call('INCR', KEYS[1])"
SCRIPT_SHA = hashlib.sha1(SCRIPT.encode()).hexdigest()


class Load(NamedTuple):
    name: str
    fill: list[Command]
    request: Callable[[int], Command]  # from its number, which counts up from 0
    reply: Callable[[int], object]
    clients: int = 50
    pipeline: int = 16
    warm_up: int = KEYS  # requests that are not counted
    window: int = 800  # requests that are counted together


def key(prefix: str, number: int, among: int = KEYS) -> str:
    """Visits all keys in turn, but not in their order."""
    return f"{prefix}:{number * 7919 % among:012}"


def element(number: int) -> str:
    return key("element", number, ELEMENTS)


def large(command: str, name: str, words: Callable[[int], Command]) -> list[Command]:
    return [(command, TAG + name, *(word for i in range(first, first + 500) for word in words(i)))
            for first in range(0, ELEMENTS, 500)]


def small_hashes(prefix: str) -> list[Command]:
    fields = [word for field in "abcde" for word in (field, VALUE)]
    return [("HSET", key(prefix, i), *fields) for i in range(KEYS)]


def unpipelined(name: str, request: Callable[[str], Command], reply: Callable[[int], object],
                prefix: str) -> Load:
    """One client, so each request pays for whole turns. Each window visits each key once."""
    return Load(name, [], lambda i: request(key(prefix, i, 150)), lambda i: reply(i // 150),
                clients=1, pipeline=1, warm_up=150, window=150)


LOADS = [
    Load("SET", [], lambda i: ("SET", key("set", i), VALUE), lambda i: "OK"),
    Load("GET", [("SET", key("get", i), VALUE) for i in range(KEYS)],
         lambda i: ("GET", key("get", i)), lambda i: VALUE),
    Load("INCR", [], lambda i: ("INCR", key("counter", i)), lambda i: i // KEYS + 1),
    Load("LPUSH", large("RPUSH", "pushed", lambda i: (VALUE,)),
         lambda i: ("LPUSH", TAG + "pushed", VALUE), lambda i: ELEMENTS + i + 1, warm_up=800),
    Load("LPOP", large("RPUSH", "popped", lambda i: (VALUE,)),
         lambda i: ("LPOP", TAG + "popped"), lambda i: VALUE, warm_up=800),
    Load("SADD", large("SADD", "set", lambda i: (element(i),)),
         lambda i: ("SADD", TAG + "set", element(i)), lambda i: 0, warm_up=800),
    Load("HSET", large("HSET", "hash", lambda i: (element(i), VALUE)),
         lambda i: ("HSET", TAG + "hash", element(i), VALUE), lambda i: 0, warm_up=800),
    Load("ZADD", large("ZADD", "zset", lambda i: (i, element(i))),
         lambda i: ("ZADD", TAG + "zset", (i * 4999 + 1) % ELEMENTS, element(i)), lambda i: 0,
         warm_up=800),
    Load("HSET-small", small_hashes("written"),
         lambda i: ("HSET", key("written", i), "c", f"{i:016}"), lambda i: 0, warm_up=800),
    Load("HGET-small", small_hashes("read"), lambda i: ("HGET", key("read", i), "c"),
         lambda i: VALUE),
    Load("EVALSHA", [("SCRIPT", "LOAD", SCRIPT)],
         lambda i: ("EVALSHA", SCRIPT_SHA, 1, key("scripted", i)), lambda i: i // KEYS + 1),
    unpipelined("SET-unpipelined", lambda name: ("SET", name, VALUE), lambda visit: "OK", "lone"),
    unpipelined("INCR-unpipelined", lambda name: ("INCR", name), lambda visit: visit + 1, "tally"),
]
# It has its own ring, because keys that expire make the other loads' writes dearer.
EXPIRE = Load("EXPIRE", [("SET", key("session", i), VALUE) for i in range(KEYS)],
              lambda i: ("EXPIRE", key("session", i), 3600 + i // KEYS), lambda i: 1)


class Shape(NamedTuple):
    nodes: int
    loads: list[Load]
    flags: tuple[str, ...] = ()


RINGS = {"one": Shape(1, LOADS), "three": Shape(3, LOADS),
         "strict": Shape(3, [load for load in LOADS if load.name in ("GET", "INCR")],
                         ("--redis-mode", "standalone", "--strict", "0")),
         "expiring": Shape(3, [EXPIRE])}
NAMES = [f"{ring}/{load.name}" for ring, shape in RINGS.items() for load in shape.loads]
