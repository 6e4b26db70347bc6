"""One cut link makes no second home: no number and no lock is given twice, and no transfer tears.

The cut lies between the home of database 1 and the node that would take over from it."""

from cut_links import CutLinksTest
from on_machines import main


class OneCutLink(CutLinksTest):

    def check(self, count, *ways):
        nodes = self.form(self.nodes(count))
        home, heir = self.homes_of_the_bank(nodes)[:2]
        rivals = self.rivals(nodes)
        for way in ways:
            self.survive(nodes, rivals, home, heir, way)

    def test_a_ring_of_three(self):
        self.check(3, "there", "back", "both", "dials back")

    def test_a_ring_of_five(self):
        self.check(5, "there", "back", "both")

    def test_a_home_that_no_peer_can_dial_gives_way(self):
        nodes = self.form(self.nodes(3))
        home, *others = self.homes_of_the_bank(nodes)
        rivals = self.rivals(nodes)
        for node in others:
            self.cut(node, home, "dials there")
        self.wait_for_line(home, "no peer reaches this node")
        self.all_serve(rivals, nodes)
        self.network.heal()
        self.wait_whole(nodes)
        self.all_serve(rivals, nodes)
        self.assertEqual((rivals.given_twice(), rivals.torn), ([], []))


if __name__ == "__main__":
    main()
