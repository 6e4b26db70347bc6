"""Long cuts, and every link of a ring in every way. The nodes have their default deadlines.

It prints how many seconds each ring took to be whole after its network was."""

import itertools
import time

from cut_links import WAYS, CutLinksTest
from on_machines import main

LONG_SECONDS = 120  # by then the kernel waits a minute or more between two retransmissions


class LongCuts(CutLinksTest):

    def test_one_node_is_cut_off_for_long(self):
        silenced, unplugged = self.form(self.nodes()), self.form(self.nodes())
        for node in silenced[1:]:
            self.network.cut_both(silenced[0].machine, node.machine)
        self.network.unplug(unplugged[0].machine)
        end = time.monotonic() + LONG_SECONDS
        while time.monotonic() < end:
            for node in silenced + unplugged:
                node.ask("SET", "during the cut", node.machine.address)
            time.sleep(0.1)
        self.network.heal()
        self.heals(silenced, "a silent cut of %d s" % LONG_SECONDS)
        self.network.plug(unplugged[0].machine)
        self.heals(unplugged, "%d s without a cable" % LONG_SECONDS)


class EveryLink(CutLinksTest):

    def check(self, count):
        nodes = self.form(self.nodes(count))
        rivals = self.rivals(nodes)
        for one, other in itertools.combinations(nodes, 2):
            for way in WAYS:
                self.survive(nodes, rivals, one, other, way)
        print("\n%d commands failed, such as: %s" % (len(rivals.errors), rivals.errors[:1]))

    def test_a_ring_of_three(self):
        self.check(3)

    def test_a_ring_of_five(self):
        self.check(5)


if __name__ == "__main__":
    main()
