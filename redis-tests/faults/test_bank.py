"""A bank in db 1, where all keys share a slot. Clients move money between accounts through all
nodes, by MULTI alone and with WATCH. Meanwhile the test kills and stops nodes.

An audit follows each fault. Each account must reflect exactly the acknowledged transfers, and
perhaps the transfers in doubt. Every transaction that reads all accounts must see the same total.

One case changes the total: the slot has two homes. The first stops after it has run a transfer, and
before it has sent it. If the next home SETs one of the two accounts, only the other half of the
transfer survives. So a transfer is in doubt if its outcome is unknown, or if its answer took long
enough for a second home. The test counts how often the total changes.

BANK_SECONDS sets the length of the run (default: 20). `make soak` runs it for ten minutes."""

import collections
import contextlib
import os
import random
import signal
import threading
import time
import unittest

from cluster import DEFAULT_REPLICA_TIMEOUT, PATIENT_SECONDS, Cluster, wait_until

ACCOUNTS = ["account:%d" % i for i in range(100)]
BALANCE = 1000
CLIENTS = 20
SECOND_HOME_SECONDS = DEFAULT_REPLICA_TIMEOUT / 1000
SECONDS = float(os.environ.get("BANK_SECONDS", "20"))


def sums_of(amounts):
    """Returns the sum of each subset of the amounts."""
    sums = {0}
    for amount in amounts:
        sums |= {before + amount for before in sums}
    return sums


class Client(threading.Thread):
    """Moves money, or reads all accounts."""

    def __init__(self, nodes, number, is_open):
        super().__init__(daemon=True)
        self.nodes = nodes
        self.is_open = is_open  # clear during an audit
        self.at_work = threading.Lock()
        self.random = random.Random(number)
        self.connection = None
        self.ends = False
        self.moved = self.moved_watched = self.conflicts = self.unknown = self.refused = 0
        self.slow = 0
        # Since the last audit:
        self.totals = []
        self.booked = []  # (account, amount) of acknowledged transfers
        self.in_doubt = []  # the same of the unknown and the slow ones
        self.wrong = []

    def connect(self):
        while True:
            try:
                self.connection = self.random.choice(self.nodes).connect(timeout=10)
                if self.connection.ask("SELECT", 1) == "OK":
                    return
            except OSError:
                pass
            if self.connection is not None:
                self.connection.close()
            time.sleep(0.05)

    def run(self):
        self.connect()
        while self.is_open.wait() and not self.ends:
            with self.at_work:
                try:
                    self.work()
                except OSError:  # the node has died or stands still
                    self.connection.close()
                    self.connect()
        self.connection.close()

    def work(self):
        kind = self.random.random()
        if kind < 0.2:
            self.read_all()
        else:
            source, target = self.random.sample(ACCOUNTS, 2)
            amount = self.random.randrange(1, 50)
            (self.move_watched if kind < 0.6 else self.move)(source, target, amount)

    def exec(self, commands, entries=()):
        """The replies of a transaction. None if it did not run, or if its outcome is unknown.
        `entries` are the (account, amount) that it moves."""
        asked = time.monotonic()
        try:
            for words in (("MULTI",), *commands, ("EXEC",)):
                self.connection.send(*words)
            replies = [self.connection.read()[1] for _ in range(len(commands) + 2)][-1]
        except OSError:
            self.doubt(entries)
            raise
        if isinstance(replies, list):
            if time.monotonic() - asked < SECOND_HOME_SECONDS:
                self.booked += entries
            else:
                self.slow += bool(entries)
                self.in_doubt += entries
            return replies
        if replies is None:
            self.conflicts += 1
        elif "may still take effect" in str(replies):
            self.doubt(entries)
        elif str(replies).startswith("NOQUORUM"):
            self.refused += 1
        else:
            self.wrong.append(str(replies))
        return None

    def doubt(self, entries):
        self.unknown += bool(entries)
        self.in_doubt += entries

    def move(self, source, target, amount):
        done = self.exec([("DECRBY", source, amount), ("INCRBY", target, amount)],
                         [(source, -amount), (target, amount)])
        self.moved += done is not None

    def move_watched(self, source, target, amount):
        watching = self.connection.ask("WATCH", source, target)
        balances = self.connection.ask("MGET", source, target)
        if watching != "OK" or not isinstance(balances, list):
            self.refused += 1
            self.connection.ask("UNWATCH")
            return
        done = self.exec([("SET", source, int(balances[0]) - amount),
                          ("SET", target, int(balances[1]) + amount)],
                         [(source, -amount), (target, amount)])
        self.moved_watched += done is not None

    def read_all(self):
        """The balances, or None."""
        replies = self.exec([("GET", account) for account in ACCOUNTS])
        if replies is None:
            return None
        balances = [int(reply) for reply in replies]
        self.totals.append(sum(balances))
        return balances


