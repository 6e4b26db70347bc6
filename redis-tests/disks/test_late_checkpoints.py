"""Only writers wait for a late checkpoint. A stop or a lower `maxmemory` loses no write."""

import os
import pathlib
import random
import select
import sys
import unittest

import power_loss
from cluster import Cluster, encoded, pairs, wait_until
from strict.rings import PLAIN, STRICT, StrictTest, ask, by_role, insist, rows
from test_power_loss import SHIM, SKIPPED

MAXMEMORY = 8 << 20  # a buffer gets a sixth
VALUE_BYTES = 1000
TOO_MANY = MAXMEMORY // VALUE_BYTES
BATCH = 100
READ = "return redis.call('GET', KEYS[1])"


def value_of(number):
    return (b"%10d" % number) * (VALUE_BYTES // 10)


def set_of(number):
    return "SET", f"key{number}", value_of(number)


def figure(node, name):
    lines = ask(node, "INFO", "everything").decode().split()
    return int(dict(line.split(":", 1) for line in lines if ":" in line)[name])


def stays_silent(node, *clients):
    """Whether the clients get no reply during many turns of the node's loop."""
    with node.connect() as witness:
        for _ in range(20):
            witness.call("PING")
            if any(client.buffer for client in clients):
                return False
            if select.select([client.socket for client in clients], [], [], 0.01)[0]:
                return False
    return True


class Stall:
    """Until `end`, the node's checkpoints hang in the sync of the tree. Its log still syncs."""

    def __init__(self, test, node):
        self.fault = pathlib.Path(node.directory + ".journal.fail")
        self.fault.write_text("tree")
        test.addCleanup(self.end)

    def has_begun(self):
        return self.fault.with_suffix(".stalled").exists()

    def end(self):
        self.fault.unlink(missing_ok=True)


class CheckpointTest(StrictTest):

    def with_shim(self, count, **options):
        ring = Cluster(count, maxmemory=MAXMEMORY, **options)
        for node in ring.nodes:
            power_loss.forget(node.directory + ".journal")
            node.environment = {"LD_PRELOAD": SHIM, "POWER_LOSS_DIR": node.directory,
                                "POWER_LOSS_JOURNAL": node.directory + ".journal"}
        self.enterContext(ring)
        for node in ring.nodes:
            self.addCleanup(node.kill)  # faster than a clean stop
        return ring

    def write(self, client, numbers, may_fail=False):
        for at in range(0, len(numbers), BATCH):
            commands = [set_of(number) for number in numbers[at:at + BATCH]]
            for command, reply in zip(commands, client.pipeline(commands)):
                if may_fail and str(reply).startswith("NOQUORUM"):
                    wait_until(lambda: client.ask(*command) == "OK", "the write succeeds")
                else:
                    self.assertEqual(reply, "OK")

    def write_until_held(self, node, stall):
        """Returns a client whose SET waits, and the number of acknowledged SETs before it."""
        client = self.connect(node)
        for number in range(TOO_MANY):
            client.send(*set_of(number))
            while not select.select([client.socket], [], [], 0.05)[0]:
                if stall.has_begun() and stays_silent(node, client):
                    return client, number
            self.assertEqual(client.read()[1], "OK")
        self.fail("the node has taken more than `maxmemory` without a checkpoint")

    def assert_has(self, node, count):
        client = self.connect(node)
        for first in range(0, count, BATCH):
            numbers = range(first, min(count, first + BATCH))
            values = client.pipeline([("GET", f"key{number}") for number in numbers])
            self.assertEqual([n for n, value in zip(numbers, values) if value != value_of(n)], [])

    def crash_and_start(self, node):
        node.kill()
        node.start()
        wait_until(node.serves)


class OneStalledNode(CheckpointTest):
    options = PLAIN

    def setUp(self):
        self.node = self.with_shim(1, **self.options).nodes[0]
        insist(self.node, "SET", "old", "1")
        self.stall = Stall(self, self.node)
        self.writer, self.count = self.write_until_held(self.node, self.stall)

    def sent(self, *commands):
        client = self.connect(self.node)
        client.send_bytes(b"".join(encoded(*command) for command in commands))
        return client

    def assert_replies(self, client, *replies):
        self.assertEqual(tuple(client.read()[1] for _ in replies), replies)

    def test_readers_are_served_and_writers_go_on_afterwards(self):
        script = self.sent(("EVAL", "return redis.call('INCR', KEYS[1])", 1, "by script"))
        transaction = self.sent(("MULTI",), ("INCR", "by exec"), ("EXEC",))
        self.assert_replies(transaction, "OK", "QUEUED")
        mixed = self.sent(("GET", "old"), ("GET", "old"), ("INCR", "old"), ("GET", "old"),
                          ("SET", "old", "3"), ("PING",))
        self.assert_replies(mixed, b"1", b"1")
        reader = self.sent(("PING",), ("EVAL_RO", READ, 1, "old"),
                           ("EVAL", "#!lua flags=no-writes\n" + READ, 1, "old"),
                           ("MULTI",), ("GET", "old"), ("EXEC",),
                           ("EXISTS", "by script", "by exec"))
        self.assert_replies(reader, "PONG", b"1", b"1", "OK", "QUEUED", [b"1"], 0)
        self.assert_has(self.node, self.count)
        self.assertTrue(stays_silent(self.node, self.writer, script, transaction, mixed))
        self.assertGreater(figure(self.node, "cartwheel_checkpoint_waits"), 0)

        self.stall.end()
        self.assert_replies(self.writer, "OK")
        self.assert_replies(script, 1)
        self.assert_replies(transaction, [1])
        self.assert_replies(mixed, 2, b"2", "OK", "PONG")
        self.assert_has(self.node, self.count + 1)

    def test_a_flood_stays_in_its_socket(self):
        before = figure(self.node, "used_memory")
        flood = memoryview(encoded(*set_of(0)) * (8 * TOO_MANY))
        while flood and select.select([], [self.writer.socket], [], 0.3)[1]:
            flood = flood[self.writer.socket.send(flood):]
        self.assertLess(figure(self.node, "used_memory") - before, MAXMEMORY)
        self.assertLess(figure(self.node, "used_memory_dataset"), MAXMEMORY)

    def test_writers_that_have_left_free_their_places(self):
        insist(self.node, "CONFIG", "SET", "maxclients", 20)
        for number in range(100):
            writes = encoded("INCR", "left") * (1000 if number % 2 else 1)
            with self.node.connect() as client:
                client.send_bytes(encoded("PING") + writes)
                self.assert_replies(client, "PONG")
        self.assertEqual(ask(self.node, "GET", "old"), b"1")
        self.stall.end()
        wait_until(lambda: ask(self.node, "GET", "left") == b"50050")

    def test_past_a_bound_of_those_new_writers_are_refused(self):
        insist(self.node, "CONFIG", "SET", "maxclients", 20)
        for waiting in range(10_000):
            with self.node.connect() as client:
                client.send_bytes(encoded("PING") + encoded("INCR", "left"))
                self.assert_replies(client, "PONG")
                # Both replies would leave in one turn.
                if client.buffer:
                    self.assertIn("BUSY a checkpoint is late", str(client.read()[1]))
                    break
        self.assertEqual(ask(self.node, "GET", "old"), b"1")
        self.stall.end()
        wait_until(lambda: ask(self.node, "GET", "left") == b"%d" % waiting)

    def test_a_kill_during_the_stop_loses_nothing(self):
        self.node.process.terminate()
        self.assert_replies(self.writer, "OK")  # a stop answers the commands that it has read
        self.assertTrue(self.writer.closed_by_server())
        self.assertIsNone(self.node.wait_end(0.5))
        self.stall.end()
        self.crash_and_start(self.node)
        self.assert_has(self.node, self.count + 1)

    def test_a_power_loss_keeps_the_synced_writes(self):
        journal = self.node.directory + ".journal"

        def is_log_synced():
            disk = power_loss.Disk(journal)
            return all(number <= disk.synced.get(entry.file, 0)
                       for number, entry in enumerate(disk.entries, 1)
                       if entry.kind == "W" and value_of(self.count - 1) in entry.new)
        wait_until(is_log_synced, "the log is synced during the stall")
        self.node.kill()
        power_loss.lose(journal, random.Random(1))
        self.stall.end()
        self.crash_and_start(self.node)
        self.assert_has(self.node, self.count)


class OneStalledStrictNode(OneStalledNode):
    options = STRICT


class StalledInARing(CheckpointTest):

    def write_past(self, stalled, other, third, may_fail=False):
        for healthy in other, third:  # their own checkpoints must not be late
            insist(healthy, "CONFIG", "SET", "maxmemory", 0)
        stall = Stall(self, stalled)
        self.write(self.connect(other), range(TOO_MANY), may_fail)
        wait_until(stall.has_begun)
        wait_until(lambda: figure(stalled, "cartwheel_checkpoint_waits") > 0)
        self.assertLess(figure(stalled, "used_memory_dataset"), MAXMEMORY)
        self.assert_has(other, TOO_MANY)
        stall.end()

        client = self.connect(stalled)

        def are_equal(numbers):
            replies = client.pipeline([("DYN.EXPLAIN", f"key{number}") for number in numbers])
            return all([pairs(copy).get("same") for copy in pairs(reply)["replicas"]] == [1, 1, 1]
                       for reply in replies)
        wait_until(lambda: are_equal(range(TOO_MANY - 1, 0, -41)), "the replicas are equal")

    def test_the_others_take_writes(self):
        home, second, third = self.with_shim(3, **PLAIN).in_order_of("any key")
        self.write_past(second, third, home)

    def test_another_node_becomes_the_home(self):
        # As with any home that falls silent, the writes on their way to it may fail.
        self.write_past(*self.with_shim(3, **PLAIN).in_order_of("any key"), may_fail=True)

    def test_a_strict_database_goes_on_without_a_follower(self):
        home, follower, third = by_role(self.with_shim(3, **STRICT))
        self.write_past(follower, home, third)
        wait_until(lambda: rows(home)[0]["behind"] == [])

    def test_a_strict_database_goes_on_without_its_home(self):
        home, follower, third = by_role(self.with_shim(3, **STRICT))
        self.write_past(home, follower, third)


class LessMemory(CheckpointTest):

    def test_a_start_replays_a_log_that_exceeds_maxmemory(self):
        node = self.enterContext(Cluster(1, **PLAIN)).nodes[0]
        client = self.connect(node)
        hashes = {f"hash{n}": {b"field%d" % i: b"%40d" % n for i in range(20)} for n in range(200)}
        client.pipeline([("HSET", key, *sum(fields.items(), ())) for key, fields in hashes.items()])
        for turn in range(16):
            self.write(client, range(1000 * turn, 1000 * (turn + 1)))
            for key, fields in hashes.items():
                fields[b"count"] = b"%d" % (turn + 1)
                fields[b"new%d" % turn] = fields.pop(b"field%d" % turn)
                changes = [("HINCRBY", key, "count", 1), ("HDEL", key, b"field%d" % turn),
                           ("HSET", key, b"new%d" % turn, fields[b"new%d" % turn])]
                self.assertEqual(client.pipeline(changes), [turn + 1, 1, 1])
        node.options["maxmemory"] = MAXMEMORY
        for _ in range(2):
            self.crash_and_start(node)
            self.assertLess(figure(node, "used_memory_dataset"), MAXMEMORY)
            self.assert_has(node, 16_000)
            stored = self.connect(node).pipeline([("HGETALL", key) for key in hashes])
            for flat, fields in zip(stored, hashes.values()):
                self.assertEqual(pairs(flat), pairs(fields))

    def test_maxmemory_falls_under_writes(self):
        node = self.enterContext(Cluster(1, **PLAIN)).nodes[0]
        client, operator = self.connect(node), self.connect(node)
        self.write(client, range(2 * TOO_MANY))
        operator.send("CONFIG", "SET", "maxmemory", MAXMEMORY)
        self.write(client, range(2 * TOO_MANY, 3 * TOO_MANY))
        self.assertEqual(operator.read()[1], "OK")
        wait_until(lambda: figure(node, "used_memory_dataset") < MAXMEMORY, "the buffers shrink")
        self.crash_and_start(node)
        self.assert_has(node, 3 * TOO_MANY)


if __name__ == "__main__":
    if not os.path.exists(SHIM):
        sys.exit(SKIPPED)
    unittest.main()
