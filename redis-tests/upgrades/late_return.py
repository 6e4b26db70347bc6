#!/usr/bin/python3
"""An old binary that returns too late harms no directory. No replica hides a loss here.

`make soak` runs this, with the environment of rolling_upgrade.py."""

import itertools
import resource
import unittest

from cluster import BINARY, Cluster, Node, wait_until
from old_releases import LEVEL0, LEVEL1, LEVEL2, LEVEL3, Release, ask, start_in_vain

RELEASES = (LEVEL0, LEVEL1, LEVEL2, LEVEL3)
ENDS = (Node.stop, Node.kill)
REPLICA_TIMEOUT_MS = 20_000  # a large write may take this long, and a pledge lasts longer
TEXT = "Levels below 2 store this plain. " * 50


def restart(ring: Cluster, binary: str) -> None:
    for node in ring.nodes:
        node.stop()
    for node in ring.nodes:
        node.binary = binary
        node.start()
    ring.wait_ready()


def write_early(node: Node) -> None:
    with node.connect() as connection:
        connection.call("RPUSH", "list", *range(50_000))
        connection.call("SETRANGE", "string", 2_000_000, "x")


def write_late(node: Node) -> None:
    """From level 1 on, the log gets only the changes of the long values."""
    with node.connect() as connection:
        connection.call("RPUSH", "list", "late")
        connection.call("SETRANGE", "string", 0, "late")
        connection.call("SET", "text", TEXT)


class LateReturn(unittest.TestCase):
    def check_writes(self, node: Node) -> None:
        self.assertEqual(ask(node, "LRANGE", "list", "-2", "-1"), [b"49999", b"late"])
        self.assertEqual(ask(node, "GETRANGE", "string", "0", "3"), b"late")
        self.assertEqual(ask(node, "GET", "text"), TEXT.encode())

    @staticmethod
    def ring_of(old: Release, count: int) -> Cluster:
        ring = Cluster(count, replica_timeout=REPLICA_TIMEOUT_MS)
        for node in ring.nodes:
            node.binary = old.binary
        return ring

    def test_after_the_rise(self) -> None:
        for old, end in itertools.product(RELEASES, ENDS):
            with self.subTest(old.version, end=end.__name__), self.ring_of(old, 1) as ring:
                node = ring.nodes[0]
                restart(ring, BINARY)
                self.assertEqual(ask(node, "DYN.UPGRADE"), "OK")
                write_early(node)
                restart(ring, BINARY)
                write_late(node)
                end(node)
                start_in_vain(node, old)
                restart(ring, BINARY)
                self.check_writes(node)

    def test_on_a_new_ring_of_the_memory_engine(self) -> None:
        for end in ENDS:
            with self.subTest(end.__name__), Cluster(1, engine="memory") as ring:
                node = ring.nodes[0]
                self.assertEqual(ask(node, "ACL", "SETUSER", "kept"), "OK")
                end(node)
                for old in RELEASES:
                    if old.level > 0:
                        start_in_vain(node, old)
                restart(ring, BINARY)
                self.assertEqual(ask(node, "ACL", "USERS"), [b"default", b"kept"])

    def test_after_only_a_pledge_until_the_ring_has_ended_it(self) -> None:
        for old, end in itertools.product(RELEASES, ENDS):
            with self.subTest(old.version, end=end.__name__), self.ring_of(old, 2) as ring:
                raiser, failing = ring.nodes
                write_early(raiser)
                restart(ring, BINARY)
                write_late(raiser)
                # This member answers the survey, and ends when it cannot store its pledge.
                assert failing.process is not None
                resource.prlimit(failing.process.pid, resource.RLIMIT_FSIZE, (0, 0))
                with raiser.connect() as connection:
                    connection.send("DYN.UPGRADE")
                    self.assertEqual(failing.wait_end(), 1)
                    self.assertEqual(raiser.status("level"), old.level)
                    end(raiser)
                start_in_vain(raiser, old)
                restart(ring, BINARY)
                stays = f"LEVEL {old.level} stays"
                wait_until(lambda: stays in str(ask(raiser, "DYN.HISTORY")), "the pledge ends")
                restart(ring, old.binary)
                self.check_writes(raiser)


if __name__ == "__main__":
    unittest.main()
