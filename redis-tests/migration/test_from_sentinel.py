"""Imports through real Sentinels, and moves an application in as docs/moving.md says."""

import contextlib
import pathlib
import re
import signal
import subprocess
import tempfile
import threading
import time
import unittest

import redis

from cluster import ROOT, Cluster, Connection, free_ports, pairs, wait_until
from ctl import CTL, run_ctl
from followers import WithFollowers, url_of
from source_writes import source_server


class Sentinel:
    """Only SENTINEL FAILOVER starts a failover, so a slow machine causes none."""

    def __init__(self, masters, *lines):
        self.directory = tempfile.TemporaryDirectory()
        self.port = free_ports(1)[0]
        config = pathlib.Path(self.directory.name, "sentinel.conf")
        config.write_text("\n".join([
            f"port {self.port}", "bind 127.0.0.1", f"dir {self.directory.name}",
            *(f"sentinel monitor {name} 127.0.0.1 {server.port} 2\n"
              f"sentinel down-after-milliseconds {name} 600000"
              for name, server in masters.items()), *lines, ""]))
        self.process = subprocess.Popen(["redis-server", config, "--sentinel"],
                                        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        wait_until(lambda: not isinstance(self.ask("PING"), OSError), "the Sentinel listens")

    def ask(self, *command):
        try:
            with Connection(self.port) as connection:
                return connection.ask(*command)
        except OSError as error:
            return error

    def master_port(self):
        return int(self.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[1])

    def row(self):
        return pairs(self.ask("SENTINEL", "MASTER", "mymaster"))

    def close(self):
        self.process.kill()
        self.process.wait()
        self.directory.cleanup()


class Application:
    """A writer and a subscriber that know only the old Sentinels."""

    def __init__(self, sentinels):
        self.master = redis.Sentinel([("127.0.0.1", one.port) for one in sentinels]).master_for(
            "mymaster")
        self.acknowledged, self.heard, self.ends = [], -1, False
        self.threads = [threading.Thread(target=self.repeat, args=(work,), daemon=True)
                        for work in (self.write, self.listen)]
        for thread in self.threads:
            thread.start()

    def repeat(self, work):
        while not self.ends:
            with contextlib.suppress(redis.RedisError):
                work()
            time.sleep(0.005)

    def write(self):
        number = len(self.acknowledged)
        self.master.sadd("orders", number)
        self.acknowledged.append(number)
        self.master.publish("news", number)

    def listen(self):
        with self.master.pubsub(ignore_subscribe_messages=True) as news:
            news.subscribe("news")
            while not self.ends:
                if message := news.get_message(timeout=0.1):
                    self.heard = int(message["data"])

    def await_work(self):
        enough = len(self.acknowledged) + 50
        wait_until(lambda: self.heard >= enough, "the application writes and hears")

    def close(self):
        self.ends = True
        for thread in self.threads:
            thread.join()
        self.master.connection_pool.disconnect()


class WithSentinels(WithFollowers):
    def sentinel(self, masters, *lines):
        return self.enterContext(contextlib.closing(Sentinel(masters, *lines)))

    def ring(self, count=1):
        return self.enterContext(Cluster(count, redis_mode="standalone")).nodes

    def ask(self, server, *command):
        with server.connect() as connection:
            return connection.call(*command)


class OneSentinel(WithSentinels):
    def setUp(self):
        self.node, = self.ring()
        self.master = self.enterContext(source_server())
        self.ask(self.master, "SET", "greeting", "hello")

    def run_import(self, url, *flags, **how):
        done = run_ctl("-p", self.node.port, "import", url, *flags, **how)
        return done.stdout + done.stderr

    def test_it_takes_the_only_master_or_the_named_one(self):
        self.run_import(url_of(self.sentinel({"only": self.master})), "--verify")
        self.assertEqual(self.ask(self.node, "GET", "greeting"), b"hello")
        other = self.enterContext(source_server())
        self.ask(other, "SET", "other", "key")
        url = url_of(self.sentinel({"first": self.master, "second": other}))
        for flags in ((), ("--master", "third")):
            self.assertRegex(self.run_import(url, *flags, status=1), "It has: .*first")
        self.run_import(url, "--master", "second")
        self.assertEqual(self.ask(self.node, "GET", "other"), b"key")

    def test_any_node_that_a_sentinel_names_says_that_it_is_the_master(self):
        nodes = self.ring(3)
        self.sentinel({f"ring{index}": node for index, node in enumerate(nodes)})
        wait_until(lambda: {self.ask(node, "ROLE")[0] for node in nodes} == {b"master"})

    def test_bad_input(self):
        for url, name, why in ((url_of(self.master), "only", "refuses SENTINEL"),
                               (url_of(self.master), "", "needs a name"),
                               (url_of(self.master), "two words", "needs a name"),
                               ("dump.rdb", "only", "does not go with a file"),
                               (url_of(self.sentinel({"only": self.node})), "only",
                                "a node of Cartwheel")):
            self.assertIn(why, self.run_import(url, "--master", name, status=1))
        self.assertIn("It has: none", self.run_import(url_of(self.sentinel({})), status=1))

    def test_a_sentinel_has_no_password_or_the_masters_or_its_own(self):
        self.ask(self.master, "CONFIG", "SET", "requirepass", "data")
        login = {"CARTWHEEL_SOURCE_AUTH": "data"}
        for line, more in (("", {}), ("requirepass data", {}),
                           ("requirepass own", {"CARTWHEEL_SENTINEL_AUTH": "own"})):
            url = url_of(self.sentinel({"only": self.master}, line))
            self.run_import(url, "--replace", "--verify", environment=login | more)
        self.assertIn("CARTWHEEL_SENTINEL_AUTH",
                      self.run_import(url, "--master", "only", environment=login, status=1))

    def test_a_stop_needs_a_sentinel_and_detach_does_not(self):
        sentinel = self.sentinel({"only": self.master})
        follower = self.follow(self.node, sentinel, "--master", "only")
        sentinel.process.kill()
        self.catch_up(self.master, self.node)
        self.assertEqual(follower.end(signal.SIGINT), 1)
        self.assertIn("may lack the source's last writes", follower.said())
        self.run_import(url_of(sentinel), "--master", "only", "--detach")
        self.assertEqual(self.ask(self.node, "DYN.IMPORT"), [])


class ThreeSentinels(WithSentinels):
    def setUp(self):
        self.old = self.enterContext(source_server())
        self.new = self.enterContext(source_server("--replicaof", "127.0.0.1", str(self.old.port)))
        wait_until(lambda: b"state=online" in self.ask(self.old, "INFO"), "the replica is in step")
        self.sentinels = [self.sentinel({"mymaster": self.old}) for _ in range(3)]
        for one in self.sentinels:
            wait_until(lambda: one.row()["num-other-sentinels"] == b"2", "the Sentinels meet")

    def fail_over(self, sentinels):
        wait_until(lambda: sentinels[0].ask("SENTINEL", "FAILOVER", "mymaster") == "OK")
        for one in sentinels:
            wait_until(lambda: int(one.row()["port"]) == self.new.port, "the failover ends")

    def test_it_follows_a_failover_when_its_sentinel_dies_with_the_master(self):
        node, = self.ring()
        follower = self.follow(node, self.sentinels[0])
        self.catch_up(self.old, node)
        self.sentinels[0].process.kill()
        self.old.process.kill()
        self.fail_over(self.sentinels[1:])
        self.ask(self.new, "SET", "after", "the failover")
        follower.hear(f"Following 127.0.0.1:{self.new.port}")
        self.stop(follower)
        self.assertEqual(self.ask(node, "GET", "after"), b"the failover")

    def run_page(self, block, node, directory):
        ports = {6379: node.port, 6380: self.old.port, 6381: self.new.port,
                 **{26379 + index: one.port for index, one in enumerate(self.sentinels)}}
        text = re.sub(r"\b2?63[78]\d\b", lambda port: str(ports[int(port[0])]), block)
        text = text.replace("    $ ", "").replace("build/cartwheelctl", f"{CTL} -p {node.port}")
        shell = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "bash", "-ec",
                                  "trap 'kill -KILL $FOLLOWER 2> /dev/null || true' EXIT\n" + text],
                                 cwd=directory, text=True, stdin=subprocess.PIPE,
                                 stdout=subprocess.PIPE)
        self.addCleanup(shell.wait)
        self.addCleanup(shell.terminate)
        return shell

    def test_an_application_moves_in_after_a_failover_without_a_restart(self):
        nodes = self.ring(3)
        page = pathlib.Path(ROOT, "docs/moving.md").read_text(encoding="utf-8")
        section = page.partition("## From Sentinel")[2].partition("\n## ")[0]
        follow, *switch = re.findall(r"(?m)(?:^    \$ .*\n)+", section)
        directory = self.enterContext(tempfile.TemporaryDirectory())
        log = pathlib.Path(directory, "import.log")
        shell = self.run_page(follow + "echo level; read\n" + "".join(switch), nodes[0], directory)
        self.assertEqual(shell.stdout.readline(), "level\n", log.read_text())
        # The old master lives on, and keeps the follower's link. It would lose the application's
        # writes of this time, so the application starts afterwards.
        self.fail_over(self.sentinels)
        self.ask(self.old, "SET", "lost", "by the failover")
        application = self.enterContext(contextlib.closing(Application(self.sentinels)))
        wait_until(lambda: f"Following 127.0.0.1:{self.new.port}" in log.read_text(), log.read_text)
        application.await_work()
        said = shell.communicate("\n")[0]
        self.assertEqual(shell.returncode, 0, said + log.read_text())
        self.assertRegex(said, r"^(OK\n){8}(\d+\n){4}$")
        application.await_work()
        application.close()
        self.assertEqual({one.master_port() for one in self.sentinels}, {nodes[0].port})
        self.assertCountEqual(map(int, self.ask(nodes[1], "SMEMBERS", "orders")),
                              application.acknowledged)
        self.assertIsNone(self.ask(nodes[1], "GET", "lost"))
        before = self.ask(self.new, "SCARD", "orders")
        self.assertTrue(0 < before < len(application.acknowledged))
        print(f"{len(application.acknowledged)} acknowledged writes, {before} before the switch")


if __name__ == "__main__":
    unittest.main()
