"""Mixed writes for a source, and a way to read a whole server without cartwheelctl."""

import os
import random
import threading

from cluster import RedisServer, pairs

# The programs of later servers, separated by colons.
LATER_SERVERS = [path for path in os.environ.get("LATER_SERVERS", "").split(":") if path]
FAR = 4102444800000  # the year 2100
LIBRARY = "#!lua name=moved\nredis.register_function('answer', function() return 42 end)"
SCRIPT = "redis.call('INCR', KEYS[1]) return redis.call('RPUSH', KEYS[2], ARGV[1])"
SOURCE_OPTIONS = ("--repl-diskless-sync-delay", "0", "--repl-backlog-size", "64mb",
                  "--enable-debug-command", "local")
SHORT_MS = 300  # no deadline that passes during a test is longer


def source_server(*options, program="redis-server"):
    return RedisServer(*SOURCE_OPTIONS, *options, program=program)


def later_writes(number, text, word):
    """Of Redis 8.8 and Valkey 9.1. A source refuses those that it lacks."""
    jobs = [3 * number + i for i in (1, 2, 3)]
    return [
        [("SET", text, number, "IFNE", word), ("SET", text, word, "IFDNE", "0" * 16, "KEEPTTL"),
         ("BITOP", "ONE", "one", text, "text:0"), ("DELEX", text, "IFEQ", "w1"),
         ("DELEX", "text:1"), ("HSETEX", word, "NX", "FIELDS", 1, number, 1),
         ("ZUNIONSTORE", "counted", 2, "sorted:0", "sorted:1", "AGGREGATE", "COUNT"),
         ("INCREX", "limit", "BYINT", 3, "UBOUND", 500, "SATURATE", "EX", 9999, "ENX"),
         ("INCREX", "limit:float", "BYFLOAT", 0.25, "PERSIST")],
        [("XGROUP", "CREATE", "jobs", "group", 0, "MKSTREAM"),
         *[("XADD", "jobs", "ACKED", "MAXLEN", "~", 5, "LIMIT", 500, job, "n", 1) for job in jobs],
         ("XREADGROUP", "GROUP", "group", word, "CLAIM", 50, "STREAMS", "jobs", ">"),
         ("XACKDEL", "jobs", "group", "ACKED", "IDS", 1, jobs[0]),
         ("XDELEX", "jobs", "DELREF", "IDS", 1, jobs[1]),
         ("XNACK", "jobs", "group", "SILENT", "IDS", 1, jobs[2]),
         ("XTRIM", "jobs", "DELREF", "MAXLEN", 9)],
    ]


def some_writes(chance, number, has_field_expiry):
    """A few commands. If one with an increment or a push runs twice or never, that stays."""
    def key(kind):
        return "%s:%d" % (kind, chance.randrange(12))
    text, word = key("text"), "w%d" % chance.randrange(30)
    fresh = "fresh:%d" % number
    one, other, hashed = key("list"), key("list"), key("hash")
    choices = [
        [("INCR", key("count"))],
        [("INCRBYFLOAT", key("float"), 0.25)],
        [("RPUSH", key("log"), number)],
        [("LPUSH", one, number, word), ("LMOVE", one, other, "RIGHT", "LEFT"), ("RPOP", other)],
        [("SADD", key("set"), word, number), ("SPOP", key("set")),
         ("SMOVE", key("set"), key("set"), word)],
        [("HINCRBY", hashed, word, 1), ("HINCRBYFLOAT", hashed, "f", 0.5)],
        [("ZINCRBY", key("sorted"), 1, word), ("ZUNIONSTORE", "union", 2, "sorted:0", "sorted:1")],
        [("APPEND", key("grown"), word), ("SETBIT", "bits", chance.randrange(99999), 1)],
        [("PFADD", "unique", number)],
        [("XADD", "stream", "MAXLEN", "~", 200, "LIMIT", 100, "*", "n", number),
         ("XREADGROUP", "GROUP", "group", "reader", "COUNT", 1, "STREAMS", "stream", ">")],
        [("EVAL", SCRIPT, 2, key("count"), key("log"), number)],
        [("MULTI",), ("DECRBY", key("count"), 3), ("INCRBY", key("count"), 3), ("EXEC",)],
        [("MSET", text, number, key("text"), word), ("RENAME", text, key("renamed"))],
        [("DEL", text, key("renamed")), ("COPY", key("count"), key("copy"), "DB", 3, "REPLACE")],
        [("SET", "short:%d" % number, 1, "PX", chance.randrange(1, SHORT_MS))],
        # These outlive their first deadlines only through the second command.
        [("SET", fresh, 1, "PX", SHORT_MS),
         ("PEXPIREAT", fresh, chance.choice((1, 5)) * FAR, "GT")],
        [("PSETEX", fresh, SHORT_MS, 1), ("PERSIST", fresh)],
    ]
    if has_field_expiry:
        choices.append([("HSET", hashed, number, 1, "short", 1),
                        ("HPEXPIRE", hashed, SHORT_MS, "FIELDS", 2, number, "short"),
                        ("HPEXPIREAT", hashed, FAR, "FIELDS", 1, number)])
        choices.append([("HSETEX", fresh, "FIELDS", 1, "PX", 1, "PX", SHORT_MS),
                        ("HPERSIST", fresh, "FIELDS", 1, "PX")])
        choices += later_writes(number, text, word)
    return [("SELECT", chance.choice((0, 0, 1))), *chance.choice(choices)]


