#!/usr/bin/python3 -B
"""Tests how bench/instructions judges its counts. It starts no server."""

import pathlib
import sys
import unittest

BENCH = pathlib.Path(__file__).resolve().parent.parent / "bench"
sys.path.insert(0, str(BENCH))
from instruction_loads import NAMES  # noqa: E402
from instruction_table import Line, Table, Verdict, line_of, parse  # noqa: E402

TABLE = Table("some compiler", {"one/SET": Line(10_000, 5), "three/SET": Line(20_000, 8)})


class InstructionTableTest(unittest.TestCase):
    def test_a_count_holds_up_to_the_bound_of_its_own_line(self):
        for name, count, verdict in [
                ("one/SET", 10_500, Verdict.HOLDS), ("one/SET", 10_501, Verdict.ABOVE),
                ("one/SET", 9_500, Verdict.HOLDS), ("one/SET", 9_499, Verdict.BELOW),
                ("three/SET", 21_600, Verdict.HOLDS), ("three/SET", 21_601, Verdict.ABOVE),
                ("one/GET", 1, Verdict.NO_LINE)]:
            self.assertEqual(TABLE.judge(name, count), verdict, (name, count))

    def test_only_runs_that_disagree_widen_the_bound(self):
        self.assertEqual(line_of([10_200, 10_000, 10_050]), Line(10_050, 5))
        self.assertEqual(line_of([10_201, 10_000, 10_050]), Line(10_050, 8))

    def test_a_written_table_reads_back(self):
        self.assertEqual(parse(TABLE.text()), TABLE)

    def test_a_damaged_table_is_refused(self):
        for row in ("one/GET 5,000 5 %", "one/GET 0 5 %", "one/GET 5000", "one/SET 99999 5 %"):
            with self.assertRaisesRegex(ValueError, row):
                parse(TABLE.text() + row)
        with self.assertRaisesRegex(ValueError, "build"):
            parse("one/SET 10000 5 %")

    def test_the_committed_table_has_each_load_of_each_ring(self):
        self.assertEqual(list(parse((BENCH / "instructions.txt").read_text()).lines), NAMES)


if __name__ == "__main__":
    unittest.main()
