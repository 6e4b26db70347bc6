"""WAITAOF counts only the disks that hold a connection's writes. The shim of power_loss.cc shows
what a disk really has."""

import os
import pathlib
import random
import sys
import unittest

import power_loss
from cluster import Cluster, ReplyError, wait_until
from test_power_loss import SHIM, SKIPPED

UNDECLARED = "redis.call('set', KEYS[1] .. 'other', ARGV[1])"


def journal_of(node):
    return node.directory + ".journal"


def reboot(node):
    pathlib.Path(node.directory + ".boot").write_text(f"{random.getrandbits(128):036x}\n")


def is_member(node):
    try:
        with node.connect() as connection:
            return not isinstance(connection.ask("CLUSTER", "SLOTS"), ReplyError)
    except OSError:
        return False


class WaitAof(unittest.TestCase):

    def ring(self, count, **options):
        ring = Cluster(count, **options)
        for node in ring.nodes:
            reboot(node)
            power_loss.forget(journal_of(node))
            node.environment = {"LD_PRELOAD": SHIM, "POWER_LOSS_DIR": node.directory,
                                "POWER_LOSS_JOURNAL": journal_of(node),
                                "POWER_LOSS_BOOT": node.directory + ".boot"}
        return self.enterContext(ring)

    def hang_syncs(self, node):
        """Returns the function that ends the fault."""
        fault = pathlib.Path(journal_of(node) + ".fail")
        fault.write_text("hang")
        self.addCleanup(fault.unlink, missing_ok=True)
        return fault.unlink

    def test_each_counted_disk_has_the_writes_after_a_power_loss(self):
        ring = self.ring(3, fsync=["no", "everysec", "always"])
        keys = [f"key:{number}" for number in range(300)]  # more than a connection remembers
        with ring.nodes[0].connect() as client:
            client.pipeline([["SET", key, key] for key in keys])
            client.call("EVAL", UNDECLARED, 1, "{s}", "script")
            client.call("RPUSH", "list", "element")
            self.assertEqual(client.call("WAITAOF", 1, 2, 0), [1, 2])
            for node in ring.nodes:
                node.kill()
        for node in ring.nodes:
            power_loss.Disk(journal_of(node)).lose_contents(random, chance=0)
            power_loss.forget(journal_of(node))
            reboot(node)
        for node in ring.nodes:
            node.start()
            wait_until(lambda: is_member(node), "the node knows its ring")
            with node.connect() as alone:
                alone.call("DYN.QUORUM", "R", 1)
                self.assertEqual(alone.call("MGET", *keys, "{s}other"),
                                 [*map(str.encode, keys), b"script"])
                self.assertIn(b"cartwheel_stored_keys:302\r\n", alone.call("INFO", "persistence"))
            node.kill()

    def test_a_disk_that_hangs_does_not_count(self):
        ring = self.ring(3, fsync="no")
        client, admin = (self.enterContext(ring.nodes[0].connect()) for _ in range(2))
        number = client.call("CLIENT", "ID")
        self.assertEqual(client.call("WAITAOF", 1, 2, 0), [1, 2])
        for hanging, most in ((ring.nodes[2], [1, 1]), (ring.nodes[0], [0, 2])):
            resume = self.hang_syncs(hanging)
            client.call("INCR", "k")
            self.assertEqual(client.call("WAITAOF", *most, 0), most)
            self.assertEqual(client.call("WAIT", 2, 0), 2)  # it needs no sync
            client.send("WAITAOF", 1, 2, 0)
            wait_until(lambda: admin.call("CLIENT", "UNBLOCK", number, "ERROR") == 1, "the wait")
            self.assertIsInstance(client.read()[1], ReplyError)
            client.call("INCR", "k")
            self.assertLess(sum(client.call("WAITAOF", 1, 2, 50)), 3)
            client.call("MULTI")
            client.call("WAITAOF", 1, 2, 0)
            self.assertLess(sum(client.call("EXEC")[0]), 3)
            client.send("WAITAOF", 1, 2, 0)
            resume()
            self.assertEqual(client.read()[1], [1, 2])

    def test_a_node_counts_only_once_it_has_the_writes_that_it_missed(self):
        ring = self.ring(3)
        ring.nodes[2].kill()
        with ring.nodes[0].connect() as client:
            client.call("SET", "k", 1)
            client.call("EVAL", UNDECLARED, 1, "{s}", 1)
            self.assertEqual(client.call("WAITAOF", 1, 1, 0), [1, 1])
            self.assertLess(sum(client.call("WAITAOF", 1, 2, 50)), 3)
            ring.nodes[2].start()
            self.assertEqual(client.call("WAITAOF", 1, 2, 0), [1, 2])
        with ring.nodes[2].connect() as returned:
            self.assertIn(b"cartwheel_stored_keys:2\r\n", returned.call("INFO", "persistence"))

    def test_the_memory_engine_never_counts(self):
        with Cluster(3, engine=["memory", "lmdb", "lmdb"]) as ring:
            for node, most in zip(ring.nodes, ([0, 2], [1, 1])):
                with node.connect() as client:
                    client.call("SET", "k", 1)
                    self.assertEqual(client.call("WAITAOF", *most, 0), most)
                    self.assertLess(sum(client.call("WAITAOF", 0, 3, 50)), 3)


if __name__ == "__main__":
    if not os.path.exists(SHIM):
        sys.exit(SKIPPED)
    unittest.main()
