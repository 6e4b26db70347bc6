"""Subscribers and keyspace events on a ring of five, in each redis-mode."""

import time
import unittest

from cluster import Cluster, RedisServer, wait_until

EVENTS = "notify-keyspace-events"
SCRIPT = "return redis.call('INCR', KEYS[1])"
# Each makes a key, and meets it when it has expired. None stands for the key.
MEETINGS = [(("SET", None, 1), meeting) for meeting in [
    ("GET", None), ("TTL", None), ("DEL", None), ("SET", None, 2), ("SETNX", None, 2),
    ("INCR", None), ("LPUSH", None, 2), ("EVAL", SCRIPT, 1, None)]]
MEETINGS += [(("HSET", None, "f", 1), meeting) for meeting in [
    ("HGET", None, "f"), ("HSET", None, "f", 2), ("SET", None, 2)]]


def with_key(command, key):
    return [key if word is None else word for word in command]


def meet_expired_keys(client):
    for key, (making, _) in enumerate(MEETINGS):
        client.call(*with_key(making, key))
        client.call("PEXPIRE", key, 100)
    time.sleep(0.11)
    for key, (_, meeting) in enumerate(MEETINGS):
        client.call(*with_key(meeting, key))


def heard(subscribers, clients):
    """Each subscriber's events so far. A message through each client shows their end."""
    for client in clients:
        client.call("PUBLISH", "__keyspace@0__:end", "end")
    lists = []
    for subscriber in subscribers:
        events, ends = [], 0
        while ends < len(clients):
            _, _, channel, event = subscriber.read()[1]
            ends += event == b"end"
            if event != b"end":
                events.append((channel.split(b":", 1)[1], event))
        lists.append(events)
    return lists


class RingEvents(unittest.TestCase):

    def start(self, mode, **options):
        self.ring = self.enterContext(
            Cluster(5, redis_mode=mode, enable_debug_command="yes", **options))
        self.clients = [self.enterContext(node.connect()) for node in self.ring.nodes]

    def subscriber(self, node, kind="PSUBSCRIBE", name="__keyspace@0__:*"):
        client = self.enterContext(node.connect())
        client.call(kind, name)
        return client

    def tell_all(self, *command):
        return [client.call(*command) for client in self.clients]

    def wait_for_sweeps(self, keys):
        wait_until(lambda: sum(self.tell_all("DBSIZE")) == keys)

    def check_meetings(self):
        """Without a sweep, only the commands find the expired keys."""
        with RedisServer("--" + EVENTS, "KA", "--enable-debug-command", "yes") as redis, \
                redis.connect() as client:
            client.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
            subscriber = self.subscriber(redis)
            meet_expired_keys(client)
            expected = heard([subscriber], [client])
        for client in self.clients:
            self.tell_all("DEBUG", "SET-ACTIVE-EXPIRE", 0)
            subscribers = [self.subscriber(other) for other in self.ring.nodes]
            meet_expired_keys(client)
            self.tell_all("DEBUG", "SET-ACTIVE-EXPIRE", 1)
            self.wait_for_sweeps(7 * 5)
            self.assertEqual(heard(subscribers, self.clients), expected * len(subscribers))
            client.call("FLUSHALL")

    def test_a_command_announces_an_expiry_first_and_once(self):
        self.start("both", notify_keyspace_events="KA")
        self.check_meetings()

    def test_so_it_does_in_an_unsharded_database(self):
        self.start("standalone", notify_keyspace_events="KA")
        self.check_meetings()

    def write_through_all(self, hearers):
        """Returns the events to expect, and those that a subscriber at each node has heard. So many
        subscribers must hear each. A node that may lack writes holds its events back a while."""
        subscribers = [self.subscriber(node) for node in self.ring.nodes]
        for key in range(20):
            self.clients[key % 5].call("SET", key, 1, "PX", 300)
        time.sleep(0.3)
        self.tell_all("MGET", *range(10))
        self.wait_for_sweeps(0)
        expected = [(b"%d" % key, event) for key in range(20)
                    for event in (b"set", b"expire", b"expired")]
        lists = [[] for _ in subscribers]

        def have_all_come():
            for events, more in zip(lists, heard(subscribers, self.clients)):
                events += more
            return sum(map(len, lists)) >= hearers * len(expected)
        wait_until(have_all_come, lambda: str(lists))
        return sorted(expected), lists

    def test_in_a_cluster_each_event_comes_from_one_node(self):
        self.start("cluster", notify_keyspace_events="KA")
        expected, lists = self.write_through_all(hearers=1)
        self.assertEqual(sorted(sum(lists, [])), expected)

    def test_a_setting_holds_on_all_nodes_also_on_one_that_was_away(self):
        self.start("both")
        away = self.ring.nodes[4]
        away.kill()
        self.clients[0].call("CONFIG", "SET", EVENTS, "KA")
        self.assertEqual(self.clients[3].call("CONFIG", "GET", EVENTS)[1], b"AK")
        away.start()
        self.ring.wait_ready()
        self.clients[4] = self.enterContext(away.connect())
        wait_until(lambda: self.clients[4].call("CONFIG", "GET", EVENTS)[1] == b"AK")
        expected, lists = self.write_through_all(hearers=5)
        self.assertEqual([sorted(events) for events in lists], [expected] * 5)

    def test_counts_are_those_of_one_redis(self):
        self.start("both")
        redis = self.enterContext(RedisServer())
        reference = self.enterContext(redis.connect())

        def counts(client):
            return client.pipeline([
                ("PUBLISH", "news", 1), ("SPUBLISH", "news", 1), ("PUBSUB", "NUMPAT"),
                ("PUBSUB", "NUMSUB", "news", "own:1"), ("PUBSUB", "SHARDNUMSUB", "news"),
                ("PUBSUB", "SHARDCHANNELS"), ("EVAL", "return redis.call('PUBLISH', 'news', 1)", 0),
            ]) + sorted(client.call("PUBSUB", "CHANNELS"))
        for number, node in enumerate(self.ring.nodes):
            before = counts(reference)
            for subscription in [("SUBSCRIBE", "news"), ("SUBSCRIBE", f"own:{number}"),
                                 ("PSUBSCRIBE", "n*"), ("PSUBSCRIBE", f"{number}*"),
                                 ("SSUBSCRIBE", "news")]:
                self.subscriber(redis, *subscription)
                self.subscriber(node, *subscription)
                self.assertEqual(counts(self.clients[2]), counts(reference))
        leaver = self.subscriber(self.ring.nodes[0], "SUBSCRIBE", "brief")
        leaver.call("UNSUBSCRIBE")
        self.assertEqual(self.tell_all("PUBLISH", "brief", 1), [0] * 5)
        self.ring.nodes[4].kill()
        wait_until(lambda: counts(self.clients[2]) == before)
        self.ring.nodes[4].start()
        self.ring.wait_ready()
        self.clients[4] = self.enterContext(self.ring.nodes[4].connect())
        wait_until(lambda: all(counts(client) == before for client in self.clients))


if __name__ == "__main__":
    unittest.main()
