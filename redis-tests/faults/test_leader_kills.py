"""When a slot's leader dies, the clients of the other nodes get no error, and each of their
commands runs once. LEADER_KILLS sets the number of kills: `make soak` takes a hundred."""

import itertools
import os
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, wait_until

KILLS = int(os.environ.get("LEADER_KILLS", "4"))
CLIENTS = 6


class LeaderKillsTest(unittest.TestCase):
    def test_no_command_fails_or_runs_twice(self):
        done = threading.Event()
        drawn = [[] for _ in range(CLIENTS)]

        def work(number, node):
            lock, jobs = f"{{n}}lock:{number}", f"{{n}}jobs:{number}"
            with node.connect() as client:
                for job in itertools.takewhile(lambda _: not done.is_set(), itertools.count()):
                    drawn[number].append(client.call("INCR", "n"))
                    self.assertEqual(client.call("SET", lock, job, "NX"), "OK")
                    self.assertEqual(client.pipeline([("RPUSH", jobs, job), ("LPOP", jobs)]),
                                     [1, b"%d" % job])
                    self.assertEqual(client.call("DEL", lock), 1)

        def await_progress():
            before = [len(numbers) for numbers in drawn]
            wait_until(lambda: all(len(numbers) > old + 20 or task.done()
                                   for numbers, old, task in zip(drawn, before, tasks)),
                       "all clients go on")

        with Cluster(3) as ring, ThreadPoolExecutor(CLIENTS) as pool:
            leader, *others = ring.in_order_of("n")
            tasks = [pool.submit(work, number, others[number % 2]) for number in range(CLIENTS)]
            try:
                for _ in range(KILLS):
                    await_progress()
                    leader.kill()
                    time.sleep(1)
                    await_progress()
                    leader.start()
                    ring.wait_ready()
                    time.sleep(0.5)  # it leads again by now
            finally:
                done.set()
            for task in tasks:
                task.result()
            numbers = sorted(itertools.chain(*drawn))
            self.assertEqual(numbers, list(range(1, len(numbers) + 1)))


if __name__ == "__main__":
    unittest.main()
