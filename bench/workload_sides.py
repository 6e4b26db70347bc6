"""The two sides of bench/run_workloads: their options, their CPU time and their deferred work."""
# mypy: allow-untyped-calls

import abc
import contextlib
import os
import pathlib
import re
import threading
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

import servers
from cluster import Node
from workloads import DURABLE

ALONE = ("one", "memory")
HANGS_SECONDS = 600
TOMBSTONE_AGE_S = 6
EXPIRY_S = 5  # after this time, all short-lived keys of a workload have expired
COLD_START_S = 11  # for its first ten seconds, a node looks for cold records


class Times(NamedTuple):
    cpu_s: float
    wall_s: float


def cpu_clock_of(pid: int) -> int:
    """Linux's clock_getcpuclockid, which Python lacks. It includes the threads that have ended."""
    return ~pid << 3 | 2


class Side(abc.ABC):
    """The servers of one program in one set-up. Any thread may call `stop`."""

    def __init__(self, binary: str, setup: str) -> None:
        self.setup, self.is_durable = setup, setup in DURABLE
        self.stopping, self.stopped = threading.Lock(), threading.Event()
        self.cleanup = contextlib.ExitStack()
        self.stage = self.cleanup.enter_context(servers.Stage(binary, None, binary))

    def start(self, cache_mb: int, flags: Sequence[str] = ()) -> None:
        evicts = ["--maxmemory", f"{cache_mb}mb", "--maxmemory-policy", "allkeys-lru"]
        self.started_at = time.monotonic()
        self.asked = self.start_servers([*([] if self.is_durable else evicts), *flags])
        self.pids: list[int] = [node.process.pid for node in self.stage.running]

    def stop(self) -> None:
        self.stopped.set()
        with self.stopping:
            self.cleanup.close()

    def sleep(self, seconds: float) -> None:
        if self.stopped.wait(seconds):
            raise servers.Failure("the servers were stopped")

    def wait_until(self, holds: Callable[[], bool], what: str, pause_s: float) -> None:
        deadline = time.monotonic() + HANGS_SECONDS
        while not holds():
            if time.monotonic() > deadline:
                raise servers.Failure(f"not within {HANGS_SECONDS} s: {what}")
            self.sleep(pause_s)

    def configure(self, name: str, value: object) -> None:
        for node in self.asked:
            servers.call(node, "CONFIG", "SET", name, value, timeout=HANGS_SECONDS)

    def clocks(self) -> Times:
        return Times(sum(time.clock_gettime(cpu_clock_of(pid)) for pid in self.pids),
                     time.monotonic())

    def since(self, before: Times) -> Times:
        now = self.clocks()
        return Times(now.cpu_s - before.cpu_s, now.wall_s - before.wall_s)

    def threads(self) -> list[int]:
        return [int(thread) for pid in self.pids for thread in os.listdir(f"/proc/{pid}/task")]

    def await_loops(self) -> None:
        """Waits for the main threads, because the last replica works after the reply."""
        self.wait_until(lambda: not busy(self.pids) and not busy(self.pids), "the loops rest", .002)

    def await_all_threads(self) -> None:
        def rest() -> bool:
            before, working = self.clocks(), busy(self.threads())
            for _ in range(3):  # a thread is at work if each look finds it so
                self.sleep(.02)
                working = busy(working)
            spent = self.since(before)  # the threads of a checkpoint may take turns
            return not working and spent.cpu_s < spent.wall_s / 20
        self.wait_until(lambda: rest() and rest(), "all threads rest", .02)

    @abc.abstractmethod
    def start_servers(self, flags: list[str]) -> list[Node]:
        """Returns those that clients ask."""

    def await_steady_state(self) -> None:
        """Returns when the servers work as they do long after their start."""

    @abc.abstractmethod
    def close_accounts(self) -> None:
        """Makes sure that the writes so far cause no later cost."""

    @abc.abstractmethod
    def finish(self, keys_die: bool) -> None:
        """Lets the servers do the work that they have deferred."""

    def owed_s(self) -> float:
        """The CPU time of deferred work that `finish` cannot bring about."""
        return 0


