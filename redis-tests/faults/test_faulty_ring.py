"""Queues and collections on a ring of three. The test kills, pauses and cuts off one node at a
time. Clients work through all nodes. At the end they compare their replies with the stored data.

FAULT_SECONDS sets the length of the run: `make soak` takes ten minutes. FAULTS chooses among
kill, pause and cut."""

import collections
import itertools
import os
import random
import signal
import threading
import time
import unittest

from chaos import ProxiedCluster
from cluster import ReplyError, pairs, wait_until

SECONDS = float(os.environ.get("FAULT_SECONDS", 10))
FAULTS = os.environ.get("FAULTS", "kill,pause,cut").split(",")
# Between two commands of a client: the faults matter here, not the speed.
PAUSE = 0.05
MOST_WAITING = 1000
UNKNOWN = object()


class Client:
    """Talks to one node in database 1, and connects again when the node is back."""

    def __init__(self, node):
        self.node = node
        self.connection = None

    def call(self, *words):
        """The reply, or UNKNOWN after an error or a broken connection."""
        wait_until(self.connect, "the node is back", 60)
        try:
            return self.connection.call(*words)
        except ReplyError:
            time.sleep(PAUSE)
        except OSError:
            self.close()
        return UNKNOWN

    def connect(self):
        try:
            if self.connection is None:
                self.connection = self.node.connect(60)
                self.connection.call("SELECT", 1)
        except OSError:
            self.close()
        return self.connection is not None

    def close(self):
        if self.connection is not None:
            self.connection.close()
        self.connection = None


class Jobs:
    """A queue. Each kind says how it adds a job, takes jobs, and finds those that nobody finished."""

    def __init__(self, clients):
        self.steps = [self.produce] * clients + [self.consume] * clients
        self.numbers = itertools.count()
        self.acknowledged = []
        self.taken = []
        self.unanswered = []
        self.broken = []  # takes whose node was killed

    def produce(self, client):
        job = b"%d" % next(self.numbers)
        if len(self.acknowledged) - len(self.taken) < MOST_WAITING and self.add(client, job) is not UNKNOWN:
            self.acknowledged.append(job)

    def consume(self, client):
        job = self.take(client)
        if client.connection is None:
            self.broken.append(job)
        if job is not None:
            (self.unanswered if job is UNKNOWN else self.taken).append(job)

    def has_worked(self):
        return self.taken

    def check(self, test, client):
        def find_lost():
            return set(self.acknowledged) - set(self.taken) - set(self.unfinished(client))
        wait_until(lambda: not find_lost(), lambda: "these jobs go back: %s" % find_lost())
        runs = collections.Counter(self.taken)
        lost = find_lost()
        print("%-9s %d acknowledged, %d taken, %d twice, %d lost; %d takes without an answer, %d of them "
              "at a killed node" % (type(self).__name__, len(self.acknowledged), len(runs),
                                    len(self.taken) - len(runs), len(lost), len(self.unanswered),
                                    len(self.broken)))
        test.assertEqual(lost, set())


class Popped(Jobs):
    def add(self, client, job):
        return client.call("RPUSH", "popped", job)

    def take(self, client):
        reply = client.call("BLPOP", "popped", 1)
        return reply[1] if isinstance(reply, list) else reply

    def unfinished(self, client):
        return client.call("LRANGE", "popped", 0, -1)


class Moved(Jobs):
    def add(self, client, job):
        return client.call("RPUSH", "moved", job)

    def take(self, client):
        job = client.call("BLMOVE", "moved", "busy", "LEFT", "RIGHT", 1)
        if isinstance(job, bytes):
            client.call("LREM", "busy", 1, job)
        return job

    def unfinished(self, client):
        return client.call("LRANGE", "moved", 0, -1) + client.call("LRANGE", "busy", 0, -1)


class Streamed(Jobs):
    def __init__(self, clients, client):
        super().__init__(clients)
        self.ids = {}
        client.call("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")

    def add(self, client, job):
        self.ids[job] = client.call("XADD", "stream", "*", "job", job)
        return self.ids[job]

    @staticmethod
    def read(client, start, *options):
        return client.call("XREADGROUP", "GROUP", "group", "worker", *options, "STREAMS", "stream", start)

    def take(self, client):
        reply = self.read(client, ">", "COUNT", 1, "BLOCK", 1000)
        if not isinstance(reply, list):
            return reply
        entry, (_, job) = reply[0][1][0]
        client.call("XACK", "stream", "group", entry)
        client.call("XDEL", "stream", entry)
        return job

    def unfinished(self, client):
        """The group delivers the rest. Then every unfinished job is pending."""
        ids = [entry for entry in self.ids.values() if entry is not UNKNOWN]
        print("Streamed  %d ids were given twice" % (len(ids) - len(set(ids))))
        self.read(client, ">")
        return [fields[1] for _, fields in self.read(client, 0)[0][1] if fields]


