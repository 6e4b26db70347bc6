"""A group's `entries-read` and `lag` are those of Redis 8.8. Debian's redis-server has others.

If LATER_SERVERS lists a Redis 8.8 or later, it gets the same table, and random commands."""

import random
import re
import subprocess
import unittest

from cluster import Cluster, RedisServer, pairs
from migration.source_writes import LATER_SERVERS

READ = "XREADGROUP GROUP g c COUNT %d STREAMS s >"
# Each story begins with the entries 1 to 9. A step is a command, entries-read, and the lag.
STORIES = {
    "a trim passes the group": [
        (READ % 1, 1, 8), ("XTRIM s MAXLEN 3", 1, 3), (READ % 1, 7, 2), (READ % 9, 9, 0)],
    "a trim stays behind the group": [
        (READ % 5, 5, 4), ("XTRIM s MINID 5", 5, 4), ("XTRIM s MINID 6", 5, 4), (READ % 1, 6, 3)],
    "a trim takes all": [
        (READ % 2, 2, 7), ("XTRIM s MAXLEN 0", 2, 0), ("XADD s 10 f v", 2, 1), (READ % 1, 10, 0)],
    "a deletion ahead of the group": [
        (READ % 2, 2, 7), ("XDEL s 4", 2, None), (READ % 2, None, None), (READ % 9, 9, 0)],
    "a deletion behind the group": [
        (READ % 5, 5, 4), ("XDEL s 3", 5, 4), (READ % 1, 6, 3), ("XDEL s 6", 6, None)],
    "a trim passes a deletion": [
        (READ % 1, 1, 8), ("XDEL s 4", 1, None), ("XTRIM s MINID 6", 1, 4), (READ % 1, 6, 3)],
    "a deletion of the first entry": [
        (READ % 1, 1, 8), ("XDEL s 1 2", 1, 7), (READ % 1, 3, 6)],
    "a count that a client sets": [
        ("XGROUP SETID s g 4 ENTRIESREAD 2", 2, 7), (READ % 1, 3, 6),
        ("XGROUP SETID s g 4 ENTRIESREAD 99", 9, 0), ("XGROUP SETID s g 4", None, None),
        ("XGROUP SETID s g 0 ENTRIESREAD 5", 5, 9), ("XGROUP SETID s g $", None, 0)],
    "a new group with too high a count": [
        ("XGROUP CREATE s a $ ENTRIESREAD 99", 9, 0)],
}


def standings(client, lines):
    """The numbers of the first group after each command."""
    client.pipeline([("DEL", "s"), *(("XADD", "s", i, "f", "v") for i in range(1, 10)),
                     ("XGROUP", "CREATE", "s", "g", 0)])
    replies = client.pipeline([command for line in lines
                               for command in (line.split(), ("XINFO", "GROUPS", "s"))])
    groups = [pairs(reply[0]) for reply in replies[1::2]]
    return [(line, group["entries-read"], group["lag"]) for line, group in zip(lines, groups)]


def drawn(seed):
    draw, last, lines = random.Random(seed), 9, []
    for _ in range(40):
        some, count = draw.randint(last - 8, last + 1), draw.randint(0, last + 2)
        lines.append(draw.choice([
            *[f"XADD s {last + 1} f v"] * 5, *[READ % draw.randint(1, 3)] * 4,
            f"XDEL s {some}", f"XTRIM s MAXLEN {draw.randint(0, 5)}", f"XACK s g {some}",
            f"XTRIM s MINID {some} ACKED", f"XDELEX s DELREF IDS 1 {some}",
            f"XGROUP SETID s g {some}", f"XGROUP SETID s g {some} ENTRIESREAD {count}",
            f"XCLAIM s g c 0 {some} LASTID {some}",
            f"XSETID s {last} ENTRIESADDED {last + count} MAXDELETEDID {some}"]))
        last += lines[-1].startswith("XADD")
    return lines


def is_reference(program):
    said = subprocess.check_output([program, "--version"], text=True)
    version = re.match(r"Redis server v=(\d+)\.(\d+)", said)
    return version is not None and tuple(map(int, version.groups())) >= (8, 8)


class StreamLag(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.ours = self.enterContext(
            self.enterContext(Cluster(1, engine="memory")).nodes[0].connect())

    def assert_stories(self, client):
        for name, steps in STORIES.items():
            with self.subTest(name):
                self.assertEqual(standings(client, [step[0] for step in steps]), steps)

    def test_the_numbers_are_those_of_the_table(self):
        self.assert_stories(self.ours)

    def test_the_numbers_are_those_of_later_servers(self):
        programs = list(filter(is_reference, LATER_SERVERS))
        if not programs:
            self.skipTest("LATER_SERVERS names no Redis 8.8")
        for program in programs:
            with RedisServer(program=program) as server, server.connect() as theirs:
                self.assert_stories(theirs)
                for lines in map(drawn, range(300)):
                    self.assertEqual(standings(self.ours, lines), standings(theirs, lines))


if __name__ == "__main__":
    unittest.main()
