"""What an operator sees of strict databases: the option, DYN.STRICT, cartwheelctl, the health
paths, the metrics and Sentinel."""

import shutil
import subprocess
import unittest

from cluster import BINARY, ROOT, free_ports, pairs, port_with_bus, wait_until
from configured import Configured
from ctl import CTL, ctl_json, run_ctl
from rings import HASTY, StrictTest, ask, by_role, insist, rows
from web import get, samples, says_yes

EVICTING = {"engine": "memory", "maxmemory": "100mb", "maxmemory_policy": "allkeys-lru"}


def address(node):
    return f"127.0.0.1:{node.port}"


class Option(Configured):

    def test_a_start_and_a_check_name_the_way_out(self):
        for text, way_out in (
                ("strict every", "such as 0-15"),
                ("strict all\ndatabases 300\nredis-mode standalone", "at most 256"),
                ("strict 0-3", "database 0 is spread.*redis-mode standalone"),
                ("strict 1-3\ntogether 1-2", "database 3 is spread.*`together`"),
                ("strict 1-16", "no database 16.*`databases`"),
                ("strict 0-256\ndatabases 300\nredis-mode standalone", "at most 256"),
                ("strict 1\nmaxmemory 100mb\nmaxmemory-policy volatile-ttl", "noeviction")):
            for flags in ((), ("--check-config",)):
                self.assertRegex(self.refusal(text, *flags), "option 'strict'.*" + way_out)

    def test_config_shows_and_rewrites_it_but_cannot_change_it(self):
        client = self.start("", "--strict", "7,1-2,3")
        self.assertEqual(client.call("CONFIG", "GET", "strict"), [b"strict", b"1-3,7"])
        self.assertIn("immutable", str(client.ask("CONFIG", "SET", "strict", "1")))
        client.call("CONFIG", "REWRITE")
        self.assertIn("strict 1-3,7\n", (self.folder / "redis.conf").read_text())

    def test_the_recipe_for_queues_covers_all_databases(self):
        client = self.start(f"include {ROOT}/deploy/profiles/queue.conf\ndatabases 32\n")
        self.assertEqual([pairs(row)["db"] for row in client.call("DYN.STRICT")], list(range(32)))
        self.assertEqual(client.call("CONFIG", "GET", "strict"), [b"strict", b"all"])

    def demo(self, port, *flags):
        """Returns what it prints until it is ready."""
        words = [CTL, "demo", "--nodes", 1, "-p", port, "--http-port", 0, "--server", BINARY]
        with subprocess.Popen([*map(str, words), *flags], cwd=self.folder, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as demo:
            said = ""
            while "ready:" not in said and (line := demo.stdout.readline()):
                said += line
            demo.terminate()
            demo.communicate()
        return said

    def test_make_run_makes_all_databases_strict(self):
        recipe = subprocess.check_output(["make", "-sn", "-o", "all", "run", "MODE=strict"],
                                         cwd=ROOT, text=True)
        flags = recipe.partition(" demo ")[2].splitlines()[0].split()
        self.assertIn("strict databases: " + ", ".join(map(str, range(16))),
                      self.demo(port_with_bus(), *flags))

    def test_a_demo_warns_that_its_older_ring_is_not_strict(self):
        port = port_with_bus()
        self.assertNotIn("strict", self.demo(port))
        self.assertIn("no database is strict", self.demo(port, "--strict", "1"))


class OtherOptions(StrictTest):

    def test_a_node_warns_if_its_ring_has_other_strict_databases(self):
        ring = self.start(1, strict="1-2")
        first = ring.nodes[0]
        ring.add(strict="3").await_log("are 1,2: switch them with DYN.STRICT")
        first.stop()
        self.assertNotIn("DYN.STRICT", first.log())
        first.options["strict"] = "none"
        first.start()
        first.await_log("`strict none` acts only on a new ring")

    def test_no_node_of_the_ring_may_evict(self):
        ring = self.start(1, strict="none", engine="memory")
        first = ring.nodes[0]
        insist(first, "DYN.STRICT", 1, "ON")
        way_out = "noeviction.*DYN.STRICT"
        self.assert_error(ask(first, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru"), way_out)
        joiner = ring.add(**EVICTING)
        self.assertEqual(joiner.wait_end(), 1)
        self.assertRegex(joiner.log(), way_out)
        cache = self.start(1, strict="none", **EVICTING).nodes[0]
        self.assert_error(ask(cache, "DYN.JOIN", f"127.0.0.1:{first.bus_port}"), way_out)
        self.assertEqual(len(ask(first, "DYN.NODES")), 1)
        first.stop()
        first.options.update(EVICTING)
        first.start()
        self.assertEqual(first.wait_end(), 1)
        self.assertRegex(first.log(), way_out)


class Commands(StrictTest):

    def test_a_pipeline_sees_each_switch(self):
        client = self.connect(self.start(1, strict="none").nodes[0])
        put = ("DYN.PUT", "k", "", "v")
        on, listed, no_put, no_del, off, empty, context = client.pipeline([
            ("DYN.STRICT", 0, "on"), ("DYN.STRICT",), put, ("DYN.DEL", "k", ""),
            ("DYN.STRICT", 0, "off"), ("DYN.STRICT",), put])
        self.assertEqual((on, len(listed), off, empty), ("OK", 1, "OK", []))
        self.assert_error(no_put, "is strict.*use SET")
        self.assert_error(no_del, "is strict.*use DEL")
        self.assertIsInstance(context, bytes)
        self.assert_error(client.ask("DYN.STRICT", 1 << 32, "ON"), "out of range")

    def test_only_an_administrator_switches_but_others_may_look(self):
        client = self.connect(self.start(1, strict="1").nodes[0])
        client.call("ACL", "SETUSER", "viewer", "on", ">secret", "+@all", "-@admin")
        client.call("AUTH", "viewer", "secret")
        self.assert_error(client.ask("DYN.STRICT", 1, "OFF"), "^NOPERM")
        self.assertEqual(pairs(pairs(client.call("DYN.HEALTH"))["strict"][0])["db"], 1)

    def test_cartwheelctl_asks_switches_and_lists(self):
        node = self.start(1, strict="none", redis_mode="both").nodes[0]
        strict = ("-p", node.port, "strict")
        for words, error in (("1", "strict DB on"), ("1 maybe", "strict DB on"), ("x on", "DB"),
                             ("--force", "strict DB on"), ("0 on --yes", "spread"),
                             ("1 on", "--yes")):
            self.assertIn(error, run_ctl(*strict, *words.split(), status=1).stderr)
        self.assertIn("No database is strict", run_ctl(*strict).stdout)
        self.assertTrue(ctl_json(*strict, 1, "on", "--force", "--yes")["done"])
        wait_until(lambda: rows(node)[1]["state"] == b"on", "a home")
        self.assertRegex(run_ctl(*strict).stdout, f"1 +on +{address(node)} +1 +-")
        run_ctl(*strict, 1, "OFF", "--yes")
        self.assertEqual(ctl_json(*strict)["strict"], [])


class Faults(StrictTest):

    def await_metric(self, node, name, member=None):
        labels = 'db="db0"' + (f',member="{address(member)}"' if member else "")
        series = f"cartwheel_strict_{name}{{{labels}}}"
        wait_until(lambda: samples(get(node, "/metrics").text).get(series) == 1, series)

    def await_status(self, node, text):
        wait_until(lambda: text in run_ctl("-p", node.port, "status", status=1).stdout, text)

    def test_the_tools_show_the_home_who_is_behind_and_a_lost_majority(self):
        # With these quorums, only the strict database needs a second node.
        ring = self.start(strict="0", r=1, w=1, http_port=free_ports(3), **HASTY)
        first, second, third = by_role(ring)
        wait_until(lambda: says_yes(first, "/safe-to-stop"), "all replicas count")
        third.kill()
        first.await_log("taken for down")
        self.await_metric(second, "replica_behind", third)
        self.await_status(first, f"Strict database 0: {address(third)} is behind")
        self.await_status(first, "Strict database 0: the home is 127.0.0.1:")
        wait_until(lambda: f"{address(third)} is behind" in get(first, "/safe-to-stop").text)
        second.kill()
        self.await_metric(first, "no_majority")
        self.await_status(first, "no majority. Start the replicas")
        row, = ctl_json("-p", first.port, "strict", status=1)["strict"]
        self.assertEqual(row["state"], "no-majority")
        second.start()
        third.start()
        for path in ("/ready", "/safe-to-stop"):
            wait_until(lambda: all(says_yes(node, path) for node in ring.nodes), path)

    def restart_empty(self, *nodes):
        for node in nodes:
            node.kill()
        for node in nodes:
            shutil.rmtree(node.directory + "/store")
            node.start()

    def test_a_replica_is_not_ready_until_it_counts(self):
        ring = self.start(5, strict="0", n=5, http_port=free_ports(5), **HASTY)
        *_, absent, emptied = ring.nodes
        wait_until(lambda: rows(emptied)[0]["replicas"] == 5, lambda: rows(emptied))
        absent.kill()  # a replica that has lost data must hear all others
        self.restart_empty(emptied)
        wait_until(lambda: says_yes(emptied, "/health"), "it listens")
        wait_until(lambda: "catching up in strict database 0" in get(emptied, "/ready").text,
                   lambda: rows(emptied))
        absent.start()
        wait_until(lambda: says_yes(emptied, "/ready"), lambda: rows(emptied))

    def test_the_advice_of_status_brings_back_a_database_that_lost_most_copies(self):
        home, *followers = by_role(self.start(strict="0"))
        insist(home, "SET", "k", "v")
        home.kill()
        self.restart_empty(*followers)
        home.start()
        wait_until(lambda: all(pairs(member)["alive"] for member in insist(home, "DYN.NODES")))
        self.await_status(home, "`cartwheelctl strict DB on --force`")
        run_ctl("-p", home.port, "strict", 0, "on", "--force", "--yes")
        self.assertEqual(insist(followers[0], "GET", "k"), b"v")

    def test_a_ring_of_two_is_never_safe_to_stop(self):
        node = self.start(2, strict="0", r=1, w=1).nodes[0]
        self.assertIn("needs all its replicas", run_ctl("-p", node.port, "wait", status=1).stderr)

    def test_sentinel_and_the_metrics_follow_the_elected_home(self):
        ring = self.start(strict="0", http_port=free_ports(3))
        preferred, other, _ = ring.in_order_of("any key")
        by_role(ring)
        preferred.stop()
        insist(other, "SET", "k", "v")
        preferred.start()
        ring.wait_ready()
        home = by_role(ring)[0]
        self.assertIsNot(home, preferred)
        for node in ring.nodes:
            self.await_metric(node, "home", home)
            wait_until(lambda: ask(node, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") ==
                       [b"127.0.0.1", b"%d" % home.port], "Sentinel names the home")


if __name__ == "__main__":
    unittest.main()
