"""Plays a workload on both sides of bench/run_workloads, and works out what a request costs."""
# mypy: allow-untyped-calls

import itertools
import math
import statistics
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from instruction_loads import Command
from workload_client import Client, Pipeline, WrongReply, encode
from workload_sides import ALONE, HANGS_SECONDS, Side, Times, Valkey
from workloads import CONNECTIONS, READS, Request, Workload

ROUNDS = 4
LATER = "later"
WHOLE_MINUTE = 10  # at this scale, a plan has the requests of a modest server's minute
WAIT, WAIT_REPLY = ("WAIT", 1, 0), b":1\r\n"
ADD_USER = ("ACL", "SETUSER", "app", "on", ">for-this-run", "~app:*", "&app:*", "+@all",
            "-@dangerous")
FIRST_COMMANDS: dict[str, list[Command]] = {
    "acl": [("AUTH", "app", "for-this-run")],
    "tracking": [("HELLO", 3), ("CLIENT", "TRACKING", "ON")]}

Costs = dict[str, float]  # microseconds for a request: in the bursts of each mode, and LATER


Wave = list[Pipeline]  # one for each connection


class Burst(NamedTuple):
    waves: list[Wave]
    requests_in_wave: int
    with_waits: list[Wave] | None = None  # the same waves, for a Valkey with replicas


class Sample(NamedTuple):
    """One side's burst."""
    times: Times
    requests: int
    reply_bytes: int


def take(source: Iterator[Request], count: int) -> list[Request]:
    return list(itertools.islice(source, count))


def pipeline_of(requests: Sequence[Request], wait: str | None = None) -> Pipeline:
    """If `wait` is "each", WAIT follows each request that writes. If it is "last", one WAIT ends a
    pipeline that writes."""
    commands: list[Command] = []
    has_written = False
    for request in requests:
        commands += request
        if wait and any(command[0] not in READS for command in request):
            has_written = True
            commands += [WAIT] if wait == "each" else []
    return encode([*commands, WAIT] if wait == "last" and has_written else commands)


def replies_in(waves: list[Wave]) -> int:
    return sum(pipeline.replies for wave in waves for pipeline in wave)


def in_parts(commands: Sequence[Command]) -> list[Pipeline]:
    return [encode(commands[first:first + 500]) for first in range(0, len(commands), 500)]


class Plan:
    """All requests of a workload, encoded once for all set-ups."""

    def __init__(self, workload: Workload, modes: Sequence[str], wait: str | None = None) -> None:
        self.workload, self.wait = workload, wait
        data = list(workload.fill())
        scripts = [("SCRIPT", "LOAD", text) for text in workload.scripts]
        self.fill = in_parts(scripts) + in_parts(data)
        self.touch = in_parts([("TYPE", key) for key in dict.fromkeys(words[1] for words in data)])
        self.sources = [workload.requests(client) for client in range(CONNECTIONS)]
        self.compared = pipeline_of(take(self.sources[0], 14))
        self.warm_up = self.next_burst(2, 16)
        waves = workload.many(workload.waves)
        shapes, of_feature = {"1": (3 * waves, 1), "16": (waves, 16)}, (math.ceil(waves / 2), 16)
        self.bursts = {mode: [self.next_burst(*shapes.get(mode, of_feature)) for _ in range(ROUNDS)]
                       for mode in modes}

    def next_burst(self, waves: int, depth: int) -> Burst:
        plain, with_waits = [], []
        for _ in range(waves):
            wave = [take(source, depth) for source in self.sources]
            plain.append([pipeline_of(requests) for requests in wave])
            if self.wait:
                with_waits.append([pipeline_of(requests, self.wait) for requests in wave])
        return Burst(plain, CONNECTIONS * depth, with_waits or None)


