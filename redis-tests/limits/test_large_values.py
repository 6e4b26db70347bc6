"""While a command on a large value runs, other clients wait at most half a second, at every node.

With arguments this program measures instead. It prints each command's time, and the longest wait of
a small request at each node meanwhile.

    PYTHONPATH=redis-tests python3 redis-tests/limits/test_large_values.py MEGABYTES [COMMAND...]
"""

import multiprocessing
import os
import sys
import time
import unittest

import speed
from cluster import BULK_TIMEOUT, DEFAULT_REPLICA_TIMEOUT, Cluster, Connection, ReplyError

LONGEST_WAIT = 0.5
# A command's remaining work counts as well, such as copies for the last replica.
AFTERWARDS = 1.0
PIECE = bytes(range(256)) * 4096


def watch(port, index, longest, rounds, errors):
    """Sends a small request to the node every 5 ms; notes the longest wait for a reply."""
    requests = [("SET", "small:%d" % port, "v"), ("GET", "small:%d" % port), ("PING",)]
    with Connection(port, timeout=120) as connection:
        while True:
            request = requests[rounds[index] % len(requests)]
            began = time.monotonic()
            failed = isinstance(connection.ask(*request), ReplyError)
            longest[index] = max(longest[index], time.monotonic() - began)
            errors[index] += failed
            rounds[index] += 1
            time.sleep(0.005)


class Watchers:
    """One process for each node, which a busy node or this process cannot hold up."""

    def __init__(self, nodes):
        self.longest = multiprocessing.Array("d", len(nodes), lock=False)
        self.rounds = multiprocessing.Array("L", len(nodes), lock=False)
        self.errors = multiprocessing.Array("L", len(nodes), lock=False)
        self.processes = [
            multiprocessing.Process(target=watch, daemon=True,
                                    args=(node.port, i, self.longest, self.rounds, self.errors))
            for i, node in enumerate(nodes)]

    def __enter__(self):
        for process in self.processes:
            process.start()
        self.finish_round()
        return self

    def __exit__(self, *unused):
        for process in self.processes:
            process.terminate()
            process.join()

    def finish_round(self):
        """Waits until the request that each node has now is answered."""
        before = list(self.rounds)
        while any(now <= then for now, then in zip(self.rounds, before)):
            for process in self.processes:
                if not process.is_alive():
                    raise AssertionError("a small request was not served")
            time.sleep(0.005)

    def during(self, act):
        """The longest wait at each node, in seconds, while `act` runs."""
        for i in range(len(self.longest)):
            self.longest[i] = self.errors[i] = 0
        act()
        time.sleep(AFTERWARDS)
        self.finish_round()
        return list(self.longest)


def processor_seconds(node):
    """Returns the processor time that the node's process has used."""
    with open("/proc/%d/stat" % node.process.pid, encoding="ascii") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class LargeClient:
    """A client that sends and receives large values piece by piece, and keeps none."""

    def __init__(self, node):
        self.connection = node.connect(timeout=120)

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.connection.close()

    def send(self, *words, pieces=0):
        """Sends a command. If `pieces` is set, appends an argument of that many times PIECE."""
        count = len(words) + (1 if pieces else 0)
        head = b"*%d\r\n" % count
        for word in words:
            word = str(word).encode()
            head += b"$%d\r\n%s\r\n" % (len(word), word)
        if pieces:
            head += b"$%d\r\n" % (pieces * len(PIECE))
        self.connection.send_bytes(head)
        for _ in range(pieces):
            self.connection.send_bytes(PIECE)
        if pieces:
            self.connection.send_bytes(b"\r\n")

    def reply(self):
        """Reads a reply. For a bulk, returns only its length."""
        line = self.connection.read_line()
        if line[:1] == b"-":
            raise ReplyError(line[1:].decode())
        if line[:1] == b"*":
            return [self.reply() for _ in range(int(line[1:]))]
        if line[:1] != b"$" or line == b"$-1":
            return line.decode()
        length = int(line[1:])
        self.connection.skip(length + 2)
        return length

    def run(self, *words, pieces=0):
        self.send(*words, pieces=pieces)
        return self.reply()


