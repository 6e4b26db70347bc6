"""Follows docs/deploying.md and docs/reference/deploying.md on machines, with the pages' own
addresses and ports."""

import os
import re
import shlex
import shutil
import socket
import subprocess

import document
from cluster import BINARY, ROOT, wait_until
from documents.documented import SLOW_MACHINE, Shell, commands_of, write_script
from network import ENDS_WITH_PARENT, PATH
from on_machines import BUS_PORT, PORT, MachinesTest, main

PAGES = [document.read(os.path.join(ROOT, path))
         for path in ("docs/deploying.md", "docs/reference/deploying.md")]
SECTIONS = {text.partition("\n")[0]: commands_of(text)
            for page in PAGES for text in page.split("\n## ")}
FIRST = SECTIONS["Start the ring"]
# The commands that make ring.conf and give redis-cli its password.
PREPARATION = [command for command in FIRST if not command.machine
               and not re.search(r"\bredis-cli ", command.text)]


class Deploying(MachinesTest):
    """A prompt `$` is the operator's machine, from which ring.conf gets to the others."""

    def setUp(self):
        super().setUp()
        self.hosts = {"node%d" % number: self.network.machine(number) for number in (1, 2, 3)}
        self.operator = self.network.machine(100)
        self.names = self.name_server([self.operator, *self.hosts.values()])
        self.log_path = os.path.join(self.directory, "started.log")
        write_script(os.path.join(self.directory, "bin/sudo"), 'exec "$@"')
        self.shell = Shell(self.directory, self.operator.start)
        self.addCleanup(self.shell.close)

    def run_on(self, name, text):
        home = os.path.join(self.directory, name)
        if not os.path.exists(home):
            write_script(os.path.join(home, "build/cartwheel"), 'exec %s "$@" %s' % (
                shlex.join([*ENDS_WITH_PARENT, BINARY]), SLOW_MACHINE))
            shutil.copy(os.path.join(self.directory, "ring.conf"), home)
        with open(self.log_path, "ab") as log:
            process = self.hosts[name].start(
                ["bash", "-ec", text + "\nwait"], cwd=home, stdout=log, stderr=subprocess.STDOUT,
                env=dict(os.environ, PATH="%s/bin:%s" % (self.directory, PATH)))
        if "build/cartwheel" not in text:
            self.assertEqual(process.wait(), 0, document.read(self.log_path))

    def follow(self, commands):
        """Repeats a command until it gives its answer, as a reader would."""
        for machine, text, answer in commands:
            if machine:
                self.run_on(machine, text)
            else:
                wait_until(lambda: self.shell.run(text) == (0, answer), lambda: "%s: %s\n%s" % (
                    text, self.shell.run(text), document.read(self.log_path)))

    def test_no_section_with_commands_is_left_out(self):
        self.assertEqual({name for name, commands in SECTIONS.items() if commands},
                         {"Start the ring", "Firewall", "NAT", "Names", "Zones and cores"})

    def test_a_ring_with_a_firewall_and_a_node_behind_nat(self):
        self.follow(FIRST + SECTIONS["Firewall"])
        with self.operator.inside(), self.assertRaises(TimeoutError):
            socket.create_connection((self.hosts["node1"].address, BUS_PORT), 1).close()
        with self.hosts["node2"].inside():
            socket.create_connection((self.hosts["node1"].address, BUS_PORT), 60).close()
        self.hosts["node4"] = self.network.behind(self.network.machine(4),
                                                  {7000: PORT, 17000: BUS_PORT})
        self.follow(SECTIONS["NAT"])

    def test_one_name_for_all_nodes(self):
        self.names.records["ring.example"] = [host.address for host in self.hosts.values()]
        self.follow(PREPARATION + SECTIONS["Names"])

    def test_a_node_for_each_core(self):
        self.follow(PREPARATION + SECTIONS["Zones and cores"])


if __name__ == "__main__":
    main()
