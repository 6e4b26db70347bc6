"""Runs HAProxy with the shipped configuration, on a machine of network.py."""

import os
import re
import shutil
import subprocess
from typing import Any

from cluster import ROOT
from network import PATH, Machine

HAPROXY = shutil.which("haproxy", path=PATH)


def start_balancer(machine: Machine, file: str = "haproxy.cfg") -> None:
    """The machine's name server must know node1 to node3."""
    machine.start([str(HAPROXY), "-db", "-f", os.path.join(ROOT, "deploy", file)],
                  stdout=subprocess.DEVNULL)


def node_behind(client: Any) -> str:
    """The address of the node to which the balancer has led this connection."""
    return str(re.findall(r"laddr=([\d.]+):", client.call("CLIENT", "INFO").decode())[0])
