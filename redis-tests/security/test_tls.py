#!/usr/bin/python3
"""Tests TLS for clients: certificates, their renewal, the ports that cluster clients learn, and
everything that can be wrong."""

import os
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import unittest

import cluster
from certificates import Authority
from cluster import Cluster, Connection, ReplyError, encoded, free_ports, pairs, wait_until


def setUpModule():
    global OURS, FOREIGN
    directory = tempfile.TemporaryDirectory(prefix="cartwheel-tls-")
    unittest.addModuleCleanup(directory.cleanup)
    OURS, FOREIGN = Authority(directory.name + "/ours"), Authority(directory.name + "/foreign")
    OURS.issue("expired", "serverAuth", days=0)
    OURS.issue("renewed", "serverAuth")
    OURS.openssl("pkey -in server.key -aes256 -passout pass:hunter2 -out locked.key")


def name_of_server(connection):
    return connection.socket.getpeercert()["subject"][0][0][1]


class RingTest(unittest.TestCase):
    """A ring with both kinds of ports."""

    @classmethod
    def setUpClass(cls):
        cls.tls_ports = free_ports(3)
        cls.ring = Cluster(3, tls_port=cls.tls_ports, moved="yes", redis_mode="cluster",
                           **OURS.options()).start()
        cls.addClassCleanup(cls.ring.stop)
        cls.node = cls.ring.nodes[0]

    def secure(self, context=None):
        connection = Connection(self.tls_ports[0], tls=context or OURS.client())
        self.addCleanup(connection.close)
        return connection

    def assert_refused(self, connect, reason):
        with self.assertRaises(OSError), connect() as connection:
            connection.call("PING")
        wait_until(lambda: reason in self.node.log(), self.node.log)

    def test_each_kind_of_client_is_told_its_own_ports(self):
        plain = self.enterContext(self.node.connect())
        for connection, ports in ((self.secure(), self.tls_ports),
                                  (plain, [node.port for node in self.ring.nodes])):
            slots = connection.call("CLUSTER", "SLOTS")
            self.assertEqual({node[1] for run in slots for node in run[2:]}, set(ports))
            lines = connection.call("CLUSTER", "NODES").decode().splitlines()
            self.assertEqual({int(line.split(":")[1].split("@")[0]) for line in lines}, set(ports))
            shards = [pairs(pairs(shard)["nodes"][0])
                      for shard in connection.call("CLUSTER", "SHARDS")]
            self.assertEqual({(shard["port"], shard["tls-port"]) for shard in shards},
                             set(zip(ports, self.tls_ports)))
            replies = [connection.ask("GET", key) for key in range(50)]
            moved = {int(str(reply).split(":")[1]) for reply in replies if reply is not None}
            self.assertEqual(moved, set(ports[1:]))

    def test_large_values_and_long_pipelines_pass(self):
        connection = self.secure()
        value = os.urandom(20 << 20)
        self.assertEqual(
            connection.pipeline([("SET", "large", value), ("GET", "large"), ("PING",)]),
            ["OK", value, "PONG"])
        words = [os.urandom(size % 3000) for size in range(0, 300_000, 13)]
        self.assertEqual(connection.pipeline([("ECHO", word) for word in words]), words)

    def test_a_pop_that_a_closed_client_cannot_take_stays(self):
        waiter, other = self.secure(), self.secure()
        waiter.send("BLPOP", "jobs", 0)
        wait_until(lambda: b"flags=b" in other.call("CLIENT", "LIST"))
        waiter.close()
        other.call("RPUSH", "jobs", "job")
        self.assertEqual(other.call("BLPOP", "jobs", 30), [b"jobs", b"job"])

    def test_a_client_may_resume_its_session(self):
        context = OURS.client()
        first = self.secure(context)
        first.call("PING")
        with context.wrap_socket(socket.create_connection(("127.0.0.1", self.tls_ports[0])),
                                 server_hostname="127.0.0.1",
                                 session=first.socket.session) as again:
            again.sendall(encoded("PING"))
            self.assertEqual((again.recv(100), again.session_reused), (b"+PONG\r\n", True))

    def test_a_client_needs_a_certificate_of_our_authority(self):
        self.assert_refused(lambda: self.secure(OURS.client(None)), "it shows no certificate")
        foreign = OURS.client(None)
        foreign.load_cert_chain(FOREIGN.path("client.crt"), FOREIGN.path("client.key"))
        self.assert_refused(lambda: self.secure(foreign), "its certificate is refused")

    def test_the_wrong_port_is_named_in_the_log(self):
        self.assert_refused(lambda: Connection(self.tls_ports[0]), "it speaks plain text")
        self.assert_refused(lambda: Connection(self.node.port, tls=OURS.client()), "it speaks TLS")

    def test_a_handshake_that_never_ends_is_closed(self):
        with Connection(self.tls_ports[0], timeout=cluster.PATIENT_SECONDS) as connection:
            connection.send_bytes(b"\x16\x03\x01\x02\x00\x01")
            self.assertEqual(self.secure().call("PING"), "PONG")
            self.assertTrue(connection.closed_by_server())
        wait_until(lambda: "its TLS handshake does not end" in self.node.log(), self.node.log)


