"""Tests overload. One client does not hold up another. If a client does not read, the node closes
it past its limit. A peer that stands still costs the others no memory. If a node has too much to
do, clients wait. They get -BUSY only after a second."""

import os
import random
import signal
import socket
import threading
import time
import unittest

import speed
from cluster import Cluster, ReplyError, encoded, pairs, wait_until

BUSY = "BUSY this node is overloaded, try again later"


class Pipelining(threading.Thread):
    """A client that sends `load` as one pipeline and counts the lines of its answer."""

    def __init__(self, port, load, lines):
        super().__init__()
        self.port = port
        self.load = load
        self.lines = lines
        self.ok = 0
        self.busy = 0

    def run(self):
        with socket.create_connection(("127.0.0.1", self.port), 60) as connection:
            sender = threading.Thread(target=connection.sendall, args=(self.load,))
            sender.start()
            left = self.lines
            rest = b""
            while left > 0:
                rest += connection.recv(1 << 16)
                *lines, rest = rest.split(b"\r\n")
                left -= len(lines)
                self.ok += sum(line == b"+OK" for line in lines)
                self.busy += sum(line == b"-" + BUSY.encode() for line in lines)
            sender.join()


def info(node, section, name):
    with node.connect() as connection:
        text = connection.call("INFO", section).decode()
    return int(dict(line.split(":", 1) for line in text.splitlines() if ":" in line)[name])


