"""Runs the commands of the manual's pages, in a directory where they work as in a checkout.

A command is an indented line behind a prompt: `$`, or `node1$` for another machine. The indented
lines after it are its answer. If an answer cuts a string short with `...`, any string matches.
The commands get free ports and loopback addresses, so they disturb nobody who follows a page."""

import collections
import contextlib
import os
import pty
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest

from cluster import BINARY, BUS, ROOT, Connection, ReplyError, pairs, port_with_bus, wait_until
from ctl import CTL

Command = collections.namedtuple("Command", "machine text answer")
DONE = "-- done:"  # printed after each command, with its status
PATIENCE = 120  # seconds; only a test that fails waits so long
# No request of a page may miss its deadline on a slow machine.
SLOW_MACHINE = "--replica-timeout 10000"


def commands_of(page):
    found = []
    for block in re.findall(r"^    \w*\$ .*\n(?:    .*\n)*", page.replace("\\\n", ""), re.M):
        for line in block.splitlines():
            if prompt := re.match(r"    (\w*)\$ (.*)", line):
                found.append(Command(prompt[1], prompt[2], ""))
            else:
                found[-1] = found[-1]._replace(answer=found[-1].answer + line[4:] + "\n")
    return found


def write_script(path, line):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write("#!/bin/sh\n%s\n" % line)
    os.chmod(path, 0o755)


class Ports(dict):
    """Gives each port of a page a free one."""

    def __missing__(self, port):
        if 7001 <= port <= 7006:  # `cartwheelctl demo` counts upwards
            self.update(enumerate(range(first := port_with_bus(6), first + 6), 7001))
        else:
            self[port] = port_with_bus()
        return self[port]


def read_page(path, ports):
    """Returns a file of the real checkout, with other ports and addresses."""
    def moved_port(match):
        return str(ports[int(match[2])] + (BUS if match[1] else 0))
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        text = re.sub(r"\b(1?)(700[1-6]|6379|6380|800[12])\b", moved_port, file.read())
    return text.replace("192.0.2.", "127.0.2.")


class Checkout:
    """A directory with copies of `files`. Its programs use `ports[6379]` as their default port."""

    def __init__(self, directory, files):
        self.directory = directory
        self.ports = Ports()
        for path in files:
            copy = os.path.join(directory, path)
            os.makedirs(os.path.dirname(copy), exist_ok=True)
            with open(copy, "w", encoding="utf-8") as file:
                file.write(self.read(path))
            os.chmod(copy, os.stat(os.path.join(ROOT, path)).st_mode)
        port = self.ports[6379]
        write_script(os.path.join(directory, "build/cartwheel"),
                     'case "$*" in *--port*) ;; *) set -- "$@" --port %d ;; esac\nexec %s "$@" %s'
                     % (port, shlex.quote(BINARY), SLOW_MACHINE))
        write_script(os.path.join(directory, "build/cartwheelctl"),
                     'exec %s -p %d --yes "$@"' % (shlex.quote(CTL), port))
        write_script(os.path.join(directory, "bin/redis-cli"),
                     'exec %s -p %d "$@"' % (shutil.which("redis-cli"), port))

    def read(self, path):
        return read_page(path, self.ports)


