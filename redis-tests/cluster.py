"""Runs real Cartwheel nodes for the black box tests.

This module starts nodes on free ports and waits until they serve. Afterwards it ends them by pid
and removes their directories. Tests also take the names of resp_connection.py from here.

CARTWHEEL names the binary (default: build/cartwheel of this checkout)."""

import contextlib
import errno
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest

import reference_redis
import speed
from older_replies import UpdatedConnection
from resp_connection import Connection as Connection
from resp_connection import ReplyError as ReplyError
from resp_connection import encoded as encoded  # noqa: F401
from resp_connection import pairs as pairs

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BINARY = os.path.abspath(os.environ.get("CARTWHEEL", os.path.join(ROOT, "build", "cartwheel")))
IO_THREADS = os.environ.get("CARTWHEEL_IO_THREADS")  # for its nodes, unless a test chooses
# A wait for something that must happen fails after this time. It only ends a test that hangs.
PATIENT_SECONDS = 60
START_SECONDS = PATIENT_SECONDS
DEFAULT_REPLICA_TIMEOUT = 500
REPLICA_TIMEOUT = DEFAULT_REPLICA_TIMEOUT * speed.STRETCH
# For commands on many megabytes or elements. A sanitizer checks each byte of every copy.
BULK_SLOWDOWN = {"": 1, "thread": 10}.get(os.environ.get("CARTWHEEL_SANITIZE", ""), 4)
BULK_TIMEOUT = REPLICA_TIMEOUT * BULK_SLOWDOWN
SECRET = "the tests' own secret"
# Linux gives higher ports to any socket, even between free_ports and the start of a node.
PORTS = range(20000, 32768)
BUS = 10000  # a default bus port is this far above the port for clients
CLAIMS = []


def claim_port(port):
    """Whether the port is free now. If so, no other test gets it while this process lives."""
    claim = socket.socket(socket.AF_UNIX)
    try:
        claim.bind("\0cartwheel-test-port-%d" % port)
        with socket.socket() as listener:
            listener.bind(("127.0.0.1", port))
    except OSError as error:
        claim.close()
        if error.errno != errno.EADDRINUSE:
            raise
        return False
    CLAIMS.append(claim)
    return True


def free_ports(count):
    ports = []
    while len(ports) < count:
        port = random.SystemRandom().choice(PORTS)
        if claim_port(port):
            ports.append(port)
    return ports


def port_with_bus(count=1):
    """Returns the first of `count` free ports whose default bus ports are free, too."""
    while True:
        first = random.SystemRandom().randrange(11000, 20000 - count)
        if all(claim_port(port) and claim_port(port + BUS) for port in range(first, first + count)):
            return first


def wait_until(true, what="that", seconds=PATIENT_SECONDS):
    """Calls `true` until it returns true. After `seconds`, fails with the message `what`, which
    may be a function."""
    deadline = time.monotonic() + seconds
    while not true():
        if time.monotonic() > deadline:
            text = what() if callable(what) else what
            raise AssertionError("not within %d s: %s" % (seconds, text))
        time.sleep(0.05)


