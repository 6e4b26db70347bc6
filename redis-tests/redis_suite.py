#!/usr/bin/python3
"""Runs Redis 7.0.15's own test suite, as a black box, against a ring of three Cartwheel nodes.

Each unit gets a harness process and a fresh ring. The suite works in database 9, whose keys share a
slot. The units about logins and TLS start their own servers, each a lone node.

    redis_suite.py [UNIT]...          default: all; a unit is named as in the table, e.g. `string`
                   --quick            without the tests that take most of the time
                   --tls              the rings take only TLS
                   --strict           their databases are strict, except for 0 and caches
                   --baseline         on redis-server instead
                   --check-reasons    checks the skip file instead: if a skipped test needs, say,
                                      lists, it must fail on a redis-server without them
                   --skip FILE        default: redis_suite.skip beside this
                   --jobs N           units run at a time; default 1
                   --write DOCUMENT   puts the table into it, after a run of all units
                   --logs DIRECTORY   default: logs in the cache (suite_sources.py)

The program finds out once which tests redis-server passes, and caches that list. If such a test is
neither skipped nor passed, it counts as failed, even if it never ran.

The exit status is 1 if a test failed, and 2 if the skip file is wrong. It is 77 if the suite is not
available."""

import argparse
import collections
import concurrent.futures
import contextlib
import json
import os
import subprocess
import sys

import document
import speed
import suite_harness
import suite_sources
from cluster import BINARY, Cluster, RedisServer, wait_until

Unit = collections.namedtuple("Unit", "name path without at_home cache starts_servers",
                              defaults=[None, False, False, False])

HERE = os.path.dirname(os.path.abspath(__file__))
# All units in which redis-server passes a test. `without` skips a whole unit, with a reason as in
# the skip file. `at_home` marks a unit whose tests set options at the home of their keys. A
# `cache` unit runs against one node with the memory engine.
UNITS = [
    Unit("string", "unit/type/string"),
    Unit("incr", "unit/type/incr"),
    Unit("expire", "unit/expire"),
    Unit("keyspace", "unit/keyspace"),
    Unit("protocol", "unit/protocol"),
    Unit("scan", "unit/scan"),
    Unit("quit", "unit/quit"),
    Unit("pubsub", "unit/pubsub"),
    Unit("multi", "unit/multi"),
    Unit("introspection", "unit/introspection"),
    Unit("introspection-2", "unit/introspection-2"),
    Unit("info-command", "unit/info-command"),
    Unit("slowlog", "unit/slowlog"),
    Unit("bitops", "unit/bitops"),
    Unit("bitfield", "unit/bitfield"),
    Unit("hyperloglog", "unit/hyperloglog"),
    Unit("other", "unit/other"),
    Unit("dump", "unit/dump"),
    Unit("pause", "unit/pause"),
    Unit("latency-monitor", "unit/latency-monitor"),
    Unit("list", "unit/type/list"),
    Unit("list-3", "unit/type/list-3"),
    Unit("hash", "unit/type/hash"),
    Unit("set", "unit/type/set"),
    Unit("zset", "unit/type/zset"),
    Unit("geo", "unit/geo"),
    Unit("stream", "unit/type/stream", at_home=True),
    Unit("stream-cgroups", "unit/type/stream-cgroups"),
    Unit("sort", "unit/sort"),
    Unit("lazyfree", "unit/lazyfree"),
    Unit("violations", "unit/violations"),
    Unit("scripting", "unit/scripting"),
    Unit("functions", "unit/functions"),
    Unit("tracking", "unit/tracking"),
    Unit("maxmemory", "unit/maxmemory", cache=True),
    Unit("acl", "unit/acl", starts_servers=True),
    Unit("acl-v2", "unit/acl-v2", starts_servers=True),
    Unit("auth", "unit/auth", starts_servers=True),
    Unit("tls", "unit/tls", starts_servers=True),
]
# This test runs but does not count. The next test needs the key that it moves.
RUN_ANYWAY = {"MOVE basic usage"}
# In a strict database, an EXEC deletes the keys of its FLUSHDB one by one. And it serves blocked
# clients before its commands without keys run.
NOT_IF_STRICT = [
    "flushdb tracking invalidation message is not interleaved with transaction response",
    "SLOWLOG - Rewritten commands are logged as their original command",
]
POLICIES = ["allkeys-random", "allkeys-lru", "allkeys-lfu", "volatile-lru", "volatile-lfu",
            "volatile-random", "volatile-ttl"]
