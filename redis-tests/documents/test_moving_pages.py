"""Follows the pages on moving from Redis, and on backups."""

import os
import pathlib
import re
import unittest

from certificates import Authority
from cluster import BINARY, Connection, RedisServer, ReplyError, free_ports, wait_until
from ctl import CTL
from documented import PageTest, commands_of, write_script

EXAMPLE = "\n## An example with TLS and users"


class Pages(PageTest):

    def test_moving_in_and_back(self):
        redis = self.enterContext(
            RedisServer("--repl-diskless-sync-delay", "0", program="redis-server"))
        old = self.enterContext(redis.connect())
        self.checkout.ports[6380] = redis.port
        pathlib.Path(self.directory, "redis.conf").write_text(f"port {redis.port}\nsave 60 1\n")
        old.call("SET", "greeting", "hello")
        steps = self.checkout.read("docs/moving.md")
        # migration/test_from_sentinel.py follows that section.
        steps = re.sub(r"(?s)\n## From Sentinel\n.*?(?=\n## )", "", steps)
        before, _, rest = steps.partition("When the lag is small")
        self.follow(before, least=8)
        old.call("RPUSH", "late", "write")
        self.follow(rest, least=7)
        self.assertIsInstance(old.ask("RPUSH", "late", "refused"), ReplyError)
        with open(os.path.join(self.directory, "import.log"), encoding="utf-8") as log:
            self.assertIn("Compared 2 keys: the ring is equal", log.read())
        with Connection(self.checkout.ports[7006]) as back:
            self.assertEqual(back.call("LRANGE", "late", 0, -1), [b"write"])

    def start_old_server_with_tls(self):
        """Returns the server, and a connection of its application."""
        authority = Authority(self.directory + "/old")
        port = self.checkout.ports[6380]
        lines = [f"tls-port {port}", f"aclfile {authority.path('users.acl')}",
                 *(f"{key.replace('_', '-')} {path}" for key, path in authority.options().items())]
        for name, text in {
                "redis.conf": "\n".join(lines), "old/admin.password": "secret",
                "old/users.acl": "user default off\nuser admin on >secret ~* &* +@all\n"
                                 "user app on >word ~* +@all -@dangerous\n"}.items():
            pathlib.Path(self.directory, name).write_text(text)
        redis = self.enterContext(RedisServer(
            "--include", self.directory + "/redis.conf", "--repl-diskless-sync-delay", "0",
            program="redis-server"))
        app = self.enterContext(Connection(port, tls=authority.client()))
        app.call("AUTH", "app", "word")
        return redis, app

    def run_whole(self, page, least):
        commands = commands_of(page)
        self.assertGreaterEqual(len(commands), least)
        for _, text, answer in commands:
            if text == "build/cartwheel ring.conf &":
                self.start("", text)
            else:
                self.say(text, answer)

    def test_a_whole_move_with_tls_and_users(self):
        # The ring's port for the bus is its only one that the page does not name.
        write_script(self.directory + "/build/cartwheel",
                     f'exec {BINARY} "$@" --bus-port {free_ports(1)[0]}')
        write_script(self.directory + "/build/cartwheelctl", f'exec {CTL} "$@"')
        authority = Authority(self.directory)
        authority.issue("node", "serverAuth,clientAuth")
        redis, app = self.start_old_server_with_tls()
        app.call("SET", "greeting", "hello")
        example = self.checkout.read("docs/reference/moving.md").partition(EXAMPLE)[2]
        before, _, rest = example.partition("### Switch")
        self.run_whole(before, least=20)
        app.call("SET", "late", "write", "EX", 100_000)
        self.run_whole(rest, least=5)
        wait_until(lambda: redis.process.poll() is not None, "the old server ends")
        self.assertNotIn("warning", pathlib.Path(self.directory, "import.log").read_text())
        with Connection(self.checkout.ports[6379], tls=authority.client()) as moved:
            self.assertIsInstance(moved.ask("GET", "late"), ReplyError)
            moved.call("AUTH", "app", "word")
            self.assertEqual(moved.call("GET", "late"), b"write")
            self.assertIn(moved.call("TTL", "late"), range(1, 100_001))

    def test_backup_and_restore(self):
        ports = [self.checkout.ports[port] for port in (7001, 7002, 7003)]
        self.follow("".join(f"    $ build/cartwheel --port {port} --dir {port} "
                            f"--seeds 127.0.0.1:{ports[0] + 10000} &\n" for port in ports), least=3)
        self.follow(self.checkout.read("docs/backup.md"), least=5)


if __name__ == "__main__":
    unittest.main()