class Bank(unittest.TestCase):

    def setUp(self):
        self.balances = dict.fromkeys(ACCOUNTS, BALANCE)  # at the last audit
        self.in_doubt = []  # of the last audit: such a transfer may arrive after it
        self.reads = self.halves = 0

    def disturb(self, ring, chance):
        """Kills a node, or lets it stand still."""
        node = chance.choice(ring.nodes)
        if chance.random() < 0.5:
            node.kill()
            time.sleep(chance.uniform(0, 1))
            node.start()
        else:
            node.process.send_signal(signal.SIGSTOP)
            time.sleep(chance.uniform(0.1, 3))
            node.process.send_signal(signal.SIGCONT)
        ring.wait_ready()

    def audit(self, clients):
        """Compares the accounts with the clients' replies. The clients must be idle."""
        found = None

        def is_read():
            nonlocal found
            clients[0].connection.close()
            clients[0].connect()
            found = clients[0].read_all()
            return found
        wait_until(is_read, "all accounts are read")
        total = sum(self.balances.values())
        totals, in_doubt = [], []
        for client in clients:
            for account, amount in client.booked:
                self.balances[account] += amount
            totals += client.totals
            in_doubt += client.in_doubt
            client.totals, client.booked, client.in_doubt = [], [], []
        doubts = collections.defaultdict(list)
        for account, amount in self.in_doubt + in_doubt:
            doubts[account].append(amount)
        unbooked = []
        for account, balance in zip(ACCOUNTS, found):
            unbooked.append(balance - self.balances[account])
            self.assertIn(unbooked[-1], sums_of(doubts[account]), account)
            self.balances[account] = balance
        # If no transfer in doubt has taken effect, only one total is possible.
        self.assertLessEqual({seen - total for seen in totals}, sums_of(unbooked))
        self.in_doubt = in_doubt
        self.reads += len(totals)
        self.halves += sum(found) != total

    def has_seen_enough(self, clients):
        return min(self.reads, sum(client.moved for client in clients),
                   sum(client.moved_watched for client in clients)) > 10

    def test_transfers_stay_whole_while_the_slot_has_one_home(self):
        chance = random.Random(1)
        is_open = threading.Event()
        with Cluster(3) as ring:
            with ring.nodes[0].connect() as connection:
                connection.call("SELECT", 1)
                connection.call("MSET", *[word for account in ACCOUNTS
                                          for word in (account, BALANCE)])
            ring.set_replica_timeout(DEFAULT_REPLICA_TIMEOUT)  # the pauses must outlast it
            clients = [Client(ring.nodes, i, is_open) for i in range(CLIENTS)]
            for client in clients:
                client.start()
            until = time.monotonic() + SECONDS
            try:
                while time.monotonic() < until or not self.has_seen_enough(clients):
                    self.assertLess(time.monotonic(), until + PATIENT_SECONDS, "few transfers")
                    is_open.set()
                    time.sleep(chance.uniform(0.3, 1))
                    self.disturb(ring, chance)
                    time.sleep(chance.uniform(0.3, 1))
                    is_open.clear()
                    with contextlib.ExitStack() as rest:
                        for client in clients:
                            rest.enter_context(client.at_work)
                        self.audit(clients)
            finally:
                for client in clients:
                    client.ends = True
                is_open.set()
                for client in clients:
                    client.join()
            self.assertEqual([line for client in clients for line in client.wrong], [])
            names = ("moved", "moved_watched", "conflicts", "refused", "unknown", "slow")
            counts = {name: sum(getattr(client, name) for client in clients) for name in names}
            print(counts)
            print("all accounts were read %d times" % self.reads)
            print("after %d faults, a transfer in doubt had survived in part" % self.halves)


if __name__ == "__main__":
    unittest.main()
