"""A bank in database 0 of five nodes, so each transfer is a transaction across slots. One node at a
time is killed, stopped or paused. Each audit by MULTI must find the bank's sum, and each client's
transfers must count once. BANK_FAULTS sets the number of faults: `make soak` takes two hundred."""

import os
import random
import signal
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, wait_until

ACCOUNTS = [f"account:{number}" for number in range(30)]
BALANCE = 1000
CLIENTS = 8
FAULTS = int(os.environ.get("BANK_FAULTS", "9"))


def execute(client, commands):
    return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


class Teller:
    def __init__(self, number):
        self.random = random.Random(number)
        self.counter = f"transfers:{number}"
        self.booked = self.in_doubt = self.audits = 0

    def audit(self, client):
        balances = execute(client, [("GET", account) for account in ACCOUNTS])
        if isinstance(balances, list):
            assert sum(map(int, balances)) == BALANCE * len(ACCOUNTS), balances
            self.audits += 1

    def transfer(self, client):
        source, target = self.random.sample(ACCOUNTS, 2)
        amount = self.random.randrange(1, 50)
        commands = [("DECRBY", source, amount), ("INCRBY", target, amount)]
        if self.random.random() < 0.4:
            watched, old = client.pipeline([("WATCH", source), ("GET", source)])
            if watched != "OK" or not isinstance(old, bytes):
                client.call("UNWATCH")
                return
            commands[0] = ("SET", source, int(old) - amount)
        self.in_doubt += 1
        replies = execute(client, [*commands, ("INCR", self.counter)])
        self.booked += isinstance(replies, list)
        self.in_doubt -= isinstance(replies, list) or replies is None

    def work(self, nodes, done):
        while not done.is_set():
            try:
                with self.random.choice(nodes).connect(timeout=10) as client:
                    for _ in range(100):
                        (self.audit if self.random.random() < 0.1 else self.transfer)(client)
            except OSError:
                time.sleep(0.02)


def strike(node, kind, seconds):
    if kind == 0:
        node.process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        node.process.send_signal(signal.SIGCONT)
        return
    (node.kill if kind == 1 else node.stop)()
    time.sleep(seconds)
    node.start()


class BankAcrossTest(unittest.TestCase):
    def test_the_sum_stays_through_single_faults(self):
        done = threading.Event()
        tellers = [Teller(number) for number in range(CLIENTS)]
        chance = random.Random(1)
        with Cluster(5) as ring, ThreadPoolExecutor(CLIENTS) as pool:
            with ring.nodes[0].connect() as client:
                execute(client, [("SET", account, BALANCE) for account in ACCOUNTS])
            tasks = [pool.submit(teller.work, ring.nodes, done) for teller in tellers]
            try:
                for fault in range(FAULTS):
                    goal = sum(teller.audits for teller in tellers) + 10
                    wait_until(lambda goal=goal: sum(teller.audits for teller in tellers) > goal
                               or any(task.done() for task in tasks), "audits succeed")
                    if any(task.done() for task in tasks):
                        break
                    strike(chance.choice(ring.nodes), fault % 3, chance.choice((0.1, 0.3, 0.8)))
                    ring.wait_ready()
                    time.sleep(0.7)
            finally:
                done.set()
            for task in tasks:
                task.result()
            with ring.nodes[0].connect() as client:
                for teller in tellers:
                    unbooked = int(client.call("GET", teller.counter)) - teller.booked
                    self.assertIn(unbooked, range(teller.in_doubt + 1))
            print(FAULTS, "faults;", *(f"{sum(getattr(one, name) for one in tellers)} {name};"
                                       for name in ("booked", "in_doubt", "audits")))


if __name__ == "__main__":
    unittest.main()
