"""The user's own lines win over a recipe's, wherever it is included. Other files count in place."""

import pathlib
import re
import unittest

from cluster import ROOT
from configured import Configured

CACHE = pathlib.Path(ROOT, "deploy/profiles/cache.conf")


def value(client, name):
    return client.call("CONFIG", "GET", name)[1].decode()


class RecipeLines(Configured):
    def restart(self):
        self.process.terminate()
        self.process.wait()
        return self.start((self.folder / "redis.conf").read_text())

    def test_an_appended_recipe_yields_also_after_a_rewrite(self):
        client = self.start(f"maxmemory 200mb\ncluster-enabled yes\ninclude {CACHE}\nw 1\n")
        self.assertIn("redis.conf:1 overrules this recipe's `maxmemory`", self.log())
        self.assertEqual([value(client, name) for name in ("maxmemory", "redis-mode", "w", "n")],
                         [str(200 << 20), "cluster", "1", "2"])
        client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu")
        client.call("CONFIG", "REWRITE")
        client = self.restart()
        self.assertEqual((value(client, "maxmemory"), value(client, "maxmemory-policy")),
                         (str(200 << 20), "allkeys-lfu"))
        client.call("CONFIG", "SET", "maxmemory", "300mb")
        client.call("CONFIG", "REWRITE")
        self.assertEqual((self.folder / "redis.conf").read_text().count("maxmemory "), 1)
        self.assertEqual(value(self.restart(), "maxmemory"), str(300 << 20))

    def test_an_equal_line_overrules_nothing(self):
        self.start(f"appendonly yes\nn 3\nw 1\ninclude {CACHE.with_stem('queue')}\n")
        self.assertEqual(re.findall(r"overrules this recipe's `(.*)`", self.log()), ["w"])

    def test_each_recipe_yields_to_a_flag_and_to_an_included_line(self):
        (self.folder / "own.conf").write_text("r 1\n")
        includes = [word for name in ("cache", "store", "queue")
                    for word in ("--include", str(CACHE.with_stem(name)))]
        client = self.start("include own.conf\nmaxmemory-policy noeviction\ntogether 0-15\n",
                            "--w", "1", *includes)
        self.assertEqual([value(client, name) for name in ("r", "w", "n", "redis-mode")],
                         ["1", "1", "3", "standalone"])

    def test_an_ordinary_file_counts_in_its_place(self):
        (self.folder / "more.conf").write_text("# not first:\n#!recipe\ntimeout 2\n")
        self.assertEqual(value(self.start("timeout 1\ninclude more.conf\n"), "timeout"), "2")
        self.assertIn("more.conf:3: this included line replaces `timeout` of redis.conf:1",
                      self.log())

    def test_other_names_of_an_option_count(self):
        (self.folder / "more.conf").write_bytes(
            b"\xef\xbb\xbf#!recipe\r\nengine memory\r\nbusy-reply-threshold 2\r\n")
        client = self.start("appendonly yes\nlua-time-limit 1\ninclude more.conf\n")
        self.assertEqual((value(client, "engine"), value(client, "lua-time-limit")), ("lmdb", "1"))


if __name__ == "__main__":
    unittest.main()
