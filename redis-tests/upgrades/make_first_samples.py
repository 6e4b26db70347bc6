#!/usr/bin/python3
"""Makes the samples in tests/formats/legacy with the first release's binary, which CARTWHEEL names.

    PYTHONPATH=redis-tests redis-tests/upgrades/make_first_samples.py

CARTWHEEL_BUILD names a build of the tests, for its library that shifts clocks. NAME0.tar.xz and so
on are data directories. NAME.json has what their nodes answered. The script never overwrites a
file."""

import json
import pathlib
import subprocess
import time
from typing import Any

import cluster
import first_release
import samples

HARNESS: Any = cluster  # it has no annotations
SHIFTED = {"LD_PRELOAD": first_release.WRONG_CLOCK,
           "WRONG_CLOCK": str(first_release.WRITTEN_AT - int(time.time()))}


def new_ring(count: int, **options: Any) -> Any:
    """With `fsync always`, a killed node has lost nothing, even on another machine."""
    ring = HARNESS.Cluster(count, fsync="always", **options)
    for node in ring.nodes:
        node.environment = SHIFTED
    return ring


def write_json(name: str, contents: Any) -> None:
    with (first_release.SAMPLES / f"{name}.json").open("x") as out:
        print(json.dumps(contents, indent=1, sort_keys=True), file=out)


def save(name: str, nodes: list[Any], **answers: Any) -> None:
    for index, node in enumerate(nodes):
        # tar looks for holes only in files that have some.
        sparse = pathlib.Path(f"{node.directory}-sparse")
        subprocess.run(["cp", "-a", "--sparse=always", node.directory, sparse], check=True)
        samples.pack(sparse, first_release.SAMPLES / f"{name}{index}.tar.xz")
    write_json(name, {"ports": [[node.port, node.bus_port] for node in nodes], **answers})


def fill_tree(ring: Any) -> None:
    """A clean stop moves the records from the log into the tree."""
    with ring.nodes[0].connect() as connection:
        first_release.write_first(connection.call)
    for node in ring.nodes:
        assert node.stop() == 0
    ring.start()


def make_ring() -> None:
    """Node 2 misses the later writes. Node 0 is killed with its hints in the log, and node 1 stops
    with its hints in the tree."""
    with new_ring(3, **first_release.WITH_FALLBACK) as ring:
        fill_tree(ring)
        ids = [node.id() for node in ring.nodes]
        killed, stopped, absent = ring.nodes
        assert absent.stop() == 0
        for node, databases in ((killed, [0, 7]), (stopped, [1])):
            with node.connect() as connection:
                first_release.write_later(connection.call, databases)
        HARNESS.wait_until(lambda: killed.status("hints-pending") > 0, "hints")
        HARNESS.wait_until(lambda: stopped.status("hints-pending") > 0, "hints")
        with killed.connect() as connection:
            keys = first_release.read_keys(connection.call)
        hints = [node.status("hints-pending") for node in (killed, stopped)]
        killed.kill()
        assert stopped.stop() == 0
        save("ring", ring.nodes, ids=ids, keys=keys, hints=hints,
             options=first_release.WITH_FALLBACK)


def make_lone_node(name: str, is_killed: bool, **options: Any) -> None:
    with new_ring(1, **options) as ring:
        fill_tree(ring)
        node = ring.nodes[0]
        with node.connect() as connection:
            first_release.write_later(connection.call)
            keys = first_release.read_keys(connection.call)
        ids = [node.id()]
        if is_killed:
            node.kill()
        else:
            assert node.stop() == 0
        save(name, ring.nodes, ids=ids, keys=keys, options=options)


def make_node_without_ring() -> None:
    """The other seeds never start."""
    ring = new_ring(3)
    node = ring.nodes[0]
    try:
        node.start()
        HARNESS.wait_until(lambda: "data in" in node.log(), "the start")
        ids = [node.id()]
        node.kill()
        save("waiting", [node], ids=ids, keys={}, options={})
    finally:
        ring.stop()


def make_dumps() -> None:
    with new_ring(1) as ring, ring.nodes[0].connect() as connection:
        call = connection.call
        first_release.write_first(call)
        write_json("dumps", [{"dump": call("DUMP", key).hex(),
                              "siblings": [value.hex() for value in call("DYN.GET", key)[1]]}
                             for key in ("siblings", "gaps", "empty", "counter", "sketch",
                                         "expiring", b"binary\x00\xff\r\n")])


if __name__ == "__main__":
    make_ring()
    make_lone_node("killed", True)
    make_lone_node("stopped", False, partitioner="md5", placement="tokens", cluster_secret="")
    make_lone_node("memory", True, engine="memory")
    make_node_without_ring()
    make_dumps()
