#!/usr/bin/python3
"""Published messages between two sites: their cost, their order, and the counts."""

import signal
import time
import unittest

from cluster import DEFAULT_REPLICA_TIMEOUT, wait_until
from test_sites import WithTwoSites

TEXT = b"x" * 500_000
SCRIPT = "redis.call('publish', ARGV[1], ARGV[2])"
BURST = 500  # far more frames than an idle node sends meanwhile


def frames_of(node):
    with node.connect() as client:
        return int(client.call("CLUSTER", "INFO").split(b"stats_messages_sent:")[1].split()[0])


class WithSubscribers(WithTwoSites):

    def listen(self, nodes, *command):
        clients = [self.enterContext(node.connect()) for node in nodes]
        for client in clients:
            client.call(*command)
        return clients

    def hear(self, clients, texts):
        for client in clients:
            self.assertEqual([client.read()[1][-1] for _ in texts], texts)

    def await_copies(self, count, listeners, *command):
        """Repeats the command until site a sends that many copies. Returns those of each node."""
        copies = []

        def is_cheap():
            before = [frames_of(node) for node in self.ring.nodes]
            self.a.pipeline([(*command, "text")] * BURST)
            self.hear(listeners, [b"text"] * BURST)
            copies[:] = [(frames_of(node) - old) // BURST
                         for node, old in zip(self.ring.nodes, before)]
            return sum(copies[:3]) == count
        wait_until(is_cheap, f"{command[0]} costs {count} copies")
        return copies


class Relays(WithSubscribers):

    def find_relay(self):
        """Returns the relay of `a` for "news", and a subscriber at each other node of its site."""
        far = self.ring.nodes[3:]
        listeners = self.listen(far, "SUBSCRIBE", "news")
        copies = self.await_copies(3, listeners, "PUBLISH", "news")[3:]
        relay = copies.index(max(copies))
        listeners.pop(relay)
        return far[relay], listeners

    def publish(self):
        texts = [b"%d" % time.monotonic_ns() for _ in range(10)]
        self.a.pipeline([("PUBLISH", "news", text) for text in texts])
        return texts

    def test_a_message_crosses_once_and_only_for_a_listener(self):
        far = self.ring.nodes[3:]
        self.await_copies(2, [], "PUBLISH", "news")
        self.await_copies(0, [], "SPUBLISH", "news")
        listeners = self.listen(far, "PSUBSCRIBE", "n*")
        self.await_copies(3, listeners, "EVAL", SCRIPT, 0, "news")
        self.await_copies(1, self.listen(far, "SSUBSCRIBE", "news"), "SPUBLISH", "news")
        texts = [TEXT * 9, b"behind a frame for the other link"]
        self.assertEqual(self.a.pipeline([("PUBLISH", "news", text) for text in texts]), [3, 3])
        self.hear(listeners, texts)
        for listener in listeners:
            listener.close()
        self.await_copies(2, [], "PUBLISH", "news")
        for node, prefix in ((0, "S"), (3, "S"), (4, "")):
            self.ring.proxy.ask("delay", node, 1, 100)
            newcomers = self.listen([self.ring.nodes[node]], prefix + "SUBSCRIBE", node)
            self.a.call(prefix + "PUBLISH", node, "at once")
            self.hear(newcomers, [b"at once"])

    def test_a_relay_that_stops_dies_or_is_cut_off_loses_nothing(self):
        for ending in (signal.SIGTERM, signal.SIGKILL):
            relay, listeners = self.find_relay()
            relay.process.send_signal(signal.SIGSTOP)
            texts = self.publish()
            relay.process.send_signal(ending)
            relay.process.send_signal(signal.SIGCONT)
            while relay.process.poll() is None:
                texts += self.publish()
                time.sleep(0.01)
            self.hear(listeners, texts + self.publish())
            for listener in listeners:
                listener.close()
            relay.start()
            self.ring.wait_ready()

        # Only the origin can get past a cut behind the relay, so it must not end too early.
        relay, listeners = self.find_relay()
        self.a.call("CONFIG", "SET", "replica-timeout", DEFAULT_REPLICA_TIMEOUT)
        for other in range(3, 6):
            self.ring.proxy.ask("swallow", self.ring.nodes.index(relay), other)
        texts = self.publish()
        self.assertEqual(self.ring.nodes[1].stop(), 0)
        self.hear(listeners, texts)


class Standalone(WithSubscribers):
    # UNSUBSCRIBE waits at most replica-timeout for a message, and the throttled one takes a second.
    OPTIONS = {"redis_mode": "standalone", "engine": "memory", "notify_keyspace_events": "KA",
               "node_timeout": 30_000, "replica_timeout": 3000}

    def test_counts_include_all_sites_and_events_stay_in_theirs(self):
        listeners = self.listen(self.ring.nodes, "SUBSCRIBE", "news")
        watchers = self.listen(self.ring.nodes[5:], "PSUBSCRIBE", "__keyspace*")
        self.assertEqual(self.a.call("PUBSUB", "NUMSUB", "news"), [b"news", 6])
        self.assertEqual(self.a.call("PUBSUB", "NUMPAT"), 1)
        self.a.call("SET", "k", "v")
        self.assertEqual(self.a.call("PUBLISH", "__keyspace", "no event"), 1)
        self.hear(watchers, [b"no event"])

        for relay in range(3, 6):
            for other in range(3, 6):
                self.ring.proxy.ask("throttle", relay, other, len(TEXT))
        self.assertEqual(self.a.call("PUBLISH", "news", TEXT), 6)
        for listener in listeners:
            listener.send("UNSUBSCRIBE")
        self.hear(listeners, [TEXT, 0])
        self.assertEqual(self.a.call("PUBLISH", "news", "late"), 0)

        # `a` cannot learn of this subscriber, which must outlast the lease of `a`.
        self.b.call("CONFIG", "SET", "replica-timeout", 100)
        self.ring.proxy.ask("hold", 4, 1)
        self.b.call("SUBSCRIBE", "unknown")
        self.assertEqual(self.a.call("PUBLISH", "unknown", "text"), 0)
        self.hear([self.b], [b"text"])
        self.set_link("heal")


if __name__ == "__main__":
    unittest.main()