class Player:
    """The connections to one side, and the samples of its bursts."""

    def __init__(self, side: Side, workload: Workload) -> None:
        self.side, self.workload = side, workload
        self.may_wait = isinstance(side, Valkey) and side.setup not in ALONE
        self.opened: list[Client] = []
        self.samples: dict[str, list[Sample]] = {}

    def open(self, number: int) -> Client:
        node = self.side.asked[number % len(self.side.asked)]
        self.opened.append(Client(node.connect(HANGS_SECONDS).socket))
        return self.opened[-1]

    def disconnect(self) -> None:
        while self.opened:
            self.opened.pop().socket.close()

    def connect(self, mode: str) -> None:
        self.disconnect()
        if self.side.has_features:
            self.side.configure("notify-keyspace-events", "Egx" if mode == "events" else "")
        self.clients = [self.open(number) for number in range(CONNECTIONS)]
        self.subscribers = [self.open(number) for number in range(len(self.workload.subscribers))]
        for subscriber, channels in zip(self.subscribers, self.workload.subscribers):
            subscriber.subscribe(channels)
        if mode == "events":
            self.open(0).subscribe(["__keyevent@0__:expired"])
        for client in self.clients:
            client.resp3 = mode == "tracking"
        self.play(Burst([[encode(FIRST_COMMANDS.get(mode, [("PING",)]))] * CONNECTIONS], 0))
        self.side.sleep(.3 if self.subscribers else .02)  # the other nodes learn of subscribers

    def play(self, burst: Burst) -> Sample:
        waves = burst.with_waits if self.may_wait and burst.with_waits else burst.waves
        size = -len(WAIT_REPLY) * (replies_in(waves) - replies_in(burst.waves))
        before = self.side.clocks()
        for wave in waves:
            for client, pipeline in zip(self.clients, wave):
                client.socket.sendall(pipeline.data)
            for client, pipeline in zip(self.clients, wave):
                size += len(client.read(pipeline.replies))
            for subscriber in self.subscribers:
                size += len(subscriber.read(self.workload.messages * burst.requests_in_wave))
        self.side.await_loops()
        return Sample(self.side.since(before), len(burst.waves) * burst.requests_in_wave, size)

    def fill(self, plan: Plan) -> list[bytes]:
        """Returns the lines of the first replies: sorted, because a hash has no fixed order."""
        first = self.open(0)
        if self.side.has_features:
            first.exchange(encode([ADD_USER]))
        for part in plan.fill:
            first.exchange(part)
        return sorted(first.exchange(plan.compared).split(b"\n"))

    def warm_up(self, plan: Plan) -> None:
        self.side.close_accounts()
        if self.side.is_durable:  # that has emptied the read caches
            for client in map(self.open, range(len(self.side.asked))):
                for part in plan.touch:
                    client.exchange(part)
        self.connect("16")
        self.play(plan.warm_up)

    def begin_counting(self) -> None:
        self.began = self.side.clocks()

    def reply_bytes(self, mode: str) -> int:
        return sum(sample.reply_bytes for sample in self.samples[mode])

    def idle_rates(self) -> list[float]:
        before = self.side.clocks()
        self.side.sleep(1)
        idle = self.side.since(before)
        return [cpu_s / idle.wall_s for cpu_s in idle.cpu_s]

    def finish(self) -> list[Costs]:
        """Waits for the deferred work, and stops the servers. Returns the costs of each."""
        try:
            early_s = self.side.finish(self.workload.keys_die, self.workload.scale / WHOLE_MINUTE)
            self.side.await_all_threads()
            whole = self.side.since(self.began)
            rates = zip(*(self.idle_rates() for _ in range(3)))
            owed_s = self.side.owed_s()
            return [costs_of(self.samples, whole, process, statistics.median(idle), owed_s - early)
                    for process, (idle, early) in enumerate(zip(rates, early_s))]
        finally:
            self.side.stop()


def fill_both(theirs: Player, ours: Player, plan: Plan) -> None:
    evicts = not ours.side.is_durable and plan.workload.cache_mb < Workload.cache_mb
    if theirs.fill(plan) != ours.fill(plan) and not evicts:
        raise WrongReply("the replies to the first requests differ between the sides")


def compare_replies(mode: str, their_bytes: int, our_bytes: int) -> None:
    share = our_bytes / their_bytes
    if mode != "tracking" and not .85 < share < 1.15:  # invalidations may differ
        raise WrongReply(f"in mode {mode}, replies have {share:.2f} times the other side's bytes")


def play_both(theirs: Player, ours: Player, plan: Plan, when_warm: Callable[[], None]) -> None:
    """Alternates the bursts, so that both sides meet the same noise. Raises WrongReply."""
    both = theirs, ours
    try:
        ours.side.await_steady_state()
        fill_both(theirs, ours, plan)
        for player in both:
            player.warm_up(plan)
        when_warm()
        for player in both:
            player.begin_counting()
        for mode, bursts in plan.bursts.items():
            for player in both:
                player.connect(mode)
            for burst, player in itertools.product(bursts, both):
                player.samples.setdefault(mode, []).append(player.play(burst))
            compare_replies(mode, theirs.reply_bytes(mode), ours.reply_bytes(mode))
    finally:
        for player in both:
            player.disconnect()


def costs_of(samples: dict[str, list[Sample]], whole: Times, process: int, idle_rate: float,
             owed_s: float) -> Costs:
    """`whole` covers the bursts and the deferred work, which all requests share equally."""
    def work_s(times: Times) -> float:
        return times.cpu_s[process] - idle_rate * times.wall_s
    spent_s = {mode: sum(work_s(each.times) for each in own) for mode, own in samples.items()}
    requests = {mode: sum(each.requests for each in own) for mode, own in samples.items()}
    spent_s[LATER] = max(0, work_s(whole) - sum(spent_s.values()) + owed_s)
    requests[LATER] = sum(requests.values())
    return {name: 1e6 * spent_s[name] / requests[name] for name in spent_s}
