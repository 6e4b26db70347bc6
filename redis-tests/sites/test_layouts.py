#!/usr/bin/python3
"""The topologies of docs/sites.md, and DYN.SITES COPIES with its tool."""

import unittest

from cluster import Cluster, pairs, wait_until
from ctl import ctl_json, run_ctl
from strict.rings import rows
from test_sites import sites_of

KEYS = [f"key:{i}" for i in range(40)]


class Layouts(unittest.TestCase):
    def begin(self, nodes):
        """Starts site `a`, and fills it."""
        self.ring = self.enterContext(Cluster(nodes, site="a", gossip_interval=200))
        self.a = self.client(0)
        self.a.pipeline([("SET", key, key) for key in KEYS])

    def client(self, index):
        return self.enterContext(self.ring.nodes[index].connect())

    def ctl(self, *words, status=0):
        return run_ctl("-p", self.ring.nodes[0].port, "--yes", *words, status=status)

    def add_site(self, name, nodes):
        for _ in range(nodes):
            self.ring.add(site=name, gossip_interval=200)
        wait_until(lambda: sites_of(self.a).get(name, {}).get("nodes") == nodes, "they have joined")

    def check_serves(self, **copies):
        self.ring.wait_ready()
        wanted = {name: (b"normal", count) for name, count in copies.items()}
        for node in self.ring.nodes:
            with node.connect() as client:
                wait_until(lambda: wanted == {name: (row["state"], row["copies"])
                                              for name, row in sites_of(client).items()})
                self.assertEqual(client.call("MGET", *KEYS), [key.encode() for key in KEYS])
                self.assertEqual(len(client.call("DYN.PREFLIST", "k")),
                                 copies[node.options["site"]])
                client.call("DYN.QUORUM", "SITES", len(copies))
                count = client.call("INCR", node.port)
                self.assertEqual(int(self.a.call("GET", node.port)), count)

    def test_three_and_three(self):
        self.begin(3)
        self.add_site("b", 3)
        self.check_serves(a=3, b=3)
        self.assertIn("Site b keeps 1 copy", self.ctl("sites", "copies", "b", 1).stdout)
        self.check_serves(a=3, b=1)
        self.assertNotIn("warning", self.ctl("sites", "copies", "b", 3).stderr.lower())
        self.check_serves(a=3, b=3)

    def test_three_and_one(self):
        self.begin(3)
        self.a.call("DYN.STRICT", 1, "ON")
        self.add_site("b", 1)
        self.assertIn("`cartwheelctl sites copies b 1`", self.ctl("status", status=1).stdout)
        for words, text in ((["b", 2], "start more nodes"), (["b", 257], "between 1 and N=3"),
                            (["b", -255], "between 1 and N=3"), (["b", "x"], "not an integer"),
                            (["c", 1], "no site has"), (["b", 1, "FORCE"], "syntax"),
                            (["a", 2], "home site of strict database 1")):
            self.assertIn(text, str(self.a.ask("DYN.SITES", "COPIES", *words)))
        for words in (["b"], ["b", "x"], ["b", 1, "--force"]):
            self.assertIn("`sites copies", self.ctl("sites", "copies", *words, status=1).stderr)
        self.assertIn("a lost disk loses", self.ctl("sites", "copies", "b", 1).stderr)
        self.check_serves(a=3, b=1)
        far = self.ring.nodes[3]
        self.assertEqual([row["copies"] for row in ctl_json("-p", far.port, "sites")["sites"]],
                         [3, 1])
        self.assertEqual(far.stop(), 0)
        far.start()
        self.ring.wait_ready()
        b = self.client(3)
        self.assertEqual(pairs(b.call("DYN.SETTINGS")), {
            "n": 3, "r": 2, "w": 2, "n-in-force": 1, "r-in-force": 1, "w-in-force": 1,
            "placement": b"equal", "read-lease": 0})
        b.call("DYN.QUORUM", "R", 3, "W", 3)
        self.assertEqual(b.call("INCR", "n"), 1)
        b.call("SELECT", 1)
        self.assertEqual(b.call("INCR", "n"), 1)
        self.assertIn("keeps 1 of N=3", self.ctl("sites", "home", 1, "b", status=1).stderr)
        self.ctl("sites", "home", 1, "b", "--force")
        self.assertEqual(b.call("INCR", "n"), 2)
        self.assertIn("keeps fewer copies", self.ctl("sites", "remove", "a", "--no-wait").stderr)

    def test_one_node_in_each_of_three_regions(self):
        self.begin(1)
        for name in "bc":
            self.add_site(name, 1)
        for name in "abc":
            self.ctl("sites", "copies", name, 1)
        self.check_serves(a=1, b=1, c=1)
        self.ctl("sites")
        self.ring.nodes[0].kill()
        b = self.client(1)
        b.call("DYN.QUORUM", "SITES", 2)
        b.call("SET", "k", "v")
        self.assertEqual(self.client(2).call("GET", "k"), b"v")

    def test_with_regions_as_zones_a_strict_database_survives_its_leaders_region(self):
        self.ring = self.enterContext(Cluster(4, zone=list("aabc"), strict=1, node_timeout=2000))
        leader = min(self.ring.in_order_of("n", 1)[:3], key=self.ring.nodes.index)
        c = self.client(3)
        c.call("SELECT", 1)
        wait_until(lambda: c.ask("SET", "n", 1) == "OK")
        wait_until(lambda: rows(self.ring.nodes[0])[1]["replicas"] == 3, "all replicas count")
        self.ctl("strict", 1, "home", f"127.0.0.1:{leader.port}")
        for node in self.ring.nodes[:2]:
            node.kill()
        wait_until(lambda: c.ask("GET", "n") == b"1")
        self.assertEqual(c.call("INCR", "n"), 2)


if __name__ == "__main__":
    unittest.main()
