"""A part is a command that takes minutes, and has a result of its own (part_runner.py).

This module makes parts of ctest's tests, and splits those that take long.
"""

import dataclasses
import json
import math
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

# The places of a part that needs an idle machine.
ALONE = sys.maxsize
KNOWN_PROPERTIES = {"COST", "ENVIRONMENT", "LABELS", "PROCESSORS", "RESOURCE_LOCK",
                    "SKIP_RETURN_CODE", "TIMEOUT", "WORKING_DIRECTORY"}


@dataclasses.dataclass(frozen=True)
class Part:
    name: str
    command: list[str]
    environment: dict[str, str] = dataclasses.field(default_factory=dict)
    places: int = 2  # a processor has two, as in scripts/run-tests
    locks: frozenset[str] = frozenset()  # two parts with the same lock never run together
    directory: str | None = None  # by default the root of the tree
    timeout: float = math.inf  # in seconds
    skip_status: int | None = None
    forbidden: str = ""  # the part fails if its output has this text
    # It judges the logs of other parts. So it runs last, and only if none has failed.
    is_sum: bool = False

    def variant(self, suffix: str, command: list[str] | None = None, **variables: str) -> "Part":
        return dataclasses.replace(self, name=f"{self.name}.{suffix}",
                                   command=command or self.command,
                                   environment=self.environment | variables)


def output_of(*command: str) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"cannot list the parts: {' '.join(command)} has failed:\n{done.stderr}")
    return done.stdout


def ctest_parts(build: pathlib.Path, *selection: str) -> list[Part]:
    """One for each test that ctest's arguments select. The dear ones come first."""
    listing = output_of("ctest", "--test-dir", str(build), "--show-only=json-v1", *selection)
    parts: list[tuple[float, Part]] = []
    for test in json.loads(listing[listing.index("{"):])["tests"]:
        given: dict[str, Any] = {one["name"]: one["value"] for one in test.get("properties", [])}
        if unknown := given.keys() - KNOWN_PROPERTIES:
            sys.exit(f"{test['name']} has {min(unknown)}, which scripts/parts.py does not know")
        if "command" not in test:
            sys.exit(f"the program of {test['name']} is not built")
        part = Part(test["name"], test["command"],
                    dict(pair.split("=", 1) for pair in given.get("ENVIRONMENT", [])),
                    given.get("PROCESSORS", 1), frozenset(given.get("RESOURCE_LOCK", [])),
                    given.get("WORKING_DIRECTORY"), given.get("TIMEOUT") or math.inf,
                    given.get("SKIP_RETURN_CODE"))
        parts.append((given.get("COST", 0), part))
    if not parts:
        sys.exit(f"ctest {' '.join(selection)} selects no test in {build}")
    return [part for _, part in sorted(parts, key=lambda pair: -pair[0])]


def cases_in(program: str) -> int:
    """0 unless it is a program of GoogleTest."""
    if not pathlib.Path(program).name.startswith("unit_"):
        return 0
    return len(re.findall(r"^  \w", output_of(program, "--gtest_list_tests"), re.M))


def by_shards(part: Part, cases: int, most_cases: int) -> Iterator[Part]:
    """GoogleTest deals out its cases in turn, so the slow ones of a suite spread."""
    shards = math.ceil(cases / most_cases)
    if shards <= 1:
        yield part
        return
    for index in range(shards):
        yield part.variant(f"{index + 1}-of-{shards}", GTEST_TOTAL_SHARDS=str(shards),
                           GTEST_SHARD_INDEX=str(index))


def take_number(command: list[str], flag: str, default: int) -> int:
    """Removes the flag and its value from the command."""
    if flag not in command:
        return default
    at = command.index(flag)
    del command[at]
    return int(command.pop(at))


def by_seeds(part: Part, most_seeds: int) -> Iterator[Part]:
    """Splits a run of the simulator. Together, the parts play the same seeds in the same way."""
    command = list(part.command)
    first = take_number(command, "--seed", 1)
    seeds = take_number(command, "--seeds", 1)

    def with_seeds(suffix: str, begin: int, count: int, *flags: str) -> Part:
        return part.variant(suffix, [*command, *flags, "--seed", str(begin), "--seeds", str(count)])
    if each := take_number(command, "--matrix", 0):
        for index, cell in enumerate(output_of(command[0], "--cells").split()):
            yield with_seeds(cell, first + index * each, each, "--cell", cell)
    # With these flags, one seed of the whole range must find something.
    elif seeds <= most_seeds or {"--mutant", "--reaches"} & set(command):
        yield part
    else:
        for done in range(0, seeds, most_seeds):
            count = min(most_seeds, seeds - done)
            yield with_seeds(f"{done + 1}-{done + count}", first + done, count)


def split(part: Part, most_cases: int, most_seeds: int) -> Iterator[Part]:
    if pathlib.Path(part.command[0]).name == "cartwheel-sim":
        return by_seeds(part, most_seeds)
    return by_shards(part, cases_in(part.command[0]), most_cases)