class Node:
    """One process."""

    def __init__(self, port, bus_port, directory, seeds, options):
        self.port = port
        self.bus_port = bus_port
        self.directory = directory
        self.seeds = seeds
        self.options = {"cluster_secret": SECRET, **options}
        if not speed.TIMED and "replica-timeout" not in options:
            self.options.setdefault("replica_timeout", REPLICA_TIMEOUT)
        self.process = None
        self.log_path = directory + ".log"
        self.environment = {}  # added to this process's environment
        self.binary = BINARY
        self.tls = None  # a client's SSLContext; with it, `port` is for TLS, and no port is plain
        self.login = ()  # the arguments of AUTH, for each connection

    def command(self):
        port = ["--port"] if self.tls is None else ["--port", "0", "--tls-port"]
        command = [self.binary, *port, str(self.port), "--bus-port", str(self.bus_port),
                   "--dir", self.directory]
        if self.seeds:
            command += ["--seeds", self.seeds]
        threads = {"io_threads": IO_THREADS} if IO_THREADS and self.binary == BINARY else {}
        for name, value in (threads | self.options).items():
            command += ["--" + name.replace("_", "-"), str(value)]
        return command

    def start(self):
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(self.command(), stdout=log, stderr=subprocess.STDOUT,
                                            stdin=subprocess.DEVNULL,
                                            env=dict(os.environ, **self.environment))

    def connect(self, timeout=20):
        connection = Connection(self.port, timeout, tls=self.tls)
        if self.login:
            connection.ask("AUTH", *self.login)
        return connection

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return log.read()

    def await_log(self, text, times=1):
        """Returns the log once it has the text. A line may come later than its event shows."""
        wait_until(lambda: self.log().count(text) >= times, lambda: f"'{text}' in:\n{self.log()}")
        return self.log()

    def await_down(self, peer_id):
        """Returns once the log's last line on that peer's state takes it for down."""
        pattern = rf"node {peer_id[:8]}\w* (is alive|does not answer: taken)"
        wait_until(lambda: re.findall(pattern, self.log())[-1:] == ["does not answer: taken"],
                   self.log)

    def kill(self):
        """kill -9, as a crash."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def stop(self):
        """SIGTERM; returns the exit status."""
        if self.process is None:
            return None
        self.process.send_signal(signal.SIGTERM)
        return self.wait_end()

    def wait_end(self, seconds=PATIENT_SECONDS):
        """Returns the exit status. If the process outlasts `seconds`, kills it and returns None."""
        try:
            status = self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            status = None
        self.process = None
        return status

    def serves(self):
        """True if the node accepts commands on data."""
        if self.process.poll() is not None:
            raise RuntimeError("node on port %d ended:\n%s" % (self.port, self.log()))
        try:
            with self.connect(5) as connection:
                return not isinstance(connection.ask("GET", "cluster.py"), ReplyError)
        except OSError:
            return False

    def id(self):
        with self.connect() as connection:
            reply = connection.ask("CLUSTER", "MYID")
            if isinstance(reply, ReplyError):  # a standalone node has no CLUSTER
                reply = pairs(connection.call("DYN.HEALTH"))["id"]
            return reply.decode()

    def status(self, name):
        """Returns one field of DYN.STATUS."""
        with self.connect() as connection:
            return pairs(connection.call("DYN.STATUS"))[name]

    def ready(self, members):
        """True if the node serves, and its ring is at rest with `members` live nodes."""
        if not self.serves():
            return False
        try:
            with self.connect(5) as connection:
                nodes = [pairs(node) for node in connection.call("DYN.NODES")]
                phase = pairs(connection.call("DYN.STATUS"))["ring-phase"]
        except (OSError, ReplyError):
            return False
        return phase == 0 and len(nodes) == members and all(
            node["alive"] == 1 and node["status"] == b"normal" for node in nodes)


class Cluster:
    """A context manager that runs `count` nodes in a temporary directory. If an option is a list,
    each node gets its own value from it. `tls` and `login` are those of Node."""

    def __init__(self, count=3, tls=None, login=(), **options):
        self.directory = tempfile.mkdtemp(prefix="cartwheel-test-")
        ports = free_ports(2 * count)
        clients, buses = ports[:count], ports[count:]
        known = options.get("announce_bus_port", buses)
        seeds = ",".join("127.0.0.1:%d" % port for port in known) if count > 1 else ""
        self.added = 0

        def options_of(i):
            return {name: value[i] if isinstance(value, list) else value
                    for name, value in options.items()}
        self.nodes = [Node(clients[i], buses[i], os.path.join(self.directory, "node%d" % i), seeds,
                           options_of(i)) for i in range(count)]
        for node in self.nodes:
            node.tls, node.login = tls, login

    def __enter__(self):
        return self.start()

    def __exit__(self, *unused):
        self.stop()

    def start(self):
        try:
            for node in self.nodes:
                node.start()
            self.wait_ready()
        except BaseException:
            self.stop()
            raise
        return self

    def new_node(self, seeds=None, **options):
        """Returns a new node, without starting it or adding it to `nodes`. By default, `nodes` are
        its seeds."""
        self.added += 1
        port, bus_port = free_ports(2)
        if seeds is None:
            seeds = ",".join("127.0.0.1:%d" % node.bus_port for node in self.nodes)
        return Node(port, bus_port, os.path.join(self.directory, "new%d" % self.added), seeds,
                    options)

    def add(self, **options):
        """Starts and returns one more node, which joins the ring."""
        node = self.new_node(**options)
        self.nodes.append(node)
        node.start()
        return node

    def wait_ready(self):
        deadline = time.monotonic() + START_SECONDS
        for node in self.nodes:
            while not node.ready(len(self.nodes)):
                if time.monotonic() > deadline:
                    raise RuntimeError("no ring of %d after %d s:\n%s" % (
                        len(self.nodes), START_SECONDS, "\n".join(n.log() for n in self.nodes)))
                time.sleep(0.05)

    def in_order_of(self, key, db=0):
        """The nodes in the order of the key's preference list."""
        with self.nodes[0].connect() as connection:
            connection.call("SELECT", db)
            ports = [entry[2] for entry in connection.call("DYN.PREFLIST", key)]
        ports += [node.port for node in self.nodes]
        return sorted(self.nodes, key=lambda node: ports.index(node.port))

    def master(self):
        """The node that SENTINEL names."""
        with next(node for node in self.nodes if node.process is not None).connect() as connection:
            port = int(connection.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[1])
        return next(node for node in self.nodes if node.port == port)

    def set_replica_timeout(self, milliseconds):
        """Holds at once, and after a restart. All nodes must run."""
        for node in self.nodes:
            node.options["replica_timeout"] = milliseconds
            with node.connect() as connection:
                connection.call("CONFIG", "SET", "replica-timeout", milliseconds)

    @contextlib.contextmanager
    def default_deadlines(self):
        """For short faults that must outlast a deadline. In the block, any request may time out."""
        self.set_replica_timeout(DEFAULT_REPLICA_TIMEOUT)
        yield
        self.set_replica_timeout(REPLICA_TIMEOUT)

    def stop(self):
        for node in self.nodes:
            if node.process is not None:
                node.process.send_signal(signal.SIGTERM)
        for node in self.nodes:
            node.stop()
        shutil.rmtree(self.directory, ignore_errors=True)


