#!/usr/bin/python3
"""The shopping cart with plain GET and SET. The server merges its siblings, with resolver.lua.

    resolved_cart.py install PORT                     once for the ring
    resolved_cart.py add PORT CUSTOMER QUANTITY ITEM
    resolved_cart.py remove PORT CUSTOMER ITEM
    resolved_cart.py show PORT CUSTOMER

A cart is a text with two kinds of lines:

    added ID QUANTITY ITEM
    removed ID TIME

Each addition has a random id, so the additions of two sites add up. A removal names the additions
that it has seen. Without that line, the other site's sibling would bring the item back.

A cart expires 30 days after its last change. A `removed` line goes after the same time, so the
sites must meet within it. This program drops those lines, because a resolver has no clock.

SET also replaces a write that arrives after this program's GET. cluster_cart.py closes that gap.
"""

import collections
import pathlib
import secrets
import sys
import time

import redis

PREFIX = "resolved-cart:"
LIFETIME_SECONDS = 30 * 24 * 3600


class Cart:
    """The lines of a cart. The text may also be several siblings, one after the other."""

    def __init__(self, text: str) -> None:
        self.additions: dict[str, tuple[int, str]] = {}
        self.removal_times: dict[str, int] = {}
        for line in filter(None, text.split("\n")):
            kind, addition, rest = line.split(" ", 2)
            if kind == "added":
                quantity, item = rest.split(" ", 1)
                self.additions[addition] = (int(quantity), item)
            else:
                self.removal_times[addition] = int(rest)
        for addition in self.removal_times:
            self.additions.pop(addition, None)

    def add(self, quantity: int, item: str) -> None:
        if "\n" in item:
            raise ValueError("an item's name must fit on one line")
        self.additions[secrets.token_hex(8)] = (quantity, item)

    def remove(self, item: str) -> None:
        for addition, (_, added_item) in list(self.additions.items()):
            if added_item == item:
                del self.additions[addition]
                self.removal_times[addition] = int(time.time())

    def text(self) -> str:
        oldest = time.time() - LIFETIME_SECONDS
        lines = [f"added {addition} {quantity} {item}\n"
                 for addition, (quantity, item) in self.additions.items()]
        lines += [f"removed {addition} {removed_at}\n"
                  for addition, removed_at in self.removal_times.items() if removed_at > oldest]
        return "".join(lines)

    def show(self) -> None:
        totals: collections.Counter[str] = collections.Counter()
        for quantity, item in self.additions.values():
            totals[item] += quantity
        for item, quantity in sorted(totals.items()):
            print(quantity, item)


def main() -> None:
    command, *arguments = sys.argv[1:] or [""]
    if (command, len(arguments)) not in (("install", 1), ("add", 4), ("remove", 3), ("show", 2)):
        sys.exit(__doc__)
    node = redis.Redis(host="127.0.0.1", port=int(arguments[0]), decode_responses=True)
    if command == "install":
        library = pathlib.Path(__file__).with_name("resolver.lua").read_text(encoding="utf-8")
        node.execute_command("FUNCTION", "LOAD", "REPLACE", library)
        node.execute_command("DYN.RESOLVER", "SET", PREFIX, "merge_carts")
        return

    _, customer, *change = arguments
    cart = Cart(node.get(PREFIX + customer) or "")
    if command == "show":
        cart.show()
        return
    if command == "add":
        cart.add(int(change[0]), change[1])
    else:
        cart.remove(change[0])
    node.set(PREFIX + customer, cart.text(), ex=LIFETIME_SECONDS)


if __name__ == "__main__":
    main()
