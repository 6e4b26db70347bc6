"""COMMAND INFO and COMMAND DOCS must match Redis 7.4 for every command that it has too.

That includes subcommands. The tests compare arity, flags, key positions, ACL categories, key
specifications and arguments."""

import unittest

from cluster import Cluster, RedisServer
from reference_redis import require_7_4

FIELDS = {1: "arity", 2: "flags", 3: "first key", 4: "last key", 5: "step", 6: "ACL categories",
          8: "key specifications"}

# (command, field): Cartwheel's value, and the reason.
DIFFERENCES = {
    (name, "flags"): (["write", "fast"], "no `denyoom`: an expiry must be able to free a full node")
    for name in ("hexpire", "hexpireat", "hpexpire", "hpexpireat")}

NO_ARGUMENTS = "Redis tells no arguments"
LATER_FILTERS = (
    " 'NAME' name:string{optional} 'IDLE' idle:integer{optional} "
    "'FLAGS' flags:string{optional} 'LIB-NAME' lib-name:string{optional} "
    "'LIB-VER' lib-ver:string{optional} 'DB' db:integer{optional} 'CAPA' capa:string{optional} "
    "'IP' ip:string{optional} 'NOT-TYPE' not-type:string{optional} "
    "'NOT-ID' not-client-id:integer{optional,multiple} 'NOT-USER' not-username:string{optional} "
    "'NOT-ADDR' not-addr:string{optional} 'NOT-LADDR' not-laddr:string{optional} "
    "'NOT-NAME' not-name:string{optional} 'NOT-FLAGS' not-flags:string{optional} "
    "'NOT-LIB-NAME' not-lib-name:string{optional} 'NOT-LIB-VER' not-lib-ver:string{optional} "
    "'NOT-DB' not-db:integer{optional} 'NOT-CAPA' not-capa:string{optional} "
    "'NOT-IP' not-ip:string{optional}")

# The arguments of COMMAND DOCS that differ, as `told` writes them, and the reason.
DIFFERENT_ARGUMENTS = {
    "debug": ("subcommand:string arg:string{optional}", NO_ARGUMENTS),
    "migrate": ("host:string port:integer "
                "key-selector:oneof(key:key#0 '\"\"' empty-string:pure-token) "
                "destination-db:integer timeout:integer 'COPY' copy:pure-token{optional} "
                "'REPLACE' replace:pure-token{optional} "
                "authentication:oneof('AUTH' auth=password:string 'AUTH2' "
                "auth2:block(username:string password:string)){optional} "
                "'KEYS' keys=key:key#1{optional,multiple}",
                "Redis has an empty token for the empty key"),
    "replconf": ("option_value:block(option:string value:string){optional,multiple}", NO_ARGUMENTS),
}

REFERENCES = (" condition:oneof('KEEPREF' keepref:pure-token 'DELREF' delref:pure-token "
              "'ACKED' acked:pure-token){optional}")
# Options of Redis 8 and Valkey: the argument of Redis 7.4 that each follows, and the option.
LATER_ARGUMENTS = {
    "bitop": ("not:pure-token", " 'DIFF' diff:pure-token 'DIFF1' diff1:pure-token "
              "'ANDOR' andor:pure-token 'ONE' one:pure-token"),
    "client|kill": ("maxage:integer{optional}", LATER_FILTERS),
    "client|list": ("client-id:integer{optional,multiple}",
                    " 'USER' username:string{optional} 'ADDR' addr:string{optional} "
                    "'LADDR' laddr:string{optional} "
                    "'SKIPME' skipme:oneof('YES' yes:pure-token 'NO' no:pure-token){optional} "
                    "'MAXAGE' maxage:integer{optional}" + LATER_FILTERS),
    "set": ("xx:pure-token", " 'IFEQ' ifeq-value:string 'IFNE' ifne-value:string "
            "'IFDEQ' ifdeq-digest:string 'IFDNE' ifdne-digest:string"),
    "xadd": ("nomkstream:pure-token{optional}", REFERENCES),
    "xreadgroup": ("milliseconds:integer{optional}", " 'CLAIM' min-idle-time:integer{optional}"),
    "xtrim": ("count:integer{optional}", REFERENCES),
    "zscan": ("count:integer{optional}", " 'NOSCORES' noscores:pure-token{optional}"),
    **dict.fromkeys(("zinter", "zinterstore", "zunion", "zunionstore"),
                    ("max:pure-token", " 'COUNT' count:pure-token")),
}


def text(value):
    if isinstance(value, dict):
        return {text(key): text(part) for key, part in value.items()}
    if isinstance(value, list):
        return [text(part) for part in value]
    return value.decode() if isinstance(value, bytes) else value


def without_notes(specifications):
    """Key specifications as maps. Redis's notes are prose of its own."""
    maps = [dict(zip(flat[::2], flat[1::2])) for flat in specifications]
    for entry in maps:
        entry.pop("notes", None)
    return maps


