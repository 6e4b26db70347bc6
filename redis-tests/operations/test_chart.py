"""What the Helm chart renders, and which values it refuses. redis-tests/machines/ runs its pods."""

import pathlib
import re
import subprocess
import tempfile
import unittest

import yaml

from chart import (CHART, EVERYTHING, PEER, PLATFORM, ZONES, Refused, make_parent, of_kind, program,
                   render)
from cluster import BINARY, ROOT

WRONG = (
    ({"profile": "cash"}, "profile.*cache.*queue.*store"),
    ({"replicas": 5}, "replicas"),
    ({"nodes": 0}, "nodes.*minimum"),
    ({"nodes": "many"}, "nodes.*integer"),
    ({"nodes": 4, "zones": ZONES}, "multiple of the 3 zones"),
    ({"left": ["cartwheel-2"]}, "these values run that pod"),
    ({"zones": "east"}, "zones.*array"),
    ({"zones": ["a", "b", "a"]}, "zones.*(equal|unique)"),
    ({"zones": ["East 1"]}, "zones.*match"),
    ({"zones": ["z" * 43]}, "more than 52 characters"),
    ({"zones": ZONES, "nodeSelector": {"topology.kubernetes.io/zone": "a"}}, "which zones sets"),
    ({"zones": ["a_1", "A.1", "b"]}, "two zones give the name"),
    ({"profile": "cache", "resources": {"limits": None}}, "a cache needs"),
    ({"seeds": ["elsewhere:16379"]}, "seeds needs existingSecret"),
    ({"image": {"tag": 1.10}}, "tag.*string"),
    ({"config": {"strict": [1, 2]}}, "strict.*array"),
    ({"config": {"port": 7000}}, "port belongs to the chart"),
    ({"config": {"timeout": "0\nport 1"}}, "one line"),
    ({"users": {"default": "+@all"}}, "default cannot change"),
    ({"users": {"a b": "+@all"}}, "a name may have only"),
    ({"users": {"app": "+get\nroot +@all"}}, "one line"),
    ({"users": {"app": ">secret +@all"}}, "the Secret's key user-app"),
    ({"tls": {"clientCertificates": True}}, "needs tls.secret"),
    ({"backup": {"command": "cat"}}, "needs backup.image"),
    ({"backup": {"image": "rclone"}}, "there would be no backups"),
    ({"backup": {"follow": {"keep": 7}}}, "keep.*string"),
    ({"prometheus": {"rules": True}}, "needs prometheus.podMonitor"),
)


def selects(selector, template):
    return selector.items() <= template["metadata"]["labels"].items()


