#!/usr/bin/python3
"""Makes the sample data directories of a level with the binary that CARTWHEEL names.

    PYTHONPATH=redis-tests redis-tests/upgrades/make_directories.py tests/formats/levelN

For each engine, one node stops cleanly and one is killed. Beside each archive, a JSON file has what
that node answered before its end. The script never overwrites a file."""

import json
import pathlib
import sys
from typing import Any

import cluster
import samples
from samples import Call

FAR_MS = 32_503_680_000_000  # the year 3000
SCRIPT = "return {KEYS[1], ARGV[1]}"
LIBRARY = "#!lua name=sample\nredis.register_function('echo', function(_, args) return args[1] end)"
DUMPED = ["string", "hash", "set", "zset", "list", "stream"]


def write_strings(call: Call) -> None:
    call("SET", "string", "first")
    call("SET", "empty", "")
    call("SET", b"binary\x00\xff\r\n", bytes(range(256)))
    call("SET", "long key " * 200, "v")
    call("SET", "expiring", "v", "PXAT", FAR_MS)
    call("INCRBY", "counter", 41)
    call("INCRBYFLOAT", "fraction", "-1.25")
    call("SETBIT", "bits", 1000, 1)
    call("PFADD", "sparse", "a", "b", "c")
    call("PFADD", "dense", *range(3000))
    call("SET", "outlined", "0123456789" * 10_000)
    call("DYN.PUT", "siblings", "", "book")
    call("DYN.PUT", "siblings", "", "lamp")
    call("MSET", "deleted early", "v", "deleted late", "v", "changes type", "v")
    call("DEL", "deleted early")


def write_collections(call: Call) -> None:
    call("HSET", "hash", "a", "1", "b", "", "gone", "x")
    call("HINCRBY", "hash", "count", 7)
    call("SADD", "set", "a", "b", 3)
    call("ZADD", "zset", "-inf", "low", 1.5, "a", 2, "b")
    call("GEOADD", "geo", 13.361389, 38.115556, "Palermo")
    call("RPUSH", "list", "b", "d")
    call("SADD", "expiring set", "a")
    call("PEXPIREAT", "expiring set", FAR_MS + 1)
    for number in range(1, 5):
        call("XADD", "stream", f"{number}-1", "n", number)
    call("XGROUP", "CREATE", "stream", "group", 0)
    call("XREADGROUP", "GROUP", "group", "reader", "COUNT", 2, "STREAMS", "stream", ">")
    # The lmdb engine keeps a collection of this size open, and logs only its changes.
    call("HSET", "open", *(f"{kind} {n}" for n in range(400) for kind in ("field", "value")))


def change(call: Call) -> None:
    """Changes what the other two functions wrote."""
    call("SET", "string", "second")
    call("INCR", "counter")
    call("DEL", "deleted late", "changes type")
    call("RPUSH", "changes type", "element")
    call("HDEL", "hash", "gone")
    call("SADD", "set", "c")
    call("ZINCRBY", "zset", 0.25, "a")
    call("LPUSH", "list", "a")
    call("LINSERT", "list", "BEFORE", "d", "c")
    call("XACK", "stream", "group", "1-1")
    call("XDEL", "stream", "4-1")
    for number in range(5):
        call("HSET", "open", f"field {number}", "changed")
        call("HDEL", "open", f"field {100 + number}")


def write_first(call: Call) -> None:
    call("SELECT", 2)
    call("SET", "flushed", "v")
    call("FLUSHDB")
    call("SET", "after the flush", "v")
    for db in (1, 0):
        call("SELECT", db)
        write_strings(call)
        write_collections(call)
    call("FUNCTION", "LOAD", LIBRARY)


def write_second(call: Call) -> dict[str, Any]:
    """Writes more, and returns all that a later binary must find."""
    for db in (1, 0):
        call("SELECT", db)
        change(call)
    call("SET", "in parts", "abcdefghij" * 500_000)  # too large for one record of the log
    return {
        "script": samples.plain(call("SCRIPT", "LOAD", SCRIPT)),
        "id": samples.plain(call("CLUSTER", "MYID")),
        "token": samples.plain(call("DYN.GET", "siblings")[0]),
        "dumps": {key: call("DUMP", key).hex() for key in DUMPED},
        "keys": samples.read_keys(call),
    }


def make(folder: pathlib.Path, engine: str, end: str) -> None:
    harness: Any = cluster  # it has no annotations
    with harness.Cluster(1, engine=engine) as ring:
        node = ring.nodes[0]
        with node.connect() as connection:
            write_first(connection.call)
        if engine == "lmdb":
            # The first writes are then in the tree, and the second ones in the log.
            node.stop()
            node.start()
            ring.wait_ready()
        with node.connect() as connection:
            answers = write_second(connection.call)
        if end == "killed":
            node.kill()
        elif node.stop() != 0:
            sys.exit(f"the node did not stop cleanly:\n{node.log()}")
        samples.pack(pathlib.Path(node.directory), folder / f"{engine}-{end}.tar.xz")
    with (folder / f"{engine}-{end}.json").open("x", encoding="ascii") as out:
        out.write(json.dumps(answers, indent=1, sort_keys=True) + "\n")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    folder = pathlib.Path(sys.argv[1])
    if (folder / "SHA256SUMS").exists():
        sys.exit(f"{folder} is sealed: new samples belong to a new level")
    if any(folder.glob("*.tar.xz")):
        sys.exit(f"{folder} has its directories already")
    folder.mkdir(exist_ok=True)
    for engine in ("lmdb", "memory"):
        for end in ("stopped", "killed"):
            make(folder, engine, end)


if __name__ == "__main__":
    main()
