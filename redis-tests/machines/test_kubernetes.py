"""Runs the scripts and probes of deploy/kubernetes.yaml. The test plays the kubelet. Each pod is a
machine with a new address, and its names have only IPv6 addresses."""

import contextlib
import http.client
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

import yaml

from cluster import BINARY, PATIENT_SECONDS, REPLICA_TIMEOUT, ROOT, Connection, wait_until
from name_server import NameServer
from network import Network
from on_machines import main

CONFIG, *_, PODS = yaml.safe_load_all(pathlib.Path(ROOT, "deploy/kubernetes.yaml").read_text())
CONTAINER, = PODS["spec"]["template"]["spec"]["containers"]
PASSWORD = "the-first-password"
KEYS = 100


class Pod:
    def __init__(self, test, number):
        self.name = f"cartwheel-{number}"
        self.host = f"{self.name}.cartwheel-nodes.shop.svc"
        self.address = self.host + ":6379"
        self.volume = test.scratch / self.name
        self.volume.mkdir(exist_ok=True)
        self.own = pathlib.Path(tempfile.mkdtemp(dir=test.scratch))
        self.mounts = {"/var/lib/cartwheel": self.volume, "/run/pod": self.own,
                       "/run/config": self.own, "/run/secrets/cartwheel": test.scratch}
        (self.own / "cartwheel.conf").write_text(
            self.mounted(CONFIG["data"]["cartwheel.conf"]) +
            f"node-timeout 1500\nreplica-timeout {REPLICA_TIMEOUT}\n")
        self.machine = test.network.machine()
        self.machine.add_ipv6()
        self.machine.use_name_servers(test.names.address)
        for name in (self.host, self.name + ".cartwheel-nodes"):
            test.names.records[name] = [self.machine.address6]
        self.start_container()

    def mounted(self, text):
        for path, folder in self.mounts.items():
            text = text.replace(path, str(folder))
        return text

    def run(self, words, **how):
        fields = {"metadata.name": self.name, "metadata.namespace": "shop"}
        environment = {entry["name"]: fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
                       for entry in CONTAINER["env"]}
        environment["PATH"] = os.path.dirname(BINARY) + ":" + os.environ["PATH"]
        return self.machine.start([self.mounted(word) for word in words],
                                  env={**os.environ, **environment}, **how)

    def start_container(self):
        with open(self.own / "log", "ab") as log:
            self.container = self.run(CONTAINER["command"], stdout=log, stderr=log)

    def log(self):
        return (self.own / "log").read_text()

    def get(self, path, host=None, **headers):
        with self.machine.inside(), contextlib.closing(http.client.HTTPConnection(
                host or self.machine.address6, 8001, timeout=PATIENT_SECONDS)) as connection:
            try:
                connection.request("GET", path, headers=headers)
                response = connection.getresponse()
            except OSError as error:
                return 0, str(error)
            return response.status, response.read().decode()

    def passes(self, probe):
        return self.get(CONTAINER[probe + "Probe"]["httpGet"]["path"])[0] == 200

    def call(self, *words):
        with self.machine.inside(), Connection(6379, host=self.machine.address6) as client:
            client.call("AUTH", PASSWORD)
            return client.call(*words)

    def ctl(self, *words):
        process = self.run(["cartwheelctl", "-a", PASSWORD, *words], text=True,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        said = process.communicate(timeout=2 * PATIENT_SECONDS)[0]
        return process.returncode, said

    def begin_hook(self, silent_rounds=60):
        """No service needs the first pause here."""
        *shell, script = CONTAINER["lifecycle"]["preStop"]["exec"]["command"]
        script = script.replace("sleep 5;", "").replace("sleep 1;", "sleep 0.2;")
        self.hook = self.run([*shell, script.replace("-ge 60", f"-ge {silent_rounds}")],
                             stdout=subprocess.DEVNULL)

    def stop(self):
        self.container.terminate()
        return self.container.wait(PATIENT_SECONDS)

    def delete(self):
        self.begin_hook()
        self.hook.wait(PATIENT_SECONDS)
        return self.stop()


class Kubernetes(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.network = self.enterContext(contextlib.closing(Network(str(self.scratch))))
        self.names = self.enterContext(contextlib.closing(NameServer(self.network.machine(53))))
        self.write_secret(PASSWORD)
        self.pods = [Pod(self, number) for number in range(PODS["spec"]["replicas"])]
        self.await_well()
        self.pods[0].call("MSET", *(word for key in range(KEYS) for word in (key, "value")))

    def write_secret(self, password):
        (self.scratch / "secrets.conf").write_text(
            f"cluster-secret the-secret-of-these-pods\nrequirepass {password}\n")

    def await_well(self):
        def logs():
            return "\n".join(pod.log() for pod in self.pods)
        for pod in self.pods:
            wait_until(lambda: all(map(pod.passes, ("startup", "liveness", "readiness"))), logs)
        wait_until(lambda: f"well: {len(self.pods)} nodes" in self.pods[0].ctl("status")[1] and
                   self.pods[0].get("/safe-to-stop")[0] == 200, logs)

    def assert_held(self, pod, reason):
        def answer():
            return pod.get("/safe-to-stop")[1]
        wait_until(lambda: reason in answer(), answer)
        time.sleep(1)  # several rounds of the hook
        self.assertIsNone(pod.hook.poll())

    def test_an_update_waits_for_a_pod_that_is_down_also_after_a_new_password(self):
        host = self.pods[0].call("SENTINEL", "get-master-addr-by-name", "mymaster")[0].decode()
        self.assertIn(host, [pod.host for pod in self.pods])
        self.assertEqual(self.pods[0].get("/safe-to-stop", Stopping="yes")[0], 403)
        self.pods[0].container.kill()
        self.write_secret("another-password")
        self.pods[2].begin_hook()
        self.assert_held(self.pods[2], self.pods[0].address + " is down")
        self.assertEqual(self.pods[1].call("INCR", "served"), 1)
        self.pods[0] = Pod(self, 0)
        self.assertEqual(self.pods[2].hook.wait(PATIENT_SECONDS), 0)
        self.assertTrue(self.pods[0].passes("readiness"))
        # The kubelet ends the wait of a hook after the grace period of the pod, or of the probe.
        self.assertGreaterEqual(
            PODS["spec"]["template"]["spec"]["terminationGracePeriodSeconds"], 86400)
        for probe in ("startupProbe", "livenessProbe"):
            self.assertLessEqual(CONTAINER[probe]["terminationGracePeriodSeconds"], 60)

    def test_two_deleted_pods_take_turns_and_the_last_ones_go_together(self):
        for pod in self.pods[1:]:
            pod.begin_hook()
        wait_until(lambda: any(pod.hook.poll() is not None for pod in self.pods[1:]))
        first, second = sorted(self.pods[1:], key=lambda pod: pod.hook.poll() is None)
        self.assert_held(second, first.address + " stops first")
        self.assertEqual(first.stop(), 0)
        self.assert_held(second, first.address + " is down")
        self.pods[0].begin_hook()
        for pod in (second, self.pods[0]):
            self.assertEqual((pod.hook.wait(PATIENT_SECONDS), pod.stop()), (0, 0))
        self.pods = [Pod(self, number) for number in range(3)]
        self.await_well()
        self.assertEqual(self.pods[1].call("DBSIZE"), KEYS)

    def test_neither_a_lost_hook_nor_a_hung_node_holds_a_pod_for_ever(self):
        self.pods[0].get("/safe-to-stop", "127.0.0.1", Stopping="yes")
        wait_until(lambda: "stops first" in self.pods[1].get("/safe-to-stop")[1])
        wait_until(lambda: self.pods[1].get("/safe-to-stop")[0] == 200)
        self.pods[2].container.send_signal(signal.SIGSTOP)
        self.pods[2].begin_hook(silent_rounds=1)
        self.assertEqual(self.pods[2].hook.wait(PATIENT_SECONDS), 0)

    def test_a_pod_that_has_left_rests_and_a_new_one_joins(self):
        self.pods.append(Pod(self, 3))
        self.await_well()
        last = self.pods.pop()
        status, said = self.pods[0].ctl("leave", "--yes", last.address)
        self.assertEqual((status, last.container.wait(PATIENT_SECONDS)), (0, 0), said)
        last.start_container()
        wait_until(lambda: "Lower replicas" in last.log(), last.log)
        self.await_well()
        self.assertIsNone(last.container.poll())
        self.assertEqual(last.delete(), 0)
        self.pods.append(Pod(self, 3))
        self.await_well()
        self.assertEqual(len(list(last.volume.glob("left-*/store"))), 1)
        self.assertEqual(self.pods[3].call("DBSIZE"), KEYS)

    def test_the_advice_after_a_lost_volume_works(self):
        lost, asked = self.pods[0], self.pods[1]
        lost.container.kill()
        lost.container.wait()
        shutil.rmtree(lost.volume)
        self.pods[0] = Pod(self, 0)
        wait_until(lambda: "is the address of member" in self.pods[0].get("/ready")[1],
                   self.pods[0].log)
        for pod in self.pods[1:]:
            wait_until(lambda: f"replace {lost.address} NEW`; NEW may be the same address"
                       in pod.ctl("status")[1])
        for words in (("replace", "--yes", lost.address, lost.address), ("repair",)):
            status, said = asked.ctl(*words)
            self.assertEqual(status, 0, said)
        self.await_well()
        self.assertIn(f"cartwheel_stored_keys:{KEYS}\r", self.pods[0].call("INFO").decode())


if __name__ == "__main__":
    main()
