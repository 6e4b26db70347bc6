"""The homes of strict databases spread, and an operator moves one."""

import itertools
import unittest

from cluster import wait_until
from ctl import run_ctl
from strict.load import Load
from strict.rings import StrictTest, ask, by_role, count_homes, insist, rows


class SpreadHomes(StrictTest):

    def test_sixteen_spread_after_a_rolling_restart_and_refuse_nothing(self):
        ring = self.start()
        for node in ring.nodes:
            wait_until(lambda: count_homes(node), "all replicas count")
            node.stop()
            node.start()
            ring.wait_ready()
        clients = [self.connect(ring.nodes[db % 3], db) for db in range(16)]
        counts = itertools.count(1)

        def have_spread():
            homes = [count_homes(node) for node in ring.nodes]
            self.assertEqual([client.ask("INCR", "n") for client in clients], [next(counts)] * 16)
            return homes == [[6, 5, 5]] * 3
        wait_until(have_spread, lambda: count_homes(ring.nodes[0]))


class ChosenHome(StrictTest):

    def test_clients_notice_no_move(self):
        nodes = by_role(self.start(strict="0"))
        with Load(nodes) as load:
            for home in reversed(nodes):
                load.await_answers()
                insist(nodes[1], "DYN.STRICT", 0, "HOME", home.id(), passing=("is behind",))
                self.assertEqual(rows(home)[0]["home"].decode(), home.id())
            load.await_answers()
        self.assertEqual(load.anomalies(), [])
        self.assertEqual(load.errors(), [])

    def test_the_tool_and_bad_input(self):
        home, second, third, outsider = by_role(self.start(4, strict="0"))
        address, lost = f"127.0.0.1:{second.port}", third.id()
        said = run_ctl("-p", home.port, "strict", 0, "home", address).stdout
        self.assertIn(f"The home of database 0 is {address}.", said)
        third.kill()
        wait_until(lambda: rows(second)[0]["behind"] == [lost.encode()])
        for words, cause in (((0, "HOME"), "syntax"), ((0, "HOME", lost, "FORCE"), "syntax"),
                             ((0, "HOME", "FORCE"), "invalid node id"),
                             ((16, "HOME", lost), "out of range"),
                             ((1, "HOME", lost), "not strict"), ((0, "HOME", lost), "is behind"),
                             ((0, "HOME", outsider.id()), "no replica.*" + home.id())):
            self.assert_error(ask(second, "DYN.STRICT", *words), cause)
        for words in (("home",), ("on", address), ("home", address, "--force")):
            refusal = run_ctl("-p", home.port, "strict", 0, *words, status=1).stderr
            self.assertIn("strict DB leader NODE", refusal)
        self.assertEqual(rows(second)[0]["home"].decode(), second.id())


if __name__ == "__main__":
    unittest.main()
