#!/usr/bin/python3
"""Makes the sample data directories of a level with the binary that CARTWHEEL names.

    PYTHONPATH=redis-tests redis-tests/upgrades/make_directories.py tests/formats/levelN

For each engine, one node stops cleanly and one is killed. Beside each archive, a JSON file has what
that node answered before its end. parted_sites.py adds a whole ring. The script never overwrites a
file. It needs level 5 or more, and waits 15 minutes for a checkpoint."""

import json
import pathlib
import sys
import time
from typing import Any

import cluster
import parted_sites
import samples
from samples import Call

FAR_MS = 32_503_680_000_000  # the year 3000
SCRIPT = "return {KEYS[1], ARGV[1]}"
LIBRARY = "#!lua name=sample\nredis.register_function('echo', function(_, args) return args[1] end)"
DUMPED = ["string", "hash", "set", "zset", "list", "stream", "doc:1", "filter", "released"]
PAGED = 1500  # so many elements fill several pages
PASSWORD = "of the reader"
EVALUATED = "return 'of EVAL'"
RESOLVER = """#!lua name=resolving
redis.register_function('join', function(_, values) return table.concat(values, '+') end)"""
LEVEL4_DB = 6
LEVEL5_DB = 7
FLUSHED_DB = 8
RENEWED = "0123456789" * 100  # so long that the log gets a new expiry without the value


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


def write_paged(call: Call, prefix: str) -> None:
    names = [f"an element with the number {number:04}" for number in range(PAGED)]
    call("HSET", prefix + " hash", *(word for name in names for word in (name, "v")))
    call("SADD", prefix + " set", *names)
    call("ZADD", prefix + " zset", *(word for pair in enumerate(names) for word in pair))
    call("RPUSH", prefix + " list", *names)
    for number, name in enumerate(names, 1):
        call("XADD", prefix + " stream", f"{number}-1", "name", name)


def write_level1(call: Call) -> None:
    """Writes the forms that level 1 has added."""
    write_paged(call, "paged")
    call("HSET", "ordered", "z", 1, "a", 2, "m", 3)
    call("HSET", "deadlines", "lasting", "v", "persists", "v")
    call("HSETEX", "deadlines", "PXAT", FAR_MS, "FIELDS", 2, "expiring", "v", "persists", "v")
    call("COPY", "paged hash", "paged deadlines")
    fields = [f"an element with the number {number:04}" for number in range(0, PAGED, 7)]
    call("HPEXPIREAT", "paged deadlines", FAR_MS + 2, "FIELDS", len(fields), *fields)
    call("SET", "chunked", "0123456789" * 10_000)
    call("SETRANGE", "chunked", 985, "over the border of two chunks")
    call("SETBIT", "chunked bits", 2_000_000, 1)
    call("SETBIT", "chunked bits", 7, 1)
    call("XADD", "consumed", "1-1", "n", 1)
    call("XGROUP", "CREATE", "consumed", "group", 0)
    call("XGROUP", "CREATECONSUMER", "consumed", "group", "never active")
    call("XREADGROUP", "GROUP", "group", "active", "STREAMS", "consumed", ">")
    call("ACL", "SETUSER", "reader", "on", ">" + PASSWORD, "%R~paged*", "&news", "+@read")
    call("ACL", "SETUSER", "deleted", "on", "nopass")


def change_level1(call: Call) -> None:
    """Changes what write_level1 wrote."""
    name = "an element with the number 0700"
    call("HSET", "paged hash", name, "changed", "new", "v")
    call("SREM", "paged set", name)
    call("ZINCRBY", "paged zset", 1000.5, name)
    call("LINSERT", "paged list", "BEFORE", name, "inserted")
    call("LPOP", "paged list", 300)
    call("XTRIM", "paged stream", "MINID", 300)
    call("PEXPIREAT", "paged set", FAR_MS + 3)
    call("HSET", "ordered", "z", "keeps its place")
    call("HPERSIST", "deadlines", "FIELDS", 1, "persists")
    call("HPEXPIREAT", "paged deadlines", FAR_MS + 4, "FIELDS", 1, name)
    call("SETRANGE", "chunked", 50_000, "spliced")
    call("APPEND", "chunked", "appended" * 200)
    call("PEXPIREAT", "chunked", FAR_MS + 5)
    call("BITFIELD", "chunked bits", "SET", "u16", 1_000_000, 4711)
    time.sleep(0.01)  # the consumer's two times then differ
    call("XREADGROUP", "GROUP", "group", "active", "STREAMS", "consumed", 0)
    call("ACL", "SETUSER", "reader", "(~other +set)")
    call("ACL", "DELUSER", "deleted")
    write_paged(call, "late")


