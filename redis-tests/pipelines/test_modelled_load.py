"""Mixed pipelines under faults, checked against a model (the modules in modelled/).

Each key has one writer, so each reply is known. A pipeline mixes reads, writes, transactions,
scripts, expiries and JSON paths, on values from a few bytes to some 100 KB. A write that ends in an
error or a lost connection may or may not have happened: its keys then rest, and must end in one of
the possible states. No node may exit. At the end the replicas must agree without any read, all
nodes must answer alike, and after kill -9 of all nodes each one alone must show the same values.

By default, the test plays three faults on one ring. For a long run:

    LOAD_SECONDS=300 [LOAD_MODES=cache,strict] [LOAD_FAULTS=kill,pause] [LOAD_SEED=7] ...

That plays all faults in each mode, for so many seconds each, with a new seed. A seed chooses the
commands and the faults, but not how they meet."""

import os
import random
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import DEFAULT_REPLICA_TIMEOUT, REPLICA_TIMEOUT, Cluster, wait_until
from modelled import faults
from modelled.ending import Ending
from modelled.findings import Findings
from modelled.forms import MOST_SHORT_EXPIRY_MS
from modelled.modes import MODES
from modelled.writers import Writer, fill

SECONDS = float(os.environ.get("LOAD_SECONDS", 0))
SEED = int(os.environ.get("LOAD_SEED", random.randrange(10**6) if SECONDS else 1))
SHORT_FAULTS = ("die_after_return", "restart", "kill_all")
FLUSHED_DB = 2


def chosen(variable, of_long_run, of_short_run):
    names = os.environ.get(variable)
    return names.split(",") if names else list(of_long_run if SECONDS else of_short_run)


class ModelledLoad(unittest.TestCase):
    def await_progress(self, writers, tasks):
        goals = [writer.pipelines + 10 for writer in writers]
        wait_until(lambda: any(task.done() for task in tasks) or all(
            writer.pipelines >= goal for writer, goal in zip(writers, goals)), "all writers go on")

    def schedule(self, chance):
        """Each fault comes once in a random order, and so on until the time is over."""
        names = chosen("LOAD_FAULTS", faults.NAMES, SHORT_FAULTS)
        end = time.monotonic() + SECONDS
        yield from chance.sample(names, len(names))
        while time.monotonic() < end:
            yield from (name for name in chance.sample(names, len(names)) if time.monotonic() < end)

    def load(self, ring, mode, options, findings):
        """Returns the groups that the writers have used."""
        writers = [Writer(ring, mode, findings, SEED, number, db, flushes=db == FLUSHED_DB)
                   for number, db in enumerate((0, 1, 0, 1, FLUSHED_DB))]
        chance = random.Random(SEED)
        striker = faults.Faults(ring, mode, options, chance)
        done = threading.Event()
        with ThreadPoolExecutor(len(writers) + 1) as pool:
            tasks = [pool.submit(writer.run, done) for writer in writers]
            tasks.append(pool.submit(fill, ring, SEED, done))
            try:
                self.await_progress(writers, tasks)
                for name in self.schedule(chance):
                    if findings.anomalies or any(task.done() for task in tasks):
                        break
                    if striker.play(name):
                        findings.count("fault " + name)
                    self.await_progress(writers, tasks)
            finally:
                done.set()
        for task in tasks:
            task.result()
        shared = [group for writer in writers[:2] for group in writer.shared]
        return [group for writer in writers for group in writer.groups] + shared

    def play(self, mode):
        # Only a long run wants pauses that outlast a deadline.
        timeout = DEFAULT_REPLICA_TIMEOUT if SECONDS else REPLICA_TIMEOUT
        options = {**mode.options, "tombstone_min_age": 20, "replica_timeout": timeout}
        findings = Findings()
        with Cluster(mode.nodes, **options) as ring:
            groups = self.load(ring, mode, options, findings)
            if not findings.anomalies:
                time.sleep(2 * MOST_SHORT_EXPIRY_MS / 1000)
                Ending(ring, mode, findings, groups).check()
        print(findings.summary(), flush=True)
        if findings.anomalies:
            self.fail("\n".join(findings.anomalies[:10]))
        self.assertGreater(findings.counts["writes done"], 0)
        self.assertGreater(findings.counts["groups judged whole"], 0)

    def test_each_reply_and_each_final_value_fit_the_model(self):
        for name in chosen("LOAD_MODES", MODES, ["slow-repair"]):
            with self.subTest(mode=name, seed=SEED):
                print(f"LOAD_MODES={name} LOAD_SEED={SEED}", flush=True)
                self.play(MODES[name])


if __name__ == "__main__":
    unittest.main()