class Writer:
    """Writes to a server, from a thread, for as long as the block lasts."""

    def __init__(self, server, seed=1):
        self.client = server.connect()
        self.chance = random.Random(seed)
        self.count = 0
        self.stop = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.has_field_expiry = self.client.call("COMMAND", "INFO", "hpexpire") != [None]
        for db in (0, 1):
            self.client.pipeline([("SELECT", db),
                                  ("XGROUP", "CREATE", "stream", "group", 0, "MKSTREAM")])

    def write(self, rounds):
        commands = []
        for number in range(self.count, self.count + rounds):
            commands += some_writes(self.chance, number, self.has_field_expiry)
        self.client.pipeline(commands)
        self.count += rounds

    def run(self):
        while not self.stop.wait(0.01):
            self.write(5)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *unused):
        self.stop.set()
        self.thread.join()
        self.client.close()


def value_of(client, key, kind):
    if kind == "string":
        text = client.call("GET", key)
        return client.call("PFCOUNT", key) if text and text.startswith(b"HYLL") else text
    if kind == "hash":
        fields = sorted(pairs(client.call("HGETALL", key)).items())
        names = [name for name, _ in fields]
        times = client.ask("HPEXPIRETIME", key, "FIELDS", len(names), *names)
        return fields, times if isinstance(times, list) else [-1] * len(names)
    if kind == "stream":
        groups = [group[1] for group in client.call("XINFO", "GROUPS", key)]
        return (client.call("XRANGE", key, "-", "+"),
                [(group, client.call("XPENDING", key, group)) for group in groups])
    if kind == "set":
        return sorted(client.call("SMEMBERS", key))
    if kind == "zset":
        flat = client.call("ZRANGE", key, 0, -1, "WITHSCORES")
        return list(zip(flat[::2], map(float, flat[1::2])))
    return client.ask("LRANGE", key, 0, -1)


def contents(server):
    """{(db, key): (type, expiry, value)} of a node or a redis-server."""
    found = {}
    with server.connect() as client:
        for db in range(16):
            client.call("SELECT", db)
            keys = client.call("KEYS", "*")
            kinds = client.pipeline([("TYPE", key) for key in keys])
            times = client.pipeline([("PEXPIRETIME", key) for key in keys])
            for key, kind, time in zip(keys, kinds, times):
                if kind != "none":
                    found[db, key] = (kind, time, value_of(client, key, kind))
    return found


def differences(one, other):
    """The first few keys in which two results of `contents` differ."""
    return [(key, str(one.get(key))[-200:], str(other.get(key))[-200:])
            for key in sorted({*one, *other}) if one.get(key) != other.get(key)][:3]
