#!/usr/bin/python3
"""With `at-least-once yes`, the clients of the other nodes see no error when a home dies."""

import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, wait_until

KILLS = 5


class AtLeastOnceTest(unittest.TestCase):
    def test_no_increment_fails_or_is_lost(self):
        done = threading.Event()
        counted = [0, 0]

        def count(number, node):
            with node.connect() as client:
                while not done.is_set():
                    client.call("INCR", "n")
                    counted[number] += 1

        def await_progress():
            before = list(counted)
            wait_until(lambda: all(now > old + 100 or task.done()
                                   for now, old, task in zip(counted, before, tasks)),
                       "both clients count on")

        with Cluster(3, redis_mode="standalone", at_least_once="yes") as ring, \
                ThreadPoolExecutor(2) as pool:
            home, *others = ring.in_order_of("n", 0)
            tasks = [pool.submit(count, *pair) for pair in enumerate(others)]
            try:
                for _ in range(KILLS):
                    await_progress()
                    home.kill()
                    await_progress()
                    home.start()
                    wait_until(lambda: all(node.ready(3) for node in ring.nodes), "a whole ring")
            finally:
                done.set()
            for task in tasks:
                task.result()
            repeated = sum(node.status("programs-repeated") for node in others)
            with home.connect() as client:
                twice = client.call("INCRBY", "n", 0) - sum(counted)
            self.assertIn(twice, range(repeated + 1))


if __name__ == "__main__":
    unittest.main()
