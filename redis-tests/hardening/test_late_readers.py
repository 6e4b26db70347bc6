"""Clients that read their replies late, slowly or never."""

import contextlib
import re
import socket
import struct
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import PATIENT_SECONDS, Cluster, encoded, wait_until

KEY = "k" * 400
VALUE = b"v" * 1000
REPLY = b"$1000\r\n" + VALUE + b"\r\n"
SMALL_CACHE = {"engine": "memory", "maxmemory": "64mb"}  # it holds 16 MiB of a client's input


class LateReaders(unittest.TestCase):

    def start(self, count, **options):
        self.node = self.enterContext(Cluster(count, **options)).nodes[0]
        client = self.enterContext(self.node.connect(PATIENT_SECONDS))
        client.call("SET", KEY, VALUE)
        return client

    def test_a_whole_pipeline_may_come_before_the_first_read(self):
        client = self.start(3)
        large = "l" * (20 << 20)
        client.send_bytes((encoded("GET", KEY) * 1000 + encoded("INCR", "count")) * 100
                          + encoded("APPEND", "large", large))
        client.socket.shutdown(socket.SHUT_WR)
        expected = b"".join(REPLY * 1000 + b":%d\r\n" % count for count in range(1, 101))
        with client.socket.makefile("rb") as replies:
            self.assertTrue(replies.read() == expected + b":%d\r\n" % len(large))

    def test_one_that_never_reads_is_closed_at_the_bound(self):
        client = self.start(1, **SMALL_CACHE)
        with self.assertRaises(ConnectionError):
            for _ in range(1000):
                client.send_bytes(encoded("GET", KEY) * 1000)
        wait_until(lambda: "it reads no reply" in self.node.log())
        with self.node.connect() as other:
            self.assertEqual(other.call("GET", KEY), VALUE)

    def test_one_that_reads_slowly_is_not(self):
        client = self.start(1, **SMALL_CACHE)
        sender = threading.Thread(target=client.send_bytes, args=(encoded("GET", KEY) * 200_000,))
        sender.start()
        for _ in range(80):
            client.skip(len(REPLY) * 500)
            time.sleep(0.1)
        client.skip(len(REPLY) * 160_000)
        sender.join()
        self.assertEqual(client.call("PING"), "PONG")

    def test_all_of_them_share_that_bound(self):
        other = self.start(1, **SMALL_CACHE, maxmemory_policy="allkeys-lru")

        def send(client):
            with contextlib.suppress(ConnectionError):
                client.send_bytes(encoded("GET", KEY) * 50_000)
        with ThreadPoolExecutor(3) as pool:
            clients = [self.enterContext(self.node.connect(PATIENT_SECONDS)) for _ in range(3)]
            list(pool.map(send, clients))
        self.assertEqual(other.call("GET", KEY), VALUE)

    def test_a_blocked_client_is_seen_to_leave_behind_unread_input(self):
        other = self.start(1)
        other.call("CLIENT", "PAUSE", 600_000, "WRITE")
        with self.node.connect() as client:
            client.send("SET", "a", 1)
            wait_until(lambda: len(other.call("CLIENT", "LIST").splitlines()) == 2)
            client.send_bytes(b"PING\r\n" * 16_000)
            wait_until(lambda: max(map(int, re.findall(rb" qbuf=(\d+)",
                                                       other.call("CLIENT", "LIST")))) >= 64 << 10)
        wait_until(lambda: len(other.call("CLIENT", "LIST").splitlines()) == 1)

    def test_commands_run_though_their_client_has_closed(self):
        other = self.start(3)
        for resets in (0, 1):
            with self.node.connect() as client:
                client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                                         struct.pack("ii", resets, 0))
                client.call("DEL", "count")
                client.send_bytes(b"SET a 1\r\nGET a\r\nMULTI\r\nINCR count\r\nEXEC\r\n" * 300)
            wait_until(lambda: other.call("GET", "count") == b"300")
        wait_until(lambda: len(other.call("CLIENT", "LIST").splitlines()) == 1)


if __name__ == "__main__":
    unittest.main()
