"""Commands that a node builds from several operations act as in one Redis."""

import contextlib
import itertools
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from chaos import ProxiedCluster
from cluster import Cluster, ReplyError, wait_until
from strict.rings import PLAIN, STRICT, StrictTest, by_role

RENAMES = ("local n = redis.call('INCR', KEYS[1]) "
           "redis.call('RENAME', 'job:' .. n - 1, 'job:' .. n)")
WRITES = [("SET", "v", "EX", 9999), ("INCR",), ("RPUSH", "a", "b"), ("HSET", "g", 1, "f", 2),
          ("SADD", "a", "b"), ("ZADD", 1, "a"), ("XADD", "1-1", "f", "v")]
NOT_STRICT = 3


def library(version):
    return f"#!lua name=lib\nredis.register_function('f', function() return {version} end)"


@contextlib.contextmanager
def repeating(client, *commands):
    """Sends the commands again and again. Yields the growing list of their replies."""
    replies = []
    is_over = threading.Event()

    def repeat():
        while not is_over.is_set():
            replies.extend(client.pipeline(commands))
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            wait_until(lambda: replies or running.done(), "the first reply")
            yield replies
        finally:
            is_over.set()
        running.result()


def race(*calls):
    """Each call is a client and its command. Returns the replies."""
    for client, *command in calls:
        client.send(*command)
    return [client.read()[1] for client, *_ in calls]


class WithoutFaults(StrictTest):

    @classmethod
    def setUpClass(cls):
        cls.nodes = by_role(cls.enterClassContext(Cluster(3, **{**STRICT, "strict": "0-2"})))

    def setUp(self):
        self.clients = [self.connect(node) for node in self.nodes]
        self.databases = [self.connect(self.nodes[0], db) for db in range(4)]
        self.clients[0].call("FLUSHALL")

    def holders(self, key):
        return [db for db, client in enumerate(self.databases) if client.call("EXISTS", key)]

    def test_keys_and_dbsize_show_one_moment(self):
        _, writer, reader = self.clients
        writer.call("MSET", "job:0", 1, *range(10000))
        with repeating(writer, ("EVAL", RENAMES, 1, "turn")):
            for _ in range(15):
                self.assertEqual(len(reader.call("KEYS", "job:*")), 1)
                self.assertEqual(reader.call("DBSIZE"), 5002)

    def test_randomkey_finds_a_key_that_is_being_renamed(self):
        _, writer, reader = self.clients
        self.assertIsNone(reader.call("RANDOMKEY"))
        writer.call("SET", 0, 1)
        with repeating(writer, ("EVAL", "local key = redis.call('RANDOMKEY') "
                                "redis.call('RENAME', key, key + 1)", 1, "any")):
            for _ in range(200):
                self.assertIsNotNone(reader.call("RANDOMKEY"))

    def test_fcall_follows_each_change_of_the_libraries(self):
        self.clients[0].call("FUNCTION", "LOAD", library(0))
        dump = self.clients[0].call("FUNCTION", "DUMP")
        gone = "ERR Function not found"
        changes = [(("LOAD", "REPLACE", library(1)), "1"), (("LOAD", "REPLACE", library(2)), "2"),
                   (("RESTORE", dump, "REPLACE"), "0"), (("DELETE", "lib"), gone),
                   (("LOAD", library(3)), "3"), (("FLUSH",), gone)]
        for changer, (change, reply) in zip(itertools.cycle(self.clients), changes):
            changer.call("FUNCTION", *change)
            for client in self.clients:
                self.assertEqual(str(client.ask("FCALL", "f", 1, "key")), reply, change)

    def test_no_node_runs_a_flushed_script(self):
        call = ("EVALSHA", self.clients[0].call("SCRIPT", "LOAD", "return 1"), 1, "key")
        self.assertEqual([client.call(*call) for client in self.clients], [1, 1, 1])
        self.clients[1].call("SCRIPT", "FLUSH")
        for client in self.clients:
            self.assert_error(client.ask(*call), "NOSCRIPT")
            self.assert_error(client.pipeline([("MULTI",), call, ("EXEC",)])[2][0], "NOSCRIPT")

    def test_one_of_two_clients_moves_a_key(self):
        keys = itertools.count()
        for source, *targets in (0, 1, 2), (0, 1, 1), (0, NOT_STRICT, 1), (NOT_STRICT, 1, 2):
            movers = [self.connect(node, source) for node in self.nodes[1:]]
            for (name, *words), key in zip(WRITES * 2, keys):
                self.databases[source].call(name, key, *words)
                replies = race(*((mover, "MOVE", key, db) for mover, db in zip(movers, targets)))
                self.assertCountEqual(replies, [0, 1], name)
                self.assertEqual(self.holders(key), [targets[replies.index(1)]], name)

    def test_move_and_copy_replace_no_key(self):
        mover, copier = self.connect(self.nodes[1], 1), self.connect(self.nodes[2], 2)
        for key in range(20):
            mover.call("SET", key, "moved")
            copier.call("SET", key, "copied")
            replies = race((mover, "MOVE", key, 0), (copier, "COPY", key, key, "DB", 0))
            self.assertIn((replies, self.clients[0].call("GET", key), self.holders(key)),
                          [([1, 0], b"moved", [0, 2]), ([0, 1], b"copied", [0, 1, 2])])

    def test_move_neither_loses_nor_doubles_a_concurrent_write(self):
        _, writer, mover = self.clients
        for key in range(3):
            with repeating(writer, ("INCR", key)) as replies:
                reply = mover.ask("MOVE", key, 1)
            if isinstance(reply, ReplyError):
                self.assert_error(reply, "not moved")
            self.assertEqual(sum(int(db.call("GET", key) or 0) for db in self.databases),
                             len(replies))

    def test_move_ends_without_its_client(self):
        for key in range(20):
            self.clients[0].call("RPUSH", key, "job")
            mover = self.connect(self.nodes[1])
            # The copy wakes this client, which then closes the mover's connection.
            killer = self.connect(self.nodes[1], NOT_STRICT)
            killer.send("BLMOVE", key, key, "LEFT", "LEFT", 0)
            killer.send("CLIENT", "KILL", "ID", mover.call("CLIENT", "ID"))
            mover.send("MOVE", key, NOT_STRICT)
            self.assertEqual([killer.read()[1], killer.read()[1]], [b"job", 1])
            wait_until(lambda key=key: self.holders(key) == [NOT_STRICT], "the source is deleted")


