"""Clients whose sockets are on I/O threads. Other tests run with threads, too: see cluster.py."""

import os
import pathlib
import resource
import socket
import subprocess
import tempfile
import threading
import time
import unittest

from certificates import Authority
from cluster import BINARY, Cluster, encoded, pairs, wait_until


def threads_of(node):
    names = [(task / "comm").read_text().strip()
             for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()]
    return sorted(name for name in names if name.startswith("io-"))


def clients_of(connection):
    return [dict(field.split("=", 1) for field in line.split())
            for line in connection.call("CLIENT", "LIST").decode().splitlines()]


class Option(unittest.TestCase):
    def check(self, value, **how):
        done = subprocess.run([BINARY, "--check-config", "--io-threads", value], text=True,
                              capture_output=True, check=False, cwd=tempfile.gettempdir(), **how)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_the_loop_counts_as_one(self):
        for count, names in ((1, []), (3, ["io-1", "io-2"])):
            with Cluster(1, io_threads=count) as ring, ring.nodes[0].connect() as client:
                wait_until(lambda: threads_of(ring.nodes[0]) == names)
                self.assertIn(b"io_threads_active:%d" % (count > 1), client.call("INFO", "server"))
                self.assertEqual(pairs(client.call("CONFIG", "GET", "io-threads")),
                                 {"io-threads": b"%d" % count})

    def test_no_number_is_refused(self):
        self.assertIn("io-threads lowered from 1000 to 128", self.check("1000"))
        self.assertIn("io-threads raised from 0 to 1", self.check("0"))

    @unittest.skipIf(os.geteuid() == 0 and not os.path.exists("/usr/bin/setpriv"), "root")
    def test_threads_leave_files_for_clients(self):
        drop = ["setpriv", "--bounding-set", "-sys_resource"] if os.geteuid() == 0 else []
        done = subprocess.run(
            [*drop, BINARY, "--check-config", "--io-threads", "100"], text=True, check=True,
            capture_output=True, cwd=tempfile.gettempdir(),
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256)))
        self.assertIn("io-threads lowered from 100 to 11: the limit of open files", done.stdout)
        self.assertIn("maxclients lowered from 10000 to 68", done.stdout)


class Cache(unittest.TestCase):
    def test_replies_that_a_thread_frees_evict_no_key(self):
        with (Cluster(1, io_threads=4, engine="memory", maxmemory="32mb",
                      maxmemory_policy="allkeys-lru") as ring, ring.nodes[0].connect() as client):
            client.pipeline([("SET", key, "v" * 100_000) for key in range(50)])
            for _ in range(1000):
                client.call("GET", 1)
            self.assertEqual(client.call("DBSIZE"), 50)


class Broadcast(unittest.TestCase):
    """The copies of a message exceed the bounds, but the sockets take them at once."""

    def check_that_nothing_is_evicted(self, threads):
        with (Cluster(1, io_threads=threads, engine="memory", maxmemory="32mb",
                      maxmemory_policy="allkeys-lru", maxmemory_clients="16mb") as ring,
              ring.nodes[0].connect() as client):
            subscribers = [self.enterContext(ring.nodes[0].connect()) for _ in range(600)]
            for subscriber in subscribers:
                subscriber.call("SUBSCRIBE", "news")
            for key in range(1400):
                client.call("SET", key, "v" * 10_000)
            for size in (15_000, 30_000, 50_000) * 2:
                message = b"n" * size
                self.assertEqual(client.call("PUBLISH", "news", message), 600)
                self.assertTrue(all(each.read()[1][2] == message for each in subscribers))
            self.assertEqual(client.call("DBSIZE"), 1400)

    def test_it_costs_no_key_and_no_client(self):
        self.check_that_nothing_is_evicted(threads=1)

    def test_the_same_with_threads(self):
        self.check_that_nothing_is_evicted(threads=4)


