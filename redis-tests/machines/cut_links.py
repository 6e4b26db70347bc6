"""Cuts one link of a ring under clients at all nodes, and checks that each slot keeps one home."""

import collections
import random
from collections.abc import Sequence
from typing import Any

from cluster import ReplyError, encoded, wait_until
from on_machines import BUS_PORT, MachineNode, MachinesTest, logs_of

WAYS = ("there", "back", "both", "dials there", "dials back")
KEYS = 8  # counters, and new locks in each round
ACCOUNTS = ["account%d" % number for number in range(4)]
CLEAN_ROUNDS = 20
# It writes with SET, because the increments of two homes would add up.
TRANSFER = """
local from, to = tonumber(redis.call('GET', KEYS[1]) or 0), redis.call('GET', KEYS[2]) or 0
redis.call('SET', KEYS[1], from - ARGV[1])
redis.call('SET', KEYS[2], to + ARGV[1])"""


class Rivals:
    """In each round, one client at each node sends the same commands at the same moment."""

    def __init__(self, nodes: Sequence[MachineNode]) -> None:
        self._clients = [node.connect() for node in nodes]
        self._bankers = [node.connect() for node in nodes]
        for banker in self._bankers:
            banker.call("SELECT", 1)
        self._rounds = 0
        self._random = random.Random(1)
        self._given: collections.Counter[tuple[str, Any]] = collections.Counter()
        self.errors: list[ReplyError] = []
        self.torn: list[list[bytes]] = []

    def close(self) -> None:
        for connection in self._clients + self._bankers:
            connection.close()

    def given_twice(self) -> list[tuple[str, Any]]:
        return [what for what, times in self._given.items() if times > 1]

    def round(self) -> bool:
        """Returns whether all commands have succeeded."""
        self._rounds += 1
        errors = len(self.errors)
        commands = [command for key in range(KEYS) for command in (
            ("INCR", "counter%d" % key), ("SET", "lock%d:%d" % (self._rounds, key), "held", "NX"))]
        batch = b"".join(encoded(*command) for command in commands)
        for client in self._clients:
            client.send_bytes(batch)
        for banker in self._bankers:
            banker.send_bytes(encoded("EVAL", TRANSFER, 2, *self._random.sample(ACCOUNTS, 2),
                                      self._random.randrange(1, 1000)) + encoded("MGET", *ACCOUNTS))
        for client in self._clients:
            for command in commands:
                if reply := self._read(client):
                    self._given[command[1], reply] += 1
        for banker in self._bankers:
            self._read(banker)
            balances = self._read(banker)
            if balances and sum(int(balance or 0) for balance in balances) != 0:
                self.torn.append(balances)
        return len(self.errors) == errors

    def _read(self, connection: Any) -> Any:
        reply = connection.read()[1]
        if not isinstance(reply, ReplyError):
            return reply
        self.errors.append(reply)
        return None


class CutLinksTest(MachinesTest):

    def cut(self, one: MachineNode, other: MachineNode, way: str) -> None:
        source, target = (other, one) if way.endswith("back") else (one, other)
        if way == "both":
            self.network.cut_both(source.machine, target.machine)
        elif way.startswith("dials"):
            self.network.block(source.machine, target.machine, BUS_PORT)
        else:
            self.network.cut(source.machine, target.machine)

    def homes_of_the_bank(self, nodes: Sequence[MachineNode]) -> list[MachineNode]:
        """The replicas of database 1, its home first."""
        by_id = {node.id(): node for node in nodes}
        with nodes[0].connect() as connection:
            connection.call("SELECT", 1)
            return [by_id[row[0].decode()] for row in connection.call("DYN.PREFLIST", ACCOUNTS[0])]

    def rivals(self, nodes: Sequence[MachineNode]) -> Rivals:
        rivals = Rivals(nodes)
        self.addCleanup(rivals.close)
        return rivals

    def all_serve(self, rivals: Rivals, nodes: Sequence[MachineNode]) -> None:
        clean = 0

        def enough() -> bool:
            nonlocal clean
            clean = clean + 1 if rivals.round() else 0
            return clean == CLEAN_ROUNDS
        wait_until(enough, lambda: "all nodes serve: %s%s" % (rivals.errors[-3:], logs_of(nodes)))

    def survive(self, nodes: Sequence[MachineNode], rivals: Rivals, one: MachineNode,
                other: MachineNode, way: str) -> None:
        def has_noticed() -> bool:
            rivals.round()
            return one.takes_for_down(other) or other.takes_for_down(one)

        def has_healed() -> bool:
            rivals.round()
            return not one.takes_for_down(other) and not other.takes_for_down(one)
        self.cut(one, other, way)
        wait_until(has_noticed, lambda: "a node notices the cut" + logs_of(nodes))
        self.all_serve(rivals, nodes)
        self.network.heal()
        with self.healing("a cut of one link in %d nodes, %s" % (len(nodes), way)):
            wait_until(has_healed, lambda: "the link works again" + logs_of(nodes))
            self.wait_whole(nodes)
        self.assertEqual((rivals.given_twice(), rivals.torn), ([], []), way + logs_of(nodes))
