#!/usr/bin/python3
"""The steps of an upgrade in a ring of two sites, and a second site for a released ring."""

import json
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, wait_until
from ctl import run_ctl
from test_sites import WithTwoSites
from upgrades import samples


class RollingRestart(WithTwoSites):

    def count(self, node, db, is_over):
        count = 0
        with node.connect() as client:
            client.call("SELECT", db)
            while not is_over.wait(0.002):
                replies = client.pipeline([("INCR", node.port)] * 5)
                self.assertEqual(replies, list(range(count + 1, count + 6)))
                count += 5
        return count

    def restart_each(self, nodes, beside):
        is_over = threading.Event()
        with ThreadPoolExecutor() as pool, beside.connect() as waiter:
            waiter.call("SELECT", 1)
            waiter.send("BLPOP", "jobs", 0)
            counts = [pool.submit(self.count, beside, db, is_over) for db in (0, 1)]
            try:
                for node in nodes:
                    run_ctl("-p", node.port, "wait")
                    self.assertEqual(node.stop(), 0)
                    node.start()
                    self.ring.wait_ready()
            finally:
                is_over.set()
            with nodes[0].connect() as client:
                for db, count in enumerate(counts):
                    client.call("SELECT", db)
                    wait_until(lambda: client.call("GET", beside.port) == b"%d" % count.result())
                client.call("RPUSH", "jobs", "job")
            self.assertEqual(waiter.read()[1], [b"jobs", b"job"])

    def restart_both_sites(self):
        nodes = self.ring.nodes
        self.restart_each(nodes[:3], beside=nodes[3])
        self.restart_each(nodes[3:], beside=nodes[0])

    def test_the_other_site_notices_nothing(self):
        self.a.call("DYN.SITES", "HOME", 1, "a")
        self.restart_both_sites()

    def test_the_same_with_a_strict_database(self):
        self.a.call("DYN.SITES", "HOME", 1, "a")
        self.a.call("DYN.STRICT", 1, "ON")
        self.restart_both_sites()


class ReleasedRing(unittest.TestCase):
    maxDiff = None

    def test_all_its_keys_move_to_a_new_site(self):
        level = samples.FORMATS / "level1"
        answers = json.loads((level / "lmdb-killed.json").read_text(encoding="ascii"))
        ring = Cluster(1)
        old = ring.nodes[0]
        samples.unpack(level / "lmdb-killed.tar.xz", old.directory)
        with ring, old.connect() as client:
            early = ring.add(site="new")
            for _ in range(2):
                ring.add(site="new")
            ring.wait_ready()
            client.call("DYN.SITES", "REMOVE", "default")
            self.assertEqual(old.wait_end(), 0)
            with early.connect() as moved:
                self.assertEqual(samples.read_keys(moved.call), answers["keys"])
                self.assertEqual(samples.read_level1(moved.call), answers["level1"])
                self.assertEqual(moved.call("FCALL", "echo", 0, "a"), b"a")


if __name__ == "__main__":
    unittest.main()
