"""Follows docs/siblings.md on the ring of `make run`."""

import pathlib
import re
import unittest

from documented import PageTest


class SiblingsPage(PageTest):

    def test_the_page(self):
        self.start_demo()
        page = self.checkout.read("docs/siblings.md")
        library = re.search(r"^```lua\n(.*?)^```", page, re.M | re.S)[1]
        pathlib.Path(self.directory, "words.lua").write_text(library, encoding="utf-8")
        self.follow(page, least=14)


if __name__ == "__main__":
    unittest.main()
