"""Drives the console in Chromium. It leaves pictures in the directory that SCREENSHOTS names."""

import os
import shutil
import unittest

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from cluster import free_ports, wait_until

DESKTOP, PHONE = (1360, 860), (360, 740)
HOSTILE = b'<img src=x onerror="document.title=1">\'"\x1b[2J\xff\xe2\x80\xae\\'
AS_TEXT = '<img src=x onerror="document.title=1">\'"\\x1b[2J\\xff\\xe2\\x80\\xae\\\\'


def open_chromium(*flags):
    options = webdriver.ChromeOptions()
    options.binary_location = shutil.which("chromium")
    for flag in ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
                 "--disable-background-networking", "--disable-component-update", "--disable-sync",
                 "--disable-dev-shm-usage",
                 "--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                 *flags, *["--no-sandbox"] * (os.geteuid() == 0)):
        options.add_argument(flag)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    service = Service(shutil.which("chromedriver"), port=free_ports(1)[0])
    return webdriver.Chrome(options=options, service=service)


def resize(browser, width, height):
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
        "width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 500})


class BrowserTest(unittest.TestCase):
    browser: webdriver.Chrome

    @classmethod
    def setUpClass(cls):
        cls.browser = open_chromium()
        cls.addClassCleanup(cls.browser.quit)

    def tearDown(self):
        faults = [entry["message"] for entry in self.browser.get_log("browser")
                  if entry["level"] == "SEVERE" and entry["source"] in ("javascript", "security")
                  and "CORS" not in entry["message"]]
        self.assertEqual(faults, [])

    def all(self, selector):
        return self.browser.find_elements(By.CSS_SELECTOR, selector)

    def text(self, selector):
        """The visible text. One script is much quicker than the driver's own way."""
        return self.browser.execute_script("""
            return [...document.querySelectorAll(arguments[0])]
              .filter((one) => one.checkVisibility())
              .map((one) => (one.innerText ?? one.textContent).replaceAll("\\t", " ").trim())
              .join("\\n");""", selector)

    def await_text(self, selector, wanted):
        wait_until(lambda: wanted in self.text(selector),
                   lambda: f"{wanted!r} in {selector}, which has {self.text(selector)!r}")

    def press(self, *keys):
        webdriver.ActionChains(self.browser).send_keys(*keys).perform()

    def tab_to(self, wanted):
        for _ in range(40):
            focused = self.browser.switch_to.active_element
            if wanted == focused.get_attribute("id") or (
                    focused.tag_name in ("a", "button") and focused.text.startswith(wanted)):
                return
            self.press(Keys.TAB)
        self.fail("the keyboard does not reach " + wanted)

    def click(self, label, within="main"):
        """Waits for a button whose text begins so, and which a pointer can reach. Clicks it."""
        script = """
            const [label, within] = arguments;
            const found = [...document.querySelectorAll(`:is(${within}) button`)].find((one) =>
              one.checkVisibility() && !one.disabled && one.textContent.startsWith(label));
            if (!found) return false;
            found.scrollIntoView({block: "center"});
            const {x, y, width, height} = found.getBoundingClientRect();
            const top = document.elementFromPoint(x + width / 2, y + height / 2);
            return found.contains(top) && (found.click(), true);"""
        wait_until(lambda: self.browser.execute_script(script, label, within),
                   lambda: f"a button {label!r} in {self.text(within)!r}")

    def fill(self, field, text):
        self.browser.execute_script("arguments[0].focus(); arguments[0].select()", field)
        self.browser.execute_cdp_cmd("Input.insertText", {"text": text})

    def log_in(self, user, password):
        if not self.text("#login"):
            self.browser.execute_script("document.getElementById('account').click()")
            self.await_text("#login", "Password")
        self.fill(self.all("#user")[0], user)
        self.fill(self.all("#password")[0], password)
        self.click("Log in", "#login")
        self.await_text("#account", "Log out")

    def search(self, text, db=0):
        self.fill(self.all("#database")[0], str(db))
        self.fill(self.all("#pattern")[0], text)
        self.click("Search", "#search")

    def assert_forgotten(self, *texts):
        """No element has these, be it hidden or an input."""
        page = self.browser.page_source + self.browser.execute_script(
            "return [...document.querySelectorAll('input, textarea')].map((i) => i.value).join()")
        self.assertEqual([text for text in texts if text in page], [])

    def assert_fits_and_stays_text(self, width):
        wait_until(lambda: self.browser.execute_script(
            "return document.documentElement.scrollWidth") <= width, "the page fits")
        self.assertEqual((self.all("main img, main script, dialog img"), self.browser.title),
                         ([], "Cartwheel"))

    def picture(self, name):
        if directory := os.environ.get("SCREENSHOTS"):
            self.browser.save_screenshot(os.path.join(directory, name + ".png"))
