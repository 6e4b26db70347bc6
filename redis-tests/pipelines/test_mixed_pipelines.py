"""Pipelines of reads, writes, transactions and scripts get the replies and events of redis-server,
also with bad input at each position. RANDOM_SEED chooses other random pipelines."""

import collections
import itertools
import os
import socket
import unittest

from cluster import RedisServer, encoded, wait_until
from pipeline_rings import CACHE, SHARDED, UNSHARDED, SharedRing
from random_pipelines import CALL, RIGHTS, MixedCommands, raw_replies, sha_of

SEED = os.environ.get("RANDOM_SEED", "1")
KEY, OTHER = "app:key", "app:other"
# Each write adds a digit of its own to KEY.
REQUESTS = [
    [("GET", KEY)], [("APPEND", KEY, 1)], [("GET", KEY)],
    [("MULTI",), ("APPEND", KEY, 2), ("GET", KEY), ("EXEC",)],
    [("EVALSHA", sha_of(CALL), 1, KEY, "APPEND", KEY, 3)], [("SET", OTHER, "v")],
    [("MGET", KEY, OTHER)], [("FCALL", "call", 1, KEY, "APPEND", KEY, 4)], [("GET", KEY)]]
PIPELINE = sum(REQUESTS, [])
EVERYWHERE = range(len(PIPELINE) + 1)
BETWEEN_REQUESTS = list(itertools.accumulate(map(len, REQUESTS), initial=0))


def with_inserted(at, *commands):
    return [*PIPELINE[:at], *commands, *PIPELINE[at:]]


def send(client, commands):
    client.send_bytes(b"".join(encoded(*command) for command in commands))


def replies_until_closed(client):
    replies = []
    try:
        while True:
            replies.append(client.read()[0])
    except ConnectionError:
        return replies


def events_by_key(subscriber):
    events = collections.defaultdict(list)
    while (message := subscriber.read()[1])[3] != b"end":
        events[message[2]].append(message[3])
    return dict(events)


class BesideRedis(SharedRing):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.redis = cls.enterClassContext(RedisServer())
        super().setUpClass()
        cls.admins.append(cls.enterClassContext(cls.redis.connect()))

    def expect_as_redis(self, ours, theirs, commands):
        expected = raw_replies(theirs, commands)
        send(ours, commands)
        for i, reply in enumerate(expected):
            self.assertEqual(ours.read()[0], reply, commands[max(i - 15, 0):i + 1])


class RandomPipelines(BesideRedis):
    def play(self, user=None, events=""):
        subscribers = [self.connect(server, 0) for server in (*self.ring.nodes, self.redis)]
        for admin, subscriber in zip(self.admins, subscribers):
            admin.call("CONFIG", "SET", "notify-keyspace-events", events)
            subscriber.call("PSUBSCRIBE", "__keyspace@*")
        for db, keys in itertools.product(self.databases, (1, 4)):
            with self.subTest(db=db, keys=keys):
                for admin in self.admins:
                    admin.call("FLUSHALL")
                commands = MixedCommands(f"{SEED} {user} {events} {db} {keys}", keys)
                for turn in range(4):
                    at = turn % self.size
                    pair = [self.connect(server, db, user)
                            for server in (self.ring.nodes[at], self.redis)]
                    for client in pair:
                        client.call("HELLO", 2 + turn % 2)
                    for count in (3, 12, 80):
                        self.expect_as_redis(*pair, commands.take(count))
                    self.expect_as_redis(*pair, commands.reads())
                    for admin in (self.admins[at], self.admins[-1]):
                        admin.call("PUBLISH", "__keyspace@end", "end")
                    *heard, expected = map(events_by_key, subscribers)
                    self.assertEqual(heard, [expected] * self.size)
                    self.assertEqual(bool(expected), bool(events))

    def test_random_pipelines(self):
        self.play()

    def test_random_pipelines_of_a_restricted_user(self):
        self.play(user="app")

    def test_random_pipelines_with_events(self):
        self.play(events="KA")


