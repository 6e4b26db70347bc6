"""Follows docs/layout.md on the ring of `make run`."""

import subprocess
import unittest

from cluster import BINARY
from documented import PageTest, commands_of


class LayoutPage(PageTest):

    def test_the_page(self):
        demo = self.enterContext(subprocess.Popen(
            ["build/cartwheelctl", "demo", "--dir", "data", "--server", BINARY, "--http-port", "0",
             "-p", str(self.checkout.ports[7001])],
            cwd=self.directory, stdout=subprocess.PIPE, text=True))
        self.addCleanup(demo.kill)
        self.assertTrue(any(line.startswith("ready:") for line in demo.stdout))
        commands = commands_of(self.checkout.read("docs/layout.md"))
        self.assertGreaterEqual(len(commands), 7)
        for _, text, answer in commands:
            self.say(text, answer)


if __name__ == "__main__":
    unittest.main()