class Cart:
    """A collection that gains new names and loses its oldest. None in `add` stands for the name."""

    KEPT = 50

    def __init__(self, add, remove, read):
        self.steps = [self.change] * 3
        self.add, self.remove, self.read = add, remove, read
        self.numbers = itertools.count()
        self.present = collections.deque()
        self.removed = []
        self.missed = []

    def change(self, client):
        name = b"%d" % next(self.numbers)
        if client.call(*[name if word is None else word for word in self.add]) is not UNKNOWN:
            self.present.append(name)
        if len(self.present) > self.KEPT:
            name = self.present.popleft()
            count = client.call(*self.remove, name)
            if count is not UNKNOWN:
                (self.removed if count == 1 else self.missed).append(name)

    def has_worked(self):
        return self.present

    def check(self, test, client):
        there = set(client.call(*self.read))
        lost = set(self.missed) | (set(self.present) - there)
        back = set(self.removed) & there
        print("%-9s %d added, %d removed, %d lost, %d back" % (
            self.add[0], len(self.present) + len(self.removed), len(self.removed), len(lost), len(back)))
        test.assertGreater(len(there), 0)
        test.assertEqual((lost, back), (set(), set()))


class Sum:
    def __init__(self):
        self.steps = [self.add] * 3
        self.replies = []

    def add(self, client):
        self.replies.append(client.call("HINCRBY", "sums", "sum", 1))

    def has_worked(self):
        return any(reply is not UNKNOWN for reply in self.replies)

    def check(self, test, client):
        unknown = self.replies.count(UNKNOWN)
        least = len(self.replies) - unknown
        found = int(client.call("HGET", "sums", "sum"))
        print("HINCRBY   %d acknowledged, %d without an answer, the sum is %d" % (least, unknown, found))
        test.assertTrue(least <= found <= least + unknown)


class FaultyRing(unittest.TestCase):
    def setUp(self):
        self.ring = ProxiedCluster(3).start()
        self.addCleanup(self.ring.stop)
        self.over = threading.Event()
        self.addCleanup(self.over.set)
        self.ended = []

    def kill(self, number, seconds):
        self.ring.nodes[number].kill()
        time.sleep(seconds)
        self.ring.nodes[number].start()

    def pause(self, number, seconds):
        self.ring.nodes[number].process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        self.ring.nodes[number].process.send_signal(signal.SIGCONT)

    def cut(self, number, seconds):
        for way in ((number, "*"), ("*", number)):
            self.ring.proxy.ask("swallow", *way)
        time.sleep(seconds)
        self.ring.proxy.ask("heal", "*", "*")

    def work(self, step, client):
        while not self.over.wait(random.uniform(0, 2 * PAUSE)):
            step(client)
        client.close()
        self.ended.append(step)

    def test_nothing_acknowledged_is_lost(self):
        nodes = self.ring.nodes
        client = Client(nodes[0])
        self.addCleanup(client.close)
        # The database has one slot.
        home = [node.port for node in nodes].index(client.call("DYN.PREFLIST", "key")[0][2])
        loads = [Popped(20), Moved(3), Streamed(3, client), Sum(),
                 Cart(("HSET", "hash", None, 1), ("HDEL", "hash"), ("HKEYS", "hash")),
                 Cart(("SADD", "set", None), ("SREM", "set"), ("SMEMBERS", "set")),
                 Cart(("ZADD", "zset", 1, None), ("ZREM", "zset"), ("ZRANGE", "zset", 0, -1))]
        client.close()
        threads = [threading.Thread(target=self.work, args=(step, Client(node)), daemon=True)
                   for load in loads for step, node in zip(load.steps, itertools.cycle(nodes))]
        for thread in threads:
            thread.start()

        end = time.monotonic() + SECONDS
        with self.ring.default_deadlines():
            for faults, fault in enumerate(itertools.cycle(FAULTS), 1):
                time.sleep(1)
                victim = random.choice([home, home, 0, 1, 2])
                getattr(self, fault)(victim, random.uniform(0.3, min(5, SECONDS / 5)))
                self.ring.wait_ready()
                time.sleep(1)  # nodes look for lost pops once a second
                if time.monotonic() > end:
                    print("%d faults in %d s" % (faults, SECONDS))
                    break
        wait_until(lambda: all(load.has_worked() for load in loads), "every load has worked")
        self.over.set()
        for thread in threads:
            thread.join()
        self.assertEqual(len(self.ended), len(threads), "a client has failed")

        def agree(key):
            replicas = pairs(client.call("DYN.EXPLAIN", key))["replicas"]
            return [pairs(replica)["same"] for replica in replicas] == [1] * len(nodes)
        wait_until(lambda: all(map(agree, client.call("KEYS", "*"))), "the replicas agree", 60)
        for load in loads:
            with self.subTest(type(load).__name__):
                load.check(self, client)


if __name__ == "__main__":
    unittest.main()
