"""The two sides of bench/run_workloads: their options, their CPU time and their deferred work."""
# mypy: allow-untyped-calls

import abc
import contextlib
import math
import os
import pathlib
import re
import subprocess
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
CHECKPOINT_BYTES = 128 << 20  # a log of this size begins a checkpoint


class Times(NamedTuple):
    cpu_s: list[float]  # of each process
    wall_s: float


class Progress(NamedTuple):
    """What one server has done since its start."""
    cpu_s: float
    cycles: int  # checkpoints or rewrites of the AOF
    has_reaped: bool = True  # false for a node that has dropped no tombstone


def subtract(now: Sequence[float], before: Sequence[float]) -> list[float]:
    return [late - early for late, early in zip(now, before, strict=True)]


def cpu_s_of(pid: int) -> float:
    """Includes the threads that have ended. Python lacks clock_getcpuclockid."""
    return time.clock_gettime(~pid << 3 | 2)


def info(node: Node, name: str) -> float:
    text = servers.call(node, "INFO", "persistence", "cpu", timeout=HANGS_SECONDS)
    if (found := re.search(rf"^{name}:([\d.]+)", text.decode(), re.M)) is None:
        raise servers.Failure(f"the INFO of {node.binary} has no {name}")
    return float(found[1])


class Side(abc.ABC):
    """The servers of one program in one set-up. Any thread may call `stop`."""
    has_features = True  # users and keyspace events
    is_steady = False  # the servers choose the time of their deferred work, as they do by default

    def __init__(self, binary: str, setup: str) -> None:
        self.setup, self.is_durable = setup, setup in DURABLE
        self.stopping, self.stopped = threading.Lock(), threading.Event()
        self.cleanup = contextlib.ExitStack()
        self.stage = self.cleanup.enter_context(servers.Stage(binary, None, binary))

    def start(self, cache_mb: int, flags: Sequence[str] = ()) -> None:
        evicts = ["--maxmemory", f"{cache_mb}mb", "--maxmemory-policy", "allkeys-lru"]
        with self.stopping:
            self.sleep(0)  # raises if another thread has stopped this side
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
        return Times([cpu_s_of(pid) for pid in self.pids], time.monotonic())

    def since(self, before: Times) -> Times:
        now = self.clocks()
        return Times(subtract(now.cpu_s, before.cpu_s), now.wall_s - before.wall_s)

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
            return not working and sum(spent.cpu_s) < spent.wall_s / 20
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
    def finish(self, keys_die: bool, minutes: float) -> list[float]:
        """Makes the servers do the work that they have deferred in so many minutes of a modest
        server's requests. Returns the CPU time that each has spent on work that was not yet due."""

    def owed_s(self) -> float:
        """Each server's CPU time for deferred work that `finish` cannot bring about."""
        return 0

    def progress(self, process: int) -> Progress:
        return Progress(cpu_s_of(self.pids[process]), 0)


def busy(threads: list[int]) -> list[int]:
    """Returns those that can run, or wait for the disk."""
    found = []
    for thread in threads:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has ended
            stat = pathlib.Path(f"/proc/{thread}/task/{thread}/stat").read_text()
            if stat.rpartition(") ")[2][0] in "RD":
                found.append(thread)
    return found


def children_s(valkey: Node) -> float:
    return info(valkey, "used_cpu_sys_children") + info(valkey, "used_cpu_user_children")


class Valkey(Side):
    def start_servers(self, flags: list[str]) -> list[Node]:
        primary, *_ = self.stage.start(
            "valkey" if self.setup in ALONE else "valkey-replicas",
            ["--appendonly", "yes" if self.is_durable else "no", "--repl-backlog-size", "1mb",
             *([] if self.is_steady else ["--auto-aof-rewrite-percentage", "0"]), *flags])
        return [primary]

    def aof_bytes(self) -> float:
        return info(self.asked[0], "aof_current_size")

    def close_accounts(self) -> None:
        if self.is_durable:
            self.logged_bytes = self.aof_bytes()

    def finish(self, keys_die: bool, minutes: float) -> list[float]:
        self.sleep(EXPIRY_S if keys_die else 1)
        return [0] * len(self.pids)

    def owed_s(self) -> float:
        """By default, Valkey rewrites its AOF when that has doubled and has 64 MB."""
        if not self.is_durable:
            return 0
        primary = self.asked[0]
        grown, before_s = self.aof_bytes() - self.logged_bytes, children_s(primary)
        servers.call(primary, "BGREWRITEAOF", timeout=HANGS_SECONDS)
        self.wait_until(lambda: not info(primary, "aof_rewrite_in_progress"), "a rewrite ends", .2)
        base = self.aof_bytes()
        return (children_s(primary) - before_s) * grown / max(base, (64 << 20) - base)

    def progress(self, process: int) -> Progress:
        node = self.stage.running[process]
        rewrites = info(node, "aof_rewrites") - info(node, "aof_rewrite_in_progress")
        return Progress(cpu_s_of(self.pids[process]) + children_s(node), round(rewrites))


