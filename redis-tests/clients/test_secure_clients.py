#!/usr/bin/python3
"""redis-cli, redis-py, node-redis and ioredis connect by TLS with a user, plain and as cluster
clients. The ring has no port for plain text, and sends cluster clients to each key's node."""

import subprocess
import tempfile
import unittest

import redis

import node_packages
from certificates import Authority
from cluster import Cluster


class SecureClientsTest(unittest.TestCase):
    node = None

    @classmethod
    def setUpClass(cls):
        cls.authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory()))
        ring = cls.enterClassContext(
            Cluster(3, tls=cls.authority.client(), moved="yes", redis_mode="cluster",
                    **cls.authority.options()))
        cls.port = ring.nodes[0].port
        with ring.nodes[0].connect() as admin:
            admin.call("ACL", "SETUSER", "app", "on", ">pw", "~app:*",
                       "+@all", "-@dangerous", "+info")
            admin.call("ACL", "SETUSER", "default", "off")

    def test_redis_cli(self):
        lines = "".join("SET app:%d v\nGET app:%d\n" % (key, key) for key in range(20))
        for mode, first in (([], "PING\n"), (["-c"], "CLUSTER SLOTS\n")):
            done = subprocess.run(["redis-cli", "-p", str(self.port), *self.authority.flags(),
                                   *mode,
                                   "--user", "app", "--pass", "pw"], text=True, check=True,
                                  input=first + lines + "GET other\n", capture_output=True)
            said = done.stdout.splitlines()
            self.assertEqual((said.count("OK"), said.count("v")), (20, 20), done)
            self.assertIn("NOPERM", done.stdout)

    def test_redis_py(self):
        path = self.authority.path
        for kind in (redis.Redis, redis.RedisCluster):
            with kind(host="127.0.0.1", port=self.port, username="app", password="pw", ssl=True,
                      ssl_ca_certs=path("ca.crt"), ssl_certfile=path("client.crt"),
                      ssl_keyfile=path("client.key")) as client:
                for key in range(20):
                    client.set("app:%d" % key, kind.__name__)
                    self.assertEqual(client.get("app:%d" % key).decode(), kind.__name__)
                self.assertRaises(redis.exceptions.NoPermissionError, client.get, "other")

    def test_node_redis_and_ioredis(self):
        command = [self.node, "--test-reporter=tap", node_packages.HERE / "secure.mjs",
                   str(self.port)]
        environment = dict(node_packages.environment(), CERTIFICATES=self.authority.directory)
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=300)
        self.assertIn("# pass 4\n# fail 0\n", done.stdout, done.stderr)


if __name__ == "__main__":
    node_packages.main(SecureClientsTest)
