"""Users as they come from Redis 8 and Valkey 9: rules for commands that Cartwheel lacks, and lists
of denials that do not know the DYN. commands."""

import re
import unittest

from cluster import Cluster, wait_until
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


class KeptPowers(Configured):

    def advice(self, name):
        self.await_log(f"warning: user '{name}' may not run")
        return re.search(f"user '{name}' may not run .* `(.*)`", self.log())[1].split()

    def test_the_advice_closes_every_dyn_command_that_changes_something(self):
        client = self.start(f"engine memory\n{DEFAULT}user app on nopass ~* +@all "
                            f"{' '.join(DENIALS)}\n")
        names = {name.decode().split("|")[0] for category in ("admin", "write")
                 for name in client.call("ACL", "CAT", category) if name.startswith(b"dyn.")}
        harmless = {"dyn.plan", "dyn.repair"}
        self.assertEqual({rule[1:].split("|")[0] for rule in self.advice("app")},
                         names - harmless | {"dyn.get", "dyn.siblings"})

    def test_only_a_user_who_keeps_such_a_power_gets_a_warning(self):
        client = self.start("engine memory\n")
        quiet = ["+@all", "+@all -@dangerous -sync", "+@all -keys", "+@all -sync -dyn.backup",
                 "+@read -sync", "+@all -sync -@admin +dyn.backup", "+@all -sync off",
                 "+@all -sync +sync"]
        for number, rules in enumerate(quiet):
            client.call("ACL", "SETUSER", f"quiet{number}", "on", *rules.split())
        client.call("ACL", "SETUSER", "a", "on", "+@admin", "-shutdown")
        client.call("ACL", "SETUSER", "b", "on", "(~* +@all -psync)")
        self.assertEqual((self.advice("a"), self.advice("b")), (["-dyn.leave"], ["-dyn.backup"]))
        self.assertNotIn("quiet", self.log())

    def test_every_node_warns(self):
        with Cluster(2, engine="memory") as ring, ring.nodes[0].connect() as client:
            client.call("ACL", "SETUSER", "app", "on", "+@all", "-sync")
            for node in ring.nodes:
                wait_until(lambda: "user 'app' may not run SYNC" in node.log(), node.log)


if __name__ == "__main__":
    unittest.main()
