"""An upgrade of the ring: one node after the other is stopped and started again, while clients
count. No command is refused, lost or run twice."""

import collections
import threading
import time
import unittest

from cluster import Cluster, ReplyError, wait_until

KEYS = 50
CLIENTS = 8
EACH_PER_SECOND = 250


class Counting(threading.Thread):
    """A client that counts through the node that the test chooses."""

    def __init__(self, number, node):
        super().__init__(daemon=True)
        self.number = number
        self.node = node  # the node to use
        self.uses = None  # the node in use
        self.ends = False
        self.values = collections.defaultdict(list)
        self.errors = []

    def run(self):
        connection = None
        turn = self.number
        next_at = time.monotonic()
        while not self.ends:
            if self.uses is not self.node:
                if connection is not None:
                    connection.close()
                node = self.node
                connection = node.connect()
                self.uses = node
            turn += 1
            key = "counter:%d" % (turn * 7 % KEYS)
            reply = connection.ask("INCR", key)
            if isinstance(reply, ReplyError):
                self.errors.append(str(reply))
            else:
                self.values[key].append(reply)
            next_at = max(next_at + 1 / EACH_PER_SECOND, time.monotonic() - 0.1)
            time.sleep(max(0, next_at - time.monotonic()))
        connection.close()


class PlannedRestarts(unittest.TestCase):

    def test_a_rolling_restart_refuses_loses_and_repeats_nothing(self):
        with Cluster(3) as ring:
            clients = [Counting(i, ring.nodes[i % 3]) for i in range(CLIENTS)]
            began = time.monotonic()
            for client in clients:
                client.start()
            for node in ring.nodes:
                time.sleep(1)
                others = [other for other in ring.nodes if other is not node]
                for client in clients:
                    client.node = others[client.number % 2]
                wait_until(lambda: all(client.uses is client.node for client in clients),
                           "all clients use other nodes")
                self.assertEqual(node.stop(), 0)
                time.sleep(0.5)
                node.start()
                ring.wait_ready()
            time.sleep(1)
            for client in clients:
                client.ends = True
            for client in clients:
                client.join()
            seconds = time.monotonic() - began
            self.assertEqual([error for client in clients for error in client.errors], [])
            total = 0
            with ring.nodes[0].connect() as connection:
                for i in range(KEYS):
                    key = "counter:%d" % i
                    values = sorted(value for client in clients for value in client.values[key])
                    self.assertEqual(values, list(range(1, len(values) + 1)), key)
                    self.assertEqual(int(connection.call("GET", key)), len(values))
                    total += len(values)
            print("%d commands were answered, %d a second" % (total, total / seconds))


if __name__ == "__main__":
    unittest.main()
