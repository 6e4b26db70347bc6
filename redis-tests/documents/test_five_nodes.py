#!/usr/bin/python3
"""Runs the last section of docs/tutorial.md command by command, on other ports and under load.

Each answer must match the document. The circle must match it too: the test computes the circle anew
from the nodes' ids."""

import hashlib
import os
import re
import shlex
import subprocess
import unittest

from cluster import BUS, Cluster, Node, encoded, pairs, wait_until
from documented import PATIENCE, Checkout, commands_of
from ring_load import RingLoad

PROFILE = "deploy/profiles/five-nodes.conf"
DOCUMENT = "docs/tutorial.md"
SECTION = "## The paper's ring of five"
PARTITIONS = 256
SLOTS = 16384 // PARTITIONS  # of a partition
KEYS = ["five:%d" % i for i in range(1500)]


def places_of(nodes):
    """Returns the id at each partition that has a token. Of two there, the later moves on."""
    places = {}
    for place, name in sorted((hashlib.md5(b"%s:0" % name[:16].encode()).digest()[:8], name)
                              for name in (node.id() for node in nodes)):
        at = int.from_bytes(place, "big") * PARTITIONS >> 64
        while at in places:
            at = (at + 1) % PARTITIONS
        places[at] = name
    return places


def replies(connection, commands):
    """Sends the commands as one pipeline."""
    connection.send_bytes(b"".join(encoded(*command) for command in commands))
    return [connection.read()[1] for _ in commands]


def let_work(load):
    """Waits until the load has done some more."""
    goal = load.done + 100
    wait_until(lambda: load.done >= goal or load.failures, "the load goes on", PATIENCE)


class DocumentedNode(Node):
    """A node that is started by a command of the document."""

    def __init__(self, port, directory, command):
        super().__init__(port, port + BUS, directory, "", {})
        self.command, self.root = command, directory
        self.log_path = os.path.join(directory, "%d.log" % port)

    def start(self):
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(shlex.split(self.command), cwd=self.root, stdout=log,
                                            stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL)


class Terminals(Cluster):
    """A directory where the document's commands do what they do in a checkout, on other ports."""

    def __init__(self):
        super().__init__(0)
        checkout = Checkout(self.directory, [PROFILE])
        self.ports = checkout.ports
        self.commands = commands_of(checkout.read(DOCUMENT).partition(SECTION)[2])

    def node(self, number):
        return next(node for node in self.nodes if node.port == self.ports[7000 + number])

    def next_node(self):
        """Starts the node that the document's next command starts."""
        command = self.commands.pop(0).text
        port = int(re.fullmatch(r"build/cartwheel .*--port (\d+) .*", command)[1])
        node = next((node for node in self.nodes if node.port == port), None)
        if node is None:
            node = DocumentedNode(port, self.directory, command)
            self.nodes.append(node)
        elif node.command != command:
            raise RuntimeError("not the same command: %s" % command)
        node.start()
        return node


