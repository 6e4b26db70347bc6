"""A bank and BullMQ run under kills, a join and restarts of a continuous backup. Restores of random
moments must have the bank's sum, each job in one place, and just the writes of their time."""

import contextlib
import itertools
import random
import shutil
import signal
import subprocess
import threading
import time
import unittest

import node_packages
from change_tools import WithChanges
from cluster import ReplyError
from ctl import ctl_json, run_ctl
from run_applications import HERE, PACKAGES

ACCOUNTS = [f"account:{number}" for number in range(50)]
MOMENTS = 20
BULLMQ = """
import {Queue, Worker} from "bullmq";
const connection = {port: Number(process.argv[2])};
const queue = new Queue("q", {connection}).on("error", () => {});
const work = () => new Promise(later => setTimeout(later, 30 * Math.random()));
new Worker("q", work, {connection, concurrency: 4, lockDuration: 3000, stalledInterval: 3000})
  .on("error", () => {});
for (;;) {
  await queue.add("job", {}).catch(() => {});
  await new Promise(later => setTimeout(later, 10));
}
"""


class Bank:
    """Each transfer also writes a receipt. `times` has when it was sent, and when acknowledged."""

    def __init__(self, nodes):
        self.nodes, self.times, self.ends = nodes, {}, False
        self.threads = [threading.Thread(target=self.run, args=(name,)) for name in range(4)]
        for thread in self.threads:
            thread.start()

    def run(self, name):
        receipts = (f"receipt:{name}:{number}" for number in itertools.count())
        while not self.ends:
            with contextlib.suppress(OSError), random.choice(self.nodes).connect() as client:
                for receipt in itertools.islice(receipts, 20):
                    self.transfer(client, receipt)
            time.sleep(0.01)

    def transfer(self, client, receipt):
        payer, payee = random.sample(ACCOUNTS, 2)
        self.times[receipt] = (sent := time.time(), float("inf"))
        done = client.pipeline([("MULTI",), ("DECRBY", payer, 7), ("INCRBY", payee, 7),
                                ("SET", receipt, 1), ("EXEC",)])[-1]
        if isinstance(done, list) and not any(isinstance(one, ReplyError) for one in done):
            self.times[receipt] = (sent, time.time())
        time.sleep(0.01)

    def close(self):
        self.ends = True
        for thread in self.threads:
            thread.join()


class UnderFaults(WithChanges):
    @contextlib.contextmanager
    def bullmq(self, node):
        node_packages.npm_ci(HERE, PACKAGES)
        script = PACKAGES / "changes.mjs"
        script.write_text(BULLMQ)
        with subprocess.Popen([shutil.which("node"), script, str(node.port)]) as process:
            try:
                yield
            finally:
                process.kill()

    def check_jobs(self, client):
        places = [*client.call("LRANGE", "bull:q:wait", 0, -1),
                  *client.call("LRANGE", "bull:q:active", 0, -1),
                  *client.call("ZRANGE", "bull:q:completed", 0, -1),
                  *client.call("ZRANGE", "bull:q:failed", 0, -1)]
        count = int(client.call("GET", "bull:q:id") or 0)
        self.assertEqual(sorted(map(int, places)), list(range(1, count + 1)))
        return count

    def check(self, count, has_jobs, **options):
        ring, folder = self.ring(count, replica_timeout=1000, **options), self.scratch() / "backup"
        steady, *others = ring.nodes
        tool = self.back_up(others[0], folder)
        with (contextlib.closing(Bank(ring.nodes)) as bank,
              self.bullmq(steady) if has_jobs else contextlib.nullcontext()):
            for turn in range(6):
                time.sleep(3)
                if turn == 2:
                    ring.add()
                else:
                    victim = others[turn % len(others)]
                    victim.kill()
                    time.sleep(4)
                    victim.start()
                ring.wait_ready()
                if turn % 2:
                    tool.end(random.choice([signal.SIGKILL, signal.SIGTERM]))
                    tool = self.back_up(steady, folder)
                self.assertNotIn("new snapshot", tool.said())
        self.stop(tool)
        covered = [(one["from_ms"] / 1000, one["to_ms"] / 1000)
                   for one in ctl_json("backup", "--list", folder)["covered"]]
        seconds = [end - start for start, end in covered]
        print(f"covered: {sum(seconds):.0f} of {covered[-1][1] - covered[0][0]:.0f} s")
        other, = self.ring().nodes
        client, jobs = self.enterContext(other.connect()), 0
        for start, end in random.choices(covered, seconds, k=MOMENTS):
            moment = random.uniform(start, end)
            client.call("FLUSHALL")
            run_ctl("-p", other.port, "restore", folder, "--until", moment)
            self.assertEqual(sum(int(one or 0) for one in client.call("MGET", *ACCOUNTS)), 0)
            receipts = {key.decode() for key in client.call("KEYS", "receipt:*")}
            self.assertEqual([receipt for receipt, (sent, acknowledged) in bank.times.items()
                              if (sent > moment if receipt in receipts
                                  else acknowledged <= moment - 2)], [])
            jobs = max(jobs, self.check_jobs(client))
        self.assertGreater(len(bank.times), 1000)
        self.assertEqual(jobs > 100, has_jobs)

    def test_a_strict_database_with_bullmq(self):
        self.check(3, True, strict="all")

    def test_a_bank_across_slots_on_five_nodes(self):
        self.check(5, False)


if __name__ == "__main__":
    unittest.main()
