"""Clients that wait for keys (test_queues.py), when they go away or their home fails."""

import contextlib
import signal
import socket
import unittest

from blocking import block, blocked_clients
from cluster import Cluster, WithThreeNodes, wait_until
from commands.test_queues import keep_gates_closed


class WaitsUnderFaults(WithThreeNodes):
    """All keys are in database 1, so they have one home."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, replica_timeout=3000).start()  # outlasts first_try's pause

    def setUp(self):
        self.cluster.wait_ready()
        wait_until(lambda: not any(map(blocked_clients, self.cluster.nodes)), "nobody waits")
        self.key = self.id().encode()
        places = self.connect(self.cluster.nodes[0]).call("DYN.PREFLIST", self.key)
        by_port = {node.port: node for node in self.cluster.nodes}
        self.home, self.second, self.third = (by_port[int(place[2])] for place in places)
        self.other = self.connect(self.third)

    def connect(self, node):
        connection = node.connect()
        self.addCleanup(connection.close)
        connection.call("SELECT", 1)
        return connection

    def wait(self, node, *words):
        """Returns a connection whose command waits."""
        return block(node, self.connect(node), *words)

    @contextlib.contextmanager
    def paused_home(self):
        self.home.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.home.process.send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def first_try(self):
        """Yields a connection and its id. Its BLPOP will find an element after the block."""
        self.other.call("RPUSH", self.key, "a", "b")
        client = self.connect(self.third)
        number = client.call("CLIENT", "ID")
        with self.paused_home():
            client.send("BLPOP", self.key, 0)
            wait_until(lambda: b"cmd=blpop" in self.other.call("CLIENT", "LIST", "ID", number))
            yield client, number
            self.other.call("PING")
        self.other.call("LREM", self.key, 0, "nothing")  # runs after the pop

    def expect_list(self, *elements):
        wait_until(lambda: self.other.call("LRANGE", self.key, 0, -1) == list(elements),
                   "the list is %r" % (elements,))

    def test_a_client_that_is_killed_during_its_first_try_takes_nothing(self):
        with self.first_try() as (_, number):
            self.assertEqual(self.other.call("CLIENT", "KILL", "ID", number), 1)
        self.expect_list(b"a", b"b")

    def test_a_client_that_closes_during_its_first_try_takes_nothing(self):
        with self.first_try() as (client, _):
            client.close()
        self.expect_list(b"a", b"b")

    def test_a_client_that_only_closes_its_side_gets_its_element(self):
        with self.first_try() as (client, _):
            client.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(client.read()[1], [self.key, b"a"])
        self.assertTrue(client.closed_by_server())
        self.assertEqual(self.other.call("LPOP", self.key, 9), [b"b"])

    def test_a_client_with_much_input_behind_its_wait_takes_nothing(self):
        client = self.wait(self.third, "BLPOP", self.key, 0)
        client.send_bytes(b"PING\r\n" * 200_000)
        client.close()
        wait_until(lambda: blocked_clients(self.third) == 0, "nobody waits")
        self.other.call("RPUSH", self.key, "a")
        self.assertEqual(self.other.call("LPOP", self.key), b"a")

    def wait_in_group(self, node, group):
        return self.wait(node, "XREADGROUP", "GROUP", group, "c", "COUNT", 1, "BLOCK", 0,
                         "STREAMS", self.key, ">")

    def test_each_group_serves_its_longest_waiter_first(self):
        keep_gates_closed(self, [self.home])
        for group in "gh":
            self.other.call("XGROUP", "CREATE", self.key, group, "$", "MKSTREAM")
        waiting = [[self.wait_in_group(node, group) for group in "gh"]
                   for node in 2 * [self.third, self.second, self.home]]
        add = "for id = ARGV[1], ARGV[2] do redis.call('XADD', KEYS[1], id, 'f', 'v') end"
        for first, last in (1, 1), (2, 2), (3, 6):
            self.other.call("EVAL", add, 1, self.key, first, last)
            for number in range(first, last + 1):
                for client in waiting[number - 1]:
                    self.assertEqual(client.read()[1],
                                     [[self.key, [[b"%d-0" % number, [b"f", b"v"]]]]])

    def test_a_program_passes_a_paused_home_through_the_third_node(self):
        with self.paused_home():
            self.assertEqual(self.other.call("INCR", self.key), 1)
        self.cluster.wait_ready()
        self.assertEqual(self.other.call("INCR", self.key), 2)

    def check_order_after(self, end):
        keep_gates_closed(self, [self.second])
        first = self.wait(self.third, "BLPOP", self.key, 0)
        later = self.connect(self.second)
        self.addCleanup(self.home.start)
        end()
        later.send("BLPOP", self.key, 0)
        for _ in range(5):  # meanwhile both nodes notice the new home
            self.other.call("LPOP", self.key)
        self.other.call("RPUSH", self.key, "a", "b")
        self.assertEqual([first.read()[1], later.read()[1]], [[self.key, b"a"], [self.key, b"b"]])

    def test_waiters_keep_their_order_when_the_home_is_killed(self):
        self.check_order_after(self.home.kill)

    def test_waiters_keep_their_order_when_the_home_stops(self):
        self.check_order_after(self.home.stop)


if __name__ == "__main__":
    unittest.main()
