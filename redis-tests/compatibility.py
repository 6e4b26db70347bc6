#!/usr/bin/python3
"""Writes the tables of commands.md, options.md and metrics.md in docs/reference/.

A redis-server says which commands exist. A Cartwheel node says which of them it has, and how they
differ. The program asks with COMMAND INFO and COMMAND DOCS, which read the command table's rows.

    compatibility.py           writes the tables
    compatibility.py --check   writes nothing; exits with 1 if a document has another table

This file gives the reason for each missing command. The status is 2 if a reason is missing, or if
it explains a command that exists. Without redis-server 7.0 the status is 77."""

import argparse
import os
import subprocess
import sys
import textwrap
from collections.abc import Iterable

import chart_files
import document
import metric_table
import option_table
import reference_redis
import web
from cluster import BINARY, ROOT, RedisServer

DOCUMENT = os.path.join(ROOT, "docs", "reference", "commands.md")
OPTIONS = os.path.join(ROOT, "docs", "reference", "options.md")
METRICS = os.path.join(ROOT, "docs", "reference", "metrics.md")
BEGIN = "<!-- The table of `make compatibility` -->"
END = "<!-- end of that table -->"
COLUMNS = 120

# Redis's groups in our order, with their titles.
GROUPS = {
    "connection": "Connection", "string": "Strings", "bitmap": "Bits",
    "hyperloglog": "HyperLogLogs", "generic": "Keys", "transactions": "Transactions", "pubsub": "Publish and subscribe",
    "server": "Server", "cluster": "Cluster", "scripting": "Scripts and functions",
    "list": "Lists", "hash": "Hashes", "set": "Sets", "sorted-set": "Sorted sets",
    "geo": "Places", "stream": "Streams", "json": "JSON", "search": "Search",
}

EQUAL = "nodes are equal, there are no masters and replicas"
SLOTS = "which nodes hold a slot follows from the members"
MODULES = "loads no modules"

# The reason for each missing command, by its name, its container's name, or its group.
REASONS = {
    "module|load": MODULES, "module|loadex": MODULES, "module|unload": MODULES,
    "bgrewriteaof": "the log is trimmed by checkpoints all the time",
    "failover": EQUAL, "replicaof": EQUAL, "slaveof": EQUAL, "psync": EQUAL,
    "cluster|replicate": EQUAL, "cluster|failover": EQUAL,
    "cluster|addslots": SLOTS, "cluster|addslotsrange": SLOTS, "cluster|delslots": SLOTS,
    "cluster|delslotsrange": SLOTS, "cluster|flushslots": SLOTS, "cluster|setslot": SLOTS,
    "cluster|bumpepoch": "epochs are agreed on by the members",
    "cluster|set-config-epoch": "epochs are agreed on by the members",
    "cluster|count-failure-reports": "each node judges for itself who is down",
    "cluster|reset": "a node does not forget its ring",
    "cluster|saveconfig": "the cluster's state is on disk before it counts",
}


class Server:
    """A server's description of its commands: {name: summary, group, difference}. It includes
    subcommands, with names such as "config|get"."""

    def __init__(self, connection):
        connection.call("HELLO", "3")
        self.commands = {}
        self._add(connection.call("COMMAND", "DOCS"))
        self.names = set()
        for row in connection.call("COMMAND", "INFO"):
            self._name(row)

    def _add(self, docs):
        for name, doc in docs.items():
            self.commands[name.decode()] = {key.decode(): value for key, value in doc.items()}
            self._add(doc.get(b"subcommands", {}))

    def _name(self, row):
        self.names.add(row[0].decode())
        for subcommand in row[9]:
            self._name(subcommand)

    def text(self, name, field):
        return self.commands[name].get(field, b"").decode()


def reason(redis, name):
    """Returns why the command is missing, or None if REASONS has no entry for it."""
    for key in (name, name.partition("|")[0], redis.text(name, "group")):
        if key in REASONS:
            return REASONS[key]
    return None


def shown(name):
    return "`%s`" % name.replace("|", " ").upper()


def paragraph(lead: str, names: list[str]) -> list[str]:
    """No line ends within the name of a subcommand."""
    listed = ", ".join(shown(name).replace(" ", "\0") for name in names)
    lines = textwrap.wrap(f"{lead} {listed}.", COLUMNS, break_on_hyphens=False)
    return [line.replace("\0", " ") for line in lines] + [""] if names else []


