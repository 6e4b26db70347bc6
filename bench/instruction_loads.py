"""The loads of bench/instructions: their data, their requests, and the reply that each must get.

Each load has its own keys, so its replies do not depend on the others. Only a load under a setting
shares the keys of the plain one."""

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
UNLOCK = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])"
UNLOCK_SHA = hashlib.sha1(UNLOCK.encode()).hexdigest()
FIELDS = [word for field in "abcde" for word in (field.encode(), VALUE)]  # of a small hash
USERS = 80  # of an application; each sends one request in a window


class Switch(NamedTuple):
    """The commands that turn a setting on or off."""
    each_node: tuple[Command, ...] = ()
    each_client: tuple[Command, ...] = ()


class Load(NamedTuple):
    name: str
    fill: list[Command]
    request: Callable[[int], Command]  # from its number, which counts up from 0
    reply: Callable[[int], object]
    clients: int = 50
    pipeline: int = 16
    warm_up: int = KEYS  # commands that are not counted
    window: int = 800  # commands that are counted together
    windows: int = 5  # of two, the cheaper one counts
    commands: int = 1  # that count as one request; each has its own number and reply
    deferred_ms: int = 0  # if set, only the work of that time after the requests counts
    is_spread: bool = False  # its clients ask all nodes
    before: Switch = Switch()
    after: Switch = Switch()


def key(prefix: str, number: int, among: int = KEYS) -> str:
    """Visits all keys in turn, but not in their order."""
    return f"{prefix}:{number * 7919 % among:012}"


def element(number: int) -> str:
    return key("element", number, ELEMENTS)


def large(command: str, name: str, words: Callable[[int], Command]) -> list[Command]:
    return [(command, TAG + name, *(word for i in range(first, first + 500) for word in words(i)))
            for first in range(0, ELEMENTS, 500)]


def small_hashes(prefix: str) -> list[Command]:
    return [("HSET", key(prefix, i), *FIELDS) for i in range(KEYS)]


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

# These can run again with the same replies, and then store no further key.
REPEATABLE = [load for load in LOADS if load.name in ("GET", "SET", "HSET")]
SETTINGS = {
    "events": (Switch(each_node=(("CONFIG", "SET", "notify-keyspace-events", "Ex"),)),
               Switch(each_node=(("CONFIG", "SET", "notify-keyspace-events", ""),))),
    "user": (Switch(each_client=(("AUTH", "app", "secret"),)),
             Switch(each_client=(("AUTH", "default", "any"),))),
    # This comes last, because a node follows changes for a while after the last tracking client.
    "tracking": (Switch(each_client=(("HELLO", 3), ("CLIENT", "TRACKING", "ON", "OPTIN"))),
                 Switch(each_client=(("CLIENT", "TRACKING", "OFF"), ("HELLO", 2)))),
}
ADD_USER = ("ACL", "SETUSER", "app", "on", ">secret", "~get:*", "~set:*", f"~{TAG}*", "+@all",
            "-@dangerous")
UNDER_SETTINGS = [
    load._replace(name=f"{load.name}-{setting}", fill=[ADD_USER] if setting == "user" else [],
                  warm_up=0, windows=2, before=before, after=after)
    for setting, (before, after) in SETTINGS.items() for load in REPEATABLE]

Exchanges = list[tuple[Command, object]]  # the commands of a request, each with its reply


