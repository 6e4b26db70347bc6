"""Follows docs/security.md: certificates, three users, and a node that takes only TLS."""

import os
import re
import socket
import unittest

from cluster import BINARY, wait_until
from documented import PATIENCE, PageTest, commands_of, processes_in, write_script


class SecurityPage(PageTest):

    def listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.checkout.ports[6380])) == 0

    def test_certificates_and_three_users(self):
        write_script(os.path.join(self.directory, "build/cartwheel"), 'exec %s "$@"' % BINARY)
        commands = commands_of(self.checkout.read("docs/security.md"))
        self.assertGreaterEqual(len(commands), 20)
        for _, text, answer in commands:
            if text.startswith("build/cartwheel"):
                self.start("", text)
                wait_until(self.listens, "the node listens", PATIENCE)
                continue
            status, said = self.shell.run(text)
            self.assertEqual(status, 0, "%s: %s" % (text, said))
            self.assertEqual(re.sub(r"(?m)^-----\n", "", said), answer, text)
        wait_until(lambda: all(words[0] != BINARY
                               for words in processes_in(self.directory).values()))


if __name__ == "__main__":
    unittest.main()
