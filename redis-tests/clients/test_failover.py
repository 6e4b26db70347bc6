"""SENTINEL FAILOVER, the other nodes as replicas, and a node that is cut off."""

import signal
import time
import unittest

from cluster import Cluster, Connection, pairs, wait_until
from strict.rings import rows

NODE_TIMEOUT_MS = 1000


def ask(node, *words):
    with node.connect() as client:
        return client.ask(*words)


def named_by(node):
    address = ask(node, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    return address and int(address[1])


def is_closed(client):
    try:
        client.ask("PING")
    except OSError:
        return True
    return False


class Failovers(unittest.TestCase):
    def await_master(self, nodes, ports):
        """Returns the one of these ports that all nodes name."""
        wait_until(lambda: {named_by(node) for node in nodes} in [{port} for port in ports])
        return next(node for node in nodes if node.port == named_by(nodes[0]))

    def fail_over(self, ring, old):
        others = [node for node in ring.nodes if node is not old]
        self.assertEqual(ask(others[0], "SENTINEL", "FAILOVER", "mymaster"), "OK")
        return self.await_master(ring.nodes, [node.port for node in others])

    def test_the_members_take_turns_until_the_named_one_fails(self):
        with Cluster(3, redis_mode="standalone") as ring:
            leader = self.await_master(ring.nodes, [ring.in_order_of("k")[0].port])
            listener = self.enterContext(leader.connect())
            listener.call("SUBSCRIBE", "+switch-master")
            time.sleep(0.5)  # a node looks at its master four times a second
            second = self.fail_over(ring, leader)
            switch = b"mymaster 127.0.0.1 %d 127.0.0.1 %d" % (leader.port, second.port)
            while listener.read()[1] != [b"message", b"+switch-master", switch]:
                pass
            self.assertEqual(ask(leader, "ROLE")[:3], [b"slave", b"127.0.0.1", second.port])
            self.assertEqual(ask(leader, "INCR", "k"), 1)
            third = self.fail_over(ring, second)
            self.assertIsNot(third, leader)
            second.stop()
            second.start()
            ring.wait_ready()
            self.await_master(ring.nodes, [third.port])
            third.kill()
            self.await_master([leader, second], [leader.port])
            third.start()
            ring.wait_ready()
            self.await_master(ring.nodes, [leader.port])

    def test_a_strict_database_moves_its_leader(self):
        with Cluster(3, redis_mode="standalone", strict="0") as ring:
            wait_until(lambda: all(rows(node).get(0, {}).get("replicas") == 3
                                   for node in ring.nodes))
            old = self.await_master(ring.nodes, [node.port for node in ring.nodes])
            new = self.fail_over(ring, old)
            self.assertEqual(rows(new)[0]["home"], ask(new, "SENTINEL", "MYID"))

    def test_it_needs_a_password_and_another_node(self):
        with Cluster(1, requirepass="p", login=("p",), sentinel_auth="no") as ring:
            with Connection(ring.nodes[0].port) as stranger:
                self.assertIn("NOAUTH", str(stranger.ask("SENTINEL", "FAILOVER", "mymaster")))
            for name, error in (("mymaster", "NOGOODSLAVE"), ("other", "No such master")):
                self.assertIn(error, str(ask(ring.nodes[0], "SENTINEL", "FAILOVER", name)))

    def test_the_other_nodes_show_as_replicas(self):
        with Cluster(3, redis_mode="standalone") as ring:
            master = self.await_master(ring.nodes, [ring.in_order_of("k")[0].port])
            others = [node for node in ring.nodes if node is not master]
            for node in ring.nodes:
                self.assertIn(b"role:master\r\nconnected_slaves:2\r\n", ask(node, "INFO"))
            self.assertEqual({int(port) for _, port, _ in ask(master, "ROLE")[2]},
                             {node.port for node in others})
            self.assertEqual(pairs(ask(master, "SENTINEL", "MASTERS")[0])["num-slaves"], b"2")
            others[0].kill()
            wait_until(lambda: b"connected_slaves:1\r\nslave0:ip=127.0.0.1,port=%d,state=online"
                       % others[1].port in ask(master, "INFO", "replication"))
            listed = map(pairs, ask(master, "SENTINEL", "REPLICAS", "mymaster"))
            self.assertEqual({int(one["port"]): one["flags"] for one in listed},
                             {others[0].port: b"s_down,slave,disconnected",
                              others[1].port: b"slave"})


class CutOffNodes(unittest.TestCase):
    def start(self, **options):
        self.ring = self.enterContext(Cluster(3, redis_mode="standalone", replica_timeout=300,
                                              node_timeout=NODE_TIMEOUT_MS, **options))
        self.node = self.ring.nodes[0]
        self.addCleanup(self.signal_peers, signal.SIGCONT)
        time.sleep(0.5)  # the node has seen that it serves

    def signal_peers(self, number):
        for peer in self.ring.nodes[1:]:
            peer.process.send_signal(number)

    def connect(self):
        return self.enterContext(self.node.connect())

    def outlast_the_wait(self):
        wait_until(lambda: named_by(self.node) is None, "it cannot serve")
        time.sleep(2 * NODE_TIMEOUT_MS / 1000)

    def test_it_closes_its_clients_once(self):
        self.start()
        idle, subscriber, blocked, lax = (self.connect() for _ in range(4))
        subscriber.call("SUBSCRIBE", "news")
        blocked.send("BLPOP", "jobs", 0)
        lax.call("DYN.QUORUM", "W", 1)
        self.signal_peers(signal.SIGSTOP)
        wait_until(lambda: is_closed(idle), "it closes a client")
        self.assertTrue(is_closed(subscriber) and is_closed(blocked))
        self.assertFalse(is_closed(lax))
        operator = self.connect()
        self.outlast_the_wait()
        self.assertIn("reaches 1 of 3", str(operator.ask("SENTINEL", "CKQUORUM", "mymaster")))
        self.signal_peers(signal.SIGCONT)
        wait_until(lambda: operator.ask("SET", "k", 1) == "OK")
        self.assertEqual(self.node.log().count("it closes"), 1)

    def test_a_link_that_flaps_closes_nobody_again(self):
        self.start()
        first = self.connect()
        self.signal_peers(signal.SIGSTOP)
        wait_until(lambda: is_closed(first), "it closes a client")
        self.signal_peers(signal.SIGCONT)
        second = self.connect()
        wait_until(lambda: second.ask("SET", "k", 1) == "OK")
        time.sleep(0.5)
        self.signal_peers(signal.SIGSTOP)
        self.outlast_the_wait()
        self.assertFalse(is_closed(second))

    def test_a_cache_that_only_misses_closes_them_too(self):
        self.start(engine="memory", maxmemory="64mb", maxmemory_policy="allkeys-lru", n=2, r=1, w=2)
        client = self.connect()
        self.signal_peers(signal.SIGSTOP)
        wait_until(lambda: is_closed(client), "it closes a client")

    def test_it_waits_longer_if_its_peers_have_ended(self):
        self.start()
        client = self.connect()
        self.signal_peers(signal.SIGKILL)
        self.outlast_the_wait()
        self.assertFalse(is_closed(client))
        wait_until(lambda: is_closed(client), "it closes a client")

    def test_it_does_not_if_they_fell_silent_before_their_ports_refused(self):
        self.start()
        client = self.connect()
        peers = [peer.id() for peer in self.ring.nodes[1:]]
        self.signal_peers(signal.SIGSTOP)
        for peer in peers:
            self.node.await_down(peer)
        self.signal_peers(signal.SIGKILL)
        self.outlast_the_wait()
        self.assertTrue(is_closed(client))

    def test_a_node_that_still_takes_writes_closes_nobody(self):
        self.start(w=1)
        client = self.connect()
        self.signal_peers(signal.SIGSTOP)
        self.outlast_the_wait()
        self.assertEqual(client.call("SET", "k", 1), "OK")


if __name__ == "__main__":
    unittest.main()
