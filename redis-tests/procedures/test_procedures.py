#!/usr/bin/python3
"""Plays the procedures of the operator's pages on rings with different settings.

After each row, all nodes must serve, and all that the manual promises to keep must be whole.
Without arguments, this plays one row of each procedure."""

import argparse
import contextlib
import multiprocessing
import signal
import sys
from collections.abc import Iterator

from procedures import table
from procedures.procedure import PROCEDURES

SKIPPED = 77


def parse_arguments() -> tuple[argparse.Namespace, list[table.Row]]:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME",
                        help="a procedure, or a row such as retire:engine=memory,nodes=2")
    parser.add_argument("--all", action="store_true", help="the whole table")
    parser.add_argument("--seed", type=int, default=1, help="chooses the sample")
    parser.add_argument("--jobs", type=int, default=8, help="rows at a time; they mostly wait")
    parser.add_argument("--list", action="store_true", help="only print the rows")
    arguments = parser.parse_args()
    names = list(PROCEDURES) if arguments.all else arguments.names
    try:
        rows = [row for name in names for row in table.rows_named(name)]
    except ValueError as error:
        parser.error(str(error))
    return arguments, rows or table.sample(arguments.seed)


def playable(rows: list[table.Row]) -> list[table.Row]:
    lacking = {row.procedure: PROCEDURES[row.procedure].lacks() for row in rows}
    for name, lacks in lacking.items():
        if lacks:
            print(f"skipped: {name} needs {lacks}")
    return [row for row in rows if not lacking[row.procedure]]


@contextlib.contextmanager
def tidying_at_sigterm() -> Iterator[None]:
    earlier = signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, earlier)


def play(row: table.Row) -> table.Outcome:
    with tidying_at_sigterm():  # the row then ends its nodes
        return table.play(row)


def main() -> int:
    arguments, rows = parse_arguments()
    if arguments.list:
        print(*rows, sep="\n")
        return 0
    rows = playable(rows)
    if not rows:
        return SKIPPED
    failed = []
    # The pool ends idle workers by SIGTERM, and waits for them. They must inherit no handler,
    # because Python forgets a signal that a handler gets just after the fork.
    workers = multiprocessing.get_context("spawn")
    # A process keeps its claims on ports until it ends, so each row gets a new one.
    with tidying_at_sigterm(), workers.Pool(arguments.jobs, maxtasksperchild=1) as pool:
        for outcome in pool.imap_unordered(play, rows):
            print(f"{'FAILED' if outcome.failure else 'ok':6} {outcome.seconds:5.1f} s",
                  outcome.row, flush=True)
            if outcome.failure:
                print(outcome.failure, flush=True)
                failed.append(outcome.row)
    print(f"{len(rows) - len(failed)} of {len(rows)} rows hold")
    for row in failed:
        print(f"replay: PYTHONPATH=redis-tests redis-tests/procedures/test_procedures.py {row}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
