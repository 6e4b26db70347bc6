#!/usr/bin/python3
"""The shopping cart as a plain hash, with redis-py and no word about versions.

    hash_cart.py add PORT CUSTOMER QUANTITY ITEM
    hash_cart.py remove PORT CUSTOMER ITEM
    hash_cart.py show PORT CUSTOMER

An item is a field, and its quantity is a number. Cartwheel merges hashes field by field, and
numbers add up. Both sides of a network partition may change the cart. Once they meet again, the
cart has all changes. This program merges nothing itself. cart.py is for carts that merge by rules
of their own.
"""

import sys

import redis


def main():
    command, *arguments = sys.argv[1:] or [""]
    if (command, len(arguments)) not in (("add", 4), ("remove", 3), ("show", 2)):
        sys.exit(__doc__)
    port, customer, *change = arguments
    node = redis.Redis(host="127.0.0.1", port=int(port), decode_responses=True)
    cart = f"hash-cart:{customer}"
    if command == "add":
        quantity, item = change
        node.hincrby(cart, item, int(quantity))
    elif command == "remove":
        node.hdel(cart, change[0])
    else:
        for item, quantity in sorted(node.hgetall(cart).items()):
            print(quantity, item)


if __name__ == "__main__":
    main()