class BadInput(BesideRedis):
    def at_each(self, positions, play, user=None):
        """Calls play(client, admin, position) with a node and with redis-server. Its results must
        agree, and so must the keys afterwards."""
        for db, at in itertools.product(self.databases, positions):
            with self.subTest(db=db, position=at):
                results = []
                for server in (self.ring.nodes[at % self.size], self.redis):
                    with self.connect(server, db) as admin, \
                            self.connect(server, db, user) as client:
                        admin.call("DEL", KEY, OTHER)
                        results.append((play(client, admin, at), admin.call("MGET", KEY, OTHER)))
                self.assertEqual(*results)

    def insert_at_each(self, positions, *commands, user=None):
        self.at_each(positions,
                     lambda client, _, at: raw_replies(client, with_inserted(at, *commands)), user)

    def test_a_denied_command(self):
        self.insert_at_each(EVERYWHERE, ("DECR", KEY), user="app")

    def test_a_denied_key(self):
        self.insert_at_each(EVERYWHERE, ("GET", "foreign"), user="app")

    def test_a_denied_command_in_a_script(self):
        self.insert_at_each(EVERYWHERE, ("EVALSHA", sha_of(CALL), 1, KEY, "DECR", KEY), user="app")

    def test_an_unknown_script(self):
        self.insert_at_each(EVERYWHERE, ("EVALSHA", "0" * 40, 1, KEY))

    def test_an_unknown_function(self):
        self.insert_at_each(EVERYWHERE, ("FCALL", "none", 1, KEY))

    def test_a_script_is_unknown_from_its_flush_until_its_load(self):
        def play(client, admin, at):
            admin.call("SCRIPT", "LOAD", CALL)
            return raw_replies(client, with_inserted(at, ("SCRIPT", "FLUSH"))
                               + with_inserted(at, ("SCRIPT", "LOAD", CALL)))
        self.at_each(BETWEEN_REQUESTS, play)

    def test_nothing_runs_behind_the_deletion_of_the_own_user(self):
        def play(client, admin, at):
            admin.call("ACL", "SETUSER", "doomed", *RIGHTS, "+acl")
            client.call("AUTH", "doomed", "word")
            send(client, with_inserted(at, ("ACL", "DELUSER", "doomed")))
            return replies_until_closed(client)
        self.at_each(BETWEEN_REQUESTS, play)

    def test_waiting_commands_of_a_deleted_user_never_run(self):
        def play(client, admin, at):
            admin.call("ACL", "SETUSER", "doomed", *RIGHTS)
            client.call("AUTH", "doomed", "word")
            send(client, with_inserted(at, ("BLPOP", "app:never", 0)))
            replies = [client.read()[0] for _ in range(at)]
            admin.call("ACL", "DELUSER", "doomed")
            return replies + replies_until_closed(client)
        self.at_each(BETWEEN_REQUESTS, play)

    def test_replies_that_are_off_or_skipped(self):
        for mode in ("OFF", "SKIP"):
            def play(client, _, at):
                send(client, with_inserted(at, ("CLIENT", "REPLY", mode))
                     + with_inserted(at, ("CLIENT", "REPLY", "ON")) + [("QUIT",)])
                return replies_until_closed(client)
            self.at_each(BETWEEN_REQUESTS, play)

    def test_a_client_that_leaves_within_a_command_has_run_the_earlier_ones(self):
        for db, at in itertools.product(self.databases, range(len(PIPELINE))):
            node = self.ring.nodes[at % self.size]
            with self.subTest(db=db, position=at), self.connect(node, db) as reader:
                keys = ("MGET", KEY, OTHER)
                with self.connect(self.redis, db) as theirs:
                    expected = theirs.pipeline(
                        [("DEL", KEY, OTHER), *PIPELINE[:at], ("DISCARD",), keys])[-1]
                reader.call("DEL", KEY, OTHER)
                with self.connect(node, db) as client:
                    client.send_bytes(b"".join(encoded(*one) for one in PIPELINE[:at + 1])[:-3])
                    if at % 2:
                        client.socket.shutdown(socket.SHUT_WR)
                        replies_until_closed(client)
                wait_until(lambda: reader.call(*keys) == expected, f"the keys are {expected}")

    def test_an_invalidation_follows_the_reply_that_it_outdates(self):
        for db, at, is_own in itertools.product(self.databases, BETWEEN_REQUESTS, (True, False)):
            with self.subTest(db=db, position=at, is_own=is_own), \
                    self.connect(self.ring.nodes[0], db) as client, \
                    self.connect(self.ring.nodes[at % self.size], db) as writer:
                key = b"{%s}%d:%d:%d" % (KEY.encode(), db, at, is_own)
                writer.call("SET", key, "old")
                client.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON")])
                write = ("APPEND", key, "er")
                commands = with_inserted(at, ("GET", key), *[write] * is_own)
                send(client, commands)
                if not is_own:
                    writer.call(*write)
                replies, cached = [], None
                # Without the invalidation, the read times out.
                while len(replies) < len(commands) or cached == b"old":
                    raw, value = client.read()
                    if not raw.startswith(b">"):
                        self.assertFalse(raw.startswith(b"-"), raw)
                        cached = value if len(replies) == at else cached
                        replies.append(value)
                    elif value[1] is None or key in value[1]:
                        cached = None
                self.assertIn(replies[at], [b"old"] if is_own else [b"old", b"older"])


class OneNode(RandomPipelines, BadInput, unittest.TestCase):
    size = 1
    options = {}
    databases = (SHARDED, UNSHARDED)


class Ring(RandomPipelines, BadInput, unittest.TestCase):
    size = 4  # some coordinators are no replicas


class CacheRing(RandomPipelines, unittest.TestCase):
    size = 4
    options = CACHE
    databases = (SHARDED, UNSHARDED)


if __name__ == "__main__":
    unittest.main()
