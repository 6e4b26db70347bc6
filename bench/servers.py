"""The line-ups that the benchmarks compare, such as one node, a ring, or Valkey with replicas.

redis-tests/cluster.py starts the processes, talks to them and ends them. Each has its own directory
under one temporary directory."""

import os
import shutil
import signal
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "redis-tests"))
from chaos import Program
from cluster import Node, free_ports, wait_until


class Failure(Exception):
    """The bench cannot go on; the message says why, in one line."""


def memory_kib(pid, field):
    """VmRSS or VmHWM of a process."""
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        for line in status:
            if line.startswith(field + ":"):
                return int(line.split()[1])
    raise Failure(f"no {field} of process {pid}")


def thread_us(pid, thread):
    """Microseconds that one thread has run."""
    with open(f"/proc/{pid}/task/{thread}/schedstat", encoding="ascii") as times:
        return int(times.read().split()[0]) / 1000


def processor_us(pid):
    """Microseconds that all threads of a process have run."""
    return sum(thread_us(pid, thread) for thread in os.listdir(f"/proc/{pid}/task"))


def call(node, *command, timeout=20):
    with node.connect(timeout) as connection:
        return connection.call(*command)


def log_end(node):
    return " | ".join(node.log().splitlines()[-5:]) or "(nothing logged)"


def stop(node):
    """Stops a server as an operator would. It must end well."""
    if node.process is not None and (status := node.stop()) != 0:
        how = "did not stop in time" if status is None else f"ended with status {status}"
        raise Failure(f"the server on port {node.port} {how}: {log_end(node)}")


class Cartwheel(Node):
    """A node with the server's own defaults, not those of the tests. `words` are its flags."""

    def __init__(self, binary, port, bus_port, directory, seeds, words):
        super().__init__(port, bus_port, directory, seeds, {})
        self.binary, self.options, self.words = binary, {}, words

    def command(self):
        return [*super().command(), *self.words]


class Rival(Node):
    """redis-server, Valkey or Kvrocks."""

    def __init__(self, binary, directory, words):
        super().__init__(free_ports(1)[0], None, directory, "", {})
        self.binary, self.words = binary, words

    def command(self):
        return [self.binary, "--bind", "127.0.0.1", "--port", str(self.port),
                "--dir", self.directory, *self.words]

    def ready(self, members):
        return self.serves()


class Stage:
    """The running servers. As a context manager, it ends them and removes their directory."""

    def __init__(self, cartwheel, parent, rival=None):
        self.cartwheel = cartwheel
        self.rival = rival  # the program of the other store, if it is not the one on the PATH
        self.root = tempfile.mkdtemp(prefix="cartwheel-bench-", dir=parent)
        self.running = []
        self.seeds = ""  # of the running Cartwheel nodes
        self.proxy = None

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self._clear()
        shutil.rmtree(self.root, ignore_errors=True)

    def _clear(self):
        for node in self.running:
            node.kill()
            shutil.rmtree(node.directory, ignore_errors=True)
        self.running = []
        if self.proxy is not None:
            self.proxy.close()
            self.proxy = None

    def _start(self, node):
        self.running.append(node)
        node.start()
        return node

    def _start_rival(self, kind, extra):
        if kind == "kvrocks":
            binary, words = self.rival or kind, ["--log-dir", "stdout"]
        else:
            binary = self.rival or kind.split("-")[0] + "-server"
            words = ["--save", "", "--appendonly", "yes", "--repl-diskless-sync-delay", "0",
                     "--appendfsync", "always" if kind.endswith("always") else "everysec"]
        self._start(Rival(binary, tempfile.mkdtemp(dir=self.root), [*words, *extra]))

    def _start_node(self, port, bus, words):
        directory = tempfile.mkdtemp(dir=self.root)
        return self._start(Cartwheel(self.cartwheel, port, bus, directory, self.seeds, words))

    def _start_ring(self, kind, extra, fault_proxy):
        count = {"one": 1, "five": 5}.get(kind, 3)
        buses = announced = free_ports(count)
        if fault_proxy:
            announced = free_ports(count)
            self.proxy = Program(fault_proxy, *(f"{a}:{bus}" for a, bus in zip(announced, buses)))
            self.proxy.read()
        self.seeds = ",".join(f"127.0.0.1:{bus}" for bus in announced) if count > 1 else ""
        words = ["--n", "1", "--r", "1", "--w", "1"] if count == 1 else []
        if kind.endswith("always"):
            words += ["--fsync", "always"]
        if kind.endswith("cluster"):
            words += ["--redis-mode", "cluster"]
        for port, bus, told in zip(free_ports(count), buses, announced):
            self._start_node(port, bus, ["--announce-bus-port", str(told), *words, *extra])

    def _add_replicas(self, kind, extra):
        primary = self.running[0]
        for _ in range(2):
            self._start_rival(kind, ["--replicaof", "127.0.0.1", str(primary.port), *extra])
        self._await(lambda: call(primary, "INFO", "replication").count(b"state=online") == 2,
                    lambda: f"{kind}: the replicas follow: {log_end(self.running[-1])}")

    @staticmethod
    def _await(true, what):
        try:
            wait_until(true, what)
        except (AssertionError, RuntimeError) as error:
            raise Failure(str(error)) from None

    def start(self, kind, extra=(), fault_proxy=None, delay_ms=0):
        """Starts `redis`, `redis-always`, `valkey`, `valkey-replicas`, `kvrocks`, `one`, `three`,
        `three-always`, `three-cluster` or `five`. Returns the nodes once they serve. `extra` are
        further options. If `fault_proxy` is that program's absolute path, each message between
        nodes takes `delay_ms`."""
        if kind.startswith(("redis", "valkey", "kvrocks")):
            self._start_rival(kind, extra)
        else:
            self._start_ring(kind, extra, fault_proxy)
        self.wait_until_ready()
        if kind.endswith("replicas"):
            self._add_replicas(kind, extra)
        if self.proxy is not None:
            self.proxy.ask("delay", "*", "*", delay_ms)
        return self.running

    def join(self, words=()):
        """Starts one more node, which joins the others, and returns it."""
        return self._start_node(*free_ports(2), words)

    def wait_until_ready(self):
        for node in self.running:
            self._await(lambda: node.ready(len(self.running)),
                        lambda: f"the server on port {node.port} serves: {log_end(node)}")

    def stop(self):
        """Stops all servers at once, and removes their data."""
        try:
            for node in self.running:
                if node.process is not None:
                    node.process.send_signal(signal.SIGTERM)
            for node in self.running:
                stop(node)
        finally:
            self._clear()