class Plain(unittest.TestCase):
    def options(self):
        return {}

    def setUp(self):
        ring = Cluster(1, io_threads=4, enable_debug_command="yes", **self.options())
        self.node = self.enterContext(ring).nodes[0]
        self.client = self.enterContext(self.node.connect())
        for _ in range(16):  # later clients go to other threads
            self.enterContext(self.node.connect()).call("PING")

    def test_bytes_keep_their_order_at_every_size(self):
        sizes = [1, 2047, 2049, 16 << 10, 70_000, 3, 300_000, 5 << 20, 7] * 3
        values = [os.urandom(size) for size in sizes]
        self.assertTrue(self.client.pipeline([("ECHO", value) for value in values]) == values)

    def test_quit_waits_for_a_late_reader(self):
        """Small replies fill the socket, so the last ones wait in the thread."""
        with self.node.connect() as late:
            late.call("CLIENT", "SETNAME", "late")
            late.call("SUBSCRIBE", "news")
            count = 0
            while not any(client["omem"] != "0" for client in clients_of(self.client)):
                for _ in range(200):
                    count += self.client.call("PUBLISH", "news", "n" * 1000)
            late.send("QUIT")
            for _ in range(count):
                self.assertEqual(late.read()[1][0], b"message")
            self.assertEqual(late.read()[1], "OK")
            self.assertTrue(late.closed_by_server())

    def test_maxmemory_clients_closes_one_that_does_not_read(self):
        self.client.call("SET", "large", "v" * (30 << 20))
        self.client.call("CLIENT", "NO-EVICT", "ON")
        self.client.call("CONFIG", "SET", "maxmemory-clients", "10mb")
        with self.node.connect() as deaf:
            address = "%s:%d" % deaf.socket.getsockname()
            deaf.send("GET", "large")
            self.assertIn("past maxmemory-clients", self.node.await_log(f"{address} closed"))

    def test_no_element_goes_to_a_client_that_has_left(self):
        for number in range(300):
            with self.node.connect() as waiter:
                waiter.send("BLPOP", number, 0)
                while b"blocked_clients:1" not in self.client.call("INFO", "clients"):
                    pass
            self.client.call("RPUSH", number, "job")
            while b"blocked_clients:1" in self.client.call("INFO", "clients"):
                pass
        wait_until(lambda: self.client.call("EXISTS", *range(300)) == 300, "all jobs are there")

    def test_a_job_is_delivered_or_stays_if_its_client_closes_one_side(self):
        for number in range(60):
            self.client.call("RPUSH", number, "job")
            pop = encoded("LPOP", number) if number % 2 else encoded("BLPOP", number, 0)
            with self.node.connect() as leaver:
                leaver.send_bytes(pop + encoded("BLPOP", "empty", 0))
                socket.socket.shutdown(leaver.socket, socket.SHUT_WR)
                self.assertIn(b"job", leaver.read()[0])
                self.assertTrue(leaver.closed_by_server())
        self.assertEqual(self.client.call("EXISTS", *range(60)), 0)

    def test_the_same_if_that_client_is_killed_as_its_reply_leaves(self):
        staying = []
        for key in (b"%d" % number for number in range(100)):
            with self.node.connect() as worker:
                number = worker.call("CLIENT", "ID")
                worker.send("BLPOP", key, 0)
                wait_until(lambda: b"blocked_clients:1" in self.client.call("INFO", "clients"))
                # The loop gets the push before it hears of the closed side.
                self.client.send_bytes(encoded("DEBUG", "SLEEP", 0.002) + encoded("RPUSH", key, 1))
                time.sleep(0.001)
                socket.socket.shutdown(worker.socket, socket.SHUT_WR)
                self.client.send("CLIENT", "KILL", "ID", number)
                for _ in range(3):
                    self.client.read()
                try:
                    self.assertEqual(worker.read()[1], [key, b"1"])
                except OSError:
                    staying.append(key)
        wait_until(lambda: set(self.client.call("KEYS", "*")) >= set(staying), "no job is lost")
        self.assertCountEqual(self.client.call("KEYS", "*"), staying)

    def test_one_that_sends_without_end_holds_up_nobody(self):
        stops = threading.Event()

        def flood(connection):
            connection.send("CLIENT", "REPLY", "OFF")
            while not stops.is_set():
                connection.send_bytes(encoded("INCR", "flood") * 10_000)

        flooders = [threading.Thread(target=flood, args=(self.enterContext(self.node.connect()),))
                    for _ in range(3)]
        for flooder in flooders:
            flooder.start()
        try:
            wait_until(lambda: self.client.call("EXISTS", "flood"))
            for count in range(1, 200):
                self.assertEqual(self.client.call("INCR", "mine"), count)
        finally:
            stops.set()
            for flooder in flooders:
                flooder.join()

    def test_a_thread_reads_no_further_than_the_loop(self):
        with self.node.connect() as paused:
            self.client.call("CLIENT", "PAUSE", 60_000, "WRITE")
            paused.socket.settimeout(1)
            with self.assertRaises(TimeoutError):
                for _ in range(1000):
                    paused.send_bytes(encoded("SET", "key", "v" * 1000) * 100)
            self.client.call("CLIENT", "UNPAUSE")

    def test_a_stop_sends_all_replies(self):
        self.client.send_bytes(encoded("SET", "key", "v") + encoded("SHUTDOWN"))
        self.assertEqual(self.client.read()[1], "OK")
        self.assertEqual(self.node.wait_end(), 0)


class Tls(Plain):
    def options(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        return {"tls": authority.client(), **authority.options()}

    def test_stalled_handshakes_hold_no_thread(self):
        for _ in range(12):
            stalled = self.enterContext(socket.create_connection(("127.0.0.1", self.node.port)))
            stalled.sendall(b"\x16\x03\x01\x02\x00\x01")
        for _ in range(6):
            self.assertEqual(self.enterContext(self.node.connect()).call("PING"), "PONG")
        self.node.await_log("its TLS handshake does not end")
        stalled.settimeout(60)
        self.assertEqual(stalled.recv(100), b"")


if __name__ == "__main__":
    unittest.main()
