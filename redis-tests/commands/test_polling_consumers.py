"""A consumer that finds nothing is listed with a small `idle`, and seldom writes."""

import re
import unittest

from cluster import Cluster, pairs, wait_until

READ = ("XREADGROUP", "GROUP", "g", "c")
POLLS = [(*READ, "STREAMS", "s", ">"), (*READ, "BLOCK", 1, "STREAMS", "s", ">"),
         ("XAUTOCLAIM", "s", "g", "c", 0, 0), ("XCLAIM", "s", "g", "c", 0, 1)]


def info_of(client, name):
    return int(re.search(rb"\n%s:(\d+)" % name, client.call("INFO"))[1])


class PollingConsumers(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(3, notify_keyspace_events="Et"))

    def setUp(self):
        self.client = self.connect()
        self.client.call("FLUSHALL")
        self.client.call("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")

    def connect(self):
        return self.enterContext(self.ring.nodes[0].connect())

    def consumer(self):
        (group,) = pairs(self.client.call("XINFO", "STREAM", "s", "FULL"))["groups"]
        (consumer,) = pairs(group)["consumers"]
        return pairs(consumer)

    def now_ms(self):
        seconds, microseconds = map(int, self.client.call("TIME"))
        return seconds * 1000 + microseconds // 1000

    def await_blocked(self, count):
        wait_until(lambda: info_of(self.client, b"blocked_clients") == count, "blocked clients")

    def test_each_kind_of_poll_keeps_the_consumer_seen_within_a_second(self):
        for poll in POLLS:
            with self.subTest(poll):
                until_ms = self.now_ms() + 1100
                while (began_ms := self.now_ms()) < until_ms:
                    self.client.call(*poll)
                    self.assertGreater(self.consumer()["seen-time"], began_ms - 1000)
                self.assertEqual(self.consumer()["active-time"], -1)

    def test_polls_write_once_a_second(self):
        began_ms = self.now_ms()
        before = info_of(self.client, b"rdb_changes_since_last_save")
        for poll in POLLS * 50:
            self.client.call(*poll)
        writes = info_of(self.client, b"rdb_changes_since_last_save") - before
        self.assertIn(writes, range(1, 2 + (self.now_ms() - began_ms) // 1000))

    def test_a_new_consumer_is_announced_and_listed_and_then_waits(self):
        listener, reader = self.connect(), self.connect()
        listener.call("SUBSCRIBE", "__keyevent@0__:xgroup-createconsumer")
        reader.send(*READ, "BLOCK", 0, "STREAMS", "s", ">")
        self.assertEqual(listener.read()[1][2], b"s")
        self.await_blocked(1)
        self.assertEqual(self.consumer()["name"], b"c")
        self.client.call("XADD", "s", 1, "f", "v")
        self.assertEqual(reader.read()[1], [[b"s", [[b"1-0", [b"f", b"v"]]]]])

    def test_a_new_consumer_waits_for_its_whole_timeout(self):
        for protocol in (2, 3):
            self.client.call("HELLO", protocol)
            began_ms = self.now_ms()
            self.assertIsNone(self.client.call("XREADGROUP", "GROUP", "g", protocol, "BLOCK", 300,
                                               "STREAMS", "s", ">"))
            self.assertGreaterEqual(self.now_ms() - began_ms, 299)

    def test_a_consumer_named_like_the_option_does_not_wait(self):
        self.assertIsNone(self.client.call(*READ[:3], "BLOCK", "STREAMS", "s", ">"))

    def test_a_new_consumer_that_disconnects_takes_no_entry(self):
        reader = self.connect()
        reader.send(*READ, "BLOCK", 0, "STREAMS", "s", ">")
        self.await_blocked(1)
        reader.close()
        self.await_blocked(0)
        self.client.call("XADD", "s", 1, "f", "v")
        self.assertIsNotNone(self.client.call("XREADGROUP", "GROUP", "g", "d", "STREAMS", "s", ">"))


if __name__ == "__main__":
    unittest.main()
