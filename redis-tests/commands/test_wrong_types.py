"""Every command on keys meets a key of every type, here and in redis-server. Both must refuse the
same calls with WRONGTYPE, and leave the same type behind. The calls are made from COMMAND DOCS."""

import shutil
import unittest

from cluster import Cluster, RedisServer, pairs

MAKERS = [("SET", "k", "1"), ("HSET", "k", "1", "1"), ("SADD", "k", "1"), ("ZADD", "k", "1", "1"),
          ("RPUSH", "k", "1"), ("XADD", "k", "1", "1", "1")]
GROUPS = (b"string", b"bitmap", b"hyperloglog", b"hash", b"set", b"sorted-set", b"geo", b"list",
          b"stream", b"generic")
# These are not about one server's keys, or exist only for Redis's own use.
LEFT_OUT = ("migrate", "restore-asking", "move")
KEY = object()


def words_of(arguments):
    """Yields only the required arguments of a call. KEY stands for each key."""
    for argument in map(pairs, arguments):
        if "optional" in argument.get("flags", []):
            continue
        if "token" in argument:
            yield argument["token"]
        if argument["type"] == b"key":
            yield KEY
        elif argument["type"] == b"oneof":
            yield from words_of(argument["arguments"][:1])
        elif argument["type"] == b"block":
            yield from words_of(argument["arguments"])
        elif argument["type"] != b"pure-token":
            yield "0.001" if argument["name"] == b"timeout" else "1"


def calls_of(documents):
    """For each key of each command, a call that names `k` there."""
    for name, document in pairs(documents).items():
        document = pairs(document)
        if document["group"] not in GROUPS or name in LEFT_OUT:
            continue
        yield from calls_of(document.get("subcommands", []))
        words = [*name.split("|"), *words_of(document.get("arguments", []))]
        for place in (i for i, word in enumerate(words) if word is KEY):
            yield ["k" if i == place else "other" if word is KEY else word
                   for i, word in enumerate(words)]


def outcome(connection, maker, call):
    connection.call("DEL", "k", "other")
    connection.call(*maker)
    refused = str(connection.ask(*call)).startswith("WRONGTYPE")
    # After EXPIRE and its family the key lives only a moment, so its type is not compared.
    is_brief = "expire" in call[0] or call[0].endswith("setex")
    return refused, None if is_brief else connection.call("TYPE", "k")


@unittest.skipUnless(shutil.which("redis-server"), "redis-server is not installed")
class WrongTypes(unittest.TestCase):

    def test_every_command_on_every_type(self):
        redis = RedisServer()
        self.addCleanup(redis.stop)
        ring = self.enterContext(Cluster(1))
        theirs = self.enterContext(redis.connect())
        ours = self.enterContext(ring.nodes[0].connect())
        ours.call("SELECT", 1)
        calls = list(calls_of(theirs.call("COMMAND", "DOCS")))
        self.assertGreater(len(calls), 190)
        found = [(maker[0], call) for call in calls for maker in MAKERS
                 if outcome(ours, maker, call) != outcome(theirs, maker, call)]
        self.assertEqual(found, [], "\n" + "\n".join(map(str, found)))


if __name__ == "__main__":
    unittest.main()
