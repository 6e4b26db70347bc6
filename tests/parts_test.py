#!/usr/bin/python3
"""`make asan`, `make tsan` and `make soak` go on where they have stopped, and record no pass that
was none. The scripts run in a small tree of their own, whose tests are shell scripts."""

import os
import pathlib
import runpy
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent
SCRIPTS = ("build run-parts soak parts.py part_results.py part_runner.py probe_counts.py "
           "source_files.py").split()
# It tells its process id, and then waits until the file `go` is there.
WAITS = "echo $$ > pid.new; mv pid.new pid; until [ -e go ]; do sleep 0.05; done"
WITH_SUM = """#!/usr/bin/python3
import pathlib
from part_runner import Check
from parts import ALONE, Part
check = Check("soak", pathlib.Path("build"))
parts = [Part(name, [f"./{name}"], places=ALONE, directory="build") for name in ("one", "two")]
logs = [str(check.results.log_of(part.name)) for part in parts]
check.run([Part("sum", ["scripts/probe_counts.py", *logs], is_sum=True), *parts], "failed")
"""


def wait_until(holds):
    deadline = time.monotonic() + 120
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def is_running(pid):
    try:
        return ") Z" not in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False


class InTree(unittest.TestCase):
    def setUp(self):
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tree, self.build = top / "clone", top / "clone/build"
        self.environment = {"PATH": os.environ["PATH"], "XDG_CACHE_HOME": str(top / "cache"),
                            "BUILD_JOBS": "1"}
        self.write("build/build.ninja", "build all: phony\n")
        self.write("base/code.cc", "int one;")
        (self.tree / "scripts").mkdir()
        for name in SCRIPTS:
            shutil.copy(ROOT / "scripts" / name, self.tree / "scripts")

    def write(self, name, text):
        path = self.tree / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def add(self, name, script, *arguments, properties=""):
        """The tests run one after the other, and note their names in build/ran."""
        self.write(f"build/{name}", f"#!/bin/sh\necho {name} >> {self.build}/ran\n{script}\n")
        with open(self.build / "CTestTestfile.cmake", "a") as tests:
            tests.write(f"add_test({name} {self.build}/{name} {' '.join(arguments)})\n"
                        f"set_tests_properties({name} PROPERTIES RESOURCE_LOCK all "
                        f"SKIP_RETURN_CODE 77 {properties})\n")

    def start(self, *command):
        process = subprocess.Popen(command or ("scripts/run-parts", "asan", "build"), cwd=self.tree,
                                   env=self.environment, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True)
        self.addCleanup(process.kill)
        return process

    def end(self, process, status):
        output = process.communicate()[0]
        self.assertEqual(process.returncode, status, output)
        return output

    def call(self, status, *command):
        return self.end(self.start(*command), status)

    def take_ran(self):
        ran = self.build / "ran"
        names = ran.read_text().split() if ran.exists() else []
        ran.unlink(missing_ok=True)
        return names

    def await_waiter(self):
        wait_until((self.build / "pid").exists)
        pid = int((self.build / "pid").read_text())
        (self.build / "pid").unlink()
        return pid

    def passed(self, status):
        return self.call(status, "scripts/part_results.py", "asan")


