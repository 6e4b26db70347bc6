"""Runs `cartwheelctl import --follow` in the background, and gives it a way that can fail."""

import contextlib
import signal
import socket
import subprocess
import tempfile
import threading
import unittest

from cluster import PATIENT_SECONDS, Cluster, free_ports, wait_until
from ctl import CTL
from relay import Relay
from source_writes import FAR, source_server


class Tunnel(Relay):
    """Stands for the server. While `flows` is clear, its links for PSYNC carry no byte."""

    def __init__(self, server):
        self.port = free_ports(1)[0]
        self.flows = threading.Event()
        self.flows.set()
        self.is_cut = False
        self.sockets, self.links = set(), set()
        super().__init__(self.port, server.port)

    def forward(self, source, sink):
        self.sockets.add(source)
        with contextlib.suppress(OSError):
            while not self.is_cut and (piece := source.recv(1 << 16)):
                if b"\r\nPSYNC\r\n" in piece:
                    self.links.add(sink)
                if source in self.links:
                    self.flows.wait()
                sink.sendall(piece)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
        self.sockets.discard(source)

    def cut(self):
        """Ends all connections, and each new one until `is_cut` is false again."""
        self.is_cut = True
        for one in list(self.sockets):
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)


def restart(server):
    """Kills a redis-server, and returns when it serves again."""
    server.process.kill()
    server.process.wait()
    server.process = subprocess.Popen(server.process.args, stdout=subprocess.DEVNULL)

    def serves():
        with contextlib.suppress(OSError), server.connect() as client:
            return client.ask("EXISTS", "key") == 0
    wait_until(serves, "the source serves")


def url_of(server):
    return f"redis://127.0.0.1:{server.port}"


class Tool:
    def __init__(self, *words):
        self.output = tempfile.TemporaryFile()
        self.process = subprocess.Popen([CTL, *map(str, words)], stdin=subprocess.DEVNULL,
                                        stdout=self.output, stderr=self.output)

    def said(self):
        with open(f"/proc/self/fd/{self.output.fileno()}", encoding="utf-8") as file:
            return file.read()

    def hear(self, text, times=1):
        wait_until(lambda: self.said().count(text) >= times, lambda: f"{text} in {self.said()}")

    def end(self, number=None):
        """Returns the exit status."""
        if number is not None:
            self.process.send_signal(number)
        return self.process.wait(2 * PATIENT_SECONDS)

    def close(self):
        self.end(signal.SIGKILL)
        self.output.close()


class Follower(Tool):
    def __init__(self, node, source, *flags):
        super().__init__("-p", node.port, "import", url_of(source), "--follow", *flags)


class WithFollowers(unittest.TestCase):
    def follow(self, node, source, *flags, until="Ctrl-C"):
        follower = self.enterContext(contextlib.closing(Follower(node, source, *flags)))
        follower.hear(until)
        return follower

    def stop(self, follower):
        self.assertEqual(follower.end(signal.SIGINT), 0, follower.said())

    def catch_up(self, source, node):
        """Returns when the ring has a write that the source gets now."""
        with source.connect() as theirs, node.connect() as ours:
            count = str(theirs.call("INCR", "marker")).encode()
            wait_until(lambda: ours.ask("GET", "marker") == count, "the ring has the marker")

    def let_write(self, writer):
        count = writer.count + 200
        wait_until(lambda: writer.count >= count, "the source takes writes")


class WithOneNode(WithFollowers):
    """A source with 31 keys, and an empty ring of one."""

    def start_node(self, **options):
        # A follower that takes over waits for twice this time. A ring of one misses no deadline.
        options["replica_timeout"] = 100
        return self.enterContext(Cluster(1, redis_mode="standalone", **options)).nodes[0]

    def setUp(self):
        self.source = self.enterContext(source_server())
        self.theirs = self.enterContext(self.source.connect())
        self.node = self.start_node()
        self.ours = self.enterContext(self.node.connect())
        self.theirs.call("MSET", *range(60))
        self.theirs.call("SET", "session", "x", "PXAT", FAR)
        self.words = ("-p", self.node.port, "import", url_of(self.source))

    def break_stream(self, *commands):
        """The source takes a new id, so a follower must copy it anew."""
        self.theirs.pipeline([("REPLICAOF", "127.0.0.1", free_ports(1)[0]),
                              ("REPLICAOF", "NO", "ONE"), *commands])
