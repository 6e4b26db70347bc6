"""A base for tests of nodes that start from a configuration file, in a folder of their own."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from cluster import BINARY, PATIENT_SECONDS, Connection, free_ports, wait_until


class Configured(unittest.TestCase):
    """`folder` is the node's working directory, and `data` its `dir`."""

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cw-")))
        self.data = self.folder / "data"
        self.port, self.bus_port = free_ports(2)
        self.ports = ["--port", str(self.port), "--bus-port", str(self.bus_port)]

    def launch(self, text: str, *flags: str, **environment: str) -> "subprocess.Popen[bytes]":
        (self.folder / "redis.conf").write_text(text, encoding="utf-8")
        with open(self.folder / "log", "wb") as log:
            process = subprocess.Popen([BINARY, "redis.conf", *self.ports, *flags], cwd=self.folder,
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       env=dict(os.environ, **environment))
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def log(self) -> str:
        return (self.folder / "log").read_text(encoding="utf-8", errors="replace")

    def await_log(self, text: str) -> str:
        wait_until(lambda: text in self.log(), lambda: f"'{text}' in:\n{self.log()}")
        return self.log()

    def connect(self) -> Connection:
        client = Connection(self.port, PATIENT_SECONDS)
        self.addCleanup(client.close)
        return client

    def start(self, text: str, *flags: str) -> Connection:
        """Starts `process`, and returns a client once the node has loaded all."""
        self.process = self.launch(text, *flags)
        self.await_log(", data in ")
        client = self.connect()
        wait_until(lambda: "loading:1" not in str(client.ask("INFO", "persistence")), self.log)
        return client

    def refusal(self, text: str, *flags: str) -> str:
        self.assertEqual(self.launch(text, *flags).wait(PATIENT_SECONDS), 1, self.log())
        return self.log()
