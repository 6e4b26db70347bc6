"""cartwheelctl in a ring of several sites, and its demo of one."""

import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import unittest
from typing import Any

from cluster import (BINARY, PATIENT_SECONDS, ROOT, Cluster, Connection, Node, RedisServer,
                     port_with_bus, wait_until)
from ctl import CTL, ctl_json, run_ctl
from relay import Relay


def name(node: Node) -> str:
    return f"127.0.0.1:{node.port}"


def sites_at(port: int) -> dict[str, dict[str, Any]]:
    """The rows of `sites` by name, also if the ring has a problem."""
    done = subprocess.run([CTL, "-p", str(port), "sites", "--json"], capture_output=True,
                          check=False)
    return {site["name"]: site for site in json.loads(done.stdout).get("sites", [])}


def await_states(port: int, **states: str) -> None:
    def found() -> dict[str, str]:
        return {site: row["state"] for site, row in sites_at(port).items()}
    wait_until(lambda: found() == states, lambda: f"{states}, not {found()}")


class OneSite(unittest.TestCase):
    def test_only_the_list_names_its_site_and_mistakes_say_what_to_write(self) -> None:
        ring = self.enterContext(Cluster(1))
        at = ("-p", ring.nodes[0].port)
        self.assertNotIn("site", run_ctl(*at, "status").stdout.lower())
        self.assertRegex(run_ctl(*at, "sites").stdout, r"default \(here\) +normal +1 ")
        for words in (["--force"], ["--no-wait"], ["move", "a"], ["away"], ["away", "a", "b"],
                      ["rename", "a"], ["rename", "a", "b", "--force"], ["home", "x", "a"],
                      ["away", "a", "--no-wait"]):
            self.assertIn("write `sites rename", run_ctl(*at, "sites", *words, status=1).stderr)
        for words, advice in ((["remove", "b", "--yes"], "names no site"),
                              (["remove", "default", "--yes"], "no other site"),
                              (["home", "0", "default", "--yes"], "stays together"),
                              (["rename", "default", "a"], "answer y, or give --yes")):
            self.assertIn(advice, run_ctl(*at, "sites", *words, status=1).stderr)
        self.assertIn("need `site a`",
                      run_ctl(*at, "sites", "rename", "default", "a", "--yes").stdout)
        await_states(ring.nodes[0].port, a="normal")

    def test_sites_that_change_between_its_questions_do_not_confuse_it(self) -> None:
        ring = self.enterContext(Cluster(1))
        node = ring.nodes[0]
        changes = []

        class Meddler(Relay):
            def before_forwarding(self, piece: bytearray) -> None:
                if b"DYN.NODES" in piece and changes:
                    changes.pop()()

        def rename() -> None:
            run_ctl("-p", node.port, "sites", "rename", "default", "near", "--yes")
            await_states(node.port, near="normal")

        def join() -> None:
            far = ring.add(site="far")
            wait_until(lambda: "far" in sites_at(node.port), far.log)

        relay = Meddler(0, node.port)
        self.addCleanup(relay.close)
        for site, change in (("near", rename), ("far", join)):
            changes.append(change)
            asked = run_ctl("-p", relay.listener.getsockname()[1], "sites", "copies", site, 1,
                            status=1)
            self.assertIn("answer y, or give --yes", asked.stderr)

    def test_a_misspelt_site_is_named_and_removed(self) -> None:
        ring = self.enterContext(Cluster(3, site="paris"))
        at = ("-p", ring.nodes[0].port)
        stray = ring.add(seeds="", site="pairs")
        wait_until(stray.serves, stray.log)
        self.assertIn("begins the new site pairs",
                      run_ctl(*at, "join", name(stray), "--yes").stderr)
        self.assertRegex(run_ctl(*at, "status", status=1).stdout,
                         "Site pairs is new, and has 1 of the 3 nodes.*misspelt")
        self.assertIn("sites remove pairs",
                      run_ctl(*at, "leave", name(stray), "--yes", status=1).stderr)
        run_ctl(*at, "repair")
        run_ctl(*at, "sites", "remove", "pairs", "--yes")
        self.assertIn("All is well: 3 nodes, at", run_ctl(*at, "status").stdout)


