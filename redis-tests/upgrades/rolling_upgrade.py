#!/usr/bin/python3
"""Upgrades rings of the last release node by node, while clients count with every type.

    CARTWHEEL_LEVEL4=BINARY_OF_0.5.0 PYTHONPATH=redis-tests redis-tests/upgrades/rolling_upgrade.py

`make soak` builds the old binary, and runs this. Each ring also goes back before its level rises.
Each count must give every number exactly once, and mixed pipelines must keep their order."""

import collections
import pathlib
import subprocess
import tempfile
import threading
import time
import unittest
from typing import Any, Callable

import make_directories
import samples
from cluster import BINARY, PATIENT_SECONDS, ROOT, Cluster, Node, ReplyError, pairs, wait_until
from ctl import run_ctl
from foreseen_pipelines import ForeseenPipelines
from old_releases import LAST, ask, start_in_vain

CLIENTS = 8
EACH_PER_SECOND = 250
KEYS = 5  # of each kind, in each database
PIPELINE = 12
STEP_SECONDS = 2
LAST_COMMIT = "a98519c5"
HIGHEST_LEVEL = len(list(samples.FORMATS.glob("level*"))) - 1
APPEND_AND_COUNT = "redis.call('XADD', KEYS[1], '*', 'n', 1) return redis.call('XLEN', KEYS[1])"
ADD_AND_COUNT = "redis.call('SADD', KEYS[1], ARGV[1]) return redis.call('SCARD', KEYS[1])"

# For each kind of key: the command that adds one and returns the count, and the one that reads it.
COUNTS = {
    "string": ("INCR {key}", "GET {key}"),
    "appended": ("APPEND {key} x", "STRLEN {key}"),
    "hash": ("HINCRBY {key} field 1", "HGET {key} field"),
    "zset": ("ZINCRBY {key} 1 member", "ZSCORE {key} member"),
    "list": ("RPUSH {key} {unique}", "LLEN {key}"),
    "set": ("EVAL {add} 1 {key} {unique}", "SCARD {key}"),
    "stream": ("EVAL {append} 1 {key}", "XLEN {key}"),
}


def words(template: str, key: str, unique: str = "") -> list[str]:
    return [word.format(key=key, unique=unique, add=ADD_AND_COUNT, append=APPEND_AND_COUNT)
            for word in template.split()]


class Client(threading.Thread):
    """Counts through the node that the test chooses. Also checks that a GET finds its SET, and
    each reply of mixed pipelines on keys of its own."""

    def __init__(self, number: int, node: Node) -> None:
        super().__init__(daemon=True)
        self.number = number
        self.db = number % 2
        self.wanted = node
        self.uses: Node | None = None
        self.ends = False
        self.requests = 0
        self.turns = 0
        self.pipelines = ForeseenPipelines(number)
        self.counts: dict[tuple[int, str, str], list[int]] = collections.defaultdict(list)
        self.errors: list[str] = []

    def run(self) -> None:
        try:
            while not self.ends:
                self.use(self.wanted)
        except OSError as error:
            self.errors.append(repr(error))

    def use(self, node: Node) -> None:
        with node.connect() as connection:
            connection.call("SELECT", self.db)
            self.uses = node
            next_at = time.monotonic()
            while self.wanted is node and not self.ends:
                before = self.requests
                self.act(connection)
                next_at += (self.requests - before) / EACH_PER_SECOND
                time.sleep(max(0, next_at - time.monotonic()))

    def ask(self, connection: Any, *command: str) -> Any:
        self.requests += 1
        reply = connection.ask(*command)
        if isinstance(reply, ReplyError):
            self.errors.append(f"{command[0]}: {reply}")
        return reply

    def act(self, connection: Any) -> None:
        for kind, (adds, _) in COUNTS.items():
            key = f"load:{kind}:{self.turns % KEYS}"
            reply = self.ask(connection, *words(adds, key, f"{self.number}:{self.requests}"))
            if not isinstance(reply, ReplyError):
                self.counts[self.db, kind, key].append(int(reply))
        own, value = f"load:own:{self.number}", str(self.requests)
        self.ask(connection, "SET", own, value)
        if (found := self.ask(connection, "GET", own)) != value.encode():
            self.errors.append(f"GET {own} gave {found!r}, not {value}")
        self.send_pipeline(connection)
        self.turns += 1

    def send_pipeline(self, connection: Any) -> None:
        commands, expected = zip(*self.pipelines.take(PIPELINE))
        self.requests += len(commands)
        if (replies := tuple(connection.pipeline(commands))) != expected:
            self.errors.append(f"{commands} gave {replies}, not {expected}")


def resting_keys(node: Node) -> dict[str, Any]:
    """All that the load leaves alone."""
    with node.connect() as connection:
        def call(*command: Any) -> Any:
            """Hides the load's keys, because they may vanish before they are read."""
            reply = connection.call(*command)
            return [key for key in reply if b"load:" not in key] if command[0] == "KEYS" else reply
        found = samples.read_keys(call)
        found |= samples.read_level1(connection.call)
    return found


