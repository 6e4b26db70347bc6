#!/usr/bin/python3
"""Upgrades a ring of the release of level 0 node by node, while clients count with every type.

    CARTWHEEL_LEVEL0=OLD_BINARY PYTHONPATH=redis-tests redis-tests/upgrades/rolling_upgrade.py

`make soak` builds the old binary, and runs this. Each count must give every number exactly once.
A second ring shows that its bus moves to TLS, link by link. A lone node shows that the old binary
harms no directory of a higher level."""

import collections
import os
import pathlib
import threading
import time
import unittest
from typing import Any

import make_directories
import samples
from cluster import BINARY, Cluster, Node, ReplyError, free_ports, pairs, wait_until
from refusals import fingerprint
from relay import Relay

OLD = os.environ["CARTWHEEL_LEVEL0"]
CLIENTS = 8
EACH_PER_SECOND = 250
KEYS = 5  # of each kind, in each database
STEP_SECONDS = 2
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


def start_in_vain(node: Node) -> None:
    """The old binary refuses the directory before it touches the tree or the log."""
    def store() -> dict[pathlib.Path, tuple[int, int, int]]:
        return {path: marks for path, marks in fingerprint(node.directory + "/store").items()
                if path.name.startswith("log-") or path.suffix == ".mdb"}
    before = store()
    node.binary = OLD
    node.start()
    assert node.wait_end() == 1 and "was written by another version" in node.log(), node.log()
    assert store() == before


class Client(threading.Thread):
    """Counts through the node that the test chooses. Also checks that a GET finds its SET."""

    def __init__(self, number: int, node: Node) -> None:
        super().__init__(daemon=True)
        self.number = number
        self.db = number % 2
        self.wanted = node
        self.uses: Node | None = None
        self.ends = False
        self.requests = 0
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
            key = f"load:{kind}:{self.requests // 9 % KEYS}"
            reply = self.ask(connection, *words(adds, key, f"{self.number}:{self.requests}"))
            if not isinstance(reply, ReplyError):
                self.counts[self.db, kind, key].append(int(reply))
        own, value = f"load:own:{self.number}", str(self.requests)
        self.ask(connection, "SET", own, value)
        if (found := self.ask(connection, "GET", own)) != value.encode():
            self.errors.append(f"GET {own} gave {found!r}, not {value}")


def ask(node: Node, *command: str) -> Any:
    with node.connect() as connection:
        return connection.ask(*command)


def resting_keys(node: Node) -> dict[str, str]:
    with node.connect() as connection:
        keys = samples.read_keys(connection.call)
    return {name: value for name, value in keys.items() if "load:" not in name}