class TwoSites(unittest.TestCase):
    def setUp(self) -> None:
        # The sites take turns, so that no order of the ports groups them by chance.
        self.ring = self.enterContext(Cluster(6, site=["a", "b"] * 3))
        self.a, self.b = self.ring.nodes[0::2], self.ring.nodes[1::2]
        self.port = self.a[0].port
        self.at = ("-p", self.port)
        for node in self.ring.nodes:
            await_states(node.port, a="normal", b="normal")
        with self.a[0].connect() as client:
            client.pipeline([["SET", f"key:{number}", "x" * 100] for number in range(100)])

    def fresh_node(self, site: str) -> Node:
        node: Node = self.ring.add(seeds="", site=site)
        wait_until(node.serves, node.log)
        return node

    def kill(self, node: Node) -> None:
        lost = node.id()
        node.kill()
        for other in self.ring.nodes:
            if other.process is not None and other.process.poll() is None:
                other.await_down(lost)

    def planned(self, *words: object) -> set[str]:
        return {node["address"] for node in ctl_json(*self.at, *words)["nodes"]}

    def test_status_shows_the_sites_and_one_hands_all_over(self) -> None:
        wait_until(lambda: run_ctl(*self.at, "status").stdout.count(" 100 % ") == 6, "the shares")
        said = run_ctl(*self.at, "status").stdout
        self.assertEqual(re.findall(r"^127\S+ +\D+? +([ab]) ", said, re.M), list("aaabbb"))
        self.assertRegex(said, r"a \(here\) +normal +3 .*\nb +normal +3 ")
        self.assertIn("All is well: 6 nodes in 2 sites", said)
        self.assertEqual(ctl_json(*self.at, "repair")["nodes"], 6)
        run_ctl(*self.at, "sites", "home", 1, "a", "--yes")
        self.assertEqual(sites_at(self.port)["a"]["home_of"], [1])
        self.assertIn("is the home of database 1",
                      run_ctl(*self.at, "sites", "remove", "a", "--yes", status=1).stderr)
        self.assertIn("not silent",
                      run_ctl(*self.at, "sites", "away", "b", "--yes", status=1).stderr)
        run_ctl(*self.at, "sites", "home", 1, "any", "--yes")
        self.assertTrue(ctl_json(*self.at, "sites", "remove", "a", "--yes")["done"])
        self.assertEqual([node.wait_end() for node in self.a], [0] * 3)
        with self.b[0].connect() as client:
            self.assertEqual(client.call("DBSIZE"), 100)

    def test_members_of_the_other_site_change(self) -> None:
        self.assertEqual(self.planned("plan"), {"(new)", *map(name, self.a)})
        new = self.fresh_node("b")
        self.assertEqual(self.planned("join", name(new), "--yes"), set(map(name, [*self.b, new])))
        self.assertEqual(self.planned("plan", "leave", name(new)), set(map(name, [*self.b, new])))
        run_ctl(*self.at, "leave", name(self.b[0]), "--yes")
        self.assertEqual(self.b[0].wait_end(), 0)
        self.kill(new)
        self.assertEqual(len(ctl_json(*self.at, "status", status=1)["problems"]), 1)
        run_ctl(*self.at, "repair", name(self.a[1]))
        self.assertIn("with `site b`", run_ctl(*self.at, "replace", name(new), name(self.a[1]),
                                               "--yes", status=1).stderr)
        last = self.fresh_node("b")
        run_ctl(*self.at, "replace", name(new), name(last), "--yes")
        self.assertEqual(self.planned("status"), set(map(name, [*self.a, *self.b[1:], last])))

    def test_a_silent_site_is_one_problem_and_holds_nothing_up(self) -> None:
        for node in self.b:
            node.kill()
        await_states(self.port, a="normal", b="silent")
        problem, = ctl_json(*self.at, "status", status=1)["problems"]
        self.assertRegex(problem, "Site b is silent.*sites away b --force")
        run_ctl(*self.at, "wait", "--timeout", PATIENT_SECONDS)
        self.assertIn("site b is silent", run_ctl(*self.at, "repair").stderr)
        self.assertIn("is silent",
                      run_ctl(*self.at, "plan", "remove", name(self.b[0]), status=1).stderr)
        file = os.path.join(self.ring.directory, "backup.rdb")
        self.assertEqual(ctl_json(*self.at, "backup", file)["keys"], 100)
        self.assertEqual(ctl_json(*self.at, "restore", file, "--replace")["keys"], 100)
        # As a removal does, it waits for a longer silence than `status`.
        away = [CTL, *map(str, self.at), "sites", "away", "b", "--force", "--yes"]
        wait_until(lambda: subprocess.run(away, capture_output=True).returncode == 0, "AWAY")
        self.assertNotIn("sites away", run_ctl(*self.at, "sites", status=1).stdout)
        run_ctl(*self.at, "join", name(self.fresh_node("a")), "--yes")
        run_ctl(*self.at, "sites", "remove", "b", "--force", "--yes")
        self.assertIn("All is well: 4 nodes, at", run_ctl(*self.at, "status").stdout)

    def test_an_import_does_not_go_on_in_the_other_site(self) -> None:
        redis = self.enterContext(RedisServer("--repl-diskless-sync-delay", "0",
                                              program="redis-server"))
        source = self.enterContext(redis.connect())
        source.call("SELECT", 1)
        source.call("SET", "first", 1)
        follower = self.enterContext(subprocess.Popen(
            [CTL, *map(str, self.at), "import", f"redis://127.0.0.1:{redis.port}", "--db", "1",
             "--follow", "--patience", "3", "--yes"], stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE, text=True))
        self.addCleanup(follower.kill)
        far = self.enterContext(self.b[0].connect())
        far.call("SELECT", 1)
        wait_until(lambda: far.call("EXISTS", "first"), "the copy")
        source.call("SET", "second", 2)
        wait_until(lambda: far.call("EXISTS", "second"), "the stream")
        for node in self.a:
            node.kill()
        source.call("SET", "third", 3)
        self.assertIn("has not served", follower.communicate(timeout=PATIENT_SECONDS)[1])
        self.assertEqual(far.call("EXISTS", "third"), 0)


