"""Decides whether the history of one object is linearizable.

It is, if one order of its operations explains all replies, and that order keeps real time. An
operation with an unknown outcome may take effect once, at any time after it began, or never.

The checker walks through the history, and keeps each world that explains it so far. Its cost is
linear in the history's length, but factorial in the writes that are open at once. A write with an
unknown outcome stays open for ever, so a load must bound those."""

import dataclasses
from collections.abc import Hashable, Sequence
from typing import Any

from strict.models import READ, Action, Model

UNKNOWN = "(unknown)"
SHOWN = 12  # operations and states in a report

# A state, and the open operations that have already taken effect in it.
World = tuple[Hashable, frozenset[int]]


@dataclasses.dataclass(frozen=True)
class Operation:
    client: int
    began: float
    ended: float
    action: Action
    reply: Any

    def __str__(self) -> str:
        return (f"{self.began:.4f} to {self.ended:.4f}, client {self.client}: "
                f"{self.action} -> {self.reply!r}")


def find_anomaly(model: Model, history: Sequence[Operation]) -> str | None:
    """Describes the first reply that no order explains."""
    worlds: set[World] = {(model.initial, frozenset())}
    open_now: dict[int, Operation] = {}
    ended: list[Operation] = []
    for _, is_end, number in _events(history):
        if not is_end:
            open_now[number] = history[number]
            continue
        later = _worlds_after(number, model, worlds, open_now)
        operation = open_now.pop(number)
        if not later:
            states = list({state for state, _ in worlds})[:SHOWN]
            return "\n".join([f"no order explains {operation}", f"  possible states: {states}",
                              *(f"  ended: {other}" for other in ended[-SHOWN:]),
                              *(f"  open:  {other}" for other in open_now.values())])
        worlds = later
        ended.append(operation)
    return None


def _events(history: Sequence[Operation]) -> list[tuple[float, bool, int]]:
    """At equal times, beginnings come first: such operations count as concurrent."""
    events = []
    for number, operation in enumerate(history):
        if operation.reply != UNKNOWN:
            events += [(operation.began, False, number), (operation.ended, True, number)]
        elif operation.action != READ:
            events.append((operation.began, False, number))
    return sorted(events)


def _worlds_after(ending: int, model: Model, worlds: set[World],
                  open_now: dict[int, Operation]) -> set[World]:
    """Lets open operations take effect in each order, until the ending one has done so."""
    found: set[World] = set()
    seen, to_visit = set(worlds), list(worlds)
    while to_visit:
        state, done = to_visit.pop()
        if ending in done:
            found.add((state, done - {ending}))
            continue
        for number in open_now.keys() - done:
            next_state, reply = model.apply(state, open_now[number].action)
            world = (next_state, done | {number})
            if open_now[number].reply in (UNKNOWN, reply) and world not in seen:
                seen.add(world)
                to_visit.append(world)
    return found
