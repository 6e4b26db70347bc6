"""Runs `cartwheelctl backup --follow` and `export --follow` in the background."""

import contextlib
import pathlib
import random
import re
import shutil
import signal
import tempfile
import time

from cluster import Cluster, RedisServer, pairs, wait_until
from ctl import run_ctl
from followers import Tool, WithFollowers
from source_writes import FAR, SHORT_MS, Writer, contents, differences

LARGE = 3000


class WithChanges(WithFollowers):
    def ring(self, count=1, **options):
        return self.enterContext(Cluster(count, redis_mode="standalone", **options))

    def scratch(self):
        return pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, node, *words, until):
        tool = self.enterContext(contextlib.closing(Tool("-p", node.port, *words)))
        wait_until(lambda: re.search(until, tool.said()), tool.said)
        return tool

    def back_up(self, node, folder, *flags):
        return self.start(node, "backup", "--follow", folder, *flags, until="follows|Going on")

    def await_step(self, node):
        """Returns a time at which the follower has all writes so far."""
        now = time.time()

        def has_one():
            asked = time.time()
            with node.connect() as client:
                lags_ms = pairs(client.call("DYN.HEALTH"))["followers"][1::2]
            # A step gets its time a moment after its cut.
            return lags_ms and asked - min(lags_ms) / 1000 > now + 0.2
        wait_until(has_one, "a step comes")
        return time.time()

    def restored(self, node, folder, *flags):
        with node.connect() as client:
            client.call("FLUSHALL")
        run_ctl("-p", node.port, "restore", folder, *flags)
        return contents(node)

    def redis_on(self, folder, program):
        """Redis writes to its folder, so it gets a copy."""
        home = self.scratch()
        shutil.copytree(folder, home / "appendonlydir")
        server = self.enterContext(RedisServer("--appendonly", "yes", "--dir", home,
                                               program=program))
        with server.connect() as client:
            wait_until(lambda: client.ask("PING") == "PONG", "Redis has loaded the folder")
        return server

    def assert_equal_keys(self, one, other):
        for kind, _, value in (*one.values(), *other.values()):
            # In Redis's form, an entry that XNACK has released has a consumer without a name.
            for _, summary in value[1] if kind == "stream" else ():
                summary[3] = [row for row in summary[3] or () if row[0]]
        self.assertEqual(differences(one, other), [])
        self.assertTrue(one)

    @contextlib.contextmanager
    def writes(self, node, seed=1):
        """Afterwards its short-lived keys and fields have expired."""
        with Writer(node, seed):
            yield
        time.sleep(SHORT_MS / 1000)

    def kill(self, tool):
        tool.end(signal.SIGKILL)


def fill_large_keys(client, count=LARGE):
    for first in range(0, count, 1000):
        numbers = range(first, min(first + 1000, count))
        client.pipeline([
            ("HSET", "big:hash", *(word for n in numbers for word in (f"f{n}", n))),
            ("SADD", "big:set", *(f"m{n}" for n in numbers)),
            ("ZADD", "big:sorted", *(word for n in numbers for word in (n / 3, f"m{n}"))),
            ("RPUSH", "big:list", *(f"e{n % 50}" for n in numbers)),
            *(("XADD", "big:stream", "*", "n", n) for n in numbers)])
    client.pipeline([("XGROUP", "CREATE", "big:stream", "g0", 0),
                     ("SET", "big:string", "s" * 40 * count), ("APPEND", "big:string", "!")])


def edit_large_keys(client, chance: random.Random, rounds):
    """Every kind of edit, in a mix that differs with each call."""
    def some():
        return chance.randrange(LARGE + 200)

    def pending():
        found = client.ask("XPENDING", "big:stream", group, "-", "+", 20)
        return chance.choice(found)[0] if isinstance(found, list) and found else "1-1"

    def an_entry():
        return chance.choice(client.call("XRANGE", "big:stream", "-", "+", "COUNT", 200))[0]

    for _ in range(rounds):
        group, consumer = f"g{chance.randrange(2)}", f"c{chance.randrange(3)}"
        key = "big:" + chance.choice(["hash", "set", "sorted", "list", "stream", "string"])
        client.ask(*chance.choice([
            lambda: ("HSET", "big:hash", f"f{some()}", some()),
            lambda: ("HINCRBY", "big:hash", f"f{some()}", 5),
            lambda: ("HDEL", "big:hash", f"f{some()}"),
            lambda: ("HPEXPIREAT", "big:hash", FAR + some(), "FIELDS", 1, f"f{some() % 20}"),
            lambda: ("HPERSIST", "big:hash", "FIELDS", 1, f"f{some() % 20}"),
            lambda: ("SADD", "big:set", f"m{some()}"), lambda: ("SPOP", "big:set"),
            lambda: ("ZINCRBY", "big:sorted", 0.1, f"m{some()}"),
            lambda: ("ZADD", "big:sorted", "-inf", f"m{some()}"),
            lambda: ("ZPOPMAX", "big:sorted"),
            lambda: ("LPUSH", "big:list", some()), lambda: ("RPUSH", "big:list", some()),
            lambda: ("LPOP", "big:list"), lambda: ("RPOP", "big:list", 2),
            lambda: ("LSET", "big:list", some(), some()),
            lambda: ("LREM", "big:list", chance.choice([1, -2]), f"e{some() % 50}"),
            lambda: ("LINSERT", "big:list", "BEFORE", f"e{some() % 50}", some()),
            lambda: ("XADD", "big:stream", "*", "a", some(), "b", ""),
            lambda: ("XTRIM", "big:stream", "MAXLEN", LARGE - chance.randrange(20)),
            lambda: ("XDEL", "big:stream", an_entry()),
            lambda: ("XREADGROUP", "GROUP", group, consumer, "COUNT", 3,
                     "STREAMS", "big:stream", ">"),
            lambda: ("XACK", "big:stream", group, pending()),
            lambda: ("XCLAIM", "big:stream", group, consumer, 0, pending()),
            lambda: ("XGROUP", "DELCONSUMER", "big:stream", "g1", consumer),
            lambda: chance.choice([("XGROUP", "CREATE", "big:stream", "g1", "$"),
                                   ("XGROUP", "DESTROY", "big:stream", "g1")]),
            lambda: ("SETRANGE", "big:string", 40 * some(), "x" * chance.randrange(1500)),
            lambda: ("SETBIT", "big:string", 340 * some(), 0),
            lambda: chance.choice([("PEXPIREAT", key, FAR + some()), ("PERSIST", key)]),
        ])())
