"""A load on a changing ring: threads write and read through all nodes, and remember the replies.

Each thread SETs its own counters to rising numbers. It also adds to carts that all threads share.
For that it reads with DYN.GET, unites the siblings, adds one thing, and sends DYN.PUT with the
context. Every acknowledged write must survive any change of the ring."""

import random
import threading

from cluster import ReplyError

COUNTERS = 40  # for each thread
CARTS = 30     # shared by all threads


def things(values):
    """Returns the union of a cart's siblings."""
    return {thing for value in values for thing in value.split()}


class RingLoad:
    """A context manager. It collects errors in `failures`, except errors from nodes passed to
    `excuse`. The load no longer uses such a node, and its open commands have unknown outcomes."""

    def __init__(self, nodes, threads=6):
        self.nodes = list(nodes)
        self.excused = set()
        self.leaving = set()
        self.failures = []
        self.done = 0
        self.counters = {}  # key: (acknowledged, tried last)
        self.carts = {"cart:%d" % i: set() for i in range(CARTS)}
        self.lock = threading.Lock()
        self.stopping = False
        self.threads = [threading.Thread(target=self.work, args=(i,)) for i in range(threads)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *unused):
        self.stop()

    def stop(self):
        self.stopping = True
        for thread in self.threads:
            thread.join()

    def excuse(self, node):
        self.excused.add(node)
        self.nodes = [other for other in self.nodes if other is not node]

    def let_go(self, node):
        """Marks a node as leaving. It must serve until its process ends, and may hang up only
        then."""
        self.leaving.add(node)

    def add(self, node):
        self.nodes = self.nodes + [node]

    def work(self, number):
        chance = random.Random(number)
        connections = {}
        turn = 0
        while not self.stopping:
            turn += 1
            node = chance.choice(self.nodes)
            was_excused = node in self.excused
            try:
                if node not in connections:
                    connections[node] = node.connect()
                self.act(connections[node], chance, number, turn)
                self.done += 1
            except (ReplyError, OSError) as error:
                if node in connections:
                    connections.pop(node).close()
                if node in self.leaving and isinstance(error, OSError):
                    self.nodes = [other for other in self.nodes if other is not node]
                elif not was_excused and node not in self.excused:
                    self.failures.append("port %d: %r" % (node.port, error))
        for connection in connections.values():
            connection.close()

    def act(self, connection, chance, number, turn):
        if chance.random() < 0.6:
            key = "counter:%d:%d" % (number, chance.randrange(COUNTERS))
            acknowledged, _ = self.counters.get(key, (0, 0))
            if chance.random() < 0.5:
                value = connection.call("GET", key)
                if acknowledged and (value is None or int(value) < acknowledged):
                    self.failures.append("GET %s: %r, not %d" % (key, value, acknowledged))
                return
            self.counters[key] = (acknowledged, turn)
            connection.call("SET", key, turn)
            self.counters[key] = (turn, turn)
            return
        cart = "cart:%d" % chance.randrange(CARTS)
        thing = b"%d:%d" % (number, turn)
        with self.lock:
            known = set(self.carts[cart])
        context, values = connection.call("DYN.GET", cart)
        found = things(values)
        if known - found:
            self.failures.append("DYN.GET %s lacks %s" % (cart, sorted(known - found)[:5]))
        connection.call("DYN.PUT", cart, context, b" ".join(sorted(found | {thing})))
        with self.lock:
            self.carts[cart].add(thing)

    def lost(self, connection):
        """Returns a line for each key that lacks acknowledged writes when read here with R = 1."""
        lines = []
        for key, (acknowledged, tried) in sorted(self.counters.items()):
            values = connection.call("DYN.GET", key, "R", "1")[1]
            if acknowledged and not any(acknowledged <= int(value) <= tried for value in values):
                lines.append("%s: %s, not %d" % (key, values, acknowledged))
        for cart, wanted in self.carts.items():
            missing = wanted - things(connection.call("DYN.GET", cart, "R", "1")[1])
            if missing:
                lines.append("%s lacks %s" % (cart, sorted(missing)[:5]))
        return lines
