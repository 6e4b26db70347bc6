"""The steady run of bench/run_workloads: paced loads on servers that are forced to nothing."""

import itertools
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

from workload_client import WrongReply
from workload_costs import LATER, Plan, Player, compare_replies, fill_both
from workload_report import Row
from workload_sides import Progress, Side
from workloads import CONNECTIONS

STEP_REQUESTS = 16 * CONNECTIONS  # a load sends so many in its turn
LOOK_S = 5  # between two questions for a server's progress


class Mark(NamedTuple):
    requests: int
    progress: Progress


class Span(NamedTuple):
    """The part of a run that counts for one server."""
    requests: int
    cpu_s: float
    whole_cycles: int


def span_of(marks: Sequence[Mark], keys_die: bool) -> Span:
    """Leaves out the time before the server reaps, unless that is the whole run. Of the rest, it
    takes the whole cycles, if there are any."""
    if keys_die and len(reaping := [mark for mark in marks if mark.progress.has_reaped]) > 1:
        marks = reaping
    ends = [mark for before, mark in itertools.pairwise(marks)
            if mark.progress.cycles != before.progress.cycles]
    first, *_, last = ends if len(ends) > 1 else marks
    return Span(last.requests - first.requests, last.progress.cpu_s - first.progress.cpu_s,
                last.progress.cycles - first.progress.cycles if len(ends) > 1 else 0)


class SteadyLine:
    """One workload on both sides of one set-up."""

    def __init__(self, sides: Sequence[Side], plan: Plan, depth: int) -> None:
        self.plan, self.depth, self.setup = plan, depth, sides[0].setup
        self.name = f"{self.setup:10} {plan.workload.name:11}"
        self.players = [Player(side, plan.workload) for side in sides]
        self.requests, self.reply_bytes = 0, [0, 0]
        self.marks: list[list[list[Mark]]] = [[[] for _ in side.pids] for side in sides]

    def begin(self) -> None:
        theirs, ours = self.players
        fill_both(theirs, ours, self.plan)
        for player in self.players:
            player.connect(str(self.depth))
            player.play(self.plan.warm_up)

    def step(self) -> None:
        burst = self.plan.next_burst(STEP_REQUESTS // CONNECTIONS // self.depth, self.depth)
        for index, player in enumerate(self.players):
            self.reply_bytes[index] += player.play(burst).reply_bytes
        self.requests += STEP_REQUESTS

    def look(self) -> None:
        for player, marks in zip(self.players, self.marks):
            for process, own in enumerate(marks):
                own.append(Mark(self.requests, player.side.progress(process)))

    def end(self) -> None:
        self.look()
        compare_replies(str(self.depth), *self.reply_bytes)
        for player, marks, spans in zip(self.players, self.marks, self.spans()):
            has_reaped = all(own[-1].progress.has_reaped for own in marks)
            share = min(span.requests for span in spans) / self.requests
            print(f"{self.name} {type(player.side).__name__} counts {share:.0%} of the run, with",
                  min(span.whole_cycles for span in spans), "whole cycles",
                  *(["and no reaping"] if self.plan.workload.keys_die and not has_reaped else []))

    def spans(self) -> list[list[Span]]:
        return [[span_of(own, self.plan.workload.keys_die) for own in side] for side in self.marks]

    def row(self) -> Row:
        theirs, ours = ([{str(self.depth): 1e6 * span.cpu_s / span.requests, LATER: 0}
                         for span in side] for side in self.spans())
        return Row(self.setup, self.plan.workload.name, theirs, ours)


def play_steadily(lines: Sequence[SteadyLine], seconds: float, rate: float) -> list[Row]:
    """Each line gets `rate` requests a second. A line with a wrong reply gets no row."""
    live = list(lines)

    def on_each(action: Callable[[SteadyLine], None]) -> None:
        for line in list(live):
            try:
                action(line)
            except WrongReply as error:
                print(f"{line.name} WRONG REPLY: {error}", flush=True)
                live.remove(line)
                for player in line.players:
                    player.side.stop()

    on_each(SteadyLine.begin)
    began = next_look = time.monotonic()
    steps = 0
    while live and (steps == 0 or time.monotonic() < began + seconds):
        if time.monotonic() >= next_look:
            on_each(SteadyLine.look)
            next_look = time.monotonic() + LOOK_S
        on_each(SteadyLine.step)
        steps += 1
        time.sleep(max(0, began + min(seconds, steps * STEP_REQUESTS / rate) - time.monotonic()))
    if (reached := steps * STEP_REQUESTS / (time.monotonic() - began)) < .95 * rate and live:
        print(f"TOO SLOW: each load got only {reached:.0f} requests a second")
    on_each(SteadyLine.end)
    return [line.row() for line in live]
