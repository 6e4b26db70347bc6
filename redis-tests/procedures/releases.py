"""Procedures that change the binary: docs/upgrading.md.

CARTWHEEL_LEVEL4 names the server of release 0.5.0."""

import os
from typing import Any

from cluster import BINARY, pairs, wait_until
from procedures.members import add_by_join
from procedures.procedure import procedure
from procedures.trial import Member, Trial

VARIABLE = "CARTWHEEL_LEVEL4"


def take_last_release(trial: Trial) -> None:
    for node in trial.nodes:
        node.binary = os.environ[VARIABLE]


WITH_LAST_RELEASE: dict[str, Any] = {
    "prepare": take_last_release, "lacks": lambda: "" if os.environ.get(VARIABLE) else VARIABLE}


def change_binary(trial: Trial, binary: str) -> None:
    def change(node: Member) -> None:
        node.binary = binary
    trial.restart_each(change)


@procedure(**WITH_LAST_RELEASE)
def upgrade(trial: Trial) -> None:
    """The ring goes to the new binary, back, and forward for good."""
    old = trial.nodes[0].binary
    for binary in (BINARY, old, BINARY):
        change_binary(trial, binary)
        trial.check()
    first = trial.nodes[0]
    first.call("DYN.UPGRADE")
    highest = pairs(first.call("DYN.NODES")[0])["highest-level"]
    for node in trial.nodes:
        wait_until(lambda: node.status("level") == highest, "the level has risen")


@procedure(**WITH_LAST_RELEASE)
def join_before_the_rise_and_go_back(trial: Trial) -> None:
    old = trial.nodes[0].binary
    change_binary(trial, BINARY)
    add_by_join(trial)
    trial.check()
    change_binary(trial, old)
    trial.check()
    assert "set aside" not in trial.nodes[-1].log(), "the joined node has lost records"