def commands(server):
    """Returns COMMAND's entry for each command and subcommand, by full name."""
    found = {}

    def add(row):
        found[row[0]] = row[:8] + [without_notes(row[8])]
        for subcommand in row[9]:
            add(subcommand)
    with server.connect() as connection:
        for row in text(connection.call("COMMAND")):
            add(row)
    return found


def as_map(value):
    """A map is a flat array in RESP2."""
    return value if isinstance(value, dict) else dict(zip(value[::2], value[1::2]))


def told(arguments):
    """Writes COMMAND DOCS' arguments as a line: "key:key#0 EX seconds:integer{optional}". Omits the
    version that introduced an argument, because our rows lack it."""
    words = []
    for argument in map(as_map, arguments):
        argument = dict(argument)
        for field in ("since", "deprecated_since"):
            argument.pop(field, None)
        name = argument.pop("name")
        shown = argument.pop("display_text", name)
        word = (name if shown == name else name + "=" + shown) + ":" + argument.pop("type")
        if "token" in argument:
            word = repr(argument.pop("token")) + " " + word
        if "key_spec_index" in argument:
            word += "#%d" % argument.pop("key_spec_index")
        if "arguments" in argument:
            word += "(" + told(argument.pop("arguments")) + ")"
        if "flags" in argument:
            word += "{" + ",".join(argument.pop("flags")) + "}"
        assert not argument, "a field that is not compared: %s" % argument
        words.append(word)
    return " ".join(words)


def documents(server, protocol):
    """By full name: since, group and arguments of each command and subcommand in COMMAND DOCS."""
    found = {}

    def add(documented):
        for name, fields in as_map(documented).items():
            fields = as_map(fields)
            found[name] = (fields["since"], fields["group"], told(fields.get("arguments", [])))
            add(fields.get("subcommands", []))
    with server.connect() as connection:
        connection.call("HELLO", protocol)
        add(text(connection.call("COMMAND", "DOCS")))
    return found


def bytes_of_arguments(server, protocol):
    """SORT's arguments use every feature except nested groups, and have no versions."""
    with server.connect() as connection:
        connection.call("HELLO", protocol)
        reply = connection.raw("COMMAND", "DOCS", "sort")
        return reply[reply.index(b"$9\r\narguments\r\n"):]


class CommandTable(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with Cluster(1) as cluster, RedisServer(program=require_7_4()) as redis:
            cls.ours = commands(cluster.nodes[0])
            cls.theirs = commands(redis)
            cls.documents = {protocol: (documents(cluster.nodes[0], protocol),
                                        documents(redis, protocol)) for protocol in (2, 3)}
            cls.bytes = {protocol: (bytes_of_arguments(cluster.nodes[0], protocol),
                                    bytes_of_arguments(redis, protocol)) for protocol in (2, 3)}

    def test_shared_commands_are_described_alike(self):
        shared = sorted(self.ours.keys() & self.theirs.keys())
        self.assertGreater(len(shared), 100)
        differing = {}
        for name in shared:
            for field, what in FIELDS.items():
                if self.ours[name][field] != self.theirs[name][field]:
                    differing[name, what] = self.ours[name][field]
        expected = {key: value for key, (value, _) in DIFFERENCES.items()}
        self.maxDiff = None
        self.assertEqual(differing, expected)

    def test_shared_commands_are_documented_alike(self):
        expected = {name: value for name, (value, _) in DIFFERENT_ARGUMENTS.items()}
        self.maxDiff = None
        for ours, theirs in self.documents.values():
            for name, (before, option) in LATER_ARGUMENTS.items():
                expected[name] = theirs[name][2].replace(before, before + option)
            self.assertEqual(ours.keys(), self.ours.keys())
            shared = ours.keys() & theirs.keys()
            # HELP is as old as its container, which our rows do not say.
            self.assertEqual({name: ours[name][:2] for name in shared
                              if ours[name][:2] != theirs[name][:2] and not name.endswith("|help")},
                             {"swapdb": ("4.0.0", "generic")})
            self.assertEqual({name: ours[name][2] for name in sorted(shared)
                              if ours[name][2] != theirs[name][2]}, expected)

    def test_arguments_have_the_types_of_redis(self):
        for ours, theirs in self.bytes.values():
            self.assertEqual(ours, theirs)

    def test_commands_that_redis_lacks_are_listed(self):
        """A misspelt name, or a subcommand that only later versions have, would stand out."""
        extra = {name for name in self.ours.keys() - self.theirs.keys()
                 if not name.startswith(("dyn.", "sentinel", "json.", "bf.", "ft.", "hotkeys",
                                         "commandlog", "cluster|slot-stats"))}
        self.assertEqual(extra, {"delifeq", "msetex", "hgetdel", "hgetex", "hsetex", "client|capa",
                                 "delex", "digest", "script|show", "xackdel", "xdelex", "xnack",
                                 "increx"})


if __name__ == "__main__":
    unittest.main()
