"""Follows the README from top to bottom: `make run`, then each command in order, in one shell. Each
answer must match the page. If the page cuts a string short with `...`, any string matches."""

import os
import pty
import re
import select
import signal
import subprocess
import tempfile
import time
import unittest

from cluster import Connection, ReplyError, pairs
from documented import Checkout, commands_of

FILES = ["scripts/run-local", "examples/cart/cart.py"]
DONE = "-- done:"  # printed after each command, with its status


class Shell:
    """A bash whose output is a terminal: redis-cli writes for people there."""

    def __init__(self, directory):
        terminal, end = pty.openpty()
        self.output = terminal
        self.process = subprocess.Popen(
            ["bash", "--norc"], stdin=subprocess.PIPE, stdout=end, stderr=end, cwd=directory,
            env=dict(os.environ, TERM="dumb"), start_new_session=True)
        os.close(end)

    def run(self, command, seconds=60):
        """(status, output)"""
        self.process.stdin.write(("%s\necho '%s' $?\n" % (command, DONE)).encode())
        self.process.stdin.flush()
        said, deadline = "", time.monotonic() + seconds
        while True:
            ended = re.search("^%s (\\d+)\n" % DONE, said, re.M)
            if ended:
                return int(ended[1]), said[:ended.start()]
            left = deadline - time.monotonic()
            if left <= 0 or not select.select([self.output], [], [], left)[0]:
                raise TimeoutError("%s: %s" % (command, said))
            said += os.read(self.output, 1 << 16).decode().replace("\r\n", "\n")

    def close(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
        os.close(self.output)


def processes_in(directory):
    """Yields the ids of all processes that work in the directory, also those of other parents."""
    for name in filter(str.isdigit, os.listdir("/proc")):
        try:
            if os.readlink("/proc/%s/cwd" % name) == directory:
                yield int(name)
        except OSError:
            pass  # it has ended


class Readme(unittest.TestCase):

    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="cartwheel-readme-")
        self.addCleanup(temporary.cleanup)
        self.directory = os.path.realpath(temporary.name)
        self.checkout = Checkout(self.directory, FILES)
        self.addCleanup(self.end_all)
        self.local = subprocess.Popen(  # the script behind `make run`
            ["scripts/run-local", "build/cartwheel"], cwd=self.directory, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True)
        self.addCleanup(self.local.stdout.close)
        self.shell = Shell(self.directory)
        self.addCleanup(self.shell.close)

    def end_all(self):
        for process in processes_in(self.directory):
            os.kill(process, signal.SIGKILL)
        self.local.wait()

    def wait_until_settled(self, port):
        """Waits, as a reader would, until the node serves and all data has moved."""
        deadline = time.monotonic() + 60
        while True:
            try:
                with Connection(port) as connection:
                    status = pairs(connection.call("DYN.STATUS"))
                    if (connection.call("EXISTS", "greeting") in (0, 1)
                            and status["ring-phase"] == status["left-over-slots"] == 0):
                        return
            except (OSError, ReplyError):
                pass
            self.assertLess(time.monotonic(), deadline, "the ring does not settle")
            time.sleep(0.1)

    def rewrite_configs(self):
        """Each node writes its start options into a file of its own."""
        shared = os.path.join(self.directory, "data/ring.conf")
        self.assertEqual(os.stat(shared).st_mode & 0o777, 0o600, "it holds the secret")
        with open(shared, encoding="utf-8") as file:
            before = file.read()
        for number in "123":
            with Connection(self.checkout.ports[number]) as connection:
                self.assertEqual(connection.call("CONFIG", "REWRITE"), "OK")
        with open(shared, encoding="utf-8") as file:
            self.assertEqual(file.read(), before)

    def test_every_command_in_order(self):
        for line in self.local.stdout:
            if line.startswith("ready:"):
                break
        else:
            self.fail("make run ended with %s" % self.local.wait())
        self.rewrite_configs()
        page = self.checkout.read("README.md").partition("## Five minutes")[2]
        commands = commands_of(page)
        self.assertGreater(len(commands), 20)
        for command, answer in commands:
            status, said = self.shell.run(command)
            while "is still heard" in said:  # the page says that this takes a few seconds
                status, said = self.shell.run(command)
            self.assertEqual(status, 0, "%s: %s" % (command, said))
            self.assertNotIn("(error)", said, command)
            if answer:
                pattern = re.sub(r'"[^"]*\\\.\\\.\\\."', '"[^"]*"', re.escape(answer))
                self.assertRegex(said, "^%s$" % pattern, command)
            started = re.search(r"--port (\d+)", command)
            self.wait_until_settled(int(started[1]) if started else self.checkout.ports["1"])


if __name__ == "__main__":
    unittest.main()
