"""The Helm chart with real peers: Kubernetes's API server, an S3 server, and Prometheus.

`make applications` runs this. Each peer listens on the loopback of a machine of the tests' own
network, which has no way out."""

import functools
import json
import os
import re
import subprocess
import urllib.parse

import yaml

from certificates import Authority
from chart import CHART, EVERYTHING, NAMESPACE, PLATFORM, ZONES, make_parent, of_kind, program
from chart_files import PROFILES
from cluster import PATIENT_SECONDS, wait_until
from kubelet import Release
from on_machines import main

SLOW_SECONDS = 3 * PATIENT_SECONDS


class WithPeers(Release):
    def setUp(self):
        super().setUp()
        self.machine = self.network.machine()
        self.environment = {"PATH": self.path, "HOME": str(self.scratch)}

    def start(self, name, *words):
        with open(self.scratch / (name + ".log"), "ab") as log:
            return self.machine.start([program(name), *map(str, words)], stdout=log, stderr=log,
                                      env=self.environment, cwd=self.scratch)

    def tool(self, name, *words, given=""):
        """Returns the exit status, and the output or else the errors."""
        process = self.machine.start(
            [program(name), *map(str, words)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, text=True, env=self.environment, cwd=self.scratch)
        output, errors = process.communicate(given, SLOW_SECONDS)
        return process.returncode, errors if process.returncode else output

    def must(self, *words, given=""):
        status, said = self.tool(*words, given=given)
        self.assertEqual(status, 0, said)
        return said

    def await_peer(self, name, *words):
        wait_until(lambda: self.tool(*words)[0] == 0,
                   lambda: (self.scratch / (name + ".log")).read_text()[-3000:], SLOW_SECONDS)


def definition_of(kind):
    """It stands in for the Prometheus Operator's, and checks no field."""
    group, plural = "monitoring.coreos.com", kind.lower() + "s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {"group": group, "scope": "Namespaced",
                     "names": {"kind": kind, "plural": plural},
                     "versions": [{"name": "v1", "served": True, "storage": True,
                                   "schema": schema}]}}