def busy(threads: list[int]) -> list[int]:
    """Returns those that can run, or wait for the disk."""
    found = []
    for thread in threads:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has ended
            stat = pathlib.Path(f"/proc/{thread}/task/{thread}/stat").read_text()
            if stat.rpartition(") ")[2][0] in "RD":
                found.append(thread)
    return found


class Valkey(Side):
    def start_servers(self, flags: list[str]) -> list[Node]:
        primary, *_ = self.stage.start(
            "valkey" if self.setup in ALONE else "valkey-replicas",
            ["--appendonly", "yes" if self.is_durable else "no", "--repl-backlog-size", "1mb",
             "--auto-aof-rewrite-percentage", "0", *flags])
        return [primary]

    def info(self, name: str) -> float:
        text = servers.call(self.asked[0], "INFO", "persistence", "cpu", timeout=HANGS_SECONDS)
        if (found := re.search(rf"^{name}:([\d.]+)", text.decode(), re.M)) is None:
            raise servers.Failure(f"Valkey's INFO has no {name}")
        return float(found[1])

    def children_s(self) -> float:
        return self.info("used_cpu_sys_children") + self.info("used_cpu_user_children")

    def close_accounts(self) -> None:
        if self.is_durable:
            self.logged_bytes = self.info("aof_current_size")

    def finish(self, keys_die: bool) -> None:
        self.sleep(EXPIRY_S if keys_die else 1)

    def owed_s(self) -> float:
        """By default, Valkey rewrites its AOF when that has doubled and has 64 MB."""
        if not self.is_durable:
            return 0
        grown, before_s = self.info("aof_current_size") - self.logged_bytes, self.children_s()
        servers.call(self.asked[0], "BGREWRITEAOF", timeout=HANGS_SECONDS)
        self.wait_until(lambda: not self.info("aof_rewrite_in_progress"), "the rewrite ends", .2)
        base = self.info("aof_current_size")
        share = grown / max(base, (64 << 20) - base)
        return (self.children_s() - before_s) * len(self.pids) * share


class Cartwheel(Side):
    def start_servers(self, flags: list[str]) -> list[Node]:
        own = ["--tombstone-min-age", str(TOMBSTONE_AGE_S)]
        if self.setup in ALONE:  # the defaults, which Stage lowers for one node
            own += ["--n", "3", "--r", "2", "--w", "2"]
        else:  # for a busy machine
            own += ["--hedge-delay", "2000", "--replica-timeout", "2000", "--node-timeout", "15000"]
        if self.setup == "strict":
            own += ["--redis-mode", "standalone", "--strict", "0-15"]
        if not self.is_durable:
            own += ["--engine", "memory"]
        return list(self.stage.start("one" if self.setup in ALONE else "three", own + flags))

    def await_steady_state(self) -> None:
        self.sleep(max(0, self.started_at + COLD_START_S - time.monotonic()))
        if self.is_durable:  # only now, because some rules hold for twice this time after a start
            self.configure("replica-timeout", 7000)
        # At its own low priority, a checkpoint takes minutes on a busy machine.
        for thread in self.threads():
            with contextlib.suppress(PermissionError, ProcessLookupError):
                os.setpriority(os.PRIO_PROCESS, thread, os.getpriority(os.PRIO_PROCESS, 0))

    def close_accounts(self) -> None:
        """No command asks for a checkpoint, but a low bound on the caches begins one."""
        if self.is_durable:
            self.configure("maxmemory", 1)
            self.await_all_threads()
            self.configure("maxmemory", 0)

    def has_reaped(self) -> bool:
        return not any(node.status("tombstones-pending") for node in self.asked)

    def finish(self, keys_die: bool) -> None:
        self.close_accounts()
        self.sleep(EXPIRY_S + 1.6 * TOMBSTONE_AGE_S if keys_die else 1)
        if keys_die:
            self.wait_until(self.has_reaped, "the tombstones are reaped", 1)
            self.close_accounts()
