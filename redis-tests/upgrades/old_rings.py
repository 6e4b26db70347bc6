#!/usr/bin/python3
"""Whole rings of releases 0.1.0 to 0.4.0: it leaves one behind in disorder, and converts it.

The ring ends during a join, with hints, a strict database where the release has one, and a late
node that has missed a flush and writes. This writes the sample that test_old_levels.py reads:

    CARTWHEEL_LEVEL3=BINARY_OF_0.4.0 PYTHONPATH=redis-tests redis-tests/upgrades/old_rings.py"""

import json
import os
import pathlib
import shutil
import unittest
from typing import Any, Callable

import make_directories as writers
import samples
from cluster import BINARY, Cluster, Node, wait_until
from refusals import expect_refusal

SAMPLE = samples.FORMATS / "legacy" / "level3-ring"
NODES = 5  # the last one joins
LATE = 3  # its number
STRICT_DB = 7
FLUSHED_DB = 8
BACKUP = "backup.rdb"


def call(node: Node, *command: Any, db: int = 0) -> Any:
    with node.connect() as connection:
        connection.call("SELECT", db)
        return connection.call(*command)


def keys_at(node: Node) -> dict[str, str]:
    with node.connect() as connection:
        return samples.read_keys(connection.call)


def write(node: Node, level: int, *by_level: Callable[[samples.Call], None] | None) -> None:
    with node.connect() as connection:
        for writer in filter(None, by_level[:level + 1]):
            connection.call("SELECT", 0)
            writer(connection.call)


def fill(ring: Cluster, level: int) -> dict[str, Any]:
    """Returns the dumps, and the keys of the backup. Release 0.1.0 makes no backups."""
    first = ring.nodes[0]
    write(first, level, writers.write_first, writers.write_level1, None, writers.write_documents)
    call(first, "SET", "flushed late", "v", db=FLUSHED_DB)
    if level >= 2:
        call(first, "DYN.STRICT", STRICT_DB, "ON")
    call(first, "RPUSH", "jobs", 1, 2, 3, db=STRICT_DB)
    answers: dict[str, Any] = {"level": level, "saved": keys_at(first)}
    answers["dumps"] = {key: call(first, "DUMP", key).hex()
                        for key in writers.DUMPED if f"0 {key}" in answers["saved"]}
    if level >= 1:
        call(first, "SAVE")
        pathlib.Path(first.directory, "dump.rdb").rename(pathlib.Path(ring.directory, BACKUP))
    return answers


def leave_behind(ring: Cluster, level: int, binary: str, kills: bool) -> dict[str, Any]:
    """Runs a ring of four that has not started. Returns all that a later binary must find."""
    for node in ring.nodes:
        node.binary = binary
    first = ring.start().nodes[0]
    answers = fill(ring, level)
    late_id = ring.nodes[LATE].id()
    ring.nodes[LATE].kill()
    for node in ring.nodes[:LATE]:
        node.await_down(late_id)
    call(first, "FLUSHDB", db=FLUSHED_DB)
    write(first, level, writers.change, writers.change_level1, None, writers.change_documents)
    call(first, "LMOVE", "jobs", "taken", "LEFT", "RIGHT", db=STRICT_DB)
    assert sum(node.status("hints-pending") for node in ring.nodes[:LATE]) > 0
    joiner = ring.new_node(transfer_rate=1000)
    joiner.binary = binary
    ring.nodes.append(joiner)
    joiner.start()
    wait_until(joiner.serves, joiner.log)
    answers["keys"] = keys_at(first)
    assert first.status("ring-phase") != 0
    for node in ring.nodes:
        node.kill() if kills else node.stop()
        node.binary = BINARY
    del joiner.options["transfer_rate"]
    return answers


class ConvertingTest(unittest.TestCase):
    maxDiff = None

    def check_conversion(self, ring: Cluster, answers: dict[str, Any]) -> None:
        """No node of the ring runs."""
        late = ring.nodes[LATE]
        early = [node for node in ring.nodes if node is not late]
        for node in ring.nodes:
            expect_refusal(node, rf"ring is at level {answers['level']}, .* No file was changed.*"
                                 r"0\.5\.0 .*DYN\.UPGRADE.*--convert yes")
            node.options.update(convert="yes", upgrade_delay=0)
        for node in early:
            node.start()
        for node in early:
            wait_until(node.serves, node.log)
        late.start()
        ring.wait_ready()
        for node in ring.nodes:
            wait_until(lambda: node.status("hints-pending") == 0, "the hints' delivery")
            self.assertEqual((node.status("level"), node.status("states-refused")), (4, 0))
            self.assertNotIn("joins both states", node.log())
            self.assertEqual(keys_at(node), answers["keys"])

        call(late, "DYN.UPGRADE")
        for node in ring.nodes:
            node.kill()
            del node.options["convert"]
        ring.start()
        self.assertEqual(late.status("level"), 5)
        self.assertEqual(keys_at(late), answers["keys"])
        self.assertEqual(call(late, "LPOP", "jobs", db=STRICT_DB), b"2")
        self.assertEqual(len(call(late, "DYN.STRICT")), 1 if answers["level"] >= 2 else 0)

    def check_backup_and_dumps(self, old: Cluster, answers: dict[str, Any]) -> None:
        ring = Cluster(1)
        node = ring.nodes[0]
        if answers["level"] >= 1:
            pathlib.Path(node.directory).mkdir()
            shutil.copy(pathlib.Path(old.directory, BACKUP), f"{node.directory}/dump.rdb")
        with ring, node.connect() as connection:
            self.assertEqual(keys_at(node), answers["saved"] if answers["level"] >= 1 else {})
            self.assertGreater(len(answers["dumps"]), 5)
            for key, dump in answers["dumps"].items():
                connection.call("RESTORE", "restored", 0, bytes.fromhex(dump), "REPLACE")
                self.assertEqual(samples.describe(connection.call, b"restored"),
                                 answers["saved"]["0 " + key])


def unpacked() -> tuple[Cluster, dict[str, Any]]:
    """The ring of the sample, on new ports. It is not started."""
    ring = Cluster(NODES)
    shutil.rmtree(ring.directory)
    samples.unpack(SAMPLE.with_suffix(".tar.xz"), ring.directory)
    return ring, json.loads(SAMPLE.with_suffix(".json").read_text(encoding="ascii"))


def main() -> None:
    ring = Cluster(NODES - 1)
    try:
        answers = leave_behind(ring, 3, os.environ["CARTWHEEL_LEVEL3"], kills=True)
        for number, node in enumerate(ring.nodes):
            pathlib.Path(node.log_path).unlink()
            pathlib.Path(node.directory).rename(pathlib.Path(ring.directory, f"node{number}"))
        samples.pack(pathlib.Path(ring.directory), SAMPLE.with_suffix(".tar.xz"))
    finally:
        ring.stop()
    text = json.dumps(answers, indent=1, sort_keys=True) + "\n"
    SAMPLE.with_suffix(".json").write_text(text, encoding="ascii")


if __name__ == "__main__":
    main()
