"""Follows the pages that need one machine, such as the README and the tutorial."""

import os
import subprocess
import unittest

from cluster import Connection
from documented import PageTest


class OneMachine(PageTest):
    FILES = ["examples/cart/cart.py"]

    def make_run(self):
        local = subprocess.Popen(  # the command behind `make run`
            ["build/cartwheelctl", "demo", "--dir", "data", "--server", "build/cartwheel",
             "-p", str(self.checkout.ports[7001]), "--http-port", "0"],
            cwd=self.directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(local.stdout.close)
        self.addCleanup(local.wait)
        self.addCleanup(local.kill)
        if not any(line.startswith("ready:") for line in local.stdout):
            self.fail("make run ended with %s" % local.wait())

    def rewrite_configs(self):
        """Each node writes its start options into a file of its own."""
        shared = os.path.join(self.directory, "data/ring.conf")
        self.assertEqual(os.stat(shared).st_mode & 0o777, 0o600, "it holds the secret")
        with open(shared, encoding="utf-8") as file:
            before = file.read()
        for port in (7001, 7002, 7003):
            with Connection(self.checkout.ports[port]) as connection:
                self.assertEqual(connection.call("CONFIG", "REWRITE"), "OK")
        with open(shared, encoding="utf-8") as file:
            self.assertEqual(file.read(), before)

    def test_the_readme_and_the_tutorial(self):
        self.make_run()
        self.rewrite_configs()
        self.follow(self.checkout.read("README.md"), least=6)
        with Connection(self.checkout.ports[7001]) as connection:
            self.assertEqual(connection.call("DYN.GET", "gifts")[1], [b"book,lamp"])
        # test_sites_page.py and test_five_nodes.py run the last two sections.
        tutorial = self.checkout.read("docs/tutorial.md").partition("## Two sites")[0]
        self.follow(tutorial, least=16)

    def test_strict_databases(self):
        self.make_run()
        self.follow(self.checkout.read("docs/strict.md"), least=5)

    def test_the_cache(self):
        self.follow(self.checkout.read("docs/cache.md"), least=2)


if __name__ == "__main__":
    unittest.main()
