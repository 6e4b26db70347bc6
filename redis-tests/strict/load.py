"""Clients that work on shared objects through several nodes, and record what they see."""

import concurrent.futures
import dataclasses
import random
import threading
import time
from collections.abc import Sequence

from cluster import PATIENT_SECONDS, Connection, Node, ReplyError, wait_until
from strict.checker import UNKNOWN, Operation, find_anomaly
from strict.models import AT_THE_HOME, MODELS, READ, Action, Model
from strict.rings import IS_STRICT, PASSING_ERRORS

LONGEST_PAUSE = 0.04  # between two operations of a client
READ_SHARE = 0.4


@dataclasses.dataclass
class Subject:
    """One object, and all that was done to it."""

    model: Model
    key: str
    history: list[Operation] = dataclasses.field(default_factory=list)
    # After a write with an unknown outcome, a client only reads. That bounds the checker's work.
    readers: set[int] = dataclasses.field(default_factory=set)


class Client:
    """Talks to one node, and connects again after an error."""

    def __init__(self, number: int, node: Node) -> None:
        self.number = number
        self.node = node
        self.connection: Connection | None = None
        self.answered = 0
        self.errors: list[str] = []

    def perform(self, subject: Subject, action: Action) -> bool:
        """Records the operation, and returns whether its outcome is known."""
        try:
            self.connection = self.connection or self.node.connect(PATIENT_SECONDS)
        except OSError as error:
            self.errors.append(f"port {self.node.port}: {error!r}")
            return False
        began = time.monotonic()
        try:
            reply = subject.model.perform(self.connection, subject.key, action)
            self.answered += 1
        except (OSError, ReplyError) as error:
            self.close()
            self.errors.append(f"port {self.node.port}: {action}: {error!r}")
            passes = isinstance(error, OSError) or str(error).startswith(PASSING_ERRORS)
            reply = UNKNOWN if passes else error  # no model explains another error
            if action != READ:
                subject.readers.add(self.number)
        subject.history.append(Operation(self.number, began, time.monotonic(), action, reply))
        return reply != UNKNOWN

    def close(self) -> None:
        if self.connection is not None:
            self.connection.close()
        self.connection = None


class Load:
    """A context manager. It runs one client for each model at each node."""

    def __init__(self, nodes: Sequence[Node],
                 models: Sequence[Model] = MODELS if IS_STRICT else AT_THE_HOME) -> None:
        self.nodes = list(nodes)
        self.subjects: dict[Model, list[Subject]] = {model: [] for model in models}
        self.clients = {Client(number, node): model
                        for number, node in enumerate(nodes) for model in models}
        self.over = threading.Event()
        self.threads = concurrent.futures.ThreadPoolExecutor(len(self.clients))
        self.add_subjects()

    def __enter__(self) -> "Load":
        self.work = [self.threads.submit(self._work, *pair) for pair in self.clients.items()]
        return self

    def __exit__(self, *unused: object) -> None:
        self.over.set()
        self.threads.shutdown()
        for work in self.work:
            work.result()

    def add_subjects(self) -> None:
        """Clients work on the two newest objects of their model."""
        for model, subjects in self.subjects.items():
            subjects.append(Subject(model, f"{type(model).__name__}:{len(subjects)}"))

    def await_answers(self, count: int = 10) -> None:
        """Waits until each client has got so many more."""
        goals = {client: client.answered + count for client in self.clients}
        for client, goal in goals.items():
            wait_until(lambda: client.answered >= goal,
                       lambda: f"answers at port {client.node.port}: {client.errors[-3:]}")

    def errors(self) -> list[str]:
        return [error for client in self.clients for error in client.errors]

    def anomalies(self) -> list[str]:
        """After the end: reads each object through each node, and checks its history."""
        subjects = [subject for some in self.subjects.values() for subject in some]
        for number, node in enumerate(self.nodes):
            client = Client(number, node)
            for subject in subjects:
                wait_until(lambda: client.perform(subject, READ), lambda: client.errors[-1])
            client.close()
        return [f"{subject.key}: {anomaly}" for subject in subjects
                if (anomaly := find_anomaly(subject.model, subject.history))]

    def _work(self, client: Client, model: Model) -> None:
        chance = random.Random()
        owner = b"%d" % client.number
        turn = 0
        while not self.over.wait(chance.uniform(0, LONGEST_PAUSE)):
            turn += 1
            subject = chance.choice(self.subjects[model][-2:])
            reads = client.number in subject.readers or chance.random() < READ_SHARE
            action = READ if reads else model.choose(chance, owner, b"%s:%d" % (owner, turn))
            if not client.perform(subject, action):
                self.over.wait(LONGEST_PAUSE)
        client.close()
