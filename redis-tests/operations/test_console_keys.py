"""Finds, reads and changes keys in the console, on a desktop and on a phone."""

import socket
import socketserver
import threading
import unittest

from browser import AS_TEXT, DESKTOP, HOSTILE, PHONE, BrowserTest, resize
from cluster import free_ports, wait_until
from web import http_port, post, ring_with_http

KEY = b"k" + HOSTILE
JSON = b'{"id":12345678901234567890,"tags":["<b>a, b</b>"],"none":{}}'
INDENTED = '{\n  "id": 12345678901234567890,\n  "tags": [\n    "<b>a, b</b>"\n  ],\n  "none": {}\n}'
# A command that makes a key, and those that change its first element.
MADE_AND_CHANGED = (
    (["SET", "old"], ["SET", "theirs"]), (["HSET", "f", "old"], ["HSET", "f", "theirs"]),
    (["RPUSH", "old", "old"], ["LPOP"]), (["SADD", "old"], ["SADD", "z"], ["SREM", "old"]),
    (["ZADD", 1, "m"], ["ZADD", 2, "m"]))


class LosesReplies(socketserver.BaseRequestHandler):
    """Passes requests to the node. It sends a change twice, and loses both replies."""

    def handle(self):
        asked = []
        with socket.create_connection(("127.0.0.1", self.server.node_port)) as node:
            def pass_request():
                try:
                    while data := self.request.recv(1 << 16):
                        asked.append(data)
                        node.sendall(data)
                    node.shutdown(socket.SHUT_WR)
                except OSError:
                    pass
            threading.Thread(target=pass_request, daemon=True).start()
            reply = b"".join(iter(lambda: node.recv(1 << 16), b""))
        if b"RPUSH" in b"".join(asked):
            self.server.changes += 1
            with socket.create_connection(("127.0.0.1", self.server.node_port)) as node:
                node.sendall(b"".join(asked))
                while node.recv(1 << 16):
                    pass
            reply = reply[:reply.index(b"\r\n\r\n") + 4]
        self.request.sendall(reply)


class KeysPage:
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ring = cls.enterClassContext(ring_with_http(3, redis_mode=cls.MODE, strict=2))
        cls.url = f"http://127.0.0.1:{http_port(cls.ring.nodes[0])}/#keys"
        resize(cls.browser, *cls.SIZE)

    def setUp(self):
        self.client = self.enterContext(self.ring.nodes[0].connect())
        self.client.call("FLUSHALL")
        self.addCleanup(self.browser.get, "about:blank")
        self.browser.get(self.url)
        self.db = 0

    def tearDown(self):
        self.assert_fits_and_stays_text(self.SIZE[0])
        super().tearDown()

    def picture(self, name):
        super().picture(f"{type(self).__name__}-{name}")

    def on_key(self, name, *words):
        return self.client.call(name, KEY, *words)

    def reading(self, action):
        """Does something that reads the key anew, and waits until that shows."""
        self.browser.execute_script("document.querySelector('#key > *').classList.add('old')")
        action()
        wait_until(lambda: not self.all("#key > .old"), lambda: self.text("dialog, #key"))

    def show(self, *command):
        self.on_key("DEL")
        self.on_key(*command)
        self.reading(lambda: self.search("k" + AS_TEXT, self.db))

    def inputs(self):
        return self.all("dialog :is(textarea, input)")

    def begin(self, label, *texts):
        self.click(label, "#key")
        for field, text in zip(self.inputs(), texts):
            self.fill(field, text)

    def confirm(self):
        self.click(self.text("#confirm"), "dialog")

    def change(self, label, *texts):
        self.begin(label, *texts)
        self.reading(self.confirm)
        self.assertEqual(self.text("dialog"), "")

    def refused(self, sentence, reloads=True):
        self.reading(self.confirm) if reloads else self.confirm()
        self.await_text("dialog .error", sentence)
        self.click("Cancel", "dialog")


