"""The reference must name exactly the options, DYN. commands and metrics that the binary has."""

import os
import re
import subprocess
import unittest

import document
from cluster import BINARY, ROOT, Cluster, pairs, wait_until


def page(name):
    return document.read(os.path.join(ROOT, "docs", name))


def first_column(text):
    """The names in backquotes in the first cell of each row."""
    return {name for cell in re.findall(r"^\| (`.*?) \| ", text, re.M)
            for name in re.findall(r"`([^` ]+)[^`]*`", cell)}


def source_text():
    """All of the server's source, with its split string literals joined."""
    files = [os.path.join(folder, name) for layer in ("cluster", "io", "server", "storage")
             for folder, _, names in os.walk(os.path.join(ROOT, layer)) for name in names]
    return re.sub(r'"\s+"', "", "".join(map(document.read, files)))


class Reference(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        ring = Cluster(1, strict="1").start()
        cls.addClassCleanup(ring.stop)
        cls.node = ring.nodes[0].connect()
        cls.addClassCleanup(cls.node.close)

    def status_fields(self):
        return set(pairs(self.node.call("DYN.STATUS")))

    def test_every_option_is_listed(self):
        usage = subprocess.check_output([BINARY, "--help"], text=True)
        options = set(re.findall(r"^  --(\S+)", usage, re.M)) - {"check-config", "help", "version"}
        self.assertEqual(first_column(page("reference/options.md")), options,
                         "run `make compatibility`")

    def test_every_dyn_command_is_described(self):
        commands = {name.decode().upper().split("|")[0]
                    for name in self.node.call("COMMAND", "LIST", "FILTERBY", "PATTERN", "dyn.*")}
        described = first_column(page("reference/dyn-commands.md"))
        self.assertEqual({name for name in described if not name.startswith("-")}, commands)

    def test_every_field_of_a_dyn_reply_is_named(self):
        call = self.node.call
        call("SET", "text", "value")
        call("HSET", "hash", "field", "value")
        explained = pairs(call("DYN.EXPLAIN", "hash"))
        health = pairs(call("DYN.HEALTH"))
        vitals = pairs(health["members"][1])
        wait_until(lambda: call("DYN.USAGE", health["id"]), "the first sample")
        usage = pairs(call("DYN.USAGE", health["id"])[0])
        replies = {
            "DYN.EXPLAIN": {**explained, **pairs(explained["replicas"][0])},
            "DYN.HEALTH": {**health, **{name: 0 for name in vitals if name not in usage}},
            "DYN.USAGE": usage,
            "DYN.LAYOUT": pairs(call("DYN.LAYOUT")[0]),
            "DYN.NODES": pairs(call("DYN.NODES")[0]),
            "DYN.PLAN": pairs(call("DYN.PLAN", "JOIN", 1, "default")),
            "DYN.QUORUM": pairs(call("DYN.QUORUM")),
            "DYN.SETTINGS": pairs(call("DYN.SETTINGS")),
            "DYN.SIBLINGS": pairs(call("DYN.SIBLINGS", "text")[0]),
            "DYN.SITES": pairs(call("DYN.SITES")[0]),
            "DYN.STRICT": pairs(call("DYN.STRICT")[0]),
        }
        for command, fields in replies.items():
            row = re.search(r"^\| `%s\b.*" % command, page("reference/dyn-commands.md"), re.M)[0]
            self.assertEqual([name for name in fields if "`%s`" % name not in row], [], command)

    def test_every_metric_is_described(self):
        text = page("reference/metrics.md")
        self.assertEqual(set(re.findall(r"DYN.STATUS(?: also has\s| )`(\S+)`", text)),
                         self.status_fields(), "run `make compatibility`")
        shown = set(re.findall(r"^cartwheel_\w+|^availability_zone",
                               self.node.call("INFO", "ALL").decode(), re.M))
        repeated = {"cartwheel_" + name.replace("-", "_") for name in self.status_fields()}
        self.assertEqual(first_column(text.partition("\n## More of INFO")[2]) |
                         set(re.findall(r"INFO `(cartwheel_\w+)`", text)), shown - repeated)

    def test_the_log_lines_and_counters_of_faults_exist(self):
        table = page("reference/faults.md").partition("\n## Faults in the log\n")[2]
        rows = re.findall(r"^\|[^|]*\|([^|]*)\|([^|]*)\|$", table, re.M)
        self.assertGreater(len(rows), 10)
        source, fields = source_text(), self.status_fields()
        for lines, counters in rows:
            self.assertLessEqual(set(re.findall(r"`(.*?)`", counters)), fields)
            for piece in re.findall(r"`(.*?)`", lines.replace(" … ", "` `")):
                self.assertTrue(piece in source, "no log line has: " + piece)


if __name__ == "__main__":
    unittest.main()
