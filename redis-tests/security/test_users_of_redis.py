"""Users as they come from Redis 8 and Valkey 9: rules for commands that Cartwheel lacks, and lists
of denials that do not know the DYN. commands."""

import unittest

from configured import Configured

DEFAULT = "user default on nopass ~* &* +@all\n"
DENIALS = "-sync -shutdown -cluster -config -replicaof -restore -get -set -del -function".split()


class ForeignRules(Configured):

    def test_they_are_kept_and_grant_nothing(self):
        rules = ("+increx +commandlog|get -cluster|migration +sentinel|failover +vadd|key "
                 "+json.get +@search -@cuckoo +@array -backup +himport|set +acl|setrole "
                 "-config|info +lmovem|key -@pathhash")
        (self.folder / "users.acl").write_text(
            f"{DEFAULT}user app on nopass ~* +ping {rules.upper()} (~a +xcfgset)\n")
        client = self.start("engine memory\naclfile users.acl\n")
        listed = client.call("ACL", "LIST")
        self.assertEqual(listed[0].decode(),
                         "user app on nopass sanitize-payload ~* resetchannels -@all +ping "
                         f"{rules} (~a resetchannels -@all +xcfgset)")
        for command in (("DEL", "a"), ("CLIENT", "ID"), ("SENTINEL", "MASTERS")):
            self.assertIn(b"no permissions", client.call("ACL", "DRYRUN", "app", *command))
        client.call("ACL", "SAVE")
        client.call("ACL", "LOAD")
        self.assertEqual(client.call("ACL", "LIST"), listed)

    def test_a_typo_is_refused(self):
        client = self.start("engine memory\n")
        for rule in ("-flushal", "-@jsn", "-json.dell", "-commandlog|gte", "-client|kil", "+vadd|",
                     "+@json|get", "-delex delex", "-json.", "-", "-@", "-backup|strat"):
            self.assertRegex(str(client.ask("ACL", "SETUSER", "app", "+@all", rule)),
                             "^ERR Error in ACL SETUSER modifier", rule)

    def test_rename_command_takes_their_names(self):
        client = self.start('engine memory\nrename-command HOTKEYS ""\nrename-command ft.alter x\n'
                            "rename-command echo digest\n")
        self.assertEqual(client.call("digest", "a"), b"a")
        self.assertIn("there is no command 'hotkey'", self.refusal('rename-command hotkey ""\n'))


class Equivalents(Configured):

    def allowed(self, client, name):
        """The DYN. commands that the user may run."""
        def allows(command):
            arity = client.call("COMMAND", "INFO", command)[0][1]
            words = command.split("|")
            return client.call("ACL", "DRYRUN", name, *words,
                               *["0"] * (abs(arity) - len(words))) == "OK"
        names = map(bytes.decode, client.call("COMMAND", "LIST", "FILTERBY", "PATTERN", "dyn.*"))
        return {name for name in names if name != "dyn.resolver" and allows(name)}

    def test_denials_close_every_dyn_command_that_changes_or_shows_data(self):
        client = self.start(f"engine memory\n{DEFAULT}user app on nopass ~* +@all -scan "
                            f"{' '.join(DENIALS)}\n")
        powerful = {name.decode() for category in ("admin", "write", "read")
                    for name in client.call("ACL", "CAT", category)}
        self.assertEqual(self.allowed(client, "app") & powerful,
                         {"dyn.plan", "dyn.repair", "dyn.resolver|list"})

    def test_only_a_rule_with_its_name_brings_one_back(self):
        client = self.start(f"engine memory\n{DEFAULT}")
        for rules, command, is_allowed in (
                ("+@all -psync", "dyn.backup", False), ("(~* +@all -sync)", "dyn.backup", False),
                ("+@all -sync +sync", "dyn.backup", True), ("+@admin", "dyn.backup", True),
                ("+@all -sync +dyn.backup", "dyn.backup", True),
                ("+@all +dyn.backup +@admin -sync", "dyn.backup", True),
                ("+@all +dyn.backup -@admin +@admin -sync", "dyn.backup", False),
                ("+@all -cluster|reset", "dyn.leave", False), ("+dyn.get", "dyn.get", True),
                ("+@all -@string", "dyn.siblings", False), ("+@all -get", "dyn.put", True),
                ("+@all -function +dyn.resolver", "dyn.resolver|set", True)):
            client.call("ACL", "SETUSER", "app", "reset", "~*", *rules.split())
            self.assertEqual(command in self.allowed(client, "app"), is_allowed, rules)
        client.call("ACL", "SETUSER", "app", "reset", "~*", "+@all", "-sync")
        for rule in "-dyn.backup", "+sync":  # the first is not dropped as needless
            client.call("ACL", "SETUSER", "app", rule)
        self.assertNotIn("dyn.backup", self.allowed(client, "app"))
        client.pipeline([("HSET", "h", "f", "secret"), ("SADD", "s", "f")])
        client.call("ACL", "SETUSER", "default", "-@hash")
        self.assertIn("NOPERM", str(client.ask("DYN.SIBLINGS", "h", "ELEMENT", "f")))
        self.assertEqual(len(client.call("DYN.SIBLINGS", "s", "ELEMENT", "f")), 1)
        client.call("ACL", "SETUSER", "default", "-get")
        self.assertIn("ACL failure", str(client.ask("EVAL", "redis.call('DYN.GET', 'k')", 1, "k")))


if __name__ == "__main__":
    unittest.main()
