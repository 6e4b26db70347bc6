"""Starts rings with strict databases, and finds their homes and replicas.

With WITHOUT_STRICT=1 the same rings have no strict database. That shows which tests need one."""

import os
import unittest
from collections import Counter
from typing import Any

import speed
from cluster import PATIENT_SECONDS, Cluster, Connection, Node, ReplyError, pairs, wait_until

IS_STRICT = os.environ.get("WITHOUT_STRICT") != "1"
# `node-timeout` is the deadline of a request in a strict database.
PLAIN = {"redis_mode": "standalone", "node_timeout": 3000 * speed.STRETCH}
STRICT = {**PLAIN, "strict": "0-15"} if IS_STRICT else PLAIN
# For tests that wait for a deadline. Any request may miss it, so they use `insist`.
HASTY = {"node_timeout": 2000, "replica_timeout": 500}
PASSING_ERRORS = ("NOQUORUM", "LOADING", "BUSY ")


def ask(node: Node, *command: object) -> Any:
    """Returns an error reply, too."""
    with node.connect(PATIENT_SECONDS) as client:
        return client.ask(*command)


def insist(node: Node, *command: object, passing: tuple[str, ...] = PASSING_ERRORS) -> Any:
    """Repeats a command while the node does not listen, or its error has a text of `passing`."""
    reply: Any = None

    def is_answered() -> bool:
        nonlocal reply
        try:
            reply = ask(node, *command)
        except ConnectionError as error:
            reply = error
            return False
        return not (isinstance(reply, ReplyError) and any(text in str(reply) for text in passing))
    wait_until(is_answered, lambda: f"{command}: {reply}")
    if isinstance(reply, ReplyError):
        raise reply
    return reply


def rows(node: Node) -> dict[int, dict[str, Any]]:
    """The rows of DYN.STRICT, by database."""
    return {row["db"]: row for row in map(pairs, insist(node, "DYN.STRICT"))}


def counting(row: dict[str, Any]) -> int:
    """The number of replicas that count."""
    return int(row["replicas"])


def by_role(ring: Cluster) -> list[Node]:
    """The home of database 0, its followers, and then the other nodes. All nodes must run. Waits
    until each replica counts, so that any one may fail."""
    nodes: list[Node] = ring.in_order_of("any key")
    if not IS_STRICT:
        return nodes
    ids = {node: node.id().encode() for node in nodes}

    def is_whole_at(node: Node) -> bool:
        insist(node, "GET", "any key")  # an idle database may have no home
        row = rows(node)[0]
        return row["home"] == ids[node] and counting(row) == min(3, len(nodes))

    def puts_home_first() -> bool:
        home = next(filter(is_whole_at, nodes), None)
        nodes.sort(key=lambda node: node is not home)
        return home is not None
    wait_until(puts_home_first, lambda: f"a home: {[rows(node)[0] for node in nodes]}")
    return nodes


def count_homes(node: Node) -> list[int]:
    """The number of databases at each home, the highest first. Empty while a replica is behind."""
    found = rows(node).values()
    if any(row["behind"] for row in found):
        return []
    return sorted(Counter(row["home"] for row in found).values(), reverse=True)


class StrictTest(unittest.TestCase):

    def start(self, count: int = 3, **options: Any) -> Cluster:
        return self.enterContext(Cluster(count, **{**STRICT, **options}))

    def connect(self, node: Node, db: int = 0) -> Connection:
        client = self.enterContext(node.connect(PATIENT_SECONDS))
        client.call("SELECT", db)
        return client

    def assert_error(self, reply: Any, pattern: str) -> None:
        self.assertIsInstance(reply, ReplyError)
        self.assertRegex(str(reply), pattern)
