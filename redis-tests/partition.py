"""A base for tests of a network partition: three real nodes, whose buses a proxy joins and cuts."""

import unittest

from chaos import ProxiedCluster
from cluster import pairs, wait_until


class PartitionTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        # One node is enough for reads and writes, so each side of a cut goes on.
        cls.cluster = ProxiedCluster(3, r=1, w=1).start()
        cls.connections = [node.connect() for node in cls.cluster.nodes]

    @classmethod
    def tearDownClass(cls):
        for connection in cls.connections:
            connection.close()
        cls.cluster.stop()

    def everywhere(self, *command):
        return [connection.call(*command) for connection in self.connections]

    def expect(self, value, *command):
        """Waits until every node answers `value`. The order within a map does not count."""
        def same(answer):
            return pairs(answer) == value if isinstance(value, dict) else answer == value
        wait_until(lambda: all(same(answer) for answer in self.everywhere(*command)),
                   "%s answers %r everywhere" % (" ".join(command), value))

    def alive(self, number):
        """Returns how many nodes this node considers alive."""
        nodes = self.connections[number].call("DYN.NODES")
        return sum(pairs(node)["alive"] for node in nodes)

    def cut_first(self):
        """Node 0 hears nobody, and nobody hears it, until heal."""
        for way in ((0, "*"), ("*", 0)):
            self.cluster.proxy.ask("swallow", *way)
        wait_until(lambda: [self.alive(number) for number in range(3)] == [1, 2, 2], "all nodes notice it")

    def heal(self):
        for way in ((0, "*"), ("*", 0)):
            self.cluster.proxy.ask("heal", *way)
