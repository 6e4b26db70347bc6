#!/usr/bin/python3
"""Fills a live ring of the first release, kills it, and converts it under random kills.

CARTWHEEL_FIRST_RELEASE names the binary of the first release, and CARTWHEEL today's. Afterwards
every key must have the same siblings and the same expiry, and all hints must be delivered."""

import argparse
import hashlib
import itertools
import os
import pathlib
import random
import re
import sys
import time
from typing import Any, Iterable, Iterator

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))

import cluster  # noqa: E402
import first_release  # noqa: E402

HARNESS: Any = cluster  # it has no annotations
PIPELINE = 200
PATIENT_MS = 20_000  # no request shall fail because the machine is busy
MOST_KILLS = 60  # of one node

Command = tuple[Any, ...]


def pipelined(node: Any, db: int, commands: Iterable[Command]) -> Iterator[Any]:
    """Yields the replies. Raises the first error."""
    remaining = iter(commands)
    with node.connect(120) as connection:
        connection.call("SELECT", db)
        while batch := list(itertools.islice(remaining, PIPELINE)):
            connection.send_bytes(b"".join(HARNESS.encoded(*command) for command in batch))
            for _ in batch:
                reply = connection.read()[1]
                if isinstance(reply, cluster.ReplyError):
                    raise reply
                yield reply


def random_write(key: str, chance: random.Random) -> Command:
    size = 2_000_000 if chance.random() < 0.0001 else chance.choice((10, 100, 100, 300, 3000))
    value = chance.randbytes(chance.randrange(size))
    return chance.choice((
        ("SET", key, value), ("SET", key, value), ("DYN.PUT", key, "", value), ("DEL", key),
        ("SET", key, value, "PXAT", first_release.FAR_MS + chance.randrange(1000))))


def write(nodes: list[Any], keys: list[str], chance: random.Random) -> None:
    for db, node in zip(first_release.DATABASES, itertools.cycle(nodes)):
        for _ in pipelined(node, db, (random_write(key, chance) for key in keys)):
            pass


def read(node: Any, keys: list[str]) -> dict[tuple[int, str], bytes]:
    """A digest of each live key."""
    found = {}
    for db in first_release.DATABASES:
        replies = pipelined(node, db, ((name, key) for key in keys
                                       for name in ("PEXPIRETIME", "DYN.SIBLINGS")))
        for key, expiry, siblings in zip(keys, replies, replies):
            if expiry != -2:
                text = f"{expiry} {first_release.describe_siblings(siblings)}"
                found[db, key] = hashlib.sha256(text.encode()).digest()
    return found


def heap_megabytes(node: Any) -> float:
    """The node's memory, without the pages of its files."""
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    found = re.search(r"RssAnon:\s*(\d+) kB", status)
    return int(found[1]) / 1000 if found else 0


def convert(node: Any, chance: random.Random) -> str:
    """Kills the node at ever later random times, until it has started. Returns the figures."""
    seconds, heap, longest = 0.02, 0.0, 0.0
    logs: list[str] = []
    while not logs or "data in" not in logs[-1]:
        assert len(logs) < MOST_KILLS, logs[-1]
        pathlib.Path(node.log_path).write_text("")
        began = time.monotonic()
        node.start()
        deadline = began + chance.uniform(seconds / 2, seconds)
        while time.monotonic() < deadline and "data in" not in node.log():
            heap = max(heap, heap_megabytes(node))
            time.sleep(0.005)
        assert node.process.poll() is None, node.log()
        longest = max(longest, time.monotonic() - began)
        node.kill()
        logs.append(node.log())
        seconds *= 1.2
    writing = [log for log in logs if "conversion: writing" in log]
    assert writing, "nothing was converted"
    return (f"{len(logs) - 1} kills, {sum('conversion: done' not in log for log in writing)} while "
            f"it wrote; its longest start took {longest:.1f} s, and {heap:.0f} MB of heap")


def tree_megabytes(node: Any) -> float:
    return pathlib.Path(node.directory, "store", "tree.mdb").stat().st_size / 1e6


def fill(ring: Any, keys: list[str], chance: random.Random) -> None:
    """Leaves records in trees and logs. The last node misses writes, so the others have hints."""
    for _ in range(2):
        write(ring.nodes, keys, chance)
    for node in ring.nodes:
        assert node.stop() == 0
    ring.start()
    ring.nodes[2].kill()
    write(ring.nodes[:2], chance.sample(keys, len(keys) // 5), chance)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=50_000, help="in each of three databases")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    arguments = parser.parse_args()
    if "CARTWHEEL_FIRST_RELEASE" not in os.environ:
        parser.error("CARTWHEEL_FIRST_RELEASE must name the binary of the first release")
    print(f"seed {arguments.seed}", flush=True)
    chance = random.Random(arguments.seed)
    keys = [f"key:{number}" for number in range(arguments.keys)]
    ring = HARNESS.Cluster(3, replica_timeout=PATIENT_MS, **first_release.WITH_FALLBACK)
    for node in ring.nodes:
        node.binary = os.environ["CARTWHEEL_FIRST_RELEASE"]
    with ring:
        fill(ring, keys, chance)
        before = read(ring.nodes[0], keys)
        hints = sum(node.status("hints-pending") for node in ring.nodes[:2])
        assert before and hints > 0
        print(f"{len(before)} live keys, {hints} hints", flush=True)
        for node in ring.nodes:
            node.kill()

        for number, node in enumerate(ring.nodes):
            node.binary = cluster.BINARY
            size = tree_megabytes(node)
            print(f"node {number}: {convert(node, chance)}; its tree went from {size:.0f} to "
                  f"{tree_megabytes(node):.0f} MB", flush=True)
        ring.start()
        HARNESS.wait_until(lambda: not any(node.status("hints-pending") for node in ring.nodes),
                           "the hints' delivery", 600)
        after = read(ring.nodes[2], keys)
        differing = sorted({key for key, _ in before.items() ^ after.items()})
        delivered = sum(node.status("hints-delivered") for node in ring.nodes)
        print(f"{len(differing)} keys differ, {delivered} hints delivered")
        assert not differing, differing[:10]
        assert not any(node.status("hints-given-up") for node in ring.nodes)


if __name__ == "__main__":
    main()
