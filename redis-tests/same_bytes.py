"""Runs commands against redis-server and Cartwheel. The replies must be the same bytes."""

import collections
import itertools
import re
import shlex
import time

from older_replies import creations_of_consumer, is_of_later_redis, text_of, with_older_scores


def words_of(line):
    """Shell words, with \\xNN inside double quotes."""
    words = []
    for word in shlex.split(line.replace("\\x", "\0x")):
        text = re.sub("\0x(..)", lambda match: chr(int(match.group(1), 16)), word)
        words.append(text.encode("latin-1"))
    return words


def commands_of(table):
    """Parses one command a line. Skips blank lines and lines that begin with #."""
    return [words_of(line) for line in table.splitlines()
            if line.strip() and not line.startswith("#")]


# Their replies have no order: Redis's follows from its encoding.
UNORDERED = {"HGETALL", "HKEYS", "HVALS", "HRANDFIELD", "HSCAN", "SDIFF", "SINTER",
             "SMEMBERS", "SPOP", "SRANDMEMBER", "SSCAN", "SUNION"}


# A table reads a TTL at most this many commands after it has set the expiry.
TTL_DISTANCE = 20


def without_field(reply, name):
    """Takes a field with a plain value out of each map in which it follows other plain fields."""
    plain = rb"(?:\$\d+\r\n[^\r]*|[:,][^\r]*)\r\n"
    field = rb"\$\d+\r\n%s\r\n%s" % (re.escape(name), plain)

    def shorter(match):
        return b"%s%d\r\n%s" % (match[1], int(match[2]) - (2 if match[1] == b"*" else 1), match[3])
    return re.sub(rb"([*%%])(\d+)\r\n((?:%s%s)+?)%s" % (plain, plain, field), shorter, reply)


def without_active_times(reply):
    """XINFO's reply without the fields that Redis 7.2 has added."""
    return without_field(without_field(reply, b"inactive"), b"active-time")


def without_lags(reply, names=(b"entries-read", b"lag")):
    """Hides the numbers of a group that Redis 7.0 estimates wrongly. commands/test_stream_lag.py
    checks those."""
    return re.sub(rb"(\r\n(?:%s)\r\n)(?::-?\d+|\$-1|_)\r" % b"|".join(names), rb"\1:0\r", reply)


def is_same(command, expected, got, seconds):
    """Whether two replies to a command say the same. Each server has counted a TTL down for at
    most `seconds`."""
    if re.search(r"(?i)^ttl\b|'ttl'", " ".join(map(text_of, command[:2]))):
        ttls = [re.fullmatch(rb":(\d+)\r\n", reply) for reply in (expected, got)]
        if all(ttls):
            return abs(int(ttls[0][1]) - int(ttls[1][1])) <= seconds + 0.5
    if text_of(command[0]).upper() not in UNORDERED:
        return expected in (got, with_older_scores(command, got))
    return got[:2] == expected[:2] and sorted(got.splitlines()) == sorted(expected.splitlines())


def differences(theirs, ours, commands, others=(), compared=lambda reply: reply):
    """Returns a text for each command whose replies differ. Empties both servers first. `others`
    are connections to further Cartwheel nodes, which are configured alike. `compared` extracts the
    part of a reply that must be the same."""
    theirs.call("FLUSHALL")
    ours.call("FLUSHALL")
    found = []
    began = collections.deque(maxlen=TTL_DISTANCE)
    for command in itertools.filterfalse(is_of_later_redis, commands):
        began.append(time.monotonic())
        expected = compared(theirs.raw(*command))
        for creation in () if expected.startswith(b"-") else creations_of_consumer(command):
            theirs.raw(*creation)
        if command[:2] == [b"CONFIG", b"SET"]:
            for other in others:
                other.call(*command)
        got = compared(ours.raw(*command))
        if not is_same(command, expected, got, time.monotonic() - began[0]):
            found.append("%r\n  redis     %r\n  cartwheel %r" % (
                " ".join(map(text_of, command))[:300], expected[:300], got[:300]))
    return found


def pipelined_differences(theirs, ours, commands):
    """Sends all commands at once. Returns (command, their reply, our reply) for each difference."""
    began = time.monotonic()
    for connection in (theirs, ours):
        connection.call("FLUSHALL")
        for command in commands:
            connection.send(*command)
    replies = [(command, theirs.read()[0], ours.read()[0]) for command in commands]
    seconds = time.monotonic() - began
    return [row for row in replies if not is_same(*row, seconds)]
