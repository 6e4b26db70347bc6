"""`cartwheelctl config`, and the options that differ between nodes."""

import hashlib
import pathlib
import re
import subprocess
import unittest

from cluster import ROOT, SECRET, Cluster, Connection, wait_until
from ctl import CTL, ctl_json, run_ctl


def name(node):
    return f"127.0.0.1:{node.port}"


def fields(reply):
    return dict(zip(reply[::2], reply[1::2]))


def await_differences(client, *names):
    def found():
        return [fields(row)[b"name"].decode()
                for row in fields(client.call("DYN.HEALTH"))[b"options-differ"]]
    wait_until(lambda: found() == list(names), found)


def holders(rows):
    return sorted((row["name"], row["value"], sorted(row["nodes"])) for row in rows)


class Options(unittest.TestCase):
    def start(self, count=3, **options):
        self.ring = self.enterContext(Cluster(count, **options))
        self.clients = [self.enterContext(node.connect()) for node in self.ring.nodes]
        self.names = [name(node) for node in self.ring.nodes]
        self.at = ("-p", self.ring.nodes[0].port)

    def test_values_arrive_as_they_are_and_mistakes_change_nothing(self):
        self.start()
        for text in ("a b", "[a,b]", "[]", "++", "status", "-1", "ü\x1b[2J\"", ""):
            run_ctl(*self.at, "config", "set", "availability-zone", text, "timeout", 99)
            self.assertEqual(self.clients[2].call("CONFIG", "GET", "availability-zone")[1],
                             text.encode())
            self.assertNotIn("\x1b", run_ctl(*self.at, "config", "get", "availability-*").stdout)
        run_ctl(*self.at, "config", "set", "--", "availability-zone", "--json")
        self.clients[1].call("CONFIG", "SET", "timeout", 98)
        rows = ctl_json(*self.at, "config", "get", "[a]vail*", "TIMEOUT")["options"]
        self.assertEqual(holders(rows),
                         [("availability-zone", "--json", sorted(self.names)),
                          ("timeout", "98", [self.names[1]]),
                          ("timeout", "99", sorted(self.names[::2]))])
        self.assertRegex(run_ctl(*self.at, "config", "get", "[nw]").stdout,
                         r"\nn +3 +all 3 nodes\n")
        for words, error in ((("get", "none"), "no option matches"),
                             (("set", "timeout"), "each name needs one value"),
                             (("set", "timeout", "--stdin"), "standard input has no value"),
                             (("set", "timeout", 1, "n", 5), "immutable(.|\n)*no node has changed"),
                             (("get", "n", "--rewrite"), "write `config get"),
                             (("put", "n"), "write `config get")):
            self.assertRegex(run_ctl(*self.at, "config", *words, status=1).stderr, error)
        self.assertEqual(self.clients[0].call("CONFIG", "GET", "timeout")[1], b"99")

    def test_a_node_that_refuses_or_is_down_is_named(self):
        self.start(engine=["memory", "lmdb", "memory"])
        self.ring.nodes[2].kill()
        change = ("config", "set", "maxmemory-policy", "allkeys-lru")
        result = ctl_json(*self.at, *change, status=1)
        self.assertEqual(result["changed"], self.names[:1])
        self.assertEqual({row["address"] for row in result["failed"]}, set(self.names[1:]))
        done = run_ctl(*self.at, *change, "--rewrite", status=1)
        self.assertIn(f"Changed: {self.names[0]}.\nNot changed: ", done.stdout)
        self.assertRegex(done.stderr, f"{self.names[0]} refuses .*without a config file")
        self.assertRegex(done.stderr, f"{self.names[1]} refuses .*only the memory engine")
        done = run_ctl(*self.at, "config", "get", "engine", status=1)
        self.assertRegex(done.stdout, f"lmdb +{self.names[1]}")
        self.assertIn("unknown: " + self.names[2], done.stderr)

    def test_a_rotation_that_missed_a_node_is_named_and_finished(self):
        self.start(requirepass="old-word", login=("old-word",))
        for client in self.clients[:2]:
            client.call("CONFIG", "SET", "requirepass", "new-word")
        self.clients[2].call("CONFIG", "SET", "cluster-secret", f'"{SECRET}" {"s" * 16}')
        await_differences(self.clients[0], "requirepass", "cluster-secret")
        done = run_ctl(*self.at, "-a", "new-word", "status", status=1)
        self.assertRegex(done.stdout,
                         f"`requirepass` differs: one value on .*; another on {self.names[2]}\\.")
        change = ("config", "set", "requirepass", "new-word")
        self.assertIn("log in with the old password",
                      run_ctl(*self.at, "-a", "new-word", *change, status=1).stderr)
        shown = done.stdout + str(self.clients[0].call("DYN.HEALTH"))
        shown += run_ctl(*self.at, "-a", "old-word", *change).stdout
        rows = ctl_json(*self.at, "-a", "new-word", "config", "get", "req*", "*-secret")["options"]
        self.assertEqual(holders(rows), sorted([
            ("cluster-secret", "(redacted)", sorted(self.names[:2])),
            ("cluster-secret", "(redacted)", self.names[2:]),
            ("requirepass", "(redacted)", sorted(self.names))]))
        self.assertNotRegex(shown, "-word|s{16}|" + hashlib.sha256(b"new-word").hexdigest()[:8])
        run_ctl(*self.at, "-a", "new-word", "config", "set", "cluster-secret", f'"{SECRET}"')
        run_ctl(*self.at, "-a", "new-word", "status")

        # The ring's own user `default` makes the option void.
        self.clients[2].call("CONFIG", "SET", "requirepass", "other")
        await_differences(self.clients[0], "requirepass")
        self.clients[0].call("ACL", "SETUSER", "default", ">third")
        await_differences(self.clients[0])

    def test_a_first_password_is_read_from_input_and_written_to_the_file(self):
        node = self.enterContext(Cluster(1)).nodes[0]
        node.stop()
        file = pathlib.Path(node.directory + ".conf")
        file.write_text("")
        flags = node.command()
        node.command = lambda: [flags[0], str(file), *flags[1:]]
        node.start()
        wait_until(node.serves)
        subprocess.run([CTL, "-p", str(node.port), "config", "set", "requirepass", "--stdin",
                        "--rewrite"], input=b"a word\n", capture_output=True, check=True)
        self.assertIn('requirepass "a word"\n', file.read_text())
        run_ctl("-p", node.port, "-a", "a word", "config", "set", "requirepass", "")
        with Connection(node.port) as client:
            client.call("PING")

    def test_sites_compare_options_also_after_a_restart(self):
        self.start(2, site=["a", "b"], bootstrap=["yes", "no"], n=1, r=1, w=1,
                   sentinel_name=["of-a", "of-b"], redis_mode=["both", "cluster"],
                   tombstone_min_age=["auto", 600])
        for client in self.clients:
            await_differences(client, "redis-mode", "tombstone-min-age")
        self.assertEqual(holders(ctl_json(*self.at, "status", status=1)["options_differ"]),
                         [("redis-mode", "both", self.names[:1]),
                          ("redis-mode", "cluster", self.names[1:]),
                          ("tombstone-min-age", "600", self.names[1:]),
                          ("tombstone-min-age", "auto", self.names[:1])])
        self.assertEqual(ctl_json(*self.at, "config", "set", "timeout", 9)["changed"], self.names)
        far = self.ring.nodes[1]
        far.kill()
        far.options.update(redis_mode="both", tombstone_min_age="auto", siblings_max=50)
        far.start()
        await_differences(self.clients[0], "siblings-max")

    def test_the_reference_lists_the_options_that_should_be_equal(self):
        source = pathlib.Path(ROOT, "server/options/equal_options.cc").read_text()
        page = pathlib.Path(ROOT, "docs/reference/options.md").read_text()
        for scope, title in (("kRing", "the ring"), ("kSite", "each site")):
            self.assertEqual(re.findall(rf'"([\w-]+)", EqualIn::{scope}', source),
                             re.findall(r"`([\w-]+)`", re.search(rf"\| {title} \|.*", page)[0]))


if __name__ == "__main__":
    unittest.main()