class Kvrocks(Side):
    """Its deferred work has a flush of its memtables, but no share of the compactions to come."""
    has_features = False
    refuses = ("jobs", "streams")  # loads with XADD MAXLEN ~

    def start_servers(self, flags: list[str]) -> list[Node]:
        return list(self.stage.start("kvrocks", ["--workers", "1", *flags]))

    def close_accounts(self) -> None:
        servers.call(self.asked[0], "FLUSHMEMTABLE", timeout=HANGS_SECONDS)
        self.await_all_threads()

    def finish(self, keys_die: bool, minutes: float) -> list[float]:
        self.close_accounts()
        self.sleep(1)
        return [0]


def checkpoint_age_of(binary: str) -> float:
    """The age in seconds at which that server checkpoints a buffer that is not full."""
    said = subprocess.run([binary, "--version"], capture_output=True, text=True).stdout
    if (version := re.match(r"cartwheel (\d+)\.(\d+)", said)) is None:
        raise servers.Failure(f"{binary} is no server of Cartwheel")
    return 60 if (int(version[1]), int(version[2])) < (0, 6) else 900


def due_share(logged_bytes_a_minute: float, age_s: float) -> float:
    """The share of a checkpoint of one minute's writes that a server pays for each minute.

    A checkpoint after n minutes has more keys, and costs about the square root of n times as much.
    The share is at most 1, because any further checkpoints begin by themselves."""
    checkpoints_a_minute = max(60 / age_s, logged_bytes_a_minute / CHECKPOINT_BYTES)
    return math.sqrt(min(1, checkpoints_a_minute))


class Cartwheel(Side):
    def __init__(self, binary: str, setup: str, checkpoint_age_s: float) -> None:
        super().__init__(binary, setup)
        self.checkpoint_age_s = checkpoint_age_s

    def start_servers(self, flags: list[str]) -> list[Node]:
        own = [] if self.is_steady else ["--tombstone-min-age", str(TOMBSTONE_AGE_S)]
        if self.setup in ALONE:  # the defaults, which Stage lowers for one node
            own += ["--n", "3", "--r", "2", "--w", "2"]
        elif not self.is_steady:  # for a busy machine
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

    def force_checkpoint(self) -> list[float]:
        """No command asks for a checkpoint, but a low bound on the caches begins one. Returns the
        CPU time that each node has spent on it beside its loop."""
        def beside_loops() -> list[float]:
            return [cpu_s_of(pid) - servers.thread_us(pid, pid) / 1e6 for pid in self.pids]
        if not self.is_durable:
            return [0] * len(self.pids)
        before = beside_loops()
        self.configure("maxmemory", 1)
        self.await_all_threads()
        self.configure("maxmemory", 0)
        return subtract(beside_loops(), before)

    def logged_bytes(self) -> list[float]:
        return [info(node, "cartwheel_log_bytes_written") for node in self.asked]

    def close_accounts(self) -> None:
        self.force_checkpoint()
        self.logged_before = self.logged_bytes()

    def has_no_backlog(self) -> bool:
        """A node that writes no tombstones has none pending, so this holds for it at once."""
        return not any(node.status("tombstones-pending") for node in self.asked)

    def finish(self, keys_die: bool, minutes: float) -> list[float]:
        checkpoints = [self.force_checkpoint()]
        self.sleep(EXPIRY_S + 1.6 * TOMBSTONE_AGE_S if keys_die else 1)
        if keys_die:
            self.wait_until(self.has_no_backlog, "the tombstones are reaped", 1)
            checkpoints.append(self.force_checkpoint())
        logged = subtract(self.logged_bytes(), self.logged_before)
        return [sum(spent_s) * (1 - due_share(own / minutes, self.checkpoint_age_s))
                for own, *spent_s in zip(logged, *checkpoints)]

    def progress(self, process: int) -> Progress:
        node = self.asked[process]
        return Progress(cpu_s_of(self.pids[process]), round(info(node, "cartwheel_checkpoints")),
                        node.status("tombstones-dropped") > 0)
