"""Packs and unpacks the data directories in tests/formats, and reads all that a node holds.

docs/internals/formats.md describes the samples."""

import hashlib
import pathlib
import subprocess
import tempfile
from typing import Any, Callable

FORMATS = pathlib.Path(__file__).resolve().parents[2] / "tests" / "formats"
DATABASES = 16
LONGEST_TEXT = 200  # a longer reply is kept as its hash

# Sends one command, and returns the value of its reply.
Call = Callable[..., Any]


def pack(directory: pathlib.Path, archive: pathlib.Path) -> None:
    """Writes a new .tar.xz. The zeros of preallocated files become holes."""
    with archive.open("xb") as out, tempfile.TemporaryDirectory(prefix="cartwheel-test-") as copy:
        # tar looks for zeros only in files that have holes already.
        subprocess.run(["cp", "--archive", "--sparse=always", f"{directory}/.", copy], check=True)
        subprocess.run(["tar", "--create", "--xz", "--sparse", "--hole-detection=raw",
                        "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
                        "--directory", copy, "."], stdout=out, check=True)


def unpack(archive: pathlib.Path, directory: str | pathlib.Path) -> None:
    """Makes the directory, and fills it with the archive's files."""
    pathlib.Path(directory).mkdir(parents=True)
    subprocess.run(["tar", "--extract", "--touch", "--no-same-owner", "--file", str(archive),
                    "--directory", str(directory)], check=True)


def plain(reply: Any) -> Any:
    """A RESP2 reply as JSON can hold it. Each byte of a string becomes one character."""
    if isinstance(reply, list):
        return [plain(part) for part in reply]
    return reply.decode("latin-1") if isinstance(reply, bytes) else reply


def short(reply: Any) -> str:
    """One line that differs for different replies."""
    text = ascii(plain(reply))
    if len(text) <= LONGEST_TEXT:
        return text
    return f"{text[:60]}... sha256 {hashlib.sha256(text.encode()).hexdigest()}"


def read_stream(call: Call, key: bytes) -> list[Any]:
    """The entries, and the state of each group. Idle times are left out, because they grow."""
    groups = []
    for fields in call("XINFO", "GROUPS", key):
        group = dict(zip(fields[::2], fields[1::2]))
        pending = call("XPENDING", key, group[b"name"], "-", "+", 1000)
        groups.append([group[b"name"], group[b"consumers"], group[b"last-delivered-id"],
                       [[entry, owner, count] for entry, owner, _, count in pending]])
    return [call("XRANGE", key, "-", "+"), groups]


def read_filter(call: Call, key: bytes) -> list[Any]:
    """The head of a Bloom filter, and all its bits."""
    chunks = [call("BF.SCANDUMP", key, 0)]
    while chunks[-1][0] != 0:
        chunks.append(call("BF.SCANDUMP", key, chunks[-1][0]))
    return [chunks[0][1], b"".join(bits for _, bits in chunks[1:-1])]


def read_value(call: Call, key: bytes, kind: str) -> Any:
    """The whole value of a key, in an order that no release may change."""
    if kind == "string":
        return [call("GET", key), call("DYN.GET", key)[1:]]
    if kind == "hash":
        fields = call("HGETALL", key)
        return sorted([name, value] for name, value in zip(fields[::2], fields[1::2]))
    if kind == "set":
        return sorted(call("SMEMBERS", key))
    if kind == "zset":
        return call("ZRANGE", key, 0, -1, "WITHSCORES")
    if kind == "list":
        return call("LRANGE", key, 0, -1)
    if kind == "stream":
        return read_stream(call, key)
    if kind == "ReJSON-RL":
        return call("JSON.GET", key)
    if kind == "MBbloom--":
        return read_filter(call, key)
    raise ValueError(f"{key!r} has the unknown type {kind}")


def describe(call: Call, key: bytes) -> str:
    """The type, the expiry and the value of a key in the selected database."""
    kind = call("TYPE", key)
    return f"{kind} {call('PEXPIRETIME', key)} {short(read_value(call, key, kind))}"


def read_users(call: Call) -> Any:
    # Releases before 0.6.0 do not list this default.
    return plain([line.replace(b" sanitize-payload", b"") for line in call("ACL", "LIST")])


def read_level1(call: Call) -> dict[str, Any]:
    """What level 1 stores besides values: users, the order and deadlines of fields, and the times
    of consumers. Reads the keys that make_directories.py writes, in database 0."""
    found: dict[str, Any] = {"users": read_users(call),
                             "order": plain(call("HKEYS", "ordered"))}
    for key in ("deadlines", "paged deadlines"):
        fields = sorted(call("HKEYS", key))
        found[key] = short(call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields))
    found["consumers"] = short(call("XINFO", "STREAM", "consumed", "FULL"))
    return found


def columns(call: Call, command: str, *names: str) -> list[list[Any]]:
    """Those fields of each row in the command's reply."""
    rows = (dict(zip(row[::2], row[1::2])) for row in plain(call(*command.split())))
    return [[row[name] for name in names] for row in rows]


def read_level2(call: Call) -> dict[str, Any]:
    """What level 2 adds to the cluster state of a ring of one: strict databases and imports."""
    return {"strict": columns(call, "DYN.STRICT", "db"),
            "imports": columns(call, "DYN.IMPORT", "name", "owner", "source", "databases")}


def read_level3(call: Call) -> dict[str, Any]:
    """What level 3 adds to the cluster state: the placement, layouts, and the sites' copies."""
    settings = plain(call("DYN.SETTINGS"))
    layouts = columns(call, "DYN.LAYOUT", "db", "layout")
    return {"placement": settings[settings.index("placement") + 1],
            "spread": [db for db, layout in layouts if layout == "spread"],
            "copies": dict(columns(call, "DYN.SITES", "name", "copies"))}


def read_level4(call: Call) -> dict[str, Any]:
    """What level 4 adds to the cluster state: the read lease and the resolvers."""
    settings = plain(call("DYN.SETTINGS"))
    return {"read-lease": settings[settings.index("read-lease") + 1],
            "resolvers": columns(call, "DYN.RESOLVER LIST", "db", "prefix", "function")}


def read_keys(call: Call) -> dict[str, str]:
    """Describes every key, by database and name. Leaves database 0 selected."""
    keys = {}
    for db in reversed(range(DATABASES)):
        call("SELECT", db)
        for key in call("KEYS", "*"):
            keys[f"{db} {plain(key)}"] = describe(call, key)
    return keys
