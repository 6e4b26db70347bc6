"""Runs the parts of a check that have no result for this tree yet, and records each as it ends.

A part passes only if it exits with 0, skips nothing, and no sanitizer has reported. A run that is
killed loses only the parts under way. If an input changes, the run ends, and records no more.
"""

import argparse
import contextlib
import fcntl
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable

from part_results import Results, State, Tree
from parts import Part
from source_files import ROOT

POLL_SECONDS = 0.05
SHOWN_LINES = 60
# Our own tests, scripts/run-tests, unittest and GoogleTest tell of a skip in these ways.
SKIP = re.compile(rb"\bskipped: |^Skipped, whole|^OK \(.*skipped=|^\[  SKIPPED \]", re.M)
# It leads a part's process group, and ends the group when its input closes. The kernel closes that
# also after kill -9 of the runner. SIGINT comes first, so that a test can clean up.
GUARD = "trap '' INT; echo; read -r _; kill -INT 0; sleep 2; kill -KILL 0"


class Running:
    def __init__(self, part: Part, folder: pathlib.Path) -> None:
        self.part = part
        self._folder = folder
        folder.mkdir(parents=True)
        environment = os.environ | part.environment
        # Most tests read neither a node's log nor its exit status. Unless it is quoted, a comma or
        # a space would end the path.
        for name in ("ASAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS"):
            environment[name] = f"{environment.get(name, '')} log_path='{folder}/report'"
        self._guard = subprocess.Popen(["sh", "-c", GUARD], stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE, process_group=0)
        assert self._guard.stdout is not None
        self._guard.stdout.readline()
        self._began = time.monotonic()
        with open(folder / "output", "wb") as output:
            # With `env`, a missing program fails the part and not the run.
            self._process = subprocess.Popen(
                ["env", "--", *part.command], cwd=part.directory or ROOT, env=environment,
                stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT,
                process_group=self._guard.pid)

    def seconds(self) -> float:
        return time.monotonic() - self._began

    def is_over(self) -> bool:
        return self._process.poll() is not None or self.seconds() > self.part.timeout

    def interrupt(self) -> None:
        assert self._guard.stdin is not None
        self._guard.stdin.close()

    def wait(self) -> None:
        self._guard.wait()
        self._process.wait()

    def finish(self) -> tuple[State, bytes]:
        """Ends what is left of the part's processes. Returns its state and its log."""
        status = self._process.poll()
        if status is not None:
            os.killpg(self._guard.pid, signal.SIGKILL)
        self.interrupt()
        self.wait()
        log = (self._folder / "output").read_bytes()
        reports = b"".join(path.read_bytes() for path in sorted(self._folder.glob("report*")))
        shutil.rmtree(self._folder, ignore_errors=True)
        if reports:
            return State.FAILED, log + reports + b"\nA sanitizer has reported.\n"
        if status is None:
            return State.FAILED, log + b"\nNo end within %g seconds.\n" % self.part.timeout
        if status == self.part.skip_status:
            return State.SKIPPED, log
        if status != 0:
            return State.FAILED, log + b"\nThe exit status is %d.\n" % status
        if self.part.forbidden and self.part.forbidden.encode() in log:
            return State.FAILED, log
        return State.SKIPPED_IN_PART if SKIP.search(log) else State.PASSED, log


def pattern_of(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"'{text}' is no regular expression: {error}") from None


def parser_of(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--again", choices=("failed", "skipped", "all"), default="failed",
                        help="the parts that run once more; `skipped` adds those skipped in part")
    parser.add_argument("--parts", type=pattern_of, default="", metavar="PATTERN",
                        help="runs only the parts whose names match this regular expression")
    return parser


