"""A base for tests of bounds: a ring whose nodes cannot allocate more than a cap."""

import os
import resource
import unittest
from typing import Sequence

from cluster import Cluster

MIB = 1 << 20


class CappedRing(unittest.TestCase):
    nodes = 1
    cap_bytes = 3000 * MIB
    options: dict[str, int] = {}

    def setUp(self) -> None:
        # The cap counts addresses, and by default jemalloc keeps those of memory that it has freed.
        # Without that, each slab is a mapping. Small ones would use up vm.max_map_count.
        os.environ["MALLOC_CONF"] = "retain:false,slab_sizes:1-14336:64"
        ring = self.enterContext(Cluster(self.nodes, replica_timeout=60000, **self.options))
        for node in ring.nodes:
            self.addCleanup(node.kill)
            # A sanitizer reserves terabytes.
            if not os.environ.get("CARTWHEEL_SANITIZE"):
                resource.prlimit(node.process.pid, resource.RLIMIT_DATA, (self.cap_bytes,) * 2)
        self.ring = ring
        with ring.nodes[0].connect() as first:
            first.call("SELECT", 1)
            home_port = first.call("DYN.PREFLIST", "k")[0][2]
        # If it can be, the coordinator is not the home of database 1.
        self.node = min(ring.nodes, key=lambda node: node.port == home_port)
        self.client = self.enterContext(self.node.connect(600))

    def purge(self) -> None:
        """A node keeps freed memory for some seconds. No result may depend on that time."""
        for node in self.ring.nodes:
            with node.connect(600) as connection:
                connection.call("MEMORY", "PURGE")

    def refused(self, error: str, *command: object) -> None:
        self.purge()
        self.assertRegex(str(self.client.ask(*command)), error, command[0])

    def refused_in_exec(self, error: str, commands: Sequence[Sequence[object]]) -> None:
        self.purge()
        self.client.call("MULTI")
        queued = [self.client.ask(*command) for command in commands]
        self.assertRegex(str([queued[-1], self.client.ask("EXEC")]), error, commands[0][0])

    def refused_on_each_path(self, error: str, key: str, *command: object) -> None:
        self.refused(error, *command)
        self.refused_in_exec(error, [command])
        self.refused(error, "EVAL", "return redis.call(unpack(ARGV))", 1, key, *command)

    def script_refused(self, error: str, script: str) -> None:
        """Runs it at the coordinator, at a home, in an EXEC, and as a function."""
        self.refused(error, "EVAL", script, 0)
        self.refused(error, "EVAL", script, 1, "k")
        self.refused_in_exec(error, [("EVAL", script, 1, "k")])
        self.client.call("FUNCTION", "LOAD", "REPLACE",
                         "#!lua name=a\nredis.register_function('f', function() %s end)" % script)
        self.refused(error, "FCALL", "f", 1, "k")
