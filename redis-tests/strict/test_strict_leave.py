#!/usr/bin/python3
"""A node leaves the ring while its clients take jobs from a strict database."""

import contextlib
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, wait_until

JOBS = 50_000
WORKERS = 3
NODE_TIMEOUT_SECONDS = 3


def work(node):
    jobs = []
    with contextlib.suppress(OSError), node.connect() as worker:
        worker.call("SELECT", 1)
        while isinstance(reply := worker.ask("BLPOP", "jobs", 0), list):
            jobs.append(reply[1])
            time.sleep(0.001)
    return jobs


class Leave(unittest.TestCase):

    def test_no_job_is_delivered_twice(self):
        with (ThreadPoolExecutor(WORKERS) as pool, Cluster(4, strict=1) as ring,
              ring.nodes[0].connect() as client):
            leaver = ring.nodes.pop()
            self.addCleanup(leaver.kill)
            client.call("SELECT", 1)
            client.call("RPUSH", "jobs", *range(JOBS))
            workers = [pool.submit(work, leaver) for _ in range(WORKERS)]
            wait_until(lambda: client.call("LLEN", "jobs") < JOBS, "the workers have begun")
            with leaver.connect() as operator:
                operator.call("DYN.LEAVE")
            self.assertEqual(leaver.wait_end(), 0)
            taken = [job for worker in workers for job in worker.result()]
            ring.set_replica_timeout(1000 * NODE_TIMEOUT_SECONDS // 3)
            time.sleep(2 * NODE_TIMEOUT_SECONDS)  # the home puts unsettled pops back meanwhile
            self.assertEqual(client.call("LLEN", "jobs"), JOBS - len(taken))


if __name__ == "__main__":
    unittest.main()
