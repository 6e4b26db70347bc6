#!/usr/bin/python3
"""Follows docs/sites.md, and the tutorial's section on sites."""

import re
import subprocess
import unittest

from cluster import BINARY, REPLICA_TIMEOUT, Connection, ReplyError, pairs, wait_until
from documented import PATIENCE, PageTest, commands_of

PORTS = {"a": (7001, 7002, 7003), "b": (7004, 7005, 7006)}


class TwoSites(PageTest):

    def setUp(self):
        super().setUp()
        demo = self.enterContext(subprocess.Popen(  # the command behind `make run SITES=2`
            ["build/cartwheelctl", "demo", "--sites", "2", "--dir", "data", "--server", BINARY,
             "-p", str(self.checkout.ports[7001]), "--http-port", "0"],
            cwd=self.directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        self.addCleanup(demo.kill)
        self.assertTrue(any(line.startswith("ready:") for line in demo.stdout))
        self.running = set(PORTS)
        for port in PORTS["a"] + PORTS["b"]:
            with Connection(self.checkout.ports[port]) as node:
                node.call("CONFIG", "SET", "replica-timeout", REPLICA_TIMEOUT)

    def has_noticed(self, port):
        with Connection(self.checkout.ports[port]) as node:
            rows = map(pairs, node.call("DYN.SITES"))
            normal = {row["name"].decode() for row in rows if row["state"] == b"normal"}
            return normal == self.running and not isinstance(node.ask("EXISTS", "k"), ReplyError)

    def follow(self, page, least):
        """Where a reader sleeps, this waits until all running nodes have noticed."""
        commands = commands_of(page)
        self.assertGreaterEqual(len(commands), least)
        for _, text, answer in commands:
            if " GET " in text:
                wait_until(lambda: self.shell.run(text)[1] == answer, text, PATIENCE)
            self.say(text.removesuffix("; sleep 5"), answer)
            for signal, site in re.findall(r"kill -(STOP|CONT) \$(\w)", text):
                (self.running.add if signal == "CONT" else self.running.remove)(site.lower())
            if text.endswith("sleep 5"):
                ports = [port for site in self.running for port in PORTS[site]]
                wait_until(lambda: all(map(self.has_noticed, ports)), text, PATIENCE)

    def test_the_page(self):
        self.follow(self.checkout.read("docs/sites.md"), least=12)

    def test_the_tutorial(self):
        section = self.checkout.read("docs/tutorial.md").partition("## Two sites")[2]
        self.follow(section.partition("\n## ")[0], least=8)


if __name__ == "__main__":
    unittest.main()
