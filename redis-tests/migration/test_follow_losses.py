"""The ring loses its keys just after the follower has looked at its record, and before it saves."""

import contextlib
import signal
import threading
import unittest

from cluster import PATIENT_SECONDS, free_ports, wait_until
from followers import WithOneNode
from relay import Relay
from source_writes import contents, differences


class Gate(Relay):
    """Stands for the node. Once `is_armed`, it holds back the next save until `opens` is set."""

    def __init__(self, node):
        self.port = free_ports(1)[0]
        self.is_armed = False
        self.save = None
        self.opens = threading.Event()
        super().__init__(self.port, node.port)

    def before_forwarding(self, piece):
        if self.is_armed and b"\r\nNOTE\r\n" in piece and b"\r\nplaces\r\n" in piece:
            self.is_armed = False
            self.save = bytes(piece).split(b"\r\n")[2::2]
            self.opens.wait(PATIENT_SECONDS)


class InACache(WithOneNode):
    def start_node(self):
        return super().start_node(engine="memory")

    def lose_keys(self):
        self.node.kill()
        self.node.start()
        wait_until(self.node.serves, "the cache serves")

    def follow_until_save(self):
        gate = self.enterContext(contextlib.closing(Gate(self.node)))
        follower = self.follow(gate, self.source)
        gate.is_armed = True
        wait_until(lambda: gate.save, "the follower saves its record")
        return follower, gate

    def test_the_follower_ends(self):
        follower, gate = self.follow_until_save()
        self.lose_keys()
        gate.opens.set()
        follower.hear("has lost its data")
        self.assertEqual(follower.end(), 1)

    def test_after_a_kill_the_next_follower_copies_anew(self):
        follower, gate = self.follow_until_save()
        follower.end(signal.SIGKILL)
        self.lose_keys()
        with self.node.connect() as client:
            client.call(*gate.save)
        self.stop(self.follow(self.node, self.source, "--yes"))
        self.assertEqual(differences(contents(self.source), contents(self.node)), [])


if __name__ == "__main__":
    unittest.main()