class WithThreeNodes(unittest.TestCase):
    """Tests that share a ring of three: `cluster`, and the `ports` of its nodes."""

    OPTIONS = {}

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, **cls.OPTIONS).start()
        cls.ports = [node.port for node in cls.cluster.nodes]

    @classmethod
    def tearDownClass(cls):
        cls.cluster.stop()

    def run_tool(self, *command, text=None, timeout=120):
        """Runs a program that must succeed, and returns its output."""
        words = [str(word) for word in command]
        done = subprocess.run(words, input=text, capture_output=True, text=True, timeout=timeout,
                              check=False)
        self.assertEqual(done.returncode, 0, (command, done.stdout[-2000:], done.stderr[-2000:]))
        return done.stdout


class RedisServer:
    """A redis-server without persistence, for comparison. Unless the test names a `program`, it
    is that of reference_redis.py, and has the replies of Redis 7.4."""

    def __init__(self, *options, program=None):
        self.is_older = program is None and reference_redis.IS_OLDER
        program = program or reference_redis.require()
        self.directory = tempfile.mkdtemp(prefix="redis-test-")
        self.port = free_ports(1)[0]
        self.process = subprocess.Popen(
            [program, "--port", str(self.port), "--save", "", "--appendonly", "no", "--dir",
             self.directory, *options], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            stdin=subprocess.DEVNULL)
        deadline = time.monotonic() + START_SECONDS
        while True:
            try:
                Connection(self.port, 5).close()
                break
            except OSError:
                if time.monotonic() > deadline:
                    self.stop()
                    raise
                time.sleep(0.02)

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.stop()

    def connect(self):
        return (UpdatedConnection if self.is_older else Connection)(self.port)

    def stop(self):
        self.process.terminate()
        self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)
