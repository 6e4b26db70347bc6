"""Finds the redis-server that the tests compare Cartwheel with.

Cartwheel answers as Redis 7.4 does, which scripts/install-deps fetches for `make test-all`. Most
comparisons take Debian 12's Redis 7.0, and older_replies.py allows for its replies. With
REFERENCE_REDIS=7.4 they take Redis 7.4."""

import functools
import os
import pathlib
import re
import shutil
import subprocess
import unittest
from typing import NoReturn

VERSION = "7.0"
IS_OLDER = os.environ.get("REFERENCE_REDIS") != "7.4"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"))


@functools.cache
def lack() -> str:
    """Returns why no comparison with Redis 7.0 can run here. It is empty if they can."""
    if not shutil.which("redis-server"):
        return f"needs redis-server {VERSION}, and this machine has none"
    said = subprocess.check_output(["redis-server", "--version"], text=True)
    if f" v={VERSION}." in said:
        return ""
    found = re.sub(r" sha=.*", "", said.strip())
    return f"needs redis-server {VERSION}, and this machine has {found}"


def skip(reason: str) -> NoReturn:
    """Skips the running test. scripts/run-tests repeats the reason."""
    print(f"skipped: {reason}", flush=True)
    raise unittest.SkipTest(reason)


def require_7_4() -> str:
    """Returns the program of Redis 7.4, or skips the running test."""
    program = CACHE / "cartwheel/redis/bin/redis-server"
    if not program.exists():
        skip("needs redis-server 7.4: scripts/install-deps needs micromamba for it")
    return str(program)


def require() -> str:
    """Returns the program for a comparison, or skips the running test."""
    if not IS_OLDER:
        return require_7_4()
    if lack():
        skip(lack())
    return "redis-server"
