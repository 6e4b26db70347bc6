"""What the Helm chart renders, and which values it refuses. redis-tests/machines/ runs its pods."""

import pathlib
import re
import subprocess
import tempfile
import unittest

import yaml

from chart import CHART, EVERYTHING, ZONES, Refused, of_kind, program, render
from cluster import ROOT

WRONG = (
    ({"profile": "cash"}, "profile.*cache.*queue.*store"),
    ({"replicas": 5}, "replicas"),
    ({"nodes": 2}, "a ring needs 3"),
    ({"nodes": "many"}, "nodes.*integer"),
    ({"nodes": 4, "zones": ZONES}, "multiple of the 3 zones"),
    ({"left": ["cartwheel-2"]}, "these values run that pod"),
    ({"zones": "east"}, "zones.*array"),
    ({"zones": ["a", "b", "a"]}, "zones.*(equal|unique)"),
    ({"zones": ["East 1"]}, "zones.*match"),
    ({"zones": ["z" * 43]}, "more than 52 characters"),
    ({"zones": ZONES, "nodeSelector": {"topology.kubernetes.io/zone": "a"}}, "which zones sets"),
    ({"resources": {"limits": None}}, "needs a limit"),
    ({"resources": {"limits": {"memory": "512m"}}}, "128Mi or more"),
    ({"resources": {"limits": {"memory": "1gb"}}}, "memory.*match"),
    ({"storage": {"size": "20GB"}}, "size.*match"),
    ({"config": {"maxmemroy": "1gb"}}, "maxmemroy.*is no option"),
    ({"config": {"port": 7000}}, "port belongs to the chart"),
    ({"config": {"engine": "memory"}}, "engine belongs to the recipe"),
    ({"config": {"timeout": "0\nport 1"}}, "one line"),
    ({"config": {"n": 5}}, "n at most nodes"),
    ({"config": {"w": 4}}, "from 1 to n"),
    ({"users": {"default": "+@all"}}, "default cannot change"),
    ({"users": {"a b": "+@all"}}, "a name may have only"),
    ({"users": {"app": "+get\nroot +@all"}}, "one line"),
    ({"users": {"app": ">secret +@all"}}, "the Secret's key user-app"),
    ({"users": {"app": "get set"}}, '"get", which is no ACL rule'),
    ({"tls": {"clientCertificates": True}}, "needs tls.secret"),
    ({"backup": {"command": "cat"}}, "needs backup.image"),
    ({"backup": {"image": "rclone"}}, "there would be no backups"),
    ({"backup": {"schedule": "daily"}}, "five fields"),
    ({"prometheus": {"rules": True}}, "needs prometheus.podMonitor"),
)


def selects(selector, template):
    return selector.items() <= template["metadata"]["labels"].items()


class Chart(unittest.TestCase):
    def test_wrong_values_fail_with_the_reason(self):
        program("helm")
        for values, reason in WRONG:
            with self.subTest(values), self.assertRaisesRegex(Refused, reason):
                render(values)
        with self.assertRaisesRegex(Refused, "begin the release's name with a letter"):
            render({}, "1st")

    def test_each_zone_has_its_own_pods_and_none_has_rights(self):
        objects = render({**EVERYTHING, "zones": ZONES, "nodes": 6})
        self.assertEqual({found["kind"] for found in objects}, {
            "ConfigMap", "Secret", "Service", "StatefulSet", "PodDisruptionBudget", "CronJob",
            "PodMonitor", "PrometheusRule"})
        sets = [found["spec"] for found in of_kind(objects, "StatefulSet")]
        backup = of_kind(objects, "CronJob")[0]["spec"]["jobTemplate"]["spec"]["template"]
        pods = [*(spec["template"] for spec in sets), backup]
        for zone, spec in zip(ZONES, sets, strict=True):
            self.assertEqual((spec["replicas"], spec["template"]["spec"]["nodeSelector"]),
                             (2, {"topology.kubernetes.io/zone": zone}))
            self.assertEqual([pod for pod in pods if selects(spec["selector"]["matchLabels"], pod)],
                             [spec["template"]])
        for kind in "Service", "PodDisruptionBudget", "PodMonitor":
            for found in of_kind(objects, kind):
                selector = found["spec"]["selector"]
                self.assertEqual([selects(selector.get("matchLabels", selector), pod)
                                  for pod in pods], [True, True, True, False])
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
        self.assertIn(f"BASE={plain}\n", (CHART.parent / "backup.Containerfile").read_text())


class Alerts(unittest.TestCase):
    def setUp(self):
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

    def test_lost_pods_fire_once_and_only_for_their_own_ring(self):
        def case(lost, is_target, *names):
            series = [*self.series(self.job, lost, is_target), *self.series("other", {0}, True)]
            return {"interval": "1m",
                    "input_series": [{"series": name, "values": values} for name, values in series],
                    "promql_expr_test": [{
                        "expr": 'count by (alertname, job) (ALERTS{alertstate="firing"})',
                        "eval_time": "15m",
                        "exp_samples": [
                            {"labels": f'{{alertname="Cartwheel{name}",job="{self.job}"}}',
                             "value": 1} for name in names]}]}
        tests = [case(set(), False), case({2}, True, "NodeDown", "MemberUnreachable"),
                 case({2}, False, "PodsMissing", "MemberUnreachable"),
                 case({0, 1, 2}, False, "PodsMissing")]
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "rules.yml").write_text(yaml.safe_dump(self.rules))
        (folder / "tests.yml").write_text(yaml.safe_dump({"rule_files": ["rules.yml"],
                                                          "tests": tests}))
        for words in ("check", "rules", "rules.yml"), ("test", "rules", "tests.yml"):
            subprocess.run([program("promtool"), *words], cwd=folder, check=True)


if __name__ == "__main__":
    unittest.main(verbosity=2)  # gives the reason for each skipped test