class ApiServer(WithPeers):
    def setUp(self):
        super().setUp()
        keys = Authority(self.scratch / "keys", "rsa:2048")
        (self.scratch / "tokens").write_text("token,admin,admin,system:masters\n")
        config = self.environment["KUBECONFIG"] = str(self.scratch / "kubeconfig")
        for words in (("set-cluster", "own", "--server=https://127.0.0.1:6443",
                       "--certificate-authority", keys.path("ca.crt")),
                      ("set-credentials", "admin", "--token=token"),
                      ("set-context", "own", "--cluster=own", "--user=admin", "--namespace",
                       NAMESPACE), ("use-context", "own")):
            self.must("kubectl", "config", *words)
        etcd = "http://127.0.0.1:2379"
        self.start("etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
                   "--listen-peer-urls=http://127.0.0.1:2380")
        self.start("kube-apiserver", "--etcd-servers", etcd, "--bind-address=127.0.0.1",
                   "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
                   "--tls-cert-file", keys.path("server.crt"), "--tls-private-key-file",
                   keys.path("server.key"), "--service-account-key-file", keys.path("client.crt"),
                   "--service-account-signing-key-file", keys.path("client.key"),
                   "--service-account-issuer=https://127.0.0.1:6443", "--token-auth-file=tokens",
                   "--authorization-mode=RBAC", "--service-cluster-ip-range=10.0.0.0/24")
        self.await_peer("kube-apiserver", "kubectl", "get", "--raw", "/readyz")
        self.start("kube-controller-manager", "--kubeconfig", config, "--secure-port=0",
                   "--leader-elect=false",
                   "--controllers=statefulset,job,serviceaccount,garbagecollector",
                   "--flex-volume-plugin-dir", self.scratch / "plugins")
        self.must("kubectl", "create", "namespace", NAMESPACE)
        self.must("kubectl", "label", "namespace", NAMESPACE,
                  "pod-security.kubernetes.io/enforce=restricted")
        self.await_peer("kube-controller-manager", "kubectl", "get", "serviceaccount", "default")

    def helm(self, release, chart=CHART, **values):
        return self.tool("helm", "upgrade", "--install", release, chart, "--values", "-",
                         "--reset-values", given=json.dumps(values))

    def assert_helm(self, status, text, **values):
        done = self.helm("cartwheel", **values)
        self.assertEqual(done[0], status, done[1])
        self.assertIn(text, done[1])
        return done[1]

    def define_kinds(self):
        for kind in "PodMonitor", "PrometheusRule":
            self.must("kubectl", "create", "-f", "-", given=json.dumps(definition_of(kind)))
        self.must("kubectl", "wait", "--for=condition=Established", "crd", "--all")

    def await_pods(self, release, component, count):
        def pods():
            selector = (f"app.kubernetes.io/instance={release},"
                        f"app.kubernetes.io/component={component}")
            found = self.must("kubectl", "get", "pods", "-ojson", "-l", selector)
            return json.loads(found)["items"]
        wait_until(lambda: len(pods()) == count, lambda: self.must("kubectl", "get", "events"))
        return pods()

    def test_it_accepts_each_recipe_and_admits_the_pods(self):
        self.define_kinds()
        for profile in PROFILES:
            for zones in ZONES[:1], ZONES:
                release = f"{profile}{len(zones)}"
                status, said = self.helm(release, profile=profile, zones=zones, **EVERYTHING)
                self.assertEqual(status, 0, said)
                hosts = {"{hostname}.{subdomain}.".format(**pod["spec"]) + NAMESPACE + ".svc"
                         for pod in self.await_pods(release, "node", 3)}
                config = self.must("kubectl", "get", "configmap", release + "-cartwheel", "-ojson")
                self.assertEqual(set(re.findall(r"seeds (\S+?):16379", config)), hosts)
        self.must("kubectl", "create", "job", "now", "--from=cronjob/store3-cartwheel-backup")
        self.await_pods("store3", "backup", 1)

    def test_an_upgrade_keeps_the_secrets_the_recipe_and_the_members(self):
        def secrets():
            return json.loads(self.must("kubectl", "get", "secret", "cartwheel", "-ojson"))["data"]

        assert_helm = functools.partial(self.assert_helm, zones=ZONES)
        assert_helm(1, "multiple of the 3 zones", nodes=4)
        assert_helm(0, "redis://cartwheel.shop.svc:6379")
        first = secrets()
        assert_helm(0, "send ACL LOAD", nodes=6, users={"app": "+get"})
        self.await_pods("cartwheel", "node", 6)
        self.assertLess(first.items(), secrets().items())
        assert_helm(1, "profile is store, and cannot change", nodes=6, profile="cache")
        assert_helm(1, "drop the pod cartwheel-east-0", nodes=6, zones=[])
        assert_helm(1, "drop the pod cartwheel-north-1", left=["cartwheel-east-1"])
        assert_helm(0, "Restart them in turn", left=[f"cartwheel-{zone}-1" for zone in ZONES])
        for name in "nameOverride", "fullnameOverride":
            assert_helm(1, "nameOverride=cartwheel and fullnameOverride=cartwheel", **{name: "new"})
        rotated = {"cluster-secret": "bmV3", "accepted-secret": first["cluster-secret"]}
        self.must("kubectl", "patch", "secret", "cartwheel", "-p", json.dumps({"data": rotated}))
        first |= rotated
        self.assertNotIn("ACL LOAD", assert_helm(0, "Clients reach"))
        self.must("helm", "uninstall", "cartwheel")
        assert_helm(0, "Clients reach")
        self.assertEqual(secrets(), first)

    def test_it_accepts_the_chart_twice_under_one_parent(self):
        self.define_kinds()
        parent = make_parent(self.scratch / "app", "cache", "jobs")
        common = {**EVERYTHING, **PLATFORM, "enabled": True}
        values = {"cache": {**common, "profile": "cache", "nodes": 1, "nameOverride": "hot"},
                  "jobs": {**common, "zones": ["US_East.1", 2, "c"], "fullnameOverride": "redis",
                           "config": {"site": "b", "strict": 1}, "existingSecret": "shared",
                           "seeds": ["a.example:16379"], "domain": "b.example"}}
        for _ in "install", "upgrade":
            status, said = self.helm("app", parent, **values)
            self.assertEqual(status, 0, said)
        self.assertEqual({pod["metadata"]["name"] for pod in self.await_pods("app", "node", 4)},
                         {"app-hot-0", "redis-us-east-1-0", "redis-2-0", "redis-c-0"})
        self.must("kubectl", "create", "job", "now", "--from=cronjob/redis-backup")
        self.await_pods("app", "backup", 1)

    def test_a_volume_grows_by_the_steps_of_the_refusal(self):
        def ids():
            return {pod["metadata"]["uid"] for pod in self.await_pods("cartwheel", "node", 3)}

        def config():
            return self.must("kubectl", "get", "configmap", "cartwheel", "-oyaml")
        self.assert_helm(0, "Clients reach", storage={"size": "1024Mi"})
        pods, before = ids(), config()
        self.assert_helm(1, "cannot change", storage={"size": "1Gi", "className": "fast"})
        said = self.assert_helm(1, "has the size 1Gi", storage={"size": "1.5Ti"}, nodes=4)
        self.assertEqual(config(), before)
        # Kubernetes refuses this one, after the ConfigMap has changed. Its fourth pod never ran.
        self.assert_helm(1, "No Name", storage={"size": 2 ** 30}, nodes=4,
                         extraContainers=[{"name": "No Name", "image": "any"}])
        self.assert_helm(0, "Clients reach", storage={"size": "1024Mi"})
        claims, delete = re.findall("`(kubectl .*?)`", said)
        self.assertEqual(self.must(*claims.split(), "-oname").count("/data-cartwheel-"), 3)
        self.must(*delete.split())
        self.assert_helm(0, "Clients reach", storage={"size": "1.5Ti"})
        self.assertEqual(ids(), pods)
        self.assert_helm(0, "Clients reach", storage={"size": "1536Gi"}, nodes=4)
        self.await_pods("cartwheel", "node", 4)
        self.assertIn("1536Gi", self.must("kubectl", "get", "pvc", "data-cartwheel-3", "-oyaml"))


