"""Measures the processor time of a request on several line-ups that run side by side.

redis-benchmark asks them in turn, in short bursts, so all meet the same noise."""
# mypy: allow-untyped-calls

import argparse
import os
import pathlib
import shutil
import statistics
from collections.abc import Iterator
from typing import NamedTuple

import servers
from cluster import Node, ReplyError, wait_until
from instruction_loads import Command
from peer_loads import LIST, LOADS, Fill, Load, benchmark, pushes

VALKEY = "Valkey"
BURSTS = 2  # for each side in a round: forth and back
FILL_WORDS = 2000  # in one pipeline; much more can outlast a ring's deadline for a call


class Shape(NamedTuple):
    title: str
    rival: str
    rival_title: str
    bursts: dict[int, int]  # the requests of a burst, for each pipeline


SHAPES = {"one": Shape("One node", "valkey", "Valkey", {16: 24_000, 1: 6000}),
          "three": Shape("Three nodes", "valkey-replicas", "Valkey with two replicas",
                         {16: 16_000, 1: 3000})}


class Sample(NamedTuple):
    """One side's round."""
    cost_us: float
    rate: float


def spent_us(pid: int) -> float:
    """Includes children that have ended, because Valkey rewrites its log in a child."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    children_ticks = int(fields[13]) + int(fields[14])
    return float(servers.processor_us(pid)) + children_ticks * 1e6 / os.sysconf("SC_CLK_TCK")


def replication_offset(node: Node) -> int:
    info = servers.call(node, "INFO", "replication")
    return int(info.partition(b"master_repl_offset:")[2].split()[0])


def next_pipeline(commands: Iterator[Command]) -> list[Command]:
    batch, words = [], 0
    for command in commands:
        batch.append(command)
        words += len(command)
        if words >= FILL_WORDS:
            break
    return batch


class Side:
    """The running servers of one program."""

    def __init__(self, name: str, nodes: list[Node]) -> None:
        self.name, self.nodes = name, nodes
        self.asked = nodes[0]
        self.filled: set[Fill] = set()

    def spent_us(self) -> float:
        return sum(spent_us(node.process.pid) for node in self.nodes if node.process)

    def wait_for_replicas(self) -> None:
        if self.name == VALKEY and len(self.nodes) > 1:
            written = replication_offset(self.nodes[0])
            wait_until(lambda: min(map(replication_offset, self.nodes[1:])) >= written,
                       "Valkey's replicas catch up")

    def send(self, commands: Iterator[Command]) -> None:
        with self.asked.connect() as connection:
            while batch := next_pipeline(commands):
                for command, reply in zip(batch, connection.pipeline(batch)):
                    if isinstance(reply, ReplyError):
                        raise servers.Failure(f"{self.name} answers {command[0]} with {reply}")

    def node_for(self, key: str | None) -> Node:
        if key is None or self.name == VALKEY or len(self.nodes) == 1:
            return self.nodes[0]
        home_port = servers.call(self.nodes[0], "DYN.PREFLIST", key)[0][2]
        return next(node for node in self.nodes if node.port != home_port)

    def list_length(self) -> int:
        return int(servers.call(self.asked, "LLEN", LIST))

    def prepare(self, load: Load, pops: int) -> None:
        self.asked = self.node_for(load.key)
        if load.fill not in self.filled:
            self.send(load.fill())
            self.filled.add(load.fill)
        if pops:
            self.send(pushes(pops + 1 - self.list_length()))

    def burst(self, load: Load, requests: int, pipeline: int) -> float:
        """Returns the requests a second."""
        rate = benchmark(self.asked.port, requests, pipeline, load.words)
        self.wait_for_replicas()
        return rate


def play_round(sides: list[Side], load: Load, requests: int, pipeline: int) -> dict[str, Sample]:
    before = {side: side.spent_us() for side in sides}
    rates: dict[Side, list[float]] = {side: [] for side in sides}
    for side in [*sides, *reversed(sides)]:
        rates[side].append(side.burst(load, requests, pipeline))
    return {side.name: Sample((side.spent_us() - before[side]) / (BURSTS * requests),
                              statistics.harmonic_mean(rates[side])) for side in sides}


Rounds = list[dict[str, Sample]]


def measure(sides: list[Side], command: str, rounds: int, requests: int, pipeline: int) -> Rounds:
    load = LOADS[command]
    pops = (1 + rounds * BURSTS) * requests if command == "LPOP" else 0
    for side in sides:
        side.prepare(load, pops)
    for side in sides:
        side.burst(load, requests, pipeline)  # warms up
    played = [play_round(sides[::-1] if number % 2 else sides, load, requests, pipeline)
              for number in range(rounds)]
    for side in sides:
        if pops and side.list_length() == 0:
            raise servers.Failure(f"LPOP has emptied the list of {side.name}")
    return played


def total_us(rounds: Rounds, name: str) -> float:
    return sum(samples[name].cost_us for samples in rounds)


def program(name: str) -> str:
    if (path := shutil.which(name)) is None:
        raise argparse.ArgumentTypeError(f"{name} is no program")
    return os.path.abspath(path)