class WithFolder(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return self.folder / name


class Chart(WithFolder):
    def test_wrong_values_fail_with_the_reason(self):
        program("helm")
        for values, reason in WRONG:
            with self.subTest(values), self.assertRaisesRegex(Refused, reason):
                render(values)

    def test_it_passes_on_what_kubernetes_and_the_node_accept(self):
        objects = render("""
            zones: [US_East.1, 2]
            nodes: 2
            resources: {limits: {memory: 2147483648}, requests: {cpu: 1e0}}
            storage: {size: 1.5Ti}
            backup: {command: cat, image: any, schedule: "@every 6h"}
            config: {n: 5, read-lease: off, tls-auth-clients-user: off, protected-mode: no,
                     appendfsync: always, rename-command: [KEYS "", DEBUG ""], save: ["", ""],
                     client-output-buffer-limit: [normal 1gb 0 0, pubsub 8mb 0 0]}""")
        self.assertEqual(
            {one["metadata"]["name"]: [*one["spec"]["template"]["spec"]["nodeSelector"].values()]
             for one in of_kind(objects, "StatefulSet")},
            {"cartwheel-us-east-1": ["US_East.1"], "cartwheel-2": ["2"]})
        text = of_kind(objects, "ConfigMap")[0]["data"]["cartwheel.conf"]
        options = text.partition("users.acl\n")[2]
        self.assertEqual(options.splitlines(), [
            "appendfsync always", "client-output-buffer-limit normal 1gb 0 0",
            "client-output-buffer-limit pubsub 8mb 0 0", "n 5", "protected-mode no",
            "read-lease off", 'rename-command KEYS ""', 'rename-command DEBUG ""', 'save ""',
            'save ""', "tls-auth-clients-user off"])
        subprocess.run([BINARY, self.write("node.conf", options), "--check-config", "--dir",
                        self.folder], check=True)

    def test_a_value_that_is_left_empty_counts_as_empty(self):
        def nulls(values):
            return {name: nulls(value) if value else None for name, value in values.items()
                    if value in ("", [], {}) or isinstance(value, dict) and nulls(value)}

        def rendered(values, chart=CHART):
            return [found for found in render(values, chart=chart) if found["kind"] != "Secret"]
        empty = nulls(yaml.safe_load((CHART / "values.yaml").read_text()))
        self.assertIsNone(empty["service"]["annotations"])
        self.assertEqual(rendered(dict.fromkeys(empty.keys() - {"image"})), rendered({}))
        used = {**EVERYTHING, "networkPolicy": {"enabled": True},
                "serviceAccount": {"create": True}}
        empty |= {name: (empty[name] or {}) | value for name, value in used.items()}
        self.assertEqual(rendered(empty), rendered(used))
        self.write("values.yaml", yaml.safe_dump({"cartwheel": empty}))
        self.assertEqual(rendered({}, make_parent(self.folder, "cartwheel")), rendered(used))
        pods, = of_kind(render("resources:"), "StatefulSet")
        self.assertEqual(pods["spec"]["template"]["spec"]["containers"][0]["resources"], {})

    def test_a_release_keeps_what_cannot_change(self):
        found, = of_kind(render(PLATFORM, "shop"), "StatefulSet")
        spec = found["spec"]
        self.assertEqual((found["metadata"]["name"], spec["serviceName"]),
                         ("shop-cartwheel", "shop-cartwheel-nodes"))
        self.assertEqual(spec["selector"], {"matchLabels": {
            "app.kubernetes.io/name": "cartwheel", "app.kubernetes.io/instance": "shop",
            "app.kubernetes.io/component": "node", "cartwheel/zone": "default"}})
        self.assertTrue(selects(spec["selector"]["matchLabels"], spec["template"]))
        self.assertEqual([claim["metadata"] for claim in spec["volumeClaimTemplates"]],
                         [{"name": "data"}])

    def test_each_dependency_of_a_parent_has_its_own_names_and_pods(self):
        aliases = "cache", "job_Queue", "named", "full", "unused"
        values = {alias: {**EVERYTHING, **PLATFORM, "enabled": alias != "unused"}
                  for alias in aliases}
        values["named"]["nameOverride"], values["full"]["fullnameOverride"] = "short", "redis"
        self.write("values.yaml", yaml.safe_dump(values))
        objects = render({}, "cache-job-queue", make_parent(self.folder, *aliases))
        names = [(found["kind"], found["metadata"]["name"]) for found in objects]
        self.assertEqual(len(set(names)), len(names))
        self.assertEqual({name for kind, name in names if kind == "StatefulSet"}, {
            "cache-job-queue-cache", "cache-job-queue-job-queue", "cache-job-queue-short", "redis"})
        pods = [found["spec"]["template"] for found in of_kind(objects, "StatefulSet")]
        for found in of_kind(objects, "Service"):
            self.assertEqual(sum(selects(found["spec"]["selector"], pod) for pod in pods), 1)
        for pod in pods:
            self.assertFalse(pod["spec"]["securityContext"].keys() & PLATFORM["podSecurityContext"])

    def test_the_values_of_a_platform_reach_their_objects(self):
        objects = render({**EVERYTHING, **PLATFORM})
        node = of_kind(objects, "StatefulSet")[0]["spec"]["template"]
        backup = of_kind(objects, "CronJob")[0]["spec"]["jobTemplate"]["spec"]["template"]
        for found in *objects, node, backup:
            self.assertTrue(selects({"team": "shop", "app.kubernetes.io/instance": "cartwheel"},
                                    found))
        for pod in node, backup:
            self.assertEqual((pod["metadata"]["labels"]["tier"],
                              pod["metadata"]["annotations"]["mesh"]), ("data", "false"))
        account, = of_kind(objects, "ServiceAccount")
        self.assertEqual(account["metadata"]["annotations"], {"role": "backups"})
        for spec in node["spec"], backup["spec"]:
            self.assertEqual(spec["serviceAccountName"], account["metadata"]["name"])
            self.assertEqual(spec["securityContext"].keys(),
                             {"runAsNonRoot", "fsGroupChangePolicy", "seccompProfile"})
            self.assertLess({"runAsUser": 1234, "readOnlyRootFilesystem": True}.items(),
                            spec["containers"][0]["securityContext"].items())
            self.assertEqual(spec["affinity"]["nodeAffinity"], PLATFORM["affinity"]["nodeAffinity"])
        spec = node["spec"]
        terms, = spec["affinity"]["podAntiAffinity"].values()
        self.assertEqual([one["topologyKey"] for one in terms], ["rack", "kubernetes.io/hostname"])
        self.assertEqual(spec["volumes"][-1:], PLATFORM["extraVolumes"])
        self.assertEqual(spec["containers"][0]["volumeMounts"][-1:], PLATFORM["extraVolumeMounts"])
        self.assertEqual(spec["containers"][1:], PLATFORM["extraContainers"])
        self.assertEqual({found["metadata"]["name"]: (found["spec"].get("type"),
                                                      found["metadata"].get("annotations"))
                          for found in of_kind(objects, "Service")},
                         {"cartwheel": ("LoadBalancer", {"internal": "true"}),
                          "cartwheel-nodes": (None, None)})

    def test_backups_may_have_their_own_labels_and_annotations(self):
        own = {"podLabels": {"tier": "job", "app.kubernetes.io/component": "node"},
               "podAnnotations": {"mesh": "never"}}
        job, = of_kind(render({**PLATFORM, "backup": EVERYTHING["backup"] | own}), "CronJob")
        pod = job["spec"]["jobTemplate"]["spec"]["template"]
        self.assertTrue(selects({"tier": "job", "app.kubernetes.io/component": "backup"}, pod))
        self.assertEqual(pod["metadata"]["annotations"], {"mesh": "never"})

    def test_one_follower_has_its_own_volume_and_may_reach_the_nodes(self):
        self.assertFalse(of_kind(render({}), "Deployment"))
        objects = render({**PLATFORM, "tls": {"secret": "certificate"}, "backup": {"follow": {
            "enabled": True, "keep": "7d", "size": 2 ** 40, "className": "slow"}}})
        self.assertFalse(of_kind(objects, "CronJob"))
        claim, = of_kind(objects, "PersistentVolumeClaim")
        self.assertEqual(claim["metadata"]["annotations"], {"helm.sh/resource-policy": "keep"})
        self.assertEqual((claim["spec"]["storageClassName"], claim["spec"]["resources"]),
                         ("slow", {"requests": {"storage": "1099511627776"}}))
        spec = of_kind(objects, "Deployment")[0]["spec"]
        self.assertEqual((spec["replicas"], spec["strategy"]), (1, {"type": "Recreate"}))
        pod = spec["template"]
        own = of_kind(objects, "NetworkPolicy")[0]["spec"]["ingress"][0]["from"][0]["podSelector"]
        for labels in spec["selector"]["matchLabels"], own["matchLabels"], {"tier": "data"}:
            self.assertTrue(selects(labels, pod))
        self.assertEqual(" ".join(pod["spec"]["containers"][0]["command"]),
                         "cartwheelctl -h cartwheel.shop.svc --tls --cacert /run/secrets/tls/ca.crt"
                         " backup --follow /backup/appendonlydir --keep 7d --format redis")
        backup, _, tls = pod["spec"]["volumes"]
        self.assertEqual(backup["persistentVolumeClaim"], {"claimName": claim["metadata"]["name"]})
        self.assertEqual(tls["secret"]["items"], [{"key": "ca.crt", "path": "ca.crt"}])

    def test_the_service_takes_a_node_port(self):
        _, clients = of_kind(render({"service": {"type": "NodePort", "nodePort": 30379}}),
                             "Service")
        self.assertEqual(clients["spec"]["ports"],
                         [{"name": "redis", "port": 6379, "nodePort": 30379}])

    def test_a_sentinel_port_is_open_wherever_the_data_port_is(self):
        def counts(port):
            text = yaml.safe_dump(render({"config": {"sentinel-port": port},
                                          "networkPolicy": {"enabled": True}}))
            return [len(re.findall(rf"(?mi)port: {number}$", text)) for number in (6379, port)]
        # Two services, two rules of the policy, and the container.
        self.assertEqual([counts(26379), counts("5000"), counts(0)], [[5, 5], [5, 5], [5, 0]])

    def test_a_further_container_can_get_a_port(self):
        port = {"name": "beside", "port": 9121}
        rule = {"from": [PEER], "ports": [{"port": 9121}]}
        objects = render({"service": {"extraPorts": [port]},
                          "networkPolicy": {"enabled": True, "extraIngress": [rule]}})
        self.assertEqual(of_kind(objects, "Service")[1]["spec"]["ports"][1:], [port])
        self.assertEqual(of_kind(objects, "NetworkPolicy")[0]["spec"]["ingress"][2:], [rule])

    def test_the_network_policy_opens_the_bus_only_to_the_ring(self):
        def peers(**values):
            objects = render({"networkPolicy": {"enabled": True, **values}})
            rules = of_kind(objects, "NetworkPolicy")[0]["spec"]["ingress"]
            self.assertTrue(all(rule["from"] for rule in rules))
            return [[peer for rule in rules if {"port": port} in rule["ports"]
                     for peer in rule["from"]] for port in (16379, 6379, 8001)]
        own = {"podSelector": {"matchLabels": {"app.kubernetes.io/name": "cartwheel",
                                               "app.kubernetes.io/instance": "cartwheel"}}}
        near = {"podSelector": {}}
        self.assertEqual(peers(monitoring=[PEER]), [[own], [own, near], [own, near, PEER]])
        self.assertEqual(peers(clients=[], sites=[PEER]), [[own, PEER]] * 3)

    def test_each_zone_has_its_own_pods_and_none_has_rights(self):
        objects = render({**EVERYTHING, "zones": ZONES, "nodes": 6})
        self.assertEqual({found["kind"] for found in objects}, {
            "ConfigMap", "Secret", "Service", "StatefulSet", "PodDisruptionBudget", "CronJob",
            "PodMonitor", "PrometheusRule", "Deployment", "PersistentVolumeClaim"})
        sets = [found["spec"] for found in of_kind(objects, "StatefulSet")]
        backup = of_kind(objects, "CronJob")[0]["spec"]["jobTemplate"]["spec"]["template"]
        pods = [*(spec["template"] for spec in sets), backup,
                of_kind(objects, "Deployment")[0]["spec"]["template"]]
        for zone, spec in zip(ZONES, sets, strict=True):
            self.assertEqual((spec["replicas"], spec["template"]["spec"]["nodeSelector"]),
                             (2, {"topology.kubernetes.io/zone": zone}))
            self.assertEqual([pod for pod in pods if selects(spec["selector"]["matchLabels"], pod)],
                             [spec["template"]])
        for kind in "Service", "PodDisruptionBudget", "PodMonitor":
            for found in of_kind(objects, kind):
                selector = found["spec"]["selector"]
                self.assertEqual([selects(selector.get("matchLabels", selector), pod)
                                  for pod in pods], [True, True, True, False, False])
        self.assertEqual({pod["spec"]["automountServiceAccountToken"] for pod in pods}, {False})

    def test_new_options_restart_the_pods_but_never_all_at_once(self):
        def first_set(**values):
            return of_kind(render(values), "StatefulSet")[0]["spec"]
        small, large = first_set(zones=ZONES), first_set(zones=ZONES, nodes=6)
        self.assertEqual([spec["updateStrategy"]["type"] for spec in (small, large, first_set())],
                         ["OnDelete", "RollingUpdate", "RollingUpdate"])
        self.assertEqual(small["template"], large["template"])
        self.assertNotEqual(small["template"],
                            first_set(zones=ZONES, config={"timeout": 9})["template"])

    def test_the_image_is_that_of_the_plain_manifest(self):
        def image(objects):
            pods, = of_kind(objects, "StatefulSet")
            return pods["spec"]["template"]["spec"]["containers"][0]["image"]
        plain = image(yaml.safe_load_all(pathlib.Path(ROOT, "deploy/kubernetes.yaml").read_text()))
        self.assertEqual(image(render({})), plain)
        self.assertEqual(image(render("image: {tag: 1234567}")), "cartwheel:1234567")
        self.assertIn(f"BASE={plain}\n", (CHART.parent / "backup.Containerfile").read_text())


class Alerts(WithFolder):
    def setUp(self):
        super().setUp()
        objects = render(EVERYTHING)
        endpoint, = of_kind(objects, "PodMonitor")[0]["spec"]["podMetricsEndpoints"]
        self.job = endpoint["relabelings"][0]["replacement"]
        self.rules = of_kind(objects, "PrometheusRule")[0]["spec"]

    def test_each_metric_of_each_rule_names_the_job_of_the_pods(self):
        for rule in (rule for group in self.rules["groups"] for rule in group["rules"]):
            rest = re.sub(r'\w+\{job="%s"[^}]*\}' % self.job, "", rule["expr"])
            self.assertNotEqual(rest, rule["expr"])
            # Of the other words, only functions have an underscore.
            self.assertNotRegex(rest, r"\{|\bup\b|_\w+\b(?!\()")

    @staticmethod
    def series(job, lost, is_target):
        """Three pods are well for five minutes. Then those of `lost` fail."""
        for own in range(3):
            labels = f'job="{job}",instance="pod-{own}",pod="pod-{own}"'
            well = "1x4 stale" if own in lost else "1x30"
            yield f"up{{{labels}}}", "1x4 0x25" if own in lost and is_target else well
            for other in range(3):
                yield (f'cartwheel_member_up{{{labels},id="{other}",member="pod-{other}"}}',
                       "1x4 0x25" if other in lost and own not in lost else well)

    def assert_fire(self, minutes, cases):
        """Each case has series by the minute, and the names of the alerts that they must raise."""
        tests = [{"interval": "1m",
                  "input_series": [{"series": name, "values": values} for name, values in series],
                  "promql_expr_test": [{
                      "expr": 'count by (alertname, job) (ALERTS{alertstate="firing"})',
                      "eval_time": f"{minutes}m",
                      "exp_samples": [
                          {"labels": f'{{alertname="Cartwheel{name}",job="{self.job}"}}',
                           "value": 1} for name in names]}]} for series, names in cases]
        self.write("rules.yml", yaml.safe_dump(self.rules))
        self.write("tests.yml", yaml.safe_dump({"rule_files": ["rules.yml"], "tests": tests}))
        for words in ("check", "rules", "rules.yml"), ("test", "rules", "tests.yml"):
            subprocess.run([program("promtool"), *words], cwd=self.folder, check=True)

    def with_followers(self, *lags):
        """Three pods are well for over an hour. Each lag has a follower, a pod and its values."""
        own = f'job="{self.job}",instance="pod-%d",pod="pod-%d"'
        return [*((f"up{{{own % (pod, pod)}}}", "1x70") for pod in range(3)),
                *((f'cartwheel_follower_lag_seconds{{{own % (pod, pod)},follower="{name}"}}', lag)
                  for name, pod, lag in lags)]

    def test_a_follower_lags_only_if_no_node_has_heard_from_it(self):
        well, stopped = "1x70", "0+60x70"
        self.assert_fire(10, [(self.with_followers(*lags), names) for lags, names in (
            ([("backup /a", 0, stopped), ("backup /a", 1, well)], []),
            ([("backup /a", 0, stopped), ("backup /a", 1, stopped)], ["FollowerLags"]),
            ([("backup /a", 0, well), ("export b:6379", 0, stopped)], ["FollowerLags"]))])

    def test_the_follower_of_the_chart_must_be_known(self):
        cases = [(self.with_followers(("backup /backup/appendonlydir", 0, "1x70")), []),
                 (self.with_followers(("export b:6379", 0, "1x70")), ["FollowerMissing"])]
        self.assert_fire(65, cases)

    def test_lost_pods_fire_once_and_only_for_their_own_ring(self):
        def case(lost, is_target, *names):
            series = [*self.series(self.job, lost, is_target), *self.series("other", {0}, True)]
            return series, names
        self.assert_fire(15, [case(set(), False), case({2}, True, "NodeDown", "MemberUnreachable"),
                              case({2}, False, "PodsMissing", "MemberUnreachable"),
                              case({0, 1, 2}, False, "PodsMissing")])


if __name__ == "__main__":
    unittest.main(verbosity=2)  # gives the reason for each skipped test
