"""Empties the kernel's page cache of a node's files, and counts what the node then reads."""

import os
import pathlib

from cluster import Node


def drop_from_page_cache(directory: str) -> None:
    for path in pathlib.Path(directory).rglob("*"):
        if path.is_file():
            with path.open("rb") as file:
                os.fsync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def bytes_read(node: Node, only_loop: bool = False) -> int:
    """From the disk. The loop runs on the process's first thread."""
    assert node.process is not None
    pid = node.process.pid
    path = f"/proc/{pid}/task/{pid}/io" if only_loop else f"/proc/{pid}/io"
    lines = pathlib.Path(path).read_text().splitlines()
    return int(dict(line.split(": ") for line in lines)["read_bytes"])
