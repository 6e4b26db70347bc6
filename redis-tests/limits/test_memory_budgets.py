"""A client's load does not exhaust a node: not under `maxmemory`, and not in a container."""

import contextlib
import os
import re
import resource
import subprocess
import unittest

from cluster import Cluster, ReplyError, wait_until

MIB = 1 << 20
CACHE = {"engine": "memory", "maxmemory": "16mb", "maxmemory_policy": "allkeys-lru"}
IS_SANITIZED = bool(os.environ.get("CARTWHEEL_SANITIZE"))


def status_bytes(node, name):
    with open(f"/proc/{node.process.pid}/status") as status:
        return int(re.search(name + r":\s*(\d+)", status.read())[1]) << 10


def errors_of(client, commands):
    """Returns the errors as 'COMMAND text'."""
    return {f"{command[0]} {reply}" for command, reply in zip(commands, client.pipeline(commands))
            if isinstance(reply, ReplyError)}


def first_errors(client, commands_of, rounds):
    return next(filter(None, (errors_of(client, commands_of(n)) for n in range(rounds))), set())


@unittest.skipIf(IS_SANITIZED, "a sanitizer's allocator takes the place of the node's")
class Tombstones(unittest.TestCase):
    FULL = {"SET OOM command not allowed when used memory > 'maxmemory'."}

    @staticmethod
    def jobs(number):
        keys = [f"job:{number}:{i}" for i in range(250)]
        return [command for key in keys for command in (("SET", key, "x" * 100), ("DEL", key))]

    def fill(self, ring):
        client = self.enterContext(ring.nodes[0].connect())
        self.assertEqual(errors_of(client, [("SET", key, 1) for key in range(100)]), set())
        self.assertEqual(first_errors(client, self.jobs, 1000), self.FULL)
        for number in range(1000, 1020):
            self.assertLessEqual(errors_of(client, self.jobs(number)), self.FULL)
        self.assertEqual(client.pipeline([("DEL", key) for key in range(100)]), [1] * 100)
        wait_until(lambda: any("`tombstone-min-age` (30 s)" in node.log() for node in ring.nodes))

    def test_a_ring_that_they_fill_refuses_only_values(self):
        self.fill(self.enterContext(Cluster(3, engine="memory", maxmemory="8mb")))

    def test_so_does_one_whose_coordinator_has_room(self):
        self.fill(self.enterContext(Cluster(3, engine="memory", maxmemory=["1gb", "8mb", "8mb"])))

    def test_so_does_a_strict_database(self):
        self.fill(self.enterContext(
            Cluster(3, engine="memory", maxmemory="8mb", redis_mode="standalone", strict=0)))


