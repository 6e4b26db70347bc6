"""Subscriptions on a standalone ring: counted messages, pipelines, and the bounds on memory."""

import contextlib
import socket
import threading
import time
import unittest

from cluster import PATIENT_SECONDS, Cluster, ReplyError, encoded, free_ports, pairs, wait_until
from relay import Relay

PATIENT = {"redis_mode": "standalone", "engine": "memory",
           "replica_timeout": 1000 * PATIENT_SECONDS, "node_timeout": 2000 * PATIENT_SECONDS}


class Gate(Relay):
    """While it is shut, holds what a dialler sends, once its link has carried `free_bytes`."""

    def __init__(self, port, target):
        self.is_open = threading.Event()
        self.is_open.set()
        self.free_bytes = 0
        super().__init__(port, target)

    def forward(self, source, sink):
        with contextlib.suppress(OSError):
            is_from_dialler = sink.getpeername()[1] == self.target
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            carried = 0
            while piece := source.recv(1 << 16):
                carried += len(piece)
                if is_from_dialler and carried > self.free_bytes:
                    self.is_open.wait()
                sink.sendall(piece)
            sink.shutdown(socket.SHUT_RDWR)

    @contextlib.contextmanager
    def shut(self, free_bytes=0):
        self.free_bytes = free_bytes
        self.is_open.clear()
        try:
            yield
        finally:
            self.is_open.set()


class TwoNodes(unittest.TestCase):
    """The publisher's node reaches the subscriber's through a gate."""

    def setUp(self):
        ports = free_ports(2)
        ring = Cluster(2, announce_bus_port=ports, **PATIENT)
        gates = [Gate(port, node.bus_port) for port, node in zip(ports, ring.nodes)]
        for gate in gates:
            self.addCleanup(gate.close)
        self.addCleanup(ring.start().stop)
        self.gate = gates[1]
        self.publisher, self.subscriber = (node.connect(PATIENT_SECONDS) for node in ring.nodes)
        self.addCleanup(self.publisher.close)
        self.addCleanup(self.subscriber.close)

    def read(self, count):
        return [self.subscriber.read()[1] for _ in range(count)]

    def leave_while_under_way(self, subscribe, publish, leave, text=b"m", free_bytes=0):
        self.subscriber.call(*subscribe.split())
        with self.gate.shut(free_bytes):
            self.assertEqual(self.publisher.call(publish, "c", text), 1)
            self.subscriber.send(*leave.split())
            wait_until(lambda: not any(self.publisher.call("PUBSUB", what) for what in (
                "CHANNELS", "SHARDCHANNELS", "NUMPAT")), "the publisher's node stops counting")
            time.sleep(0.1)  # an answer that overtakes the message would arrive now
        self.assertTrue(self.read(1)[0][-2:] == [b"c", text], leave)
        return self.read(1)[0]

    def test_a_counted_message_comes_before_the_end_of_its_subscription(self):
        for subscribe, publish, leave, reply in (
                ("SUBSCRIBE c", "PUBLISH", "UNSUBSCRIBE c", [b"unsubscribe", b"c", 0]),
                ("SUBSCRIBE c", "PUBLISH", "UNSUBSCRIBE", [b"unsubscribe", b"c", 0]),
                ("PSUBSCRIBE c*", "PUBLISH", "PUNSUBSCRIBE", [b"punsubscribe", b"c*", 0]),
                ("SSUBSCRIBE c", "SPUBLISH", "SUNSUBSCRIBE c", [b"sunsubscribe", b"c", 0]),
                ("SUBSCRIBE c", "PUBLISH", "RESET", "RESET"),
                ("SUBSCRIBE c", "PUBLISH", "QUIT", "OK")):
            self.assertEqual(self.leave_while_under_way(subscribe, publish, leave), reply)

    def test_so_does_one_that_takes_the_link_for_large_frames(self):
        reply = self.leave_while_under_way("SUBSCRIBE c", "PUBLISH", "UNSUBSCRIBE",
                                           text=b"m" * (5 << 20), free_bytes=1 << 20)
        self.assertEqual(reply, [b"unsubscribe", b"c", 0])

    def test_a_pipeline_keeps_its_order(self):
        commands = ["SUBSCRIBE a", "SUBSCRIBE b", "UNSUBSCRIBE a", "SUBSCRIBE a", "PING",
                    "UNSUBSCRIBE b", "NOSUCH", "UNSUBSCRIBE", "UNSUBSCRIBE", "GET k"]
        replies = self.subscriber.pipeline([command.split() for command in commands])
        self.assertIsInstance(replies.pop(6), ReplyError)
        self.assertEqual(replies, [
            [b"subscribe", b"a", 1], [b"subscribe", b"b", 2], [b"unsubscribe", b"a", 1],
            [b"subscribe", b"a", 2], [b"pong", b""], [b"unsubscribe", b"b", 1],
            [b"unsubscribe", b"a", 0], [b"unsubscribe", None, 0], None])

    def test_a_pipeline_shares_its_exchanges_with_the_peer(self):
        count = 2000
        for command in (b"subscribe", b"unsubscribe"):
            before = frames_at(self.publisher)
            replies = self.subscriber.pipeline([(command, i) for i in range(count)])
            self.assertEqual([reply[:2] for reply in replies],
                             [[command, b"%d" % i] for i in range(count)])
            self.assertLess(frames_at(self.publisher) - before, count / 2)
            self.assertEqual(len(self.publisher.call("PUBSUB", "CHANNELS")), replies[-1][2])

    def test_messages_stay_between_the_two_replies_of_their_channel(self):
        channels = [b"%d" % i for i in range(300)]
        script = "for i = 0, 299 do redis.call('PUBLISH', i, 'm') end"
        listening = set()
        for command in (b"subscribe", b"unsubscribe") * 3:
            self.publisher.send_bytes(encoded("EVAL", script, 0) * 3)
            self.subscriber.send_bytes(b"".join(encoded(command, name) for name in channels))
            while len(listening) != (len(channels) if command == b"subscribe" else 0):
                kind, channel, _ = self.read(1)[0]
                if kind == b"message":
                    self.assertIn(channel, listening)
                else:
                    listening ^= {channel}
            self.assertEqual([self.publisher.read()[1] for _ in range(3)], [None] * 3)
        self.assertEqual(self.subscriber.call("PING"), "PONG")


