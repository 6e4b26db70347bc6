"""Checks that a node refuses its directory in one line, and changes nothing in it."""

import os
import pathlib
import re
from typing import Any


def fingerprint(directory: str) -> dict[pathlib.Path, tuple[int, int, int]]:
    """Any write changes one of these, even a write of the same bytes."""
    root = pathlib.Path(directory)
    found = {path: path.stat() for path in (root, *root.rglob("*"))}
    return {path: (stat.st_ino, stat.st_size, stat.st_mtime_ns) for path, stat in found.items()}


def expect_refusal(node: Any, pattern: str) -> str:
    """Starts the node, and returns its line, which must match the pattern."""
    # A write within the same tick of the file system's clock would go unseen.
    for path in fingerprint(node.directory):
        os.utime(path, (1, 1))
    before = fingerprint(node.directory)
    pathlib.Path(node.log_path).write_text("")
    node.start()
    status = node.wait_end()
    log: str = node.log()
    lines = [line for line in log.splitlines() if "maxclients lowered" not in line]
    assert status == 1 and len(lines) == 1 and re.search(pattern, lines[0]), (status, pattern, log)
    changed = dict(fingerprint(node.directory).items() ^ before.items())
    assert not changed, f"changed: {sorted(changed)}"
    return lines[0]
