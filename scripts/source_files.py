#!/usr/bin/python3
"""Finds the C++ and Python files of the tree, and tells the new ones from the older ones.

As a program, it prints all C++ files. It needs no git, so it also works in a source archive.

.ci/older-files lists the C++ and Python files of commit 3994667. Every other path is new, and gets
the full checks of scripts/tidy and scripts/lint-python. So a file becomes new when it is renamed.
"""

import hashlib
import os
import pathlib
import re
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parent.parent
OLDER_FILES = ".ci/older-files"
OLDER_FILES_SHA256 = "d10e8b5e8ed6a8ec3b5a9875fbfdc794381308d3a6aba8597531107d27e483bb"
HEADER_SUFFIXES = (".h", ".hh", ".hpp", ".hxx")
CPP_SUFFIXES = (".cc", ".cpp", ".cxx", *HEADER_SUFFIXES)
# Folders that git and tools make. The second line holds only at the top, as in .gitignore.
GENERATED = re.compile(r"(.*/)?(\.git|\.mypy_cache|__pycache__|node_modules)|"
                       r"build[^/]*|data")
# These files mark a build directory or a Python environment, whatever its name.
GENERATED_MARKS = {"CMakeCache.txt", "pyvenv.cfg"}


def all_files() -> Iterator[str]:
    """Yields the paths from the root, committed or not."""
    def give_up(error: OSError) -> None:
        sys.exit(f"cannot list the sources: {error}")

    for directory, folders, names in os.walk(ROOT, onerror=give_up):
        here = pathlib.Path(directory).relative_to(ROOT)
        if here.parts and (GENERATED.fullmatch(str(here)) or GENERATED_MARKS & set(names)):
            folders.clear()
        else:
            yield from (str(here / name) for name in names if (ROOT / here / name).is_file())


def is_python(path: str) -> bool:
    if path.endswith((".py", ".pyi")):
        return True
    with open(ROOT / path, "rb") as file:
        return re.match(rb"#!.*\bpython", file.readline(200)) is not None


def cpp_files() -> list[str]:
    return sorted(path for path in all_files() if path.endswith(CPP_SUFFIXES))


def python_files() -> list[str]:
    return sorted(filter(is_python, all_files()))


def older_files() -> set[str]:
    """Ends the program if the list has changed: one more line would hide a file from the checks."""
    path = ROOT / OLDER_FILES
    content = path.read_bytes() if path.exists() else b""
    if hashlib.sha256(content).hexdigest() != OLDER_FILES_SHA256:
        sys.exit(f"{OLDER_FILES} is missing or changed. It never changes: restore it.")
    return set(content.decode().splitlines())


if __name__ == "__main__":
    print(*cpp_files(), sep="\n")