class S3(WithPeers):
    REMOTE = {"RCLONE_CONFIG_S3_TYPE": "s3", "RCLONE_CONFIG_S3_PROVIDER": "SeaweedFS",
              "RCLONE_CONFIG_S3_ENDPOINT": "http://127.0.0.1:8333",
              "RCLONE_CONFIG_S3_ENV_AUTH": "false", "AWS_EC2_METADATA_DISABLED": "true",
              "RCLONE_RETRIES": "1", "RCLONE_LOW_LEVEL_RETRIES": "1"}
    KEYS = {"RCLONE_CONFIG_S3_ACCESS_KEY_ID": "ring", "RCLONE_CONFIG_S3_SECRET_ACCESS_KEY": "right"}
    OLD_SECONDS = 5  # in the place of the rule's two days

    def setUp(self):
        super().setUp()
        self.path += ":" + os.path.dirname(program("rclone"))
        self.environment |= self.REMOTE | self.KEYS
        (self.scratch / "s3.json").write_text(json.dumps({"identities": [{
            "name": "ring", "credentials": [{"accessKey": "ring", "secretKey": "right"}],
            "actions": ["Admin", "Read", "Write", "List"]}]}))
        self.start("weed", "-logtostderr", "server", "-dir=.", "-ip=127.0.0.1",
                   "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=64",
                   "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
                   f"-s3.localSocket={self.scratch}/s3.sock",
                   f"-filer.localSocket={self.scratch}/filer.sock")
        self.await_peer("weed", "rclone", "touch", "s3:backups/first")

    def start_prometheus(self):
        """It has the chart's rules, with short times."""
        rules = of_kind(self.objects, "PrometheusRule")[0]["spec"]
        for rule in (rule for group in rules["groups"] for rule in group["rules"]):
            rule |= {"for": "0s", "expr": rule["expr"].replace("2 * 86400", str(self.OLD_SECONDS))}
        (self.scratch / "rules.yml").write_text(yaml.safe_dump(rules))
        (self.scratch / "prometheus.yml").write_text(yaml.safe_dump({
            "global": {"scrape_interval": "500ms", "evaluation_interval": "500ms"},
            "rule_files": ["rules.yml"],
            "scrape_configs": [{"job_name": NAMESPACE + "/cartwheel", "static_configs": [
                {"targets": [pod.machine.address + ":8001" for pod in self.pods]}]}]}))
        self.start("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series",
                   "--web.listen-address=127.0.0.1:9090")
        self.await_peer("prometheus", "curl", "-f", "http://127.0.0.1:9090/-/ready")

    def await_alerts(self, *names):
        def firing():
            query = urllib.parse.quote('ALERTS{alertname=~"CartwheelBackup.*"}')
            found = self.must("curl", "-f", "http://127.0.0.1:9090/api/v1/query?query=" + query)
            return re.findall(r'"alertname":"Cartwheel(\w+)"', found)
        wait_until(lambda: firing() == list(names), firing)

    def last_backup(self):
        return re.search(r"^cartwheel_last_backup_timestamp_seconds (.*)",
                         self.pods[0].get("/metrics")[1], re.M)[1]

    def assert_upload_fails(self):
        before = self.last_backup()
        self.secrets["s3"] = {**self.KEYS, "RCLONE_CONFIG_S3_SECRET_ACCESS_KEY": "wrong"}
        status, log = self.run_backup(self.machine)
        self.assertEqual((status, self.last_backup()), (1, before), log)
        self.assertRegex(log, "(?s)SignatureDoesNotMatch.*this backup does not count")

    def assert_upload_works(self):
        self.secrets["s3"] = self.KEYS
        status, log = self.run_backup(self.machine)
        self.assertEqual(status, 0, log)

    def test_a_backup_is_restored_from_there_and_a_failed_upload_fires_the_alert(self):
        self.install(zones=ZONES, prometheus=EVERYTHING["prometheus"], backup={
            "command": "rclone rcat s3:backups/ring.rdb", "image": "any", "env": self.REMOTE,
            "envSecret": "s3"})
        self.start_prometheus()
        self.cli("SET", "small", "fits into the pipe")
        self.assert_upload_fails()
        self.await_alerts("BackupMissing")
        # This is more than one part of an upload.
        self.pods[0].run("sh", "-c", "head -c 12000000 /dev/urandom | redis-cli -x SET large")
        digest = ("EVAL", "return redis.sha1hex(redis.call('GET', KEYS[1]))", 1, "large")
        before = self.cli(*digest)
        self.assertRegex(before, "^[0-9a-f]{40}$")
        self.assert_upload_works()
        self.await_alerts()
        self.assert_upload_fails()
        self.await_alerts("BackupOld")
        self.assertEqual((self.cli("FLUSHALL"), self.cli("DBSIZE")), ("OK", "0"))
        self.environment["REDISCLI_AUTH"] = self.secrets["cartwheel"]["password"]
        self.must("sh", "-c", f"{program('rclone')} cat s3:backups/ring.rdb | "
                  f"cartwheelctl -h {self.pods[0].machine.address} restore -")
        self.assertEqual((self.cli("GET", "small"), self.cli(*digest)),
                         ("fits into the pipe", before))
        self.assert_upload_works()
        self.await_alerts()


if __name__ == "__main__":
    main()