class FiveNodes(unittest.TestCase):

    def setUp(self):
        self.terminals = Terminals()
        self.addCleanup(self.terminals.stop)

    def say(self, count=1):
        """Runs the document's next commands, and returns the last one's output."""
        for _ in range(count):
            _, command, answer = self.terminals.commands.pop(0)
            done = subprocess.run(["bash", "-c", command], capture_output=True, text=True,
                                  cwd=self.terminals.directory, timeout=PATIENCE, check=False,
                                  stdin=subprocess.DEVNULL, env=dict(os.environ, FAKETTY="1"))
            self.assertEqual((done.returncode, done.stderr), (0, ""), command)
            self.assertNotIn("(error)", done.stdout, command)
            if answer:
                self.assertEqual(done.stdout, answer, command)
        return done.stdout

    def wait_for(self, condition, what):
        wait_until(condition, what, PATIENCE)

    def circle(self):
        """Returns each partition's replica ids. The first is at its hash, or next clockwise."""
        places = places_of(self.terminals.nodes)
        order = [places[at] for at in sorted(places)]
        lists = []
        for partition in range(PARTITIONS):
            first = next((i for i, at in enumerate(sorted(places)) if at >= partition), 0)
            lists.append([order[(first + i) % len(order)] for i in range(3)])
        return lists

    def assert_circle(self):
        """Checks that every node shows that circle, as arcs and for each key. Returns it."""
        lists = self.circle()
        for node in self.terminals.nodes:
            with node.connect() as connection:
                shown = [[name.decode() for name in names]
                         for first, last, names in connection.call("DYN.RING")
                         for _ in range(first, last + 1, SLOTS)]
                self.assertEqual(shown, lists)
                slots = replies(connection, [("CLUSTER", "KEYSLOT", key) for key in KEYS[:100]])
                found = replies(connection, [("DYN.PREFLIST", key) for key in KEYS[:100]])
                self.assertEqual([[entry[0].decode() for entry in nodes] for nodes in found],
                                 [lists[slot // SLOTS] for slot in slots])
        return lists

    def write(self, port_of, text):
        with port_of.connect() as connection:
            writes = [("SET", key, text + key) for key in KEYS]
            self.assertEqual(replies(connection, writes), ["OK"] * len(KEYS))

    def copies(self, keys):
        """For each key: its slot, and the node, role and `same` of each copy."""
        with self.terminals.nodes[0].connect() as connection:
            explained = map(pairs, replies(connection, [("DYN.EXPLAIN", key) for key in keys]))
        return [(each["slot"], {(copy["node"].decode(), copy["role"], copy["same"])
                                for copy in map(pairs, each["replicas"])}) for each in explained]

    def assert_all_same(self, text):
        """Each key must be the same on its three replicas, and exist nowhere else."""
        # hints and left-overs go once the replicas have them on disk
        for node in self.terminals.nodes:
            self.wait_for(lambda: node.status("hints-pending") == 0, "hints stay")
            self.wait_for(lambda: node.status("left-over-slots") == 0, "left-overs stay")
        lists, keys = self.circle(), KEYS[::5]
        # The third copy of a write may arrive after its reply.
        self.wait_for(lambda: all(copies == {(node, b"primary", 1) for node in lists[slot // SLOTS]}
                                  for slot, copies in self.copies(keys)), "three equal copies")
        for node in self.terminals.nodes:
            with node.connect() as connection:
                self.assertEqual(replies(connection, [("GET", key) for key in keys]),
                                 [(text + key).encode() for key in keys])
        with self.terminals.nodes[0].connect() as connection:
            siblings = replies(connection, [("DYN.SIBLINGS", key) for key in keys])
        self.assertEqual([len(each) for each in siblings], [1] * len(keys))

    def assert_nothing_lost(self, load):
        self.assertEqual(load.failures, [])
        for node in self.terminals.nodes:
            with node.connect() as connection:
                self.assertEqual(load.lost(connection), [])

    def start_five(self):
        for _ in range(5):
            self.terminals.next_node()
        self.terminals.wait_ready()

    def fail_and_come_back(self):
        terminals = self.terminals
        victim = terminals.node(3)
        rest = [node for node in terminals.nodes if node is not victim]
        identity = victim.id()
        with RingLoad(terminals.nodes) as load:
            let_work(load)
            load.excuse(victim)
            self.say()
            self.assertEqual(victim.wait_end(), -9)
            self.say(2)
            self.write(rest[0], "while it is away ")
            line = "node %s does not answer: taken for down" % identity
            for node in rest:
                self.wait_for(lambda: line in node.log(), "a killed node is alive")
            with rest[1].connect() as connection:
                alive = {pairs(node)["port"]: pairs(node)["alive"]
                         for node in connection.call("DYN.NODES")}
            self.assertEqual(alive, {node.port: int(node is not victim)
                                     for node in terminals.nodes})
            let_work(load)
            self.assertIs(terminals.next_node(), victim)
            terminals.wait_ready()
            let_work(load)
        self.say()
        with victim.connect(60) as connection:
            self.wait_for(lambda: connection.call("DYN.REPAIR") == 0, "nothing is left to repair")
        self.say(2)
        self.assert_all_same("while it is away ")
        self.assert_nothing_lost(load)

    def assert_only_neighbours_changed(self, before, after, new):
        changed = [(old, now) for old, now in zip(before, after) if old != now]
        for old, now in changed:
            self.assertIn(new, now)
            self.assertEqual([name for name in now if name != new], old[:2])
        # The new node owns only partitions that its successor owned. It also follows the two nodes
        # before it in their lists.
        neighbours = [{old[0] for old, now in changed if now[place] == new} for place in range(3)]
        self.assertEqual([len(nodes) for nodes in neighbours], [1, 1, 1])
        self.assertEqual({now[1] for _, now in changed if now[0] == new}, neighbours[0])

    def add_a_sixth(self):
        before, five = self.assert_circle(), list(self.terminals.nodes)
        with RingLoad(five) as load:
            let_work(load)
            sixth = self.terminals.next_node()
            self.wait_for(sixth.serves, "a ring of one")
            load.excused.add(sixth)
            self.say()
            self.terminals.wait_ready()
            load.excused.clear()
            load.add(sixth)
            let_work(load)
        after, new = self.assert_circle(), sixth.id()
        self.say(2)
        # Once in a hundred runs the new token pushes an old one on, whose node then gains keys.
        if places_of(five).items() <= places_of(self.terminals.nodes).items():
            self.assert_only_neighbours_changed(before, after, new)
            self.assertEqual([node.status("transfer-keys") for node in five], [0] * 5)
        self.assertGreater(sixth.status("transfer-keys"), 0)
        self.assert_all_same("while it is away ")
        self.assert_nothing_lost(load)

    def test_the_document(self):
        self.start_five()
        self.say(4)
        self.assert_circle()
        self.write(self.terminals.nodes[1], "")
        self.assert_all_same("")
        self.fail_and_come_back()
        self.add_a_sixth()
        self.assertEqual(self.terminals.commands, [])


if __name__ == "__main__":
    unittest.main()
