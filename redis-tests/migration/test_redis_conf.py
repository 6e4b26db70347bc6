"""The directives of a redis.conf take effect in a real process."""

import contextlib
import grp
import os
import pathlib
import signal
import socket
import stat
import subprocess
import unittest

from certificates import Authority
from cluster import PATIENT_SECONDS, Cluster, Connection, encoded, free_ports, wait_until
from configured import Configured

DEBIAN = pathlib.Path("/etc/redis/redis.conf")


class Start(Configured):

    @unittest.skipUnless(os.access(DEBIAN, os.R_OK), "only root and redis may read Debian's file")
    def test_debians_file_starts_a_daemon(self):
        pid_file = self.folder / "pid"
        flags = ["--dir", "data", "--pidfile", "pid", "--logfile", "node.log"]
        self.assertEqual(self.launch(f"include {DEBIAN}", *flags).wait(PATIENT_SECONDS), 0)
        pid = int(pid_file.read_text())
        try:
            self.assertEqual(os.getsid(pid), pid)
            client = self.connect()
            self.assertIn(b"process_id:%d\r" % pid, client.call("INFO", "server"))
            self.assertIn("Address already in use", self.refusal(f"include {DEBIAN}", *flags))
            self.assertEqual(int(pid_file.read_text()), pid)
        finally:
            os.kill(pid, signal.SIGTERM)
        wait_until(lambda: not pid_file.exists(), "the pid file goes")
        log = (self.folder / "node.log").read_text()
        self.assertIn("`appendonly no` is ignored", log)
        self.assertRegex(log, "ignored, because .* rdbcompression, .* hz, ")

    def test_systemd_hears_of_the_start_and_the_stop(self):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(str(self.folder / "notify"))
            systemd.settimeout(PATIENT_SECONDS)
            node = self.launch("supervised auto\ndaemonize yes\npidfile pid",
                               NOTIFY_SOCKET=systemd.getsockname())
            self.assertIn(b"READY=1\n", systemd.recv(1000))
            self.assertEqual(int((self.folder / "pid").read_text()), node.pid)
            self.assertIn(b"process_supervised:systemd", self.connect().call("INFO"))
            node.terminate()
            self.assertEqual(systemd.recv(1000), b"STOPPING=1\n")

    def test_a_node_with_only_a_socket_keeps_its_data_and_has_no_port(self):
        self.ports = []
        group = grp.getgrgid(os.getgid()).gr_name
        for expected in (b":1\r\n", b":2\r\n"):
            node = self.launch(f"port 0\nunixsocket s\nunixsocketperm 620\nunixsocketgroup {group}")
            self.await_log("bus closed")
            self.assertEqual(stat.S_IMODE((self.folder / "s").stat().st_mode), 0o620)
            with socket.socket(socket.AF_UNIX) as client:
                client.connect(str(self.folder / "s"))
                client.sendall(encoded("INCR", "starts"))
                self.assertEqual(client.recv(100), expected)
            listening = subprocess.run(["ss", "-Hltnp"], capture_output=True, check=True).stdout
            self.assertNotIn(b"pid=%d," % node.pid, listening)
            node.terminate()
            self.assertEqual(node.wait(PATIENT_SECONDS), 0)

    def test_all_addresses_serve_clients_and_the_bus_stays_closed(self):
        client = self.start("bind * -::* -192.0.2.77\ntcp-backlog 77\nengine memory")
        self.assertEqual(client.call("CONFIG", "GET", "bind")[1], b"0.0.0.0 -:: -192.0.2.77")
        self.assertRaises(ConnectionRefusedError, Connection, self.bus_port)
        listening = subprocess.run(["ss", "-Hltn4", f"sport = {self.port}"], capture_output=True,
                                   text=True, check=True).stdout
        self.assertEqual(listening.split()[2:4], ["77", f"0.0.0.0:{self.port}"])

    def test_a_refused_start_names_all_mistakes_and_makes_nothing(self):
        said = self.refusal("daemonize yes\nmaxclient 1\nuser a +nothing\ntls-port 1")
        for mistake in ("redis.conf:2: ", "redis.conf:3: ", "tls-cert-file"):
            self.assertIn(mistake, said)
        self.assertFalse(self.data.exists())


