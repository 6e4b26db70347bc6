#!/usr/bin/python3
"""Two sites fill the same carts through a cut, with plain GET and SET."""

import unittest

from cluster import wait_until
from conflicting import CARTS, await_gauges, call_all, conflicts
from sites.test_sites import WithTwoSites

KEYS = [f"cart:{number:03}" for number in range(1000)]
ADDITIONS = {"book": KEYS[:700], "lamp": KEYS[400:]}
CHANGED_BY_BOTH = KEYS[400:700]


def add(client, item, keys):
    carts = call_all(client, [("GET", key) for key in keys])
    call_all(client, [("SET", key, f"{cart.decode()},{item}") for key, cart in zip(keys, carts)])


def whole_cart(key):
    items = [item for item, keys in ADDITIONS.items() if key in keys]
    return ",".join(["bag", *items]).encode()


class Carts(WithTwoSites):
    OPTIONS = {"engine": "memory"}

    def await_carts(self, client, carts):
        wait_until(lambda: client.ask("MGET", *KEYS) == carts, "the node shows all carts")

    def test_the_conflicts_are_listed_and_a_resolver_shows_every_addition(self):
        call_all(self.a, [("DYN.PUT", key, "", "bag", "SITES", 2) for key in KEYS])
        self.await_carts(self.b, [b"bag"] * len(KEYS))
        self.cut()
        for client, (item, keys) in zip((self.a, self.b), ADDITIONS.items()):
            add(client, item, keys)
            self.assertEqual(conflicts(client), [])
        self.meet()

        await_gauges(self.ring.nodes, len(CHANGED_BY_BOTH))
        clients = [self.enterContext(node.connect()) for node in self.ring.nodes]
        for client in clients:
            self.assertEqual(conflicts(client, "COUNT", 100), CHANGED_BY_BOTH)

        self.a.call("FUNCTION", "LOAD", CARTS)
        self.a.call("DYN.RESOLVER", "SET", "cart:", "unite")
        carts = [whole_cart(key) for key in KEYS]
        for client in clients:
            self.await_carts(client, carts)
        self.assertEqual(conflicts(self.b, "COUNT", 100), CHANGED_BY_BOTH)

        add(self.b, "pen", KEYS)
        await_gauges(self.ring.nodes, 0)
        self.await_carts(self.a, [cart + b",pen" for cart in carts])


if __name__ == "__main__":
    unittest.main()
