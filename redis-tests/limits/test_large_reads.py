"""Reads of large values wait for one budget, so they cost no key and little memory."""

import os
import pathlib
import signal
import socket
import time
import unittest

from cluster import PATIENT_SECONDS, Cluster, encoded, wait_until

MIB = 1 << 20
VALUE = os.urandom(256 << 10)
FIELDS = [word for number in range(4000) for word in (number, "f" * 100)]
CACHE = {"engine": "memory", "maxmemory": "64mb", "maxmemory_policy": "allkeys-lru"}
ONE_COPY = {"n": 1, "r": 1, "w": 1}
PAGES, READS = 1000, 600


def peak_bytes(node):
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) << 10


class Ring(unittest.TestCase):
    count, options = 3, CACHE

    def setUp(self):
        self.ring = self.enterContext(Cluster(self.count, **self.options))
        for node in self.ring.nodes:
            self.addCleanup(node.kill)  # faster than a clean stop
        self.node = self.ring.in_order_of("{k}")[-1]
        self.client = self.connect()
        self.client.pipeline([("SET", f"page{number}", "p" * 1000) for number in range(PAGES)])
        self.client.call("SET", "{k}value", VALUE)
        self.client.call("HSET", "{k}hash", *FIELDS)
        self.peaks = [peak_bytes(node) for node in self.ring.nodes]

    def connect(self):
        return self.enterContext(self.node.connect(PATIENT_SECONDS))

    def read_small_values(self):
        for number in range(100):
            self.client.call("GET", f"page{number}")

    def assert_unharmed(self):
        for node, before in zip(self.ring.nodes, self.peaks):
            with node.connect() as connection:
                self.assertIn(b"evicted_keys:0\r\n", connection.call("INFO", "stats"))
            if not os.environ.get("CARTWHEEL_SANITIZE"):
                self.assertLess(peak_bytes(node) - before, 100 * MIB)

    def test_a_pipeline_of_large_reads_behind_small_ones(self):
        for command, reply in ((("GET", "{k}value"), VALUE),
                               (("MGET", "{k}value", "{k}none"), [VALUE, None]),
                               (("MGET", "{k}value", "none"), [VALUE, None])):
            self.read_small_values()
            self.client.send_bytes(encoded(*command) * READS)
            self.assertTrue(all(self.client.read()[1] == reply for _ in range(READS)), command)
        self.assert_unharmed()

    def test_a_pipeline_that_shows_little_of_large_copies(self):
        self.client.call("SET", "{k}value", VALUE * 3)
        self.client.send_bytes(encoded("DYN.EXPLAIN", "{k}value") * READS)
        self.assertTrue(all(isinstance(self.client.read()[1], list) for _ in range(READS)))
        self.assert_unharmed()

    def test_many_clients_that_give_up(self):
        clients = [self.connect() for _ in range(300)]
        for client in clients:
            client.send("HGETALL", "{k}hash")
        for client in clients:
            client.close()
        self.assertEqual(len(self.client.call("HGETALL", "{k}hash")), len(FIELDS))
        wait_until(lambda: len(self.client.call("CLIENT", "LIST").splitlines()) == 1)
        self.assert_unharmed()

    def test_a_repeated_read_keeps_its_place_among_the_writes(self):
        self.read_small_values()
        commands, expected, value = [], [], VALUE
        for number in range(60):
            commands += [("GET", "{k}value"), ("GET", "page0"), ("STRLEN", "{k}value")]
            expected += [value, b"p" * 1000, len(value)]
            value = b"%d" % number * (1 if number % 3 else 20_000)
            commands.append(("SET", "{k}value", value))
            expected.append("OK")
        self.assertTrue(self.client.pipeline(commands) == expected)


