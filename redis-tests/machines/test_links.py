"""A ring is whole again after silent cuts, new addresses, and the death of a name server."""

from cluster import wait_until
from on_machines import MachinesTest, main, seeds_of


class Links(MachinesTest):

    def ring(self, nodes):
        self.form(nodes)
        self.assertEqual(nodes[0].ask("SET", "kept", "value"), "OK")
        return nodes

    def heals(self, nodes, after):
        super().heals(nodes, after)
        for node in nodes:
            self.assertEqual(node.ask("GET", "kept"), b"value")

    def assert_addresses_are_known(self, nodes):
        def known(node):
            return {id: member["host"].decode() for id, member in node.members().items()}
        expected = {node.id(): node.machine.address for node in nodes}
        wait_until(lambda: all(known(node) == expected for node in nodes), nodes[0].log)

    def test_a_silent_link_is_closed_and_dialled_again(self):
        nodes = self.ring(self.nodes())
        *others, lonely = nodes
        for node in others:
            self.network.cut_both(node.machine, lonely.machine)
        for node in others:
            wait_until(lambda: not node.has_links_to({lonely.id()}), node.log)
            wait_until(lambda: not lonely.has_links_to({node.id()}), lonely.log)
        self.network.heal()
        self.heals(nodes, "a short cut")

    def test_a_machine_vanishes_and_its_node_returns_on_another(self):
        nodes = self.ring(self.nodes())
        moved = nodes[0]
        self.network.unplug(moved.machine)
        moved.kill()
        moved.machine = self.network.machine()
        moved.start()
        self.heals(nodes, "a new address for one node")
        self.assert_addresses_are_known(nodes)

    def test_all_nodes_return_at_new_addresses(self):
        nodes = self.ring(self.nodes(5))
        for node in nodes:
            self.network.unplug(node.machine)
            node.kill()
            node.machine = self.network.machine()
        for node in nodes:
            node.seeds = seeds_of([nodes[0].machine.address])
            node.start()
        self.heals(nodes, "new addresses for all nodes")
        self.assert_addresses_are_known(nodes)

    def test_two_nodes_swap_their_addresses(self):
        nodes = self.ring(self.nodes())
        one, other, _ = nodes
        one.kill()
        other.kill()
        one.machine, other.machine = other.machine, one.machine
        one.start()
        other.start()
        self.heals(nodes, "a swap of two addresses")
        self.assert_addresses_are_known(nodes)

    def named_ring(self):
        machines = self.machines(3)
        self.names = self.name_server(machines)
        self.names.records = {"node%d.example" % number: [machine.address]
                              for number, machine in enumerate(machines)}
        return self.ring([self.node(machine, seeds_of(self.names.records), announce_host=name)
                          for machine, name in zip(machines, self.names.records)])

    def test_a_name_moves_to_another_machine(self):
        nodes = self.named_ring()
        moved = nodes[0]
        self.network.unplug(moved.machine)
        moved.kill()
        moved.machine = self.network.machine()
        moved.machine.use_name_servers(self.names.address)
        self.names.records[moved.options["announce_host"]] = [moved.machine.address]
        moved.start()
        self.heals(nodes, "a new address for a name")

    def test_the_first_name_server_is_dead(self):
        nodes = self.named_ring()
        dead = self.name_server()
        dead.is_silent = True
        for node in nodes:
            node.machine.use_name_servers(dead.address, self.names.address)
        self.assertEqual(nodes[1].stop(), 0)
        nodes[1].start()
        self.heals(nodes, "a restart with a dead first name server")

    def test_a_node_stops_while_no_name_server_answers(self):
        nodes = self.named_ring()
        self.names.is_silent = True
        self.assertEqual(nodes[1].stop(), 0)
        nodes[1].start()
        wait_until(lambda: nodes[1].ask("ECHO", "up") == b"up", nodes[1].log)
        self.assertEqual(nodes[1].stop(), 0)
        nodes[1].start()
        self.names.is_silent = False
        self.heals(nodes, "a time without name servers")


if __name__ == "__main__":
    main()
