"""A node loads renewed certificates by itself, and tells of those that have expired."""

import pathlib
import signal
import tempfile
import time
import unittest

from certificates import Authority
from cluster import Connection, free_ports, wait_until
from ctl import ctl_json
from web import get, ring_with_http, samples

DAY = 86400
REFUSAL = "the old certificates stay"


class WithFiles(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ours = Authority(self.folder / "made")
        self.now = int(time.time())
        self.install(crt="server.crt", key="server.key", ca="ca.crt")

    def made(self, names):
        return "".join((self.ours.directory / name).read_text() for name in names.split())

    def install(self, **files):
        for target, names in files.items():
            (self.folder / target).write_text(self.made(names))

    def start(self, count=1, **options):
        """Only the first node has the installed files."""
        files = {"tls_cert_file": "crt", "tls_key_file": "key", "tls_ca_cert_file": "ca"}
        for name, own in files.items():
            options[name] = [self.folder / own] + [self.ours.options()[name]] * (count - 1)
        self.ring = self.enterContext(ring_with_http(count, tls_port=free_ports(count), **options))
        self.node = self.ring.nodes[0]

    def served(self):
        with Connection(self.node.options["tls_port"], tls=self.ours.client()) as client:
            self.assertEqual(client.call("PING"), "PONG")
            return client.socket.getpeercert()["subject"][0][0][1]

    def expiry(self):
        return samples(get(self.node, "/metrics").text)[
            "cartwheel_certificate_expiry_timestamp_seconds"]

    def await_log(self, text):
        wait_until(lambda: text in self.node.log(), self.node.log)

    def read_again(self):
        with self.node.connect() as client:
            client.call("CONFIG", "SET", "tls-cert-file", self.folder / "crt")


class Renewal(WithFiles):
    def test_half_written_files_leave_the_old_certificate(self):
        self.ours.issue_until("middle", self.now + DAY, is_authority=True)
        self.ours.issue_until("renewed", self.now + DAY, "middle")
        self.start()
        self.install(crt="renewed.crt")
        self.await_log("it is not the key of the certificate")
        self.assertEqual(self.served(), "server")
        self.install(key="renewed.key")
        self.await_log("complete its chain")
        self.assertEqual(self.served(), "server")
        (self.folder / "crt").write_text(self.made("renewed.crt middle.crt")[:-100])
        self.await_log("holds no usable certificate")
        self.assertEqual(self.served(), "server")
        self.install(crt="renewed.crt middle.crt")
        wait_until(lambda: self.served() == "renewed", self.node.log)

    def test_a_turned_link_renews_the_files(self):
        """So the kubelet changes a mounted Secret."""
        self.ours.issue("renewed", "serverAuth")
        for name in ("server", "renewed"):
            (self.folder / name).mkdir()
            self.install(**{f"{name}/crt": name + ".crt", f"{name}/key": name + ".key"})
            (self.folder / f"to-{name}").symlink_to(name)
        (self.folder / "to-server").rename(self.folder / "..data")
        for file in ("crt", "key"):
            (self.folder / file).unlink()
            (self.folder / file).symlink_to("..data/" + file)
        self.start()
        (self.folder / "to-renewed").rename(self.folder / "..data")
        wait_until(lambda: self.served() == "renewed", self.node.log)

    def test_sighup_loads_a_certificate_of_another_authority(self):
        self.ours.issue_until("public", self.now + 9 * DAY, None, is_authority=True)
        self.ours.issue_until("renewed", self.now + DAY, "public")
        self.start()
        self.install(crt="renewed.crt", key="renewed.key")
        self.await_log(REFUSAL)
        self.node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: self.expiry() == self.now + DAY, self.node.log)

    def test_the_log_warns_of_an_announced_host_that_the_certificate_lacks(self):
        self.start(2, announce_host=["127.0.0.1", "localhost"])
        self.ours.issue_until("server", self.now + DAY)
        for node in self.ring.nodes:
            self.assertNotIn("does not name", node.log())
        named = self.ring.nodes[1]
        named.stop()
        named.start()
        wait_until(lambda: "localhost, which its certificate does not name" in named.log())


class Expiry(WithFiles):
    def test_the_metric_has_the_first_end_that_matters(self):
        self.start()
        self.ours.issue_until("retired", self.now - DAY, None, is_authority=True)
        for days in ((3, 4, 5), (4, 3, 5), (5, 4, 3)):
            root, middle, leaf = (self.now + count * DAY for count in days)
            self.ours.issue_until("root", root, None, is_authority=True)
            self.ours.issue_until("middle", middle, "root", is_authority=True)
            self.ours.issue_until("leaf", leaf, "middle")
            self.install(crt="leaf.crt middle.crt", key="leaf.key", ca="retired.crt root.crt")
            self.read_again()
            self.assertEqual(self.expiry(), self.now + 3 * DAY, days)
        self.assertEqual(get(self.node, "/ready").status, 200)
        self.install(ca="retired.crt")  # no client's certificate is accepted any more
        self.read_again()
        self.assertEqual(self.expiry(), self.now - DAY)
        self.assertIn("the authority's certificate expired", get(self.node, "/ready").text)

    def test_an_authority_of_clients_only_warns_ahead(self):
        self.ours.issue_until("clients", self.now + DAY, None, is_authority=True)
        hashed = self.folder / "authorities"
        hashed.mkdir()
        self.install(**{"authorities/clients.pem": "clients.crt"})
        self.ours.openssl(f"rehash {hashed}")
        self.start(tls_ca_cert_dir=hashed)
        self.assertEqual(self.expiry(), self.now + DAY)
        self.ours.issue_until("brief", time.time() + 2, None, is_authority=True)
        self.install(ca="ca.crt brief.crt")
        self.read_again()
        wait_until(lambda: self.expiry() == self.now + DAY)
        self.assertEqual(get(self.node, "/ready").status, 200)
        self.assertNotIn("expired", self.node.log())

    def test_every_node_tells_of_an_expired_certificate_until_it_is_renewed(self):
        self.start(3)
        other = ("-p", self.ring.nodes[1].port, "status")

        def load_a_brief_one():
            self.ours.issue_until("brief", time.time() + 2)
            self.install(crt="brief.crt", key="brief.key")
            with self.node.connect() as client:
                return client.ask("CONFIG", "SET", "tls-cert-file", self.folder / "crt") == "OK"

        def peer_says(expired):
            with self.ring.nodes[1].connect() as client:
                client.call("HELLO", 3)
                vitals = client.call("DYN.HEALTH")[b"members"][self.node.id().encode()]
            return vitals.get(b"certificate-expired") == expired
        wait_until(load_a_brief_one)
        wait_until(lambda: get(self.node, "/ready").status == 503)
        self.assertIn("the node's certificate expired on 2", get(self.node, "/ready").text)
        self.await_log("handshakes fail until")
        wait_until(lambda: peer_says(1))
        self.assertIn(f"A certificate of 127.0.0.1:{self.node.port} has expired",
                      ctl_json(*other, status=1)["problems"][0])
        self.assertIn("expired", ctl_json("-p", self.node.options["tls_port"], *self.ours.flags(),
                                          "status", status=1)["error"])
        self.install(crt="server.crt", key="server.key")
        wait_until(lambda: peer_says(0), self.node.log)
        self.assertEqual((get(self.node, "/ready").status, self.served()), (200, "server"))
        ctl_json(*other)


if __name__ == "__main__":
    unittest.main()
