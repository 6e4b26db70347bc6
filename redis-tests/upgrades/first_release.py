"""The data of the first release: a load that it understands, and its samples in tests/formats.

A sample's control files name the ports on which its nodes ran. `install` puts in the ports of the
test's own nodes, so that no node dials a stranger."""

import ctypes
import json
import os
import pathlib
import re
import struct
from typing import Any, Callable, Iterable

import cluster
import samples
from samples import Call

SAMPLES = samples.FORMATS / "legacy"
BUILD = os.environ.get("CARTWHEEL_BUILD", os.path.join(cluster.ROOT, "build"))
WRONG_CLOCK = os.path.join(BUILD, "redis-tests", "libwrong_clock.so")
# The samples' nodes believed that it was this time, so that no later clock lies before them.
WRITTEN_AT = 1_700_000_000
FAR_MS = 32_503_680_000_000  # the year 3000
DATABASES = (0, 1, 7)
FLUSHED_DATABASE = 3
# A ring of three has hints only if a key leaves one node over.
WITH_FALLBACK = {"n": 2, "r": 1, "w": 2}
CONTROL_MAGIC = b"CARTWHEEL NODE 2\n"

XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
XXH3.argtypes = (ctypes.c_char_p, ctypes.c_size_t)
XXH3.restype = ctypes.c_uint64


def write_first(call: Call) -> None:
    """Writes every kind of record into three databases, and flushes a fourth."""
    for db in DATABASES:
        call("SELECT", db)
        call("MSET", *(f"{word} {n} of {db}" for n in range(10) for word in ("key", "value")))
        call("MSET", "changed", "old", "deleted", "old", "deleted late", "old", "empty", "")
        call("SET", b"binary\x00\xff\r\n", bytes(range(256)))
        call("SET", "expiring", "v", "PXAT", FAR_MS + db)
        call("SET", "expired", "v", "PX", 1)
        call("INCRBY", "counter", 41)
        call("PFADD", "sketch", "a", "b", "c")
        call("DEL", "deleted")
        call("DYN.PUT", "siblings", "", "book")
        call("DYN.PUT", "siblings", "", "lamp", "PXAT", FAR_MS)
        # Each writer knows only its own dots, so its context has a gap.
        call("DYN.PUT", "gaps", "", "first")
        context = call("DYN.PUT", "gaps", "", "second")
        context = call("DYN.PUT", "gaps", context, "third")
        call("DYN.DEL", "gaps", call("DYN.PUT", "gaps", context, "fourth"))
    call("SET", "large", "0123456789" * 10_000)
    call("SELECT", FLUSHED_DATABASE)
    call("SET", "flushed", "v")
    call("FLUSHDB")
    call("SELECT", 0)


def write_later(call: Call, databases: Iterable[int] = DATABASES) -> None:
    """Changes what write_first wrote."""
    for db in databases:
        call("SELECT", db)
        call("MSET", "changed", "new", "added", "new")
        call("DEL", "deleted late")
        call("INCR", "counter")
        call("DYN.PUT", "siblings", "", "pen")
    call("SELECT", 0)


def describe_siblings(siblings: list[Any]) -> str:
    """A reply of DYN.SIBLINGS, without the times that run down."""
    fields = [dict(zip(sibling[::2], sibling[1::2])) for sibling in siblings]
    return " ".join(samples.short([each[b"value"], each[b"dot"], each[b"time"], each[b"deleted"],
                                   each[b"ttl"] >= 0]) for each in fields)


def read_keys(call: Call) -> dict[str, str]:
    """Describes every key with all its siblings, by database and name."""
    keys = {}
    for db in (*DATABASES, FLUSHED_DATABASE):
        call("SELECT", db)
        for key in call("KEYS", "*"):
            siblings = describe_siblings(call("DYN.SIBLINGS", key))
            keys[f"{db} {samples.plain(key)}"] = f"{call('PEXPIRETIME', key)} {siblings}"
    call("SELECT", 0)
    return keys


def edit_control(directory: str, edit: Callable[[bytes], bytes]) -> None:
    """Edits the node's id and control image in every copy of the control files. Keeps the size."""
    for path in pathlib.Path(directory).glob("node.[01]"):
        data = bytearray(path.read_bytes())
        for start in (0, len(data) // 2):
            head = start + len(CONTROL_MAGIC)
            number, size = struct.unpack_from("<QQ", data, head)
            stored = edit(bytes(data[head + 24:head + 24 + size]))
            assert len(stored) == size
            covered = struct.pack("<QQ", number, size) + stored
            struct.pack_into(f"<Q{size}s", data, head + 16, XXH3(covered, len(covered)), stored)
        path.write_bytes(data)


def address_bytes(port: int, bus_port: int) -> bytes:
    """A member's address in a cluster state. Every port of the tests is a varint of three bytes."""
    return b"127.0.0.1" + b"".join(bytes([n & 127 | 128, n >> 7 & 127 | 128, n >> 14])
                                   for n in (port, bus_port))


def hide_copy(directory: str) -> None:
    """Puts the inode of the last run's note into it, so that the store does not look restored."""
    path = pathlib.Path(directory, "store", "run")
    if path.exists():
        body = path.read_bytes()[8:-8] + struct.pack("<Q", path.stat().st_ino)
        path.write_bytes(struct.pack("<Q", XXH3(body, len(body))) + body)


def install(name: str, nodes: list[cluster.Node]) -> Any:
    """Unpacks a sample into the nodes' directories. Returns what its own nodes answered."""
    sample = json.loads((SAMPLES / f"{name}.json").read_text())
    moves = {address_bytes(*old): address_bytes(node.port, node.bus_port)
             for old, node in zip(sample["ports"], nodes, strict=True)}
    addresses = re.compile(b"|".join(re.escape(old) for old in moves))
    for index, node in enumerate(nodes):
        samples.unpack(SAMPLES / f"{name}{index}.tar.xz", node.directory)
        edit_control(node.directory, lambda image: addresses.sub(lambda at: moves[at[0]], image))
        hide_copy(node.directory)
    return sample