class Alone(Ring):
    count = 1

    def test_an_mget_may_take_a_quarter_of_maxmemory(self):
        for others in ([], ["none"]):
            reply = self.client.ask("MGET", *["{k}value"] * 1000, *others)
            self.assertIn("too large together: maxmemory allows 16777216 bytes", str(reply))
            self.assertEqual(self.client.call("MGET", *["{k}value"] * 20, *others)[19], VALUE)
        self.assert_unharmed()

    def test_clients_that_read_nothing_make_way(self):
        for _ in range(100):
            idle = self.connect()
            idle.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            idle.send("MGET", *["{k}value"] * 30)
        self.assertEqual(self.client.call("GET", "page0"), b"p" * 1000)
        self.node.await_log("it reads no reply")
        self.assert_unharmed()


class SlowReaders(unittest.TestCase):
    """Four clients with unread replies fill the budget of those."""

    def setUp(self):
        self.node = self.enterContext(Cluster(1, engine="memory", maxmemory="64mb")).nodes[0]
        self.client = self.connect()
        self.client.pipeline([("SET", "page", "p" * 20_000), ("SET", "value", VALUE),
                              ("SADD", "set", "m" * MIB)])

    def connect(self):
        return self.enterContext(self.node.connect(PATIENT_SECONDS))

    def fill_budget(self):
        slow = [self.connect() for _ in range(4)]
        for client in slow:
            client.send("SRANDMEMBER", "set", -12)
            client.socket.recv(1)
        return slow

    def subscriber(self):
        client = self.connect()
        client.call("HELLO", 3)
        client.raw("SUBSCRIBE", "channel")
        return client

    def test_they_hold_up_no_modest_read_and_stay_while_they_read(self):
        slow = self.fill_budget()
        self.assertEqual(len(self.client.call("GET", "page")), 20_000)
        self.connect().send("GET", "value")
        for _ in range(80):
            time.sleep(0.1)
            self.assertTrue(all(client.socket.recv(30_000) for client in slow))
        self.assertNotIn("it reads no reply", self.node.log())

    def test_a_message_behind_a_deferred_read_does_not_hold_it_up(self):
        subscriber = self.subscriber()
        slow = self.fill_budget()
        subscriber.send("GET", "value")
        self.client.call("PING")
        self.client.call("PUBLISH", "channel", "m" * 2 * MIB)
        for client in slow:
            client.close()
        self.assertTrue(VALUE in [subscriber.read()[1] for _ in range(2)])

    def test_messages_during_an_exec_do_not_hold_it_up(self):
        replies = self.subscriber().pipeline([("MULTI",), ("PUBLISH", "channel", "m" * 2 * MIB),
                                              ("SET", "a", 1), ("PING",), ("EXEC",)])
        self.assertEqual(replies[-1], [1, "OK", "PONG"])


class WaitingWrite(unittest.TestCase):

    def test_it_does_not_hold_up_the_repeat_of_the_read_that_it_waits_for(self):
        """RPUSH waits for LINDEX. The INCR of its run ends after LINDEX is deferred."""
        with Cluster(3, engine="memory", replica_timeout=20_000, **ONE_COPY) as ring:
            late = ring.in_order_of("count")[0]
            key = next(key for key in range(999) if ring.in_order_of(key)[0] is not late)
            node = next(node for node in ring.in_order_of(key)[1:] if node is not late)
            with node.connect() as client, node.connect() as other:
                client.call("RPUSH", key, VALUE)
                client.pipeline([("LLEN", key)] * 100)  # so the next bound is low
                commands = [("LINDEX", key, 0), ("PING",), ("INCR", "count"), ("RPUSH", key, "x")]
                late.process.send_signal(signal.SIGSTOP)
                client.send_bytes(b"".join(encoded(*command) for command in commands))
                wait_until(lambda: b"cmd=rpush" in other.call("CLIENT", "LIST"))
                other.call("LLEN", key)  # its answer follows the refusal
                late.process.send_signal(signal.SIGCONT)
                self.assertTrue([client.read()[1] for _ in commands] == [VALUE, "PONG", 1, 2])


class Far(Ring):
    count, options = 2, {**CACHE, **ONE_COPY}


class Strict(Ring):
    options = {"redis_mode": "standalone", "strict": "0-15"}


if __name__ == "__main__":
    unittest.main()
