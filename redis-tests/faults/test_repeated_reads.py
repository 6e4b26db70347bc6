#!/usr/bin/python3
"""When a home dies, no call that only reads fails at the other nodes."""

import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, ReplyError, wait_until

KILLS = 3
GET = "return redis.call('get', KEYS[1])"
DECLARED = "#!lua flags=no-writes\n" + GET
LIBRARY = """#!lua name=reads
redis.register_function{function_name='get', flags={'no-writes'},
                        callback=function(KEYS) %s end}""" % GET


class RepeatedReadsTest(unittest.TestCase):
    def prepare(self, client):
        """Returns pipelines, each with its last reply."""
        client.call("MSET", "a", 1, "b", 2)
        client.call("SADD", "s", "x")
        client.call("XADD", "stream", "1-1", "f", "v")
        client.call("FUNCTION", "LOAD", LIBRARY)
        sha = client.call("SCRIPT", "LOAD", DECLARED)
        return [
            ([("MGET", "a", "b")], [b"1", b"2"]),
            ([("SINTER", "s", "s")], [b"x"]),
            ([("SORT", "s", "ALPHA")], [b"x"]),
            ([("GETEX", "a")], b"1"),
            ([("BITFIELD", "a", "GET", "u8", 0)], [ord("1")]),
            ([("GEORADIUS", "nowhere", 1, 1, 10, "km")], []),
            ([("MULTI",), ("SCARD", "s"), ("GET", "a"), ("EXEC",)], [1, b"1"]),
            ([("EVAL_RO", GET, 1, "a")], b"1"),
            ([("EVAL", DECLARED, 1, "a")], b"1"),
            ([("EVALSHA", sha, 1, "a")], b"1"),
            ([("FCALL", "get", 1, "a")], b"1"),
            ([("XREAD", "BLOCK", 0, "STREAMS", "stream", 0)],
             [[b"stream", [[b"1-1", [b"f", b"v"]]]]]),
        ]

    def test_reads_beside_writes_never_fail(self):
        done = threading.Event()
        counts = {}

        def read(number, node, commands, expected):
            with node.connect() as client:
                while not done.is_set():
                    self.assertEqual(client.pipeline(commands)[-1], expected, commands)
                    counts[number] += 1

        def write_and_read(number, node):
            """A repeated read never shows the write that its client has sent behind it."""
            with node.connect() as client:
                while not done.is_set():
                    key = "n%d" % counts[number]
                    seen, _ = client.pipeline([("MGET", key, "a"), ("INCR", key)])
                    self.assertNotIsInstance(seen, ReplyError)
                    self.assertEqual(seen, [None, b"1"])
                    counts[number] += 1

        def await_progress():
            before = dict(counts)
            wait_until(lambda: all(counts[number] > before[number] + 20 or task.done()
                                   for number, task in enumerate(tasks)), "all clients go on")

        with Cluster(3, redis_mode="standalone") as ring, ThreadPoolExecutor(32) as pool:
            home, *others = ring.in_order_of("a", 0)
            with others[0].connect() as client:
                reads = self.prepare(client)
            counts.update(dict.fromkeys(range(len(reads) + 1), 0))
            tasks = [pool.submit(read, number, others[number % 2], *pair)
                     for number, pair in enumerate(reads)]
            tasks.append(pool.submit(write_and_read, len(reads), others[1]))
            try:
                for _ in range(KILLS):
                    await_progress()
                    home.kill()
                    await_progress()
                    home.start()
                    wait_until(lambda: all(node.ready(3) for node in ring.nodes), "a whole ring")
            finally:
                done.set()
            for task in tasks:
                task.result()


if __name__ == "__main__":
    unittest.main()
