"""Calls that hold the loop beyond the timeouts, and the memory of tails."""

import time
import unittest

from cluster import BULK_SLOWDOWN, wait_until
from strict.rings import StrictTest, by_role, count_homes, insist


class LongWork(StrictTest):

    def test_long_calls_end_without_an_election(self):
        ring = self.start(strict="0-3")
        wait_until(lambda: count_homes(ring.nodes[0]) == [2, 1, 1], "the homes have spread")
        nodes = by_role(ring)
        client = self.connect(nodes[1])
        for part in range(200):
            client.call("MSET", *(f"{part}:{word // 2}" for word in range(2000)))
            client.call("RPUSH", "list", *range(1000))
        ring.set_replica_timeout(500 * BULK_SLOWDOWN)
        before = [node.status("strict-elections") for node in nodes]
        self.assertEqual(client.call("RENAME", "list", "other"), "OK")
        replies = client.pipeline([("MULTI",), ("FLUSHDB",), ("SET", "key", 1), ("EXEC",)])
        self.assertEqual(replies[-1], ["OK", "OK"])
        self.assertEqual(client.call("DBSIZE"), 1)
        self.assertEqual([node.status("strict-elections") for node in nodes], before)

    def test_a_lower_timeout_deposes_no_idle_home(self):
        ring = self.start(strict="0")
        nodes = by_role(ring)
        ring.set_replica_timeout(60_000)
        before = [node.status("strict-elections") for node in nodes]
        time.sleep(3.5)  # without a heartbeat
        ring.set_replica_timeout(3000)
        self.assertEqual(self.connect(nodes[0]).call("INCR", "key"), 1)
        self.assertEqual([node.status("strict-elections") for node in nodes], before)

    def test_a_script_writes_many_keys_of_a_database_that_is_not_strict(self):
        ring = self.start(strict="0")
        ring.set_replica_timeout(500)
        for db, node in enumerate(ring.nodes, 1):
            client = self.connect(node, db)
            client.call("EVAL", "for i = 1, 40000 do redis.call('SET', 'key' .. i, i) end", 0)
            self.assertEqual(client.call("DBSIZE"), 40000)

    def test_empty_queues_leave_room_while_a_node_is_down(self):
        node, _, down = by_role(self.start(engine="memory", maxmemory="64mb"))
        down.kill()
        insist(node, "SET", "key", 1)
        job = b"j" * 100_000
        for db in range(16):
            client = self.connect(node, db)
            for _ in range(60):
                self.assertEqual(client.ask("RPUSH", "queue", job), 1)
                self.assertEqual(client.ask("LTRIM", "queue", 1, 0), "OK")


if __name__ == "__main__":
    unittest.main()
