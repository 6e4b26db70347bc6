#!/usr/bin/python3
"""If the last release returns too late, it harms no directory. No replica hides a loss here.

`make soak` runs this, with the environment of rolling_upgrade.py."""

import resource
import unittest

from cluster import BINARY, Cluster, Node, wait_until
from old_releases import LAST, ask, start_in_vain

ENDS = (Node.stop, Node.kill)
REPLICA_TIMEOUT_MS = 20_000  # a large write may take this long, and a pledge lasts longer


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
    """The log gets only the changes of the long values."""
    with node.connect() as connection:
        connection.call("RPUSH", "list", "late")
        connection.call("SETRANGE", "string", 0, "late")


class LateReturn(unittest.TestCase):
    def check_writes(self, node: Node) -> None:
        self.assertEqual(ask(node, "LRANGE", "list", "-2", "-1"), [b"49999", b"late"])
        self.assertEqual(ask(node, "GETRANGE", "string", "0", "3"), b"late")

    @staticmethod
    def ring_of(count: int) -> Cluster:
        ring = Cluster(count, replica_timeout=REPLICA_TIMEOUT_MS)
        for node in ring.nodes:
            node.binary = LAST.binary
        return ring

    def test_after_the_rise(self) -> None:
        for end in ENDS:
            with self.subTest(end.__name__), self.ring_of(1) as ring:
                node = ring.nodes[0]
                restart(ring, BINARY)
                self.assertEqual(ask(node, "DYN.UPGRADE"), "OK")
                write_early(node)
                restart(ring, BINARY)
                write_late(node)
                end(node)
                start_in_vain(node, LAST)
                restart(ring, BINARY)
                self.check_writes(node)

    def test_on_a_new_ring_of_the_memory_engine(self) -> None:
        for end in ENDS:
            with self.subTest(end.__name__), Cluster(1, engine="memory") as ring:
                node = ring.nodes[0]
                self.assertEqual(ask(node, "ACL", "SETUSER", "kept"), "OK")
                end(node)
                start_in_vain(node, LAST)
                restart(ring, BINARY)
                self.assertEqual(ask(node, "ACL", "USERS"), [b"default", b"kept"])

    def test_after_only_a_pledge_until_the_ring_has_ended_it(self) -> None:
        for end in ENDS:
            with self.subTest(end.__name__), self.ring_of(2) as ring:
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
                    self.assertEqual(raiser.status("level"), LAST.level)
                    end(raiser)
                start_in_vain(raiser, LAST)
                restart(ring, BINARY)
                stays = f"LEVEL {LAST.level} stays"
                wait_until(lambda: stays in str(ask(raiser, "DYN.HISTORY")), "the pledge ends")
                restart(ring, LAST.binary)
                self.check_writes(raiser)


if __name__ == "__main__":
    unittest.main()
