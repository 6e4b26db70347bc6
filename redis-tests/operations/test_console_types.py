"""Makes, renames and filters keys in the console. Changes siblings, documents and filters."""

import json
import unittest

from selenium.webdriver.support.select import Select

from browser import AS_TEXT, DESKTOP, HOSTILE, PHONE, BrowserTest, resize
from cluster import wait_until
from test_console_keys import KEY, KeysPage

DOCUMENT = '{"id":9007199254740993,"price":3.0,"note":"<img src=x>\u202e","tags":["a","b"]}'
# The page gets the node's answer to a SCAN only when the test calls `release`.
HOLD_SCANS = """
const send = fetch;
window.fetch = async (path, request) => {
  const response = await send(path, request);
  if (!new TextDecoder().decode(request.body).includes("SCAN")) return response;
  const whole = new Response(await response.arrayBuffer());
  return new Promise((resolve) => (window.release = () => resolve(whole)));
};"""


class Types(KeysPage, BrowserTest):
    SIZE, MODE = DESKTOP, "cluster"

    def picture(self, name):
        for size in (PHONE, DESKTOP):
            resize(self.browser, *size)
            self.assert_fits_and_stays_text(size[0])
            super().picture(f"{name}-{size[0]}")

    def begin_key(self, kind, *texts):
        self.click("New key")
        Select(self.all("dialog select")[0]).select_by_value(kind)
        for field, text in zip(self.inputs(), texts):
            self.fill(field, text)

    def make(self, kind, *texts):
        self.begin_key(kind, *texts)
        self.reading(self.confirm)
        self.assertEqual(self.client.call("TYPE", texts[0]), kind)

    def await_keys(self, *names):
        wait_until(lambda: self.text("#found .key .data").split() == list(names),
                   lambda: self.text("#found, dialog"))

    def go_to(self, path):
        self.fill(self.all("#value input")[0], path)
        self.reading(lambda: self.click("Show", "#value"))

    def test_keys_are_made_and_filtered(self):
        kinds = ("hash", "list", "set", "stream", "string", "zset")
        for kind in kinds:
            self.make(kind, kind, "1", "two")
        self.await_keys(*kinds)
        self.assertEqual(self.client.call("ZSCORE", "zset", "two"), b"1")
        self.begin_key("hash", "hash", "1", "other")
        self.picture("new")
        self.refused("exists already", reloads=False)
        self.assertEqual(self.client.call("HGETALL", "hash"), [b"1", b"two"])
        Select(self.all("#type")[0]).select_by_value("set")
        self.await_keys("set")

    def test_keys_are_renamed_with_their_expiries(self):
        self.client.call("SET", "taken", "theirs")
        self.show("HSET", "f", HOSTILE)
        self.on_key("EXPIREAT", 5_000_000_000)
        self.on_key("HEXPIREAT", 4_000_000_000, "FIELDS", 1, "f")
        self.begin("Rename", "taken")
        self.refused("exists already", reloads=False)
        self.change("Rename", "new")
        self.await_keys("new")
        self.change("Rename", "{new}er")
        self.await_keys("{new}er")
        self.assertEqual(self.client.pipeline([
            ["HGET", "{new}er", "f"], ["EXPIRETIME", "{new}er"],
            ["HEXPIRETIME", "{new}er", "FIELDS", 1, "f"], ["EXISTS", KEY], ["GET", "taken"]]),
            [HOSTILE, 5_000_000_000, [4_000_000_000], 0, b"theirs"])

    def test_a_late_answer_to_the_search_does_not_list_a_deleted_key(self):
        self.await_text("#search-note", "0 keys")
        self.browser.execute_script(HOLD_SCANS)
        self.client.call("MSET", "old", "v", "older", "v")
        self.reading(lambda: self.search("old"))
        wait_until(lambda: self.browser.execute_script("return 'release' in window"))
        self.change("Delete")
        wait_until(lambda: self.browser.execute_script("release(); return document.querySelector("
                                                       "'#more-keys').hidden"), "the search ends")
        self.assertEqual(self.text("#found .key .data"), "older")

    def test_siblings_that_get_does_not_show_stay(self):
        for label in ("Edit", "Delete"):
            self.show("SET", "shown")
            self.begin(label, "mine")
            for value in ("hidden", "shown"):
                self.on_key("DYN.PUT", "", value, "W", 3)
            self.assertEqual(self.on_key("GET"), b"shown")
            self.refused("has got a sibling")
            self.assertIn(b"hidden", self.on_key("DYN.GET")[1])

    def test_siblings_of_json_merge_into_no_other_text_unasked(self):
        for first, second in (('{"a":1}\r\n', "[2]"), ("1", "2")):
            self.show("SET", first)
            self.on_key("DYN.PUT", "", second, "W", 3)
            self.reading(lambda: self.click("Reload"))
            self.begin("Merge")
            self.confirm()
            self.await_text("dialog .error", "no longer JSON")
            self.assertEqual(len(self.on_key("DYN.GET")[1]), 2)
            self.reading(self.confirm)
            self.assertEqual(self.on_key("DYN.GET")[1], [f"{second}\n{first}".encode()])

    def test_a_document_keeps_its_numbers_and_the_changes_of_others(self):
        call = self.client.call
        self.make("ReJSON-RL", "doc", DOCUMENT)
        shown = self.text("#value pre")
        self.assertIn('"id": 9007199254740993,\n  "price": 3.0,\n  "note": "<img src=x>\\u202e"',
                      shown)
        self.picture("document")
        self.begin("Edit", shown[:-1])
        self.refused("This is not JSON", reloads=False)
        self.change("Edit", shown.replace('"b"', '"c"'))
        self.assertEqual(call("JSON.GET", "doc").decode(), DOCUMENT.replace('"b"', '"c"'))
        self.begin("Edit", "{}")
        call("JSON.SET", "doc", "$.price", 4)
        self.refused("The key has changed")
        for path, text in (("$[", "refuses"), ("$.no", "Nothing"), ("$.tags[*]", "2 matches")):
            self.go_to(path)
            self.assertIn(text, self.text("#value"))
        self.go_to("$.note")
        self.begin("Edit", "null")
        call("JSON.SET", "doc", "$.price", 5)
        self.reading(self.confirm)
        self.assertIn(b'"price":5,"note":null', call("JSON.GET", "doc"))
        self.change("Delete")
        self.assertEqual(call("EXISTS", "doc"), 0)

    def test_a_document_that_is_large_opens_by_parts(self):
        self.show("JSON.SET", "$", json.dumps({'a"b': ["small", "x" * 1_100_000], "c": 1}))
        self.assertIn("2 members", self.text("#value"))
        self.picture("large")
        for step in ('"a', "0"):
            self.reading(lambda: self.click(step, "#value"))
        self.change("Edit", "7")
        self.assertEqual(self.on_key("JSON.GET", "$.*[0]"), b"[7]")

    def test_a_bloom_filter_takes_and_tests_items(self):
        self.make("MBbloom--", "seen", "0.001", "5000")
        self.client.call("BF.ADD", "seen", HOSTILE)
        self.change("Add", "apple")
        self.assertRegex(self.text("#value"), r"(?s)2 items.*5,000 [\d.]+ k?B 1 2")
        for item, verdict in (("apple", "probably"), ("pear", "does not"), (AS_TEXT, "probably")):
            self.fill(self.all("#value input")[0], item)
            self.click("Test")
            self.await_text("#value [role=status]", verdict)
        self.picture("bloom")
        self.client.call("SET", "other", 1)
        Select(self.all("#type")[0]).select_by_value("MBbloom--")
        self.await_keys("seen")
        self.change("Delete")
        self.assertEqual(self.client.call("EXISTS", "seen"), 0)


if __name__ == "__main__":
    unittest.main()
