#!/usr/bin/python3
"""Measures how a node catches up after an absence.

Clients write at a fixed rate over a set of keys. First the program measures SCAN under this load,
because all keys share a slot in a database that stays together. Then it kills one node, waits, and
starts the node again. The load goes on.

The program measures the time from the node's start until it agrees with its peers. They agree when
the peers keep no hints for it, and DYN.REPAIR finds nothing to repair. The program compares the
bytes that hints and anti-entropy sent with the keys and objects that differed. Then it reads from
that node alone every key that was written in its absence.

If the recovery took too long or sent too much, the exit status is 1. Both figures depend on the
machine's speed: a slow node misses more writes while it returns.

    redis-tests/recovery.py [--nodes 5] [--keys 100000] [--rate 2000] [--away 30]
                            [--db 0] [--value-bytes 1024]
"""

import argparse
import random
import statistics
import sys
import threading
import time

import speed
from cluster import Cluster, ReplyError, pairs, wait_until

VALUE_BYTES = 1024
VERSION_BYTES = 41  # an object's least overhead: a context, a dot, a time
BATCH = 20
SCANS = 1000
AGREE_SECONDS = 10
# The program asks for no repair during this time, so that it measures the nodes' own work.
UNDISTURBED_SECONDS = 3
MOST_TIMES_THE_DIFFERENCE = 2
COUNTERS = ("hints-bytes-sent", "anti-entropy-bytes-sent", "anti-entropy-keys-repaired",
            "hints-delivered", "read-repairs")


def connect(node, db, timeout=20):
    connection = node.connect(timeout)
    connection.call("SELECT", db)
    return connection


class Writer:
    """One thread that writes through one node. `last` has the last acknowledged number of each of
    its keys. A key has only one writer, so its final value is known."""

    def __init__(self, node, db, value_bytes, keys, rate, chance):
        self.node = node
        self.db = db
        self.value_bytes = value_bytes
        self.keys = keys
        self.gap = BATCH / rate
        self.chance = chance
        self.last = {}
        self.failures = []
        self.number = 0
        self.lag = 0
        self.stopping = False
        self.thread = threading.Thread(target=self.work)

    def fill(self, step=1):
        """Writes every `step`th key once, as fast as possible."""
        keys = self.keys[::step]
        with connect(self.node, self.db) as connection:
            for first in range(0, len(keys), 200):
                self.write(connection, keys[first:first + 200])

    def work(self):
        try:
            with connect(self.node, self.db) as connection:
                due = time.monotonic()
                while not self.stopping:
                    self.write(connection, self.chance.sample(self.keys, BATCH))
                    due += self.gap
                    self.lag = max(self.lag, time.monotonic() - due)
                    time.sleep(max(0, due - time.monotonic()))
        except OSError as error:
            self.failures.append(repr(error))

    def write(self, connection, keys):
        numbers = range(self.number, self.number + len(keys))
        self.number += len(keys)
        for key, number in zip(keys, numbers):
            connection.send("SET", key, (b"%d " % number).ljust(self.value_bytes, b"v"))
        for key, number in zip(keys, numbers):
            answer = connection.read()[1]
            if isinstance(answer, ReplyError):
                self.failures.append(str(answer))
            else:
                self.last[key] = number


