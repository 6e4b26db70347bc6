"""Reads the replies of a pipeline, and tells whether one says the same as Redis's."""

import re

from same_bytes import without_lags

from cluster import encoded

LAST = b"the end of the pipeline"


def send_all(connection, commands):
    connection.send_bytes(b"".join(commands) + encoded("ECHO", LAST))


def receive_all(connection):
    """The bytes of each reply to the commands of send_all."""
    data = bytearray()
    while not data.endswith(LAST + b"\r\n"):
        part = connection.socket.recv(1 << 20)
        if not part:
            raise ConnectionError("closed by the server")
        data += part
    return split(bytes(data))[:-1]


def split(data):
    replies = []
    at = 0
    while at < len(data):
        begin, left = at, 1
        while left:
            kind, number = data[at], at + 1
            at = data.index(b"\n", at) + 1
            left -= 1
            if kind in b"$*~%" and (size := int(data[number:at])) >= 0:
                if kind in b"$":
                    at += size + 2
                else:
                    left += 2 * size if kind in b"%" else size
        replies.append(data[begin:at])
    return replies


def same_members(expected, got):
    """Cartwheel has Redis's order only for a set of integers, which both sort."""
    (head, _, theirs), (own_head, _, ours) = expected.partition(b"\n"), got.partition(b"\n")
    members = split(theirs)
    numbers = [re.fullmatch(rb"\$\d+\r\n(0|-?[1-9]\d*)\r\n", member) for member in members]
    is_fixed = all(numbers) and numbers == sorted(numbers, key=lambda number: int(number[1]))
    return not is_fixed and head == own_head and sorted(members) == sorted(split(ours))


def same_page(expected, got):
    last = b"*2\r\n$1\r\n0\r\n"
    return got.startswith(last) and same_members(expected[len(last):], got[len(last):])


def same_without(pattern):
    masked = re.compile(pattern)
    return lambda expected, got: masked.sub(b"?", expected) == masked.sub(b"?", got)


def same_stream_facts(expected, got):
    is_same = same_without(rb"(idle|inactive|radix-tree-keys|radix-tree-nodes)\r\n:\d+|:\d{13}\r")
    return is_same(without_lags(expected), without_lags(got))


# The commands whose replies may differ in their bytes.
LOOSE = {
    **dict.fromkeys(b"KEYS SDIFF SINTER SMEMBERS SPOP SRANDMEMBER SUNION".split(), same_members),
    b"SSCAN": same_page,
    b"XPENDING": same_without(rb":\d+(?=\r\n:)"),  # idle times
    b"XINFO": same_stream_facts,
}


def words_in(command):
    return [word.partition(b"\n")[2][:-2] for word in split(command.partition(b"\n")[2])]


def says_the_same(command, expected, got):
    if expected == got:
        return True
    is_same = LOOSE.get(command.split(b"\r\n", 3)[2])
    return is_same is not None and is_same(expected, got)
