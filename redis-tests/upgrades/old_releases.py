"""The binaries of the releases that share a ring with today's. `make soak` builds them."""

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


LEVEL0 = Release(0, "0.1.0", os.environ["CARTWHEEL_LEVEL0"], "this node is at level 0: upgrade it")
LEVEL1 = Release(1, "0.2.0", os.environ["CARTWHEEL_LEVEL1"], "levels up to 1: upgrade this node")
LEVEL2 = Release(2, "0.3.0", os.environ["CARTWHEEL_LEVEL2"], "levels up to 2: upgrade this node")
LEVEL3 = Release(3, "0.4.0", os.environ["CARTWHEEL_LEVEL3"], "levels up to 3: upgrade this node")
LEVEL4 = Release(4, "0.5.0", os.environ["CARTWHEEL_LEVEL4"], "levels up to 4: upgrade this node")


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