class Recovery:

    def __init__(self, cluster, keys, rate, db, value_bytes):
        self.db = db
        self.value_bytes = value_bytes
        self.victim, *self.others = cluster.nodes
        names = ["key:%d" % i for i in range(keys)]
        count = len(self.others)
        self.writers = [Writer(node, db, value_bytes, names[i::count], rate / count, random.Random(i))
                        for i, node in enumerate(self.others)]
        self.nodes = cluster.nodes

    def counters(self):
        """Sums the counters of all nodes. The victim's counters begin at 0 after its restart."""
        sums = dict.fromkeys(COUNTERS, 0)
        for node in self.nodes:
            with node.connect() as connection:
                status = pairs(connection.call("DYN.STATUS"))
            for name in COUNTERS:
                sums[name] += status[name]
        return sums

    def fill(self):
        threads = [threading.Thread(target=writer.fill) for writer in self.writers]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def measure(self, away):
        """Runs the experiment and returns its figures."""
        for writer in self.writers:
            writer.thread.start()
        time.sleep(1)
        scans = self.time_scans()
        self.victim.kill()
        killed = [dict(writer.last) for writer in self.writers]
        time.sleep(away)
        hints = sum(node.status("hints-pending") for node in self.others)
        before = {name: sum(node.status(name) for node in self.others) for name in COUNTERS}
        began = time.monotonic()
        self.victim.start()
        serves = self.seconds_until(began, self.victim.serves)
        missed = self.missed_since(killed)
        drained = self.seconds_until(
            began, lambda: all(node.status("hints-pending") == 0 for node in self.others))
        if speed.TIMED:
            time.sleep(max(0, began + UNDISTURBED_SECONDS - time.monotonic()))
        else:
            self.stop_writers()  # on a slow machine, every comparison meets a write on its way
        agreed = self.seconds_until(began, self.nothing_to_repair)
        after = self.counters()
        self.stop_writers()
        copies = self.copies_of_victim(missed)
        self.check_reads(copies)
        sent = {name: after[name] - before[name] for name in COUNTERS}
        return {
            "writes": sum(writer.number for writer in self.writers),
            "scan-median-ms": statistics.median(scans),
            "scan-p99-ms": statistics.quantiles(scans, n=100)[98],
            "failed-writes": sum(len(writer.failures) for writer in self.writers),
            "load-lag": max(writer.lag for writer in self.writers),
            "hints": hints,
            "differing-keys": len(copies),
            "differing-bytes": sum(len(key) + self.value_bytes + VERSION_BYTES for key, _ in copies),
            "all-bytes": self.keys_of_victim() * self.value_bytes,
            "serves-after": serves,
            "drained-after": drained,
            "agreed-after": agreed,
            "bytes": self.bytes_of(sent),
            **sent,
        }

    def stop_writers(self):
        for writer in self.writers:
            writer.stopping = True
        for writer in self.writers:
            writer.thread.join()

    def bytes_of(self, sent):
        # The nodes count the answer to a comparison as a read repair.
        return (sent["hints-bytes-sent"] + sent["anti-entropy-bytes-sent"] +
                sent["read-repairs"] * self.value_bytes)

    def miss_without_load(self, step):
        """The victim misses a write of every `step`th key, and returns to an idle ring. Returns the
        bytes that the nodes sent until they agreed."""
        self.victim.kill()
        killed = [dict(writer.last) for writer in self.writers]
        for writer in self.writers:
            writer.fill(step)
        before = {name: sum(node.status(name) for node in self.others) for name in COUNTERS}
        self.victim.start()
        wait_until(self.victim.serves, "the node is back")
        wait_until(lambda: all(node.status("hints-pending") == 0 for node in self.others),
                   "no hints")
        wait_until(self.nothing_to_repair, "the nodes agree")
        after = self.counters()
        self.check_reads(self.copies_of_victim(self.missed_since(killed)))
        return self.bytes_of({name: after[name] - before[name] for name in COUNTERS})

    def time_scans(self):
        """Returns the times in ms of consecutive SCANs of ten keys."""
        times = []
        cursor = b"0"
        with connect(self.others[0], self.db) as connection:
            for _ in range(SCANS):
                began = time.perf_counter()
                cursor, _ = connection.call("SCAN", cursor, "COUNT", 10)
                times.append((time.perf_counter() - began) * 1000)
        return times

    def seconds_until(self, began, condition):
        wait_until(condition, "the node catches up")
        return time.monotonic() - began

    def nothing_to_repair(self):
        with self.victim.connect(60) as connection:
            return connection.call("DYN.REPAIR") == 0

    def missed_since(self, killed):
        return [(key, number) for writer, then in zip(self.writers, killed)
                for key, number in list(writer.last.items()) if then.get(key) != number]

    def copies_of_victim(self, missed):
        """Returns the entries of `missed` whose keys the victim replicates."""
        with connect(self.victim, self.db) as connection:
            identity = connection.call("CLUSTER", "MYID")
            lists = self.ask_all(connection, [("DYN.PREFLIST", key) for key, _ in missed])
        return [pair for pair, nodes in zip(missed, lists) if identity in (n[0] for n in nodes)]

    def keys_of_victim(self):
        """Estimates the victim's keys from a sample of a thousand, which is spread like the
        rest."""
        sample = [(key, 0) for key in self.writers[0].keys[:1000]]
        keys = sum(len(writer.keys) for writer in self.writers)
        return keys * len(self.copies_of_victim(sample)) // len(sample)

    def check_reads(self, copies):
        """With R = 1 a replica answers from its own copy."""
        last = {key: number for writer in self.writers for key, number in writer.last.items()}
        with connect(self.victim, self.db, 60) as connection:
            connection.call("DYN.QUORUM", "R", 1)
            keys = [key for key, _ in copies]
            values = self.ask_all(connection, [("GET", key) for key in keys])
        stale = [key for key, value in zip(keys, values)
                 if isinstance(value, ReplyError) or value is None or
                 int(value.split()[0]) < last[key]]
        if stale:
            raise RuntimeError("%d of %d keys written in its absence are stale there: %s" % (
                len(stale), len(keys), stale[:5]))

    @staticmethod
    def ask_all(connection, commands):
        answers = []
        for first in range(0, len(commands), 200):
            for command in commands[first:first + 200]:
                connection.send(*command)
            answers += [connection.read()[1] for _ in commands[first:first + 200]]
        return answers


def report(figures, what):
    """Hands the figures that have bounds to speed.py."""
    figures["times-the-difference"] = figures["bytes"] / max(1, figures["differing-bytes"])
    speed.at_most("seconds until a returned node agrees, " + what, figures["agreed-after"],
                  AGREE_SECONDS)
    speed.at_most("times the differing bytes that it gets, " + what,
                  figures["times-the-difference"], MOST_TIMES_THE_DIFFERENCE)


def text_of(figures):
    return "\n".join("%26s  %s" % (name, "%.2f" % value if isinstance(value, float) else value)
                     for name, value in figures.items())


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--nodes", type=int, default=5)
    parser.add_argument("--keys", type=int, default=100_000)
    parser.add_argument("--rate", type=int, default=2000, help="writes a second")
    parser.add_argument("--away", type=float, default=30, help="seconds")
    parser.add_argument("--db", type=int, default=0)
    parser.add_argument("--value-bytes", type=int, default=VALUE_BYTES)
    arguments = parser.parse_args()
    with Cluster(arguments.nodes) as cluster:
        recovery = Recovery(cluster, arguments.keys, arguments.rate, arguments.db,
                            arguments.value_bytes)
        recovery.fill()
        figures = recovery.measure(arguments.away)
    report(figures, "%d nodes" % arguments.nodes)
    print("recovery: %d nodes, %d keys of %d bytes in db %d, %d writes/s, away for %g s" % (
        arguments.nodes, arguments.keys, arguments.value_bytes, arguments.db, arguments.rate,
        arguments.away))
    print(text_of(figures))
    sys.exit(1 if figures["failed-writes"] or speed.missed else 0)


if __name__ == "__main__":
    main()
