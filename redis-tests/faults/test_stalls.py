"""Tests nodes that stand still (SIGSTOP). Clients of the other nodes hardly notice. When a node
goes on, it answers the requests in flight as if no time had passed."""

import random
import signal
import threading
import time
import unittest

import speed
from cluster import PATIENT_SECONDS, REPLICA_TIMEOUT, Cluster, ReplyError, wait_until

CLIENTS = 20
RATE = 500  # requests a second, of all together


class Paced(threading.Thread):
    """A client whose requests are due at fixed times. A slow request makes the next ones late."""

    def __init__(self, number, node, until):
        super().__init__()
        self.number = number
        self.node = node
        self.until = until
        self.took = []
        self.errors = []

    def run(self):
        chance = random.Random(self.number)
        due = time.monotonic() + self.number / RATE
        with self.node.connect() as connection:
            while due < self.until:
                time.sleep(max(0, due - time.monotonic()))
                key = "key:%d" % chance.randrange(1000)
                command = chance.choice([("SET", key, "v"), ("GET", key)])
                answer = connection.ask(*command)
                if isinstance(answer, ReplyError):
                    self.errors.append("%s: %s" % (command, answer))
                self.took.append(time.monotonic() - due)
                due += CLIENTS / RATE


class ANodeThatStandsStill(unittest.TestCase):

    def test_clients_of_the_others_wait_for_no_timeout(self):
        """If a request waited for either timeout, its client would give up."""
        with Cluster(3, node_timeout=600_000) as cluster:
            *others, still = cluster.nodes
            cluster.set_replica_timeout(600_000)
            still.process.send_signal(signal.SIGSTOP)
            try:
                for node in others:
                    with node.connect() as connection:
                        for key in range(100):
                            self.assertEqual(connection.call("SET", key, node.port), "OK")
                            self.assertEqual(connection.call("GET", key), b"%d" % node.port)
            finally:
                still.process.send_signal(signal.SIGCONT)

    @speed.benchmark
    def test_clients_of_the_others_hardly_notice(self):
        with Cluster(3) as cluster:
            *others, still = cluster.nodes
            until = time.monotonic() + 8
            clients = [Paced(i, others[i % 2], until) for i in range(CLIENTS)]
            for client in clients:
                client.start()
            time.sleep(2)
            still.process.send_signal(signal.SIGSTOP)
            try:
                for client in clients:
                    client.join()
            finally:
                still.process.send_signal(signal.SIGCONT)
            took = sorted(sum((client.took for client in clients), []))
            late = sum(seconds > 0.25 for seconds in took)
            print("one of three nodes stood still: %d requests, p50 %.1f ms, p99.9 %.1f ms, %d late" % (
                len(took), 1e3 * took[len(took) // 2], 1e3 * took[len(took) * 999 // 1000], late))
            self.assertEqual(sum((client.errors for client in clients), []), [])
            # If peers suspected the node only after replica-timeout, nearly 100 would be late.
            speed.at_most("requests over 250 ms while a node stands still", late, 9)

    def test_a_paused_node_answers_its_requests_in_flight(self):
        with Cluster(3, node_timeout=3000 * speed.STRETCH) as cluster:
            node = cluster.nodes[0]
            errors = []
            stop = threading.Event()

            def work(number):
                chance = random.Random(number)
                with node.connect(PATIENT_SECONDS) as connection:
                    while not stop.is_set():
                        key = "%d:%d" % (number, chance.randrange(50))
                        command = chance.choice([("SET", key, 1), ("GET", key), ("INCR", key),
                                                 ("DEL", key)])
                        answer = connection.ask(*command)
                        if isinstance(answer, ReplyError):
                            errors.append("%s: %s" % (command, answer))

            threads = [threading.Thread(target=work, args=(i,)) for i in range(16)]
            for thread in threads:
                thread.start()
            try:
                for _ in range(4 if speed.TIMED else 1):
                    time.sleep(0.5)
                    node.process.send_signal(signal.SIGSTOP)
                    time.sleep(2.5 * REPLICA_TIMEOUT / 1000)  # a request has two timeouts
                    node.process.send_signal(signal.SIGCONT)
                time.sleep(0.5)
            finally:
                node.process.send_signal(signal.SIGCONT)
                stop.set()
                for thread in threads:
                    thread.join()
            self.assertEqual(errors, [])
            wait_until(lambda: "this node stood still" in node.log(), node.log)


if __name__ == "__main__":
    unittest.main()