class Check:
    """Make this before the build, so that no edit falls between the hash and the programs."""

    def __init__(self, name: str, build: pathlib.Path) -> None:
        if not (build / "build.ninja").exists():
            sys.exit(f"{name}: {build} is no build directory: run `make {name}`")
        self.name = name
        self.build = build.resolve()
        self._lock = open(self.build / "parts.lock", "wb")
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"{name}: another run uses {build}. `make passed` shows how far it is")
        for variable in list(os.environ):
            if variable.startswith("GTEST_"):  # a part would pass with fewer cases
                del os.environ[variable]
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, self._stop)
        self.tree = Tree()
        self.results = Results(self.tree, name)
        self._scratch = self.build / "parts"
        shutil.rmtree(self._scratch, ignore_errors=True)

    def _stop(self, *_: object) -> None:
        sys.exit(f"{self.name}: stopped. `make {self.name}` goes on from here")

    def call(self, *command: str) -> None:
        """For a step before the parts, such as the build."""
        if status := subprocess.call(command, cwd=ROOT):
            sys.exit(status)

    def _require_same_tree(self) -> None:
        if path := self.tree.changed_file():
            sys.exit(f"{self.name}: {path} has changed, so the parts under way do not count. "
                     f"Run `make {self.name}` again")

    def _record(self, running: Running, left: int) -> None:
        name, seconds = running.part.name, running.seconds()
        state, log = running.finish()
        self._require_same_tree()
        self.results.record(name, state, log)
        print(f"{state.value:15} {seconds:7.1f} s  {name}  ({left} left)", flush=True)
        if state is State.FAILED:
            lines = log.decode(errors="replace").splitlines()
            shown = [line for line in lines if not line.startswith("probe ")][-SHOWN_LINES:]
            print(*shown, f"The whole log: {self.results.failure_of(name)}\n", sep="\n", flush=True)

    def _run_side_by_side(self, waiting: list[Part]) -> None:
        places = 2 * len(os.sched_getaffinity(0))
        running: list[Running] = []
        try:
            while waiting or running:
                for part in list(waiting):
                    if any(part.locks & other.part.locks for other in running):
                        continue
                    if running and sum(one.part.places for one in running) + part.places > places:
                        break
                    waiting.remove(part)
                    running.append(Running(part, self._scratch / f"{os.getpid()}-{part.name}"))
                over = [one for one in running if one.is_over()]
                for one in over:
                    running.remove(one)
                    self._record(one, len(waiting) + len(running))
                if not over:
                    time.sleep(POLL_SECONDS)
        finally:
            for one in running:
                one.interrupt()
            with contextlib.suppress(SystemExit):  # a second Ctrl-C does not wait
                for one in running:
                    one.wait()

    def run(self, parts: list[Part], again: str, chosen: re.Pattern[str] = re.compile(""),
            prepare: Callable[[list[Part]], None] = lambda waiting: None) -> None:
        """Ends the program. `prepare` gets the parts that have to run, if there are any."""
        names = [part.name for part in parts]
        sums = {part.name for part in parts if part.is_sum}
        assert len(set(names)) == len(names), "two parts have one name"
        parts = [part for part in parts if chosen.search(part.name)]
        if not parts:
            sys.exit(f"{self.name}: no part's name matches '{chosen.pattern}'")
        self._require_same_tree()
        self.results.begin(names)
        for part in parts:
            is_partial = self.results.state_of(part.name) is State.SKIPPED_IN_PART
            if part.is_sum or again == "all" or (again == "skipped" and is_partial):
                self.results.forget(part.name)

        def parts_in(*states: State) -> list[Part]:
            return [part for state in states for part in parts
                    if not part.is_sum and self.results.state_of(part.name) is state]
        # A part that fails again must not keep a short run from the others.
        waiting = parts_in(State.OPEN, State.SKIPPED, State.FAILED)
        print(f"{self.name}: {len(waiting)} parts to run on tree {self.tree.hash}", flush=True)
        if waiting:
            prepare(waiting)
        self._run_side_by_side(waiting)
        others = (self.results.state_of(name) for name in names if name not in sums)
        if not {State.FAILED, State.OPEN} & set(others):
            self._run_side_by_side([part for part in parts if part.is_sum])
        self.results.report(names_passed=False)
        states = {self.results.state_of(part.name) for part in parts}
        sys.exit(1 if states & {State.FAILED, State.OPEN} else 0)
