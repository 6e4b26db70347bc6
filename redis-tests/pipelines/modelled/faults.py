"""The faults and changes that strike a ring under the load. Each method returns whether it suits
the ring as it is."""

import os
import signal
import time

from cluster import pairs, wait_until

COPIES = 3
NAMES = ("kill", "kill_two", "kill_all", "kill_in_checkpoint", "pause", "die_after_return",
         "restart", "join", "change_placement", "leave", "move_strict_home")

FAST_REPAIR = "16mb"


def set_repair_rate(ring, rate):
    for node in ring.nodes:
        with node.connect() as connection:
            connection.call("CONFIG", "SET", "repair-rate", rate)


class Faults:
    def __init__(self, ring, mode, options, chance):
        self.ring, self.mode, self.options, self.chance = ring, mode, options, chance

    def play(self, name):
        """Returns whether the fault has struck. The ring is then at rest again."""
        if not getattr(self, name)(self.chance.choice(self.ring.nodes)):
            return False
        self.ring.wait_ready()
        return True

    def may_lose_two(self):
        """If two replicas are down, a fallback makes up the quorum, and reads may be stale."""
        return 1 < len(self.ring.nodes) <= COPIES

    def crash(self, *nodes):
        for node in nodes:
            assert node.process.poll() is None, f"a node has exited:\n{node.log()[-1500:]}"
            node.process.kill()
        for node in nodes:
            node.kill()

    def start_later(self, *nodes):
        time.sleep(self.chance.choice((0, 0.3, 1, 4)) if len(nodes) == 1 else 0.1)
        for node in nodes:
            node.start()
        return True

    def hang(self, node, seconds):
        node.process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        node.process.send_signal(signal.SIGCONT)

    def orders(self, node, *words):
        with node.connect() as connection:
            return connection.ask(*words) == "OK"

    def other_than(self, node):
        return self.chance.choice([other for other in self.ring.nodes if other is not node])

    def kill(self, *nodes):
        self.crash(*nodes)
        return self.start_later(*nodes)

    def kill_two(self, node):
        return self.may_lose_two() and self.kill(node, self.other_than(node))

    def kill_all(self, _):
        return len(self.ring.nodes) <= COPIES and self.kill(*self.ring.nodes)

    def kill_in_checkpoint(self, node):
        if self.mode.evicts:
            return False
        tree = os.path.join(node.directory, "store", "tree.mdb")
        written, deadline = os.stat(tree).st_mtime_ns, time.monotonic() + 8
        while os.stat(tree).st_mtime_ns == written:
            if time.monotonic() > deadline:
                return False
            time.sleep(0.001)
        return (self.chance.random() < 0.5 and self.kill_all(node)) or self.kill(node)

    def pause(self, node):
        self.hang(node, self.chance.choice((0.1, 0.4, 0.7, 1.5, 4)))
        return True

    def die_after_return(self, node):
        """Another node has just returned when this one hangs, and then dies."""
        if not self.may_lose_two():
            return False
        other = self.other_than(node)
        self.crash(other)
        time.sleep(1.5)
        other.start()
        wait_until(other.serves, "the node serves again")
        time.sleep(self.chance.uniform(0.3, 0.9))
        self.hang(node, self.chance.choice((0, 0.45)))
        time.sleep(0.13)
        return self.kill(node)

    def restart(self, node):
        assert node.stop() == 0, f"a node does not stop well:\n{node.log()[-1500:]}"
        return self.start_later(node)

    def join(self, _):
        return 1 < len(self.ring.nodes) < 5 and bool(self.ring.add(**self.options))

    def leave(self, node):
        if len(self.ring.nodes) <= COPIES:
            return False
        set_repair_rate(self.ring, FAST_REPAIR)  # the node delivers its hints before it goes
        if leaves := self.orders(node, "DYN.LEAVE"):
            assert node.wait_end() == 0, f"a node does not leave well:\n{node.log()[-1500:]}"
            self.ring.nodes.remove(node)
        set_repair_rate(self.ring, self.options.get("repair_rate", FAST_REPAIR))
        return leaves

    def change_placement(self, node):
        if len(self.ring.nodes) <= COPIES:
            return False
        with node.connect() as connection:
            has_arcs = pairs(connection.call("DYN.SETTINGS"))["placement"] == b"arcs"
        return self.orders(node, "DYN.SETTINGS", "PLACEMENT", "equal" if has_arcs else "arcs")

    def move_strict_home(self, node):
        db = self.chance.randrange(2)
        return self.mode.is_strict(db) and self.orders(node, "DYN.STRICT", db, "HOME", node.id())
