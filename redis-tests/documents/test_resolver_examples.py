"""Runs the resolvers of examples/ on two sites. Each site writes while the link is cut."""

import os
import subprocess
import unittest

from chaos import ProxiedCluster
from cluster import ROOT, pairs, wait_until
from documented import PATIENCE

CART = "cart/resolved_cart.py"
CLUSTER_CART = "cart/cluster_cart.py"
VISITORS = "bitmaps/visitors.py"
DAY_SECONDS = 24 * 3600


def site_states(node):
    with node.connect() as client:
        return sorted(pairs(row)["state"] for row in client.call("DYN.SITES"))


class TwoSites(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.ring = ProxiedCluster(6, site=list("aaabbb"), bootstrap=["yes"] + ["no"] * 5,
                                  gossip_interval=200).start()
        cls.addClassCleanup(cls.ring.stop)
        cls.a, cls.b = cls.ring.nodes[1], cls.ring.nodes[4]

    def run_example(self, program, command, node, *arguments):
        result = subprocess.run(
            ["/usr/bin/python3", "-B", os.path.join(ROOT, "examples", program), command,
             str(node.port), *arguments], capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def set_link(self, word, states):
        for near in range(3):
            for far in range(3, 6):
                self.ring.proxy.ask(word, near, far)
                self.ring.proxy.ask(word, far, near)
        wait_until(lambda: all(site_states(node) == states for node in self.ring.nodes),
                   "all nodes have noticed", PATIENCE)

    def cut(self):
        self.addCleanup(self.meet)
        self.set_link("swallow", [b"normal", b"silent"])

    def meet(self):
        self.set_link("heal", [b"normal", b"normal"])
        self.ring.wait_ready()

    def await_values(self, key, count):
        for node in (self.a, self.b):
            with node.connect() as client:
                wait_until(lambda: len(client.call("DYN.GET", key)[1]) == count,
                           f"{key} has {count} values", PATIENCE)

    def test_a_cart_keeps_the_additions_and_removals_of_both_sites(self):
        self.run_example(CART, "install", self.a)
        self.run_example(CART, "add", self.a, "ada", "1", "book")
        self.await_values("resolved-cart:ada", 1)

        self.cut()
        self.run_example(CART, "remove", self.a, "ada", "book")
        self.run_example(CART, "add", self.a, "ada", "1", "green tea")
        self.run_example(CLUSTER_CART, "add", self.b, "ada", "2", "green tea")
        self.run_example(CLUSTER_CART, "add", self.b, "ada", "1", "lamp")
        self.meet()
        self.await_values("resolved-cart:ada", 2)
        for program in (CART, CLUSTER_CART):
            for node in (self.a, self.b):
                self.assertEqual(self.run_example(program, "show", node, "ada"),
                                 "3 green tea\n1 lamp\n")

        self.run_example(CLUSTER_CART, "remove", self.b, "ada", "lamp")
        self.await_values("resolved-cart:ada", 1)
        self.assertEqual(self.run_example(CART, "show", self.a, "ada"), "3 green tea\n")

    def test_a_change_renews_a_cart_and_drops_its_old_removals(self):
        client = self.enterContext(self.a.connect())
        for program in (CART, CLUSTER_CART):
            client.call("SET", "resolved-cart:bob", "removed 0123 1\n", "EX", DAY_SECONDS)
            self.run_example(program, "add", self.a, "bob", "1", "cup")
            self.assertRegex(client.call("GET", "resolved-cart:bob"), rb"\Aadded \w+ 1 cup\n\Z")
            self.assertGreater(client.call("TTL", "resolved-cart:bob"), 29 * DAY_SECONDS)

    def test_a_bitmap_has_the_bits_of_both_sites(self):
        self.run_example(VISITORS, "install", self.a)
        self.cut()
        for node, users in ((self.a, ("1", "7")), (self.b, ("2", "7", "5000"))):
            for user in users:
                self.run_example(VISITORS, "visit", node, "monday", user)
        self.meet()
        self.await_values("visitors:monday", 2)
        for node in (self.a, self.b):
            self.assertEqual(self.run_example(VISITORS, "count", node, "monday"), "4\n")

        self.run_example(VISITORS, "visit", self.a, "monday", "3")
        self.await_values("visitors:monday", 1)
        self.assertEqual(self.run_example(VISITORS, "count", self.b, "monday"), "5\n")


if __name__ == "__main__":
    unittest.main()
