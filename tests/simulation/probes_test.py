#!/usr/bin/python3
"""Tests the list of code probes, the simulator's flags for them, and the scripts that sum them.

    probes_test.py CARTWHEEL_SIM [UNITTEST ARGUMENT]...
"""

import collections
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "scripts"))
from probe_counts import counts_in  # noqa: E402

SIMULATOR = pathlib.Path(sys.argv.pop(1)).resolve()
STRICT = "--strict", "--seconds", "20"


def run(*command):
    return subprocess.run(command, capture_output=True, text=True)


def counts_of(*flags):
    return counts_in(run(SIMULATOR, "--probes", *flags).stdout)


def placed_probes():
    """(room, name) of each probe in the sources."""
    for path in sorted((ROOT / "cluster").rglob("*")):
        if path.suffix in (".h", ".cc"):
            code = re.sub(r"//.*", "", path.read_text("utf-8"))
            for name in re.findall(r'\bCODE_PROBE(?:_IF)?\([^,]+,\s*"([^"]*)"', code):
                yield path.relative_to(ROOT).parts[1], name


class Names(unittest.TestCase):
    def test_each_listed_probe_has_one_place_and_no_other_has_any(self):
        self.assertCountEqual(list(counts_of("--seeds", "0")),
                              [name for _, name in placed_probes()],
                              "first: tests/simulation/program/probe_names.h, second: cluster/")

    def test_a_name_begins_with_its_room(self):
        for room, name in placed_probes():
            self.assertRegex(name, rf"^{room}/[a-z0-9]+(-[a-z0-9]+)*$")


class Simulator(unittest.TestCase):
    def test_the_counts_of_seeds_add_up(self):
        apart = collections.Counter()
        for seed in "123":
            apart.update(counts_of(*STRICT, "--seed", seed))
        self.assertGreater(apart.total(), 0)
        self.assertEqual(counts_of(*STRICT, "--seeds", "3"), apart)

    def test_a_seed_passes_only_if_it_reaches_all_its_probes(self):
        table = run(SIMULATOR, *STRICT, "--seeds", "3", "--probes").stdout
        name, seed = re.search(r"probe (\S+) +\d+  first in seed (\d+)", table).groups()
        pinned = SIMULATOR, *STRICT, "--seed", seed, "--reaches", name
        self.assertEqual(run(*pinned).returncode, 0)
        stale = run(*pinned, "--reaches", "sites/write-of-former-member")
        self.assertEqual(stale.returncode, 1)
        self.assertIn("no seed has reached sites/write-of-former-member", stale.stdout)

    def test_an_unknown_name_is_refused_before_any_seed(self):
        result = run(SIMULATOR, "--reaches", "strict/nothing")
        self.assertEqual((result.returncode, result.stdout), (2, ""))
        self.assertRegex(result.stderr, r"\Ano such probe: strict/nothing.*--probes.*\n\Z")


class Scripts(unittest.TestCase):
    LOG = ("probe a/one 2  first in seed 7\nprobe b/two 0\ntrace hash 12\n"
           "31: probe a/one 3  first in seed 9\n31: probe b/two 0\n")

    def judge(self, log, *flags):
        with tempfile.NamedTemporaryFile("w") as file:
            file.write(log)
            file.flush()
            return run(ROOT / "scripts/probe_counts.py", *flags, file.name)

    def test_a_probe_that_no_run_has_reached_fails(self):
        result = self.judge(self.LOG)
        self.assertEqual(result.returncode, 1)
        self.assertIn("below 1 for b/two:", result.stderr)
        self.assertEqual(self.judge(self.LOG + "probe b/two 1\n").returncode, 0)

    def test_the_bound_holds_for_the_sum_of_each_chosen_probe(self):
        self.assertEqual(self.judge(self.LOG, "--only", "a/", "--least", "5").returncode, 0)
        self.assertEqual(self.judge(self.LOG, "--only", "a/", "--least", "6").returncode, 1)

    def test_nothing_to_judge_is_an_error(self):
        self.assertIn("no counts", self.judge("trace hash 12\n").stderr)
        self.assertIn("no probe begins with c/", self.judge(self.LOG, "--only", "c/").stderr)

    def test_simulate_plays_each_mode_of_the_simulator_and_sums_the_counts(self):
        main = (ROOT / "tests/simulation/program/main.cc").read_text("utf-8")
        modes = [*re.findall(r'\{"(--\w+)", Simulate', main), "--cold", "--upgrade"]
        self.assertIn("--strict", modes)
        with tempfile.TemporaryDirectory() as build:
            fake = pathlib.Path(build, "cartwheel-sim")
            fake.write_text('#!/bin/sh\nfor word; do echo "probe $word 2"; done\n'
                            'echo "probe never 0"\n')
            fake.chmod(0o755)
            output = run(ROOT / "scripts/simulate", build, "--seconds", "2", "--all-modes",
                         "--probes").stdout
        counts = counts_in(output)
        seeds = int(re.search(r"simulation: (\d+) seeds", output)[1])
        counts["--races"] -= counts["--no-strict"]  # it is played in both kinds of database
        counts["--no-strict"] -= counts["--two-faults"] + counts["--across"]
        modes += ["--no-strict", "--two-faults", "--across"]
        self.assertEqual({counts[mode] for mode in modes}, {2 * seeds})
        self.assertIn("never", counts)
        self.assertIn("--probes", counts)


if __name__ == "__main__":
    unittest.main()
