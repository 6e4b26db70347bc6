"""Finds trouble in the console: the slow logs and clients of all nodes, and the advice."""

import base64
import pathlib
import re
import signal
import tempfile
import unittest

from browser import AS_TEXT, DESKTOP, HOSTILE, PHONE, BrowserTest, resize
from certificates import Authority
from cluster import ROOT, encoded, free_ports, wait_until
from web import get, http_port, ring_with_http

NAME = "<img/src=x/onerror=document.title=1>"


def rules_of_monitor():
    page = pathlib.Path(ROOT, "docs/security.md").read_text(encoding="utf-8")
    return re.search(r'user monitor on #\S+ monitor\) (.*?)"', page)[1].split()


class Pages(BrowserTest):
    def setUp(self):
        self.ring = self.enterContext(ring_with_http(
            3, requirepass="right", login=("right",), node_timeout=1500, announce_host="localhost"))
        self.addCleanup(self.browser.get, "about:blank")
        self.clients = [self.enterContext(node.connect()) for node in self.ring.nodes]

    def enter(self, page, size, user, password):
        self.browser.get("about:blank")
        resize(self.browser, *size)
        self.browser.get(f"http://127.0.0.1:{http_port(self.ring.nodes[0])}/#{page}")
        self.await_text("#login", "Password")
        self.log_in(user, password)

    def test_one_page_has_the_slow_logs_and_clients_of_all_nodes(self):
        for number, client in enumerate(self.clients):
            client.pipeline([["CLIENT", "SETNAME", f"{NAME}{number}"],
                             ["CONFIG", "SET", "slowlog-log-slower-than", 0]])
            client.call("SET", number, HOSTILE)
            client.call("CONFIG", "SET", "slowlog-log-slower-than", -1)
        self.clients[0].call("ACL", "SETUSER", "a:ü", "on", ">p:ü", "+@all", "-slowlog")
        for size in (DESKTOP, PHONE):
            self.enter("trouble", size, "default", "right")
            for number, node in enumerate(self.ring.nodes):
                self.await_text("#slow", f"SET {number} {AS_TEXT}")
                self.await_text("#clients", f"{NAME}{number}")
            self.picture(f"trouble-{size[0]}")
            self.assert_fits_and_stays_text(size[0])
            self.fill(self.all("#trouble-filter")[0], NAME + "2")
            self.assertEqual(self.text("#clients td:first-child"), f"localhost:{node.port}")
        self.enter("trouble", PHONE, "a:ü", "p:ü")
        wait_until(lambda: self.text("#trouble-nodes").count("may not run SLOWLOG GET.") == 3)
        self.assertEqual((self.text("#slow"), self.text("#clients").count(NAME)),
                         ("No node has shown its slow commands", 3))
        self.ring.nodes[2].kill()
        self.await_text("#verdict", "down")
        self.click("Refresh")
        self.await_text("#trouble-nodes", "It is down.")
        self.await_text("#clients", NAME + "1")

    def test_a_bound_user_sees_its_database_and_no_foreign_key(self):
        admin = self.clients[1]
        admin.pipeline([["SELECT", 5], ["CONFIG", "SET", "slowlog-log-slower-than", 0]])
        for command in (["SET", "app:1", "mine"], ["MSET", "app:2", 1, "foreign", 1],
                        ["KEYS", "foreign*"], ["CONFIG", "SET", "slowlog-log-slower-than", -1]):
            admin.call(*command)
        admin.call("ACL", "SETUSER", "app", "on", ">p", "~app:*", "+@all")
        for page, table in (("trouble", "#slow"), ("top", "#top-slow")):
            self.enter(page, DESKTOP, "app", "p")
            for row in ("SET app:1 mine", "MSET (hidden from this user)"):
                self.await_text(table, row)
            self.assert_forgotten("foreign")
            self.picture("hidden-" + page)
        admin.call("ACL", "SETUSER", "app", "db=7,5")
        for page, lines in (("trouble", "#trouble-nodes"), ("top", "#top-gaps")):
            self.enter(page, DESKTOP, "app", "p")
            wait_until(lambda: self.text(lines).count("Only the slow log is refused.") == 3,
                       lambda: self.text(lines))
            self.picture("bound-" + page)
        self.assertIn("Refused.", self.text("#top-slow"))
        self.assertNotIn("None.", self.text("#top-nodes"))
        self.await_text("#top-nodes", "localhost:")
        self.enter("keys", DESKTOP, "app", "p")
        self.await_text("#search-note", "2 keys")
        self.assertEqual(self.all("#prompt-text")[0].get_attribute("textContent"), "db5>")
        self.search("*", 0)
        self.await_text("#search-note", "This user may not use this database.")

    def test_the_monitor_of_the_manual_is_told_what_to_do(self):
        self.clients[0].call("ACL", "SETUSER", "monitor", "on", ">p", *rules_of_monitor())
        self.enter("ring", DESKTOP, "monitor", "p")
        self.await_text("#totals", "3 of 3")
        self.await_text("#ring-lacks", "+dyn.usage")
        self.assertEqual(self.text("#ring-error") + self.text("#totals .bad"), "")
        lost = self.ring.nodes[2]
        lost.kill()
        for size in (DESKTOP, PHONE):
            resize(self.browser, *size)
            self.await_text("#advice", f"localhost:{lost.port} is down: start it.")
            self.await_text("#advice", "stop no other node")
            self.await_text("#totals .marked.bad", "2 of 3\n0 of 256")
            self.picture(f"monitor-{size[0]}")
            self.assert_fits_and_stays_text(size[0])
        denied = [entry[1] for entry in self.clients[0].call("ACL", "LOG")]
        self.assertEqual(denied, [3, 1, 1], "each is asked once, and DYN.USAGE for each node")

    def test_an_option_that_differs_is_named_without_its_secret(self):
        self.clients[2].call("CONFIG", "SET", "requirepass", "unseen", "sentinel-name", "<b>`x")
        self.enter("ring", DESKTOP, "default", "right")
        odd = f"localhost:{self.ring.nodes[2].port}"
        self.await_text("#advice", f"; another on {odd}. Make it equal")
        self.await_text("#advice", f"; <b>\\x60x on {odd}.")
        self.await_text("#verdict", "The option requirepass differs")
        self.assert_forgotten("unseen")

    def test_nodes_die_while_a_key_is_edited(self):
        self.clients[0].call("SET", "key", "old")
        self.enter("keys", PHONE, "default", "right")
        self.search("key")
        self.click("Edit")
        self.fill(self.all("dialog textarea")[0], "new")
        self.ring.nodes[0].kill()
        self.click("Save", "dialog")
        self.await_text("dialog", "This node does not answer. Nothing was changed.")
        self.assertEqual(self.clients[1].call("GET", "key"), b"old")
        self.ring.nodes[0].start()
        self.ring.wait_ready()
        for node in self.ring.nodes[1:]:
            node.kill()
        self.click("Save", "dialog")
        self.await_text("dialog", "Too few nodes have answered.")
        self.assertEqual(self.all("dialog textarea")[0].get_attribute("value"), "new")


