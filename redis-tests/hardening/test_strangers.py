#!/usr/bin/python3
"""Tests strangers on the bus. A stranger without the secret stays out, even if it listens at a dead
member's address. A stranger that opens endless connections does not hold up the ring."""

import contextlib
import os
import resource
import select
import socket
import time
import unittest

from cluster import Cluster, ReplyError, encoded, pairs, wait_until
from relay import Relay

# "Are you there?" (cluster/messages/messages.h). A node answers it only if it takes the sender for
# another node.
PING = encoded(bytes([24, 7, 0, 0, 0]))


class Stranger(Relay):
    """Listens at a port and relays the handshake to another port. Then sends its own PING there."""

    def __init__(self, port, target):
        self.answers = []  # the replies to that PING
        super().__init__(port, target)

    def serve(self, dialler):
        with dialler, socket.create_connection(("127.0.0.1", self.target)) as acceptor:
            other = {dialler: acceptor, acceptor: dialler}
            acceptor.settimeout(2)
            with contextlib.suppress(OSError):
                while ready := select.select(list(other), [], [], 2)[0]:
                    if not (piece := ready[0].recv(4096)):
                        break
                    other[ready[0]].sendall(piece)
                acceptor.sendall(PING)
                self.answers.append(acceptor.recv(4096))
                return
            self.answers.append(b"")


class StrangersTest(unittest.TestCase):

    def test_a_stranger_at_a_dead_members_address_gets_nothing(self):
        # With a secret the link has TLS, and no node could read the PING.
        with Cluster(3, cluster_secret="", gossip_interval=300, node_timeout=1500) as cluster:
            first, second, dead = cluster.nodes
            dead.kill()
            relay = Stranger(dead.bus_port, second.bus_port)
            self.addCleanup(relay.close)
            # The first node dials the dead one at its address in the ring.
            wait_until(lambda: "bus link to 127.0.0.1:%d ended: it announces another address, "
                       "127.0.0.1:%d" % (dead.bus_port, second.bus_port) in first.log(), first.log)
            line = "it dialled 127.0.0.1:%d, and this node announces 127.0.0.1:%d" % (
                dead.bus_port, second.bus_port)
            wait_until(lambda: line in second.log(), second.log)
            # A new node has the dead node's address as a seed. It finds the ring, without the
            # stranger.
            before = len(relay.answers)
            new = cluster.new_node(seeds="127.0.0.1:%d" % dead.bus_port, cluster_secret="")
            new.start()
            self.addCleanup(new.stop)
            wait_until(lambda: "joined ring" in new.log(), new.log)
            wait_until(lambda: len(relay.answers) > before, "nobody came by")
            self.assertEqual(set(relay.answers), {b""}, "a live node talks to the stranger")

    def test_a_password_cannot_be_set_in_a_ring_without_a_secret(self):
        cluster = Cluster(2, cluster_secret="")
        with cluster, cluster.nodes[0].connect() as connection:
            refusal = str(connection.ask("CONFIG", "SET", "requirepass", "hunter2"))
            self.assertIn("cluster-secret", refusal)
            for words in (("requirepass=hunter2", "x"), ("requirepass", "my", "hunter2", "x")):
                refusal += str(connection.ask("CONFIG", "SET", *words))
            self.assertEqual(refusal.count("Unknown option"), 2)
            self.assertNotIn("hunter2", refusal)

    def test_dropped_messages_are_logged_once_for_an_outage(self):
        with Cluster(3, gossip_interval=300, node_timeout=1500) as cluster:
            first, _, dead = cluster.nodes
            line = "messages to 127.0.0.1:%d are dropped" % dead.bus_port
            with first.connect() as connection:
                wait_until(lambda: not isinstance(connection.ask("DYN.PUT", "k", "", "v", "W", 3),
                                                  ReplyError), "all links are up")
                before = first.log().count(line)
                dead.kill()
                for _ in range(20):
                    connection.ask("DYN.PUT", "k", "", "v", "W", 3)
                    if first.log().count(line) > before:
                        break
                connection.ask("DYN.PUT", "k", "", "v", "W", 3)
            self.assertEqual(first.await_log(line, before + 1).count(line), before + 1)

    def test_connections_without_end_do_not_hold_up_the_ring(self):
        with Cluster(3, gossip_interval=300, node_timeout=1500) as cluster, \
                contextlib.ExitStack() as opened:
            crowded, other, _ = cluster.nodes
            client = opened.enter_context(crowded.connect())
            client.call("DYN.QUORUM", "W", 3)
            pid = crowded.process.pid
            resource.prlimit(pid, resource.RLIMIT_NOFILE, (100, 100))

            def crowd(port, count):
                for _ in range(count):
                    opened.enter_context(socket.create_connection(("127.0.0.1", port)))
            crowd(crowded.port, 150)
            crowd(crowded.bus_port, 150)
            # When a node ends, clients quickly take the descriptors of its links. Even so, new
            # links must open both ways, and the log and the store must accept more writes.
            other.kill()
            crowd(crowded.port, 50)
            other.start()
            wait_until(lambda: all(pairs(node)["alive"] == 1 for node in client.call("DYN.NODES")),
                       crowded.log)
            wait_until(lambda: client.ask("SET", "k", "v" * 1000) == "OK", crowded.log)
            for number in range(500):
                self.assertEqual(client.call("SET", number, "v" * 10000), "OK")

            def busy():
                with open("/proc/%d/stat" % pid, encoding="utf-8") as stat:
                    fields = stat.read().rsplit(")", 1)[1].split()
                return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

            def rests():
                before = busy()
                time.sleep(1)
                return busy() - before < 0.1
            wait_until(rests, "it does not spin")
            opened.close()
            wait_until(crowded.serves, crowded.log)

    def test_a_seed_that_is_a_client_port_is_named_as_one(self):
        with Cluster(1) as cluster:
            port = cluster.nodes[0].port
            node = cluster.new_node(seeds="127.0.0.1:%d" % port)
            node.seeds += ",127.0.0.1:%d" % node.bus_port
            node.start()
            self.addCleanup(node.kill)
            self.assertEqual(node.wait_end(), 1)
            self.assertIn("option 'seeds': bad value '127.0.0.1:%d': it is a port for clients" % port,
                          node.log())

    def test_a_node_joins_if_another_of_its_seeds_is_right(self):
        with Cluster(1) as cluster:
            first = cluster.nodes[0]
            node = cluster.new_node(seeds="127.0.0.1:%d,127.0.0.1:%d" % (first.port, first.bus_port))
            node.start()
            self.addCleanup(node.stop)
            wait_until(node.serves, node.log)


if __name__ == "__main__":
    unittest.main()
