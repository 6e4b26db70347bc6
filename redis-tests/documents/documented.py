"""Provides a directory in which a document's commands work as they do in a checkout. The commands
use other ports, so they disturb nobody who follows the document on this machine."""

import os
import re

from cluster import BINARY, BUS, ROOT, port_with_bus


def commands_of(document):
    """Returns [command, its answer or nothing] for each `$` line, in order."""
    found = []
    for line in re.findall(r"^    (.*)$", document, re.M):
        if line.startswith("$ "):
            found.append([line[2:], ""])
        else:
            found[-1][1] += line + "\n"
    return found


class Checkout:
    """`ports` replaces the document's ports 7001 to 7006. Its keys are their last digits."""

    def __init__(self, directory, files):
        self.directory = directory
        self.ports = {digit: port_with_bus() for digit in "123456"}
        for path in files:
            copy = os.path.join(directory, path)
            os.makedirs(os.path.dirname(copy), exist_ok=True)
            with open(copy, "w", encoding="utf-8") as file:
                file.write(self.read(path))
            os.chmod(copy, os.stat(os.path.join(ROOT, path)).st_mode)
        os.makedirs(os.path.join(directory, "build"))
        os.symlink(BINARY, os.path.join(directory, "build/cartwheel"))

    def read(self, path):
        """Returns a file of the real checkout, with the ports replaced."""
        def moved_port(match):
            port = self.ports[match[2]]
            return str(port + BUS if match[1] else port)
        with open(os.path.join(ROOT, path), encoding="utf-8") as file:
            return re.sub(r"\b(1?)700([1-6])\b", moved_port, file.read())
