#!/usr/bin/python3
"""Upgrades rings of the earlier releases node by node, while clients count with every type.

    CARTWHEEL_LEVEL0=BINARY_OF_0.1.0 CARTWHEEL_LEVEL1=BINARY_OF_0.2.0 \\
        CARTWHEEL_LEVEL2=BINARY_OF_0.3.0 CARTWHEEL_LEVEL3=BINARY_OF_0.4.0 \\
        CARTWHEEL_LEVEL4=BINARY_OF_0.5.0 \\
        PYTHONPATH=redis-tests redis-tests/upgrades/rolling_upgrade.py

`make soak` builds the old binaries, and runs this. Each ring also goes back before its level rises.
Each count must give every number exactly once, and mixed pipelines must keep their order. Another
ring shows that its bus moves to TLS, link by link."""

import collections
import os
import threading
import time
import unittest
from typing import Any, Callable

import make_directories
import samples
from cluster import (BINARY, PATIENT_SECONDS, Cluster, Node, ReplyError, free_ports, pairs,
                     wait_until)
from ctl import run_ctl
from foreseen_pipelines import ForeseenPipelines
from old_releases import LEVEL0, LEVEL1, LEVEL2, LEVEL3, LEVEL4, Release, ask, start_in_vain
from relay import Relay

CLIENTS = 8
EACH_PER_SECOND = 250
KEYS = 5  # of each kind, in each database
PIPELINE = 12
STEP_SECONDS = 2
HIGHEST_LEVEL = len(list(samples.FORMATS.glob("level*"))) - 1
TLS_HANDSHAKE = b"\x16\x03"  # the first bytes of a dialler that speaks TLS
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


def resting_keys(node: Node, level: int) -> dict[str, Any]:
    """All that the load leaves alone, in a ring that began at `level`."""
    with node.connect() as connection:
        def call(*command: Any) -> Any:
            """Hides the load's keys, because they may vanish before they are read."""
            reply = connection.call(*command)
            return [key for key in reply if b"load:" not in key] if command[0] == "KEYS" else reply
        found = samples.read_keys(call)
        if level > 0:
            found |= samples.read_level1(connection.call)
    return found


class RollingUpgrade(unittest.TestCase):
    maxDiff = None

    def begin(self, old: Release, *setup: str, ring: Cluster | None = None) -> None:
        """Starts a ring of the old release, sends it the commands `setup`, and starts its load."""
        self.old = old
        self.ring = ring or Cluster(3)
        for node in self.ring.nodes:
            node.binary = old.binary
        self.enterContext(self.ring)
        self.write(make_directories.write_first, make_directories.write_level1)
        for command in setup:
            self.assertEqual(ask(self.ring.nodes[0], *command.split()), "OK")
        if setup:  # a database that becomes strict keeps one version of each key
            self.resting = resting_keys(self.ring.nodes[0], old.level)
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
        """Takes a writer for each level, and runs those that the old release can."""
        with self.ring.nodes[0].connect() as connection:
            for writer in writers[:self.old.level + 1]:
                writer(connection.call)
        self.resting = resting_keys(self.ring.nodes[0], self.old.level)

    def check_resting_keys(self) -> None:
        for node in self.ring.nodes:
            self.assertEqual(resting_keys(node, self.old.level), self.resting)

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
        self.check_releases(HIGHEST_LEVEL, HIGHEST_LEVEL, self.old.level)
        self.check_held_back(third, f"runs Cartwheel {self.old.version}")
        self.let_each_node_propose()
        self.restart(third, BINARY)
        self.check_resting_keys()
        self.write(make_directories.change, make_directories.change_level1)
        self.stop(second)
        self.check_held_back(second, "does not answer")
        self.start(second, self.old.binary)
        self.check_held_back(second, f"runs Cartwheel {self.old.version}")
        self.restart(third, self.old.binary)
        self.restart(first, self.old.binary)
        self.check_resting_keys()

    def check_stays_out(self, old: Release) -> None:
        third = self.ring.nodes[2]
        self.stop(third)
        start_in_vain(third, old)
        self.start(third, BINARY)
        joiner = self.ring.new_node()
        joiner.binary = old.binary
        joiner.start()
        self.addCleanup(joiner.kill)
        wait_until(lambda: old.is_kept_out in joiner.log(), "it says why")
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

    def upgrade_from(self, old: Release, ring: Cluster | None = None) -> None:
        self.begin(old, ring=ring)
        self.go_forth_and_back()
        for node in self.ring.nodes:
            self.restart(node, BINARY)
        self.raise_level(HIGHEST_LEVEL)
        self.check_stays_out(old)
        self.finish()

    def test_from_level_0(self) -> None:
        self.upgrade_from(LEVEL0)

    def test_from_level_1(self) -> None:
        self.upgrade_from(LEVEL1)

    def test_from_level_2(self) -> None:
        self.upgrade_from(LEVEL2)

    def test_from_level_3(self) -> None:
        self.upgrade_from(LEVEL3)

    def test_a_cache_from_level_3(self) -> None:
        """It has room for all keys, so it must keep them."""
        self.upgrade_from(LEVEL3, Cluster(3, engine="memory", maxmemory="256mb",
                                          maxmemory_policy="allkeys-lru"))

    def write_documents(self, writer: Callable[[samples.Call], None]) -> None:
        """Runs the writer in databases 0 and 1, if the old release knows JSON."""
        if self.old.level < 3:
            return
        with self.ring.nodes[0].connect() as connection:
            for db in (0, 1):
                connection.call("SELECT", db)
                writer(connection.call)
        self.resting = resting_keys(self.ring.nodes[0], self.old.level)

    def check_indexes(self, node: Node) -> None:
        if self.old.level < 3:
            return
        with node.connect() as connection:
            for db in (0, 1):
                connection.call("SELECT", db)
                self.assertEqual(connection.call("FT.SEARCH", "docs", "steel", "NOCONTENT"),
                                 [1, b"doc:1"])

    def restart_each(self, binary: str) -> None:
        for node in self.ring.nodes:
            self.restart(node, binary)
            self.assertEqual(resting_keys(node, self.old.level), self.resting)
            self.check_indexes(node)

    def mix_with(self, old: Release, *setup: str, ring: Cluster | None = None) -> None:
        """Database 1 is strict."""
        self.begin(old, *setup, "DYN.STRICT 1 ON FORCE", ring=ring)
        self.write_documents(make_directories.write_documents)
        self.restart_each(BINARY)
        self.write_documents(make_directories.change_documents)
        self.restart_each(old.binary)
        self.restart_each(BINARY)
        self.raise_level(HIGHEST_LEVEL)
        self.finish()

    def mix_in_two_sites_with(self, old: Release) -> None:
        ring = Cluster(6, site=list("ababab"), bootstrap=["yes"] + ["no"] * 5, together="0-1")
        self.mix_with(old, "DYN.SITES HOME 0 b", "DYN.SITES HOME 1 a", ring=ring)

    def test_from_level_2_and_back_with_a_strict_database(self) -> None:
        self.mix_with(LEVEL2)

    def test_from_level_2_and_back_in_two_sites(self) -> None:
        self.mix_in_two_sites_with(LEVEL2)

    def test_from_level_3_and_back_with_a_strict_database(self) -> None:
        self.mix_with(LEVEL3)

    def test_from_level_3_and_back_in_two_sites(self) -> None:
        self.mix_in_two_sites_with(LEVEL3)

    def test_from_level_4_and_back_with_a_strict_database(self) -> None:
        self.mix_with(LEVEL4)

    def test_from_level_4_and_back_in_two_sites(self) -> None:
        self.mix_in_two_sites_with(LEVEL4)

    def test_three_releases_serve_together_and_rise_as_far_as_the_oldest_can(self) -> None:
        self.begin(LEVEL0)
        first, second, third = self.ring.nodes
        self.restart(first, BINARY)
        self.restart(second, LEVEL1.binary)
        self.check_releases(HIGHEST_LEVEL, 1, 0)
        self.check_held_back(third, f"runs Cartwheel {LEVEL0.version}")
        self.let_each_node_propose()
        self.write(make_directories.change, make_directories.change_level1)
        self.restart(third, BINARY)
        self.raise_level(1)
        self.check_held_back(second, f"runs Cartwheel {LEVEL1.version}")
        self.restart(third, LEVEL1.binary)
        self.restart(second, LEVEL2.binary)
        self.restart(third, BINARY)
        self.raise_level(2)
        self.restart(second, LEVEL3.binary)
        self.raise_level(3)
        self.restart(second, BINARY)
        self.raise_level(HIGHEST_LEVEL)
        self.finish()


