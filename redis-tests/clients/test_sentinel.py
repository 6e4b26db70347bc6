"""Clients of Redis Sentinel find a node, and go on when it is killed."""

import json
import os
import subprocess
import time
import unittest

import redis
from redis.sentinel import Sentinel

import node_packages
from cluster import PATIENT_SECONDS, Cluster, Connection, pairs, wait_until


def named_by(node):
    with node.connect() as client:
        address = client.call("SENTINEL", "get-master-addr-by-name", "mymaster")
    return address and int(address[1])


class SentinelClients(unittest.TestCase):
    node = None

    def setUp(self):
        self.ring = Cluster(3, redis_mode="standalone").start()
        self.addCleanup(self.ring.stop)
        self.master, *self.others = self.ring.in_order_of("any key")
        # The first Sentinel that a client asks is the one that dies.
        self.ports = [node.port for node in (self.master, *self.others)]

    def test_all_name_the_home_and_announce_its_successor(self):
        self.assertEqual({named_by(node) for node in self.ring.nodes}, {self.master.port})
        with self.others[1].connect() as client, self.others[1].connect() as listener:
            others = map(pairs, client.call("SENTINEL", "SENTINELS", "mymaster"))
            self.assertEqual({int(other["port"]) for other in others}, set(self.ports[:2]))
            self.assertIsNone(client.call("SENTINEL", "get-master-addr-by-name", "other"))
            self.assertIn("No such master", str(client.ask("SENTINEL", "MASTER", "other")))
            listener.call("SUBSCRIBE", "+switch-master")
            time.sleep(1)  # the node looks at its master four times a second
            for _ in range(3):  # a node that stood still runs its timers between these
                client.call("PING")
            self.master.kill()
            switch = b"mymaster 127.0.0.1 %d 127.0.0.1 %d" % tuple(self.ports[:2])
            while listener.read()[1] != [b"message", b"+switch-master", switch]:
                pass
            self.others[0].kill()
            wait_until(lambda: named_by(self.others[1]) is None, "a lone node names nobody")
            self.assertIn(b"s_down", pairs(client.call("SENTINEL", "MASTERS")[0])["flags"])
            self.assertIn("NOQUORUM", str(client.ask("SENTINEL", "CKQUORUM", "mymaster")))

    def test_sentinel_auth_opens_only_these_commands(self):
        with Cluster(1, requirepass="p", login=("p",), sentinel_name="own") as ring:
            with Connection(ring.nodes[0].port) as stranger, ring.nodes[0].connect() as admin:
                self.assertIn("NOAUTH", str(stranger.ask("SENTINEL", "MASTERS")))
                admin.call("CONFIG", "SET", "sentinel-auth", "no")
                stranger.call("HELLO", 3)
                stranger.call("SUBSCRIBE", "+switch-master")
                for command in (["GET", "k"], ["SUBSCRIBE", "+switch-master", "news"], ["INFO"]):
                    self.assertIn("NOAUTH", str(stranger.ask(*command)))
            finder = Sentinel([("127.0.0.1", ring.nodes[0].port)])
            self.assertTrue(finder.master_for("own", password="p").set("k", "v"))

    def test_redis_py(self):
        finder = Sentinel([("127.0.0.1", port) for port in self.ports], min_other_sentinels=2)
        client = finder.master_for("mymaster")
        client.set("k", 0)
        self.assertEqual(finder.slave_for("mymaster").get("k"), b"0")
        last = time.monotonic()
        self.master.kill()
        while True:
            try:
                client.set("k", 1)
                break
            except redis.RedisError:
                self.assertLess(time.monotonic(), last + PATIENT_SECONDS)
        print(f"redis-py: a gap of {1000 * (time.monotonic() - last):.0f} ms")
        self.assertEqual(client.get("k"), b"1")

    def test_ioredis(self):
        done = subprocess.run(
            [self.node, node_packages.HERE / "sentinel.mjs", *map(str, self.ports)], text=True,
            env=dict(node_packages.environment(), VICTIM=str(self.master.process.pid)),
            capture_output=True, timeout=2 * PATIENT_SECONDS)
        self.assertEqual(done.returncode, 0, done.stderr)
        seen = json.loads(done.stdout)
        print(f"ioredis: a gap of {seen['gap']:.0f} ms")
        self.assertEqual(seen["before"], self.master.port)
        self.assertIn(seen["after"], self.ports[1:])
        self.assertEqual(os.waitpid(self.master.process.pid, 0)[1], 9)


if __name__ == "__main__":
    node_packages.main(SentinelClients)
