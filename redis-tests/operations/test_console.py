"""Uses the console in Chromium: the ring, siblings, the command line, and who may use it."""

import http.server
import tempfile
import threading
import time
import unittest

from selenium.webdriver.common.keys import Keys

from browser import AS_TEXT, DESKTOP, HOSTILE, BrowserTest, resize
from certificates import Authority
from cluster import free_ports, wait_until
from web import http_port, ring_with_http


class Console(BrowserTest):
    def start(self, page="", count=3, **options):
        self.ring = ring_with_http(count, **options).start()
        self.addCleanup(self.ring.stop)
        self.addCleanup(self.browser.get, "about:blank")
        self.client = self.ring.nodes[0].connect()
        self.addCleanup(self.client.close)
        self.url = f"http://127.0.0.1:{http_port(self.ring.nodes[0])}/"
        resize(self.browser, *DESKTOP)
        self.browser.get(self.url + page)

    def open_key(self, pattern):
        self.search(pattern)
        wait_until(lambda: self.text("#search-note") == "1 key")
        self.click("", "#found")

    def run_line(self, line, reply):
        self.browser.execute_script("document.getElementById('transcript').replaceChildren()")
        self.all("#line")[0].send_keys(line, Keys.ENTER)
        self.await_text("#transcript > :not(.asked)", reply)

    def test_strict_databases_show_who_is_behind_and_a_lost_majority(self):
        self.start(strict="1-15", node_timeout=1500)
        self.await_text("#verdict", "All is well")
        self.await_text("#strict td:nth-child(3)", "127.0.0.1:")
        self.ring.nodes[2].kill()
        self.await_text("#strict td:last-child", f"127.0.0.1:{self.ring.nodes[2].port}")
        self.await_text("#advice", "Stop no other node")
        self.picture("strict")
        self.ring.nodes[1].kill()
        self.await_text("#strict", "no-majority")
        self.await_text("#advice", "not serve: no majority. Start the replicas")

    def test_sites_show_their_state_and_the_wheel_has_the_own_one(self):
        self.start(count=2, site=["a", "b"], n=1, r=1, w=1, node_timeout=1500)
        self.client.call("SET", "key", "value")
        self.await_text("#verdict", "All is well")
        self.await_text("#sites", "a (here) normal")
        self.await_text("#sites", "b normal")
        self.await_text("#wheel-caption", "in site a")
        wait_until(lambda: self.text("#nodes").count("100 %") == 2, lambda: self.text("#nodes"))
        self.assertEqual(len(self.all("#wheel .hub")), 1)
        self.ring.nodes[1].kill()
        self.await_text("#verdict", "Site b: silent")
        self.await_text("#advice", "mend the link")
        self.picture("sites")
        wait_until(lambda: self.client.ask("DYN.SITES", "REMOVE", "b", "FORCE") == "OK")
        self.await_text("#verdict", "All is well")
        self.assertNotIn("site", self.text("#page-ring th, #wheel-caption").lower())

    def test_a_node_dies_and_another_joins(self):
        self.start(node_timeout=1500)
        self.client.pipeline([["SET", number, "x" * 4000] for number in range(500)])
        self.await_text("#verdict", "All is well")
        lines = """return [...document.querySelectorAll("canvas")].map((canvas) =>
            Chart.getChart(canvas).data.datasets.filter((line) => line.data.length).length)"""
        wait_until(lambda: self.browser.execute_script(lines) == [3] * 4, "a line for each node")
        lost = self.ring.nodes[2]
        lost.kill()
        self.await_text("#verdict", f"127.0.0.1:{lost.port}: down")
        self.await_text("#wheel .hub.down", str(lost.port))
        self.await_text("#totals", "0 of 256")
        self.assertEqual(self.browser.execute_script(lines), [3] * 4, "its past stays")
        self.await_text("#advice", f"cartwheelctl remove 127.0.0.1:{lost.port}")
        self.picture("killed")
        lost.start()
        self.await_text("#verdict", "All is well")
        new = self.ring.add(transfer_rate="20kb", http_port=0)
        self.await_text("#verdict", "Moving data")
        self.await_text("#nodes", f"127.0.0.1:{new.port} joining")
        wait_until(lambda: len(self.all("#wheel .link.flows")) == 3, "data flows to the new node")
        self.await_text("#changes", f"127.0.0.1:{new.port} began to join the ring.")
        self.picture("joining")
        with new.connect() as client:
            client.call("CONFIG", "SET", "transfer-rate", "64mb")
        self.await_text("#totals", "4 of 4")
        self.await_text("#verdict", "All is well")
        self.await_text("#changes", "The new replicas finished fetching their data.")
        loaded = self.browser.execute_script("return performance.getEntriesByType('resource')")
        self.assertEqual([one["name"] for one in loaded if not one["name"].startswith(self.url)],
                         [])
        self.ring.nodes[0].kill()
        self.await_text("#verdict", "does not answer")
        self.assertEqual(set(self.text("#consoles a").split()),
                         {f"http://127.0.0.1:{http_port(node)}/" for node in self.ring.nodes[1:3]})
        self.picture("gone")
        self.ring.nodes[0].start()
        wait_until(lambda: self.text("#elsewhere") == "")

    def test_an_expired_certificate_of_another_node_shows(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        authority.issue_until("old", time.time() - 60, None, is_authority=True)
        self.start(tls_port=free_ports(3), **authority.options())
        self.await_text("#verdict", "All is well")
        with self.ring.nodes[2].connect() as client:
            client.call("CONFIG", "SET", "tls-ca-cert-file", authority.path("old.crt"))
        self.await_text("#verdict", f"127.0.0.1:{self.ring.nodes[2].port}: certificate expired")
        self.client.call("SET", "key", "value")
        wait_until(lambda: self.text("#nodes").count("100 %") == 3, lambda: self.text("#nodes"))

    def test_siblings_merge_by_keyboard_alone(self):
        self.start(requirepass="right", login=("right",))
        for value in ("1 book", "1 lamp"):
            self.client.call("DYN.PUT", "cart", "", value, "EX", 5000, "W", 3)
        self.await_text("#login", "Password")
        self.press(Keys.TAB, "wrong", Keys.ENTER)
        self.await_text("#login-error", "WRONGPASS")
        self.press("right", Keys.ENTER)
        self.await_text("#verdict", "All is well")
        self.tab_to("Keys")
        self.press(Keys.ENTER)
        self.await_text("#found", "cart")
        self.tab_to("cart")
        self.press(Keys.ENTER)
        self.await_text("#key", "2 siblings")
        boxes = self.all(".sibling")
        self.assertEqual(boxes[0].location["y"], boxes[1].location["y"], "side by side")
        self.assertLess(boxes[0].location["y"], self.all("#replicas")[0].location["y"])
        self.assertEqual(self.text(".replica .data").split("\n").count("1 lamp"), 3)
        self.picture("siblings")
        # The page has not seen this one, so the merge must keep it.
        self.client.call("DYN.PUT", "cart", "", "1 late", "EX", 5000)
        self.tab_to("Merge")
        self.press(Keys.ENTER)
        self.tab_to("confirm")
        self.press(Keys.ENTER)
        self.await_text(".sibling", "1 late")
        self.assertEqual(self.client.call("DYN.GET", "cart")[1], [b"1 lamp\n1 book", b"1 late"])
        self.tab_to("Keep only this")
        self.press(Keys.ENTER)
        self.tab_to("confirm")
        self.press(Keys.ENTER)
        self.await_text("#value h3", "13 B")
        self.assertEqual(self.client.call("DYN.GET", "cart")[1], [b"1 lamp\n1 book"])
        self.assertIn(self.client.call("TTL", "cart"), range(4000, 5001))
        self.tab_to("Command line")
        self.press(Keys.ENTER)
        wait_until(lambda: self.browser.switch_to.active_element.get_attribute("id") == "line")
        self.press("strlen cart", Keys.ENTER)
        self.await_text("#transcript", "(integer) 13")

    def test_conflicts_are_counted_and_siblings_show_beside_any_resolver(self):
        self.start()
        self.await_text("#totals", "Copies in conflict\n0")
        for key in ("good", "bad"):
            for value in ("book", "lamp"):
                self.client.call("DYN.PUT", key, "", value, "W", 3)
        self.await_text("#totals", "Copies in conflict\n6")
        self.await_text("#verdict", "All is well")
        self.client.call("FUNCTION", "LOAD", """#!lua name=carts
            redis.register_function('join', function(_, all) return table.concat(all, '+') end)
            redis.register_function('first', function(_, all) return all[1] end)
            redis.register_function('broken', function() error('no') end)""")
        self.client.call("DYN.RESOLVER", "SET", "good", "join")
        self.client.call("DYN.RESOLVER", "SET", "bad", "broken")
        self.browser.get(self.url + "#keys")
        for key, shows in (("good", "lamp+book"), ("bad", "broken")):
            self.search(key)
            self.await_text("#resolved", shows)
            self.assertEqual(self.text(".sibling pre"), "lamp\nbook")
            self.assertNotIn("GET shows the first", self.text("#value"))
            self.picture("resolver-" + key)
        self.browser.get(self.url + "#ring")
        self.await_text("#advice", "A resolver failed on 127.0.0.1:")
        self.browser.get(self.url + "#keys")
        self.click("Delete")
        self.client.call("SET", "bad", "theirs")
        self.click("Delete", "dialog")
        self.await_text("dialog .error", "The siblings have changed")
        self.assertEqual(self.client.call("GET", "bad"), b"theirs")
        self.click("Cancel", "dialog")
        self.client.call("DYN.PUT", "bad", "", "unseen", "W", 3)
        self.click("Reload")
        self.await_text(".sibling pre", "unseen")
        self.click("Delete")
        self.click("Delete", "dialog")
        wait_until(lambda: self.client.call("DYN.GET", "bad")[1] == [])
        large = b"x" * 600_000
        self.client.call("DYN.RESOLVER", "SET", "good:first", "first")
        self.client.pipeline([["DYN.PUT", key, "", value, "W", 3] for key, value in (
            ("good:first", "a"), ("good:first", "b"), ("good:large", large), ("good:large", "b"),
            ("good:large", large + b"c"))])
        for key in ("good", "good:first", "good:large"):
            resolved = self.client.call("GET", key)
            self.search(key)
            wait_until(lambda: self.text("#key h2") == key and not self.text("dialog"))
            self.click("Merge")
            self.picture("merge-" + key.replace(":", "-"))
            self.click("Save", "dialog")
            self.await_text("#value h3", " B" if len(resolved) < 1000 else "The beginning")
            self.assertEqual(self.client.call("DYN.GET", key)[1], [resolved])

    def test_values_of_each_type_stay_text(self):
        self.start("#keys", redis_mode="cluster")
        self.client.pipeline([
            ["SET", b"string" + HOSTILE, HOSTILE], ["HSET", "hash", HOSTILE, HOSTILE],
            ["SADD", "set", HOSTILE], ["RPUSH", "list", *range(150), HOSTILE],
            ["ZADD", "zset", 1.5, HOSTILE], ["XADD", "stream", "1-1", HOSTILE, HOSTILE],
            ["DYN.PUT", "bytes", "", b"\xff\\x41"], ["DYN.PUT", "bytes", "", b"\x00"],
            ["CLIENT", "SETNAME", "<script>alert(1)</script>"]])
        for pattern, kind in (("string*\\xff*", "string"), ("hash", "hash"), ("set", "set"),
                              ("zset", "zset"), ("stream", "stream"), ("list", "list")):
            self.open_key(pattern)
            self.await_text("#key", kind + " in database 0")
            if kind == "list":
                self.assertEqual(len(self.all("#value td .data")), 200)
                self.click("Next")
            self.await_text("#value", AS_TEXT)
            self.picture(kind)
        self.open_key("bytes")
        self.await_text("#key", "2 siblings")
        self.click("Merge")
        self.click("Save", "dialog")
        wait_until(lambda: self.client.call("DYN.GET", "bytes")[1] == [b"\x00\n\xff\\x41"])
        self.browser.get(self.url + "#command")
        self.run_line("CLIENT LIST", "name=<script>alert(1)</script>")
        self.run_line("HGETALL hash", '1# "<img src=x onerror=\\"')
        self.assertEqual((self.all("main img, main script"), self.browser.title), ([], "Cartwheel"))

    def test_the_command_line(self):
        self.start("#command", count=1)
        for line, reply in (
                ("SELECT 99", "out of range"), ("SELECT 2", "OK"),
                ('SET "a b\\xff" \'it\\\'s\'', "OK"),
                ("MULTI", "OK"), ("INCRBY n 9007199254740993", "QUEUED"), ("KEYS a*", "QUEUED"),
                ("EXEC", '1) (integer) 9007199254740993\n2) 1) "a b\\xff"'), ("GET none", "(nil)"),
                ('GET "open', "not closed"), ("WATCH n", "lasting connection"), ("NOPE", "unknown"),
                ("SUBSCRIBE news", "subscribe")):
            self.run_line(line, reply)
        self.client.call("PUBLISH", "news", "hello")
        self.await_text("#transcript", '"hello"')
        self.press(Keys.ESCAPE)
        wait_until(lambda: self.client.call("PUBLISH", "news", "gone") == 0, "it has stopped")
        self.press(Keys.ARROW_UP, Keys.ARROW_UP)
        self.assertEqual(self.all("#line")[0].get_attribute("value"), "NOPE")
        self.client.call("SELECT", 2)
        self.assertEqual(self.client.call("GET", b"a b\xff"), b"it's")

    def test_a_user_without_rights(self):
        self.start(count=1, requirepass="right", login=("right",))
        self.client.call("MSET", "app:1", "mine", "other", "not for app")
        self.client.call("ACL", "SETUSER", "app", "on", ">p", "~app:*", "+@read")
        self.await_text("#login", "Password")
        self.press("app", Keys.TAB, "p", Keys.ENTER)
        self.await_text("#ring-error", "This user may not run DYN.HEALTH.")
        self.assertEqual(self.text("#nodes"), "")
        self.picture("no-rights")
        self.browser.get(self.url + "#keys")
        self.await_text("#search-note", "1 key")
        self.assertEqual(self.text("#found .data"), "app:1")
        self.search("other")
        self.await_text("#key", "This user may not do that with this key.")
        self.assertEqual(self.text("#found"), "")
        self.open_key("app:*")
        self.await_text("#value", "mine")
        self.browser.get(self.url + "#command")
        self.run_line("FLUSHALL", "NOPERM")
        self.run_line("SELECT 1", "NOPERM")
        self.assert_forgotten("not for app")

    def test_a_forced_logout_leaves_nothing_for_the_next_user(self):
        self.start("#ring", count=1, requirepass="right", login=("right",))
        self.client.call("SET", "secret:1", "hidden value")
        self.client.call("ACL", "SETUSER", "ada", "on", ">p", "~*", "+@all")
        self.await_text("#login", "Password")
        self.log_in("ada", "p")
        self.await_text("#nodes", "127.0.0.1:")
        for page, field in (("trouble", "#trouble-filter"), ("command", "#line")):
            self.browser.get(f"{self.url}#{page}")
            wait_until(self.all(field)[0].is_displayed)
            self.fill(self.all(field)[0], "secret typed")
        self.browser.get(self.url + "#keys")
        self.await_text("#found", "secret:1")
        self.open_key("secret*")
        self.click("Edit")
        self.client.call("ACL", "DELUSER", "ada")
        self.await_text("#login-error", "WRONGPASS")
        self.assert_forgotten("secret", "hidden value", "1 key", "127.0.0.1:", "ada,")
        self.log_in("default", "right")
        self.await_text("#found", "secret:1")

    def test_a_narrow_window(self):
        self.start()
        for value in ("x" * 500, "y"):
            self.client.call("DYN.PUT", "k" * 300, "", value)
        resize(self.browser, 360, 1500)
        for page, shows in (("ring", "Disk"), ("keys", "2 siblings"), ("command", "xxx")):
            self.browser.get(f"{self.url}#{page}")
            if page == "keys":
                self.open_key("k*")
            if page == "command":
                self.run_line("DYN.GET " + "k" * 300, "xxx")
            self.await_text("#charts, #key, #transcript", shows)
            wait_until(lambda: self.browser.execute_script(
                "return document.documentElement.scrollWidth <= innerWidth"), page + " fits")
            self.picture("narrow-" + page)

    def test_a_page_of_another_origin_runs_nothing(self):
        self.start(count=1)

        class Blank(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200)
                self.send_header("Content-Type", "text/html")
                self.end_headers()
                self.wfile.write(b"<title>another page</title>")

            def log_message(self, *unused):
                pass
        with http.server.ThreadingHTTPServer(("127.0.0.1", free_ports(1)[0]), Blank) as other:
            threading.Thread(target=other.serve_forever, daemon=True).start()
            self.browser.get(f"http://127.0.0.1:{other.server_port}/")
            other.shutdown()
        read = self.browser.execute_async_script("""
            const [url, done] = arguments;
            const send = (mode, type) => fetch(url + "commands", {
              method: "POST", mode, headers: {"Content-Type": type},
              body: "SET k 1\\r\\nQUIT\\r\\n"});
            Promise.allSettled([send("cors", "application/x-resp"), send("cors", "text/plain"),
                                send("no-cors", "text/plain"), fetch(url + "metrics")])
              .then((all) => done(all.filter((one) => one.value?.status).length));""", self.url)
        self.assertEqual((read, self.client.call("DBSIZE")), (0, 0))


if __name__ == "__main__":
    unittest.main()
