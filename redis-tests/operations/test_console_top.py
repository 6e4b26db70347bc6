"""The console's page Top, and its warnings of a crowded replica and of a leave below N."""

import os
import re
import unittest

from selenium.webdriver.common.keys import Keys

from browser import DESKTOP, PHONE, BrowserTest, resize
from cluster import wait_until
from resp_connection import pairs
from web import http_port, ring_with_http
from zipf_load import BUSIEST, zipf_load

HOTTEST = ["hot:1", r"<img src=x>\x1b[2J\xff\x0a", "hot:3", "hot:4", "hot:5"]


class Top(BrowserTest):
    def start(self, **options):
        self.ring = self.enterContext(ring_with_http(
            3, engine="memory", requirepass="right", login=("right",), **options))
        self.addCleanup(self.browser.get, "about:blank")
        self.client = self.enterContext(self.ring.nodes[0].connect())

    def enter(self, page, user="default", password="right"):
        self.browser.get("about:blank")
        resize(self.browser, *DESKTOP)
        self.browser.get(f"http://127.0.0.1:{http_port(self.ring.nodes[0])}/#{page}")
        self.await_text("#login", "Password")
        self.log_in(user, password)

    def await_keys(self, wanted, most=None):
        def keys():
            return self.text("#top-keys td:first-child").split("\n")[:most]
        wait_until(lambda: keys() == wanted, lambda: f"{wanted}, not {keys()}")

    def test_it_names_the_load_and_shows_a_user_only_its_keys(self):
        self.start(node_timeout=1500)
        self.client.call("ACL", "SETUSER", "some", "on", ">p", "~hot:*", "+@all", "-client")
        with zipf_load(self.ring.nodes[1:]):
            self.enter("top")
            self.await_keys(HOTTEST, 5)
            self.await_text("#top-clients tr:nth-child(2)", BUSIEST)
            self.await_text("#top-commands tr:nth-child(2)", "GET")
            self.await_text("#top-nodes tr:nth-child(2)", f":{self.ring.nodes[2].port}")
            self.await_text("#top-totals", "Hit rate\n100.0 %")
            for size in (DESKTOP, PHONE):
                resize(self.browser, *size)
                self.assert_fits_and_stays_text(size[0])
                self.picture(f"top-{size[0]}")
            self.enter("top", "some", "p")
            self.await_keys([key for key in HOTTEST if key.startswith("hot:")])
            self.await_text("#top-gaps", "This user may not run CLIENT")
        self.ring.nodes[2].kill()
        self.await_text("#top-gaps", "It is down.")
        self.browser.get("about:blank")
        wait_until(lambda: pairs(self.client.call("HOTKEYS", "GET")[0])["tracking-active"] == 0)

    def test_a_cache_shows_its_evictions_and_its_crowded_replica(self):
        self.start(maxmemory="24mb", maxmemory_policy="allkeys-lru", n=1, r=1, w=1)
        for node in self.ring.nodes:
            with node.connect() as client:
                client.call("CONFIG", "RESETSTAT")
        self.client.call("SELECT", 1)
        for number in range(3000):
            self.client.call("SET", number, "x" * 10_000)
        self.client.pipeline([["SET", "there", 1], ["GET", "there"], *[["GET", "missing"]] * 3])
        self.enter("top")
        self.await_text("#top-totals", "Hit rate since the start\n25.0 %")
        wait_until(lambda: re.search("the start\n[1-9].* copies", self.text("#top-totals")))
        if os.environ.get("CARTWHEEL_SANITIZE"):
            self.skipTest("a sanitizer's memory leaves no node idle")
        self.enter("ring")
        self.await_text("#advice", "cartwheelctl layout 1 sharded")
        self.await_text("#verdict", "The unsharded database 1 fills its replicas")
        self.picture("crowding")

    def test_a_leave_below_n_must_be_sent_twice(self):
        self.start()
        self.enter("command")
        line = self.all("#line")[0]
        line.send_keys("dyn.leave", Keys.ENTER)
        self.await_text("#transcript", "each key would have 2 copies instead of 3")
        self.assertEqual({pairs(node)["status"] for node in self.client.call("DYN.NODES")},
                         {b"normal"})
        line.send_keys("dyn.leave", Keys.ENTER)
        self.assertEqual(self.ring.nodes[0].wait_end(), 0)


if __name__ == "__main__":
    unittest.main()
