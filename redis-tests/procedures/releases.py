"""Procedures that change the binary: docs/upgrading.md.

CARTWHEEL_LEVEL0 to CARTWHEEL_LEVEL3 name the servers of releases 0.1.0 to 0.4.0."""

import os
from typing import Any

from cluster import BINARY, pairs, wait_until
from procedures.members import add_by_join
from procedures.procedure import procedure
from procedures.trial import Member, Trial

# Release 0.1.0 has no users, no certificates and no modes.
AS_IN_LEVEL_0 = {"users": "none", "tls": "secret none", "mode": "both"}


def beginning_with(variable: str) -> dict[str, Any]:
    """The arguments of a procedure whose ring begins with that release, and equal partitions."""
    def prepare(trial: Trial) -> None:
        for node in trial.nodes:
            node.binary = os.environ[variable]
    return {"prepare": prepare, "lacks": lambda: "" if os.environ.get(variable) else variable,
            "placement": "equal"}


def change_binary(trial: Trial, binary: str) -> None:
    """Release 0.1.0 cannot say when it is safe to stop. So the nodes only wait for each other."""
    def change(node: Member) -> None:
        node.binary = binary
    trial.restart_each(change, asks_first=False)


def try_and_upgrade(trial: Trial) -> None:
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


@procedure(**beginning_with("CARTWHEEL_LEVEL0"), **AS_IN_LEVEL_0)
def upgrade_from_level_0(trial: Trial) -> None:
    try_and_upgrade(trial)


@procedure(**beginning_with("CARTWHEEL_LEVEL1"))
def upgrade_from_level_1(trial: Trial) -> None:
    try_and_upgrade(trial)


@procedure(**beginning_with("CARTWHEEL_LEVEL2"))
def upgrade_from_level_2(trial: Trial) -> None:
    try_and_upgrade(trial)


@procedure(**beginning_with("CARTWHEEL_LEVEL3"))
def upgrade_from_level_3(trial: Trial) -> None:
    try_and_upgrade(trial)


@procedure(**beginning_with("CARTWHEEL_LEVEL0"), **AS_IN_LEVEL_0)
def join_at_level_0_and_go_back(trial: Trial) -> None:
    old = trial.nodes[0].binary
    change_binary(trial, BINARY)
    add_by_join(trial)
    trial.check()
    change_binary(trial, old)
    trial.check()
    assert "set aside" not in trial.nodes[-1].log(), "the joined node has lost records"