@unittest.skipIf(IS_SANITIZED, "a sanitizer's allocator takes the place of the node's")
class OneNode(unittest.TestCase):

    def connect(self, **options):
        self.node = self.enterContext(Cluster(1, **options)).nodes[0]
        client = self.enterContext(self.node.connect(60))
        client.call("SET", "bystander", 1)
        return client

    def test_json_with_a_layout_takes_the_memory_of_its_reply(self):
        client = self.connect(engine="memory")
        client.call("JSON.SET", "k", "$", "[" + "0," * 4000 + "0]")
        before = status_bytes(self.node, "VmHWM")
        self.assertRegex(str(client.ask("JSON.GET", "k", "INDENT", " " * 20_000)), "too large")
        self.assertLess(status_bytes(self.node, "VmHWM") - before, 8 * MIB)
        reply = client.call("JSON.GET", "k", "INDENT", " " * 10_000)
        self.assertEqual(reply, b"[" + b",".join([b" " * 10_000 + b"0"] * 4001) + b"]")
        self.assertLess(status_bytes(self.node, "VmHWM") - before, 1.5 * len(reply))

    def test_tracked_keys_take_only_a_share(self):
        client = self.connect(**CACHE)
        client.call("HELLO", 3)
        client.call("CLIENT", "TRACKING", "ON", "REDIRECT",
                    self.enterContext(self.node.connect()).call("CLIENT", "ID"))
        for number in range(500):
            client.call("GET", str(number).ljust(60_000))
        self.assertEqual(client.call("GET", "bystander"), b"1")

    def test_so_do_abandoned_cursors(self):
        client = self.connect(**CACHE | {"maxmemory": "32mb"})
        client.call(*"FT.CREATE i PREFIX 1 doc: SCHEMA n NUMERIC".split())
        client.pipeline([("HSET", f"doc:{n}", "n", n, "body", "b" * 50_000) for n in range(150)])
        cursor = "FT.AGGREGATE i * LOAD * SORTBY 1 @n MAX 40 WITHCURSOR COUNT 1".split()
        replies = [client.ask(*cursor) for _ in range(20)]
        self.assertIn("need more than 7 MiB", str(replies[-1]))
        # The others keep their cursors, and an aggregation that holds little still has room.
        self.assertEqual(len(client.call("FT.CURSOR", "READ", "i", replies[0][1])[0]), 2)
        total = "FT.AGGREGATE i * LOAD * GROUPBY 0 REDUCE COUNT 0 AS n".split()
        self.assertEqual(client.call(*total), [1, [b"n", b"150"]])
        self.assertEqual(client.call("DBSIZE"), 151)

    def test_so_do_watched_keys(self):
        client = self.connect(**CACHE)
        [error] = first_errors(client, lambda n: [("WATCH", str(n).ljust(60_000))], 500)
        self.assertRegex(error, "^WATCH OOM a client's queued commands and watched keys")
        client.call("UNWATCH")
        client.call("WATCH", "k" * 60_000)
        self.assertEqual(client.call("GET", "bystander"), b"1")

    def test_so_do_short_queued_commands(self):
        client = self.connect(**CACHE)
        client.call("MULTI")
        [error] = first_errors(client, lambda _: [("PING",)] * 1000, 200)
        self.assertRegex(error, "^PING OOM a client's queued commands")
        self.assertRegex(str(client.ask("EXEC")), "^EXECABORT")
        self.assertEqual(client.call("GET", "bystander"), b"1")

    def test_many_open_transactions_leave_room_for_keys(self):
        self.connect(**CACHE | {"maxmemory": "128mb"})
        queued = [("MULTI",)] + [("SET", "k", "v" * 100_000)] * 40
        for _ in range(100):
            with contextlib.suppress(ConnectionError):
                self.enterContext(self.node.connect()).pipeline(queued)
        self.node.await_log("past the clients' share of maxmemory")
        self.assertLess(status_bytes(self.node, "VmHWM"), 192 * MIB)

    def test_one_client_may_take_more_than_that_share(self):
        client = self.connect(engine="memory", maxmemory="64mb")
        client.call("SADD", "s", "m" * MIB)
        self.assertEqual(len(client.call("SRANDMEMBER", "s", -100)), 100)

    def test_a_dropped_queue_does_not_count(self):
        clients = [self.connect(**CACHE), self.enterContext(self.node.connect())]
        for client in clients:
            client.pipeline([("MULTI",)] + [("SET", "k", "v" * 100_000)] * 800)
        for client in clients:
            self.assertRegex(str(client.ask("EXEC")), "^EXECABORT")

    def test_one_large_message_reaches_all_subscribers_that_read(self):
        client = self.connect(**CACHE | {"maxmemory": "64mb"})
        subscribers = list(self.crowd(20))
        for subscriber in subscribers:
            subscriber.call("SUBSCRIBE", "channel")
        self.assertEqual(client.call("PUBLISH", "channel", "m" * 7 * MIB), 20)
        for subscriber in subscribers:
            self.assertEqual(len(subscriber.read()[1][2]), 7 * MIB)

    def crowd(self, count):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        if most < count + 200:
            self.skipTest("too few open files here")
        return (self.enterContext(self.node.connect()) for _ in range(count))

    def test_thousands_of_clients_keep_no_buffers(self):
        client = self.connect(**CACHE | {"maxmemory": "32mb"})
        client.call("SET", "page", "v" * 10_000)
        crowd = list(self.crowd(3000))
        for other in crowd:
            other.call("GET", "page")
        self.assertEqual(client.call("EXISTS", "bystander", "page"), 2)

    def test_clients_whose_memory_would_empty_a_cache_are_refused(self):
        client = self.connect(**CACHE | {"maxmemory": "32mb"})
        replies = (other.ask("PING") for other in self.crowd(8000))
        self.assertRegex(str(next(reply for reply in replies if reply != "PONG")),
                         "^ERR max number of clients reached: `maxmemory`")
        self.assertEqual(client.call("GET", "bystander"), b"1")