def rows(heading: str, texts: dict[str, str]) -> list[str]:
    """Commands with the same text share a row."""
    by_text: dict[str, list[str]] = {}
    for name, text in texts.items():
        by_text.setdefault(text.replace("|", "\\|"), []).append(shown(name))
    lines = ["| %s | %s |" % (", ".join(names), text) for text, names in by_text.items()]
    return ["| commands | %s |" % heading, "|---|---|", *lines, ""] if lines else []


def plain(lead: str, ours: Server, names: Iterable[str]) -> list[str]:
    """Names the commands without a difference."""
    return paragraph(lead, [name for name in sorted(names)
                            if not ours.text(name, "cartwheel_difference")])


def absent_container(ours, name):
    return "|" in name and name.partition("|")[0] not in ours.names


def table(redis, ours):
    groups = {title: sorted(name for name in redis.commands
                            if redis.text(name, "group") == group and name in ours.names)
              for group, title in GROUPS.items()}
    added = ours.names - set(redis.commands)
    groups["Of later servers, modules and Sentinel"] = sorted(
        name for name in added if not name.startswith("dyn."))
    lines = ["### Without a difference", ""]
    for title, names in groups.items():
        lines += plain(f"**{title}:**", ours, names)
    differences = {name: text for names in groups.values() for name in names
                   if (text := ours.text(name, "cartwheel_difference"))}
    lines += ["### With a difference", "", *rows("how they differ", differences)]
    own = [name for name in sorted(added) if name.startswith("dyn.") and "|" not in name]
    lines += ["### Cartwheel's own", "",
              *paragraph("[dyn-commands.md](dyn-commands.md) describes", own)]
    missing = {name: reason(redis, name) for name in sorted(redis.commands)
               if name not in ours.names and not absent_container(ours, name)}
    lines += ["### Missing", "", *rows("why", missing)]
    works = [name for name in redis.commands if name in ours.names]
    differ = [name for name in works if ours.text(name, "cartwheel_difference")]
    count = ("Of %d commands and subcommands %d are there, %d of them with a difference." %
             (len(redis.commands), len(works), len(differ)))
    return "\n".join([count, "", *lines])


def mistakes(redis, ours):
    """Lists the missing reasons, and the reasons for commands that exist."""
    found = ["%s: no reason says why it is not there" % name for name in sorted(redis.commands)
             if name not in ours.names and reason(redis, name) is None]
    found += ["%s: there is a reason why it is not there, and it is" % name
              for name in sorted(ours.names) if name in REASONS and name not in GROUPS]
    found += ["%s: COMMAND %s has it and COMMAND %s has not" % (name, *which)
              for which, names in ((("INFO", "DOCS"), ours.names - set(ours.commands)),
                                   (("DOCS", "INFO"), set(ours.commands) - ours.names))
              for name in sorted(names)]
    unknown = {redis.text(name, "group") for name in redis.commands} - set(GROUPS)
    return found + ["group %s has no title" % group for group in sorted(unknown)]


def options(connection):
    def is_fixed(name):
        # No option takes so long a value, so the node stays as it is.
        return "immutable" in str(connection.ask("CONFIG", "SET", name, "?" * 5000))
    return option_table.table(subprocess.check_output([BINARY, "--help"], text=True), is_fixed)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--check", action="store_true")
    arguments = parser.parse_args()
    if reference_redis.lack():
        print("skipped: " + reference_redis.lack())
        return 77
    with RedisServer() as server, server.connect() as connection:
        redis = Server(connection)
    with web.ring_with_http(1) as ring, ring.nodes[0].connect() as connection:
        ours = Server(connection)
        option_rows = options(connection)
        metric_rows = metric_table.table(web.get(ring.nodes[0], "/metrics").text)
    found = mistakes(redis, ours)
    if found:
        print("\n".join(found))
        return 2
    status = 0
    for path, *place in ((DOCUMENT, BEGIN, END, table(redis, ours)),
                         (OPTIONS, option_table.BEGIN, option_table.END, option_rows),
                         (METRICS, metric_table.BEGIN, metric_table.END, metric_rows)):
        if not arguments.check:
            document.write(path, *place)
        elif document.put_between(document.read(path), *place) != document.read(path):
            print("%s is not what the server says: run `make compatibility`" % path)
            status = 1
    return chart_files.update(arguments.check) or status


if __name__ == "__main__":
    sys.exit(main())
