#!/usr/bin/python3 -B
"""Tests the requests, the client and the arithmetic of bench/run_workloads. It starts no server."""

import pathlib
import runpy
import sys
import unittest

BENCH = pathlib.Path(__file__).resolve().parent.parent / "bench"
sys.path.insert(0, str(BENCH))
from workload_client import Client, WrongReply  # noqa: E402
from workload_costs import Sample, costs_of, ratios_of, take  # noqa: E402
from workload_sides import Times  # noqa: E402
from workloads import WORKLOADS  # noqa: E402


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
        samples = {"1": [Sample(Times(3, 4), 500_000, 0)] * 2,
                   "16": [Sample(Times(4, 4), 3_000_000, 0)]}
        costs = costs_of(samples, Times(23, 40), idle_rate=.25, owed_s=2)
        self.assertEqual(costs, {"1": 4, "16": 1, "later": 2})
        self.assertEqual(ratios_of({"1": 2, "16": 5, "later": 1}, costs), {"1": .5, "16": 2})

    def test_a_workload_leaves_its_own_setups_only_if_both_are_named(self):
        lines_of = runpy.run_path(str(BENCH / "run_workloads"))["lines_of"]
        self.assertEqual([line.setup for line in lines_of(["fanout"])], ["one", "ring"])
        self.assertEqual([line.setup for line in lines_of(["fanout", "memory"])], ["memory"])
        self.assertEqual([line.kind.name for line in lines_of(["memory"])],
                         ["cache", "mget", "sessions", "limit-multi", "ycsb-a", "tagged"])


if __name__ == "__main__":
    unittest.main()