# These take most of their units' time: --quick leaves them out.
SLOW = [
    "Corrupted sparse HyperLogLogs doesn't cause overflow and out-of-bounds with ZERO opcode",
    "Fuzzing dense/sparse encoding: Redis should always detect errors",
    "PFCOUNT multiple-keys merge returns cardinality of union #1",
    "PFCOUNT multiple-keys merge returns cardinality of union #2",
    "PIPELINING stresser (also a regression for the old epoll bug)",
    "MIGRATE cached connections are released after some time",
    "SCAN regression test for issue #4906",
    "UNLINK can reclaim memory in background",
    "FLUSHDB ASYNC can reclaim memory in background",
    "GEOSEARCH fuzzy test - byradius",
    "GEOSEARCH fuzzy test - bybox",
    "GEOSEARCH box edges fuzzy test",
    "ZDIFF fuzzing - listpack",
    "ZDIFF fuzzing - skiplist",
    "ZSET skiplist order consistency when elements are moved",
    "XDEL fuzz test",
    "XRANGE fuzzing",
    "EVAL does not leak in the Lua stack",
    *("maxmemory - is the memory limit honoured? (policy %s)" % policy for policy in POLICIES[1:]),
    *("maxmemory - only allkeys-* should remove non-volatile keys (%s)" % policy
      for policy in POLICIES),
    *("maxmemory - policy %s should only remove volatile keys." % policy for policy in POLICIES),
]
# These fail if one of their steps takes a second or less too long. Only timed runs have them.
TIMED = [
    "EXPIRE - set timeouts multiple times",
    "EXPIRE - It should be still possible to read 'x'",
    "SETEX - Overwrite old key",
    "PERSIST can undo an EXPIRE",
    "EXPIRE precision is now the millisecond",
    "PTTL returns time to live in milliseconds",
    "Redis should actively expire keys incrementally",
    "RESTORE can set an absolute expire",
    "Keyspace notifications: general events test",
    "WATCH will consider touched expired keys",
    "SLOWLOG - RESET subcommand works",
    "BRPOPLPUSH timeout",
    *("%s: with non-integer timeout" % pop for pop in ("BLPOP", "BRPOP", "BLMPOP_LEFT",
                                                       "BLMPOP_RIGHT")),
]

# To take a feature from a redis-server, we disable these ACL categories and these commands.
# FUNCTION FLUSH stays, because the harness begins with it.
WITHOUT = {
    "RDB": ([], ["save", "bgsave"]),
    "replication": ([], ["sync", "psync", "replicaof", "slaveof", "failover"]),
}
OF_ALL_TYPES = {"sort", "sort_ro", "function"}

NEVER_RAN = "never ran"
BEGIN = "<!-- The table of `make redis-suite` -->"
END = "<!-- end of the table -->"


class Row:
    """The results of a unit's tests."""

    def __init__(self, unit, baseline, skips, outcome):
        self.unit = unit
        self.total = sum(baseline.values())
        self.skipped = collections.Counter()
        self.passed = 0
        self.failed = []  # (test, failure message)
        self.early = outcome.early
        self.seconds = outcome.seconds
        for name, times in baseline.items():
            if name in skips:
                self.skipped[suite_harness.kind(skips[name])] += times
                continue
            passed = min(outcome.passed[name], times)
            details = outcome.failed.get(name, []) + [NEVER_RAN] * times
            self.passed += passed
            self.failed += [(name, detail) for detail in details[:times - passed]]
        for name, details in outcome.failed.items():
            if name not in baseline:
                self.failed += [(name, "not a test on redis-server: " + detail)
                                for detail in details]

    def good(self):
        return not self.failed and not self.early


