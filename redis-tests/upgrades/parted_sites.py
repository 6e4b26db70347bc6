"""The sample of a whole ring: two sites that were killed before they had exchanged their writes.

It holds what a lone node never stores, such as the votes and copies of a strict database.
test_released_directories.py has the values that the sites must agree on."""

import pathlib
import shutil

import samples
from cluster import Cluster, Node, wait_until

ARCHIVE = "sites-killed.tar.xz"
STRICT_DB = 1
EXPIRY_MS = 32_503_680_000_000  # the year 3000


def new_ring() -> Cluster:
    return Cluster(6, site=list("aaabbb"), bootstrap=["yes"] + ["no"] * 5, gossip_interval=200)


def send(node: Node, db: int, *commands: str, sites: int = 1) -> None:
    with node.connect() as connection:
        connection.call("SELECT", db)
        connection.call("DYN.QUORUM", "SITES", sites)
        for command in commands:
            connection.call(*command.split())


def kill(nodes: list[Node]) -> None:
    for node in nodes:
        node.kill()


def make(archive: pathlib.Path) -> None:
    with new_ring() as ring:
        a, b = ring.nodes[:3], ring.nodes[3:]
        send(a[0], 0, f"DYN.SITES HOME {STRICT_DB} a", f"DYN.STRICT {STRICT_DB} ON")
        send(a[0], 0, "SET deleted v", "SET extended v", "INCRBY reset 5", "INCRBY counter 1",
             "SADD set old", "XADD stream 1-1 by both", sites=2)
        send(b[0], STRICT_DB, "SET lock mine NX", "RPUSH jobs 1 2 3", sites=2)
        for node in ring.nodes:  # those writes are then in the trees
            node.stop()
            node.start()
            ring.wait_ready()

        kill([*b, a[2]])
        send(a[0], 0, "DEL deleted", "SET reset 100", "INCRBY counter 10", "SREM set old",
             "XADD stream 3-1 by a")
        send(a[0], STRICT_DB, "LPOP jobs", "RPUSH jobs 4")
        kill(a)

        for node in b:
            node.start()
        wait_until(lambda: all(node.serves() for node in b), "the second site serves alone")
        send(b[0], 0, f"PEXPIREAT deleted {EXPIRY_MS}", f"PEXPIREAT extended {EXPIRY_MS}",
             "INCRBY reset 2", "INCRBY counter 100", "SADD set new", "XADD stream 2-1 by b")
        kill(b)
        for node in ring.nodes:
            pathlib.Path(node.log_path).unlink()
        samples.pack(pathlib.Path(ring.directory), archive)


def unpacked(archive: pathlib.Path) -> Cluster:
    """The ring of the archive, on new ports. It is not started."""
    ring = new_ring()
    shutil.rmtree(ring.directory)
    samples.unpack(archive, ring.directory)
    return ring
