"""Data centres on one machine. Each is a network namespace, and a process delays the packets
between two of them. Unlike a proxy, it never touches the traffic within one. It needs root."""
# mypy: allow-untyped-calls

import contextlib
import ctypes
import fcntl
import heapq
import multiprocessing
import os
import select
import struct
import time
from collections.abc import Iterator

import servers
from cluster import Connection
from machines.network import Namespace

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
ROUTER_SECONDS = 0.1  # a slow link drops a packet that would wait longer


class Wire:
    """The link's speed in each direction (0: no limit), and the bytes that it has carried."""

    def __init__(self, bytes_a_second: float = 0) -> None:
        self.bytes_a_second = bytes_a_second
        self.is_cut = multiprocessing.RawValue(ctypes.c_bool)
        self.carried = multiprocessing.RawValue(ctypes.c_int64)


class Centre(Namespace):
    def __init__(self, number: int) -> None:
        super().__init__()
        self.address = f"192.0.2.{number}"
        with self.inside():
            self.cable = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(self.cable, TUNSETIFF, struct.pack("16sH22x", b"long", IFF_TUN | IFF_NO_PI))
        self.ip("link set lo up", "link set long up", f"address add {self.address}/24 dev long")

    def close(self) -> None:
        os.close(self.cable)
        super().close()


class Resident(servers.Cartwheel):
    """A node in a centre. Its clients are there, too."""
    centre: Centre

    def start(self) -> None:
        with self.centre.inside():
            super().start()

    def connect(self, timeout: float = 20) -> Connection:
        with self.centre.inside():
            return Connection(self.port, timeout)


def _delay(ends: dict[int, int], seconds: float, wire: Wire, parent: int) -> None:
    packets: list[tuple[float, int, bytes]] = []
    free_at = dict.fromkeys(ends, 0.0)
    with contextlib.suppress(KeyboardInterrupt):
        while os.getppid() == parent:
            pause = packets[0][0] - time.monotonic() if packets else 1
            if pause <= 0:
                wire.carried.value += os.write(*heapq.heappop(packets)[1:])
                continue
            for cable in select.select(ends, [], [], pause)[0]:
                packet, now = os.read(cable, 1 << 16), time.monotonic()
                if wire.is_cut.value or free_at[cable] > now + ROUTER_SECONDS:
                    continue
                takes = len(packet) / wire.bytes_a_second if wire.bytes_a_second else 0
                free_at[cable] = max(free_at[cable], now) + takes
                heapq.heappush(packets, (free_at[cable] + seconds, ends[cable], packet))


@contextlib.contextmanager
def two_centres(one_way_seconds: float, wire: Wire) -> Iterator[tuple[Centre, Centre]]:
    if os.geteuid() != 0:
        raise servers.Failure("network namespaces need root")
    with contextlib.closing(Centre(1)) as near, contextlib.closing(Centre(2)) as far:
        ends = {near.cable: far.cable, far.cable: near.cable}
        link = multiprocessing.Process(target=_delay,
                                       args=(ends, one_way_seconds, wire, os.getpid()))
        link.start()
        try:
            yield near, far
        finally:
            link.kill()
            link.join()
