"""Uses the console behind nginx. The browser resolves all names in .test to loopback."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from selenium.webdriver.common.keys import Keys

from browser import BrowserTest
from certificates import Authority
from cluster import ROOT, free_ports, wait_until
from web import http_port, post, ring_with_http


def location_of_manual():
    page = pathlib.Path(ROOT, "docs/reference/console.md").read_text(encoding="utf-8")
    return re.search(r"location /cartwheel/ \{.*?\}", page, re.S)[0]


class BehindNginx(BrowserTest):
    @classmethod
    def setUpClass(cls):
        nginx = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
        if nginx is None:
            raise unittest.SkipTest("nginx is missing: see scripts/install-deps")
        super().setUpClass()
        cls.browser.execute_cdp_cmd("Security.setIgnoreCertificateErrors", {"ignore": True})
        authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.ring = cls.enterClassContext(ring_with_http(
            2, http_hosts="console.test", http_tls=["no", "yes"], **authority.options()))
        folder = authority.directory
        cls.plain, cls.tls = free_ports(2)
        node = f"127.0.0.1:{http_port(cls.ring.nodes[0])}"
        paths = "".join(f"{kind}_temp_path temp;"
                        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (folder / "conf").write_text(f"""
            daemon off; master_process off; pid pid; events {{}}
            http {{ access_log off; {paths} server {{
                listen 127.0.0.1:{cls.plain}; listen 127.0.0.1:{cls.tls} ssl;
                ssl_certificate server.crt; ssl_certificate_key server.key;
                {location_of_manual().replace("127.0.0.1:8001", node)}
                location / {{ proxy_pass http://{node}; }}
                location /host/ {{ proxy_pass http://{node}/; proxy_set_header Host $host; }}
            }} }}""")
        proxy = cls.enterClassContext(
            subprocess.Popen([nginx, "-p", folder, "-c", "conf", "-e", "stderr"]))
        cls.addClassCleanup(proxy.kill)
        wait_until((folder / "pid").exists)

    def test_each_usual_setup_works(self):
        for origin in (f"http://console.test:{self.plain}", f"https://console.test:{self.tls}"):
            for path in ("/cartwheel", "/", "/host/"):
                self.browser.get(f"{origin}{path}#trouble")
                wait_until(lambda: self.text("#trouble-nodes").count("slow command") == 2,
                           lambda: origin + path + self.text("body"))

    def test_the_proxy_holds_back_no_reply(self):
        self.browser.get(f"http://console.test:{self.plain}/#command")
        self.all("#line")[0].send_keys("SUBSCRIBE news", Keys.ENTER)
        with self.ring.nodes[0].connect() as client:
            wait_until(lambda: client.call("PUBLISH", "news", "at once") == 1)
            self.await_text("#transcript", "at once")
            self.assertEqual(client.call("PUBLISH", "news", "still open"), 1)

    def test_a_large_conflict_and_a_forced_logout(self):
        client = self.enterContext(self.ring.nodes[0].connect())
        for url in (f"https://console.test:{self.tls}/cartwheel/#keys",
                    f"https://127.0.0.1:{http_port(self.ring.nodes[1])}/#keys"):
            client.call("ACL", "SETUSER", "app", "on", ">p", "~app:*", "+@all")
            client.call("MSET", "app:large", "a" * 2_000_000, "foreign", 1)
            client.call("DYN.PUT", "app:large", "", "b" * 2_000_000)
            self.browser.get(url)
            self.await_text("#found", "foreign")
            self.log_in("app", "p")
            self.click("app:large", "#found")
            self.assert_forgotten("foreign")
            self.click("Keep only this")
            self.picture("secure-" + url[8:11])
            self.click("Drop them", "dialog")
            self.await_text("#value", "The beginning of 2 MB")
            self.assertTrue(client.call("DYN.GET", "app:large")[1] == [b"b" * 2_000_000])
            client.call("ACL", "DELUSER", "app")
            self.await_text("#login-error", "WRONGPASS")
            self.assert_forgotten("app:large")
            self.assertEqual(self.browser.current_url, url)

    def test_the_page_leads_to_another_console_when_its_node_is_gone(self):
        near, far = self.ring.nodes
        other = f"https://127.0.0.1:{http_port(far)}/"
        wait_until(lambda: other in post(near, ["HELLO", 3]).text)
        self.browser.get(f"https://console.test:{self.tls}/cartwheel/#command")
        self.await_text("#verdict", "All is well")
        near.kill()
        self.addCleanup(self.ring.wait_ready)
        self.addCleanup(near.start)
        self.await_text("#elsewhere", other)
        self.picture("gone-behind-nginx")
        self.all("#consoles a")[0].click()
        self.await_text("#verdict", "reaches 1 of 2 members")
        self.assertEqual(self.browser.current_url, other + "#command")

    def test_an_unknown_name_is_told_what_to_change(self):
        for origin in (f"http://other.test:{self.plain}", f"https://other.test:{self.tls}"):
            self.browser.get(origin)
            self.await_text("#ring-error", "http-hosts")


if __name__ == "__main__":
    unittest.main()
