#!/usr/bin/python3
"""The carts of resolved_cart.py, with redis-py's cluster client and the DYN. commands.

    cluster_cart.py add PORT CUSTOMER QUANTITY ITEM
    cluster_cart.py remove PORT CUSTOMER ITEM
    cluster_cart.py show PORT CUSTOMER

The client learns the other nodes from the one at PORT. COMMAND tells it where the key of a DYN.
command stands, so it sends DYN.GET and DYN.PUT to the key's master, as it does GET and SET.

A change replaces only the versions that it has read. So a concurrent change stays as a sibling,
also within one site. `show` is a plain GET, and needs `resolved_cart.py install`.
"""

import sys
from typing import Any

from redis.cluster import RedisCluster

from resolved_cart import LIFETIME_SECONDS, PREFIX, Cart


def main() -> None:
    command, *arguments = sys.argv[1:] or [""]
    if (command, len(arguments)) not in (("add", 4), ("remove", 3), ("show", 2)):
        sys.exit(__doc__)
    port, customer, *change = arguments
    # The type stubs of redis-py leave execute_command of this class untyped.
    ring: Any = RedisCluster(host="127.0.0.1", port=int(port), decode_responses=True)
    key = PREFIX + customer
    if command == "show":
        Cart(ring.get(key) or "").show()
        return

    context, values = ring.execute_command("DYN.GET", key)
    cart = Cart("".join(values))
    if command == "add":
        cart.add(int(change[0]), change[1])
    else:
        cart.remove(change[0])
    ring.execute_command("DYN.PUT", key, context, cart.text(), "EX", LIFETIME_SECONDS)


if __name__ == "__main__":
    main()