class Keys(KeysPage):
    def test_bytes_can_be_typed_into_a_text(self):
        self.show("SET", "a\\b")
        self.begin("Edit")
        self.click("Type bytes", "dialog")
        self.inputs()[0].send_keys("\\xff")
        self.reading(self.confirm)
        self.assertEqual(self.on_key("GET"), b"a\\b\xff")

    def test_a_merge_brings_no_deleted_key_back(self):
        self.show("DYN.PUT", "", "one", "W", 3)
        self.on_key("DYN.PUT", "", "two", "W", 3)
        self.reading(lambda: self.click("Reload", "#key"))
        self.begin("Merge")
        self.on_key("DEL")
        self.refused("The siblings have changed")
        self.assertEqual(self.on_key("EXISTS"), 0)

    def show_siblings(self, *puts):
        self.on_key("DEL")
        for put in puts:
            self.on_key("DYN.PUT", "", *put, "W", 3)
        self.reading(lambda: self.search("k" + AS_TEXT, self.db))

    def test_settling_siblings_keeps_the_present_expiry(self):
        for label, meanwhile, ttls in (
                ("Merge", ["TTL"], range(89_000, 90_031)), ("Keep", ["TTL"], range(7000, 7231)),
                ("Merge", ["PERSIST"], [-1]), ("Keep", ["PERSIST"], [-1]),
                ("Merge", ["EXPIRE", 900], range(800, 901)),
                ("Keep", ["EXPIRE", 900], range(800, 901))):
            self.show_siblings(["old", "EX", 90_030], ["new", "EX", 7230])
            self.assertRegex(self.text(".sibling"), "(?s)expires in 2 hours.*expires in 1 day")
            self.begin(label)
            self.on_key(*meanwhile)
            self.reading(self.confirm)
            self.assertEqual(self.on_key("DYN.GET")[1],
                             [b"new" if label == "Keep" else b"new\nold"])
            self.assertIn(self.on_key("TTL"), ttls, (label, meanwhile))

    def test_a_large_conflict_is_settled_by_keeping_one(self):
        self.show_siblings([b"a" * 1_100_000], [b"\xff" * 2_000_000, "EX", 5000])
        self.assertRegex(self.text(".sibling .hint"), "(?s)2 MB, expires in.*1.1 MB, never expires")
        self.assertNotIn("Merge", self.text("#value"))
        self.picture("large-conflict")
        self.change("Keep only this")
        self.assertTrue(self.on_key("DYN.GET")[1] == [b"\xff" * 2_000_000])

    def test_conflicts_are_marked_and_listed_until_they_are_merged(self):
        self.client.pipeline([["DYN.PUT", key, "", value, "W", 3] for key, values in (
            ("cart:1", "ab"), ("cart:2", "aa"), ("cart:3", "a"), (KEY, "ab")) for value in values])
        self.search("*")
        self.await_text("#found .folder", "cart:\n1 conflict\n3")
        self.click("cart:", "#found")
        self.await_text("#found ul", "1\nconflict\nstring\n2\nstring\n3\nstring")
        self.picture("conflicts")
        self.click("1", "#found ul")
        self.await_text("#key", "2 siblings")
        self.change("Merge")
        self.await_text("#found .folder", "cart:\n3")
        self.assertEqual(self.text("#found .conflict"), "conflict")
        self.browser.execute_script("document.getElementById('only-conflicts').click()")
        wait_until(lambda: self.text("#search-note") == "1 key in conflict",
                   lambda: self.text("#search-note"))
        self.click("k<img", "#found")
        self.await_text("#key", "2 siblings")
        self.change("Keep only this")
        self.await_text("#search-note", "0 keys in conflict")

    def test_keys_fold_into_a_tree_with_type_and_expiry(self):
        self.client.pipeline([
            *(["SET", f"user:{number}", "x"] for number in range(150)),
            ["HSET", HOSTILE + b":a", "f", "v"], ["SADD", HOSTILE + b":b", "m"],
            ["EXPIRE", HOSTILE + b":b", 90_030], ["SET", "only:one:key", "x"], ["SET", "", "x"]])
        self.search("*")
        wait_until(lambda: self.text("#search-note") == "154 keys")
        self.assertEqual(self.text("#found .folder"), f"{AS_TEXT}:\n2\nuser:\n150")
        self.await_text("#found .key", "only:one:key\nstring")
        self.click("<img", "#found")
        self.await_text("#found ul", "a\nhash\nb\n1d 1h\nset")
        self.click("user:", "#found")
        self.picture("tree")
        self.assertEqual(len(self.all("#found .key")), 104)
        self.click("Show more", "#found")
        self.click("149", "#found")
        self.await_text("#key h2", "user:149")
        self.change("Delete")
        self.await_text("#found .folder", "user:\n149")

    def test_an_exact_name_needs_no_scan_and_a_user_keeps_to_its_rights(self):
        self.client.call("ACL", "SETUSER", "reader", "on", ">p", "~k*", "+@read", "+eval", "-scan")
        self.log_in("reader", "p")
        self.await_text("#search-note", "This user may not run SCAN.")
        for command, sentence in ((["SET", "mine"], "This user may not run SET."),
                                  (["HSET", "f", "mine"], "This user may not make this change.")):
            self.show(*command)
            self.assertIn("mine", self.text("#value"))
            before = self.on_key("DUMP")
            self.begin("Edit", "new")
            self.refused(sentence + " Nothing was changed.", reloads=False)
            self.assertEqual(self.on_key("DUMP"), before)

    def test_json_is_indented_and_keeps_its_numbers(self):
        self.show("SET", JSON, "EX", 90_030)
        self.assertEqual(self.text("#value pre"), INDENTED)
        self.assertIn("expires in 1 day 1 hour", self.text("#facts"))
        self.assertRegex(self.text("#replicas"), "(?s)first replica.*second replica.*third replica")
        self.assertLess(self.all("#replicas")[0].location["y"], self.all("#value")[0].location["y"])
        self.picture("json")
        self.begin("Edit", INDENTED[:-1])
        self.picture("dialog")
        self.refused("no longer JSON", reloads=False)
        self.change("Edit", INDENTED.replace("a, b", "c"))
        self.assertEqual(self.on_key("GET"), JSON.replace(b"a, b", b"c"))
        self.assertGreater(self.on_key("TTL"), 80_000)

    def test_bytes_survive_an_edit(self):
        for value in (bytes(range(256)) + b"\\x41", b"\xef\xbb\xbfa\r\nb", b"\n a\\x41\t\n", b""):
            self.show("SET", value)
            self.begin("Edit")
            typed = self.inputs()[0].get_attribute("value")
            self.fill(self.inputs()[0], typed + "é")
            self.reading(self.confirm)
            self.assertEqual(self.on_key("GET"), value + "é".encode())
        self.show("SET", b"\xff")
        self.begin("Edit", "\\xf")
        self.refused("A backslash must begin a byte", reloads=False)

    def test_each_type_is_changed_in_spread_together_and_strict_databases(self):
        for self.db, (command, typed, added, read, after) in zip((0, 1, 2, self.LAST_DB), (
                (["HSET", HOSTILE, HOSTILE], "\\x00", ["f", "v"], ["HGETALL"],
                 [HOSTILE, b"\0", b"f", b"v"]),
                (["RPUSH", HOSTILE], "\\x00", ["v"], ["LRANGE", 0, -1], [b"\0", b"v"]),
                (["SADD", HOSTILE], "\\x00", ["v"], ["SORT_RO", "ALPHA"], [b"\0", b"v"]),
                (["ZADD", 0.1, HOSTILE], "-inf", ["v", "2"], ["ZRANGE", 0, -1, "WITHSCORES"],
                 [HOSTILE, b"-inf", b"v", b"2"]))):
            self.client.call("SELECT", self.db)
            self.show(*command)
            self.change("Set expiry", "2 hours")
            self.change("Edit", typed)
            self.change("Add", *added)
            self.assertEqual(self.on_key(*read), after)
            self.assertIn(self.on_key("TTL"), range(6000, 7201))
            half = len(after) // 2
            first_is_new = self.text("#value td:first-child").startswith("v")
            self.change("Remove")
            self.assertEqual(self.on_key(*read), after[:half] if first_is_new else after[half:])
            self.change("Delete")
            self.assertEqual(self.on_key("EXISTS"), 0)

    def test_an_edit_fails_if_the_value_has_changed(self):
        for made, *changes in MADE_AND_CHANGED:
            for label in ("Edit", "Delete"):
                self.show(*made)
                self.begin(label, "7")
                for changed in changes:
                    self.on_key(*changed)
                before = self.on_key("DUMP")
                self.refused("The key has changed since it was shown. Nothing was changed.")
                self.assertEqual(self.on_key("DUMP"), before)

    def test_a_key_expires_or_changes_its_type_and_the_typed_text_stays(self):
        self.show("HSET", "f", "old")
        self.begin("Edit", "typed")
        self.on_key("PEXPIRE", 1)
        wait_until(lambda: self.on_key("EXISTS") == 0)
        self.refused("The key has expired, or was deleted.")
        self.assertEqual(self.on_key("EXISTS"), 0)
        self.show("SET", "old")
        self.begin("Edit", "typed")
        self.on_key("DEL")
        self.on_key("RPUSH", "old")
        self.refused("The key is now a list.")
        self.assertEqual(self.on_key("LRANGE", 0, -1), [b"old"])
        self.show("SET", "again")
        self.begin("Edit")
        self.click("Restore what I typed", "dialog")
        self.reading(self.confirm)
        self.assertEqual(self.on_key("GET"), b"typed")

    def test_expiries_of_keys_and_fields(self):
        self.show("HSET", HOSTILE, "old", "other", "x")
        self.on_key("HEXPIRE", 90_030, "FIELDS", 1, HOSTILE)
        end = self.on_key("HPEXPIRETIME", "FIELDS", 1, HOSTILE)
        self.reading(lambda: self.click("Reload"))
        self.assertRegex(self.text("#value"), "(?s)1 day 1 hour.*never")
        self.picture("hash")
        self.change("Edit", "new")
        self.assertEqual(self.on_key("HPEXPIRETIME", "FIELDS", 1, HOSTILE), end)
        self.begin("Add", "other", "y")
        self.refused("This field exists already.", reloads=False)
        for wrong in ("0", "5 ms"):
            self.begin("Set expiry", wrong)
            self.refused("Write a time", reloads=False)
        self.change("Set expiry", "1d 12h")
        self.assertIn(self.on_key("TTL"), range(129_000, 129_601))
        self.change("Set expiry", " ")
        self.assertEqual(self.on_key("TTL"), -1)
        self.begin("Delete")
        self.click("Cancel", "dialog")
        self.assertEqual(self.on_key("HGETALL"), [HOSTILE, b"new", b"other", b"x"])

    def test_a_stream_shows_its_groups(self):
        self.show("XADD", "1-1", HOSTILE, JSON)
        self.on_key("XADD", "2-1", "f", "v")
        self.on_key("XADD", "3-1", "f", "v")
        self.client.call("XGROUP", "CREATE", KEY, HOSTILE, 0)
        self.client.call("XREADGROUP", "GROUP", HOSTILE, "c", "COUNT", 1, "STREAMS", KEY, ">")
        self.reading(lambda: self.click("Reload"))
        self.assertEqual(self.text("#groups td").split("\n"), [AS_TEXT, "1", "1", "2", "1-1"])
        self.picture("stream")
        self.change("Remove")
        self.assertEqual([entry[0] for entry in self.on_key("XRANGE", "-", "+")], [b"2-1", b"3-1"])
        self.change("Delete")
        self.assertEqual(self.on_key("EXISTS"), 0)

    def test_a_large_hash_opens_by_pages(self):
        self.show("HSET", *(word for number in range(700) for word in (f"f{number}", "v")))
        pages = []
        while True:
            pages.append(self.browser.execute_script("""return [...document.querySelectorAll(
                "#value td:first-child")].map((cell) => cell.textContent)"""))
            if not self.all("#value .bar button")[1].is_enabled():
                break
            self.reading(lambda: self.click("Next"))
        self.assertEqual(len(set(sum(pages, []))), 700)
        self.assertLess(max(map(len, pages)), 200)
        self.reading(lambda: self.click("Previous"))
        self.change("Edit", "new")
        self.assertEqual(self.on_key("HGET", pages[-2][0]), b"new")
        self.assertIn(f"Page {len(pages) - 1}", self.text("#value .bar"))
        self.change("Delete")
        self.assertEqual(self.on_key("EXISTS"), 0)


