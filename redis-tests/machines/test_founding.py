"""Ordinary setups make exactly one ring. With bad seeds a node joins, or waits and says why."""

import signal

from cluster import wait_until
from on_machines import BUS_PORT, PORT, MachinesTest, logs_of, main, seeds_of

RING = "ring.example"


def hosts_of(node):
    return {member["host"].decode() for member in node.members().values()}


class OwnAddress(MachinesTest):

    def assert_announce_their_machines(self, nodes):
        self.assertEqual(hosts_of(self.form(nodes)[0]), {node.machine.address for node in nodes})

    def test_loopback_comes_first_in_bind(self):
        nodes = self.nodes()
        for node in nodes:
            node.bind = ["127.0.0.1", node.machine.address]
        self.assert_announce_their_machines(nodes)

    def test_announce_host_is_a_wildcard(self):
        nodes = self.nodes(announce_host="0.0.0.0")
        nodes[0].bind = nodes[1].bind = ["0.0.0.0"]
        self.assert_announce_their_machines(nodes)

    def test_announce_host_is_in_brackets(self):
        nodes = self.nodes(announce_host="[::]")
        nodes[0].options["announce_host"] = "[%s]" % nodes[0].machine.address
        self.assert_announce_their_machines(nodes)

    def test_announce_host_has_a_port(self):
        node = self.nodes()[1]
        node.options["announce_host"] = node.machine.address + ":6379"
        node.start()
        self.assertEqual(node.wait_end(), 1)
        self.assertIn("'announce-port'", node.log())

    def nodes_with_two_addresses(self):
        nodes = self.nodes()
        for node in nodes:
            node.machine.ip("address flush dev eth0", "address add 172.17.0.1/16 dev eth0",
                            "address add %s/24 dev eth0" % node.machine.address)
            node.bind = ["0.0.0.0"]
        return nodes

    def test_of_several_addresses_a_node_announces_the_one_that_reaches_its_seeds(self):
        self.assert_announce_their_machines(self.nodes_with_two_addresses())

    def test_while_no_seed_resolves_a_new_node_waits_and_a_member_keeps_its_address(self):
        nodes = self.nodes_with_two_addresses()
        records = self.name_server([node.machine for node in nodes]).records
        for node in nodes:
            node.seeds = seeds_of([RING])
            node.start()
            self.wait_for_line(node, "waiting to choose among this machine's addresses")
        records[RING] = [node.machine.address for node in nodes]
        self.wait_whole(nodes)
        addresses = records.pop(RING)
        nodes[1].stop()
        nodes[1].start()
        self.wait_whole(nodes)
        self.assertEqual(hosts_of(nodes[0]), set(addresses))

    def test_a_node_that_waits_at_its_start_outlives_sighup_and_stops_with_status_0(self):
        node = self.nodes_with_two_addresses()[0]
        self.name_server([node.machine])
        node.seeds = seeds_of([RING])
        node.start()
        self.wait_for_line(node, "waiting to choose among this machine's addresses")
        node.process.send_signal(signal.SIGHUP)
        self.assertEqual(node.stop(), 0)

    def test_the_machines_own_name_is_a_loopback_address(self):
        nodes = self.nodes()
        names = ["one.example", "two.example", "three.example"]
        for node in nodes:
            node.seeds = seeds_of(names)
            records = self.name_server([node.machine]).records
            for name, other in zip(names, nodes):
                records[name] = ["127.0.1.1" if other is node else other.machine.address]
        self.assert_announce_their_machines(nodes)

    def test_bind_is_the_wildcard_of_ipv6(self):
        nodes = self.nodes()
        for node in nodes:
            node.machine.add_ipv6()
        addresses = [node.machine.address6 for node in nodes]
        for node in nodes:
            node.bind, node.seeds = ["::"], seeds_of(addresses)
        self.assertEqual(hosts_of(self.form(nodes)[0]), set(addresses))

    def test_a_node_does_not_announce_loopback_to_other_machines(self):
        here, there = self.machines(2)
        node = self.node(here, seeds_of([there.address]), announce_host="127.0.0.1")
        node.start()
        self.assertEqual(node.wait_end(), 1)
        self.assertIn("cartwheel: this node would announce 127.0.0.1", node.log())

    def test_nodes_that_all_announce_loopback_found_no_ring(self):
        nodes = self.nodes(announce_host="127.0.0.1")
        for node in nodes:
            node.start()
        for node in nodes:
            self.assert_waits(node, "this node announces 127.0.0.1, which that machine cannot dial")

    def test_nat_with_mapped_ports(self):
        routers = self.machines(3)
        seeds = ",".join("%s:17000" % router.address for router in routers)
        nodes = [self.node(self.network.behind(router, {7000: PORT, 17000: BUS_PORT}), seeds,
                           announce_host=router.address, announce_port=7000,
                           announce_bus_port=17000) for router in routers]
        self.form(nodes)
        self.assertEqual({(member["host"].decode(), member["port"])
                          for member in nodes[0].members().values()},
                         {(router.address, 7000) for router in routers})

    def test_a_first_seed_behind_nat_that_announces_its_private_address_founds_no_ring(self):
        router, other = self.machines(2)
        seeds = "%s:17000,%s" % (router.address, seeds_of([other.address]))
        nodes = [self.node(self.network.behind(router, {17000: BUS_PORT}), seeds),
                 self.node(other, seeds)]
        for node in nodes:
            node.start()
        self.assert_waits(nodes[0], "waiting for a ring")
        self.assert_waits(nodes[1], "it announces another address, 10.0.0.2:%d" % BUS_PORT)


