"""The binaries of earlier releases. `make soak` builds them, and names them in CARTWHEEL_LEVEL0 to
CARTWHEEL_LEVEL4."""

import os
import pathlib
from typing import Any, NamedTuple

from cluster import Node
from refusals import expect_refusal, fingerprint


class Release(NamedTuple):
    level: int
    version: str
    binary: str
    is_kept_out: str  # what it logs if it dials a ring of a higher level


def release_of(level: int) -> Release:
    is_kept_out = f"levels up to {level}: upgrade this node" if level else "level 4: upgrade it"
    return Release(level, f"0.{level + 1}.0", os.environ.get(f"CARTWHEEL_LEVEL{level}", ""),
                   is_kept_out)


CONVERTED = [release_of(level) for level in range(4)]  # today's binary converts their directories
LAST = release_of(4)  # it shares a ring with today's


def ask(node: Node, *command: str) -> Any:
    with node.connect() as connection:
        return connection.ask(*command)


def start_in_vain(node: Node, old: Release) -> None:
    """The old binary refuses the directory, and changes no file. That of level 0 spares only the
    tree and the log."""
    def store() -> dict[pathlib.Path, tuple[int, int, int]]:
        return {path: marks for path, marks in fingerprint(node.directory + "/store").items()
                if path.name.startswith("log-") or path.suffix == ".mdb"}
    node.binary = old.binary
    if old.level > 0:
        expect_refusal(node, rf"data is at level \d+, and Cartwheel {old.version} supports levels")
        return
    before = store()
    node.start()
    assert node.wait_end() == 1 and "was written by another version" in node.log(), node.log()
    assert store() == before
