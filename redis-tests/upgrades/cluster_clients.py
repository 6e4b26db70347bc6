#!/usr/bin/python3
"""Cluster clients write while a default ring of the last release is upgraded node by node.

    CARTWHEEL_LEVEL4=BINARY_OF_0.5.0 PYTHONPATH=redis-tests redis-tests/upgrades/cluster_clients.py

Their map has three masters before, and one afterwards. So they then find each key once."""

import time
import unittest
from typing import Any

import run_applications
from cluster import BINARY, Cluster
from old_releases import LAST, ask
from run_applications import KEYS, new_python, start_of_node


class UpgradeUnderClusterClients(run_applications.Applications):
    DB = 0

    def new_ring(self) -> Cluster:
        ring = Cluster(3)
        for node in ring.nodes:
            node.binary = LAST.binary
        return ring

    def upgrade_under(self, *program: Any) -> None:
        client = self.start(*program, self.end_file, KEYS, self.home.port, *self.ports)
        self.line_of(client, "half")
        self.assertEqual(len({run[2][1] for run in ask(self.home, "CLUSTER", "SLOTS")}), 3)
        for node in self.ring.nodes:
            self.assertEqual(node.stop(), 0)
            time.sleep(1)  # the client meets the closed port, and asks for a new map
            node.binary = BINARY
            node.start()
            self.ring.wait_ready()
            time.sleep(1)
        self.assertEqual(ask(self.home, "DYN.UPGRADE"), "OK")
        self.end_file.touch()
        seen = self.finish(client)
        self.assertEqual((seen["after"], seen["right"]), ([KEYS, KEYS], KEYS))

    def test_redis_py(self) -> None:
        self.upgrade_under(new_python(), "redis_py_cluster.py")

    def test_ioredis(self) -> None:
        self.upgrade_under(*start_of_node("ioredis_cluster.mjs"))


if __name__ == "__main__":
    unittest.main()