def home_of(ring, strict):
    """Returns the home of the database in which the suite works."""
    with ring.nodes[0].connect() as connection:
        connection.call("SELECT", 9)
        identity, _, port, *_ = connection.call("DYN.PREFLIST", "key")[0]
        if strict:  # strict homes spread over the replicas, unless an operator has chosen one
            wait_until(lambda: connection.ask("DYN.STRICT", 9, "HOME", identity) == "OK",
                       "the home moves")
    return next(node for node in ring.nodes if node.port == port)


def ring_options():
    """Returns the options of the suite's redis-server that this build of Cartwheel has too."""
    text = subprocess.run([BINARY, "--help"], capture_output=True, text=True, check=True).stdout
    return {"enable_debug_command": "yes"} if "--enable-debug-command" in text else {}


class Suite:
    """The suite's sources, the logs, and the tests that redis-server passes. The tests in `slow` do
    not run at all."""

    def __init__(self, source, logs, skips, slow=(), tls=False, strict=False):
        self.options = {"strict": "1-15"} if strict else {}
        self.tls = tls
        self.source = source
        self.logs = logs
        self.skips = skips
        self.slow = set(slow)

    def log(self, unit, what):
        directory = os.path.join(self.logs, what.replace(" ", "-"))
        os.makedirs(directory, exist_ok=True)
        return os.path.join(directory, unit.name + ".log")

    def on_redis(self, unit, what="redis-server", options=(), **choice):
        """A run against a fresh redis-server."""
        if unit.starts_servers:
            return self.on_own_servers(self.source, unit, "redis-server", what, **choice)
        with RedisServer("--enable-debug-command", "yes", "--enable-protected-configs", "yes",
                         "--enable-module-command", "yes", *options) as server:
            return suite_harness.run_unit(self.source, unit, server.port, self.log(unit, what),
                                          **choice)

    def on_own_servers(self, source, unit, program, what, **choice):
        with suite_harness.own_copy(source, program) as (copy, _):
            return suite_harness.run_unit(copy, unit, None, self.log(unit, what),
                                          tls=self.tls or unit.name == "tls", **choice)

    def baseline(self, unit):
        """Returns how often redis-server passes each test of the unit. Caches the result."""
        path = os.path.join(self.source, "passed-without-%d" % len(self.slow), unit.name + ".json")
        if os.path.exists(path):
            with open(path, encoding="utf-8") as file:
                kept = json.load(file)
            if kept["flags"] == suite_harness.FLAGS and kept.get("slow") == sorted(self.slow):
                return collections.Counter(kept["tests"])
        outcome = self.on_redis(unit, skip=self.slow)
        if outcome.early:
            raise RuntimeError("%s on redis-server: %s" % (unit.name, outcome.early))
        tests = {name: outcome.passed[name] for name in outcome.names()}
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            json.dump({"flags": suite_harness.FLAGS, "slow": sorted(self.slow), "tests": tests},
                      file)
        return collections.Counter(tests)

    def skips_of(self, unit):
        """Returns {test: reason} for the skipped tests."""
        if unit.without:
            return dict.fromkeys(self.baseline(unit), unit.without)
        return self.skips.get(unit.path, {})

    def on_ring(self, unit):
        """Runs the unit through one node of a fresh ring, and returns the Outcome. The node
        varies."""
        if unit.without:
            return suite_harness.Outcome()
        skips = self.slow | set(self.skips_of(unit)) - RUN_ANYWAY
        source = suite_sources.for_cartwheel(self.source)
        if unit.starts_servers:
            return self.on_own_servers(source, unit, os.path.join(HERE, "suite_server.py"),
                                       "cartwheel", skip=skips)
        nodes, options = (1, {"engine": "memory"}) if unit.cache else (3, dict(self.options))
        with contextlib.ExitStack() as stack:
            if self.tls:
                source, authority = stack.enter_context(suite_harness.own_copy(source))
                options.update(authority.options(), tls=authority.client())
            ring = stack.enter_context(Cluster(nodes, **options, **ring_options()))
            node = (home_of(ring, "strict" in options) if unit.at_home
                    else ring.nodes[UNITS.index(unit) % len(ring.nodes)])
            outcome = suite_harness.run_unit(source, unit, node.port, self.log(unit, "cartwheel"),
                                             skip=skips, tls=self.tls)
            ended = [other.log()[-600:] for other in ring.nodes
                     if other.process.poll() is not None]
        outcome.early += ["a node ended: " + log for log in ended]
        return outcome

    def rows(self, units, jobs):
        """Runs the units, `jobs` at a time, and reports their results."""
        # This unit takes as long as many others together, so it starts first.
        queue = sorted(units, key=lambda unit: unit.name != "hyperloglog")
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            outcomes = {unit: pool.submit(self.on_ring, unit) for unit in queue}
            baselines = {unit: pool.submit(self.baseline, unit) for unit in queue}
        return [Row(unit, baselines[unit].result(), self.skips_of(unit), outcomes[unit].result())
                for unit in units]

    def unknown_skips(self, units):
        """Lines of the skip file that leave out tests which the units do not have."""
        return ["%s | %s: no such test" % (unit.path, name) for unit in units
                for name in self.skips.get(unit.path, {}) if name not in self.baseline(unit)]

    def wrong_reasons(self, unit):
        """Lists the unit's skipped tests that pass without the feature that they supposedly
        need."""
        skips = {name: reason.split(", ") for name, reason in
                 self.skips.get(unit.path, {}).items()
                 if not reason.startswith(suite_harness.DIFFERENCE)}
        baseline = self.baseline(unit)
        if not skips or unit.starts_servers:
            return []
        # A failed test may leave a mess for the next. So run alone the tests that can run alone.
        outcome = self.on_redis(unit, "with all", only=skips)
        alone = {name for name in skips if outcome.passed[name] == baseline[name]}
        wrong = []
        for thing in WITHOUT:
            named = {name for name, things in skips.items() if thing in things}
            for names, choice in ((named & alone, {"only": named & alone}),
                                  (named - alone, {"skip": set(skips) - named})):
                if names:
                    outcome = self.on_redis(unit, "without " + thing, without(thing), **choice)
                    wrong += ["%s: passes without %s" % (name, thing) for name in sorted(names)
                              if outcome.passed[name] == baseline[name]]
        return wrong


