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
              "backup": {"command": "cat > /dev/null", "image": "cartwheel-backup"}}


def program(name):
    folders = [str(CACHE / "cartwheel" / folder / "bin") for folder in ("helm", "kubernetes")]
    found = shutil.which(name, path=os.pathsep.join([*folders, os.environ["PATH"]]))
    if found is None:
        raise unittest.SkipTest(f"{name} is missing: scripts/install-deps needs micromamba for it")
    return found


class Refused(Exception):
    """Helm has refused the values."""


def render(values, release="cartwheel"):
    """Returns the objects. Helm gets no cluster of the caller's."""
    done = subprocess.run(
        [program("helm"), "template", release, CHART, "--namespace", NAMESPACE, "--values", "-"],
        input=json.dumps(values), capture_output=True, text=True, timeout=PATIENT_SECONDS,
        env={"KUBECONFIG": os.devnull, "HOME": "/nonexistent"}, check=False)
    if done.returncode != 0:
        raise Refused(done.stderr)
    return [found for found in yaml.safe_load_all(done.stdout) if found]


def of_kind(objects, kind):
    return [found for found in objects if found["kind"] == kind]
