"""A rolling restart of five nodes under load, which only the health paths drive."""

import collections
import itertools
import threading
import time
import unittest

from cluster import ReplyError, wait_until
from web import ring_with_http, says_yes

KEYS = 200
CLIENTS = 4
PER_SECOND = 2000
BATCH = 10


class Client(threading.Thread):
    """Uses the nodes of `pool` in turn, as behind a load balancer."""

    def __init__(self, pool):
        super().__init__(daemon=True)
        self.pool = self.uses = pool
        self.counts = collections.Counter()
        self.errors = []
        self.answered = 0

    def run(self):
        connections, due = {}, time.monotonic()
        for turn in itertools.count():
            self.uses = self.pool
            for node in set(connections) - set(self.uses):
                connections.pop(node).close()
            if not self.uses:
                return
            node = self.uses[turn % len(self.uses)]
            keys = [f"counter:{(turn * BATCH + index) % KEYS}" for index in range(BATCH)]
            commands = [["INCR", key] if index % 2 else ["GET", key] if turn % 2
                        else ["SET", key, 0]
                        for index, key in enumerate(keys)]
            try:
                if node not in connections:
                    connections[node] = node.connect()
                replies = connections[node].pipeline(commands)
            except OSError as error:
                replies = [ReplyError(repr(error))]
            self.errors += [str(reply) for reply in replies if isinstance(reply, ReplyError)]
            self.counts.update(keys[1::2])
            self.answered += BATCH
            due += CLIENTS * BATCH / PER_SECOND
            time.sleep(max(0, due - time.monotonic()))


class RollingRestart(unittest.TestCase):
    def balance(self, clients, pool):
        for client in clients:
            client.pool = pool
        wait_until(lambda: all(client.uses is pool for client in clients), "the clients have moved")

    def test_none_is_refused(self):
        with ring_with_http(5) as ring:
            began = time.monotonic()
            clients = [Client(ring.nodes) for _ in range(CLIENTS)]
            for client in clients:
                client.start()
            for node in ring.nodes:
                wait_until(lambda: says_yes(node, "/safe-to-stop"), "it is safe to stop")
                self.balance(clients, [other for other in ring.nodes if other is not node])
                self.assertEqual(node.stop(), 0)
                node.start()
                wait_until(lambda: says_yes(node, "/ready"), "it is ready")
                self.balance(clients, ring.nodes)
            wait_until(lambda: says_yes(ring.nodes[0], "/safe-to-stop"), "the last has caught up")
            self.balance(clients, [])
            answered = sum(client.answered for client in clients)
            print(f"{answered} requests, {answered / (time.monotonic() - began):.0f} a second")
            self.assertEqual([error for client in clients for error in client.errors], [])
            counts = sum((client.counts for client in clients), collections.Counter())
            with ring.nodes[0].connect() as client:
                self.assertEqual({key: int(client.call("GET", key)) for key in counts}, counts)


if __name__ == "__main__":
    unittest.main()
