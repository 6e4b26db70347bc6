"""Installs the packages that clients/node/package-lock.json pins.

The tests of Node.js clients need them. `npm ci` installs into the build directory, once per lock
file. Without Node.js 26, npm or its registry, a test is skipped and says so."""

import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

import cluster

HERE = pathlib.Path(__file__).resolve().parent / "clients" / "node"
BUILD = pathlib.Path(os.environ.get("CARTWHEEL_BUILD", os.path.join(cluster.ROOT, "build")))
PACKAGES = BUILD / "node-clients"
LEAST_NODE = 26
SKIPPED = 77  # ctest's exit status for a skipped test
UNREACHABLE = ("ENOTFOUND", "EAI_AGAIN", "ECONNREFUSED", "ECONNRESET", "ETIMEDOUT", "ENETUNREACH")


class Missing(Exception):
    """This machine lacks something that the tests need."""


def npm_ci(source, target):
    """Installs a folder's locked packages into `target`, once per lock file."""
    lock = (source / "package-lock.json").read_bytes()
    stamp = target / "installed"
    wanted = hashlib.sha256(lock).hexdigest()
    if stamp.exists() and stamp.read_text() == wanted:
        return
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir(parents=True)
    for name in ("package.json", "package-lock.json", ".npmrc"):
        if (source / name).exists():
            shutil.copy(source / name, target)
    result = subprocess.run(
        ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"],
        cwd=target, capture_output=True, text=True, timeout=240)
    if result.returncode != 0:
        if any(word in result.stderr for word in UNREACHABLE):
            raise Missing("npm does not reach its registry")
        raise RuntimeError("npm ci failed:\n" + result.stdout + result.stderr)
    stamp.write_text(wanted)


def from_conda_forge(folder, *packages):
    """Installs the packages once, and returns the folder of their programs. Returns None if
    micromamba is missing, or cannot install them."""
    target = BUILD / folder
    stamp = target / "installed"
    wanted = " ".join(packages)
    if not stamp.exists() or stamp.read_text() != wanted:
        if shutil.which("micromamba") is None:
            return None
        shutil.rmtree(target, ignore_errors=True)
        create = ["micromamba", "create", "-y", "-p", target, "--override-channels", "-c", "conda-forge",
                  *packages]
        if subprocess.run(["timeout", "120", *create], capture_output=True).returncode != 0:
            return None
        stamp.write_text(wanted)
    return target / "bin"


def find_node():
    """A Node.js of version LEAST_NODE or later."""
    own = shutil.which("node")
    if own is not None:
        version = subprocess.run([own, "--version"], capture_output=True, text=True).stdout
        if int(version.lstrip("v").split(".")[0] or 0) >= LEAST_NODE:
            return own
    raise Missing("Node.js %d is not installed" % LEAST_NODE)


def prepare():
    """Installs the missing parts. Returns the path of the Node.js to use."""
    if shutil.which("npm") is None:
        raise Missing("npm is not installed: it comes with Node.js %d" % LEAST_NODE)
    node = find_node()
    npm_ci(HERE, PACKAGES)
    return node


def environment():
    """Returns the environment in which node/harness.mjs finds the packages."""
    return dict(os.environ, NODE_CLIENTS=str(PACKAGES))


def main(test_case):
    """Runs a file's tests, or reports them as skipped. Their class gets Node.js's path as
    `node`."""
    try:
        test_case.node = prepare()
    except Missing as missing:
        print("skipped: " + str(missing))
        sys.exit(SKIPPED)
    unittest.main()