def write_level2(call: Call) -> None:
    """Writes the forms that level 2 has added. The pages of write_level1 get compressed, too."""
    call("SET", "compressed", "a few words " * 100)
    call("SET", "compressed, with an outline", "a few words " * 1000)
    call("MSET", "copied", "v", "reset", 5)
    call("PEXPIREAT", "copied", FAR_MS)
    call("INCR", "reset")
    call("SET", "reset", 100)
    call("ACL", "SETUSER", "later", "+vadd", "+@search")
    call("DYN.IMPORT", "BEGIN", "sample", "owner", "source")
    call("DYN.IMPORT", "USE", "sample", "owner", 4)
    call("DYN.IMPORT", "NOTE", "sample", "offset", 1)
    call("DYN.BACKUP", "STORED")
    call("DYN.STRICT", 3, "ON")
    call("SELECT", 3)
    call("SET", "lock", "mine", "NX", "PXAT", FAR_MS)
    write_collections(call)
    call("SELECT", 0)


def change_level2(call: Call) -> None:
    """Changes what write_level2 wrote."""
    call("PERSIST", "copied")
    call("INCR", "reset")
    call("HSET", "hash", "count", 70)
    call("DYN.IMPORT", "NOTE", "sample", "offset", 2)
    call("SELECT", 3)
    call("MULTI")
    change(call)
    call("EXEC")
    call("SELECT", 0)


def write_documents(call: Call) -> None:
    """Writes JSON documents, Bloom filters, and an index."""
    call("JSON.SET", "doc:1", "$", '{"name":"Steel wheels","n":1,"gone":null,"list":[1,2,3]}')
    call("JSON.MERGE", "doc:1", "$", '{"v":[3,4],"inner":{"on":true}}')
    call("JSON.DEL", "doc:1", "$.gone")
    call("JSON.SET", "doc:2", "$", '{"name":"Carbon wheel","n":-0.5,"v":[1,2]}')
    call("JSON.SET", "scalar", "$", r'"caf\u00e9\n"')
    call("BF.RESERVE", "filter", 0.001, 2, "EXPANSION", 3)
    call("BF.MADD", "filter", "a", "b")
    call("BF.INSERT", "fixed filter", "CAPACITY", 1, "NONSCALING", "ITEMS", "a")
    call(*"""FT.CREATE docs ON JSON PREFIX 1 doc: SCHEMA $.name AS name TEXT $.n AS n NUMERIC
             $.v AS v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 16""".split())


def change_documents(call: Call) -> None:
    """Changes what write_documents wrote."""
    call("JSON.NUMINCRBY", "doc:1", "$.n", 41)
    call("JSON.SET", "doc:1", "$.list[1]", '"two"')
    call("JSON.ARRPOP", "doc:1", "$.list", 0)
    call("JSON.ARRINSERT", "doc:1", "$.list", 1, 2.5)
    call("JSON.TOGGLE", "doc:1", "$.inner.on")
    call("PEXPIREAT", "doc:2", FAR_MS + 6)
    call("BF.ADD", "filter", "c")  # opens a second layer
    call("PEXPIREAT", "fixed filter", FAR_MS + 7)


def write_level3(call: Call) -> None:
    """Writes the forms that level 3 has added to a ring of one. Database 3 is strict."""
    call("DYN.LAYOUT", 5, "SPREAD")
    for db in (5, 3, 0):
        call("SELECT", db)
        write_documents(call)
    call("JSON.SET", "paged document", "$", json.dumps({"span": [7] * 3000, "items": []}))
    call("JSON.ARRAPPEND", "paged document", "$.items", *range(PAGED))
    call("BF.RESERVE", "paged filter", 0.01, 100_000)
    call("BF.MADD", "paged filter", *range(200))
    for number in (1, 2):
        call("XADD", "released", f"{number}-1", "n", number)
    call("XGROUP", "CREATE", "released", "group", 0)
    call("XREADGROUP", "GROUP", "group", "reader", "STREAMS", "released", ">")
    call("XNACK", "released", "group", "FAIL", "IDS", 1, "1-1")
    call("HSET", "shop:1", "name", "the wheels", "tags", "Red;a,b", "place", "13.4,52.5")
    call("FT.CREATE", "dropped", "PREFIX", 1, "shop:", "SCHEMA", "name", "TEXT")
    call("SET", "changing", "the first words " * 100)
    call("DYN.SETTINGS", "PLACEMENT", "arcs")


def change_level3(call: Call) -> None:
    """Changes what write_level3 wrote."""
    for db in (5, 3, 0):
        call("SELECT", db)
        change_documents(call)
    call("JSON.DEL", "paged document", "$.span[1:2999]")
    call("JSON.SET", "paged document", "$.items[700]", "{}")
    call("BF.ADD", "paged filter", "late")
    call("XNACK", "released", "group", "SILENT", "IDS", 1, "2-1")
    call("FT.DROPINDEX", "dropped")
    call(*"""FT.CREATE shops PREFIX 1 shop: STOPWORDS 0 SCHEMA name TEXT NOSTEM SORTABLE
             tags TAG SEPARATOR ; CASESENSITIVE place GEO""".split())


def write_conflicts(call: Call, prefix: str) -> None:
    """Long values have stand-ins in their outline, and equal ones are no conflict."""
    for key, values in {"small": "ab", "long": ["a" * 70_000, "b" * 70_000],
                        "equal": ["a" * 70_000] * 2, "resolved": "ab"}.items():
        for value in values:
            call("DYN.PUT", f"{prefix}:{key}", "", value)
    call("DYN.RESOLVER", "SET", prefix + ":resolved", "join")


