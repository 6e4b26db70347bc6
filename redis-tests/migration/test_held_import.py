"""An import that began below level 2 has left far expiries and a record in the ring's keys."""

import unittest

from ctl import ctl_json
from followers import WithOneNode
from source_writes import FAR, contents, differences

HOLD = 1 << 45
ALL = "cartwheelctl:following:"


class HeldImport(WithOneNode):
    def hold(self, db, name, **more):
        """Writes what a follower of 0.5.0 has written for a key and a field with an expiry."""
        fields = {"owner": "7@1", "layout": "", "places": "f" * 40 + " 14 0 ", "first": "no",
                  "shared": "", "used": f"{db} ", "held": "keys fields", **more}
        self.ours.pipeline([
            ("SELECT", db), ("SET", "session", "x", "PXAT", FAR + HOLD), ("SET", "plain", "x"),
            ("HSET", "hash", "short", 1, "long", 2),
            ("HPEXPIREAT", "hash", FAR + HOLD, "FIELDS", 1, "short"), ("SELECT", 15),
            ("HSET", ALL + name, *(word for pair in fields.items() for word in pair)),
            ("HSET", ALL, ALL + name, "", db, ALL + name), ("SELECT", 0)])

    def expiries(self, db):
        return self.ours.pipeline([
            ("SELECT", db), ("PEXPIRETIME", "session"), ("PEXPIRETIME", "plain"),
            ("HPEXPIRETIME", "hash", "FIELDS", 2, "short", "long"), ("SELECT", 0)])[1:-1]

    def records(self):
        return sorted(self.ours.pipeline([("SELECT", 15), ("KEYS", "*"), ("SELECT", 0)])[1])

    def setUp(self):
        super().setUp()
        self.name = f"127.0.0.1:{self.source.port}"

    def test_a_follower_changes_nothing_until_detach_has_ended_it(self):
        self.hold(0, self.name)
        before = contents(self.node)
        error = ctl_json(*self.words, "--follow", "--mirror", "--yes", status=1)["error"]
        self.assertRegex(error, "below level 2.*--detach")
        self.assertEqual((contents(self.node), self.ours.call("DYN.IMPORT")), (before, []))
        self.assertEqual(ctl_json(*self.words, "--detach")["warnings"], [])
        self.assertEqual((self.expiries(0), self.records()), ([FAR, -1, [FAR, -1]], []))
        self.stop(self.follow(self.node, self.source, "--mirror"))
        self.assertEqual(differences(contents(self.source), contents(self.node)), [])

    def test_detach_warns_of_a_first_copy_and_of_doubted_keys(self):
        self.hold(0, self.name, first="yes", **{"?0:a:b": ""})
        self.assertRegex(" ".join(ctl_json(*self.words, "--detach")["warnings"]),
                         '"a:b".*no complete copy')

    def test_detach_leaves_the_import_of_another_source(self):
        self.hold(0, self.name)
        self.hold(2, "other:6379")
        ctl_json(*self.words, "--detach")
        self.assertEqual(self.expiries(0), [FAR, -1, [FAR, -1]])
        self.assertEqual(self.records(), [ALL.encode(), ALL.encode() + b"other:6379"])
        self.assertIn("but one from other:6379",
                      ctl_json(*self.words, "--detach", status=1)["error"])
        self.assertEqual(self.expiries(2), [FAR + HOLD, -1, [FAR + HOLD, -1]])

    def test_detach_starts_the_expiries_of_a_backup_that_is_restored_without_the_record(self):
        self.hold(3, self.name)
        file = self.node.directory + "/held.rdb"
        self.assertIn("--detach", ctl_json("-p", self.node.port, "backup", file)["warnings"][0])
        self.ours.call("FLUSHALL")
        ctl_json("-p", self.node.port, "restore", file, "--db", 3)
        self.assertEqual(self.expiries(3), [FAR + HOLD, -1, [FAR + HOLD, -1]])
        ctl_json(*self.words, "--detach")
        self.assertEqual((self.expiries(3), self.records()), ([FAR, -1, [FAR, -1]], []))


if __name__ == "__main__":
    unittest.main()
