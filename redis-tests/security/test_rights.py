#!/usr/bin/python3
"""Walks the whole command table with users that lack a right: directly, in a script, in a function
and in EXEC. No refusal may depend on a key's value or existence."""

import unittest

from cluster import Cluster, RedisServer, ReplyError, pairs

ANYBODY = {"auth", "hello", "quit", "reset"}
# These run at once between MULTI and EXEC, or may not stand there.
NOT_QUEUED = {"discard", "exec", "multi", "watch"}
CALL = "return redis.pcall(unpack(ARGV))"
LIBRARY = ("#!lua name=rights\n"
           "redis.register_function('run', function(_, words) "
           "return redis.pcall(unpack(words)) end)")
# Calls that need more than keys in all their places. Redis checks no key of a PFMERGE with one.
KEYS_AT = {"xread": "STREAMS K 0", "xreadgroup": "GROUP g c STREAMS K >", "migrate": "h 1 K 0 1",
           "pfmerge": "K K"}


def rows_of(connection):
    """(name, arity, flags, categories, key specifications) of all commands and subcommands."""
    rows = [row for top in connection.call("COMMAND") for row in [top, *top[9]]]
    return [(row[0].decode(), row[1], row[2], row[6], row[8])
            for row in rows if row[1] != -2 or not row[9]]


def words_of(name, arity, key):
    """A call with enough words. Each word but a count of keys is the key."""
    words = name.split("|")
    if name in KEYS_AT:
        return words + [key if word == "K" else word for word in KEYS_AT[name].split()]
    return words + [key] * (abs(arity) - len(words))


def with_one_key(words, specifications):
    for specification in map(pairs, specifications):
        if pairs(specification["find_keys"])["type"] == b"keynum":
            index = pairs(pairs(specification["begin_search"])["spec"])["index"]
            words[index:index + 2] = ["1", words[-1]]
    return words


class RightsTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(3))
        cls.admin = cls.enterClassContext(cls.ring.nodes[0].connect())
        cls.rows = rows_of(cls.admin)
        cls.admin.call("FUNCTION", "LOAD", LIBRARY)
        cls.admin.call("SET", "{own}there", "the-value")
        # Scripts run at another node than that of their client.
        cls.node = cls.ring.in_order_of("{own}")[-1]

    def user(self, *rules):
        self.admin.call("ACL", "SETUSER", "u", "reset", "on", "nopass", *rules)
        connection = self.enterContext(self.node.connect())
        connection.call("AUTH", "u", "")
        return connection

    def refusals(self, user, name, flags, words):
        """Checks and returns the replies to all ways of running the words."""
        direct, script, function = map(str, user.pipeline([
            words, ["EVAL", CALL, 1, "{own}", *words], ["FCALL", "run", 1, "{own}", *words]]))
        self.assertRegex(direct, "^(EXECABORT .*)?NOPERM", words)
        refusal = "not allowed from script" if "noscript" in flags else "ACL failure in script"
        self.assertIn(refusal, script, words)
        self.assertNotIn("This user", script, words)
        self.assertEqual(function, script, words)
        if name in NOT_QUEUED:
            return direct, script
        _, queued, _, executed = user.pipeline([["MULTI"], words, ["PING"], ["EXEC"]])
        self.assertEqual(str(queued), direct, words)
        self.assertRegex(str(executed), "^EXECABORT", words)
        replies = user.pipeline([["MULTI"], ["EVAL", CALL, 1, "{own}", *words], ["EXEC"]])
        self.assertEqual(str(replies[2][0]), script, words)
        return direct, script

    def test_each_command_needs_its_right(self):
        self.assertGreater(len(self.rows), 330)
        runners = ("eval", "fcall", "multi", "exec", "ping")
        user = self.user("~*", "&*", *("+" + name for name in runners))
        for name, arity, flags, _, _ in self.rows:
            if name not in ANYBODY and name not in runners:
                self.refusals(user, name, flags, words_of(name, arity, "{own}there"))
        nobody = self.user()
        for name, arity, *_ in self.rows:
            if name in runners:
                self.assertIn("NOPERM", str(nobody.ask(*words_of(name, arity, "k"))), name)

    def test_each_key_needs_its_right_whether_it_exists_or_not(self):
        user = self.user("+@all", "~{own}")
        with_keys = [row for row in self.rows if row[4]]
        self.assertGreater(len(with_keys), 190)
        for name, arity, flags, _, specifications in with_keys:
            if name == "sunsubscribe":
                continue
            there, missing = (
                self.refusals(user, name, flags,
                              with_one_key(words_of(name, arity, key), specifications))
                for key in ("{own}there", "{own}missing"))
            self.assertEqual(there, missing, name)
        self.assertEqual(self.admin.call("GET", "{own}there"), b"the-value")

    def test_exec_checks_its_commands_again(self):
        for name, arity, flags, _, _ in self.rows:
            if name in ANYBODY | NOT_QUEUED or "no_multi" in flags:
                continue
            with self.node.connect() as user:
                self.admin.call("ACL", "SETUSER", "u", "reset", "on", "nopass", "~*", "&*", "+@all")
                words = words_of(name, arity, "k")
                self.assertEqual(user.pipeline([("AUTH", "u", ""), ["MULTI"], words])[2],
                                 "QUEUED", name)
                self.admin.call("ACL", "SETUSER", "u", "-" + name)
                self.assertRegex(str(user.ask("EXEC")), "^NOPERM ACLs rules changed", name)

    def test_commands_that_change_the_ring_are_for_administrators(self):
        user = self.user("~*", "+@all", "-@dangerous")
        allowed = {name for name, arity, *_ in self.rows if name.startswith("dyn.") and
                   self.admin.call("ACL", "DRYRUN", "u", *words_of(name, arity, "k")) == "OK"}
        harmless = ("conflicts del explain get health history nodes preflist put quorum "
                    "resolver|help ring scope siblings status usage")
        self.assertEqual(allowed, {"dyn." + name for name in harmless.split()})
        for name, _, _, categories, _ in self.rows:
            if name.startswith("dyn.") and name not in allowed:
                # Those of a restore write keys, and have the categories of RESTORE.
                self.assertIn("@write" if "dyn.restore" in name else "@admin", categories, name)
        self.assertRegex(str(user.ask("CLUSTER", "FORGET", "0" * 40)), "^NOPERM")

    def test_no_command_on_data_escapes_the_categories_of_data(self):
        kinds = ("keyspace string bitmap hyperloglog list set sortedset hash geo stream scripting "
                 "json bloom")
        user = self.user("~*", "+@all", *("-@" + kind for kind in kinds.split()))
        for name, arity, flags, _, specifications in self.rows:
            if specifications and {"write", "readonly"} & set(flags) and name != "memory|usage":
                self.assertRegex(str(user.ask(*words_of(name, arity, "k"))), "^NOPERM", name)

    def test_a_script_is_refused_at_its_home_and_logged_at_its_clients_node(self):
        user = self.user("+@all", "%R~{own}*", "~{own}")
        script = "redis.call('SET', KEYS[1], 'half') redis.call('SET', '{own}there', 'x')"
        with self.node.connect() as admin:
            admin.call("ACL", "LOG", "RESET")
            self.assertIn("ACL failure in script: No permissions to access a key",
                          str(user.ask("EVAL", script, 1, "{own}")))
            (entry,) = map(pairs, admin.call("ACL", "LOG"))
        self.assertEqual([entry[name] for name in ("reason", "context", "object", "username")],
                         [b"key", b"lua", b"{own}there", b"u"])
        self.assertEqual(self.admin.call("MGET", "{own}", "{own}there"), [b"half", b"the-value"])
        long = "for i = 1, 2e7 do end " + CALL
        self.assertEqual(user.call("EVAL", long, 1, "{own}", "GET", "{own}there"), b"the-value")
        self.assertIsInstance(user.ask("EVAL", long, 1, "{own}", "DEL", "{own}there"), ReplyError)
        self.assertIn("SORT denied", str(user.ask("EVAL", CALL, 0, "SORT", "{own}", "GET", "*")))

    def test_the_verdicts_are_those_of_redis_server(self):
        with RedisServer() as server, server.connect() as redis:
            arities = {row[0]: row[1] for row in rows_of(redis)}
            calls = [with_one_key(words_of(name, arities[name], "k"), specifications)
                     for name, _, _, _, specifications in self.rows if name in arities]
            rules = [["%s~k" % access, "+@all"] for access in ("%R", "%W")]
            rules += [["~*", "&*", base, sign + "@" + category.decode()]
                      for category in redis.call("ACL", "CAT")
                      for base, sign in (("+@all", "-"), ("-@all", "+"))]
            for rule in rules:
                ours, theirs = (
                    dict(zip(map(" ".join, [[], *calls]), side.pipeline(
                        [["ACL", "SETUSER", "u", "reset", *rule]] +
                        [["ACL", "DRYRUN", "u", *words] for words in calls])))
                    for side in (self.admin, redis))
                self.assertEqual({call: (str(ours[call]), str(theirs[call])) for call in ours
                                  if str(ours[call]) != str(theirs[call])}, {}, rule)


if __name__ == "__main__":
    unittest.main()
