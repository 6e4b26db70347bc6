"""cartwheelctl lists the keys in conflict, and its status tells of them and of resolvers."""

import unittest

from cluster import Cluster, ReplyError, wait_until
from ctl import ctl_json, run_ctl

BROKEN = "#!lua name=carts\nredis.register_function('broken', function() error('no') end)"


class WithRing(unittest.TestCase):
    MODE = "standalone"

    def setUp(self):
        self.ring = self.enterContext(Cluster(3, redis_mode=self.MODE, strict="2"))
        self.client = self.enterContext(self.ring.nodes[0].connect())
        self.at = ("-p", self.ring.nodes[0].port)

    def put(self, key, *values):
        for value in values:
            self.client.call("DYN.PUT", key, "", value, "W", 3)

    def listed(self, *words):
        result = ctl_json(*self.at, "conflicts", *words)
        self.assertEqual((result["ok"], result["keys"]), (True, len(result["conflicts"])))
        return sorted((row["db"], row["key"], row["values"]) for row in result["conflicts"])


class Conflicts(WithRing):
    def test_it_counts_different_values_in_all_databases(self):
        self.assertEqual(self.listed(), [])
        self.assertEqual(run_ctl(*self.at, "conflicts").stdout, "No key is in conflict.\n")
        self.put("cart:1", "a", "b", "a", "c")
        self.put("same", "a", "a")
        self.put("settled", "a", "b")
        self.client.call("SET", "settled", "c")
        self.client.call("SELECT", 15)
        self.put("user:1", "a", "b")
        cart, user = (0, "cart:1", 3), (15, "user:1", 2)
        self.assertEqual(self.listed(), [cart, user])
        self.assertEqual(self.listed("--db", 0), [cart])
        self.assertEqual(self.listed("--db", 15), [user])
        self.assertEqual(self.listed("--match", "user:*"), [user])
        self.assertEqual([line.split() for line in
                          run_ctl(*self.at, "conflicts").stdout.splitlines()],
                         [["DB", "VALUES", "KEY"], ["0", "3", '"cart:1"'], ["15", "2", '"user:1"'],
                          "2 keys are in conflict.".split()])

    def test_a_name_shows_whole_and_as_text(self):
        self.put(b"\x1b[2J\n\xff" + b"k" * 200, "a", "b")
        said = run_ctl(*self.at, "conflicts").stdout
        self.assertRegex(said, r"^[ -~\n]*$")
        self.assertIn('"\\x1b[2J\\n\\xff' + "k" * 200 + '"', said)
        self.assertEqual(self.listed(), [(0, "\x1b[2J\n\\xff" + "k" * 200, 2)])

    def test_a_user_sees_only_its_keys(self):
        self.put("app:1", "a", "b")
        self.put("other", "a", "b")
        self.client.call("ACL", "SETUSER", "app", "on", ">p", "~app:*", "+@read", "+@connection")
        self.assertEqual(self.listed("--user", "app", "-a", "p"), [(0, "app:1", 2)])

    def test_a_failure_still_gives_one_json_object(self):
        result = ctl_json(*self.at, "conflicts", "--db", 16, status=1)
        self.assertEqual((result["ok"], result["conflicts"]), (False, []))
        self.assertIn("out of range", result["error"])
        self.assertIn("needs a number", run_ctl(*self.at, "conflicts", "--db", "x",
                                                status=1).stderr)


class ConflictsInClusterMode(WithRing):
    MODE = "cluster"

    def test_it_lists_many_pages_of_all_nodes(self):
        keys = [f"cart:{number}" for number in range(450)]
        self.client.pipeline([["DYN.PUT", key, "", value, "W", 3]
                              for value in "ab" for key in keys])
        self.assertEqual(self.listed(), sorted((0, key, 2) for key in keys))


class Status(WithRing):
    def await_status(self, name, wanted):
        wait_until(lambda: ctl_json(*self.at, "status")[name] == wanted,
                   lambda: run_ctl(*self.at, "status", "--json").stdout)
        return run_ctl(*self.at, "status").stdout

    def test_conflicts_show_and_are_no_problem(self):
        self.assertNotIn("conflict", self.await_status("copies_in_conflict", 0))
        self.put("cart", "a", "b")
        said = self.await_status("copies_in_conflict", 3)
        self.assertIn("3 copies of keys are in conflict: `cartwheelctl conflicts`", said)
        self.assertIn("All is well", said)
        self.client.call("SET", "cart", "c")
        self.assertNotIn("conflict", self.await_status("copies_in_conflict", 0))

    def test_every_node_tells_of_a_failed_resolver(self):
        self.put("cart", "a", "b")
        self.client.call("FUNCTION", "LOAD", BROKEN)
        self.client.call("DYN.RESOLVER", "SET", "cart", "broken")
        self.assertNotIn("resolver", self.await_status("resolver_failed_on", []))
        wait_until(lambda: isinstance(self.client.ask("GET", "cart"), ReplyError), "a GET fails")
        failed = [f"127.0.0.1:{node.port}" for node in self.ring.nodes
                  if node.status("resolver-failures")]
        self.assertEqual(len(failed), 1)
        for node in self.ring.nodes:
            self.at = ("-p", node.port)
            self.assertIn(f"A resolver failed on {failed[0]}",
                          self.await_status("resolver_failed_on", failed))
        self.assertEqual(self.listed(), [(0, "cart", 2)])


if __name__ == "__main__":
    unittest.main()
