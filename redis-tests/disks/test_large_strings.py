"""Large strings change in place. The tests count bytes, and no time."""

import pathlib
import random
import unittest

import cluster
from page_cache import bytes_read, drop_from_page_cache

MB = 1 << 20


def bytes_written(node):
    """To files and to sockets."""
    lines = pathlib.Path(f"/proc/{node.process.pid}/io").read_text().splitlines()
    return int(dict(line.split(": ") for line in lines)["wchar"])


def start_again(node):
    drop_from_page_cache(node.directory)
    node.start()
    cluster.wait_until(node.serves, "the node serves")


def random_command(chance):
    key = chance.choice(["{s}a", "{s}b"])
    at = chance.choice([chance.randrange(3000), chance.randrange(400_000)])
    text = chance.randbytes(chance.choice([1, 9, 2500]))
    field = chance.choice(["u8", "i13", "i64"])
    if chance.random() < 0.02:
        return chance.choice([
            ("SET", key, chance.randbytes(chance.choice([10, 20_000, 300_000]))), ("DEL", key),
            ("GETDEL", key), ("COPY", "{s}a", "{s}b", "REPLACE"), ("BITOP", "NOT", "{s}a", "{s}b"),
            ("HSET", key, "f", "v"), ("PEXPIREAT", key, 1)])
    return chance.choice([
        ("SETBIT", key, at * 8 + chance.randrange(8), chance.randrange(2)), ("APPEND", key, text),
        ("SETRANGE", key, at, text), ("GETBIT", key, at * 8 + 3), ("STRLEN", key),
        ("BITFIELD", key, "SET", field, at * 8 + 5, 77, "INCRBY", "u4", at * 8 + 9, 3,
         "GET", field, at * 8),
        ("BITFIELD_RO", key, "GET", field, at * 8 + 1), ("GETRANGE", key, at, at + 1500),
        ("GETRANGE", key, -at, -1), ("BITCOUNT", key, at, -3, "BIT"), ("BITPOS", key, 1, at),
        ("EXPIREAT", key, 4_000_000_000 + at), ("PERSIST", key), ("EXPIRETIME", key), ("GET", key),
        ("MGET", key, "other"), ("TYPE", key), ("KEYS", key), ("INCR", key),
        ("EVAL", "redis.call('append', KEYS[1], 'x') return #redis.call('get', KEYS[1])", 1, key)])


def shown(reply):
    return str(reply).split()[0] if isinstance(reply, cluster.ReplyError) else reply


class LargeStringsTest(unittest.TestCase):
    def test_random_commands_answer_as_redis_does(self):
        for nodes, engine in ((1, "lmdb"), (3, "memory"), (5, "lmdb")):
            chance = random.Random(nodes)
            with self.subTest(nodes=nodes), cluster.Cluster(nodes, engine=engine) as ring, \
                    cluster.RedisServer() as redis, redis.connect() as expected:
                for node in ring.nodes:
                    with node.connect() as client:
                        for _ in range(400 // nodes):
                            commands = [random_command(chance)
                                        for _ in range(chance.choice([1, 8]))]
                            for command in commands:
                                client.send(*command)
                            for command in commands:
                                self.assertTrue(shown(client.read()[1]) ==
                                                shown(expected.ask(*command)),
                                                str(command)[:100])

    def test_a_change_costs_what_it_changes_and_survives_a_kill(self):
        value = bytearray(random.Random(1).randbytes(12 * MB))
        with cluster.Cluster(3, replica_timeout=cluster.BULK_TIMEOUT) as ring:
            with ring.nodes[0].connect() as client:
                client.call("SET", "k", bytes(value))
                client.call("EXPIRE", "k", 5000)
                cluster.wait_until(lambda: sum(node.status("pulls") for node in ring.nodes) >= 2)
                cluster.wait_until(lambda: all(bytes_written(node) > 24 * MB
                                               for node in ring.nodes))
                before = sum(map(bytes_written, ring.nodes))
                for i in range(100):
                    value[i * 100_003] = 255
                    client.call("SETRANGE", "k", i * 100_003, b"\xfe")
                    client.call("SETBIT", "k", i * 100_003 * 8 + 7, 1)
                    client.call("APPEND", "k", "more")
                    client.call("EXPIRE", "k", 9000)
                # A checkpoint may write the value once more on each node. 400 copies are 14 GB.
                self.assertLess(sum(map(bytes_written, ring.nodes)) - before, 100 * MB)
            for node in ring.nodes:
                node.kill()
            for node in ring.nodes:
                node.start()
            ring.wait_ready()
            with ring.nodes[1].connect() as client:
                self.assertTrue(client.call("DYN.GET", "k")[1] == [value + b"more" * 100])
                self.assertGreater(client.call("TTL", "k"), 5000)

    def test_a_short_read_leaves_the_rest_on_the_disk(self):
        value = random.Random(2).randbytes(40 * MB)
        with cluster.Cluster(1) as ring:
            node = ring.nodes[0]
            with node.connect() as client:
                for key in ("plain", "chunked"):
                    client.call("SET", key, value)
                client.call("SETRANGE", "chunked", 0, value[:1])
                client.call("STRLEN", "chunked")
            node.stop()
            start_again(node)
            with node.connect() as client:
                before = bytes_read(node)
                for key in ("plain", "chunked"):
                    self.assertEqual(client.call("STRLEN", key), len(value))
                    self.assertEqual(client.call("GETRANGE", key, -5, -1), value[-5:])
                    self.assertEqual(client.call("GETBIT", key, 8 * 9 * MB), value[9 * MB] >> 7)
                self.assertEqual(client.call("EXPIRE", "chunked", 100), 1)
                self.assertLess(bytes_read(node) - before, len(value))  # the scrub reads, too
                self.assertTrue(client.call("GET", "chunked") == value)

    def test_pipelined_mgets_over_several_slots_keep_the_order_of_large_and_small_values(self):
        chance = random.Random(1)
        sizes = {"small": 9, "medium": 70_000, "large": 2 * MB, "chunked": 200_000}
        values = {key: chance.randbytes(size) for key, size in sizes.items()}
        with cluster.Cluster(2) as ring, ring.nodes[0].connect() as client:
            for key, value in values.items():
                client.call("SET", key, value)
            client.call("SETRANGE", "chunked", 0, values["chunked"][:1])
            client.call("HSET", "hash", "f", "v")
            asked = [chance.sample([*values, "hash", "missing"], 4) for _ in range(12)]
            for small_reads in (0, 200):  # an MGET joins a run only after small replies
                for _ in range(small_reads):
                    client.call("GET", "small")
                client.send_bytes(b"".join(cluster.encoded("MGET", *keys) for keys in asked))
                for keys in asked:
                    self.assertTrue(client.read()[1] == [values.get(key) for key in keys], keys)


if __name__ == "__main__":
    unittest.main()
