"""This build offers all that the last release offered: options, commands, fields of replies,
metrics, and the commands of cartwheelctl.

offered/COMMIT/ has the lists of that release. A line has a subject, a tab, and facts about it. This
build may have more facts, but must lack none. Never edit a list. For a new release, delete
the folder, and run:

    CARTWHEEL=its/binary PYTHONPATH=redis-tests python3 test_offered.py --write COMMIT"""

import glob
import os
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

from cluster import BINARY, Connection, ReplyError, free_ports, pairs, port_with_bus, wait_until
from ctl import run_ctl
from web import get, ring_with_http

LISTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "offered")
FIELDS_IN_TEXT = ("INFO", "CLUSTER INFO", "CLIENT INFO", "CLIENT LIST", "DEBUG OBJECT")
LIBRARY = "#!lua name=first\nredis.register_function('first', function(_, all) return all[1] end)"
MOST_WORDS = 6  # of a command that takes any number, the lists have the counts up to this
# The facts that have changed on purpose. The changelog names each.
CHANGED = {"--set-max-listpack-entries": {"default=0"},
           "CONFIG GET set-max-listpack-entries": {"value=0"},
           "--tombstone-min-age": {"default=600"},
           "CONFIG GET tombstone-min-age": {"value=600"}}


def lines_of(name):
    with open(os.path.join(LISTS, name), encoding="utf-8") as file:
        return [line.rstrip("\n") for line in file if not line.startswith("#")]


class Lone:
    """A node with these arguments and a port. `client` is None if the node refuses to start."""

    def __init__(self, *arguments, port):
        self.directory = tempfile.TemporaryDirectory(prefix="cartwheel-test-")
        self.port = port
        self.client = None
        self.process = subprocess.Popen([BINARY, *arguments, "--port", str(port)],
                                        cwd=self.directory.name, stdout=subprocess.DEVNULL,
                                        stderr=subprocess.DEVNULL)

    def __enter__(self):
        try:
            wait_until(self._has_decided, "the node starts or ends")
        except AssertionError:
            self.__exit__()
            raise
        return self

    def __exit__(self, *unused):
        if self.client is not None:
            self.client.close()
        self.process.kill()
        self.process.wait()
        self.directory.cleanup()

    def _has_decided(self):
        try:
            self.client = Connection(self.port)
            self.client.ask("PING")
        except OSError:
            self.client = None
        return self.client is not None or self.process.poll() is not None


def starts():
    for line in lines_of("starts.txt"):
        port, bus_port = free_ports(2)
        with Lone(*shlex.split(line), "--bus-port", str(bus_port), port=port) as node:
            if node.client is not None:
                yield "cartwheel " + line, {"starts"}


def options():
    port = port_with_bus()
    with Lone(port=port) as node:
        relative = {str(port): "PORT", str(port + 10000): "PORT+10000"}
        for name, value in pairs(node.client.call("CONFIG", "GET", "*")).items():
            text = value.decode()
            if name.endswith("port"):
                text = relative.get(text, text)
            # A machine's limit of open files may lower maxclients. --help has its default.
            facts = set() if name == "maxclients" else {"value=" + text.replace(" ", "_")}
            if "immutable" not in str(node.client.ask("CONFIG", "SET", name, "?" * 5000)):
                facts.add("changeable")
            yield "CONFIG GET " + name, facts
    usage = subprocess.run([BINARY, "--help"], capture_output=True, text=True, check=True).stdout
    for name, default in re.findall(r"^  (--\S+) .*\(default: (.*)\)$", usage, re.MULTILINE):
        yield name, {"exists"} if " " in default else {"exists", "default=" + default}


def tokens_in(arguments):
    for argument in map(pairs, arguments):
        if "token" in argument:
            yield argument["token"].decode()
        yield from tokens_in(argument.get("arguments", []))


def commands(rows, documents):
    for name, arity, _, first, last, step, *_, subcommands in rows:
        document = pairs(documents[name])
        counts = [arity] if arity > 0 else range(-arity, max(MOST_WORDS, -arity) + 1)
        facts = {"keys=%d,%d,%d" % (first, last, step), *map(str, counts)}
        yield name.decode(), facts | set(tokens_in(document.get("arguments", [])))
        yield from commands(subcommands, document.get("subcommands", {}))


def shape_of(reply, path=""):
    """The type of each part of a reply, with the names and places that lead to it."""
    if isinstance(reply, dict) and reply:
        for key, value in pairs(reply).items():
            name = re.sub("^[0-9a-f]{40}$", "NODE", str(key)).replace(" ", "_")
            yield from shape_of(value, path + "/" + name)
    elif isinstance(reply, list) and reply:
        is_tuple = len({type(element) for element in reply}) > 1
        for index, element in enumerate(reply):
            yield from shape_of(element, path + "/" + (str(index) if is_tuple else "*"))
    if isinstance(reply, str):
        yield "%s:+%s" % (path, reply.replace(" ", "_"))
    elif not path or not isinstance(reply, (dict, list)):
        yield "%s:%s" % (path, type(reply).__name__)


