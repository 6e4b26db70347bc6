"""`tls-auth-clients-user`: a client's certificate logs it in."""

import tempfile
import unittest

from certificates import Authority
from cluster import Cluster, Connection, free_ports, pairs, wait_until


class CertificateLogin(unittest.TestCase):
    IO_THREADS = 1

    @classmethod
    def setUpClass(cls):
        cls.authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for name in ("app", "disabled", "unknown"):
            cls.authority.openssl(
                f"req -x509 {cls.authority.new_key} -nodes -subj /CN={name} -keyout {name}.key "
                f"-out {name}.crt -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE "
                f"-addext subjectAltName=DNS:app,URI:id://a/disabled,URI:id://a/{name}")

    def setUp(self):
        self.ports = free_ports(2)
        self.ring = self.enterContext(Cluster(
            2, tls_port=self.ports, tls_auth_clients="optional", tls_auth_clients_user="cn",
            io_threads=self.IO_THREADS, **self.authority.options()))
        self.admin = self.enterContext(self.ring.nodes[0].connect())
        for name, state in (("app", "on"), ("id://a/app", "on"), ("disabled", "off"),
                            ("id://a/disabled", "off")):
            self.admin.call("ACL", "SETUSER", name, state, "~*", "+@all", "-flushall")

    def connect(self, name, node=0):
        return self.enterContext(Connection(self.ports[node], tls=self.authority.client(name)))

    def users_by(self, field):
        self.admin.call("CONFIG", "SET", "tls-auth-clients-user", field)
        return [self.connect(name).call("ACL", "WHOAMI").decode()
                for name in ("app", "disabled", "unknown", None)]

    def test_the_field_names_an_enabled_user(self):
        self.assertEqual(self.users_by("off"), ["default"] * 4)
        self.assertEqual(self.users_by("CN"), ["app"] + ["default"] * 3)
        self.assertEqual(self.users_by("URI"), ["id://a/app"] + ["default"] * 3)
        self.assertEqual([(pairs(entry)["reason"], pairs(entry)["username"])
                          for entry in self.admin.call("ACL", "LOG")],
                         [(b"tls-cert", name) for name in
                          (b"id://a/unknown", b"id://a/disabled", b"unknown", b"disabled")])
        self.assertIn(b"acl_access_denied_tls_cert:4", self.admin.call("INFO", "stats"))
        self.assertIn("one of the following: CN, URI, off",
                      str(self.admin.ask("CONFIG", "SET", "tls-auth-clients-user", "x")))

    def test_it_replaces_the_password_until_reset(self):
        self.admin.call("ACL", "SETUSER", "default", ">secret")
        app = self.connect("app")
        self.assertEqual(app.call("SET", "a", "x" * 1_000_000), "OK")
        self.assertIn("NOPERM", str(app.ask("FLUSHALL")))
        app.call("RESET")
        for client in (app, self.connect("unknown"), self.connect(None)):
            self.assertIn("NOAUTH", str(client.ask("GET", "a")))

    def test_a_node_that_starts_judges_by_the_users_of_the_ring(self):
        late = self.ring.nodes[1]
        late.stop()
        self.admin.ask("ACL", "SETUSER", "app", "off")
        self.admin.ask("ACL", "SETUSER", "unknown", "on", "+@all")
        late.start()

        def user_of(name):
            try:
                with Connection(self.ports[1], tls=self.authority.client(name)) as client:
                    return client.ask("ACL", "WHOAMI")
            except OSError:
                return None
        wait_until(lambda: user_of("unknown") == b"unknown", late.log)
        self.assertEqual(user_of("app"), b"default")


class WithIoThreads(CertificateLogin):
    IO_THREADS = 2


if __name__ == "__main__":
    unittest.main()
