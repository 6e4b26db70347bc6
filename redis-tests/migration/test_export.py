"""`cartwheelctl export` into a running Redis."""

import random
import signal
import unittest

import reference_redis
from change_tools import WithChanges, edit_large_keys, fill_large_keys
from chaos import ProxiedCluster
from cluster import RedisServer
from ctl import run_ctl
from followers import restart, url_of
from source_writes import contents


class Exports(WithChanges):
    def target(self, *options, program="redis-server"):
        return self.enterContext(RedisServer("--repl-diskless-sync-delay", "0", *options,
                                             program=program))

    def export(self, node, target, *flags):
        return self.start(node, "export", url_of(target), "--follow", *flags,
                          until="Ctrl-C|Going on")

    def refusal(self, node, url, *flags):
        return run_ctl("-p", node.port, "export", url, *flags, status=1).stderr

    def test_it_follows_through_the_deaths_of_a_node_the_tool_and_the_target(self):
        target = self.target(program=reference_redis.require_7_4())
        ring = self.ring(3)
        node, victim, _ = ring.nodes
        client, chance = self.enterContext(node.connect()), random.Random(2)
        fill_large_keys(client)
        tool = self.export(victim, target)

        def work():
            with self.writes(node, chance.random()):
                edit_large_keys(client, chance, 100)
            self.await_step(node)
        work()
        with target.connect() as theirs:
            theirs.call("SAVE")
        work()
        restart(target)
        victim.kill()
        work()
        victim.start()
        self.kill(tool)
        client.pipeline([("SELECT", 1), ("FLUSHDB",), ("SELECT", 0)])
        tool = self.export(node, target)
        ring.wait_ready()
        work()
        edit_large_keys(client, chance, 50)
        client.call("ACL", "SETUSER", "default", "-@write")
        self.stop(tool)
        self.assertNotIn("Copied", tool.said())
        self.assert_equal_keys(contents(node), contents(target))
        run_ctl("-p", node.port, "import", url_of(target), "--verify-only")

    def test_the_status_is_not_0_if_the_target_may_lack_writes(self):
        target = self.target()
        node, = self.ring().nodes
        tool = self.export(node, target)
        with node.connect() as client, target.connect() as theirs:
            theirs.call("CONFIG", "SET", "maxmemory", 1)
            client.call("SET", "key", "value")
        self.assertEqual(tool.end(signal.SIGINT), 1)
        self.assertIn("OOM", tool.said())

    def test_its_end_waits_for_the_writes_of_another_site(self):
        target = self.target()
        ring = self.enterContext(ProxiedCluster(2, site=["a", "b"], bootstrap=["yes", "no"],
                                                n=1, r=1, w=1, gossip_interval=200))
        tool = self.export(ring.nodes[0], target)
        ring.proxy.ask("delay", "*", "*", 300)
        with ring.nodes[1].connect() as far:
            far.call("SET", "far", 1)
        self.stop(tool)
        self.assertIn((0, b"far"), contents(target))

    def test_the_target_keeps_its_keys_beside_an_empty_ring(self):
        target = self.target()
        node, = self.ring(engine="memory", save="").nodes
        with node.connect() as client:
            client.call("MSET", *range(200))
        tool = self.export(node, target)
        node.kill()
        node.start()
        self.assertEqual(tool.end(), 1)
        self.assertIn("the ring has only 0 keys", tool.said())
        self.assertIn("has keys: --replace", self.refusal(node, url_of(target)))
        self.assertEqual(len(contents(target)), 101)

    def test_it_refuses_a_target_that_does_not_fit_and_leaves_its_keys(self):
        node, = self.ring().nodes
        target = self.target("--databases", "2")
        client, theirs = self.enterContext(node.connect()), self.enterContext(target.connect())
        theirs.call("SET", "theirs", 1)
        client.call("SET", "ours", 1)
        self.assertIn("has keys: --replace", self.refusal(node, url_of(target)))
        self.assertIn("node of Cartwheel", self.refusal(node, url_of(node), "--replace"))
        for commands, why in (([("JSON.SET", "odd", "$", "[]")], 'RESTORE of key "odd"'),
                              ([("SELECT", 5), ("SET", "odd", 1)], "SELECT 5")):
            client.pipeline(commands)
            self.assertIn(why, self.refusal(node, url_of(target), "--replace"))
            self.assertEqual(theirs.call("KEYS", "*"), [b"theirs"])
            client.call("DEL", "odd")
        done = run_ctl("-p", node.port, "export", url_of(target), "--replace", "--verify")
        self.assertIn("the ring is equal to the target", done.stdout)
        self.assertEqual(theirs.call("KEYS", "*"), [b"ours"])
        self.follow(node, target, "--yes")
        self.assertIn("an import follows", self.refusal(node, url_of(target), "--replace"))


if __name__ == "__main__":
    unittest.main()