class Resuming(InTree):
    def test_a_stopped_run_leaves_no_process_and_loses_only_the_part_under_way(self):
        self.add("first", "")
        self.add("second", "trap '' INT; " + WAITS)
        self.assertIn("has not begun", self.passed(1))
        for number, status in ((signal.SIGINT, 1), (signal.SIGKILL, -signal.SIGKILL)):
            run = self.start()
            waiter = self.await_waiter()
            self.assertIn("another run uses build", self.call(1))
            run.send_signal(number)
            self.end(run, status)
            wait_until(lambda: not is_running(waiter))
            self.assertIn("  passed: first\n  not run: second\n", self.passed(1))
        self.write("build/go", "")
        self.call(0)
        self.assertEqual(self.take_ran(), ["first", "second", "second", "second"])
        self.assertIn("  passed: first second\n", self.passed(0))

    def test_a_pattern_chooses_parts_and_the_others_stay_open(self):
        self.add("first", "")
        self.add("second", "exit 1")
        for pattern, status, text in (("^f", 0, "not run: second"), ("none", 1, "no part's name"),
                                      ("(", 2, "no regular expression"), ("d$", 1, "1 failed")):
            self.assertIn(text, self.call(status, "scripts/run-parts", f"--parts={pattern}", "asan",
                                          "build"))
            self.passed(1)
        self.assertEqual(self.take_ran(), ["first", "second"])

    def test_only_a_clean_end_passes(self):
        self.add("fails", "echo the cause; [ -e mended ]")
        self.add("reports", 'eval "echo overflow > ${ASAN_OPTIONS#*log_path=}.1"')
        self.add("hangs", "[ -e mended ] && exit 3; sleep 1000", properties="TIMEOUT 0.2")
        self.add("skips", "exit 77")
        self.add("python", "echo 'OK (skipped=1)'")
        self.add("gtest", "echo '[  SKIPPED ] 1 test'")
        output = self.call(1)
        for text in ("the cause\n", "overflow\n", "No end within 0.2 seconds"):
            self.assertIn(text, output)
        self.assertIn("0 passed, 2 skipped in part, 1 skipped, 3 failed", self.passed(1))
        self.take_ran()
        self.write("build/mended", "")
        self.assertIn("failed in an earlier run: fails\n", self.call(1))
        self.assertEqual(set(self.take_ran()) - {"hangs"}, {"skips", "fails", "reports"})

    def test_again_repeats_what_it_names(self):
        self.add("whole", "")
        self.add("partial", "echo skipped: it needs root")
        self.call(0)
        self.take_ran()
        for again, ran in (("failed", []), ("skipped", ["partial"]), ("all", ["whole", "partial"])):
            self.call(0, "scripts/run-parts", "--again", again, "asan", "build")
            self.assertEqual(self.take_ran(), ran)

    def test_results_belong_to_the_sources_and_the_pages_that_tests_read(self):
        self.write("redis-tests/test_page.py",
                   '"""See docs/dynamo.md."""\nread("docs/tutorial.md")')
        self.add("test", "")
        self.call(0)
        self.write("docs/dynamo.md", "new prose")
        self.write("CHANGELOG.md", "new prose")
        self.passed(0)
        for name in ("docs/tutorial.md", "base/new.cc", "tests/corpus/input.md"):
            self.write(name, "new")
            self.passed(1)
            (self.tree / name).unlink()
        self.tree = shutil.copytree(self.tree, self.tree.with_name("another"))
        self.passed(0)

    def test_an_edit_during_a_part_voids_it_even_if_it_is_undone(self):
        self.add("first", "")
        self.add("edits", "cd ../base; cp -p code.cc ../build; echo > code.cc; "
                          "cp -p ../build/code.cc .")
        self.assertIn("base/code.cc has changed", self.call(1))
        self.assertIn("  passed: first\n  not run: edits\n", self.passed(1))

    def test_an_edit_during_the_build_records_nothing(self):
        self.write("build/build.ninja", "rule edit\n command = echo >> ../base/code.cc\n"
                                        "build all: edit\n")
        self.add("test", "")
        self.assertIn("base/code.cc has changed", self.call(1))
        self.assertEqual(self.take_ran(), [])

    def test_the_sum_of_probes_includes_the_parts_of_an_earlier_run(self):
        self.write("scripts/with-sum", WITH_SUM)
        self.add("one", "echo probe a/early 2; echo probe a/late 0")
        self.add("two", "echo probe a/early 0; echo probe a/late $(cat late); [ -e late ]")
        self.assertIn("not run: sum", self.call(1, "scripts/with-sum"))
        self.write("build/late", "0")
        self.assertIn("below 1 for a/late:", self.call(1, "scripts/with-sum"))
        self.assertEqual(self.take_ran(), ["one", "two", "two"])


class Splitting(InTree):
    def test_the_shards_of_a_unit_test_cover_its_cases_whatever_the_callers_filter(self):
        self.add("unit_x", '[ $# = 0 ] || { echo Suite.; seq -f "  Case%g" 45; exit; }\n'
                           'echo "$GTEST_SHARD_INDEX/$GTEST_TOTAL_SHARDS$GTEST_FILTER" >> shards')
        self.environment["GTEST_FILTER"] = "Suite.Case1"
        self.call(0)
        self.assertEqual((self.build / "shards").read_text().split(), ["0/3", "1/3", "2/3"])

    def test_seeds_are_split_unless_they_are_judged_together(self):
        self.write("build/cartwheel-sim", '#!/bin/sh\necho a,b c,d')
        parts = runpy.run_path(ROOT / "scripts/parts.py")

        def split(flags):
            whole = parts["Part"]("name", [f"{self.build}/cartwheel-sim", *flags.split()])
            return [" ".join(part.command[1:]) for part in parts["split"](whole, 1, 3)]
        self.assertEqual(split("--seed 10 --seeds 5 --cold"),
                         ["--cold --seed 10 --seeds 3", "--cold --seed 13 --seeds 2"])
        self.assertEqual(split("--matrix 20"), ["--cell a,b --seed 1 --seeds 20",
                                                "--cell c,d --seed 21 --seeds 20"])
        for flags in ("--seeds 9 --mutant m", "--seeds 9 --reaches p", "--seeds 3"):
            self.assertEqual(split(flags), [flags])

    def test_the_soak_has_a_part_for_each_case_procedure_and_range_of_seeds(self):
        self.write("build/build.ninja", "build all: phony\nbuild process_programs: phony\n")
        self.write("scripts/build-release", "#!/bin/sh\nexit 9")  # ends the run before its parts
        (self.tree / "redis-tests").symlink_to(ROOT / "redis-tests")
        self.add("cartwheel-sim", "echo a,b", properties="LABELS pinned")
        self.add("simulation_x", "", properties='LABELS "simulation;long"')
        self.add("unit_x", "")
        self.add("process_x", "", properties="LABELS process")
        self.add("soak_procedures", "echo retire:nodes=1 retire:nodes=2 join:nodes=1", "--all",
                 properties="LABELS soak")
        self.call(9, "scripts/soak", "build", "15")
        planned = self.call(1, "scripts/part_results.py", "soak").split()
        for name in ("arm64.unit_x", "matrix.a,b", "strict.4951-5000", "soak_procedures.join",
                     "rolling_upgrade.RollingUpgrade.test_a_plain_ring", "process_x.timed",
                     "new_faults.10-15", "probes", "simulation_x"):
            self.assertEqual(planned.count(name), 1, name)


if __name__ == "__main__":
    sys.dont_write_bytecode = True
    unittest.main()
