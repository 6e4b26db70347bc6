"""Follows docs/layout.md on the ring of `make run`, which has a key as after the README."""

import unittest

from documented import PageTest, commands_of


class LayoutPage(PageTest):

    def test_the_page(self):
        self.start_demo()
        self.say("redis-cli -p %d SET greeting hello" % self.checkout.ports[7001], "OK\n")
        commands = commands_of(self.checkout.read("docs/layout.md"))
        self.assertGreaterEqual(len(commands), 7)
        for _, text, answer in commands:
            self.say(text, answer)


if __name__ == "__main__":
    unittest.main()
