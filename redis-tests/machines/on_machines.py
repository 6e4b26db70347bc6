"""Runs nodes on the machines of network.py. Each machine's ports are all free, so every node has
the default ones. A node's clients run on its machine, so no cut hits them."""

import os
import shutil
import signal
import sys
import tempfile
import unittest
from collections.abc import Iterable, Sequence
from contextlib import AbstractContextManager
from typing import Any

import speed
from cluster import BUS, Connection, Node, ReplyError, pairs, wait_until
from name_server import NameServer
from network import Machine, Network, why_no_machines

PORT = 6379
BUS_PORT = PORT + BUS
SKIPPED = 77
WHOLE_SECONDS = 10  # for a timed run: from a whole network to a whole ring


def seeds_of(hosts: Iterable[str]) -> str:
    return ",".join(("[%s]:%d" if ":" in host else "%s:%d") % (host, BUS_PORT) for host in hosts)


class MachineNode(Node):
    """By default it binds its machine's address. To move it, change `machine` while it is down."""

    def __init__(self, machine: Machine, directory: str, seeds: str, **options: Any) -> None:
        super().__init__(PORT, BUS_PORT, directory, seeds, {"protected_mode": "no", **options})
        self.machine = machine
        self.bind: list[str] = []

    def start(self) -> None:
        command = self.command() + ["--bind", *(self.bind or [self.machine.address])]
        with open(self.log_path, "ab") as log:
            self.process = self.machine.start(command, stdout=log, stderr=log)

    def connect(self, timeout: float = 60) -> Connection:
        host = self.bind[0] if self.bind else self.machine.address
        host = {"::": "::1", "0.0.0.0": "127.0.0.1"}.get(host, host)
        with self.machine.inside():
            return Connection(self.port, timeout, host)

    def ask(self, *command: Any) -> Any:
        """The reply, or the error of the connection."""
        try:
            with self.connect() as connection:
                return connection.ask(*command)
        except OSError as error:
            return error

    def members(self) -> dict[str, dict[str, Any]]:
        """DYN.NODES by id."""
        with self.connect() as connection:
            members = map(pairs, connection.call("DYN.NODES"))
            return {member["id"].decode(): member for member in members}

    def takes_for_down(self, other: "MachineNode") -> bool:
        return not self.members()[other.id()]["alive"]

    def wipe(self) -> None:
        self.kill()
        shutil.rmtree(self.directory)
        os.remove(self.log_path)

    def has_links_to(self, ids: set[str]) -> bool:
        with self.connect() as connection:
            links = map(pairs, connection.call("CLUSTER", "LINKS"))
            return ids <= {link["node"].decode() for link in links if link["direction"] == b"to"}

    def writes_all_replicas(self) -> bool:
        with self.connect() as connection:
            connection.call("DYN.QUORUM", "W", min(3, len(self.members())))
            return not isinstance(connection.ask("SET", "whole", 1), ReplyError)


def is_whole(nodes: Sequence[MachineNode]) -> bool:
    """A node that has just started takes all members for alive. So this looks at the links, too."""
    if not all(node.ready(len(nodes)) for node in nodes):
        return False
    ids = {node.id() for node in nodes}
    maps = [{(id, member["host"]) for id, member in node.members().items()} for node in nodes]
    return all(one == maps[0] for one in maps) and all(
        node.has_links_to(ids - {node.id()}) and node.writes_all_replicas() for node in nodes)


def logs_of(nodes: Iterable[MachineNode]) -> str:
    return "".join("\n-- %s\n%s" % (node.machine.address, node.log()) for node in nodes)


class MachinesTest(unittest.TestCase):
    """Each case has its own `network`."""

    def setUp(self) -> None:
        scratch = tempfile.TemporaryDirectory(prefix="cartwheel-machines-")
        self.addCleanup(scratch.cleanup)
        self.directory = os.path.realpath(scratch.name)
        self.network = Network(self.directory)
        self.addCleanup(self.network.close)
        self._nodes = 0

    def run(self, result: Any = None) -> Any:
        try:
            return super().run(result)
        except KeyboardInterrupt:
            self.doCleanups()
            raise

    def machines(self, count: int) -> list[Machine]:
        return [self.network.machine() for _ in range(count)]

    def name_server(self, clients: Iterable[Machine] = ()) -> NameServer:
        server = NameServer(self.network.machine())
        self.addCleanup(server.close)
        for machine in clients:
            machine.use_name_servers(server.address)
        return server

    def node(self, machine: Machine, seeds: str, **options: Any) -> MachineNode:
        """A node that has not started yet."""
        self._nodes += 1
        directory = os.path.join(self.directory, "node%d" % self._nodes)
        return MachineNode(machine, directory, seeds, **options)

    def nodes(self, count: int = 3, **options: Any) -> list[MachineNode]:
        """Each has a new machine, and all of them as its seeds."""
        machines = self.machines(count)
        seeds = seeds_of(machine.address for machine in machines)
        return [self.node(machine, seeds, **options) for machine in machines]

    def form(self, nodes: list[MachineNode]) -> list[MachineNode]:
        """Starts the nodes. Exactly one of them must found a ring."""
        for node in nodes:
            node.start()
        self.wait_whole(nodes)
        self.assertEqual(logs_of(nodes).count("made a ring"), 1, logs_of(nodes))
        return nodes

    def wait_whole(self, nodes: Sequence[MachineNode]) -> None:
        wait_until(lambda: is_whole(nodes), lambda: "a whole ring" + logs_of(nodes))

    def healing(self, after: str) -> AbstractContextManager[None]:
        return speed.within("until the ring is whole after " + after, WHOLE_SECONDS)

    def heals(self, nodes: Sequence[MachineNode], after: str) -> None:
        with self.healing(after):
            self.wait_whole(nodes)

    def wait_for_line(self, node: MachineNode, text: str) -> None:
        wait_until(lambda: text in node.log(), lambda: text + logs_of([node]))

    def assert_waits(self, node: MachineNode, why: str) -> None:
        self.wait_for_line(node, why)
        reply = node.ask("SET", "too early", 1)
        self.assertTrue(isinstance(reply, ReplyError) and str(reply).startswith("LOADING"), reply)
        self.assertNotIn("made a ring", node.log())


def main() -> None:
    with tempfile.TemporaryDirectory() as scratch:
        why = why_no_machines(scratch)
    if why:
        print("skipped: " + why)
        sys.exit(SKIPPED)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    unittest.main()
