"""Runs jobs through BullMQ or Sidekiq, and returns the seconds that they take.

The producer asks the first of the ports, and the workers ask the last."""
# mypy: allow-untyped-calls

import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "redis-tests"))
import node_packages  # noqa: E402
from run_applications import HERE, PACKAGES  # noqa: E402


def seconds_of(*command: object, env: dict[str, str]) -> float:
    out = subprocess.check_output([str(word) for word in command], timeout=300, cwd=HERE,
                                  stderr=subprocess.DEVNULL, env=env)
    report = json.loads(out.splitlines()[-1])
    assert not report.get("twice"), f"{report['twice']} jobs have run twice"
    return float(report["seconds"])


def bullmq(ports: list[int], jobs: int, db: int = 1) -> float:
    node_packages.npm_ci(HERE, PACKAGES)
    script = shutil.copy(HERE / "bullmq.mjs", PACKAGES)
    return seconds_of(node_packages.find_node(), script, ports[0], ports[-1], jobs,
                      env=dict(os.environ, DB=str(db)))


def sidekiq(ports: list[int], jobs: int) -> float:
    def at(port: int) -> dict[str, str]:
        return dict(os.environ, REDIS_URL=f"redis://127.0.0.1:{port}/2")
    with subprocess.Popen(["sidekiq", "-r", "./sidekiq_jobs.rb", "-c", "5"], env=at(ports[-1]),
                          cwd=HERE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as worker:
        try:
            time.sleep(2)  # its start is not measured
            return seconds_of("ruby", "sidekiq_jobs.rb", jobs, "now", env=at(ports[0]))
        finally:
            worker.kill()