class Desktop(Keys, BrowserTest):
    SIZE, MODE, LAST_DB = DESKTOP, "cluster", 0

    def test_a_large_database_is_searched_in_parts(self):
        for first in range(0, 14_000, 500):
            self.client.call("MSET", *(word for number in range(first, first + 500)
                                       for word in (f"many:{{{first}}}{number}", 1)))
        self.search("*")
        self.click("Search the rest")
        wait_until(lambda: self.text("#search-note") == "14,000 keys",
                   lambda: self.text("#search-note"))
        self.await_text("#found .folder", "many:\n14,000")

    def test_a_change_just_before_the_write_is_not_undone(self):
        for label in ("Keep only this", "Delete"):
            self.show_siblings(["old", "EX", 5000], ["new", "EX", 5000])
            self.browser.execute_script("""
                const send = fetch;
                window.goOn = null;
                window.fetch = async (path, request) => {
                  if (/DYN.(PUT|DEL)/.test(new TextDecoder().decode(request.body))) {
                    window.fetch = send;
                    await new Promise((resolve) => (goOn = resolve));
                  }
                  return send(path, request);
                };""")
            self.begin(label)
            self.confirm()
            wait_until(lambda: self.browser.execute_script("return goOn !== null"))
            self.on_key("PERSIST")
            self.reading(lambda: self.browser.execute_script("goOn()"))
            self.await_text("dialog .error", "The key has changed since it was shown.")
            self.click("Cancel", "dialog")
            self.assertEqual(self.on_key("DYN.GET")[1], [b"new", b"old"])
            self.assertEqual(self.on_key("TTL"), -1)

    def test_a_user_finds_its_keys_on_all_nodes_and_no_others(self):
        self.client.pipeline([["SET", f"{name}:{number}", 1]
                              for name in ("app", "other") for number in range(20)])
        self.client.call("ACL", "SETUSER", "app", "reset", "on", ">p", "~app:*", "+@read")
        self.log_in("app", "p")
        wait_until(lambda: self.text("#search-note") == "20 keys", lambda: self.text("#page-keys"))
        for db in (0, 2):
            self.client.pipeline([["SELECT", db], ["SET", "app:1", 1], ["SET", "other:1", 1]])
            self.client.call("ACL", "SETUSER", "app", "+select", "%W~other:*")
            lists = [["SCAN", 0, "COUNT", 1000], ["KEYS", "*"], *[["RANDOMKEY"]] * 20]
            text = post(self.ring.nodes[0], ["AUTH", "app", "p"], ["SELECT", db], *lists).text
            self.assertNotIn("other", text)
            self.assertGreaterEqual(text.count("app:"), len(lists))
        self.client.call("ACL", "SETUSER", "app", "+cluster|getkeysinslot")
        self.client.call("SELECT", 0)
        for key, count in ("other:1", 0), ("app:1", 1):
            listing = ["CLUSTER", "GETKEYSINSLOT", self.client.call("CLUSTER", "KEYSLOT", key), 9]
            text = post(self.ring.nodes[0], ["AUTH", "app", "p"], listing).text
            self.assertEqual(text.count(key), count)

    def test_a_change_whose_reply_is_lost_is_sent_and_made_once(self):
        proxy = socketserver.ThreadingTCPServer(("127.0.0.1", free_ports(1)[0]), LosesReplies)
        proxy.node_port, proxy.changes = http_port(self.ring.nodes[0]), 0
        proxy.daemon_threads = True
        self.enterContext(proxy)
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.addCleanup(proxy.shutdown)
        self.browser.get(f"http://127.0.0.1:{proxy.server_address[1]}/#keys")
        self.show("RPUSH", "first")
        self.begin("Add", "second")
        self.reading(self.confirm)
        self.await_text("dialog .error", "The change was made whole or not at all")
        self.assertFalse(self.all("#confirm")[0].is_enabled())
        self.assertEqual((proxy.changes, self.on_key("LRANGE", 0, -1)), (1, [b"first", b"second"]))


class Phone(Keys, BrowserTest):
    SIZE, MODE, LAST_DB = PHONE, "standalone", 1


if __name__ == "__main__":
    unittest.main()
