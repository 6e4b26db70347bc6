"""All that the tests allow for because they compare with Redis 7.0, while Cartwheel answers as
Redis 7.4 does. Beside Redis 7.4, nothing here has an effect (reference_redis.py).

A connection to Redis 7.0 gives the replies of 7.4. Where that cannot be done, a function here
compares. SUITE_EDITS does the same for the replies that the Tcl suite of 7.0 expects."""

import re
from collections.abc import Sequence
from typing import Any

from reference_redis import IS_OLDER
from resp_connection import Connection, ReplyError

Words = Sequence[Any]

# A pattern in an error or a string of 7.0, and the text of 7.4.
TEXTS = [
    (r"^NOPERM this user has (no permissions to run)", r"NOPERM User {user} has \1"),
    (r"^NOPERM this user has no permissions to access one of the (key|channel)s used as arguments",
     r"NOPERM No permissions to access a \1"),
    (r"^This user has no permissions", "User {user} has no permissions"),
    (r"^ERR The user executing the script can't run this command or subcommand",
     "ERR ACL failure in script: User {user} has no permissions to run the '{denied}' command"),
    (r"^ERR The user executing the script can't access at least one of the keys mentioned in the "
     r"command arguments", "ERR ACL failure in script: No permissions to access a key"),
    (r"^user default on nopass ~", "user default on nopass sanitize-payload ~"),
    (r"^ERR Unbalanced XREAD (list of streams: for each stream key an ID or) '\$'",
     r"ERR Unbalanced '{command}' \1 '{new_id}'"),
    (r"^ERR Invalid debug level", "ERR Invalid log level"),
    (r"^(ERR redis.set_repl\(\) requires) two arguments", r"\1 one argument"),
    (r"^    Prints this help.$", "    Print this help."),
]

# Commands that 7.0 takes, or refuses in other words, and the error of 7.4.
ERRORS = [
    (r"(SCAN|[HSZ]SCAN \S+) (-1)?", "ERR invalid cursor"),
    (r"ZSCAN one 0 NOVALUES", "ERR NOVALUES option can only be used in HSCAN"),
    (r"BITCOUNT nosuch a( b FOO BAR)?|BITCOUNT c1 -60 -70 FOO|BITPOS nosuch 0 a b c d",
     "ERR syntax error"),
    (r"BITPOS nosuch 1 a", "ERR value is not an integer or out of range"),
    (r"BLPOP a (inf|1e400|0x7FFFFFFFFFFFFF|9223372036854775807)", "ERR timeout is out of range"),
]
ENDED_WAITS = (b"-UNBLOCKED the stream key no", b"-NOGROUP the consumer group this client was")
DELETED_ID = b"-ERR The ID specified in XSETID is smaller than current max_deleted_entry_id\r\n"

# A unit of the Tcl suite, a pattern in its file, and what takes the pattern's place.
SUITE_EDITS = [
    ("acl", r"\*NOPERM\*channels\*", "NOPERM No permissions to access a channel"),
    ("acl", r"user hpuser on nopass (?=resetchannels &foo \+@all\})", r"\g<0>sanitize-payload "),
    ("acl", r"This user( has no permissions.*DRYRUN (\S+))", r"User \2\1"),
    ("acl", r"catch \{r ACL LIST\} e\s+assert_match \{\*I/O error\*\} \$e", "r ACL LIST"),
    ("acl-v2", r"\*NOPERM\*keys\*|NOPERM this user has no .* keys used as arguments",
     "NOPERM No permissions to access a key"),
    ("acl-v2", r"This user( has no permissions.*DRYRUN (\S+))", r"User \2\1"),
    ("introspection", r" multi=-1 (?=qbuf)", r"\g<0>watch=0 "),
    ("tracking", r"(?s)(track all declared keys.*?)MSET key2\{t\} 2 key1\{t\} 2.*?key1\{t\}\} ",
     r"\1MSET key2{t} 2 key1{t} 2 key3{t} 2\nassert_equal {invalidate key3{t}} "),
    ("tracking", r"(MSET key2\{t\} 3 key1\{t\} 3\n).*key2.*\n", r"\1"),
    ("type/stream-cgroups", r'(?s)(changed with transaction.*?)"\*no longer exists\*"',
     r'\1"WRONGTYPE*"'),
    ("type/stream-cgroups", r'(?s)(flushed DB.*?)"\*no longer exists\*"', r'\1"NOGROUP No such*"'),
]


def text_of(word: Any) -> str:
    return word.decode("latin-1") if isinstance(word, bytes) else str(word)


def in_place_of(command: Words) -> Words:
    """Returns a command that does in 7.0 what this one does in 7.4."""
    words = [text_of(word) for word in command]
    for pattern, error in ERRORS:
        if re.fullmatch(pattern, " ".join(words)):
            return ["EVAL", "return redis.error_reply(ARGV[1])", 0, error]
    if words[0].endswith("SCAN") and re.fullmatch(r" \d", words[-1]):
        return [*command[:-1], words[-1].strip()]
    if words[:2] == ["EVAL", "return redis.call('append', KEYS[1], 0.1)"]:
        return ["EVAL", words[1].replace("0.1", "'0.1'"), *command[2:]]
    if words[:2] == ["ACL", "SETUSER"] and words[-1][1:] == "@blocking":
        return [*command, words[-1][0] + "wait"]
    return command