def ask_for_trouble(node, member_id, password="right", **headers):
    login = b":".join(base64.b64encode(word.encode()) for word in ("default", password))
    return get(node, "/trouble/" + member_id, "POST", encoded("SET", "key", 1),
               {"Content-Type": "application/x-resp", "Login": login, **headers})


class OverTheBus(unittest.TestCase):
    def test_a_servers_certificate_is_enough_and_no_client_logs_in(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        authority.issue("server", "serverAuth")
        ring = ring_with_http(2, requirepass="right", login=("right",), tls_port=free_ports(2),
                              **authority.options())
        near, far = ring.nodes
        words = [*far.command(), "--rename-command", "SLOWLOG", ""]
        far.command = lambda: words
        with ring:
            far_id = far.id()
            with far.connect() as client:
                wait_until(lambda: f"laddr=127.0.0.1:{far.port} " in
                           ask_for_trouble(near, far_id).text)
                client.call("CONFIG", "RESETSTAT")
                self.assertIn("-ERR unknown command 'slowlog'", ask_for_trouble(near, far_id).text)
                self.assertEqual(ask_for_trouble(near, far_id, "wrong").status, 403)
                self.assertIn(b"total_connections_received:0\r", client.call("INFO", "stats"))
                name = "n" * 5_000_000
                client.call("CLIENT", "SETNAME", name)
                wait_until(lambda: name in ask_for_trouble(near, far_id).text, "a large reply")
            self.assertRegex(ask_for_trouble(near, near.id()).text, r"^\+OK\r\n\*")

    def test_a_node_of_another_site_answers_or_meets_a_deadline(self):
        with ring_with_http(1, n=1, r=1, w=1) as ring:
            near, far = ring.nodes[0], ring.add(site="far")
            wait_until(far.serves)
            far_id = far.id()
            wait_until(lambda: "+OK" in ask_for_trouble(near, far_id).text)
            far.process.send_signal(signal.SIGSTOP)
            try:
                self.assertEqual(ask_for_trouble(near, far_id)[:2],
                                 (504, "It has not answered within 5 s.\n"))
            finally:
                far.process.send_signal(signal.SIGCONT)
            wait_until(lambda: ask_for_trouble(near, far_id).status == 200)

    def test_it_needs_the_password_and_passes_on_no_command(self):
        with ring_with_http(2, requirepass="right", login=("right",)) as ring:
            near, far = ring.nodes
            far_id = far.id()
            wait_until(lambda: ask_for_trouble(near, far_id).status == 200)
            self.assertEqual(ask_for_trouble(near, "nobody").status, 404)
            self.assertEqual(ask_for_trouble(near, far_id, Login="?").status, 400)
            self.assertEqual(ask_for_trouble(near, far_id, Origin="http://other").status, 403)
            self.assertEqual(ask_for_trouble(near, far_id, "wrong").status, 403)
            with far.connect() as client:
                self.assertEqual(client.call("ACL", "LOG"), [], "the guess stayed at the near node")
                self.assertEqual(client.call("EXISTS", "key"), 0)
            self.assertTrue(any(ask_for_trouble(near, far_id, str(guess)).status == 429
                                for guess in range(1000)))


if __name__ == "__main__":
    unittest.main()