def write_level4(call: Call) -> None:
    """Writes the forms that level 4 has added. The filter of write_level3 gets buffers, too."""
    call("FUNCTION", "LOAD", RESOLVER)
    call("EVAL", EVALUATED, 0)
    call("DYN.SETTINGS", "READ-LEASE", 50)
    call("ACL", "SETUSER", "bound", "on", "nopass", "~*", "+@all", f"db={LEVEL4_DB}")
    call("SELECT", LEVEL4_DB)
    write_conflicts(call, "early")
    call("HSETEX", "timed", "PXAT", FAR_MS + 8, "FIELDS", 1, "text", "a few words " * 100)
    call("BF.RESERVE", "buffered", 0.01, 100_000)
    call("BF.MADD", "buffered", *range(3000))
    call("HSET", "book:1", "title", "Häuser und Gärten", "v", b"\x00\x3c\x00\x40")
    call("HSET", "book:2", "title", "Haus an Haus", "shelf", "")
    call(*"""FT.CREATE books PREFIX 1 book: LANGUAGE german SCHEMA title TEXT
             shelf TAG INDEXMISSING INDEXEMPTY
             v VECTOR FLAT 6 TYPE FLOAT16 DIM 2 DISTANCE_METRIC L2""".split())
    call("FT.ALIASADD", "early", "books")
    call("SELECT", 0)


def change_level4(call: Call) -> None:
    """Changes what write_level4 wrote."""
    call("SELECT", LEVEL4_DB)
    write_conflicts(call, "late")
    call("SET", "early:small", "settled")
    call("BF.MADD", "buffered", *range(3000, 3100))
    call("FT.ALIASADD", "late", "books")
    call("SELECT", 0)


def write_level5(call: Call) -> None:
    """Writes the forms that level 5 has added, and what they build on."""
    call("DYN.STRICT", FLUSHED_DB, "ON", "FORCE")
    call("SELECT", FLUSHED_DB)
    call("SET", "flushed", "v")
    call("SELECT", LEVEL5_DB)
    call("MSET", "renewed", RENEWED, "persisted", RENEWED, "forgotten", "v")
    call("PEXPIREAT", "persisted", FAR_MS + 9)
    call("HSET", "visit:1", "page", "wheels")
    call("FT.CREATE", "visits", "PREFIX", 1, "visit:", "TEMPORARY", 2_000_000_000,
         "SCHEMA", "page", "TEXT")
    call("SELECT", 0)


def change_level5(call: Call) -> None:
    """Changes what write_level5 wrote."""
    call("SELECT", FLUSHED_DB)
    call("FLUSHDB")
    call("SET", "after the flush", "v")
    call("SELECT", LEVEL5_DB)
    call("SET", "renewed in the log", RENEWED)
    for key in ("renewed", "renewed in the log"):
        call("PEXPIREAT", key, FAR_MS + 10)
    call("PERSIST", "persisted")
    call("DEL", "forgotten")
    call("SELECT", 0)


def write_plain_row(call: Call, tree: pathlib.Path) -> None:
    """Lets the tree list a record that keeps changing. The checkpoint of a stop lists none."""
    call("SET", "changing", "the next words " * 100)
    deadline = time.monotonic() + 1200
    while b"plain" not in tree.read_bytes():
        if time.monotonic() > deadline:
            sys.exit("no checkpoint has listed a plain row: it needs 1 GiB of free disk")
        time.sleep(1)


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
    change_level1(call)
    change_level2(call)
    change_level3(call)
    change_level4(call)
    change_level5(call)
    call("SET", "in parts", "abcdefghij" * 500_000)  # too large for one record of the log
    return {
        "script": samples.plain(call("SCRIPT", "LOAD", SCRIPT)),
        "id": samples.plain(call("CLUSTER", "MYID")),
        "token": samples.plain(call("DYN.GET", "siblings")[0]),
        "dumps": {key: call("DUMP", key).hex() for key in DUMPED},
        "keys": samples.read_keys(call),
        "level1": samples.read_level1(call),
        "level2": samples.read_level2(call),
        "level3": samples.read_level3(call),
        "level4": samples.read_level4(call),
    }


def make(folder: pathlib.Path, engine: str, end: str) -> None:
    harness: Any = cluster  # it has no annotations
    with harness.Cluster(1, engine=engine) as ring:
        node = ring.nodes[0]
        with node.connect() as connection:
            write_first(connection.call)
            write_level1(connection.call)
            write_level2(connection.call)
            write_level3(connection.call)
            write_level4(connection.call)
            write_level5(connection.call)
        ring.wait_ready()
        if engine == "lmdb":
            # The first writes are then in the tree, and the second ones in the log.
            node.stop()
            node.start()
            ring.wait_ready()
        with node.connect() as connection:
            if (engine, end) == ("lmdb", "killed"):
                write_plain_row(connection.call, pathlib.Path(node.directory, "store/tree.mdb"))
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
    parted_sites.make(folder / parted_sites.ARCHIVE)


if __name__ == "__main__":
    main()
