"""A reader that sees a connection's later write also sees its earlier ones: within a slot, and
within an EXEC."""

import itertools
import time
import unittest

from cluster import Cluster, encoded, wait_until

# Each of these leaves its key in existence.
WRITES = [("SET", 1), ("HSET", "f", 1), ("SET", 1, "NX"), ("MSET", 1), ("RPUSH", 1), ("INCR",)]
LARGE = "v" * (5 << 20)


class WriteOrder(unittest.TestCase):

    def setUp(self):
        self.ring = self.enterContext(Cluster(3, busy_reply_threshold=600_000))

    def connect(self, node, db=0):
        client = self.enterContext(node.connect())
        client.call("SELECT", db)
        return client

    def check_pairs(self, db, tag):
        home, second, _ = self.ring.in_order_of(tag, db)
        reader = self.connect(home, db)
        writers = [self.connect(node, db) for node in (home, second)]
        cases = list(itertools.product(writers, WRITES, WRITES)) * 5
        cases += itertools.product(writers, [("SET", LARGE), ("RPUSH", LARGE)], WRITES[:2])
        for number, (writer, first, later) in enumerate(cases):
            data, flag = f"{tag}data:{number}", f"{tag}flag:{number}"
            writer.send_bytes(encoded(first[0], data, *first[1:])
                              + encoded(later[0], flag, *later[1:]))
            wait = time.monotonic() + 60
            while not reader.call("EXISTS", flag):
                self.assertLess(time.monotonic(), wait)
            self.assertEqual(reader.call("EXISTS", data), 1, (first[0], later[0]))
            writer.read()
            writer.read()

    def test_in_a_database_that_stays_together(self):
        self.check_pairs(1, "")

    def test_under_a_hash_tag(self):
        self.check_pairs(0, "{tag}")

    def test_a_small_push_does_not_overtake_a_large_one(self):
        client = self.connect(self.ring.in_order_of("list")[1])
        self.assertEqual(client.pipeline([("RPUSH", "list", LARGE), ("RPUSH", "list", 1)]), [1, 2])

    def test_a_write_outside_the_run_follows_one_whose_wave_has_not_left(self):
        """The two reads need a wave each, and the increment leaves with the second."""
        reads = [("MULTI",), ("GET", "other"), ("EXEC",), ("GET", "other")]
        increments = [("INCR", "key"), ("EVAL", "return redis.call('INCR', KEYS[1])", 1, "key")]
        for node, increment in itertools.product(self.ring.nodes, increments * 3):
            client = self.connect(node)
            client.call("DEL", "key")
            replies = client.pipeline([*reads, increment, ("SET", "key", "v" * 70_000)])
            self.assertEqual(replies[len(reads):], [1, "OK"])

    def test_an_exec_over_slots_waits_for_a_slot_that_is_held(self):
        holder, producer, worker = map(self.connect, self.ring.nodes)
        for number in range(3):
            job = f"job:{number}"
            holder.send("EVAL", "for i = 1, 5e7 do end", 1, job)
            time.sleep(0.03)
            producer.send_bytes(encoded("MULTI") + encoded("HSET", job, "f", 1)
                                + encoded("LPUSH", "queue", job) + encoded("EXEC"))
            self.assertEqual(worker.call("HGET", worker.call("BRPOP", "queue", 0)[1], "f"), b"1")
            holder.read()
            self.assertEqual([producer.read()[1] for _ in range(4)][-1], [1, 1])

    def test_an_exec_without_isolation_breaks_off_at_a_write_that_the_ring_refuses(self):
        for node in self.ring.nodes:
            self.connect(node).call("CONFIG", "SET", "busy-reply-threshold", 10)
        holder, producer, _ = map(self.connect, self.ring.nodes)
        holder.send("EVAL", "while true do end", 1, "job")
        wait_until(lambda: str(producer.ask("HDEL", "job", "f")).startswith("BUSY"))
        queued = [("INCR", "before"), ("HSET", "job", "f", 1), ("LPUSH", "queue", "job"),
                  ("PUBLISH", "news", "job"), ("LLEN", "queue"), ("SELECT", 0), ("EXEC",)]
        self.assertRegex(str(producer.pipeline([("MULTI",), *queued])[-1]), "^EXECABORT .* BUSY")
        # No leader can run MIGRATE.
        _, before, job, push, publish, read, select = producer.pipeline([
            ("MULTI",), ("MIGRATE", "127.0.0.1", self.ring.nodes[0].port, "absent", 0, 100),
            *queued])[-1]
        producer.call("SCRIPT", "KILL")
        self.assertEqual([str(error).split()[0] for error in (job, push, publish)],
                         ["BUSY", "EXECABORT", "EXECABORT"])
        self.assertEqual([before, read, select], [1, 0, "OK"])
        # As in Redis, a command's own error stops nothing.
        wrong, push = producer.pipeline([("MULTI",), ("HSET", "before", "f", 1),
                                         ("LPUSH", "queue", "job"), ("EXEC",)])[-1]
        self.assertEqual((str(wrong).split()[0], push), ("WRONGTYPE", 1))

    def test_pipelined_sets_need_only_w_nodes(self):
        home, *others = self.ring.in_order_of("any", 1)
        client = self.connect(home, 1)
        client.call("DYN.QUORUM", "W", 1)
        for node in others:
            node.stop()
        self.assertEqual(client.pipeline([("SET", key, 1) for key in range(20)]), ["OK"] * 20)


if __name__ == "__main__":
    unittest.main()