@unittest.skipIf(IS_SANITIZED, "a sanitizer's allocator takes the place of the node's")
class InAContainer(unittest.TestCase):
    LIMIT = 128 * MIB
    # Files in a mount namespace stand for the cgroup.
    SETUP = ("mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup && echo max > memory.max && "
             'eval "$0" && mount --bind own /proc/$$/cgroup && cd / && exec "$@"')

    def connect(self, file="memory.max", files=None, **options):
        files = files or f"echo 0::/ > own && echo {self.LIMIT} > {file}"
        prefix = ["unshare", "--map-root-user", "--mount", "sh", "-c", self.SETUP, files]
        if subprocess.run([*prefix, "true"], capture_output=True).returncode != 0:
            self.skipTest("no mount namespaces here")
        ring = Cluster(1, **options)
        self.node = ring.nodes[0]
        command = self.node.command()
        self.node.command = lambda: [*prefix, os.path.abspath(command[0]), *command[1:]]
        self.enterContext(ring)
        return self.enterContext(self.node.connect(60))

    def check_node(self):
        self.assertLess(status_bytes(self.node, "RssAnon"), self.LIMIT)
        with self.node.connect() as other:
            self.assertIsNone(other.call("GET", "missing"))

    def test_an_index_that_does_not_fit_is_refused(self):
        client = self.connect()
        for first in range(0, 5000, 100):
            client.pipeline([("HSET", n, "v", "1234" * 1536) for n in range(first, first + 100)])
        found = []
        for name in range(5):
            client.call("FT.CREATE", name, "SCHEMA", "v", "VECTOR", "FLAT", 6, "TYPE", "FLOAT32",
                        "DIM", 1536, "DISTANCE_METRIC", "L2")
            found.append(client.ask("FT.SEARCH", name, "*", "LIMIT", 0, 0))
            self.check_node()
        self.assertEqual(found[0], [5000])
        self.assertRegex(str(found[-1]), "^OOM .* container")

    def test_the_memory_engine_stays_below_memory_high(self):
        client = self.connect("memory.high", engine="memory")
        [error] = first_errors(client, lambda n: [("SET", n, "v" * 100_000)], 2000)
        self.assertRegex(error, "^SET OOM")
        self.assertGreater(client.call("DBSIZE") * 100_000, self.LIMIT / 3)
        self.assertEqual(client.call("CONFIG", "GET", "maxmemory"), [b"maxmemory", b"0"])
        self.check_node()

    def test_a_hidden_parent_has_the_limit_under_cgroup_v1(self):
        client = self.connect(engine="memory", maxmemory="50%", files=(
            "echo 4:memory:/task/container > own && mkdir memory && cd memory && "
            "echo 9223372036854771712 > memory.limit_in_bytes && "
            f"printf 'rss 0\\nhierarchical_memory_limit {self.LIMIT}\\n' > memory.stat && cd .."))
        shown = client.call("INFO", "memory").partition(b"\nmaxmemory:")[2].split()[0]
        self.assertAlmostEqual(int(shown), self.LIMIT / 2, delta=100)

    def test_a_command_and_a_script_take_only_a_share(self):
        client = self.connect()
        self.assertRegex(str(client.ask("SET", "k", "v" * 40 * MIB)), "^OOM .* container")
        self.assertRegex(str(client.ask("EVAL", "return #('x'):rep(2e8)", 0)), "container's limit")
        self.check_node()

    def test_the_largest_clients_are_closed_if_all_take_too_much(self):
        client = self.connect()
        keys = [str(number).ljust(60_000) for number in range(50)]
        for _ in range(10):
            with contextlib.suppress(ConnectionError):
                self.enterContext(self.node.connect()).pipeline([("WATCH", key) for key in keys])
        self.node.await_log("past the clients' share of the container")
        self.assertEqual(client.call("PING"), "PONG")


if __name__ == "__main__":
    unittest.main()
