#!/usr/bin/python3 -B
"""Tests the requests, the client and the arithmetic of bench/run_workloads. It starts no server."""

import contextlib
import io
import pathlib
import runpy
import sys
import tempfile
import unittest

BENCH = pathlib.Path(__file__).resolve().parent.parent / "bench"
sys.path.insert(0, str(BENCH))
import workload_report as report  # noqa: E402
from servers import Failure  # noqa: E402
from workload_client import Client, WrongReply, encode  # noqa: E402
from workload_costs import WAIT, Sample, costs_of, pipeline_of, take  # noqa: E402
from workload_sides import Progress, Times, due_share  # noqa: E402
from workload_steady import Mark, Span, span_of  # noqa: E402
from workloads import WORKLOADS  # noqa: E402

PROGRAM = runpy.run_path(str(BENCH / "run_workloads"))


def row(workload, theirs, ours):
    """The arguments are the costs of each process at depth 16."""
    return report.Row("ring", workload, *([{"16": cost, "later": 0} for cost in side]
                                          for side in (theirs, ours)))


class Socket:
    """Delivers its bytes in pieces of one size."""

    def __init__(self, data, size):
        self.data, self.size = data, size

    def recv(self, unused):
        piece, self.data = self.data[:self.size], self.data[self.size:]
        return piece


class WorkloadsTest(unittest.TestCase):
    def test_the_client_finds_the_end_of_replies_however_they_are_cut(self):
        resp2 = b"+OK\r\n$-1\r\n*-1\r\n*3\r\n$0\r\n\r\n*0\r\n*2\r\n:-1\r\n$2\r\nab\r\n"
        resp3 = b"_\r\n>2\r\n+invalidate\r\n*1\r\n$1\r\nk\r\n%1\r\n$1\r\na\r\n:1\r\n"
        for data, replies in (resp2, 4), (resp3, 2):
            for size in range(1, len(data) + 1):
                client = Client(Socket(data, size))
                client.resp3 = data is resp3
                self.assertEqual(client.read(replies).strip(), data.strip())

    def test_an_error_inside_a_transaction_is_a_wrong_reply(self):
        for size in 1, 100:
            with self.assertRaisesRegex(WrongReply, "^-ERR no$"):
                Client(Socket(b"*2\r\n:1\r\n-ERR no\r\n", size)).read(1)

    def test_a_missing_reply_is_a_failure(self):
        with self.assertRaises(ConnectionError):
            Client(Socket(b"+OK\r\n", 100)).read(2)

    def test_a_seed_repeats_its_requests(self):
        def commands(workload):
            return list(workload.fill()), take(workload.requests(0), 30)
        for kind in WORKLOADS:
            self.assertEqual(commands(kind(1, .01)), commands(kind(1, .01)), kind.name)

    def test_idle_time_is_left_out_and_all_requests_share_deferred_work(self):
        samples = {"1": [Sample(Times([9, 3], 4), 500_000, 0)] * 2,
                   "16": [Sample(Times([9, 4], 4), 3_000_000, 0)]}
        costs = costs_of(samples, Times([99, 23], 40), process=1, idle_rate=.25, owed_s=2)
        self.assertEqual(costs, {"1": 4, "16": 1, "later": 2})
        self.assertEqual(report.ratios_of({"1": 2, "16": 5, "later": 1}, costs), {"1": .5, "16": 2})

    def test_a_checkpoint_counts_by_the_bytes_logged_unless_its_age_comes_first(self):
        self.assertEqual(due_share(32 << 20, age_s=900), .5)
        self.assertEqual(due_share(0, age_s=960), .25)
        self.assertEqual(due_share(32 << 20, age_s=60), 1)
        self.assertEqual(due_share(1 << 30, age_s=900), 1)

    def test_wait_follows_only_writes(self):
        get, put = ("GET", "k"), ("SET", "k", "v")
        requests = [[put], [get, put], [get]]
        self.assertEqual(pipeline_of(requests), encode([put, get, put, get]))
        self.assertEqual(pipeline_of(requests, "each"), encode([put, WAIT, get, put, WAIT, get]))
        self.assertEqual(pipeline_of(requests, "last"), encode([put, get, put, get, WAIT]))
        self.assertEqual(pipeline_of([[get]], "last"), encode([get]))

    def test_busiest_takes_one_process_of_each_side(self):
        rows = [row("locks", [1, 4, 1], [2, 2, 2])]
        self.assertEqual(report.all_ratios(rows, busiest=False), {("ring", "16", "locks"): 1})
        self.assertEqual(report.all_ratios(rows, busiest=True), {("ring", "16", "locks"): 2})

    def test_a_run_is_divided_by_the_cells_that_a_saved_run_also_has(self):
        with tempfile.NamedTemporaryFile() as file:
            rows = [row("locks", [1], [8]), row("jobs", [1], [1])]
            report.Run({"scale": 4}, rows).save(file.name)
            old = report.load_run(file.name)
        new = [row(name, [1], [2 if name == "jobs" else 1]) for name in ("locks", "jobs", "mget")]
        gains = report.gains_of(*(report.all_ratios(rows, False) for rows in (new, old.rows)))
        self.assertEqual(report.lines_of_means(gains), [
            "ring       depth 16: geometric mean of  2 loads 2.00, worst 0.50 (jobs)"])
        with self.assertRaisesRegex(Failure, "differ in scale"):
            report.require_same_method({"scale": 1}, old.method)
        with self.assertRaisesRegex(Failure, "no file of --json"):
            report.load_run(__file__)

    def test_a_steady_run_counts_whole_cycles_after_reaping_has_begun(self):
        def marks(cycles, first_reaped):
            return [Mark(10 * i, Progress(i * i, count, i >= first_reaped))
                    for i, count in enumerate(cycles)]
        cycles = [0, 1, 1, 2, 2, 3, 4, 4]
        self.assertEqual(span_of(marks(cycles, 2), keys_die=True), Span(30, 36 - 9, 2))
        self.assertEqual(span_of(marks(cycles, 2), keys_die=False), Span(50, 36 - 1, 3))
        self.assertEqual(span_of(marks(cycles, 99), keys_die=True), Span(50, 36 - 1, 3))
        self.assertEqual(span_of(marks([0, 0, 1, 1], 1), keys_die=True), Span(20, 9 - 1, 0))

    def test_options_that_cannot_work_together_are_refused(self):
        for words in ("", "sh", "sh sh --show a", "sh sh --steady", "sh sh --scale 0",
                      "sh sh --steady --only locks 1 16", "sh sh --steady --only locks acl",
                      "sh sh --kvrocks --only ring", "sh sh --kvrocks --only events"):
            with self.subTest(words), self.assertRaises(SystemExit), \
                    contextlib.redirect_stderr(io.StringIO()):
                PROGRAM["read_options"](words.split())

    def test_a_workload_leaves_its_own_setups_only_if_both_are_named(self):
        lines_of = PROGRAM["lines_of"]
        self.assertEqual([line.setup for line in lines_of(["fanout"])], ["one", "ring"])
        self.assertEqual([line.setup for line in lines_of(["fanout", "memory"])], ["memory"])
        self.assertEqual([line.kind.name for line in lines_of(["memory"])],
                         ["cache", "mget", "sessions", "limit-multi", "ycsb-a", "tagged"])


if __name__ == "__main__":
    unittest.main()
