"""Clients use keys that are only on the disk. Threads must read them, so the tests count the bytes
that the kernel reads for the loop's thread."""

import os
import pathlib
import unittest

import cluster
from page_cache import bytes_read, drop_from_page_cache

# A record has pages of its own, so that the read of one key warms no other.
PADDING = os.urandom(9000)
EACH = 60
LATE = "return redis.call('HGET', ARGV[1], 'n')"
MANY_LATE = ("local sum = 0 for i = 0, ARGV[1] - 1 do "
             "sum = sum + redis.call('HGET', '{many}' .. i, 'n') end return sum")
STRINGS = ("get", "pipelined", "mget", "set", "del", "append")
HASHES = ("hget", "hincrby", "exec", "{late}", "{many}")


def names(kind):
    return [f"{kind}{i}" for i in range(EACH)]


def fill(client):
    for kind in STRINGS:
        assert client.pipeline([("SET", key, PADDING) for key in names(kind)]) == ["OK"] * EACH
    for kind in HASHES:
        writes = [("HSET", key, "n", 1, "padding", PADDING) for key in names(kind)]
        assert client.pipeline(writes) == [2] * EACH


@unittest.skipUnless(pathlib.Path("/proc/self/io").exists(), "the kernel counts no reads")
class ColdReadsTest(unittest.TestCase):

    def use_keys(self, client):
        """Yields the name of each kind of work when it is done."""
        def each(kind, command, expected):
            for key in names(kind):
                self.assertEqual(client.call(command[0], key, *command[1:]), expected)
            return kind
        yield each("get", ["GET"], PADDING)
        yield each("set", ["SET", "new"], "OK")
        yield each("del", ["DEL"], 1)
        yield each("append", ["APPEND", "!"], len(PADDING) + 1)
        yield each("hget", ["HGET", "n"], b"1")
        yield each("hincrby", ["HINCRBY", "n", 1], 2)
        replies = client.pipeline([("GET", key) for key in names("pipelined")])
        self.assertEqual(replies, [PADDING] * EACH)
        yield "pipelined"
        self.assertEqual(client.call("MGET", *names("mget")), [PADDING] * EACH)
        yield "mget"
        for key in names("exec"):
            replies = client.pipeline([("MULTI",), ("HINCRBY", key, "n", 1), ("EXEC",)])
            self.assertEqual(replies[-1], [2])
        yield "exec"
        for key in names("{late}"):
            self.assertEqual(client.call("EVAL", LATE, 1, "{late}", key), b"1")
        yield "a late key"
        self.assertEqual(client.call("EVAL", MANY_LATE, 1, "{many}", EACH), EACH)
        yield "many late keys"

    def restart_cold(self, ring):
        with ring.nodes[0].connect() as client:
            fill(client)
        for node in ring.nodes:
            cluster.wait_until(lambda: node.status("operations-in-flight") == 0, "all is stored")
        for node in ring.nodes:
            node.stop()
            drop_from_page_cache(node.directory)
        for node in ring.nodes:
            node.start()
        for node in ring.nodes:
            cluster.wait_until(node.serves, "the node serves")

    def check_loops(self, ring, work):
        def on_loops():
            return sum(bytes_read(node, only_loop=True) for node in ring.nodes)
        before = on_loops()
        for kind in work:
            # The program's own pages may come from the disk, too.
            self.assertLess(on_loops() - before, EACH * len(PADDING) / 4, kind)
            before = on_loops()
        if sum(bytes_read(node) for node in ring.nodes) < 1 << 20:
            self.skipTest("the files stay in memory here")
        for node in ring.nodes:
            self.assertGreater(node.status("cold-waits"), 0)

    def test_commands_on_one_node_and_on_a_ring(self):
        for nodes in (1, 3):
            with self.subTest(nodes=nodes), cluster.Cluster(nodes) as ring:
                self.restart_cold(ring)
                with ring.nodes[0].connect() as client:
                    self.check_loops(ring, self.use_keys(client))

    def test_keys_lists_every_key(self):
        def list_keys(client):
            self.assertEqual(len(set(client.call("KEYS", "*"))), EACH * len(STRINGS + HASHES))
            yield "KEYS"
        with cluster.Cluster(1) as ring:
            self.restart_cold(ring)
            with ring.nodes[0].connect() as client:
                self.check_loops(ring, list_keys(client))

    def test_the_commands_of_a_client_that_has_left_still_run(self):
        with cluster.Cluster(1) as ring:
            self.restart_cold(ring)
            with ring.nodes[0].connect() as client:
                client.send_bytes(b"".join(cluster.encoded("HINCRBY", key, "n", 1)
                                           for key in names("hincrby")))
            with ring.nodes[0].connect() as client:
                last = names("hincrby")[-1]
                cluster.wait_until(lambda: client.call("HGET", last, "n") == b"2", "all have run")


if __name__ == "__main__":
    unittest.main()
