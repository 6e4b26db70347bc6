"""The sample of a whole ring: two sites that were killed before they had exchanged their writes.

It holds what a lone node never stores, such as the votes and copies of a strict database.
From level 3 on, it also has a third site of one node, which has lost its data, and a backup.
test_released_directories.py has the values that the sites must agree on."""

import pathlib
import shutil

import samples
from cluster import Cluster, Node, wait_until

ARCHIVE = "sites-killed.tar.xz"
BACKUP = "node0/dump.rdb"
STRICT_DB = 1
SPREAD_DB = 2
EXPIRY_MS = 32_503_680_000_000  # the year 3000
PUBLISHING_SCRIPT = "redis.call('PUBLISH','news',redis.call('INCR',KEYS[1]))"


def new_ring(sites: str) -> Cluster:
    """`sites` has the site of each node."""
    return Cluster(len(sites), site=list(sites), bootstrap=["yes"] + ["no"] * (len(sites) - 1),
                   gossip_interval=200)


def send(node: Node, db: int, *commands: str, sites: int = 1) -> None:
    with node.connect() as connection:
        connection.call("SELECT", db)
        connection.call("DYN.QUORUM", "SITES", sites)
        for command in commands:
            connection.call(*command.split())


def kill(nodes: list[Node]) -> None:
    for node in nodes:
        node.kill()


def add_small_site(ring: Cluster) -> Node:
    small: Node = ring.add(site="c", gossip_interval=200)
    with ring.nodes[0].connect() as connection:
        wait_until(lambda: connection.ask("DYN.SITES", "COPIES", "c", 1) == "OK", "c has one copy")
    ring.wait_ready()
    return small


def state_of_site(node: Node) -> str:
    """Empty until the node listens."""
    try:
        with node.connect() as connection:
            return str(dict(samples.columns(connection.call, "DYN.SITES", "own", "state"))[1])
    except OSError:
        return ""


def start_emptied(node: Node) -> None:
    """Fails unless the node reports that its site has lost its data."""
    node.start()
    wait_until(lambda: state_of_site(node) == "emptied", node.log)


def empty_site(node: Node) -> None:
    """The site's only node loses its records, and notes that in its control image."""
    shutil.rmtree(pathlib.Path(node.directory, "store"))
    start_emptied(node)
    node.stop()


def write_level3(node: Node) -> None:
    send(node, SPREAD_DB, f"DYN.LAYOUT {SPREAD_DB} SPREAD")
    send(node, SPREAD_DB, "SET spread v", sites=3)
    send(node, 0, "HINCRBY removed n 5", "ZINCRBY ranks 5 a", "SADD renewed old",
         'JSON.SET doc $ {"n":1,"gone":0,"list":[1]}', "JSON.SET rootless $ {}",
         "BF.ADD filter both", "FT.CREATE docs ON JSON SCHEMA $.n AS n NUMERIC", sites=3)


def write_receipts(node: Node) -> None:
    """The strict replicas store a script's message, and a read whose reply they leave out."""
    with node.connect() as connection:
        connection.call("SELECT", STRICT_DB)
        connection.pipeline([("EVAL", PUBLISHING_SCRIPT, 1, "published"), ("GET", "lock")])


def make(archive: pathlib.Path) -> None:
    with new_ring("aaabbb") as ring:
        a, b = ring.nodes[:3], ring.nodes[3:]
        send(a[0], 0, "DYN.SETTINGS PLACEMENT arcs")
        ring.wait_ready()
        small = add_small_site(ring)
        write_level3(a[0])
        send(a[0], 0, f"DYN.SITES HOME {STRICT_DB} a", f"DYN.STRICT {STRICT_DB} ON")
        send(a[0], 0, "SET deleted v", "SET extended v", "INCRBY reset 5", "INCRBY counter 1",
             "SADD set old", "XADD stream 1-1 by both", sites=3)
        send(b[0], STRICT_DB, "SET lock mine NX", "RPUSH jobs 1 2 3", sites=3)
        send(a[0], 0, "SAVE")
        for node in ring.nodes:  # those writes are then in the trees
            node.stop()
            node.start()
            ring.wait_ready()

        kill([*b, a[2], small])
        send(a[0], 0, "DEL deleted", "SET reset 100", "INCRBY counter 10", "SREM set old",
             "XADD stream 3-1 by a")
        send(a[0], STRICT_DB, "LPOP jobs", "RPUSH jobs 4")
        send(a[0], 0, "HDEL removed n", "DEL ranks", "DEL renewed", "SADD renewed new",
             "JSON.NUMINCRBY doc $.n 10", "JSON.DEL doc $.gone", "DEL rootless", "BF.ADD filter a")
        for node in a[:2]:  # one of them is not the home
            write_receipts(node)
        kill(a)

        for node in b:
            node.start()
        wait_until(lambda: all(node.serves() for node in b), "the second site serves alone")
        send(b[0], 0, f"PEXPIREAT deleted {EXPIRY_MS}", f"PEXPIREAT extended {EXPIRY_MS}",
             "INCRBY reset 2", "INCRBY counter 100", "SADD set new", "XADD stream 2-1 by b")
        send(b[0], 0, "HINCRBY removed n 2", "ZINCRBY ranks 2 a", f"PEXPIREAT renewed {EXPIRY_MS}",
             "JSON.NUMINCRBY doc $.n 100", "JSON.ARRAPPEND doc $.list 2", "JSON.SET rootless $.n 1",
             "BF.ADD filter b")
        kill(b)
        empty_site(small)
        shutil.move(small.directory, pathlib.Path(ring.directory, "node6"))
        for node in ring.nodes:
            pathlib.Path(node.log_path).unlink()
        samples.pack(pathlib.Path(ring.directory), archive)


def unpacked(archive: pathlib.Path) -> Cluster:
    """The ring of the archive, on new ports. It is not started."""
    ring = new_ring("aaabbb" if archive.parent.name == "level2" else "aaabbbc")
    for node in ring.nodes:
        node.options["convert"] = "yes"
    shutil.rmtree(ring.directory)
    samples.unpack(archive, ring.directory)
    return ring
