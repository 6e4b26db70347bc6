#!/usr/bin/python3
"""Today's binary beside the real ones of releases 0.1.0 to 0.5.0, whose rings are below level 4.

`make soak` builds the old binaries, and runs this. old_releases.py names their variables."""

import itertools
import unittest

import old_rings
from cluster import BINARY, Cluster, wait_until
from old_releases import CONVERTED, LAST, Release, ask, start_in_vain


class StoppedRings(old_rings.ConvertingTest):

    def check(self, old: Release) -> None:
        for kills in (False, True):
            with self.subTest(kills=kills):
                ring = Cluster(old_rings.NODES - 1)
                self.addCleanup(ring.stop)
                answers = old_rings.leave_behind(ring, old.level, old.binary, kills)
                self.check_conversion(ring, answers)
                self.check_backup_and_dumps(ring, answers)
                print(f"{old.version}, kills={kills}: {len(answers['keys'])} keys are equal")
                ring.stop()

    def test_level_0(self) -> None:
        self.check(CONVERTED[0])

    def test_level_1(self) -> None:
        self.check(CONVERTED[1])

    def test_level_2(self) -> None:
        self.check(CONVERTED[2])

    def test_level_3(self) -> None:
        self.check(CONVERTED[3])

    def test_no_old_binary_harms_a_converted_directory(self) -> None:
        for old in CONVERTED:
            with self.subTest(old.version):
                ring = self.enterContext(ring_of(old, 1))
                node = ring.nodes[0]
                ask(node, "RPUSH", "list", *map(str, range(50_000)))
                run(ring, BINARY)
                ask(node, "RPUSH", "list", "late")
                node.kill()
                start_in_vain(node, old)
                run(ring, BINARY)
                self.assertEqual(ask(node, "LRANGE", "list", "-2", "-1"), [b"49999", b"late"])


def ring_of(old: Release, count: int) -> Cluster:
    ring = Cluster(count)
    for node in ring.nodes:
        node.binary = old.binary
    return ring


def run(ring: Cluster, binary: str, **options: int) -> None:
    for node in ring.nodes:
        node.stop()
        node.binary = binary
        node.options.update(options)
    ring.start()


class RunningRings(unittest.TestCase):

    def test_a_converted_node_raises_none(self) -> None:
        for old, has_last_release in itertools.product(CONVERTED, (False, True)):
            with self.subTest(old.version, last=has_last_release), ring_of(old, 3) as ring:
                if has_last_release:
                    run(ring, LAST.binary, upgrade_delay=0)
                first, _, third = ring.nodes
                ask(first, "SET", "k", "v")
                history = ask(first, "DYN.HISTORY")
                third.stop()
                third.binary = BINARY
                third.options["convert"] = "yes"
                third.start()
                third.await_log(f"its ring is at level {old.level}" if has_last_release
                                else "it runs a release before 0.5.0")
                first.await_log("is below level 4: upgrade it" if has_last_release
                                else old.is_kept_out)
                self.assertRegex(str(ask(third, "GET", "k")), "^NOQUORUM")
                self.assertEqual(ask(first, "DYN.HISTORY"), history)
                self.assertEqual(ask(first, "SET", "k", "w"), "OK")

    def test_a_node_that_has_only_asked_to_join_stays_as_it_is(self) -> None:
        for old in CONVERTED:
            with self.subTest(old.version), ring_of(old, 3) as ring:
                for node in ring.nodes[1:]:
                    node.stop()
                joiner = ring.new_node()
                joiner.binary = old.binary
                joiner.start()
                self.addCleanup(joiner.kill)
                joiner.await_log("waiting for a ring")
                joiner.stop()
                joiner.binary = BINARY
                joiner.start()
                joiner.await_log("No file was changed. Either let that release finish the join")

    def test_a_new_node_joins_only_after_the_rise(self) -> None:
        for old, keys in itertools.product(CONVERTED, (0, 1)):
            with self.subTest(old.version, keys=keys), ring_of(old, 1) as ring:
                run(ring, LAST.binary, upgrade_delay=0)
                founder = ring.nodes[0]
                if keys:
                    ask(founder, "SET", "k", "v")
                joiner = ring.add()
                joiner.await_log("send DYN.UPGRADE there")
                self.assertEqual(len(ask(founder, "DYN.NODES")), 1)
                self.assertEqual(ask(founder, "DYN.UPGRADE"), "OK")
                ring.wait_ready()
                self.assertEqual((joiner.status("level"), ask(joiner, "DBSIZE")), (4, keys))

    def test_an_old_node_that_dials_a_new_ring_says_why_it_stays_out(self) -> None:
        with Cluster(1) as ring:
            for old in CONVERTED:
                joiner = ring.new_node()
                joiner.binary = old.binary
                joiner.start()
                self.addCleanup(joiner.kill)
                wait_until(lambda: old.is_kept_out in joiner.log(), joiner.log)
            ring.nodes[0].await_log("it runs a release before 0.5.0")
            self.assertEqual(len(ask(ring.nodes[0], "DYN.NODES")), 1)


if __name__ == "__main__":
    unittest.main()
