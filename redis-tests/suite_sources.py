"""Fetches the sources of Redis 7.0.15, for its test suite.

`apt-get source` downloads them once, into a cache outside this repository. apt uses its own lists
and configuration there. So nothing under /etc or /var changes, and no root is needed.

REDIS_SUITE_DIR names the cache (default: cartwheel/redis-suite in the user's cache directory)."""

import contextlib
import fcntl
import glob
import os
import pathlib
import re
import shutil
import subprocess

from older_replies import SUITE_EDITS

VERSION = "7.0.15"
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


class SourcesMissing(Exception):
    """The sources are not available. The message says why."""


def cache_directory():
    above = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    return os.environ.get("REDIS_SUITE_DIR") or os.path.join(above, "cartwheel", "redis-suite")


def entry(uris, suites):
    return ("Types: deb-src\nURIs: %s\nSuites: %s\nComponents: main\nSigned-By: %s\n" %
            (uris, suites, KEYRING))


def source_entries():
    """Returns this machine's Debian mirrors as deb-src entries. Skips other vendors' mirrors."""
    lines = []  # each of the old form: deb [options] URI suite component...
    for path in ["/etc/apt/sources.list", *glob.glob("/etc/apt/sources.list.d/*.list")]:
        if os.path.exists(path):
            with open(path, encoding="utf-8") as file:
                lines += file.readlines()
    found = [re.match(r"deb\s+(?:\[[^]]*\]\s+)?(\S*debian\S*)\s+(\S+)\s.*\bmain\b", line)
             for line in lines]
    entries = [entry(match.group(1), match.group(2)) for match in found if match]
    for path in glob.glob("/etc/apt/sources.list.d/*.sources"):
        with open(path, encoding="utf-8") as file:
            for stanza in re.split(r"\n\s*\n", file.read()):
                fields = dict(re.findall(r"(?m)^(\w+):\s*(.*)$", stanza))
                if "debian" in fields.get("URIs", "") and "main" in fields.get("Components", ""):
                    entries.append(entry(fields["URIs"], fields["Suites"]))
    return entries or [entry("http://deb.debian.org/debian", "bookworm")]


def run(cache, log, *command):
    done = subprocess.run(command, cwd=cache, stdout=log, stderr=subprocess.STDOUT,
                          stdin=subprocess.DEVNULL, check=False)
    if done.returncode != 0:
        raise SourcesMissing("%s failed, see %s" % (" ".join(command[:1]), log.name))


def download(cache, log):
    for directory in ("parts", "lists/partial", "archives/archives/partial"):
        os.makedirs(os.path.join(cache, directory), exist_ok=True)
    with open(os.path.join(cache, "parts", "debian.sources"), "w", encoding="utf-8") as file:
        file.write("\n".join(source_entries()))
    apt = ["apt-get", "-q", "-o", "Dir::Etc::sourcelist=/dev/null",
           "-o", "Dir::Etc::sourceparts=" + os.path.join(cache, "parts"),
           "-o", "Dir::State::lists=" + os.path.join(cache, "lists"),
           "-o", "Dir::Cache=" + os.path.join(cache, "archives")]
    run(cache, log, *apt, "update")
    run(cache, log, *apt, "source", "--download-only", "redis")


def unpack(cache, log):
    found = glob.glob(os.path.join(cache, "redis_%s-*.dsc" % VERSION))
    if not found:
        raise SourcesMissing("the mirror has no Redis %s, see %s" % (VERSION, log.name))
    fresh = os.path.join(cache, "src.part")
    shutil.rmtree(fresh, ignore_errors=True)
    run(cache, log, "dpkg-source", "--no-check", "-x", sorted(found)[-1], fresh)
    shutil.rmtree(os.path.join(cache, "src"), ignore_errors=True)
    os.rename(fresh, os.path.join(cache, "src"))


