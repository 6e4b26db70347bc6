"""The HTTP port: the health paths, the limits, and who may reach the console."""

import contextlib
import os
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

from certificates import Authority
from cluster import BINARY, PATIENT_SECONDS, Cluster, encoded, free_ports, wait_until
from web import get, http_port, post, ring_with_http, says_yes

OPEN_PATHS = ("/health", "/ready", "/metrics")
RELAY_HEAD = (b"POST /commands HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-resp\r\n"
              b"Content-Length: %d\r\n\r\n")


def dial(node, data=b""):
    connection = socket.create_connection(("127.0.0.1", http_port(node)), PATIENT_SECONDS)
    connection.sendall(data)
    return connection


def rest_of(connection):
    with connection, connection.makefile("rb") as file:
        return file.read()


class Health(unittest.TestCase):
    def await_reason(self, node, path, reason):
        wait_until(lambda: reason in get(node, path).text, lambda: get(node, path).text)
        self.assertEqual(get(node, path).status, 503)

    def test_the_paths_follow_the_ring(self):
        for engine in ("lmdb", "memory"):
            with self.subTest(engine), ring_with_http(engine=engine, node_timeout=1000) as ring:
                first, second, third = ring.nodes
                wait_until(lambda: all(says_yes(node, "/safe-to-stop") for node in ring.nodes))
                third.kill()
                self.await_reason(first, "/safe-to-stop", f"127.0.0.1:{third.port} is down")
                self.assertEqual(get(first, "/ready").status, 200)
                second.process.send_signal(signal.SIGSTOP)
                self.await_reason(first, "/ready", "reaches 1 of 3 members")
                self.assertEqual(get(first, "/health").status, 200)
                second.process.send_signal(signal.SIGCONT)
                third.start()
                wait_until(lambda: all(says_yes(node, path) for node in ring.nodes
                                       for path in ("/ready", "/safe-to-stop")))

    def test_a_node_without_a_ring_is_alive_and_not_ready(self):
        with Cluster(1) as ring:
            node = ring.add(seeds=f"127.0.0.1:{free_ports(1)[0]}", http_port=free_ports(1)[0])
            wait_until(lambda: says_yes(node, "/health"))
            self.await_reason(node, "/ready", "no ring yet")
            self.assertIn("\ncartwheel_ready 0\n", get(node, "/metrics").text)

    def test_the_only_node_is_never_safe_to_stop(self):
        with ring_with_http(1) as ring:
            self.await_reason(ring.nodes[0], "/safe-to-stop", "the only one")

    def test_nodes_that_are_never_safe_to_stop_still_take_turns(self):
        def ask(node):
            return get(node, "/safe-to-stop", headers={"Stopping": "yes"}).text.strip()

        with ring_with_http(n=2, r=1, w=2, node_timeout=1000) as ring:
            first, second, third = ring.nodes
            self.await_reason(third, "/safe-to-stop", "the quorums need every replica")
            wait_until(lambda: ask(first) == "stop now", lambda: ask(first))
            first.stop()
            wait_until(lambda: f":{first.port} is down" in ask(second), lambda: ask(second))
            first.start()
            wait_until(lambda: ask(second) == "stop now", lambda: ask(second))