class OrderlyChanges(StrictTest):

    def test_a_subscriber_gets_each_message_and_event_once(self):
        ring = self.start(strict=0, notify_keyspace_events="E$")
        home, writer, listener = by_role(ring)
        messages, events = self.connect(listener), self.connect(listener)
        messages.call("SUBSCRIBE", "news")
        events.call("SUBSCRIBE", "__keyevent@0__:set")
        script = ("local n = redis.call('INCR', KEYS[1]) redis.call('SET', n, 1) "
                  "redis.call('PUBLISH', 'news', n) return n")
        client = self.connect(writer)
        with repeating(client, ("EVAL", script, 1, "count")) as replies:
            home.stop()
            home.start()
            ring.wait_ready()
            ring.add(**PLAIN)
            ring.wait_ready()
        # More messages follow, so a loss shows without a wait.
        client.pipeline([("EVAL", script, 1, "count")] * 50)
        for subscriber in messages, events:
            heard = [int(subscriber.read()[1][2]) for _ in replies]
            self.assertEqual(set(replies) - set(heard), set())


class TwoSites(StrictTest):

    def test_a_change_of_a_library_waits_for_a_far_site_but_for_no_dead_one(self):
        ring = self.enterContext(ProxiedCluster(2, site=["a", "b"], bootstrap=["yes", "no"],
                                                n=1, r=1, w=1, **{**STRICT, "strict": 0}))
        near, far = map(self.connect, ring.nodes)
        not_strict = self.connect(ring.nodes[1], NOT_STRICT)
        wait_until(lambda: str(near.call("DYN.SITES")).count("normal") == 2, "both sites vote")
        ring.proxy.ask("delay", 0, 1, 400)
        for version in range(2):
            near.call("FUNCTION", "LOAD", "REPLACE", library(version))
            self.assertEqual(not_strict.call("FCALL", "f", 0), version)
            self.assertEqual(far.call("FCALL", "f", 0), version)
        ring.nodes[1].kill()
        wait_until(lambda: "silent" in str(near.call("DYN.SITES")), "the site is silent")
        near.call("FUNCTION", "LOAD", "REPLACE", library(2))
        self.assertEqual(near.call("FCALL", "f", 0), 2)


if __name__ == "__main__":
    unittest.main()
