"""A ring under callgrind whose nodes take turns, on a clock that moves only when it is told to.

bench/lockstep.cc is the other end, inside each node. No loop runs while another does, or while a
client sends. So the machine's speed and load cannot change which messages meet in a turn."""
# mypy: allow-untyped-calls

import enum
import os
import pathlib
import re
import select
import socket
import struct
import subprocess
import time
from typing import NamedTuple

import servers
from cluster import Connection, free_ports, wait_until
from instruction_loads import Shape

WORKED = -1
MS_NS = 1_000_000
HANGS_SECONDS = 600
REST_MS = 10_000  # enough for the nodes to compare and repair their replicas
ALONE = ["--n", "1", "--r", "1", "--w", "1"]
# The kernel's clock does not stop: it ends a link whose reader is twice node-timeout late.
IN_A_RING = ["--node-timeout", str(1000 * HANGS_SECONDS // 2)]
CALLGRIND = ["valgrind", "--command-line-only=yes", "--tool=callgrind", "--quiet", "--vgdb=no",
             "--instr-atstart=no", "--collect-atstart=no", "--dump-line=no"]


class Order(enum.IntEnum):
    TURN = 0
    INSTRUMENT = 1
    ZERO = 2
    DUMP = 3


class Programs(NamedTuple):
    cartwheel: pathlib.Path
    library: pathlib.Path  # of bench/lockstep.cc


class Client(Connection):
    """Gives the nodes turns while it waits for a reply."""

    def __init__(self, ring: "Ring", port: int) -> None:
        super().__init__(port, HANGS_SECONDS)
        self.ring = ring

    def _receive(self) -> bytes:
        deadline = time.monotonic() + HANGS_SECONDS
        while not self.has_input(0):
            self.ring.settle()
            if not self.has_input(0.1):  # the reply may wait for another thread, or for a timer
                self.ring.pass_time(5)
            if time.monotonic() > deadline:
                raise servers.Failure(f"no reply within {HANGS_SECONDS} s")
        return bytes(super()._receive())

    def has_input(self, seconds: float) -> bool:
        return bool(select.select([self.socket], [], [], seconds)[0])


class SteppedNode(servers.Cartwheel):
    def __init__(self, ring: "Ring", bus_port: int, directory: pathlib.Path, seed: int) -> None:
        super().__init__(ring.programs.cartwheel, free_ports(1)[0], bus_port, str(directory),
                         ring.seeds, [*(IN_A_RING if ring.seeds else ALONE), *ring.flags])
        self.ring, self.dumps, self.due_ns = ring, 0, WORKED
        self.orders, theirs = socket.socketpair()
        self.orders.settimeout(HANGS_SECONDS)
        environment = {"PATH": os.environ["PATH"], "LD_PRELOAD": str(ring.programs.library),
                       "LOCKSTEP_SEED": str(seed)}
        with theirs, open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*CALLGRIND, f"--callgrind-out-file={directory}.profile", *self.command()],
                stdin=theirs.fileno(), stdout=log, stderr=log, env=environment)

    def connect(self, timeout: float = 0) -> Client:
        return Client(self.ring, self.port)

    def await_report(self) -> None:
        try:
            (self.due_ns,) = struct.unpack("q", self.orders.recv(8))
        except (OSError, struct.error):
            raise servers.Failure(f"a node has ended or hangs: {servers.log_end(self)}") from None

    def tell(self, order: Order) -> None:
        self.orders.sendall(struct.pack("qq", order, self.ring.now_ns))
        self.await_report()

    def dump(self) -> pathlib.Path:
        """Returns callgrind's file of the instructions since the last dump or Order.ZERO."""
        self.tell(Order.DUMP)
        self.dumps += 1
        return pathlib.Path(f"{self.directory}.profile.{self.dumps}")


def instructions_in(profile: pathlib.Path) -> int:
    total = re.search(rb"^totals: (\d+)", profile.read_bytes(), re.M)
    if total is None:
        raise servers.Failure(f"callgrind has written no total into {profile}")
    return int(total[1])


class Ring:
    """A context manager. `seed` decides the nodes' ids, and with them the placement."""

    def __init__(self, programs: Programs, shape: Shape, directory: pathlib.Path,
                 seed: int) -> None:
        self.programs, self.directory, self.seed = programs, directory, seed
        self.buses, self.flags = free_ports(shape.nodes), shape.flags
        self.seeds = ",".join(f"127.0.0.1:{bus}" for bus in self.buses) if shape.nodes > 1 else ""
        self.nodes: list[SteppedNode] = []
        self.now_ns = 0

    def __enter__(self) -> "Ring":
        return self

    def __exit__(self, *unused: object) -> None:
        for node in self.nodes:
            node.kill()
            node.orders.close()

    def start(self) -> None:
        for number, bus in enumerate(self.buses):
            self.nodes.append(SteppedNode(self, bus, self.directory / f"node{number}",
                                          100 * self.seed + number))
        for node in self.nodes:
            node.await_report()

        def has_formed() -> bool:
            self.pass_time(1000)
            return all(node.ready(len(self.nodes)) for node in self.nodes)
        wait_until(has_formed, "the ring forms", HANGS_SECONDS)
        self.pass_time(REST_MS)

    def tell(self, order: Order) -> None:
        for node in self.nodes:
            node.tell(order)

    def settle(self) -> None:
        """Gives the nodes turns, one after the other, until none has work."""
        deadline = time.monotonic() + HANGS_SECONDS
        self.tell(Order.TURN)
        while any(node.due_ns == WORKED for node in self.nodes):
            if time.monotonic() > deadline:
                raise servers.Failure("a node does not come to rest while its clock stands still")
            self.tell(Order.TURN)

    def pass_time(self, milliseconds: int) -> None:
        until_ns = self.now_ns + milliseconds * MS_NS
        self.settle()
        while self.now_ns < until_ns:
            self.now_ns = min(until_ns, *(node.due_ns for node in self.nodes))
            self.settle()
