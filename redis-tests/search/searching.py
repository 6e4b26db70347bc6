"""An index of books, for the tests of search."""

import struct
from typing import Any

from cluster import pairs
from resp_connection import Connection

CREATE = ("FT.CREATE books ON HASH PREFIX 1 book: SCHEMA title TEXT shelf TAG "
          "year NUMERIC SORTABLE v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2").split()


def vector(*numbers: float) -> bytes:
    return struct.pack(f"<{len(numbers)}f", *numbers)


def book(number: int) -> tuple[object, ...]:
    return ("HSET", f"book:{number}", "title", "running wheels", "shelf",
            "odd" if number % 2 else "even", "year", number, "v", vector(number, 0))


def fill(client: Connection, count: int) -> None:
    """Half of the books are older than their index."""
    books = [book(number) for number in range(count)]
    replies = client.pipeline([*books[::2], CREATE, *books[1::2]])
    assert set(replies) <= {4, "OK"}, set(replies)


def found(client: Connection, query: str = "*", *options: object) -> list[int]:
    """The numbers of all books that match, in rising order."""
    keys = client.call("FT.SEARCH", "books", query, "NOCONTENT", "LIMIT", 0, 10_000, *options)[1:]
    return sorted(int(key.removeprefix(b"book:")) for key in keys)


def info(client: Connection) -> dict[str, Any]:
    return dict(pairs(client.call("FT.INFO", "books")))