def without(thing):
    """Returns the options for a redis-server without the commands of `thing`."""
    categories, commands = WITHOUT[thing]
    with RedisServer() as server, server.connect() as connection:
        for category in categories:
            listed = connection.call("COMMAND", "LIST", "FILTERBY", "ACLCAT", category)
            commands = commands + [name.decode().split("|")[0] for name in listed]
    options = []
    for name in sorted(set(commands) - OF_ALL_TYPES):
        options += ["--rename-command", name, ""]
    return options


def said(detail):
    """Returns a failure as one line. If an error is no failed assertion, the harness prints it
    twice: without its first ten characters, then in full."""
    lines = detail.strip().splitlines() or [""]
    full = len(lines) > 1 and lines[1].endswith(lines[0]) and lines[1]
    return "".join(c if c.isprintable() else "?" for c in (full or lines[0])[:150])


def left_out(row):
    return ", ".join("%d %s" % (times, reason) for reason, times in sorted(row.skipped.items()))


def print_rows(rows):
    print("%-16s %6s %7s %7s %8s %6s  %s" % ("unit", "redis", "passed", "failed", "skipped",
                                             "s", "what was left out"))
    for row in rows:
        note = left_out(row) + ("" if row.good() else " FAILED") + \
            (" ENDED EARLY" if row.early else "")
        print("%-16s %6d %7d %7d %8d %6.0f  %s" %
              (row.unit.name, row.total, row.passed, len(row.failed), sum(row.skipped.values()),
               row.seconds, note))
    for row in rows:
        for text in row.early:
            print("\n%s ended early: %s" % (row.unit.name, text[:700]))
        if row.failed:
            print("\n%s failed:" % row.unit.name)
        for name, detail in row.failed:
            if detail != NEVER_RAN:
                print("  %s: %s" % (name, said(detail)))
        lost = [name for name, detail in row.failed if detail == NEVER_RAN]
        if lost:
            print("  and %d never ran, from '%s' to '%s'" % (len(lost), lost[0], lost[-1]))
    sys.stdout.flush()


