"""Strict databases where two features meet: waits and switches, pipelines and failovers."""

import signal
import unittest

from blocking import blocked_clients
from cluster import ReplyError, wait_until
from strict.rings import StrictTest, ask, by_role, insist


class Corners(StrictTest):

    def test_blocked_clients_wait_through_switches(self):
        nodes = by_role(self.start())
        client = self.connect(nodes[1])
        poppers = [self.connect(node) for node in nodes]
        readers = [self.connect(node) for node in nodes]
        for modes in ["OFF"], ["ON"], ["OFF", "ON"]:
            for popper, reader in zip(poppers, readers):
                popper.send("BLPOP", "queue", 0)
                reader.send("XREAD", "BLOCK", 0, "STREAMS", "stream", "$")
            wait_until(lambda: all(blocked_clients(node) == 2 for node in nodes), "all wait")
            for mode in modes:
                insist(nodes[1], "DYN.STRICT", 0, mode, passing=("try again",))
            for node in nodes:
                self.assertEqual(ask(node, "SET", "other", 1), "OK")
            client.call("RPUSH", "queue", "a", "b", "c")
            entry = client.call("XADD", "stream", "*", "f", "v")
            self.assertCountEqual([popper.read()[1][1] for popper in poppers], [b"a", b"b", b"c"])
            for reader in readers:
                self.assertEqual(reader.read()[1], [[b"stream", [[entry, [b"f", b"v"]]]]])

    def test_a_large_read_keeps_its_place_through_a_failover(self):
        home, *followers, other = by_role(self.start(4))
        client = self.connect(other)
        value = b"v" * 30000
        client.call("SET", "key", value)
        for node in followers:
            node.process.send_signal(signal.SIGSTOP)
        try:
            client.send("GETEX", "key")
            client.send("DEL", "key")
            # A round trip through both nodes gives the calls their time.
            for node in other, home, other, home:
                ask(node, "PING")
            home.kill()
        finally:
            for node in followers:
                node.process.send_signal(signal.SIGCONT)
        self.assertEqual([client.read()[1], client.read()[1]], [value, 1])

    def test_watch_notices_a_key_that_came_and_was_swept(self):
        node = by_role(self.start())[1]
        early, late, writer = (self.connect(node) for _ in range(3))
        for write in ("SET", "key", 1), ("SADD", "key", 1):
            early.call("WATCH", "key")
            writer.pipeline([write, ("PEXPIRE", "key", 10)])
            wait_until(lambda: writer.call("EXISTS", "key") == 0, "the key expires")
            late.call("WATCH", "key")
            wait_until(lambda: writer.call("DBSIZE") == 0, "the sweep takes the key")
            transaction = [("MULTI",), ("EXISTS", "key"), ("EXEC",)]
            self.assertIsNone(early.pipeline(transaction)[-1])
            self.assertEqual(late.pipeline(transaction)[-1], [0])

    def test_a_follower_keeps_its_maxmemory(self):
        home, follower, _ = by_role(self.start(engine="memory"))
        self.assertEqual(ask(follower, "CONFIG", "SET", "maxmemory", "40mb"), "OK")
        client = self.connect(home)
        for key in range(20000):
            reply = client.ask("SET", key, b"v" * 10000)
            if isinstance(reply, ReplyError):
                break
        self.assert_error(reply, "^OOM")
        self.assertEqual(client.call("FLUSHDB"), "OK")
        self.assertEqual(insist(home, "SET", "key", 1, passing=("OOM",)), "OK")


if __name__ == "__main__":
    unittest.main()
