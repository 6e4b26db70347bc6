"""A load with known hot keys and a known busiest client, for the tests of `top`."""

import contextlib
import threading
from collections.abc import Iterator, Sequence
from typing import Any

# By rank. The second would clear a terminal, and run a script in a careless page.
HOT_KEYS = [b"hot:1", b"<img src=x>\x1b[2J\xff\n", b"hot:3", b"hot:4", b"hot:5"]
BUSIEST = "<img/src=x/onerror=document.title=1>"


def zipf_keys() -> list[bytes]:
    """The key of rank k occurs 1/k as often as the first. The order mixes them evenly."""
    keys = [*HOT_KEYS, *(b"cold:%d" % rank for rank in range(6, 61))]
    places = [((turn + .5) / (60 // rank), key)
              for rank, key in enumerate(keys, 1) for turn in range(60 // rank)]
    return [key for _, key in sorted(places)]


@contextlib.contextmanager
def zipf_load(nodes: Sequence[Any]) -> Iterator[None]:
    """Reads at all nodes, in turn. BUSIEST, at the last node, sends three times as much."""
    keys, stop = zipf_keys(), threading.Event()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(node.connect()) for node in nodes]
        clients[0].pipeline([["SET", key, "x" * 1000] for key in set(keys)])
        clients[-1].call("CLIENT", "SETNAME", BUSIEST)

        def read() -> None:
            while not stop.wait(.01):
                for client in (*clients, clients[-1], clients[-1]):
                    client.pipeline([["GET", key] for key in keys])

        thread = threading.Thread(target=read)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
