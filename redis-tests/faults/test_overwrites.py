#!/usr/bin/python3
"""A write replaces what was acknowledged before it, also if its minter has missed that."""

import unittest

from cluster import Cluster, wait_until

KEYS = 300


def of_all_keys(*words):
    return [tuple(word.format(number) for word in words) for number in range(KEYS)]


class AfterARestartOfTheWholeRing(unittest.TestCase):

    def test_no_overwritten_value_returns(self):
        # At this rate the replicas stay different for minutes.
        with Cluster(3, repair_rate="1kb") as cluster:
            stale = cluster.nodes[2]
            stale.stop()
            with cluster.nodes[0].connect() as connection:
                connection.pipeline(of_all_keys("SET", "token{}", "old" * 300) +
                                    of_all_keys("INCRBY", "count{}", "2") +
                                    of_all_keys("HSET", "cart{}", "book", "1"))
            for node in cluster.nodes[:2]:
                node.stop()
            cluster.start()

            with stale.connect() as connection:
                replies = connection.pipeline(of_all_keys("SET", "token{}", "new", "PX", "1") +
                                              of_all_keys("SET", "count{}", "100") +
                                              of_all_keys("SET", "cart{}", "new", "PX", "1") +
                                              [("SET", "last", "new", "PX", "100")])
                self.assertEqual(set(replies), {"OK"})
                wait_until(lambda: connection.call("EXISTS", "last") == 0, "the keys expire")
                self.assertEqual(set(connection.pipeline(of_all_keys("GET", "token{}"))), {None})
                self.assertEqual(set(connection.pipeline(of_all_keys("GET", "count{}"))), {b"100"})
                self.assertEqual(set(connection.pipeline(of_all_keys("EXISTS", "cart{}"))), {0})


if __name__ == "__main__":
    unittest.main()