def creations_of_consumer(command: Words) -> list[Words]:
    """The commands that create the consumer of a read or claim. Redis 7.0 needs them where the
    command finds nothing."""
    names = [text_of(word).upper() for word in command]
    if not IS_OLDER:
        return []
    if names[0] in ("XCLAIM", "XAUTOCLAIM"):
        return [["XGROUP", "CREATECONSUMER", *command[1:4]]]
    if names[0] != "XREADGROUP":
        return []
    group, first = names.index("GROUP") + 1, names.index("STREAMS") + 1
    keys = command[first:first + (len(command) - first) // 2]
    return [["XGROUP", "CREATECONSUMER", key, *command[group:group + 2]] for key in keys]


def stream_id(word: Any) -> tuple[int, int]:
    time, _, sequence = text_of(word).partition("-")
    return int(time), int(sequence or 0)


class UpdatedConnection(Connection):
    """A connection to Redis 7.0 with the replies of 7.4."""

    user = "default"
    last: Words = ("",)  # the last command that was sent

    def note(self, command: Words) -> Words:
        words = [text_of(word) for word in command]
        self.last = command
        if words[0].upper() == "AUTH" and len(words) == 3:
            self.user = words[1]
        if words[:2] == ["ACL", "DRYRUN"]:
            self.user = words[2]
        return in_place_of(command)

    def send(self, *arguments: Any) -> None:
        super().send(*self.note(arguments))

    def pipeline(self, commands: Sequence[Words]) -> Any:
        return super().pipeline([self.note(command) for command in commands])

    def read(self) -> tuple[bytes, Any]:
        raw, value = super().read()
        if not raw.startswith((b"-", b"+", b"$")) or value is None:
            return raw, value
        if raw.startswith(ENDED_WAITS):
            self.send(*self.last)  # as 7.4 does, which runs the command again
            return self.read()
        old = text = text_of(value)
        name = text_of(self.last[0]).lower()
        for pattern, new in TEXTS:
            if re.match(pattern, text):
                # The compared scripts are refused no other command than DECR.
                text = re.sub(pattern, new.format(
                    user=self.user, denied="decr", command=name,
                    new_id=">" if name == "xreadgroup" else "$"), text)
        if text == old:
            return raw, value
        data = text.encode("latin-1")
        if isinstance(value, bytes):
            return b"$%d\r\n%s\r\n" % (len(data), data), data
        return b"%s%s\r\n" % (raw[:1], data), type(value)(text)

    def sets_id_below_deleted(self, command: Words) -> bool:
        if "no such key" not in str(self.ask("XSETID", "not a stream", *command[2:])):
            return False  # its words are wrong
        facts = self.ask("XINFO", "STREAM", command[1])
        if isinstance(facts, ReplyError):
            return False
        facts = facts if isinstance(facts, dict) else dict(zip(facts[::2], facts[1::2]))
        return stream_id(command[2]) < stream_id(facts[b"max-deleted-entry-id"])

    def raw(self, *arguments: Any) -> bytes:
        words = [text_of(word).upper() for word in arguments]
        if words[0] == "XSETID" and len(words) > 2 and self.sets_id_below_deleted(arguments):
            return DELETED_ID
        reply: bytes = super().raw(*arguments)
        if words == ["ACL", "GETUSER", "DEFAULT"]:
            return re.sub(rb"2(\r\n\$2\r\non\r\n\$6\r\nnopass\r\n)",
                          rb"3\1$16\r\nsanitize-payload\r\n", reply)
        return reply


def is_of_later_redis(command: Words) -> bool:
    """Whether 7.4 gives a meaning to words that 7.0 refuses. The replies then stand in
    commands/tables/later_commands.py."""
    name, *words = map(text_of, command)
    return IS_OLDER and ((name.upper() in ("ZRANK", "ZREVRANK") and len(words) == 3) or
                         (name.upper() in ("XREAD", "XREADGROUP") and "+" in words))


def with_older_scores(command: Words, reply: bytes) -> bytes:
    """Gives the scores in Cartwheel's reply the 17 digits of 7.0."""
    def older(match: re.Match[bytes]) -> bytes:
        text = b"%.17g" % float(match[2])
        return b",%s\r" % text if match[1] == b"," else b"$%d\r\n%s\r" % (len(text), text)

    if not IS_OLDER or not text_of(command[0]).upper().startswith(("Z", "BZ")):
        return reply
    return re.sub(rb"(?m)^(,|\$\d+\r\n)(-?\d+(?:\.\d+|\d{17})(?:e[-+]\d+)?|-?\de[-+]\d+)\r", older,
                  reply)


def older_encoding(kind: str, encoding: bytes) -> bytes:
    """What 7.0 calls the encoding that Cartwheel names for a key of this type."""
    if not IS_OLDER or encoding != b"listpack":
        return encoding
    return {"list": b"quicklist", "set": b"hashtable"}.get(kind, encoding)
