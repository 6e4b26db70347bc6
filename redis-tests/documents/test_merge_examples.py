"""Runs the examples of docs/reference/merges.md. Each side writes while the other is down."""

import collections
import re
import unittest

from cluster import Cluster, wait_until
from documented import PATIENCE, Ports, read_page

Example = collections.namedtuple("Example", "before side_a side_b read returns")


def examples():
    page = read_page("docs/reference/merges.md", Ports())
    tables = re.findall(r"^\| before \| side A .*\n.*\n((?:\|.*\n)+)", page, re.M)
    return [Example(*row.split("|")[1:-1]) for row in "".join(tables).splitlines()]


def run_column(node, column):
    """Returns the replies. Each example gets a key of its own."""
    replies = []
    with node.connect() as client:
        for number, example in enumerate(examples()):
            if command := getattr(example, column).strip(" `"):
                name, key, *arguments = command.split()
                replies.append(client.call(name, f"{key}:{number}", *arguments))
    return replies


def repair(ring):
    ring.wait_ready()
    for node in ring.nodes:
        with node.connect() as client:
            wait_until(lambda: client.ask("DYN.REPAIR") == 0, "the nodes are equal", PATIENCE)


class Merges(unittest.TestCase):

    def check(self, example, reply):
        expected = re.findall(r"`(.*?)`", example.returns)
        if "about" in example.returns:
            self.assertAlmostEqual(reply, int(expected[0]), delta=5 * PATIENCE)
        elif isinstance(reply, list):
            values = reply[1] if "DYN.GET" in example.read else reply
            self.assertCountEqual([value.decode() for value in values], expected)
        else:
            self.assertEqual([reply.decode() if isinstance(reply, bytes) else str(reply)], expected)

    def test_both_sides_return_what_the_page_says(self):
        self.assertGreaterEqual(len(examples()), 18)
        with Cluster(2, n=2, r=1, w=1) as ring:
            side_a, side_b = ring.nodes
            run_column(side_a, "before")
            repair(ring)
            side_b.stop()
            run_column(side_a, "side_a")
            side_a.stop()
            side_b.start()
            wait_until(side_b.serves, "side B serves alone", PATIENCE)
            run_column(side_b, "side_b")
            side_a.start()
            repair(ring)
            for node in ring.nodes:
                for example, reply in zip(examples(), run_column(node, "read"), strict=True):
                    with self.subTest(example):
                        self.check(example, reply)


if __name__ == "__main__":
    unittest.main()