class BusMovesToTls(unittest.TestCase):
    """The ring has a cluster-secret, and relays see all of its bus."""

    def setUp(self) -> None:
        ports = free_ports(3)
        self.ring = Cluster(3, announce_bus_port=ports, w=3)
        self.relays = [Relay(port, node.bus_port) for port, node in zip(ports, self.ring.nodes)]
        for relay, node in zip(self.relays, self.ring.nodes):
            self.addCleanup(relay.close)
            node.binary = LEVEL0.binary
        self.enterContext(self.ring)

    def streams(self) -> list[bytearray]:
        return [stream for relay in self.relays for stream in list(relay.seen)]

    def check_links(self, upgraded: int) -> None:
        """Each upgraded node must dial each other one with TLS, and all links must carry writes."""
        value = os.urandom(16).hex()
        before = {id(stream): len(stream) for stream in self.streams()}

        def has_all_links() -> bool:
            for number, node in enumerate(self.ring.nodes):
                self.assertEqual(ask(node, "SET", f"key:{number}", value), "OK")
            encrypted = [stream for stream in self.streams() if stream.startswith(TLS_HANDSHAKE)
                         and len(stream) > before.get(id(stream), 0)]
            return len(encrypted) == upgraded * (upgraded - 1)
        wait_until(has_all_links, f"{upgraded} upgraded nodes have their links")
        showing = [stream for stream in self.streams() if value.encode() in stream]
        self.assertEqual(bool(showing), upgraded < len(self.ring.nodes))
        print(f"{upgraded} upgraded: {upgraded * (upgraded - 1)} of 6 links with TLS, "
              f"{len(showing)} streams show a value")

    def test_links_between_upgraded_nodes_are_encrypted(self) -> None:
        self.check_links(0)
        for upgraded, node in enumerate(self.ring.nodes, 1):
            self.assertEqual(node.stop(), 0)
            node.binary = BINARY
            node.start()
            self.ring.wait_ready()
            self.check_links(upgraded)
        self.assertEqual(ask(self.ring.nodes[0], "DYN.UPGRADE"), "OK")
        self.check_links(len(self.ring.nodes))


if __name__ == "__main__":
    unittest.main()