def markdown(rows):
    """Returns the table for the document, with its total."""
    lines = ["Cartwheel passes **%d of the %s tests** that redis-server passes." %
             (sum(row.passed for row in rows), format(sum(row.total for row in rows), ",")),
             "",
             "| unit | tests on redis-server | passed | failed | skipped |",
             "|---|---|---|---|---|"]
    for row in rows:
        lines.append("| %s | %d | %d | %d | %s |" %
                     (row.unit.name, row.total, row.passed, len(row.failed), left_out(row)))
    return "\n".join(lines)


def check_reasons(suite, units):
    wrong = ["%s | %s" % (unit.path, text) for unit in units for text in suite.wrong_reasons(unit)]
    print("\n".join(wrong) or "every test that is left out needs what is said")
    return 2 if wrong else 0


def run(suite, units, arguments):
    if arguments.baseline:
        for unit in units:
            outcome = suite.on_redis(unit)
            print("%-16s %4d passed, %d failed, %d left out by tags, %.0f s%s" % (
                unit.name, sum(outcome.passed.values()), len(outcome.failed), outcome.ignored,
                outcome.seconds, ", ENDED EARLY" if outcome.early else ""), flush=True)
        return 0
    if arguments.check_reasons:
        return check_reasons(suite, units)
    rows = suite.rows(units, arguments.jobs)
    print_rows(rows)
    unknown = suite.unknown_skips(units)
    if unknown:
        print("\n".join(unknown))
        return 2
    if arguments.write and units == UNITS:
        document.write(arguments.write, BEGIN, END, markdown(rows))
    return 0 if all(row.good() for row in rows) else 1


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("units", nargs="*", metavar="UNIT")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--tls", action="store_true")
    parser.add_argument("--strict", action="store_true")
    parser.add_argument("--baseline", action="store_true")
    parser.add_argument("--check-reasons", action="store_true")
    parser.add_argument("--skip", default=os.path.join(HERE, "redis_suite.skip"))
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--write")
    parser.add_argument("--logs")
    arguments = parser.parse_args()
    known = {unit.name: unit for unit in UNITS}
    for name in arguments.units:
        if name not in known:
            parser.error("no unit '%s': %s" % (name, " ".join(known)))
    units = [known[name] for name in arguments.units] or UNITS
    if arguments.quick:
        units = [unit for unit in units if not unit.without]
    try:
        if lack := suite_harness.lack():
            raise suite_sources.SourcesMissing(lack)
        source = suite_sources.fetch()
        skips = suite_harness.read_skips(arguments.skip)
    except suite_sources.SourcesMissing as error:
        print("skipped: Redis's test suite did not run: %s" % error)
        return 77
    except suite_harness.SkipFileError as error:
        print(error)
        return 2
    logs = arguments.logs or os.path.join(suite_sources.cache_directory(), "logs")
    slow = (SLOW if arguments.quick else []) + ([] if speed.TIMED else TIMED)
    slow += NOT_IF_STRICT if arguments.strict else []
    return run(Suite(source, logs, skips, slow, arguments.tls, arguments.strict), units, arguments)


if __name__ == "__main__":
    sys.exit(main())