class Demo(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.port = port_with_bus(6)
        self.words = ["demo", "-p", self.port, "--http-port", 0, "--dir", self.folder / "data"]

    def start(self, *flags: object) -> tuple["subprocess.Popen[str]", str]:
        demo = self.enterContext(subprocess.Popen([CTL, *map(str, [*self.words, *flags])],
                                                  stdout=subprocess.PIPE, text=True,
                                                  cwd=self.folder))
        self.addCleanup(demo.terminate)
        said = ""
        for line in demo.stdout or ():
            said += line
            if line.startswith("Ctrl-C"):
                return demo, said
        self.fail(said)

    def call(self, index: int, *command: object) -> Any:
        with Connection(self.port + index) as client:
            return client.ask(*command)

    def test_two_sites_part_meet_and_start_again(self) -> None:
        recipe = subprocess.check_output(["make", "-sn", "-o", "all", "run", "SITES=2"], cwd=ROOT,
                                         text=True)
        flags = recipe.partition(" demo ")[2].splitlines()[0].split()
        demo, said = self.start(*flags)
        self.assertIn(f"site b: {self.port + 3}, {self.port + 4}, {self.port + 5}\n", said)
        pids = [int(re.findall(rb"process_id:(\d+)", self.call(index, "INFO", "server"))[0])
                for index in range(6)]

        def send(number: int, site: list[int]) -> None:
            for pid in site:
                os.kill(pid, number)
        send(signal.SIGSTOP, pids[3:])
        # A node that has yet to notice would leave the write in a socket of site b.
        for index in range(3):
            await_states(self.port + index, a="normal", b="silent")
        self.assertEqual(self.call(0, "INCRBY", "visits", 10), 10)
        send(signal.SIGSTOP, pids[:3])
        send(signal.SIGCONT, pids[3:])
        await_states(self.port + 3, a="silent", b="normal")
        wait_until(lambda: self.call(3, "GET", "visits") is None, "site b serves")
        self.assertEqual(self.call(3, "INCRBY", "visits", 5), 5)
        send(signal.SIGCONT, pids[:3])
        wait_until(lambda: [self.call(index, "GET", "visits") for index in (0, 3)] == [b"15"] * 2)
        send(signal.SIGSTOP, pids[3:])
        demo.send_signal(signal.SIGINT)
        self.assertEqual(demo.wait(PATIENT_SECONDS), 0, "paused nodes stop, too")
        self.assertIn("needs --sites 2 --nodes 3", run_ctl(
            *self.words, "--dir", self.folder / "data" / "sites-2", status=1).stderr)
        self.assertIn("ready: 6 nodes", self.start(*flags)[1])
        self.assertEqual(self.call(5, "GET", "visits"), b"15")

    def test_a_strict_database_has_the_first_site_as_its_home(self) -> None:
        self.start("--sites", "2", "--redis-mode", "standalone", "--strict", "0")
        self.assertEqual([self.call(index, "INCR", "n") for index in (0, 3, 5)], [1, 2, 3])

    def test_what_sites_cannot_do_is_refused(self) -> None:
        for flags, advice in ((["--sites", 2, "--nodes", 2], "from 3 to 49"),
                              (["--sites", 0], "from 1 to 8"), (["--sites", 9], "from 1 to 8")):
            self.assertIn(advice, run_ctl(*self.words, *flags, status=1).stderr)
        self.assertEqual(list(self.folder.iterdir()), [])
        demo, _ = self.start("--nodes", 1)
        demo.terminate()
        demo.wait(PATIENT_SECONDS)
        self.assertIn("a ring of one site", run_ctl(*self.words, "--sites", 2, status=1).stderr)

    def test_a_cache_is_refused(self) -> None:
        server = self.folder / "cache"
        server.write_text(f'#!/bin/sh\nexec "{BINARY}" "$@" --engine memory --maxmemory 100mb '
                          "--maxmemory-policy allkeys-lru\n")
        server.chmod(0o755)
        done = run_ctl(*self.words, "--sites", 2, "--server", server, status=1)
        self.assertIn("cannot evict keys", done.stderr)


if __name__ == "__main__":
    unittest.main()
