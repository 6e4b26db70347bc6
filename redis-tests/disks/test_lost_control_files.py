"""A directory loses node.0, node.1 or both. The only member of a ring keeps its keys with
`recover yes`. A member of a larger ring is refused."""

import pathlib
import shutil
import unittest

from cluster import Cluster, wait_until

BOTH = ("node.0", "node.1")
FIELDS = 2000  # so the hash has pages


def ask(node, *command, db=0):
    with node.connect() as client:
        client.ask("SELECT", db)
        return client.ask(*command)


def remove(node, *names):
    for name in names:
        pathlib.Path(node.directory, name).unlink()


def damage(node, *names):
    for name in names:
        path = pathlib.Path(node.directory, name)
        path.write_bytes(b"?" * path.stat().st_size)


class LostControlFiles(unittest.TestCase):
    def lone(self, **options):
        self.ring = Cluster(1, **options).start()
        self.addCleanup(self.ring.stop)
        node = self.ring.nodes[0]
        for db in (0, 1):
            ask(node, "SET", "key", db, db=db)
        ask(node, "HSET", "hash", *(word for i in range(FIELDS) for word in (i, "v" * 50)))
        ask(node, "INCR", "counter")
        return node

    def start(self, node, **options):
        node.options.update(options)
        node.start()
        wait_until(node.serves, node.log)

    def refusal(self, node, **options):
        node.options.update(options)
        node.start()
        self.assertEqual(node.wait_end(), 1, node.log())
        return node.log().splitlines()[-1]

    def assert_has_keys(self, node):
        self.assertEqual([ask(node, "GET", "key", db=db) for db in (0, 1)], [b"0", b"1"])
        self.assertEqual(len(ask(node, "HGETALL", "hash")), 2 * FIELDS)

    def test_either_file_has_the_last_change(self):
        node = self.lone()
        own = node.id()
        losses = [(lose, name) for lose in (remove, damage) for name in BOTH]
        for number, (lose, name) in enumerate(losses):
            password = f"password {number}"
            ask(node, "ACL", "SETUSER", "default", "resetpass", ">" + password)
            node.login = (password,)
            node.kill()
            lose(node, name)
            self.assertRegex(self.refusal(node, recover="no"), f"{name}: it is .*`recover yes`")
            self.start(node, recover="yes")
            self.assertEqual(node.id(), own)
            self.assertEqual(ask(node, "INCR", "counter"), number + 2)
            self.assert_has_keys(node)
            node.login = ()
            self.assertRegex(str(ask(node, "GET", "key")), "^NOAUTH")
            node.login = (password,)
        node.stop()
        self.start(node, recover="no")

    def test_without_both_a_new_node_has_the_keys(self):
        node = self.lone()
        self.assertEqual(ask(node, "SAVE"), "OK")  # a new ring must not load this file
        for number, lose in enumerate((remove, damage)):
            old = node.id()
            self.assertEqual(ask(node, "INCR", "counter"), number + 2)
            node.kill()
            lose(node, *BOTH)
            self.assertIn("`recover yes`", self.refusal(node, recover="no"))
            self.start(node, recover="yes")
            self.assertNotEqual(node.id(), old)
            self.assert_has_keys(node)
        node.await_log("`default` needs no password now")
        node.stop()
        self.start(node, recover="no")
        self.assertEqual(ask(node, "INCR", "counter"), 4)
        second = self.ring.add()
        self.ring.wait_ready()
        self.assert_has_keys(second)

    def test_a_node_that_had_users_needs_new_ones(self):
        for has_keys in (True, False):
            node = self.lone()
            if not has_keys:
                ask(node, "FLUSHALL")
            ask(node, "ACL", "SETUSER", "default", ">old")
            node.stop()
            remove(node, *BOTH)
            self.assertIn("Its users are gone too", self.refusal(node, recover="yes"))
            node.login = ("new",)
            self.start(node, requirepass="new")
            self.assertEqual(ask(node, "GET", "key"), b"0" if has_keys else None)

    def test_options_that_would_hide_keys_are_refused(self):
        node = self.lone(together="0", partitioner="md5")
        node.stop()
        remove(node, *BOTH)
        self.assertIn("spreads database 1", self.refusal(node, recover="yes", together="0-1"))
        self.assertIn("database 0 stays together", self.refusal(node, together="none"))
        self.assertIn("`partitioner`", self.refusal(node, together="0", partitioner="slot"))
        node.seeds = "127.0.0.1:%d" % node.bus_port
        self.assertIn("without `seeds`", self.refusal(node, partitioner="md5"))
        node.seeds = ""
        self.start(node)
        self.assert_has_keys(node)

    def test_a_member_of_a_larger_ring_is_refused_until_it_is_alone_again(self):
        node = self.lone()
        second = self.ring.add()
        self.ring.wait_ready()
        node.stop()
        whole = shutil.copytree(node.directory, node.directory + ".whole",
                                ignore=shutil.ignore_patterns("store"))
        for names in (BOTH[:1], BOTH[1:], BOTH):
            remove(node, *names)
            self.assertRegex(self.refusal(node, recover="yes"),
                             "(has peers|larger ring).*: wipe the directory, and replace the node")
            shutil.copytree(whole, node.directory, dirs_exist_ok=True)
        node.start()
        self.ring.wait_ready()
        self.assertEqual(ask(second, "DYN.LEAVE"), "OK")
        self.assertEqual(second.wait_end(), 0)
        wait_until(lambda: node.ready(1), node.log)
        node.stop()
        remove(node, *BOTH)
        self.start(node)
        self.assert_has_keys(node)


if __name__ == "__main__":
    unittest.main()