class RollingUpgrade(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.ring = Cluster(3, replica_timeout=500)
        for node in self.ring.nodes:
            node.binary = OLD
        self.ring.start()
        self.addCleanup(self.ring.stop)
        self.clients = [Client(i, self.ring.nodes[i % 3]) for i in range(CLIENTS)]

    def spread_clients(self, nodes: list[Node]) -> None:
        for client in self.clients:
            client.wanted = nodes[client.number % len(nodes)]
        wait_until(lambda: all(client.uses is client.wanted or not client.is_alive()
                               for client in self.clients), "the clients have moved")

    def stop(self, node: Node) -> None:
        self.spread_clients([other for other in self.ring.nodes if other is not node])
        self.assertEqual(node.stop(), 0)

    def start(self, node: Node, binary: str) -> None:
        node.binary = binary
        node.start()
        self.ring.wait_ready()
        self.spread_clients(self.ring.nodes)
        time.sleep(STEP_SECONDS)

    def restart(self, node: Node, binary: str) -> None:
        self.stop(node)
        self.start(node, binary)

    def check_held_back(self, by: Node, why: str) -> None:
        refusal = str(ask(self.ring.nodes[0], "DYN.UPGRADE"))
        self.assertIn(f"(127.0.0.1:{by.port}) {why}", refusal)
        self.assertEqual(self.ring.nodes[0].status("level"), 0)

    def upgrade(self) -> None:
        first, second, third = self.ring.nodes
        self.restart(first, BINARY)
        self.restart(second, BINARY)
        members = [pairs(member) for member in ask(first, "DYN.NODES")]
        self.assertEqual({member["port"]: member["highest-level"] > 0 for member in members},
                         {first.port: True, second.port: True, third.port: False})
        self.check_held_back(third, "runs Cartwheel 0.1.0")
        self.assertEqual(ask(first, "DYN.SETTINGS", "R", "3"), "OK")  # each release proposes
        self.assertEqual(ask(third, "DYN.SETTINGS", "R", "2"), "OK")
        self.restart(third, BINARY)
        self.stop(second)
        self.check_held_back(second, "does not answer")
        self.start(second, OLD)
        self.check_held_back(second, "runs Cartwheel 0.1.0")
        self.restart(second, BINARY)
        self.assertEqual(ask(first, "DYN.UPGRADE"), "OK")
        self.assertTrue(all(node.status("level") > 0 for node in self.ring.nodes))
        time.sleep(STEP_SECONDS)

    def check_old_release_stays_out(self) -> None:
        third = self.ring.nodes[2]
        self.stop(third)
        start_in_vain(third)
        self.start(third, BINARY)
        joiner = self.ring.new_node()
        joiner.binary = OLD
        joiner.start()
        self.addCleanup(joiner.kill)
        wait_until(lambda: "this node is at level 0: upgrade it" in joiner.log(), "it says why")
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

    def test_no_request_is_refused_and_no_count_is_wrong(self) -> None:
        with self.ring.nodes[0].connect() as connection:
            make_directories.write_first(connection.call)
        before = resting_keys(self.ring.nodes[0])
        began = time.monotonic()
        for client in self.clients:
            client.start()
        self.upgrade()
        self.check_old_release_stays_out()
        for client in self.clients:
            client.ends = True
        for client in self.clients:
            client.join()
        seconds = time.monotonic() - began
        self.assertEqual([error for client in self.clients for error in client.errors], [])
        self.check_counts()
        for node in self.ring.nodes:
            self.assertEqual(resting_keys(node), before)
            self.assertEqual(node.status("states-refused"), 0)
        requests = sum(client.requests for client in self.clients)
        print(f"{requests} requests in {seconds:.0f} s, {requests / seconds:.0f} a second: "
              f"none refused, every count exact, {len(before)} resting keys equal")


class OldReleaseComesTooLate(unittest.TestCase):
    def test_it_leaves_the_log_of_a_killed_node_alone(self) -> None:
        """The node is alone, so that no replica hides a loss."""
        ring = Cluster(1)
        node = ring.nodes[0]
        node.binary = OLD
        self.enterContext(ring)

        def restart() -> None:
            node.binary = BINARY
            node.start()
            ring.wait_ready()

        self.assertEqual(node.stop(), 0)
        restart()
        self.assertEqual(ask(node, "DYN.UPGRADE"), "OK")
        ask(node, "RPUSH", "list", *map(str, range(50_000)))
        ask(node, "SETRANGE", "string", "2000000", "x")
        self.assertEqual(node.stop(), 0)
        restart()
        self.assertEqual(ask(node, "RPUSH", "list", "late"), 50_001)
        ask(node, "SETRANGE", "string", "0", "late")
        node.kill()
        start_in_vain(node)
        restart()
        self.assertEqual(ask(node, "LRANGE", "list", "-2", "-1"), [b"49999", b"late"])
        self.assertEqual(ask(node, "GETRANGE", "string", "0", "3"), b"late")


class BusMovesToTls(unittest.TestCase):
    """The ring has a cluster-secret, and relays see all of its bus."""

    def setUp(self) -> None:
        ports = free_ports(3)
        self.ring = Cluster(3, announce_bus_port=ports, w=3)
        self.relays = [Relay(port, node.bus_port) for port, node in zip(ports, self.ring.nodes)]
        for relay, node in zip(self.relays, self.ring.nodes):
            self.addCleanup(relay.close)
            node.binary = OLD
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