def session(number: int) -> Exchanges:
    name = key("session", number, USERS)
    return [(("HGETALL", name), FIELDS) if number % 10 else (("HSET", name, "c", number), 0),
            (("EXPIRE", name, 3600 + number // USERS), 1)]


def transaction(number: int) -> Exchanges:
    name, visit = key("rate", number, USERS), number // USERS
    return [(("MULTI",), "OK"), (("INCR", name), "QUEUED"),
            (("EXPIRE", name, 3600 + visit), "QUEUED"), (("EXEC",), [visit + 1, 1])]


def take_lock(number: int) -> Command:
    return "SET", f"lock:{number:012}", VALUE, "NX", "PX", 600_000


def lock(number: int) -> Exchanges:
    """Takes a new lock, and releases one of the window before."""
    return [(take_lock(number + USERS), "OK"),
            (("EVALSHA", UNLOCK_SHA, 1, take_lock(number)[1], VALUE), 1)]


def application(name: str, fill: list[Command], request: Callable[[int], Exchanges],
                turns: int = 1) -> Load:
    """Fewer clients, because such a request takes callgrind several times as long."""
    size = len(request(0))
    return Load(name, fill, lambda i: request(i // size)[i % size][0],
                lambda i: request(i // size)[i % size][1], clients=USERS // 16, pipeline=16 * size,
                warm_up=USERS * size, window=USERS * size * turns, windows=2, commands=size)


APPLICATIONS = [
    application("sessions", [("HSET", key("session", i, USERS), *FIELDS) for i in range(USERS)],
                session),
    application("transaction", [], transaction),
    # A window must hold whole cycles of Lua's collector, or their phase decides the count.
    application("lock", [("SCRIPT", "LOAD", UNLOCK), *map(take_lock, range(USERS))], lock, 16),
]
HOT_KEYS = 400


def hot(prefix: str, number: int) -> str:
    """The key of rank n comes about 1/n times as often as the first."""
    return key(prefix, int(HOT_KEYS ** (number * .6180339887 % 1)), HOT_KEYS)


def cached(number: int) -> tuple[Command, object]:
    name = hot("page", number)
    if number * 13 % 100 < 13:
        return ("SET", name, 50 * VALUE, "EX", 3600), "OK"
    return ("GET", name), 50 * VALUE


def several(number: int) -> tuple[Command, object]:
    if number % 5 % 2:
        return ("SETEX", hot("row", number), 36000, 20 * VALUE), "OK"
    return ("MGET", *(hot("row", 10 * number + i) for i in range(10))), [20 * VALUE] * 10


def visit(number: int) -> tuple[Command, object]:
    name, dice = hot("visitor", number), number * 37 % 100
    if dice < 7:
        return ("HSET", name, "c", VALUE), 0
    return (("EXPIRE", name, 3600 + number), 1) if dice < 30 else (("HGETALL", name), FIELDS)


def spread(name: str, fill: Callable[[int], Command],
           request: Callable[[int], tuple[Command, object]]) -> Load:
    """A load of bench/run_workloads. Its reads meet the writes of other nodes' clients."""
    return Load(f"spread-{name}", [fill(i) for i in range(HOT_KEYS)], lambda i: request(i)[0],
                lambda i: request(i)[1], clients=12, warm_up=768, window=384, windows=2,
                is_spread=True)


SPREAD = [spread("cache", lambda i: ("SET", key("page", i, HOT_KEYS), 50 * VALUE), cached),
          spread("mget", lambda i: ("SET", key("row", i, HOT_KEYS), 20 * VALUE), several),
          spread("sessions", lambda i: ("HSET", key("visitor", i, HOT_KEYS), *FIELDS), visit)]
# Its keys expire, become tombstones, and are reaped. The memory engine has no threads whose speed
# could change the count.
SHORT_LIFE = Load("short-life", [], lambda i: ("SET", f"brief:{i:012}", VALUE, "PX", 500),
                  lambda i: "OK", warm_up=0, windows=2, deferred_ms=6000)


class Shape(NamedTuple):
    nodes: int
    # A phase stores its data after the earlier ones are counted, so it cannot change their counts.
    phases: list[list[Load]]
    flags: tuple[str, ...] = ()


RINGS = {"one": Shape(1, [LOADS, APPLICATIONS, UNDER_SETTINGS]),
         "three": Shape(3, [LOADS, APPLICATIONS, UNDER_SETTINGS, SPREAD]),
         "strict": Shape(3, [[load for load in LOADS if load.name in ("GET", "INCR")],
                             APPLICATIONS], ("--redis-mode", "standalone", "--strict", "0")),
         "expiring": Shape(3, [[EXPIRE]]),
         "cache": Shape(3, [[load._replace(windows=2) for load in REPEATABLE], [SHORT_LIFE],
                            SPREAD],
                        ("--engine", "memory", "--maxmemory", "1gb",
                         "--maxmemory-policy", "allkeys-lru", "--tombstone-min-age", "2"))}
NAMES = [f"{ring}/{load.name}" for ring, shape in RINGS.items()
         for phase in shape.phases for load in phase]
