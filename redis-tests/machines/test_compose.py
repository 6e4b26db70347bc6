"""Runs the command and the configuration of deploy/compose.yaml. The test plays Docker's engine.
At each start, a container is a machine with a new address. Only a running one has a name."""

import contextlib
import os
import pathlib
import shutil
import signal
import unittest

import yaml

from balancer import HAPROXY, node_behind, start_balancer
from cluster import BINARY, PATIENT_SECONDS, REPLICA_TIMEOUT, ROOT, Connection, wait_until
from on_machines import PORT, MachineNode, MachinesTest, main
from recipe_pages import interpolated

COMPOSE = yaml.safe_load(pathlib.Path(ROOT, "deploy/compose.yaml").read_text())
FROM_ENV_FILE = "a-value-of-the-env-file"
RESTING = "This node has left its ring. Stop its container"


class Container(MachineNode):
    def __init__(self, test, name):
        super().__init__(None, os.path.join(test.directory, name), "")
        self.test, self.name, self.service = test, name, COMPOSE["services"][name]
        self.config = self.directory + ".conf"
        pathlib.Path(self.config).write_text(
            self.mounted(COMPOSE["configs"]["ring"]["content"]) +
            f"replica-timeout {REPLICA_TIMEOUT}\n")

    def mounted(self, text):
        volume = self.service["volumes"][0].partition(":")[2]
        config = self.service["configs"][0]["target"]
        return (interpolated(text, FROM_ENV_FILE).replace(volume, self.directory)
                .replace(config, self.config))

    def start(self):
        self.machine = self.test.network.machine()
        self.machine.use_name_servers(self.test.names.address)
        self.test.names.records[self.name] = [self.machine.address]
        path = os.path.dirname(BINARY) + ":" + os.environ["PATH"]
        # As in a container, the command is process 1, and gets only the signals that it handles.
        with open(self.log_path, "wb") as log:
            self.process = self.machine.start(
                ["unshare", "--pid", "--kill-child", "--mount-proc",
                 *map(self.mounted, self.service["command"])],
                env={**os.environ, "PATH": path}, stdout=log, stderr=log)

    def connect(self, timeout=PATIENT_SECONDS):
        connection = super().connect(timeout)
        connection.ask("AUTH", FROM_ENV_FILE)
        return connection

    def stop(self):
        pid = self.process.pid
        os.kill(int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text()), signal.SIGTERM)
        return self.wait_end()

    def wait_end(self):
        status = super().wait_end()
        del self.test.names.records[self.name]
        return status


class Compose(MachinesTest):
    def setUp(self):
        super().setUp()
        self.names = self.name_server()
        self.containers = [Container(self, name) for name in COMPOSE["services"]
                           if name != "balancer"]
        for container in self.containers:
            container.start()
        self.await_ring(self.containers)
        self.assertEqual(self.containers[0].ask("SET", "k", "kept"), "OK")

    def await_ring(self, members):
        for member in members:
            wait_until(lambda: member.ready(len(members)), member.log)

    def assert_keeps_the_key(self, members):
        self.await_ring(members)
        for member in members:
            wait_until(lambda: member.ask("GET", "k") == b"kept", member.log)

    def restart_after_status_0(self, container):
        """The policy `always` would do that too, but also after `docker compose stop`."""
        self.assertEqual(container.service["restart"], "unless-stopped")
        container.start()

    def reboot(self):
        for container in self.containers:
            self.assertEqual(container.stop(), 0, container.log())
        for container in reversed(self.containers):
            self.restart_after_status_0(container)

    def test_all_nodes_return_after_a_reboot(self):
        self.reboot()
        self.assert_keeps_the_key(self.containers)

    @unittest.skipUnless(HAPROXY, "needs haproxy")
    def test_the_balancer_finds_the_nodes_at_their_new_addresses(self):
        mounted, = COMPOSE["services"]["balancer"]["configs"]
        machine = self.network.machine()
        machine.use_name_servers(self.names.address)
        start_balancer(machine, COMPOSE["configs"][mounted["source"]]["file"])

        def reaches_all():
            addresses = set()
            with contextlib.suppress(OSError), contextlib.ExitStack() as stack, machine.inside():
                for _ in self.containers:
                    client = stack.enter_context(Connection(PORT))
                    client.call("AUTH", FROM_ENV_FILE)
                    addresses.add(node_behind(client))
            return addresses == {one.machine.address for one in self.containers}
        wait_until(reaches_all, "the balancer reaches all nodes")
        self.reboot()
        wait_until(reaches_all, "it reaches them again")

    def test_a_node_that_has_left_stays_out_until_its_volume_is_new(self):
        left, *others = self.containers
        self.assertEqual(left.ask("DYN.LEAVE"), "OK")
        self.assertEqual(left.wait_end(), 0, left.log())
        self.restart_after_status_0(left)
        left.await_log(RESTING)
        self.await_ring(others)
        self.reboot()
        left.await_log(RESTING)
        self.assert_keeps_the_key(others)
        self.assertIsNone(left.process.poll())
        self.assertIsInstance(left.ask("PING"), ConnectionRefusedError)
        self.assertEqual(left.stop(), 0)
        shutil.rmtree(left.directory)
        left.start()
        self.assert_keeps_the_key(self.containers)


if __name__ == "__main__":
    main()