class Names(MachinesTest):

    def behind_one_name(self, count=3):
        machines = self.machines(count)
        self.records = self.name_server(machines).records
        self.records[RING] = [machine.address for machine in machines]
        return [self.node(machine, seeds_of([RING])) for machine in machines]

    def test_one_name_for_all_nodes(self):
        self.form(self.behind_one_name(5))

    def test_one_name_for_nodes_that_announce_their_own_names(self):
        nodes = self.behind_one_name()
        for number, node in enumerate(nodes):
            node.options["announce_host"] = "node%d.example" % number
            self.records["node%d.example" % number] = [node.machine.address]
        self.assertNotRegex(logs_of(self.form(nodes)), "announces another address|it dialled")

    def test_a_seed_that_does_not_resolve_is_awaited(self):
        nodes = self.behind_one_name()
        addresses = self.records.pop(RING)
        nodes[0].start()
        self.assert_waits(nodes[0], "%s:%d (does not resolve: " % (RING, BUS_PORT))
        self.records[RING] = addresses
        for node in nodes[1:]:
            node.start()
        self.wait_whole(nodes)

    def test_an_address_that_refuses_is_skipped(self):
        nodes = self.behind_one_name()
        self.records[RING].insert(0, self.network.machine().address)
        self.form(nodes)

    def test_a_silent_address_holds_up_the_founding_but_no_join(self):
        *nodes, late = self.behind_one_name()
        silent = self.network.machine()
        self.records[RING].insert(0, silent.address)
        for node in nodes:
            self.network.cut(node.machine, silent)
            node.start()
        for node in nodes:
            self.assert_waits(node, "%s:%d (no answer)" % (silent.address, BUS_PORT))
        self.network.heal()
        self.wait_whole(nodes)
        self.network.cut(late.machine, silent)
        late.start()
        self.wait_whole([*nodes, late])

    def test_members_whose_names_have_dead_addresses_too(self):
        nodes = self.behind_one_name()
        silent = self.network.machine()
        for number, node in enumerate(nodes):
            node.machine.add_ipv6()
            self.network.cut(node.machine, silent)
            node.options["announce_host"] = name = "node%d.example" % number
            self.records[name] = [node.machine.address6, silent.address, node.machine.address]
        self.form(nodes)

    def test_localhost(self):
        machine = self.network.machine()
        seeds = ",".join("localhost:%d" % (BUS_PORT + i) for i in range(3))
        nodes = [self.node(machine, seeds, announce_host="localhost") for _ in range(3)]
        for i, node in enumerate(nodes):
            node.port, node.bus_port, node.bind = PORT + i, BUS_PORT + i, ["127.0.0.1"]
        self.form(nodes)


class OtherRings(MachinesTest):

    def test_the_only_seed_loses_its_disk_and_replaces_itself(self):
        nodes = self.nodes()
        seed = nodes[0]
        for node in nodes:
            node.seeds = seeds_of([seed.machine.address])
        self.form(nodes)
        self.assertEqual(seed.ask("SET", "old", "value"), "OK")
        seed.options["replace"] = seed.id()
        seed.wipe()
        self.network.unplug(seed.machine)
        seed.start()
        self.assert_waits(seed, "`replace` founds no ring")
        self.network.plug(seed.machine)
        self.wait_whole(nodes)
        self.assertEqual(seed.ask("GET", "old"), b"value")
        self.assertNotIn("made a ring", seed.log())

    def test_the_only_seed_of_a_cache_needs_no_option_for_that(self):
        nodes = self.nodes(engine="memory")
        for node in nodes:
            node.seeds = seeds_of([nodes[0].machine.address])
        self.form(nodes)
        nodes[0].wipe()
        nodes[0].start()
        self.wait_whole(nodes)

    def test_a_members_address_now_belongs_to_a_node_of_another_ring(self):
        nodes = self.form(self.nodes())
        *members, gone = nodes
        gone.kill()
        stranger = self.node(gone.machine, "")
        self.network.unplug(gone.machine)
        stranger.start()
        wait_until(lambda: stranger.ask("SET", "whose", "theirs") == "OK", stranger.log)
        self.network.plug(gone.machine)
        for node in members:
            self.wait_for_line(node, "%s:%d is of another ring" % (gone.machine.address, BUS_PORT))
            wait_until(lambda: node.status("foreign-rings") == 1, node.log)
            wait_until(lambda: node.ask("GET", "whose") is None, node.log)
        wait_until(lambda: stranger.status("foreign-rings") == 1, stranger.log)
        self.assertEqual(len(stranger.members()), 1)
        gone.machine = self.network.machine()
        gone.start()
        self.wait_whole(nodes)
        self.assertIsNone(stranger.ask("GET", "whole"))

    def test_a_seed_behind_nat_announces_an_address_that_the_joiner_has_too(self):
        routers = self.machines(2)
        seed, joiner = (self.node(self.network.behind(router, {17000: BUS_PORT}), "")
                        for router in routers)
        self.form([seed])
        joiner.seeds = routers[0].address + ":17000"
        joiner.start()
        self.assert_waits(joiner, "it leads to another node: see `announce-host`")

    def test_a_seed_of_another_cluster_is_awaited(self):
        first, second = self.nodes(2)
        second.seeds, second.options["cluster_name"] = "", "other"
        self.form([second])
        first.start()
        self.assert_waits(first, "its cluster is 'other'")


if __name__ == "__main__":
    main()