def measured(megabytes):
    """Returns the commands as (name, words, pieces). Earlier ones prepare the later ones' data."""
    size = megabytes << 20
    last_bit = 8 * size - 1
    return [
        ("SETBIT-new", ("SETBIT", "bits", last_bit, 1), 0),
        ("GETBIT", ("GETBIT", "bits", last_bit), 0),
        ("SETBIT-old", ("SETBIT", "bits", 7, 1), 0),
        ("SET", ("SET", "big"), megabytes),
        ("GET", ("GET", "big"), 0),
        ("GETRANGE", ("GETRANGE", "big", 1000, 1009), 0),
        ("BITCOUNT", ("BITCOUNT", "big"), 0),
        ("SETRANGE", ("SETRANGE", "big", size // 2, "changed"), 0),
        ("EXPIRE", ("EXPIRE", "big", 1000), 0),
        ("APPEND", ("APPEND", "bits", ""), 0),
        ("BITOP", ("BITOP", "NOT", "{big}not", "big"), 0),
        ("COPY", ("COPY", "big", "copy"), 0),
        ("RENAME", ("RENAME", "copy", "renamed"), 0),
        ("DUMP", ("DUMP", "big"), 0),
        ("DYN.PUT", ("DYN.PUT", "put", ""), megabytes),
        ("DYN.GET", ("DYN.GET", "put"), 0),
        ("DEL", ("DEL", "big"), 0),
        ("DYN.PUT-small", ("DYN.PUT", "put", "", "beside the large sibling"), 0),
    ]


def main(megabytes, wanted):
    print("%-12s %7s   %-22s   %-22s   errors" % (
        "%d MB" % megabytes, "seconds", "longest wait per node", "processor per node"))
    ring = Cluster(3, replica_timeout=DEFAULT_REPLICA_TIMEOUT)
    with ring as cluster, Watchers(cluster.nodes) as watchers:
        with LargeClient(cluster.nodes[0]) as client:
            for name, words, pieces in measured(megabytes):
                if wanted and name not in wanted:
                    continue
                took = []
                answers = []

                def act():
                    began = time.monotonic()
                    try:
                        answers.append(client.run(*words, pieces=pieces))
                    except ReplyError as error:
                        answers.append(error)
                    took.append(time.monotonic() - began)
                before = [processor_seconds(node) for node in cluster.nodes]
                waits = watchers.during(act)
                used = [processor_seconds(node) - then for node, then in zip(cluster.nodes, before)]
                print("%-12s %7.2f   %s   %s   %3d   %s" % (
                    name, took[0], "  ".join("%6.3f" % wait for wait in waits),
                    "  ".join("%6.2f" % seconds for seconds in used), sum(watchers.errors),
                    answers[0]), flush=True)


class LargeValues(unittest.TestCase):

    def longest_wait(self):
        """Runs two commands on a new ring. Returns the longest wait of another client."""
        commands = {name: words for name, words, _ in measured(256)}
        waits = []
        with Cluster(3) as cluster, Watchers(cluster.nodes) as watchers:
            with LargeClient(cluster.nodes[0]) as client:
                for name in ("SETBIT-new", "GETBIT"):
                    waits += watchers.during(lambda: client.run(*commands[name]))
                    self.assertEqual(sum(watchers.errors), 0, name)
                self.assertEqual(client.run("GET", "bits"), 256 << 20)
        return max(waits)

    @speed.benchmark
    def test_others_wait_half_a_second_at_most(self):
        # A virtual machine sometimes stalls on fresh memory. A defect of ours stalls every time.
        speed.at_most("seconds of waiting beside a value of 256 MB, best of three",
                      min(self.longest_wait() for _ in range(3)), LONGEST_WAIT)

    def test_a_large_value_stays_whole_through_any_node_and_on_the_disk(self):
        value = os.urandom(1_000_003) * 68  # over 64 MiB, and no two pieces are alike
        changed = value[:5] + b"changed" + value[12:]
        with Cluster(2, n=1, r=1, w=1, replica_timeout=BULK_TIMEOUT) as cluster:
            for node in cluster.nodes:
                with node.connect(timeout=120) as client:
                    client.call("SET", "big", value)
                    self.assertEqual(client.call("SETRANGE", "big", 5, "changed"), len(value))
            for node in cluster.nodes:
                node.stop()
                node.start()
            cluster.wait_ready()
            for node in cluster.nodes:
                with node.connect(timeout=120) as client:
                    self.assertTrue(client.call("GET", "big") == changed)


if __name__ == "__main__":
    if len(sys.argv) > 1 and sys.argv[1].isdigit():
        main(int(sys.argv[1]), sys.argv[2:])
    else:
        unittest.main()