class Guards(Configured):

    def test_renamed_commands_hold_for_clients_transactions_and_scripts(self):
        client = self.start('rename-command FLUSHALL ""\nrename-command KEYS LISTKEYS\n'
                            "rename-command incr up\nrename-command config c\n"
                            "redis-mode standalone\nengine memory")
        self.assertEqual(client.call("UP", "k"), 1)
        for words in (["FlushAll"], ["KEYS", "*"], ["INCR", "k"], ["CONFIG", "GET", "port"]):
            self.assertIn("unknown command", str(client.ask(*words)))
            self.assertIn("Unknown Redis command",
                          str(client.ask("EVAL", "return redis.call(unpack(ARGV))", 0, *words)))
        self.assertEqual(client.call("EVAL", "return redis.call('up', KEYS[1])", 1, "k"), 2)
        self.assertEqual(client.call("C", "SET", "timeout", 0), "OK")
        queued = [["MULTI"], ["up", "k"], ["listkeys", "*"]]
        self.assertEqual(client.pipeline([*queued, ["EXEC"]])[-1], [3, [b"k"]])
        self.assertIn("EXECABORT", str(client.pipeline([*queued, ["FLUSHALL"], ["EXEC"]])[-1]))
        self.assertNotIn(b"flushall", client.call("COMMAND", "LIST"))
        self.assertEqual(client.call("COMMAND", "INFO", "flushall", "keys"), [None, None])

    def test_a_command_is_no_larger_than_the_query_buffer(self):
        client = self.start("client-query-buffer-limit 1mb\nengine memory")
        self.assertEqual(client.call("SET", "k", b"x" * 900_000), "OK")
        with contextlib.suppress(ConnectionError):
            self.assertIn("ERR", str(client.ask("MSET", "k", b"y" * 900_000, "l", b"y" * 900_000)))
        self.assertEqual(self.connect().call("GETRANGE", "k", 0, 0), b"x")

    def test_the_log_may_hide_keys_or_everything(self):
        client = self.start("hide-user-data-from-log yes\nsiblings-warn 1\nengine memory")
        for value in "ab":
            client.call("DYN.PUT", "private", "", value)
        self.await_log("past siblings-warn")
        self.assertNotIn("private", self.log())
        client.call("CONFIG", "SET", "loglevel", "nothing")
        before = self.log()
        self.process.terminate()
        self.process.wait()
        self.assertEqual(self.log(), before)


class Tls(Configured):

    def start_with_tls(self, more):
        self.ours = Authority(self.folder / "ours", "rsa:2048")
        self.theirs = Authority(self.folder / "theirs")
        self.ours.openssl("genpkey -genparam -algorithm DH -pkeyopt group:ffdhe3072 -out dh.pem")
        self.tls_port = free_ports(1)[0]
        return self.start(
            f"tls-port {self.tls_port}\ntls-cert-file ours/server.crt\n"
            "tls-key-file ours/server.key\ntls-ca-cert-file theirs/ca.crt\ntls-auth-clients no\n"
            "tls-session-caching no\nengine memory\n" + more)

    def test_the_group_of_dhe_comes_from_its_file(self):
        client = self.start_with_tls("tls-dh-params-file ours/dh.pem")
        self.assertIn("DH parameters",
                      str(client.ask("CONFIG", "SET", "tls-dh-params-file", "ours/ca.crt")))
        if subprocess.run(["openssl", "ciphers", "DHE"], capture_output=True).returncode != 0:
            self.skipTest("this OpenSSL has no cipher with DHE")
        shown = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.1:{self.tls_port}",
                                "-tls1_2", "-cipher", "DHE"], stdin=subprocess.DEVNULL,
                               capture_output=True, text=True, check=False)
        self.assertIn("DH, 3072 bits", shown.stdout, shown.stderr)

    def test_migrate_shows_the_certificate_for_clients(self):
        client = self.start_with_tls(
            "tls-client-cert-file theirs/client.crt\ntls-client-key-file theirs/client.key\n"
            "tls-cluster yes\ntls-replication yes")
        with Cluster(1, tls=self.theirs.client(), engine="memory",
                     **self.theirs.options()) as target:
            client.call("SET", "k", "v")
            self.assertEqual(client.call("MIGRATE", "127.0.0.1", target.nodes[0].port, "k", 0,
                                         60_000), "OK")


if __name__ == "__main__":
    unittest.main()
