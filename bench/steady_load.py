"""An open loop of requests that lasts as long as a `with` block.

load_generator must know its duration beforehand, so it cannot span an event of unknown length."""
# mypy: allow-untyped-calls

import collections
import contextlib
import itertools
import queue
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from cluster import PATIENT_SECONDS, Connection, Node, ReplyError
from instruction_loads import Command


class Answer(NamedTuple):
    wait: float  # in seconds, since the request was due
    reply: object


def longest_wait(answers: list[Answer]) -> float:
    return max(answer.wait for answer in answers)


def refusals(answers: list[Answer]) -> collections.Counter[str]:
    return collections.Counter(str(reply) for _, reply in answers if isinstance(reply, ReplyError))


@contextlib.contextmanager
def steady_load(nodes: list[Node], rate: int, request: Callable[[], Command],
                db: int = 0) -> Iterator[list[Answer]]:
    """Asks the nodes in turn. After the block, the list has the answer to every request."""
    answers: list[Answer] = []
    owed: dict[Connection, queue.SimpleQueue[float | None]] = {}
    is_over = threading.Event()

    def send() -> None:
        try:
            for due, client in zip(itertools.count(time.monotonic(), 1 / rate),
                                   itertools.cycle(owed)):
                if is_over.wait(due - time.monotonic()):
                    break
                owed[client].put(due)
                client.send(*request())
        finally:
            for times in owed.values():
                times.put(None)

    def receive(client: Connection) -> None:
        while (due := owed[client].get()) is not None:
            reply = client.read()[1]
            answers.append(Answer(time.monotonic() - due, reply))

    with contextlib.ExitStack() as stack:
        for node in nodes:
            client = stack.enter_context(node.connect(PATIENT_SECONDS))
            client.call("SELECT", db)
            owed[client] = queue.SimpleQueue()
        pool = stack.enter_context(ThreadPoolExecutor(1 + len(nodes)))
        stack.callback(is_over.set)
        threads = [pool.submit(send), *(pool.submit(receive, client) for client in owed)]
        yield answers
    for thread in threads:
        thread.result()