def leave_out_list_compression(source):
    """Cartwheel has no option for how Redis compresses lists. The tests of lists set it, but expect
    the same results with any value."""
    option = re.compile(r"list-compress-depth")
    for name in ("type/list", "type/list-2", "type/list-3", "sort"):
        path = os.path.join(source, "tests", "unit", name + ".tcl")
        with open(path, encoding="utf-8") as file:
            lines = file.read().split("\n")
        kept = [line for line in lines if not option.search(line)]
        if kept != lines:
            with open(path, "w", encoding="utf-8") as file:
                file.write("\n".join(kept))


def let_maxmemory_run(source):
    """The unit `maxmemory` skips an external server, because it changes that server's options. Each
    unit here has a server of its own. The tests that start replicas stay skipped."""
    path = os.path.join(source, "tests", "unit", "maxmemory.tcl")
    with open(path, encoding="utf-8") as file:
        text = file.read()
    opened = re.sub(r'(?m)^start_server {tags {"maxmemory[" ]+external:skip"}}',
                    'start_server {tags {"maxmemory"}}', text)
    if opened != text:
        with open(path, "w", encoding="utf-8") as file:
            file.write(opened)


def let_waits_stretch(source):
    """Some tests wait only a second for a condition. SUITE_STRETCH multiplies all such waits."""
    path = os.path.join(source, "tests", "support", "test.tcl")
    with open(path, encoding="utf-8") as file:
        text = file.read()
    head = "proc wait_for_condition {maxtries delay e _else_ elsescript} {\n"
    line = "    catch {set maxtries [expr {$maxtries * $::env(SUITE_STRETCH)}]}\n"
    if line not in text:
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace(head, head + line))


def let_readers_block(source):
    """Some tests of streams send a blocking read, and at once delete its key through another
    connection. They expect the read to come first, but nothing orders two connections. So each now
    waits until its reader is blocked."""
    path = os.path.join(source, "tests", "unit", "type", "stream-cgroups.tcl")
    with open(path, encoding="utf-8") as file:
        text = file.read()
    ordered = re.sub(r"(?m)^( +)\$rd XREAD.* BLOCK 0 .*\n(?= +r )",
                     r"\g<0>\1wait_for_blocked_clients_count 1\n", text)
    if ordered != text:
        with open(path, "w", encoding="utf-8") as file:
            file.write(ordered)


def for_cartwheel(source):
    """Returns the directory of a copy of the suite, which expects the replies of Redis 7.4."""
    return source + "-updated"


def update_copy(source):
    """Writes only files that differ, because another run may be reading them."""
    tests = pathlib.Path(source, "tests")
    copy = pathlib.Path(for_cartwheel(source), "tests")
    if not copy.exists():
        shutil.copytree(tests, copy)
    for path in tests.rglob("*.tcl"):
        text = path.read_text("latin-1")
        for unit, pattern, new in SUITE_EDITS:
            if path == tests / "unit" / (unit + ".tcl"):
                text, count = re.subn(pattern, new, text)
                assert count > 0, "%s has no %s" % (path, pattern)
        copied = copy / path.relative_to(tests)
        if copied.read_text("latin-1") != text:
            copied.write_text(text, "latin-1")


def fetch():
    """Returns the directory of the unpacked sources. The first call downloads them."""
    cache = os.path.abspath(cache_directory())
    source = os.path.join(cache, "src")
    suite = os.path.join(source, "tests", "test_helper.tcl")
    os.makedirs(cache, exist_ok=True)
    with open(os.path.join(cache, "lock"), "w", encoding="utf-8") as lock, \
            contextlib.closing(lock):
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(suite):
            for tool in ("apt-get", "dpkg-source"):
                if shutil.which(tool) is None:
                    raise SourcesMissing("%s is not installed" % tool)
            with open(os.path.join(cache, "fetch.log"), "w", encoding="utf-8") as log:
                download(cache, log)
                unpack(cache, log)
        if not os.path.exists(suite):
            raise SourcesMissing("%s is not there" % suite)
        leave_out_list_compression(source)
        let_maxmemory_run(source)
        let_waits_stretch(source)
        let_readers_block(source)
        update_copy(source)
    return source