class OneNodeTest(unittest.TestCase):

    def test_a_wrong_setting_stops_the_start_and_is_named(self):
        ours = OURS.path
        for options, said in (
                ({"tls_cert_file": ""}, "'tls-cert-file': bad value '': TLS needs a certificate"),
                ({"tls_cert_file": ours("none")}, "none': No such file or directory"),
                ({"tls_cert_file": ours("server.key")},
                 "server.key': it holds no usable certificate"),
                (OURS.options("expired"), "expired.crt': the certificate expired on 2"),
                ({"tls_key_file": ours("client.key")}, "client.key': it is not the key of the"),
                ({"tls_key_file": ours("server.crt")},
                 "server.crt': it holds no usable private key"),
                ({"tls_key_file": ours("locked.key")}, "locked.key': the key is encrypted"),
                ({"tls_key_file": ours("locked.key"), "tls_key_file_pass": "hunter3"},
                 "locked.key': tls-key-file-pass does not open the key"),
                ({"tls_ca_cert_file": ""},
                 "'tls-ca-cert-file': bad value '': tls-auth-clients needs"),
                ({"tls_ca_cert_file": ours("none")}, "'tls-ca-cert-file': bad value"),
                ({"tls_ca_cert_dir": ours("none")}, "'tls-ca-cert-dir': bad value"),
                ({"tls_protocols": "SSLv2"}, "'tls-protocols': bad value 'SSLv2'"),
                ({"tls_ciphers": "ROT13"}, "'tls-ciphers': bad value 'ROT13'"),
                ({"tls_ciphersuites": "ROT13"}, "'tls-ciphersuites': bad value 'ROT13'")):
            ring = Cluster(1, tls=OURS.client(), **{**OURS.options(), **options})
            self.addCleanup(ring.stop)
            done = subprocess.run(ring.nodes[0].command(), capture_output=True, text=True,
                                  stdin=subprocess.DEVNULL, timeout=cluster.PATIENT_SECONDS)
            self.assertEqual(done.returncode, 1, options)
            self.assertIn(said, done.stderr)
            self.assertNotIn("hunter", done.stdout + done.stderr)
            self.assertFalse(os.path.exists(ring.nodes[0].directory))

    def test_certificates_are_read_again_and_connections_stay(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        files = {"tls_cert_file": directory + "/crt", "tls_key_file": directory + "/key"}

        def install(name):
            shutil.copy(OURS.path(name + ".crt"), files["tls_cert_file"])
            shutil.copy(OURS.path(name + ".key"), files["tls_key_file"])

        def served():
            with node.connect() as connection:
                return name_of_server(connection)
        install("server")
        ring = self.enterContext(Cluster(1, tls=OURS.client(), **{**OURS.options(), **files}))
        node = ring.nodes[0]
        old = self.enterContext(node.connect())
        install("renewed")
        node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: served() == "renewed", node.log)
        install("expired")
        node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "the old certificates stay" in node.log(), node.log)
        with self.assertRaisesRegex(ReplyError, "Unable to update TLS.*expired"):
            old.call("CONFIG", "SET", "tls-cert-file", files["tls_cert_file"])
        self.assertEqual(old.call("CONFIG", "SET", "timeout", 100), "OK")
        self.assertEqual(served(), "renewed")
        old.call("CONFIG", "SET", "tls-cert-file", OURS.path("server.crt"), "tls-key-file",
                 OURS.path("locked.key"), "tls-key-file-pass", "hunter2")
        self.assertEqual(served(), "server")
        shown = old.call("CONFIG", "GET", "tls-*")
        self.assertNotIn(b"hunter2", shown)
        self.assertEqual(old.call("CONFIG", "SET", *shown), "OK")

    def test_a_client_that_is_one_too_many_is_told_so(self):
        with Cluster(1, tls=OURS.client(), **OURS.options()) as ring, \
                ring.nodes[0].connect() as first:
            first.call("CONFIG", "SET", "maxclients", 1)
            with ring.nodes[0].connect() as second:
                self.assertEqual(str(second.read()[1]), "ERR max number of clients reached")

    def test_migrate_uses_tls_with_tls_cluster(self):
        options = dict(tls=OURS.client(), tls_cluster="yes", **OURS.options())
        with Cluster(1, **options) as source, Cluster(1, **options) as target, \
                source.nodes[0].connect() as there, target.nodes[0].connect() as here:
            value = os.urandom(3 << 20)
            there.call("SET", "k", value)
            there.call("MIGRATE", "127.0.0.1", target.nodes[0].port, "k", 0, 60_000)
            self.assertEqual(here.call("GET", "k"), value)

    def test_migrate_refuses_a_server_of_another_authority(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(FOREIGN.path("server.crt"), FOREIGN.path("server.key"))
        listener = context.wrap_socket(socket.create_server(("127.0.0.1", 0)), server_side=True)
        self.addCleanup(listener.close)
        refusal = threading.Thread(target=self.assertRaises, args=(OSError, listener.accept))
        with Cluster(1, tls_cluster="yes", **OURS.options()) as ring, ring.nodes[0].connect() as c:
            c.call("SET", "k", "v")
            refusal.start()
            reply = c.ask("MIGRATE", "127.0.0.1", listener.getsockname()[1], "k", 0, 60_000)
            refusal.join()
            self.assertIn("its certificate is refused", str(reply))
            self.assertEqual(c.call("GET", "k"), b"v")


if __name__ == "__main__":
    unittest.main()