def frames_at(client):
    return pairs(client.call("DYN.STATUS"))["messages-received"]


def long_name(number):
    return b"%d" % number + b"c" * 200_000


class Bounds(unittest.TestCase):

    def fill(self, client):
        """Returns the number of long names that the node has taken, and its refusal."""
        for taken in range(200):
            reply = client.ask("SUBSCRIBE", long_name(taken))
            if isinstance(reply, ReplyError):
                return taken, str(reply)
        raise AssertionError("40 MB of names were taken")

    def test_a_full_node_refuses_whole_commands_until_there_is_room(self):
        with Cluster(1, maxmemory="40mb", **PATIENT) as ring, ring.nodes[0].connect() as client:
            taken, refusal = self.fill(client)
            self.assertGreater(taken, 30)
            self.assertRegex(refusal, "^OOM subscriptions may take .* raise 'maxmemory'")
            self.assertIn("OOM", str(client.ask("PSUBSCRIBE", "short", long_name(0))))
            self.assertEqual(client.call("SUBSCRIBE", long_name(0))[2], taken)
            self.assertEqual(client.call("RESET"), "RESET")
            self.assertEqual(self.fill(client)[0], taken)
            with ring.nodes[0].connect() as admin:
                admin.call("CONFIG", "SET", "maxmemory", "80mb")
            self.assertEqual(client.call("SUBSCRIBE", long_name(taken))[2], taken + 1)

    def test_names_count_for_maxmemory_clients(self):
        with Cluster(1, maxmemory_clients="5mb") as ring, ring.nodes[0].connect() as client:
            self.assertRaises(ConnectionError, self.fill, client)
            ring.nodes[0].await_log("past maxmemory-clients")

    def test_a_smaller_peer_keeps_its_bound_and_still_sends_messages(self):
        with Cluster(2, maxmemory=[0, "20mb"], **PATIENT) as ring, \
                ring.nodes[0].connect() as client, ring.nodes[1].connect() as peer:
            peer.call("CONFIG", "SET", "notify-keyspace-events", "E$")
            for number in range(70):
                client.call("SUBSCRIBE", long_name(number))
            last = b"__keyevent@0__:set"
            for name in (*(b"%03000d" % i for i in range(70)), *range(40), last):
                client.call("SUBSCRIBE", name)
            self.assertEqual(peer.call("PUBSUB", "NUMSUB", long_name(0), long_name(69), last)[1::2],
                             [1, 0, 0])
            self.assertIn("OOM", str(peer.ask("SUBSCRIBE", long_name(0))))
            peer.call("SET", "k", "v")
            self.assertEqual(client.read()[1], [b"message", last, b"k"])
            for number in range(70):
                client.call("UNSUBSCRIBE", long_name(number))
            wait_until(lambda: peer.call("PUBSUB", "NUMSUB", last)[1] == 1, "the counts are whole")


if __name__ == "__main__":
    unittest.main()
