"""cartwheelctl changes a ring whose users the new node lacks."""

import unittest

from cluster import Cluster, wait_until
from ctl import ctl_json, run_ctl

ADMIN = ("admin", "the ring's own")


def name(node):
    return f"127.0.0.1:{node.port}"


class CtlWithUsers(unittest.TestCase):
    def start(self, count, *rules, **options):
        login = tuple(options.values())
        self.ring = Cluster(count, login=login, **options).start()
        self.addCleanup(self.ring.stop)
        self.member = self.ring.nodes[0]
        with self.member.connect() as client:
            client.call("SET", "key", "value")
            client.call("ACL", "SETUSER", ADMIN[0], "on", ">" + ADMIN[1], "~*", "&*", "+@all")
            client.call("AUTH", *ADMIN)
            client.call("ACL", "SETUSER", "default", *rules)

    def fresh(self, **options):
        node = self.ring.add(seeds="", **options)
        node.login = tuple(options.values())
        wait_until(node.serves, node.log)
        return node

    def change(self, asked, *words):
        result = ctl_json("-p", asked.port, "--user", ADMIN[0], "-a", ADMIN[1], "--yes", *words)
        self.assertTrue(result["ok"])

    def assert_serves_the_ring(self, node):
        node.login = ADMIN
        wait_until(node.serves, node.log)
        with node.connect() as client:
            self.assertEqual(client.call("GET", "key"), b"value")

    def test_every_change_with_a_new_node_that_has_no_password(self):
        self.start(2, "off")
        joiner = self.fresh()
        self.change(joiner, "join", name(self.member))  # the other way round
        self.assert_serves_the_ring(joiner)
        lost = joiner.id()
        joiner.kill()
        heir = self.fresh()
        for node in self.ring.nodes[:2]:
            node.await_down(lost)
        self.change(self.member, "replace", name(joiner), name(heir))
        self.assert_serves_the_ring(heir)
        self.change(self.member, "repair")
        self.change(self.member, "leave", name(heir))
        self.assertEqual(heir.wait_end(), 0)

    def test_a_new_node_with_the_first_password_of_the_ring(self):
        self.start(1, "resetpass", ">second", requirepass="first")
        node = self.fresh(requirepass="first")
        run_ctl("-p", self.member.port, "-a", "second", "--yes", "join", name(node))
        self.assert_serves_the_ring(node)

    def test_a_new_node_with_a_login_of_its_own(self):
        self.start(1, "off")
        node = self.fresh(requirepass="unknown")
        login = ("-p", self.member.port, "--user", ADMIN[0], "--yes")
        refused = run_ctl(*login, "-a", ADMIN[1], "join", name(node), status=1)
        self.assertIn("redis://[user:]password@host:port", refused.stderr)
        url = "redis://unknown@" + name(node)
        refused = run_ctl(*login, "-a", "wrong", "join", url, status=1)
        self.assertIn(name(self.member) + " refuses the login", refused.stderr)
        self.change(self.member, "join", url)
        self.assert_serves_the_ring(node)


if __name__ == "__main__":
    unittest.main()
