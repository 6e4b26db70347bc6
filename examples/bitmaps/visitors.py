#!/usr/bin/python3
"""Counts a day's visitors in a bitmap that several sites write, with redis-py.

    visitors.py install PORT                once for the ring
    visitors.py visit PORT DAY USER_NUMBER
    visitors.py count PORT DAY

A bitmap is a string. If two sites set bits at the same time, it gets two siblings, and BITCOUNT
sees only the newer one. With resolver.lua, BITCOUNT sees the bits of both, and the next SETBIT
stores them all. That suits only bits that are never cleared: a sibling would set them again.

A resolver has about 100 ms, so split a bitmap of more than 250,000 users over several keys.
"""

import pathlib
import sys

import redis

PREFIX = "visitors:"


def main() -> None:
    command, *arguments = sys.argv[1:] or [""]
    if (command, len(arguments)) not in (("install", 1), ("visit", 3), ("count", 2)):
        sys.exit(__doc__)
    node = redis.Redis(host="127.0.0.1", port=int(arguments[0]))
    if command == "install":
        library = pathlib.Path(__file__).with_name("resolver.lua").read_text(encoding="utf-8")
        node.execute_command("FUNCTION", "LOAD", "REPLACE", library)
        node.execute_command("DYN.RESOLVER", "SET", PREFIX, "unite_bitmaps")
    elif command == "visit":
        node.setbit(PREFIX + arguments[1], int(arguments[2]), 1)
    else:
        print(node.bitcount(PREFIX + arguments[1]))


if __name__ == "__main__":
    main()
