#!/usr/bin/python3
"""What operators see of a site that lacks data. Each site keeps one copy."""

import os
import signal
import time
import unittest

from cluster import Cluster, pairs, wait_until
from ctl import run_ctl
from web import get, ring_with_http, says_yes


class OneNodeEach(unittest.TestCase):

    def setUp(self):
        self.ring = self.enterContext(ring_with_http(
            2, site=["a", "b"], bootstrap=["yes", "no"], n=1, r=1, w=1, engine=["lmdb", "memory"]))
        self.a, self.b = self.ring.nodes
        wait_until(lambda: says_yes(self.b, "/ready?max-behind=30"), "site b has the data")
        with self.a.connect() as client:
            client.call("DYN.QUORUM", "SITES", 2)
            wait_until(lambda: client.ask("SET", "k", "v") == "OK", "both sites have the key")

    def test_a_site_says_how_far_it_is_behind(self):
        self.b.kill()
        wait_until(lambda: "behind site b" in get(self.a, "/ready?x=1&max-behind=1").text)
        self.assertTrue(says_yes(self.a, "/ready"))
        self.assertIn('cartwheel_site_behind_seconds{site="b"}', get(self.a, "/metrics").text)
        for bad in ("", "-1", "soon"):
            self.assertEqual(get(self.a, "/ready?max-behind=" + bad).status, 400)
        with self.a.connect() as client:
            self.assertGreater(pairs(client.call("DYN.SITES")[1])["behind-ms"], 1000)
            self.assertIn("mend the link", str(client.ask("FLUSHALL")))
            wait_until(lambda: client.ask("DYN.SITES", "AWAY", "b", "FORCE") == "OK", "a silence")
        self.assertTrue(says_yes(self.a, "/ready?max-behind=1"))

    def test_a_repeated_write_across_slots_needs_both_sites(self):
        self.b.kill()
        with self.a.connect() as client:
            client.call("DYN.QUORUM", "SITES", 2)
            for _ in range(2):
                self.assertIn("NOQUORUM", str(client.ask("SINTERSTORE", "k", "none", "neither")))

    def test_an_emptied_site_warns_until_it_has_loaded(self):
        self.a.kill()
        self.b.kill()
        self.b.start()
        wait_until(lambda: says_yes(self.b, "/ready"), "site b serves alone")
        self.assertIn("Site b has lost data", run_ctl("-p", self.b.port, "status", status=1).stdout)
        backup = run_ctl("-p", self.b.port, "backup", os.path.join(self.ring.directory, "b.rdb"))
        self.assertIn("may lack", backup.stderr)
        self.a.start()
        self.b.await_log("this site lacks no partition any more")
        with self.b.connect() as client:
            self.assertEqual(client.call("GET", "k"), b"v")


class ThreeFarNodes(unittest.TestCase):

    def test_an_empty_node_hides_its_copies_and_loads_beside_a_dead_one(self):
        ring = self.enterContext(Cluster(4, site=list("abbb"), bootstrap=["yes"] + 3 * ["no"],
                                         n=1, r=1, w=1, engine="memory"))
        near, far = (self.enterContext(node.connect()) for node in ring.nodes[:2])
        emptied, dead = ring.nodes[2:]
        wait_until(lambda: far.ask("GET", "k") is None, "site b serves")
        keys = {far.call("DYN.PREFLIST", key)[0][2]: key for key in range(100)}
        near.call("SET", keys[emptied.port], "v")
        wait_until(lambda: far.ask("GET", keys[emptied.port]) == b"v", "site b has the key")
        dead.kill()
        emptied.kill()
        emptied.start()

        def has_loaded():
            near.call("INCR", keys[dead.port])
            value = far.ask("GET", keys[emptied.port])
            self.assertIsNotNone(value)
            return value == b"v"

        wait_until(has_loaded, "site b has loaded")


class ThreeNodesEach(unittest.TestCase):

    def test_a_delete_of_a_missing_key_outlasts_a_replica_that_goes_without_an_answer(self):
        ring = self.enterContext(Cluster(6, site=list("aaabbb"), bootstrap=["yes"] + 5 * ["no"],
                                         engine="memory"))
        client, going = self.enterContext(ring.nodes[0].connect()), ring.nodes[2]
        client.call("DYN.QUORUM", "SITES", 2)
        wait_until(lambda: client.ask("SET", "k", "v") == "OK", "both sites take writes")
        going.process.send_signal(signal.SIGSTOP)
        client.send("DEL", "missing")
        time.sleep(1)  # the other two replicas answer meanwhile
        going.kill()
        self.assertEqual(client.read()[1], 0)


if __name__ == "__main__":
    unittest.main()