class RollingUpgrade(unittest.TestCase):
    maxDiff = None
    is_all_strict = False
    recipes: dict[str, pathlib.Path] = {}  # the file that comes with each binary

    def begin(self, *setup: str, ring: Cluster | None = None) -> None:
        """Starts a ring of the old release, sends it the commands `setup`, and starts its load."""
        self.ring = ring or Cluster(3)
        for node in self.ring.nodes:
            node.binary = LAST.binary
        self.enterContext(self.ring)
        self.write(make_directories.write_first, make_directories.write_level1)
        for command in setup:
            self.assertEqual(ask(self.ring.nodes[0], *command.split()), "OK")
        if setup:  # a database that becomes strict keeps one version of each key
            self.resting = resting_keys(self.ring.nodes[0])
        self.clients = [Client(i, self.ring.nodes[i % 3]) for i in range(CLIENTS)]
        self.addCleanup(self.end_load)
        self.began = time.monotonic()
        for client in self.clients:
            client.start()

    def end_load(self) -> None:
        for client in self.clients:
            client.ends = True
        for client in self.clients:
            client.join()

    def write(self, *writers: Callable[[samples.Call], None]) -> None:
        """Runs the writers in turn."""
        is_cache = "maxmemory_policy" in self.ring.nodes[0].options
        with self.ring.nodes[0].connect() as connection:
            def call(*command: Any) -> Any:
                """A cache refuses a sibling, and so does a strict database."""
                if (is_cache or self.is_all_strict) and command[0] == "DYN.PUT":
                    return connection.call("SET", command[1], command[3])
                return connection.call(*command)
            for writer in writers:
                writer(call)
        self.resting = resting_keys(self.ring.nodes[0])

    def check_resting_keys(self) -> None:
        for node in self.ring.nodes:
            self.assertEqual(resting_keys(node), self.resting)

    def spread_clients(self, nodes: list[Node]) -> None:
        for client in self.clients:
            client.wanted = nodes[client.number % len(nodes)]
        wait_until(lambda: all(client.uses is client.wanted or not client.is_alive()
                               for client in self.clients), "the clients have moved")

    def stop(self, node: Node) -> None:
        self.spread_clients([other for other in self.ring.nodes if other is not node])
        if node.options.get("engine") == "memory":
            run_ctl("-p", node.port, "wait", "--timeout", PATIENT_SECONDS)
        self.assertEqual(node.stop(), 0)

    def start(self, node: Node, binary: str) -> None:
        node.binary = binary
        if self.recipes:
            node.options["include"] = self.recipes[binary]
        node.start()
        self.ring.wait_ready()
        if node.options.get("engine") == "memory":
            wait_until(lambda: node.status("may-have-lost") == 0, "it has its keys again")
        self.spread_clients(self.ring.nodes)
        time.sleep(STEP_SECONDS)

    def restart(self, node: Node, binary: str) -> None:
        self.stop(node)
        self.start(node, binary)

    def check_held_back(self, by: Node, why: str) -> None:
        first = self.ring.nodes[0]
        level = first.status("level")
        self.assertIn(f"(127.0.0.1:{by.port}) {why}", str(ask(first, "DYN.UPGRADE")))
        self.assertEqual(first.status("level"), level)

    def check_releases(self, *levels: int) -> None:
        members = [pairs(member) for member in ask(self.ring.nodes[0], "DYN.NODES")]
        self.assertEqual({member["port"]: member["highest-level"] for member in members},
                         {node.port: level for node, level in zip(self.ring.nodes, levels)})

    def let_each_node_propose(self) -> None:
        for node, r in zip(self.ring.nodes, "232"):
            self.assertEqual(ask(node, "DYN.SETTINGS", "R", r), "OK")

    def raise_level(self, level: int) -> None:
        self.assertEqual(ask(self.ring.nodes[0], "DYN.UPGRADE"), "OK")
        self.assertEqual({node.status("level") for node in self.ring.nodes}, {level})
        time.sleep(STEP_SECONDS)

    def go_forth_and_back(self) -> None:
        """The old release must read what today's has written."""
        first, second, third = self.ring.nodes
        self.restart(first, BINARY)
        self.restart(second, BINARY)
        self.check_releases(HIGHEST_LEVEL, HIGHEST_LEVEL, LAST.level)
        self.check_held_back(third, f"runs Cartwheel {LAST.version}")
        self.let_each_node_propose()
        self.restart(third, BINARY)
        self.check_resting_keys()
        self.write(make_directories.change, make_directories.change_level1)
        self.stop(second)
        self.check_held_back(second, "does not answer")
        self.start(second, LAST.binary)
        self.check_held_back(second, f"runs Cartwheel {LAST.version}")
        self.restart(third, LAST.binary)
        self.restart(first, LAST.binary)
        self.check_resting_keys()

    def check_stays_out(self) -> None:
        third = self.ring.nodes[2]
        self.stop(third)
        start_in_vain(third, LAST)
        self.start(third, BINARY)
        joiner = self.ring.new_node()
        joiner.binary = LAST.binary
        joiner.start()
        self.addCleanup(joiner.kill)
        wait_until(lambda: LAST.is_kept_out in joiner.log(), "it says why")
        wait_until(lambda: "upgrade that node" in third.log(), "the ring says why")
        self.assertEqual(len(ask(third, "DYN.NODES")), 3)

    def check_counts(self) -> None:
        counts = collections.defaultdict(list)
        for client in self.clients:
            for name, numbers in client.counts.items():
                counts[name] += numbers
        self.assertEqual(len(counts), 2 * KEYS * len(COUNTS))
        for (db, kind, key), numbers in counts.items():
            self.assertEqual(sorted(numbers), list(range(1, len(numbers) + 1)), (db, key))
            for node in self.ring.nodes:
                with node.connect() as connection:
                    connection.call("SELECT", db)
                    count = connection.call(*words(COUNTS[kind][1], key))
                self.assertEqual(int(count), len(numbers), (db, key))

    def finish(self) -> None:
        self.end_load()
        seconds = time.monotonic() - self.began
        self.assertEqual([error for client in self.clients for error in client.errors], [])
        self.check_counts()
        self.check_resting_keys()
        self.assertEqual({node.status("states-refused") for node in self.ring.nodes}, {0})
        requests = sum(client.requests for client in self.clients)
        print(f"{requests} requests in {seconds:.0f} s, {requests / seconds:.0f} a second: "
              f"none refused, every count exact, {len(self.resting)} resting keys equal")

    def upgrade(self, ring: Cluster | None = None) -> None:
        self.begin(ring=ring)
        self.go_forth_and_back()
        for node in self.ring.nodes:
            self.restart(node, BINARY)
        self.raise_level(HIGHEST_LEVEL)
        self.check_stays_out()
        self.finish()

    def test_a_plain_ring(self) -> None:
        self.upgrade()

    def test_a_cache(self) -> None:
        """It has room for all keys, so it must keep them."""
        self.upgrade(Cluster(3, engine="memory", maxmemory="256mb", maxmemory_policy="allkeys-lru"))

    def upgrade_recipe(self, name: str, **own_lines: str) -> None:
        """As in a package, a new binary brings its own file of the recipe."""
        path = f"deploy/profiles/{name}.conf"
        old = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "recipe.conf")
        old.write_bytes(subprocess.check_output(["git", "show", f"{LAST_COMMIT}:{path}"], cwd=ROOT))
        self.recipes = {LAST.binary: old, BINARY: pathlib.Path(ROOT, path)}
        self.begin(ring=Cluster(3, include=old, **own_lines))
        for binary in (BINARY, LAST.binary, BINARY):
            for node in self.ring.nodes:
                self.restart(node, binary)
            self.check_resting_keys()
        self.raise_level(HIGHEST_LEVEL)
        run_ctl("-p", self.ring.nodes[0].port, "status")
        self.finish()

    def test_the_cache_recipe(self) -> None:
        self.upgrade_recipe("cache", engine="memory", maxmemory="256mb",
                            maxmemory_policy="allkeys-lru")

    def test_the_queue_recipe(self) -> None:
        self.is_all_strict = True
        self.upgrade_recipe("queue")

    def test_the_store_recipe(self) -> None:
        self.upgrade_recipe("store")

    def write_documents(self, writer: Callable[[samples.Call], None]) -> None:
        """Runs the writer in databases 0 and 1."""
        with self.ring.nodes[0].connect() as connection:
            for db in (0, 1):
                connection.call("SELECT", db)
                writer(connection.call)
        self.resting = resting_keys(self.ring.nodes[0])

    def check_indexes(self, node: Node) -> None:
        with node.connect() as connection:
            for db in (0, 1):
                connection.call("SELECT", db)
                self.assertEqual(connection.call("FT.SEARCH", "docs", "steel", "NOCONTENT"),
                                 [1, b"doc:1"])

    def restart_each(self, binary: str) -> None:
        for node in self.ring.nodes:
            self.restart(node, binary)
            self.assertEqual(resting_keys(node), self.resting)
            self.check_indexes(node)

    def mix(self, *setup: str, ring: Cluster | None = None) -> None:
        """Database 1 is strict."""
        self.begin(*setup, "DYN.STRICT 1 ON FORCE", ring=ring)
        self.write_documents(make_directories.write_documents)
        self.restart_each(BINARY)
        self.write_documents(make_directories.change_documents)
        self.restart_each(LAST.binary)
        self.restart_each(BINARY)
        self.raise_level(HIGHEST_LEVEL)
        self.finish()

    def test_a_strict_database(self) -> None:
        self.mix()

    def test_two_sites(self) -> None:
        ring = Cluster(6, site=list("ababab"), bootstrap=["yes"] + ["no"] * 5, together="0-1")
        self.mix("DYN.SITES HOME 0 b", "DYN.SITES HOME 1 a", ring=ring)


if __name__ == "__main__":
    unittest.main()