class Fairness(unittest.TestCase):

    def latencies_beside_a_pipeline(self, cluster):
        node = cluster.nodes[0]
        with node.connect() as connection:
            connection.call("SET", "single", "v")
        count = 100000
        load = b"".join(encoded("SET", "k%d" % (i % 1000), "v") for i in range(count))
        took = []
        # Repeat, to get enough samples that the 99th percentile is not the maximum.
        for _ in range(4):
            pipelining = Pipelining(node.port, load, count)
            with node.connect() as single:
                pipelining.start()
                while pipelining.is_alive():
                    began = time.monotonic()
                    single.call(*random.choice([("GET", "single"), ("PING",)]))
                    took.append(time.monotonic() - began)
                    time.sleep(0.001)
            pipelining.join()
            self.assertEqual((pipelining.ok, pipelining.busy), (count, 0))
        took.sort()
        print("beside 100000 pipelined SETs, %d node(s): %d asked, p50 %.1f ms, p99 %.1f ms" % (
            len(cluster.nodes), len(took), 1e3 * took[len(took) // 2],
            1e3 * took[len(took) * 99 // 100]))
        return took

    def test_a_single_command_does_not_wait_for_a_pipeline(self):
        """The node finds both in its sockets at once. It runs only a part of the pipeline first."""
        count = 4000
        for nodes in (1, 3):
            with Cluster(nodes) as cluster:
                node = cluster.nodes[0]
                with node.connect() as pipelining, node.connect() as single:
                    for connection in (pipelining, single):
                        connection.call("PING")
                    node.process.send_signal(signal.SIGSTOP)
                    try:
                        os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
                        pipelining.send_bytes(b"".join(b"SET n %d\n" % i for i in range(count)))
                        single.send("GET", "n")
                    finally:
                        node.process.send_signal(signal.SIGCONT)
                    self.assertLess(int(single.read()[1] or 0), count // 2)

    @speed.benchmark
    def test_a_single_command_is_quick_beside_a_pipeline(self):
        for nodes, percentile, seconds in (1, 99, 0.05), (3, 95, 0.1):
            with Cluster(nodes) as cluster:
                took = self.latencies_beside_a_pipeline(cluster)
            speed.at_most("seconds beside a pipeline, p%d, ring of %d" % (percentile, nodes),
                          took[len(took) * percentile // 100], seconds)

    def test_clients_wait_when_there_is_too_much_to_do(self):
        with Cluster(3) as cluster:
            count = 3000
            clients = [Pipelining(cluster.nodes[0].port, b"".join(
                encoded("SET", "c%d:%d" % (number, i % 500), "v") for i in range(count)), count)
                       for number in range(16)]
            for client in clients:
                client.start()
            for client in clients:
                client.join()
            self.assertEqual([client.ok + client.busy for client in clients], 16 * [count])
            speed.at_most("-BUSY for 16 pipelines", sum(client.busy for client in clients), 0)


class ClientsThatDoNotRead(unittest.TestCase):

    def fill(self, node):
        """A client that asks for 64 MB and reads none of it."""
        with node.connect() as connection:
            connection.call("SET", "large", b"x" * (1 << 20))
        greedy = socket.create_connection(("127.0.0.1", node.port), 20)
        greedy.sendall(encoded("CLIENT", "SETNAME", "greedy") + 64 * encoded("GET", "large"))
        return greedy

    def greedy_line(self, node):
        with node.connect() as connection:
            lines = connection.call("CLIENT", "LIST").decode().splitlines()
        found = [dict(word.split("=", 1) for word in line.split()) for line in lines]
        return next((line for line in found if line["name"] == "greedy"), None)

    def test_without_a_limit_it_is_not_served_on(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            with self.fill(node):
                wait_until(lambda: int((self.greedy_line(node) or {"omem": 0})["omem"]) > 0)
                time.sleep(0.5)
                line = self.greedy_line(node)
                self.assertLess(int(line["obl"]) + int(line["omem"]), 36 << 20)
                with node.connect() as other:
                    self.assertEqual(other.call("PING"), "PONG")

    def test_reads_in_flight_count_before_their_replies_are_there(self):
        with Cluster(3) as cluster:
            node = cluster.nodes[0]
            with node.connect() as connection:
                connection.call("SET", "large", b"x" * (1 << 20))
            before = info(node, "memory", "used_memory_rss")
            with socket.create_connection(("127.0.0.1", node.port), 20) as greedy:
                greedy.sendall(1000 * encoded("GET", "large"))
                time.sleep(2)
                self.assertLess(info(node, "memory", "used_memory_rss") - before, 250 << 20)
                with node.connect() as other:
                    self.assertEqual(other.call("PING"), "PONG")

    def test_past_its_limit_it_is_closed_and_counted(self):
        with Cluster(1, client_output_buffer_limit="normal 8mb 0 0") as cluster:
            node = cluster.nodes[0]
            closed = "client_output_buffer_limit_disconnections"
            self.assertEqual(info(node, "stats", closed), 0)
            with self.fill(node):
                wait_until(lambda: info(node, "stats", closed) == 1)
                self.assertIsNone(self.greedy_line(node))
            node.await_log("past its limit")
            with node.connect() as other:
                other.call("CONFIG", "SET", "client-output-buffer-limit", "normal 0 1mb 1")
                with self.fill(node):
                    wait_until(lambda: info(node, "stats", closed) == 2)
                self.assertEqual(node.status("output-limit-closes"), 2)


class PeersThatStandStill(unittest.TestCase):
    MOST_QUEUED = 256 << 20  # for one peer, in server/connections/bus_link.h

    def test_one_costs_the_others_bounded_memory(self):
        # No deadline ends the wait, so the queue reaches its bound on any machine.
        with Cluster(3, engine="memory", node_timeout=600_000) as cluster:
            cluster.set_replica_timeout(600_000)
            with cluster.nodes[0].connect() as connection:
                ports = [entry[2] for entry in connection.call("DYN.PREFLIST", "k")]
            writer, other, still = sorted(cluster.nodes, key=lambda node: ports.index(node.port))
            value = b"x" * 65536

            def write(count):
                """Returns the most memory that each running node has had meanwhile."""
                used = []
                with writer.connect() as connection:
                    for i in range(count):
                        connection.call("SET", "{k}%d" % (i % 50), value)
                        if i % 100 == 0:
                            used.append([info(node, "memory", "allocator_allocated")
                                         for node in (writer, other)])
                return [max(column) for column in zip(*used)]

            before = write(1000)
            still.process.send_signal(signal.SIGSTOP)
            try:
                most = write(3 * self.MOST_QUEUED // len(value))
            finally:
                still.process.send_signal(signal.SIGCONT)
            writer.await_log("its queue is full")
            # Each queued write also keeps its delta, for a fallback. Allocations are rounded up.
            self.assertLess(most[0] - before[0], 2.75 * self.MOST_QUEUED)
            self.assertLess(most[1] - before[1], self.MOST_QUEUED / 8)

    def test_a_client_gets_busy_after_waiting_a_second(self):
        # The operations stay in the node until its peers go on.
        with Cluster(3, node_timeout=600_000) as cluster:
            cluster.set_replica_timeout(600_000)
            node, *still = cluster.nodes
            count = 1500
            clients = [Pipelining(node.port, b"".join(
                encoded("SET", "c%d:%d" % (number, i), "v") for i in range(count)), count)
                       for number in range(8)]
            pings = []

            def is_busy():
                asked = time.monotonic()
                self.assertEqual(other.call("PING"), "PONG")
                pings.append(time.monotonic() - asked)
                return pairs(other.call("DYN.STATUS"))["busy-refusals"] > 0
            for peer in still:
                peer.process.send_signal(signal.SIGSTOP)
            try:
                began = time.monotonic()
                for client in clients:
                    client.start()
                with node.connect() as other:
                    wait_until(is_busy, "a command gets -BUSY")
                    self.assertGreaterEqual(time.monotonic() - began, 1)
            finally:
                for peer in still:
                    peer.process.send_signal(signal.SIGCONT)
            for client in clients:
                client.join()
            speed.at_most("seconds for a PING at an overloaded node", max(pings), 0.5)
            refused = sum(client.busy for client in clients)
            self.assertEqual(node.status("busy-refusals"), refused)
            cluster.wait_ready()
            self.assertEqual(info(node, "stats", "cartwheel_busy_refusals"), refused)
            wait_until(lambda: "commands got -BUSY" in node.log(), node.log)
            self.assertRegex(node.log(), r"warning: \d+ commands got -BUSY: .*busy-refusals")
            with node.connect() as other:
                self.assertEqual(other.call("SET", "after", "v"), "OK")


class LongPatterns(unittest.TestCase):
    """A long pattern against long names takes the time of its own client only."""

    LONG = 32 << 10

    def setUp(self):
        self.cluster = Cluster(1, engine="memory").start()
        self.addCleanup(self.cluster.stop)
        self.node = self.cluster.nodes[0]
        with self.node.connect() as connection:
            for i in range(100):
                connection.call("SET", "a" * (2 * self.LONG - i), "v")

    def test_letters_after_a_star_are_found_soon(self):
        pattern = "*%sb" % ("a" * self.LONG)
        with self.node.connect() as connection, speed.within("for two long patterns", 2):
            self.assertEqual(connection.call("KEYS", pattern), [])
            self.assertEqual(connection.call("SCAN", "0", "MATCH", pattern, "COUNT", "1000"),
                             [b"0", []])

    def test_others_are_served_while_a_pattern_takes_long(self):
        pattern = "*?%sb" % ("a" * self.LONG)
        for command in (("KEYS", pattern), ("SCAN", "0", "MATCH", pattern, "COUNT", "1000")):
            with self.subTest(command[0]), self.node.connect() as patient, \
                    self.node.connect() as other:
                patient.send(*command)
                slowest = 0
                for _ in range(50):
                    begun = time.monotonic()
                    other.call("PING")
                    slowest = max(slowest, time.monotonic() - begun)
                    time.sleep(0.01)
                speed.at_most("seconds for a PING beside a slow " + command[0], slowest, 0.25)
                patient.socket.setblocking(False)
                with self.assertRaises(BlockingIOError):  # the command is still running
                    patient.socket.recv(1)


if __name__ == "__main__":
    unittest.main()
