"""Renders the Helm chart, and finds the programs that scripts/install-deps fetches for it."""

import json
import os
import pathlib
import shutil
import subprocess
import unittest

import yaml

from cluster import PATIENT_SECONDS, ROOT

CHART = pathlib.Path(ROOT, "deploy/helm/cartwheel")
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"))
NAMESPACE = "shop"
ZONES = ["east", "north", "west"]
# With these, the chart makes each kind of object that it has.
EVERYTHING = {"tls": {"secret": "certificate"}, "users": {"app": "~app:* +@all -@dangerous"},
              "prometheus": {"podMonitor": True, "rules": True},
              "backup": {"command": "cat > /dev/null", "image": "cartwheel-backup",
                         "follow": {"enabled": True}}}
PEER = {"namespaceSelector": {"matchLabels": {"team": "watch"}}}
# Each value with which a platform adapts the chart, other than the names.
PLATFORM = {
    "commonLabels": {"team": "shop", "app.kubernetes.io/instance": "not taken"},
    "podLabels": {"tier": "data", "cartwheel/zone": "not taken"},
    "podAnnotations": {"mesh": "false"},
    "podSecurityContext": {"runAsUser": "", "runAsGroup": "", "fsGroup": ""},
    "securityContext": {"runAsUser": 1234},
    "serviceAccount": {"create": True, "annotations": {"role": "backups"}},
    "service": {"type": "LoadBalancer", "annotations": {"internal": "true"},
                "loadBalancerSourceRanges": ["192.0.2.0/24"]},
    "affinity": {
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [
            {"matchExpressions": [{"key": "disk", "operator": "Exists"}]}]}},
        "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
            {"topologyKey": "rack", "labelSelector": {"matchLabels": {"tier": "noisy"}}}]}},
    "extraVolumes": [{"name": "more", "emptyDir": {}}],
    "extraVolumeMounts": [{"name": "more", "mountPath": "/more"}],
    "extraContainers": [{"name": "beside", "image": "any", "securityContext": {
        "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}}],
    "networkPolicy": {"enabled": True, "monitoring": [PEER],
                      "sites": [{"ipBlock": {"cidr": "198.51.100.0/24"}}]}}


def make_parent(folder, *aliases):
    """Writes an application's chart, which depends on ours once for each alias."""
    shutil.copytree(CHART, folder / "charts/cartwheel")
    (folder / "Chart.yaml").write_text(yaml.safe_dump({
        "apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": [
            {"name": "cartwheel", "version": "*", "alias": alias, "condition": alias + ".enabled"}
            for alias in aliases]}))
    return folder


def program(name):
    folders = [str(CACHE / "cartwheel" / folder / "bin") for folder in ("helm", "kubernetes")]
    found = shutil.which(name, path=os.pathsep.join([*folders, os.environ["PATH"]]))
    if found is None:
        raise unittest.SkipTest(f"{name} is missing: scripts/install-deps needs micromamba for it")
    return found


class Refused(Exception):
    """Helm has refused the values."""


def render(values, release="cartwheel", chart=CHART):
    """Returns the objects for values, or for their text. Helm gets no cluster of the caller's."""
    done = subprocess.run(
        [program("helm"), "template", release, chart, "--namespace", NAMESPACE, "--values", "-"],
        input=values if isinstance(values, str) else json.dumps(values),
        capture_output=True, text=True, timeout=PATIENT_SECONDS,
        env={"KUBECONFIG": os.devnull, "HOME": "/nonexistent"}, check=False)
    if done.returncode != 0:
        raise Refused(done.stderr)
    return [found for found in yaml.safe_load_all(done.stdout) if found]


def of_kind(objects, kind):
    return [found for found in objects if found["kind"] == kind]
