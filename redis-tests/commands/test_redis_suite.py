"""Runs Redis's own test suite against a ring of three, without the slowest tests. `make
redis-suite` runs all. If the suite is not available, the test is skipped and says so.

Also tests the runner itself: it must count a harness's output correctly, good and bad."""

import collections
import os
import subprocess
import sys
import tempfile
import unittest

import document
import redis_suite
import speed
import suite_harness

PRINTED = """Cleanup: may take some time... OK
[ready]: 4816
\x1b[1;37;49mTesting unit/made-up\x1b[0m
[\x1b[0;32;49mok\x1b[0m]: adds (1 ms)
[\x1b[0;32;49mok\x1b[0m]: adds (12 ms)
[\x1b[0;33;49mskip\x1b[0m]: pops
[\x1b[0;31;49merr\x1b[0m]: takes away in tests/unit/made-up.tcl
Expected '1' to be equal to '2'
[\x1b[0;36;49mignore\x1b[0m]: Tag: slow denied
%s
                   The End

[err]: after the end in tests/unit/made-up.tcl
"""
DONE = "[1/1 \x1b[0;33;49mdone\x1b[0m]: unit/made-up (0 seconds)\n"


def row(baseline, skips, text):
    unit = redis_suite.Unit("made-up", "unit/made-up")
    return redis_suite.Row(unit, collections.Counter(baseline), skips,
                           suite_harness.parse(unit.path, text))


class Counts(unittest.TestCase):

    def test_the_output_of_a_harness_is_parsed(self):
        outcome = suite_harness.parse("unit/made-up", PRINTED % DONE)
        self.assertEqual(outcome.passed, {"adds": 2})
        self.assertEqual(outcome.failed, {"takes away": ["Expected '1' to be equal to '2'"]})
        self.assertEqual((outcome.skipped, outcome.ignored), ({"pops": 1}, 1))
        self.assertEqual(outcome.early, [])

    def test_a_unit_that_ended_early_is_noticed(self):
        for end in ("", "[err]: d command 'lpush'\nERR unknown command 'lpush'\n" + DONE,
                    "[exception]: Executing test client: ERR unknown command\n",
                    "[TIMEOUT]: clients state report follows.\n"):
            outcome = suite_harness.parse("unit/made-up", PRINTED % end)
            self.assertEqual(len(outcome.early), 1, end)
            self.assertEqual(len(outcome.failed), 1, end)

    def test_a_test_that_never_ran_failed(self):
        made = row({"adds": 3, "takes away": 1, "pops": 1, "divides": 1},
                   {"pops": "lists"}, PRINTED % DONE)
        self.assertEqual((made.total, made.passed), (6, 2))
        self.assertEqual(sorted(name for name, _ in made.failed),
                         ["adds", "divides", "takes away"])
        self.assertEqual(made.skipped, {"lists": 1})
        self.assertFalse(made.good())

    def test_every_test_must_pass(self):
        tests = {"adds": 2, "takes away": 1}
        self.assertFalse(row(tests, {}, PRINTED % DONE).good())
        self.assertTrue(row({"adds": 2}, {}, PRINTED.replace("err", "ok") % DONE).good())
        self.assertFalse(row({"adds": 2}, {}, PRINTED.replace("[\x1b[0;31;49merr", "[exception") %
                             DONE).good())

    def test_a_test_that_redis_server_fails_does_not_count(self):
        made = row({"adds": 2, "takes away": 0}, {}, PRINTED % DONE)
        self.assertEqual((made.total, made.passed, made.failed), (2, 2, []))

    def test_a_failure_that_redis_server_has_no_test_for_counts(self):
        self.assertFalse(row({"adds": 2}, {}, PRINTED % DONE).good())

    def test_a_table_takes_the_place_of_the_old_one(self):
        self.assertEqual(document.put_between("a\nB\nold\nE\nz", "B", "E", "new"),
                         "a\nB\n\nnew\n\nE\nz")
        with self.assertRaises(ValueError):
            document.put_between("a\nB\n", "B", "E", "new")


class SkipFile(unittest.TestCase):

    def read(self, text):
        with tempfile.NamedTemporaryFile("w", suffix=".skip") as file:
            file.write(text)
            file.flush()
            return suite_harness.read_skips(file.name)

    def test_lines(self):
        skips = self.read("# why\n\nunit/a | b | c | RDB, replication\nunit/a | d | difference: e\n")
        self.assertEqual(skips, {"unit/a": {"b | c": "RDB, replication", "d": "difference: e"}})
        self.assertEqual([suite_harness.kind(reason) for reason in skips["unit/a"].values()],
                         ["RDB", "difference"])

    def test_bad_lines(self):
        for line in ("unit/a", "unit/a | b", "unit/a | b | too hard", "unit/a | b | RDB, later",
                     "unit/a | /b.* | RDB", "unit/a | b | RDB\nunit/a | b | RDB"):
            with self.assertRaises(suite_harness.SkipFileError, msg=line):
                self.read(line + "\n")

    def test_ours_is_right(self):
        paths = {unit.path for unit in redis_suite.UNITS}
        skips = suite_harness.read_skips(os.path.join(redis_suite.HERE, "redis_suite.skip"))
        self.assertLessEqual(set(skips), paths)


def main():
    runner = unittest.main(exit=False)
    if not runner.result.wasSuccessful():
        return 1
    return max(
        subprocess.call([sys.executable, redis_suite.__file__, "--quick", "--jobs", "2", *more],
                        env=dict(os.environ, CARTWHEEL_TIMED=str(int(speed.TIMED))))
        for more in ([], ["--tls", "protocol", "quit", "pubsub", "multi"]))


if __name__ == "__main__":
    sys.exit(main())
