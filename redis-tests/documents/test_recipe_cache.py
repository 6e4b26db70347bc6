"""Runs Django's cache with the options and the settings in the text of docs/recipe-cache.md."""

import importlib.util
import pathlib
import sys
import unittest

from ctl import run_ctl
from recipe_pages import PASSWORD, client_of
from test_recipes import WithRecipe


@unittest.skipUnless(importlib.util.find_spec("django_redis"), "needs python3-django-redis")
class Cache(WithRecipe):
    RECIPE = "cache"
    OPTIONS = {"maxmemory": "64mb"}  # as the page says for nodes that share a machine

    def django(self):
        file = pathlib.Path(self.ring.directory, "settings.py")
        file.write_text(client_of("cache", "python", self.ring.nodes))
        return sys.executable, "recipe_cache.py", file

    def test_django_keeps_its_hits_when_its_node_is_killed(self):
        seen = self.finish_across_a_kill(*self.django(), "serve")
        self.assertEqual([seen[name] for name in ("hits", "new", "count", "deleted")],
                         [300, 300, 2, 10])

    def test_a_fourth_node_holds_a_quarter_more(self):
        django = self.django()
        before = self.finish(self.start(*django, "fill"))
        self.ring.add(**self.options).login = (PASSWORD,)
        self.ring.wait_ready()
        run_ctl("-p", self.ring.nodes[3].port, "wait", environment={"REDISCLI_AUTH": PASSWORD})
        after = self.finish(self.start(*django, "fill"))
        self.assertTrue(1000 < 1.25 * before["held"] <= after["held"] < after["written"],
                        (before, after))


if __name__ == "__main__":
    unittest.main(verbosity=2)  # gives the reason for each skipped test