class WithPassword(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        ring = ring_with_http(1, requirepass="right", login=("right",), http_hosts="Ring.example")
        cls.node = ring.start().nodes[0]
        cls.addClassCleanup(ring.stop)

    def run_as_admin(self, *commands, **options):
        return post(self.node, ["AUTH", "right"], *commands, **options)

    def test_probes_take_any_host_and_no_password(self):
        for path in OPEN_PATHS:
            self.assertEqual(get(self.node, path + "?x=1", headers={"Host": "any"}).status, 200)
            self.assertEqual(get(self.node, path, "HEAD")[:2], (200, ""))
        self.assertTrue(rest_of(dial(self.node,
                                     b"GET /ready HTTP/1.0\r\n\r\n")).endswith(b"ready\n"))

    def test_commands_need_the_password_and_the_rights(self):
        self.assertTrue(post(self.node, ["GET", "k"]).text.startswith("-NOAUTH"))
        self.run_as_admin(["ACL", "SETUSER", "reader", "on", ">p", "~*", "+get"])
        said = post(self.node, ["AUTH", "reader", "p"], ["GET", "k"], ["SET", "k", 1]).text
        self.assertRegex(said, r"^\+OK\r\n\$-1\r\n-NOPERM")

    def test_guesses_spend_the_budget_of_their_address(self):
        with ring_with_http(1, requirepass="right", login=("right",)) as ring:
            node = ring.nodes[0]
            with node.connect() as admin, contextlib.ExitStack() as guesses:
                for number in range(30):
                    body = encoded("AUTH", f"guess {number}")
                    guesses.enter_context(dial(node, RELAY_HEAD % len(body) + body))
                wait_until(lambda: b"cartwheel_passwords_not_read:0" not in admin.call("INFO"))
            wait_until(lambda: "from 127.0.0.1" in node.log(), node.log)

    def test_a_foreign_host_or_page_reads_and_runs_nothing(self):
        own = f"127.0.0.1:{http_port(self.node)}"
        for headers in ({"Host": "evil.example"}, {"Host": "localhost.evil.example"}, {"Host": ""},
                        {"Host": "203.0.113.9"}, {"Origin": "http://evil.example"},
                        {"Origin": "null"}, {"Origin": "http://127.0.0.1:1"},
                        {"Origin": f"http://{own}.evil.example"}, {"Sec-Fetch-Site": "same-site"},
                        {"Origin": "https://evil.example", "Sec-Fetch-Site": "same-origin"},
                        {"Origin": "https://ring.example:2", "Sec-Fetch-Site": "same-site"},
                        {"Origin": "http://ring.example:2", "Host": "ring.example:1"}):
            with self.subTest(headers):
                self.assertEqual(get(self.node, "/", headers=headers).status, 403)
                self.assertEqual(self.run_as_admin(["SET", "x", 1], headers=headers).status, 403)
        self.assertEqual(
            self.run_as_admin(["SET", "x", 1], headers={"Content-Type": "text/plain"}).status, 415)
        asked = get(self.node, "/commands", "OPTIONS", headers={"Origin": "http://evil.example"})
        self.assertEqual((asked.status, asked.headers["Access-Control-Allow-Origin"]), (405, None))
        for host in (own, "localhost:1", "[::1]:2", "ring.EXAMPLE"):
            said = self.run_as_admin(["EXISTS", "x"],
                                     headers={"Host": host, "Origin": "https://" + host})
            self.assertEqual(said.text, "+OK\r\n:0\r\n+OK\r\n")

    def test_the_page_may_load_nothing_from_elsewhere(self):
        policy = get(self.node, "/").headers["Content-Security-Policy"]
        self.assertIn("default-src 'none'; script-src 'self'", policy)
        self.assertIn("frame-ancestors 'none'", policy)
        for path in ("/../etc/passwd", "//", "/nothing"):
            self.assertEqual(get(self.node, path).status, 404)

    def test_large_values_pass_in_both_directions(self):
        value = os.urandom(3 << 20)
        said = self.run_as_admin(["SET", "large", value], ["GET", "large"]).text.encode("latin-1")
        self.assertTrue(said == b"+OK\r\n+OK\r\n$%d\r\n%s\r\n+OK\r\n" % (len(value), value))

    def test_bad_requests_get_their_reason(self):
        for request, status in (
                (b"PING\r\n", 400), (b"\x16\x03\x01\x02\x00", 400),
                (b"GET / HTTP/1.1\r\nX: " + b"x" * 100_000, 431), (RELAY_HEAD % (17 << 20), 413),
                (b"POST /commands HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", 411),
                (b"GET / HTTP/1.1\r\nHost: localhost\r\nHost: evil\r\n\r\n", 403),
                (b"DELETE /health HTTP/1.1\r\n\r\n", 405), (b"GET /health HTT", 408)):
            with self.subTest(status), dial(self.node, request) as connection:
                self.assertEqual(connection.recv(12), b"HTTP/1.1 %d" % status)

    def test_idle_connections_keep_no_probe_out(self):
        before = len(os.listdir(f"/proc/{self.node.process.pid}/fd"))
        with contextlib.ExitStack() as idle:
            for number in range(400):
                idle.enter_context(dial(self.node, RELAY_HEAD % 100 if number % 2 else b""))
            self.assertEqual(get(self.node, "/health").status, 200)
            self.assertIn("+PONG", self.run_as_admin(["PING"]).text)
            self.assertLess(len(os.listdir(f"/proc/{self.node.process.pid}/fd")), before + 200)

    def test_a_browser_that_leaves_ends_its_client(self):
        body = encoded("AUTH", "right") + encoded("BLPOP", "nothing", 0)
        with self.node.connect() as admin:
            with dial(self.node, RELAY_HEAD % len(body) + body):
                wait_until(lambda: b"cmd=blpop" in admin.call("CLIENT", "LIST"))
            wait_until(lambda: b"cmd=blpop" not in admin.call("CLIENT", "LIST"))


class Tls(unittest.TestCase):
    def test_only_the_commands_need_a_certificate(self):
        with tempfile.TemporaryDirectory() as directory:
            authority = Authority(directory)
            certified, bare = authority.client(), authority.client(None)
            with ring_with_http(1, tls=certified, http_tls="yes", **authority.options()) as ring:
                node = ring.nodes[0]
                for path in OPEN_PATHS:
                    self.assertEqual(get(node, path, tls=bare).status, 200)
                self.assertIn("need a certificate", post(node, ["PING"], tls=bare).text)
                self.assertIn("+PONG", post(node, ["PING"], tls=certified).text)
                self.assertFalse(says_yes(node, "/health"), "plain text")
            with ring_with_http(1, tls=certified, **authority.options()) as ring:
                self.assertIn("need a certificate", post(ring.nodes[0], ["PING"]).text)


class Options(unittest.TestCase):
    def test_wrong_options_are_named(self):
        port, taken = free_ports(2)
        with socket.create_server(("127.0.0.1", taken)), tempfile.TemporaryDirectory() as data:
            for flags, reason in ((["--http-port", port], "that is port"),
                                  (["--http-port", taken], "'http-port'.*in use"),
                                  (["--http-tls", "yes"], "no http-port"),
                                  (["--http-port", taken + 1, "--http-tls", "yes"],
                                   "tls-cert-file"),
                                  (["--http-hosts", "a.example:80"], "without scheme, port")):
                words = [BINARY, "--port", port, "--bus-port", free_ports(1)[0], "--dir", data]
                done = subprocess.run([*map(str, words + flags)], capture_output=True, text=True,
                                      timeout=PATIENT_SECONDS)
                self.assertEqual(done.returncode, 1)
                self.assertRegex(done.stderr, reason)


class FromAnotherAddress(unittest.TestCase):
    ADDRESS = "192.0.2.1"

    def test_without_a_password_only_loopback_gets_the_console(self):
        if os.environ.get("OWN_NETWORK") is None:
            inside = ["unshare", "--map-root-user", "--net"]
            if subprocess.run([*inside, "true"], capture_output=True).returncode != 0:
                self.skipTest("no network namespaces here")
            setup = f'ip link set lo up && ip address add {self.ADDRESS} dev lo && exec "$@"'
            done = subprocess.run(
                [*inside, "sh", "-c", setup, "sh", sys.executable, __file__, type(self).__name__],
                env={**os.environ, "OWN_NETWORK": "1"}, capture_output=True, text=True)
            return self.assertEqual(done.returncode, 0, done.stderr)
        with ring_with_http(1, bind=f"127.0.0.1 {self.ADDRESS}", protected_mode="no") as ring:
            node = ring.nodes[0]
            self.assertEqual(get(node, "/metrics", host=self.ADDRESS).status, 200)
            self.assertIn("requirepass", get(node, "/", host=self.ADDRESS).text)
            self.assertEqual(post(node, ["PING"], host=self.ADDRESS).status, 403)
            self.assertEqual(post(node, ["CONFIG", "SET", "requirepass", "p"]).status, 200)
            self.assertIn("+PONG", post(node, ["AUTH", "p"], ["PING"], host=self.ADDRESS).text)


if __name__ == "__main__":
    unittest.main()
