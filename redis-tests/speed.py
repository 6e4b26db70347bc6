"""Keeps the machine's speed out of the tests.

A test asserts only what holds on any machine. It hands each figure that depends on speed to this
module, with the figure's bound. A test ignores those figures, and its nodes have long deadlines.

In a timed run the same scenario is a benchmark. Its nodes have the default deadlines, and this
module prints each figure beside its bound. bench/run_bounds runs all tests that way.

Every program except test_*.py is timed. CARTWHEEL_TIMED=1 or 0 overrides that."""

import contextlib
import os
import sys
import time
import unittest
from collections.abc import Iterator

_IS_TEST = os.path.basename(sys.argv[0]).startswith("test_")
TIMED = os.environ.get("CARTWHEEL_TIMED", "0" if _IS_TEST else "1") == "1"
# A test makes deadlines this many times as long, so that a starved process misses none.
STRETCH = 1 if TIMED else 6
# The names of the figures that have missed their bounds.
missed: list[str] = []

# Marks a case that has figures only.
benchmark = unittest.skipUnless(TIMED, "bench/run_bounds runs it")


def _report(what: str, value: float, bound: str, holds: bool) -> None:
    if not TIMED:
        return
    if not holds:
        missed.append(what)
    # unittest leaves its line of dots open.
    print(f"\nfigure: {'ok' if holds else 'MISSED':6} {value:9.4g}  {bound:13}  {what}", flush=True)


def at_most(what: str, value: float, bound: float) -> None:
    _report(what, value, f"at most {bound:g}", value <= bound)


def at_least(what: str, value: float, bound: float) -> None:
    _report(what, value, f"at least {bound:g}", value >= bound)


@contextlib.contextmanager
def within(what: str, seconds: float) -> Iterator[None]:
    """The time of the block is a figure."""
    began = time.monotonic()
    yield
    at_most(f"seconds {what}", time.monotonic() - began, seconds)
