"""The messages of EXECs keep the order of their writes, and of their client's other messages."""

import itertools
import time
import unittest

from cluster import Cluster, encoded, free_ports
from relay import Relay

STRICT = 1
SLOW_BYTES = 4000  # the links are encrypted, so the relay knows a message by its length


class SlowRelay(Relay):
    def before_forwarding(self, piece):
        if len(piece) >= SLOW_BYTES:
            time.sleep(0.05)


def plain(_key, text):
    return [("PUBLISH", "news", text.ljust(SLOW_BYTES) if text == "the-first" else text)]


def in_one_slot(key, text):
    return [("MULTI",), ("SET", key, text), *plain(key, text), ("EXEC",)]


def over_slots(key, text):
    return [("MULTI",), ("SET", text, 1), *in_one_slot(key, text)[1:]]


def with_a_rename(key, text):
    return [("MULTI",), ("SET", text, text), ("RENAME", text, key), *plain(key, text), ("EXEC",)]


class WithASlowLink(unittest.TestCase):
    """The first message is slow on its way to the subscriber's node."""

    @classmethod
    def setUpClass(cls):
        ports = free_ports(3)
        # The order holds while no node stalls, so the slow link must not look like a stall.
        ring = Cluster(3, announce_bus_port=ports, hedge_delay=1000, replica_timeout=5000)
        for port, node, kind in zip(ports, ring.nodes, (Relay, Relay, SlowRelay)):
            cls.addClassCleanup(kind(port, node.bus_port).close)
        cls.ring = cls.enterClassContext(ring)
        names = [f"key:{number}" for number in range(40)]
        cls.keys = list({ring.in_order_of(key)[0].port: key for key in names}.values())

    def setUp(self):
        self.clients = [self.enterContext(node.connect()) for node in self.ring.nodes]
        self.subscriber = self.enterContext(self.ring.nodes[2].connect())
        self.subscriber.call("SUBSCRIBE", "news")

    def expect_order(self, case):
        heard = [self.subscriber.read()[1][2].strip() for _ in range(2)]
        self.assertEqual(heard, [b"the-first", b"the-second"], case)

    def test_execs_on_one_key_keep_the_order_of_their_writes(self):
        kinds = (in_one_slot, over_slots, with_a_rename)
        for case in itertools.product(kinds, kinds, self.keys):
            first, second, key = case
            commands = first(key, "the-first")
            self.clients[2].call("DEL", key)
            self.clients[0].send_bytes(b"".join(encoded(*words) for words in commands))
            while self.clients[1].call("GET", key) != b"the-first":
                pass
            self.clients[1].pipeline(second(key, "the-second"))
            self.expect_order(case)
            self.assertEqual([self.clients[0].read()[1] for _ in commands][-1][-1], 1)

    def test_a_subscriber_can_read_the_writes(self):
        for number, kind in enumerate((in_one_slot, over_slots, with_a_rename) * 50):
            key = self.keys[number // 3 % len(self.keys)]
            commands = kind(key, number)
            self.clients[0].send_bytes(b"".join(encoded(*words) for words in commands))
            self.assertEqual(self.subscriber.read()[1][2], self.clients[2].call("GET", key))
            for _ in commands:
                self.clients[0].read()

    def test_one_client_keeps_its_order(self):
        kinds = (plain, in_one_slot, over_slots)
        for case in itertools.product(kinds, kinds, range(len(self.keys))):
            first, second, number = case
            self.clients[0].pipeline(first(self.keys[number], "the-first")
                                     + second(self.keys[number - 1], "the-second"))
            self.expect_order(case)

    def test_one_client_keeps_its_order_in_a_strict_database(self):
        self.clients[0].call("DYN.STRICT", STRICT, "ON")
        for case in itertools.product(self.clients, (plain, in_one_slot), (plain, in_one_slot)):
            client, first, second = case
            client.call("SELECT", STRICT)
            client.pipeline(first("key", "the-first") + second("key", "the-second"))
            self.expect_order(case)


if __name__ == "__main__":
    unittest.main()
