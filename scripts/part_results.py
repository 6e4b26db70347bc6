#!/usr/bin/python3
"""Keeps the results of the parts of `make asan`, `make tsan` and `make soak` outside the clone.

    scripts/part_results.py [CHECK]...

As a program, it prints which parts have passed for this tree. If a named check has a part that has
failed or not run, the exit status is 1.

The results lie in ~/.cache/cartwheel/parts/HASH/CHECK/. HASH covers the name, mode and bytes of
each file, committed or not. It leaves out the pages that no test of those checks reads.
"""

import collections
import enum
import hashlib
import json
import os
import pathlib
import re
import shutil
import sys
import textwrap

sys.dont_write_bytecode = True
from source_files import CACHE, ROOT, all_files  # noqa: E402

CHECKS = ("asan", "tsan", "soak")
KEPT_TREES = 20
NO_INPUT = re.compile(r"\.git|compile_commands\.json|cartwheel-demo/.*|nohup\.out|[^/]*\.log|"
                      r"docs/.*\.svg")
# A test that reads a page has the end of its path in a string.
NAMED_PAGE = re.compile(r"""([\w/-]+\.md)["']""")


class State(enum.Enum):
    PASSED = "passed"
    SKIPPED_IN_PART = "skipped in part"
    SKIPPED = "skipped"
    FAILED = "failed"
    OPEN = "not run"


def input_files() -> list[str]:
    files = sorted(path for path in all_files() if not NO_INPUT.fullmatch(path))
    tests = (path for path in files if path.startswith("redis-tests/") and path.endswith(".py"))
    named = tuple("/" + page for test in tests
                  for page in NAMED_PAGE.findall((ROOT / test).read_text("utf-8", "replace")))

    def is_prose(path: str) -> bool:
        is_page = path.endswith(".md") and (path.startswith("docs/") or "/" not in path)
        return is_page and not ("/" + path).endswith(named)
    return [path for path in files if not is_prose(path)]


def stamps_of_inputs() -> dict[str, tuple[int, int, int]]:
    """An edit changes the stamp of its file, even if a second edit undoes it."""
    stamps = {}
    for path in input_files():
        status = (ROOT / path).stat()
        stamps[path] = (status.st_ino, status.st_size, status.st_ctime_ns)
    return stamps


class Tree:
    """The inputs as they were when this was made."""

    def __init__(self) -> None:
        self._stamps = stamps_of_inputs()
        digest = hashlib.sha256()
        for path in self._stamps:
            head = f"{path}\0{(ROOT / path).stat().st_mode & 0o100}\0"
            digest.update(os.fsencode(head) + hashlib.sha256((ROOT / path).read_bytes()).digest())
        self.hash = digest.hexdigest()[:16]

    def changed_file(self) -> str | None:
        try:
            differing = self._stamps.items() ^ stamps_of_inputs().items()
        except FileNotFoundError as gone:
            return str(gone.filename)
        return min(differing)[0] if differing else None


class Results:
    """Those of one check on one tree. Each file appears whole or not at all."""

    def __init__(self, tree: Tree, check: str) -> None:
        self.check = check
        self.folder = CACHE / "parts" / tree.hash / check

    def _write(self, name: str, content: bytes) -> None:
        draft = self.folder / f"draft-{os.getpid()}"
        with open(draft, "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(self.folder / name)

    def begin(self, parts: list[str]) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        self._write("plan.json", json.dumps(parts).encode())
        self.folder.parent.touch()
        trees = sorted(self.folder.parent.parent.iterdir(), key=lambda tree: tree.stat().st_mtime)
        for tree in trees[:-KEPT_TREES]:
            shutil.rmtree(tree, ignore_errors=True)

    def plan(self) -> list[str]:
        path = self.folder / "plan.json"
        return list(json.loads(path.read_bytes())) if path.exists() else []

    def log_of(self, part: str) -> pathlib.Path:
        return self.folder / f"{part}.log"

    def failure_of(self, part: str) -> pathlib.Path:
        """The log of the last failure. It stays if the part passes later."""
        return self.folder / f"{part}.failed.log"

    def state_of(self, part: str) -> State:
        try:
            return State((self.folder / f"{part}.state").read_text("utf-8"))
        except (FileNotFoundError, ValueError):
            return State.OPEN

    def forget(self, part: str) -> None:
        (self.folder / f"{part}.state").unlink(missing_ok=True)

    def record(self, part: str, state: State, log: bytes) -> None:
        self._write((self.failure_of if state is State.FAILED else self.log_of)(part).name, log)
        self._write(f"{part}.state", state.value.encode())

    def report(self, names_passed: bool) -> bool:
        """Prints the parts by their states. Returns whether all have run, and none has failed."""
        parts = self.plan()
        if not parts:
            print(f"{self.check}: has not begun on this tree")
            return False
        by_state = collections.defaultdict(list)
        for part in parts:
            by_state[self.state_of(part)].append(part)
        counts = ", ".join(f"{len(by_state[state])} {state.value}" for state in State)
        print(f"{self.check}: {len(parts)} parts: {counts}\n  logs: {self.folder}")
        rows = {state.value: by_state[state] for state in State
                if names_passed or state is not State.PASSED}
        rows["failed in an earlier run"] = [
            part for part in parts
            if part not in by_state[State.FAILED] and self.failure_of(part).exists()]
        for title, names in rows.items():
            if names:
                print(textwrap.fill(f"{title}: {' '.join(names)}", 100, initial_indent="  ",
                                    subsequent_indent="    ", break_on_hyphens=False))
        return not by_state[State.FAILED] and not by_state[State.OPEN]


def main() -> None:
    named = sys.argv[1:]
    for check in named:
        if check not in CHECKS:
            sys.exit(f"part_results: there is no check '{check}'. Choose from: {' '.join(CHECKS)}")
    tree = Tree()
    print(f"tree {tree.hash}")
    are_whole = [Results(tree, check).report(names_passed=True) for check in named or CHECKS]
    sys.exit(1 if named and not all(are_whole) else 0)


if __name__ == "__main__":
    main()
