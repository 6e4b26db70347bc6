#!/usr/bin/python3
"""Copies the recipes and the alert rules into the Helm chart.

Helm reads only the chart's folder, and the repository has no symbolic links. compatibility.py runs
this, too, and its test fails if a copy differs."""

import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parent.parent
SHARED = ROOT / "deploy/helm/cartwheel/shared"
PROFILES = ("cache", "queue", "store")


def copy_of(source: str) -> str:
    lines = re.findall(r"^ *[^#\s].*", (ROOT / source).read_text(), re.M)
    return f"# `make compatibility` writes this from {source}.\n" + "\n".join(lines) + "\n"


def update(only_checks: bool = False) -> int:
    """Returns the exit status. The copies have no comments, so a new one restarts no pod."""
    copies = {f"{name}.conf": copy_of(f"deploy/profiles/{name}.conf") for name in PROFILES}
    copies["alerts.yml"] = copy_of("deploy/monitoring/alerts.yml")
    status = 0
    for name, text in copies.items():
        if not only_checks:
            (SHARED / name).write_text(text)
        elif (SHARED / name).read_text() != text:
            print(f"{SHARED / name} differs from its source: run `make compatibility`")
            status = 1
    return status


if __name__ == "__main__":
    update()