def end_of_step(client, words):
    """The last reply to DYN.BACKUP STEP. After -BUSY it asks again, as a follower does."""
    reply = None

    def has_ended():
        nonlocal reply
        reply = client.ask(*words)
        while not isinstance(reply, ReplyError) and reply[2] is None and reply[4] is None:
            reply = client.ask("DYN.BACKUP", "MORE", reply[0])
        return not isinstance(reply, ReplyError)
    wait_until(has_ended, lambda: str(reply))
    return reply


def replies(ring, client):
    meant = {"NODE": client.call("CLUSTER", "MYID"), "LIBRARY": LIBRARY}
    for line in lines_of("calls.txt"):
        if line.startswith("DYN.PLAN"):
            ring.wait_ready()  # an earlier call may have set the ring in motion
        words = [meant.get(word, word) for word in shlex.split(line)]
        if line.startswith("DYN.BACKUP STEP"):
            reply = end_of_step(client, words)
            meant["PLACE"] = reply[2]
        else:
            reply = client.ask(*words)
        if isinstance(reply, ReplyError):
            continue
        # Only the last reply of a backup has its signature, and a busy node needs several.
        while line.startswith("DYN.BACKUP BEGIN") and reply[5] is None:
            reply = client.call("DYN.BACKUP", "NEXT", reply[0])
        facts = set(shape_of(reply))
        if line.startswith(FIELDS_IN_TEXT):
            text = reply if isinstance(reply, str) else reply.decode()
            facts = set(re.findall(r"(?:^|(?<=[ ,:]))[a-z][\w|.-]*[:=]|(?<=^# )\w+", text, re.M))
        if line == "CLUSTER NODES":
            own = next(row for row in reply.decode().splitlines() if "myself" in row)
            facts.add("_".join(re.sub(r"[0-9a-f]{40}|\d+", "0", own).split()[:8]))
        yield line, facts


def pages(node):
    for path in ("/", "/health", "/ready", "/safe-to-stop", "/metrics"):
        if get(node, path).status != 404:
            yield "GET " + path, {"exists"}
    for name, kind in re.findall(r"^# TYPE (\S+) (\S+)$", get(node, "/metrics").text, re.M):
        yield name, {kind}


def ctl_commands():
    names = re.search(r"name a command: ([\w, -]+\w)", run_ctl(status=2).stderr)[1].split(", ")
    for words in ([], *([name] for name in names)):
        flags = re.findall(r"(?:^  |,)(--?[a-z][\w-]*)", run_ctl(*words, "--help").stdout, re.M)
        yield " ".join(["cartwheelctl", *words]), {"exists", *flags}


def by_subject(found):
    facts = {}
    for subject, some in found:
        facts.setdefault(subject, set()).update(some)
    return facts


def offered():
    """This build's facts, by list and subject."""
    lists = {"options.txt": by_subject([*starts(), *options()]),
             "cartwheelctl.txt": by_subject(ctl_commands())}
    with ring_with_http(2, enable_debug_command="yes") as ring, ring.master().connect() as client:
        client.call("HELLO", "3")
        rows = commands(client.call("COMMAND"), client.call("COMMAND", "DOCS"))
        lists["commands.txt"] = by_subject(rows)
        lists["replies.txt"] = by_subject(replies(ring, client))
        lists["http.txt"] = by_subject(pages(ring.nodes[0]))
    return lists


def write_lists(commit):
    os.mkdir(os.path.join(LISTS, commit))
    for name, subjects in offered().items():
        with open(os.path.join(LISTS, commit, name), "w", encoding="utf-8") as file:
            for subject, facts in sorted(subjects.items()):
                if facts:
                    print(subject + "\t" + " ".join(sorted(facts)), file=file)


class Offered(unittest.TestCase):
    maxDiff = None

    def test_nothing_that_the_last_release_offered_is_gone(self):
        self.assertEqual(len(glob.glob("*/", root_dir=LISTS)), 1)
        gone = []
        lists = offered()
        for path in glob.glob("*/*", root_dir=LISTS):
            now = lists[os.path.basename(path)]
            for subject, facts in (line.split("\t") for line in lines_of(path)):
                missing = set(facts.split()) - now.get(subject, set())
                missing -= CHANGED.get(subject, set())
                if missing:
                    gone.append("%s: %s: %s" % (path, subject, " ".join(sorted(missing))))
        self.assertEqual(gone, [])


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write_lists(sys.argv[2])
    else:
        unittest.main()
