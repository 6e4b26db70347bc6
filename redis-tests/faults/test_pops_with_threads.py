"""A blocking pop loses nothing while the I/O thread of its client stands still."""

import contextlib
import ctypes
import os
import pathlib
import time
import unittest

from blocking import block
from cluster import Cluster, wait_until
from strict.rings import PLAIN, STRICT, insist

PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_FOR_THREADS = 0x4206, 0x4207, 0x40000000


@contextlib.contextmanager
def stalled_and_killed(node):
    """Stops the node's only I/O thread, and kills the node after the block."""
    (task,) = (task for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()
               if (task / "comm").read_text().startswith("io-"))
    # A thread that sleeps holds no lock.
    wait_until(lambda: "State:\tS" in (task / "status").read_text(), "the thread sleeps")
    for request in PTRACE_SEIZE, PTRACE_INTERRUPT:
        if ctypes.CDLL(None).ptrace(request, int(task.name), None, None) != 0:
            raise unittest.SkipTest("it needs ptrace")
    os.waitpid(int(task.name), WAIT_FOR_THREADS)
    try:
        yield
    finally:
        node.process.kill()
        os.waitpid(int(task.name), WAIT_FOR_THREADS)
        node.kill()


class StalledThread(unittest.TestCase):
    def check_that_the_job_returns(self, options):
        with Cluster(3, io_threads=2, **options) as ring:
            home, _, coordinator = ring.in_order_of("jobs")
            worker = self.enterContext(coordinator.connect())
            block(coordinator, worker, "BLPOP", "jobs", 0)
            time.sleep(0.2)  # the thread closes the other connections
            with stalled_and_killed(coordinator):
                insist(home, "RPUSH", "jobs", "job")
                wait_until(lambda: insist(home, "LLEN", "jobs") == 0, "the pop runs")
                time.sleep(0.2)  # in this time, the coordinator could settle the pop
            self.assertTrue(worker.closed_by_server())
            coordinator.start()
            wait_until(lambda: insist(home, "LPOP", "jobs") == b"job", "the job returns")

    def test_a_job_returns_if_its_reply_dies_with_the_node(self):
        self.check_that_the_job_returns(PLAIN)

    def test_the_same_in_a_strict_database(self):
        self.check_that_the_job_returns(STRICT)


if __name__ == "__main__":
    unittest.main()
