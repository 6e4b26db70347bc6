"""Tests the memory engine as a cache: the bound, the figures that users watch, and bad input."""

import concurrent.futures
import contextlib
import os
import subprocess
import tempfile
import unittest

from cluster import BINARY, Cluster, encoded, free_ports, wait_until

VALUE = b"v" * 20_000
BOUND = 12 << 20
TOO_LARGE = "OOM the command, key or transaction is too large"
CACHE = {"engine": "memory", "maxmemory": BOUND, "maxmemory-policy": "allkeys-lru"}


def info(client, field):
    return int(client.call("INFO").decode().split("\n%s:" % field)[1].split()[0])


def overfill(client, *options):
    for key in range(1000):
        client.call("SET", key, VALUE, *options)


class OneNode(unittest.TestCase):

    def setUp(self):
        self.node = self.enterContext(Cluster(1, **CACHE)).nodes[0]
        self.client = self.enterContext(self.node.connect())

    def configure(self, *words):
        self.client.call("CONFIG", "SET", *words)

    def test_evicted_keys_are_counted_and_told_and_scripts_stay(self):
        script = self.client.call("SCRIPT", "LOAD", "return 1")
        self.configure("notify-keyspace-events", "Ee")
        listener = self.enterContext(self.node.connect())
        listener.call("SUBSCRIBE", "__keyevent@0__:evicted")
        overfill(self.client)
        self.assertIsNone(self.client.call("GET", listener.read()[1][2]))
        self.assertLess(info(self.client, "used_memory_dataset"), BOUND)
        self.configure("maxmemory", 0)
        self.assertEqual(info(self.client, "evicted_keys") + self.client.call("DBSIZE"), 1000)
        self.assertEqual(self.client.call("SCRIPT", "EXISTS", script), [1])

    def test_commands_that_write_and_show_a_value_count_as_hits_and_misses(self):
        self.client.call("CONFIG", "RESETSTAT")
        for line in ("GETEX k EX 100", "GETSET k 1", "SET k 2 GET", "GETEX k EX 100", "GETDEL k",
                     "GETDEL k", "INCR k"):
            self.client.call(*line.split())
        self.assertEqual([int(info(self.client, "keyspace_" + kind)) for kind in ("hits", "misses")],
                         [3, 3])

    def test_the_figures_have_the_shapes_of_redis(self):
        self.configure("maxmemory", "10%", "maxmemory-samples", 1000)
        self.assertEqual(int(self.client.call("CONFIG", "GET", "maxmemory")[1]),
                         info(self.client, "maxmemory"))
        self.client.call("SET", "a", "b")
        self.assertLess(self.client.call("MEMORY", "USAGE", "a"), 100)
        for field in (b"aof.buffer", b"lua.caches", b"fragmentation.bytes"):
            self.assertIn(field, self.client.call("MEMORY", "STATS"))

    def test_a_lower_bound_is_reached_without_writes(self):
        self.configure("maxmemory", "50%")
        overfill(self.client)
        self.assertEqual(self.client.call("DBSIZE"), 1000)
        self.configure("maxmemory", BOUND)
        wait_until(lambda: info(self.client, "used_memory_dataset") < BOUND, "the bound holds")

    def test_volatile_policies_evict_only_keys_that_expire(self):
        self.client.call("HSET", "stays", "a", 1)
        self.client.call("HSET", "goes", "a", 1)
        self.client.call("EXPIRE", "goes", 1000)
        for order in ("lru", "lfu", "random", "ttl"):
            self.configure("maxmemory-policy", "volatile-" + order)
            overfill(self.client, "EX", 1000)
        with self.assertRaisesRegex(Exception, "^OOM"):
            overfill(self.client)
        self.assertEqual([self.client.call("EXISTS", key) for key in ("stays", "goes")], [1, 0])

    def test_a_script_writes_past_the_bound_only_with_its_flag(self):
        self.configure("maxmemory-policy", "noeviction", "maxmemory", 0)
        overfill(self.client)
        self.configure("maxmemory", BOUND)
        write = "return redis.call('set', KEYS[1], 'v')"
        self.assertRegex(str(self.client.ask("EVAL", write, 1, "new")), "^OOM")
        self.assertEqual(self.client.call("EVAL", "return redis.call('get', KEYS[1])", 1, 0), VALUE)
        self.assertEqual(self.client.call("EVAL", "#!lua flags=allow-oom\n" + write, 1, "new"), "OK")
        frees = self.client.call("SCRIPT", "LOAD", "return redis.call('del', KEYS[1])")
        self.assertEqual(self.client.call("EVALSHA", frees, 1, "new"), 1)

    def test_a_script_that_declares_writes_does_not_begin_past_the_bound(self):
        self.configure("maxmemory-policy", "noeviction", "maxmemory", 0)
        flags = {"f": "", "g": "'allow-oom'", "h": "'no-writes'"}
        self.client.call("FUNCTION", "LOAD", "#!lua name=a\n" + "".join(
            "redis.register_function{function_name = '%s', flags = {%s}, "
            "callback = function() return 1 end}" % entry for entry in flags.items()))
        sha = self.client.call("SCRIPT", "LOAD", "#!lua\nreturn 1")
        overfill(self.client)
        self.configure("maxmemory", BOUND)
        for keys in ((0,), (1, "k")):
            for call in (("EVAL", "#!lua flags=\nreturn 1"), ("EVALSHA", sha), ("FCALL", "f")):
                self.assertEqual(self.client.raw(*call, *keys),
                                 b"-OOM command not allowed when used memory > 'maxmemory'.\r\n")
            for call in (("EVAL", "return 1"), ("EVAL", "#!lua flags=no-writes\nreturn 1"),
                         ("EVAL", "#!lua flags=allow-oom\nreturn 1"), ("FCALL", "g"), ("FCALL", "h")):
                self.assertEqual(self.client.call(*call, *keys), 1)

    def test_clients_with_large_buffers_are_closed_unless_they_ask_to_stay(self):
        self.configure("maxmemory-clients", "5%")
        self.client.call("CLIENT", "NO-EVICT", "ON")
        large = encoded("SET", "large", b"v" * 2_000_000)
        self.client.send_bytes(large)
        self.assertEqual(self.client.read()[1], "OK")
        with self.node.connect() as other:
            with contextlib.suppress(ConnectionError):
                other.send_bytes(large[:-10])
            wait_until(lambda: info(self.client, "evicted_clients") == 1, "the client is closed")

    def test_each_lazyfree_option_has_the_pages_of_its_large_values_given_back(self):
        client, large = self.client, b"v" * (3 << 19)
        ends = {"server-del": lambda: client.call("SET", "k", "small"),
                "user-del": lambda: client.call("DEL", "k"),
                "expire": lambda: None,
                "user-flush": lambda: client.call("FLUSHALL"),
                "eviction": lambda: self.configure("maxmemory", "4mb")}
        for done, (reason, end) in enumerate(ends.items()):
            self.configure("lazyfree-lazy-" + reason, "yes")
            client.call("SET", "k", large, "PX", 1 if reason == "expire" else 1_000_000)
            end()
            wait_until(lambda d=done: info(client, "lazyfreed_objects") == d + 1, reason)
            self.configure("lazyfree-lazy-" + reason, "no")

    def test_a_write_that_could_empty_the_cache_is_refused_and_costs_no_key(self):
        client, part = self.client, b"v" * (BOUND // 40)
        client.call("SET", "a", "b")
        loop = "for i = 1, 400 do redis.call('set', '{k}' .. i, ARGV[1]) end"
        for words in [("SET", "large", part * 20), ("SETRANGE", "large", BOUND // 2, "v"),
                      ("SETBIT", "large", 4_000_000_000, 1), ("EVAL", loop, 1, "{k}", part),
                      ("MSET", *(word for key in range(20) for word in (key, part)))]:
            self.assertIn(TOO_LARGE, str(client.ask(*words)), words[0])
        client.call("MULTI")
        replies = [client.ask("SET", "{k}%d" % key, part) for key in range(40)]
        self.assertIn(TOO_LARGE, str(replies[-1]))
        self.assertIn("EXECABORT", str(client.ask("EXEC")))
        for command in ("APPEND", "RPUSH"):
            replies = [client.ask(command, "grows", part) for _ in range(40)]
            self.assertIn(TOO_LARGE, str(replies[-1]))
            self.assertEqual(client.call("DEL", "grows"), 1)
        self.assertEqual(client.call("KEYS", "*"), [b"a"])
        self.assertEqual(info(client, "evicted_keys"), 0)

    def test_many_large_commands_at_once_wait_in_their_sockets(self):
        self.client.call("SET", "a", "b")
        command = encoded("SET", "large", b"v" * (BOUND // 10))

        def write(client):
            for _ in range(3):
                client.send_bytes(command)
                self.assertEqual(client.read()[1], "OK")

        stalled, *others = (self.enterContext(self.node.connect()) for _ in range(31))
        stalled.send_bytes(command[:100_000])
        with concurrent.futures.ThreadPoolExecutor(len(others)) as pool:
            list(pool.map(write, others))
        self.assertEqual(self.client.call("GET", "a"), b"b")

    def test_bad_input_gets_an_error_and_costs_no_key(self):
        self.client.call("SET", "a", "b")
        for words, error in [(("CONFIG", "SET", "maxmemory", "100kb"), "an empty node needs"),
                             (("CONFIG", "SET", "maxmemory", "101%"), "less or equal to 100"),
                             (("CONFIG", "SET", "maxmemory-policy", "lru"), "one of the following"),
                             (("SET", "large", b"v" * 3 * BOUND), TOO_LARGE)]:
            self.assertIn(error, str(self.client.ask(*words)))
        self.assertEqual(self.client.call("GET", "a"), b"b")


class Start(unittest.TestCase):

    def test_options_that_cannot_work_are_refused(self):
        for options, error in [("--engine memory --maxmemory 1mb --maxmemory-policy allkeys-lru",
                                "an empty node needs"),
                               ("--engine lmdb --maxmemory 1gb --maxmemory-policy allkeys-lru",
                                "only the memory engine")]:
            ports = "--port %d --bus-port %d " % tuple(free_ports(2))
            with tempfile.TemporaryDirectory() as directory:
                done = subprocess.run([BINARY, *(ports + options).split()], cwd=directory,
                                      capture_output=True, text=True, timeout=60, check=False)
                self.assertEqual(os.listdir(directory), [])
            self.assertEqual(done.returncode, 1)
            self.assertIn(error, done.stderr)


class Ring(unittest.TestCase):

    def test_every_node_tells_the_uses_of_a_key(self):
        options = {**CACHE, "n": 1, "lfu-log-factor": 0, "lfu-decay-time": 0,
                   "replica-timeout": 5000}
        cluster = self.enterContext(Cluster(2, **options))
        clients = [self.enterContext(node.connect()) for node in cluster.nodes]
        clients[0].call("SET", "a", "b")
        for client in clients:
            wait_until(lambda c=client: c.call("TTL", "a") and c.call("OBJECT", "IDLETIME", "a"),
                       "the key is idle")
            client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu")
        for client in clients:
            client.call("GET", "a")
            client.call("APPEND", "a", "c")
        self.assertEqual([client.call("OBJECT", "FREQ", "a") for client in clients], [9, 9])

    def test_a_replica_that_no_client_reads_keeps_the_hot_keys(self):
        cluster = self.enterContext(Cluster(2, **CACHE, n=2, r=1, w=2, replica_timeout=5000,
                                            maxmemory_samples=30))
        nodes = {node.port: node for node in cluster.nodes}
        with cluster.nodes[0].connect() as client:
            home, other = (nodes[row[2]] for row in client.call("DYN.PREFLIST", "{hot}"))
        client = self.enterContext(home.connect())
        client.call("SET", "{hot}string", "v")
        client.call("HSET", "{hot}hash", "a", "v")
        for key in range(1500):
            client.call("SET", key, VALUE)
            if key % 10 == 0:
                client.call("GET", "{hot}string")
                client.call("HGET", "{hot}hash", "a")
        home.kill()
        client = self.enterContext(other.connect())
        self.assertEqual(client.call("EXISTS", "{hot}string", "{hot}hash"), 2)


if __name__ == "__main__":
    unittest.main()
