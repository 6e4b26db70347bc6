"""Plays the kubelet for the objects of the Helm chart. Each pod is a machine of the tests' own
network, with the rendered command, variables and files. Only the paths of its volumes differ."""

import base64
import contextlib
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from certificates import Authority
from chart import NAMESPACE, of_kind, render
from cluster import BINARY, PATIENT_SECONDS, REPLICA_TIMEOUT, wait_until
from name_server import NameServer
from network import Network

SERVICE = f"cartwheel.{NAMESPACE}.svc"
DOMAIN = f"cartwheel-nodes.{NAMESPACE}.svc"


class Pod:
    def __init__(self, release, name, spec, machine):
        self.name, self.machine = name, machine
        self.host = release.hosts.get(name)
        self.container, = spec["containers"]
        self.own = pathlib.Path(tempfile.mkdtemp(dir=release.scratch))
        self.mounts = {mount["mountPath"]: self.own / mount["name"]
                       for mount in self.container["volumeMounts"]}
        (release.scratch / name).mkdir(exist_ok=True)
        (self.own / "data").symlink_to(release.scratch / name)  # it outlives the pod
        for volume in spec["volumes"]:
            (self.own / volume["name"]).mkdir()
            for file, text in release.files_of(volume).items():
                (self.own / volume["name"] / file).write_text(self.mounted(text))
        self.environment = {"PATH": release.path}
        for source in self.container.get("envFrom", ()):
            self.environment |= release.secrets[source["secretRef"]["name"]]
        for entry in self.container["env"]:
            source = entry.get("valueFrom", {})
            if key := source.get("secretKeyRef"):
                value = release.secrets[key["name"]][key["key"]]
            elif source:
                value = {"metadata.name": name}[source["fieldRef"]["fieldPath"]]
            else:
                value = self.mounted(self.expanded(entry["value"]))
            self.environment[entry["name"]] = value
        machine.use_name_servers(release.names.address)
        words = self.container["command"] + self.container.get("args", [])
        with open(self.own / "log", "ab") as log:
            self.process = self.start(map(self.expanded, words), stdout=log, stderr=log)

    def mounted(self, text):
        return re.sub("|".join(self.mounts), lambda found: str(self.mounts[found[0]]), text)

    def expanded(self, text):
        """Kubernetes replaces $(NAME) if it knows the variable, and $$ by $."""
        return re.sub(r"\$\$|\$\((\w+)\)", lambda found: self.environment.get(found[1], found[0])
                      if found[1] else "$", text)

    def start(self, words, **how):
        return self.machine.start([self.mounted(str(word)) for word in words],
                                  env=self.environment, **how)

    def run(self, *words):
        """As `kubectl exec`. Returns the exit status and the output."""
        process = self.start(words, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        said = process.communicate(timeout=2 * PATIENT_SECONDS)[0]
        return process.returncode, said

    def log(self):
        return (self.own / "log").read_text()

    def get(self, path, scheme="http"):
        """As a probe, it checks no certificate, and shows none."""
        return self.run("curl", "-fsk", f"{scheme}://{self.machine.address}:8001{path}")

    def passes_probes(self):
        probes = [self.container[kind + "Probe"]["httpGet"]
                  for kind in ("readiness", "liveness", "startup")]
        return all(self.get(probe["path"], probe["scheme"])[0] == 0 for probe in probes)

    def begin_hook(self):
        """No service needs the first pause here."""
        words = self.container["lifecycle"]["preStop"]["exec"]["command"]
        return self.start([word.replace("sleep 5", "") for word in words],
                          stdout=subprocess.DEVNULL)


class Release(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.network = self.enterContext(contextlib.closing(Network(str(self.scratch))))
        self.names = self.enterContext(contextlib.closing(NameServer(self.network.machine(53))))
        self.path = os.path.dirname(os.path.abspath(BINARY)) + ":" + os.environ["PATH"]
        self.secrets = {}
        self.hosts = {}
        self.pods = []
        self.tls_flags = []

    def make_certificate(self, secret):
        """It has the names that docs/reference/kubernetes.md asks for."""
        authority = Authority(self.scratch / "authority")
        authority.openssl(f"req -x509 {authority.new_key} -nodes -subj /CN=node -CA ca.crt "
                          "-CAkey ca.key -keyout tls.key -out tls.crt "
                          f"-addext subjectAltName=DNS:{SERVICE},DNS:*.{DOMAIN}")
        self.secrets[secret] = {name: (authority.directory / name).read_text()
                                for name in ("ca.crt", "tls.crt", "tls.key")}
        self.tls_flags = ["--tls", "--cacert", "/run/secrets/tls/ca.crt", "--cert",
                          "/run/secrets/tls/tls.crt", "--key", "/run/secrets/tls/tls.key"]

    def files_of(self, volume):
        if secret := volume.get("secret"):
            files = self.secrets[secret["secretName"]]
            return {item["path"]: files[item["key"]] for item in secret.get("items", ())} or files
        return next((found["data"] for found in of_kind(self.objects, "ConfigMap")
                     if {"name": found["metadata"]["name"]} == volume.get("configMap")), {})

    def render(self, release="cartwheel", **values):
        values["config"] = {"replica-timeout": REPLICA_TIMEOUT, **values.get("config", {})}
        self.objects = render(values, release)
        for secret in of_kind(self.objects, "Secret"):
            self.secrets.setdefault(secret["metadata"]["name"], {
                key: base64.b64decode(value).decode() for key, value in secret["data"].items()})
        self.specs = {f"{found['metadata']['name']}-{number}": found["spec"]["template"]["spec"]
                      for found in of_kind(self.objects, "StatefulSet")
                      for number in range(found["spec"]["replicas"])}
        service = of_kind(self.objects, "StatefulSet")[0]["spec"]["serviceName"]
        domain = values.get("domain", f"{service}.{NAMESPACE}.svc")
        self.hosts |= {name: f"{name}.{domain}" for name in self.specs}

    def start_pod(self, name):
        machine = self.network.machine()
        self.names.records[self.hosts[name]] = [machine.address]
        return Pod(self, name, self.specs[name], machine)

    def install(self, **values):
        self.render(**values)
        self.pods += [self.start_pod(name) for name in self.specs]
        self.names.records[SERVICE] = [self.pods[0].machine.address]
        self.await_well()

    def restart(self):
        """As `kubectl delete pod` for each in turn."""
        for place, pod in enumerate(self.pods):
            self.assertEqual(pod.begin_hook().wait(PATIENT_SECONDS), 0)
            pod.process.terminate()
            self.assertEqual(pod.process.wait(PATIENT_SECONDS), 0)
            self.pods[place] = self.start_pod(pod.name)
            wait_until(self.pods[place].passes_probes, self.pods[place].log)
        self.names.records[SERVICE] = [self.pods[0].machine.address]

    def ctl(self, *words):
        return self.pods[0].run("cartwheelctl", "-h", self.pods[0].host, *self.tls_flags, *words)

    def cli(self, *words):
        return self.pods[0].run("redis-cli", "-h", SERVICE, *self.tls_flags, *words)[1].strip()

    def logs_in(self, user, password):
        """Returns the set of the pods' answers."""
        return {pod.run("redis-cli", "AUTH", user, password)[1].strip() == "OK"
                for pod in self.pods}

    def await_well(self):
        def logs():
            return "\n".join([*(pod.log() for pod in self.pods), self.ctl("status")[1]])
        for pod in self.pods:
            wait_until(pod.passes_probes, logs)
        wait_until(lambda: f"well: {len(self.pods)} node" in self.ctl("status")[1], logs)

    def run_backup(self, machine):
        """Runs a job of the CronJob, and returns its exit status and its log."""
        job, = of_kind(self.objects, "CronJob")
        pod = Pod(self, "backup", job["spec"]["jobTemplate"]["spec"]["template"]["spec"], machine)
        return pod.process.wait(2 * PATIENT_SECONDS), pod.log()
