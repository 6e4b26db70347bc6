#!/usr/bin/python3
"""Tests a node's protection against memory errors, as its ELF headers and symbols show it. Also
tests that a node warns if it runs as root."""

import os
import subprocess
import unittest

from cluster import BINARY, Cluster


def readelf(*flags):
    return subprocess.run(["readelf", "--wide", *flags, BINARY], capture_output=True, text=True,
                          check=True).stdout


@unittest.skipIf(os.environ.get("CARTWHEEL_SANITIZE"), "sanitizers bring their own")
class Protection(unittest.TestCase):

    def show(self, text, *words):
        """Prints the first line that has all the words. Fails if there is none."""
        lines = [line.strip() for line in text.splitlines() if all(word in line for word in words)]
        self.assertTrue(lines, words)
        print(lines[0])
        return lines[0]

    def test_its_addresses_are_random(self):
        self.show(readelf("-h"), "Type:", "DYN")
        self.show(readelf("-d"), "FLAGS_1", "PIE")

    def test_its_tables_of_functions_are_read_only_from_the_start(self):
        self.show(readelf("-l"), "GNU_RELRO")
        self.show(readelf("-d"), "FLAGS_1", "NOW")

    def test_its_stack_is_not_executable(self):
        line = self.show(readelf("-l"), "GNU_STACK")
        self.assertNotIn("E", line.split()[-2])

    def test_it_checks_its_stack_and_the_lengths_of_copies(self):
        symbols = readelf("--dyn-syms")
        self.show(symbols, "__stack_chk_fail")
        self.show(symbols, "__memcpy_chk")

    def test_a_node_that_runs_as_root_says_so(self):
        with Cluster(1) as cluster:
            cluster.nodes[0].stop()  # the log is whole then
            warned = "warning: this node runs as root" in cluster.nodes[0].log()
        self.assertEqual(warned, os.geteuid() == 0)


if __name__ == "__main__":
    unittest.main()