class Shell:
    """A bash whose output is a terminal: redis-cli writes for people there."""

    def __init__(self, directory, start=subprocess.Popen):
        self.output, end = pty.openpty()
        path = "%s/bin:%s" % (directory, os.environ["PATH"])
        self.process = start(
            ["bash", "--norc", "-o", "pipefail"], stdin=subprocess.PIPE, stdout=end, stderr=end,
            cwd=directory, env=dict(os.environ, TERM="dumb", PATH=path), start_new_session=True)
        os.close(end)

    def run(self, command):
        """(status, output)"""
        self.process.stdin.write(("%s\necho '%s' $?\n" % (command, DONE)).encode())
        self.process.stdin.flush()
        said, deadline = "", time.monotonic() + PATIENCE
        while not (ended := re.search("^%s (\\d+)\n" % DONE, said, re.M)):
            left = deadline - time.monotonic()
            if left <= 0 or not select.select([self.output], [], [], left)[0]:
                raise TimeoutError("%s: %s" % (command, said))
            said += os.read(self.output, 1 << 16).decode().replace("\r", "")
        # A terminal no longer shows a line of progress that was erased.
        return int(ended[1]), re.sub(r"(?m)^.*\x1b\[K", "", said[:ended.start()])

    def close(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.process.stdin.close()
        os.close(self.output)


def processes_in(directory):
    """Returns {id: words} of the processes that work in or below the directory."""
    found = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        try:
            if (os.readlink("/proc/%s/cwd" % name) + "/").startswith(directory + "/"):
                with open("/proc/%s/cmdline" % name, encoding="utf-8") as file:
                    found[int(name)] = file.read().split("\0")
        except OSError:
            pass  # it has ended
    return found


class HostConnection(Connection):
    """A connection to any loopback address."""

    def __init__(self, address):
        self.socket = socket.create_connection(address, timeout=PATIENCE)
        self.buffer = b""


class PageTest(unittest.TestCase):
    """Follows pages in one shell. Before each command it waits for the ring, as a reader would."""

    FILES = ()

    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="cartwheel-page-")
        self.addCleanup(temporary.cleanup)
        self.directory = os.path.realpath(temporary.name)
        self.checkout = Checkout(self.directory, self.FILES)
        self.addCleanup(self.end_all)
        self.shell = Shell(self.directory)
        self.addCleanup(self.shell.close)

    def start_demo(self):
        """Starts the ring of `make run`."""
        demo = self.enterContext(subprocess.Popen(
            ["build/cartwheelctl", "demo", "--dir", "data", "--server", "build/cartwheel",
             "--http-port", "0", "-p", str(self.checkout.ports[7001])],
            cwd=self.directory, stdout=subprocess.PIPE, text=True))
        self.addCleanup(demo.kill)
        self.assertTrue(any(line.startswith("ready:") for line in demo.stdout))

    def end_all(self):
        for process in processes_in(self.directory):
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, signal.SIGKILL)
        wait_until(lambda: not processes_in(self.directory), "all have ended", PATIENCE)

    def nodes(self):
        """The addresses of the running nodes."""
        return {(words[words.index("--bind") + 1] if "--bind" in words else "127.0.0.1",
                 int(words[words.index("--port") + 1]))
                for words in processes_in(self.directory).values() if words[0] == BINARY}

    def password(self):
        """The password of the nodes, if they have one."""
        return None

    def connect(self, address):
        connection = HostConnection(address)
        if self.password():
            connection.ask("AUTH", self.password())
        return connection

    def is_settled(self):
        """Whether all running nodes serve and see each other, and no data has yet to move."""
        running = self.nodes()
        try:
            for address in running:
                with self.connect(address) as connection:
                    members = [pairs(member) for member in connection.call("DYN.NODES")]
                    status = pairs(connection.call("DYN.STATUS"))
                    connection.call("EXISTS", "greeting")
                serving = {(member["host"].decode(), member["port"]) for member in members
                           if member["alive"] and member["status"] == b"normal"}
                if not running <= serving or any(status[name] for name in (
                        "ring-phase", "left-over-slots", "may-have-lost", "hints-pending")):
                    return False
        except (OSError, ReplyError):
            return False
        return True

    def follow(self, page, least):
        """Runs the page's commands, of which it must have at least `least`."""
        commands = commands_of(page)
        self.assertGreaterEqual(len(commands), least)
        for machine, text, answer in commands:
            count = len(self.nodes())
            if text.startswith("build/cartwheel "):
                self.start(machine, text)
                count += 1
            else:
                if not re.search(r"cartwheelctl .*(join|replace) \d", text):  # that node is alone
                    wait_until(self.is_settled, "the ring settles before: " + text, PATIENCE)
                self.say(text, answer)
                count -= bool(re.search(r"^kill (?!\$FOLLOWER)|SHUTDOWN|DYN\.LEAVE| leave \d",
                                        text))
            wait_until(lambda: len(self.nodes()) == count, "%d nodes after: %s" % (count, text),
                       PATIENCE)

    def start(self, machine, text):
        """A machine is a directory with the build and a copy of ring.conf."""
        if machine:
            text = ("(mkdir -p {0} && cp -r ring.conf build {0} && cd {0} && exec {1}) &"
                    .format(machine, text))
        self.shell.run("{ %s } >> started.log 2>&1" % text)

    def say(self, text, answer):
        # A removal fails until the node has been silent for a while, as the page says. A join fails
        # until the new node listens.
        deadline = time.monotonic() + PATIENCE
        status, said = self.shell.run(text)
        too_early = "is still heard|is not silent|still runs: use|start the new node"
        while re.search(too_early, said) and time.monotonic() < deadline:
            time.sleep(0.1)
            status, said = self.shell.run(text)
        self.assertEqual(status, 0, "%s: %s" % (text, said))
        self.assertNotRegex(said, r"(?m)\(error\)|^(ERR|NOAUTH|IOERR)|AUTH failed", text)
        if answer:
            pattern = re.sub(r'"[^"]*\\\.\\\.\\\."', '"[^"]*"', re.escape(answer))
            self.assertRegex(said, "^%s$" % pattern, text)
