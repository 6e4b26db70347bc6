#!/usr/bin/python3
"""Short runs of chaos.py, and tests of its proxy's faults on links. `make soak` runs it longer."""

import os
import time
import unittest

import chaos
import cluster
import speed

# The seed changes each day, and a failure prints it. CHAOS_SEED repeats it.
SEED = int(os.environ.get("CHAOS_SEED", int(time.time()) // 86400))


class ChaosTest(unittest.TestCase):

    def check(self, run):
        print(run.table())
        self.assertEqual(run.violations, [], "CHAOS_SEED=%d" % SEED)

    def test_thirty_kills_under_load_neither_lose_nor_bring_back(self):
        with chaos.Chaos(SEED) as run:
            run.kill_cycles(30)
            self.check(run)

    def test_faults_of_all_kinds_neither_lose_nor_bring_back(self):
        with chaos.Chaos(SEED, longest=2) as run:
            run.play(chaos.KINDS, 10)
            self.check(run)

    def test_a_peer_whose_newest_link_breaks_is_answered_on_the_older(self):
        with chaos.Chaos(SEED) as run:
            asker, answerer = self.pair_with_two_links(run)
            # Answers take the newest link. On healing, the proxy resets links that lost bytes.
            with run.nodes[asker].connect() as connection:
                def refusals():
                    answers = [connection.ask("DYN.GET", "key:%d" % i, "R", "3") for i in range(20)]
                    return [answer for answer in answers if isinstance(answer, cluster.ReplyError)]
                with run.cluster.default_deadlines():
                    run.proxy.ask("swallow", answerer, asker)
                    refusals()
                run.proxy.ask("heal", answerer, asker)
                with speed.within("until a peer is answered on its older link", 2):
                    cluster.wait_until(lambda: run.nodes[asker].ready(chaos.NODES), "answers")
                self.assertEqual(refusals(), [])

    def pair_with_two_links(self, run):
        """Returns (from, to), where `from` has dialled `to` both as a member and as a seed."""
        identities = []
        for node in run.nodes:
            with node.connect() as connection:
                identities.append(connection.call("CLUSTER", "MYID"))
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            for number, node in enumerate(run.nodes):
                with node.connect() as connection:
                    links = [cluster.pairs(link) for link in connection.call("CLUSTER", "LINKS")]
                callers = [link["node"] for link in links if link["direction"] == b"from"]
                for identity in set(callers):
                    if callers.count(identity) > 1:
                        return identities.index(identity), number
            time.sleep(0.1)
        self.fail("no node dialled a seed")


if __name__ == "__main__":
    unittest.main()
