"""The bounds of docs/reference/bounds.md on users, libraries and config files."""

import subprocess
import unittest

from cluster import BINARY, BULK_TIMEOUT, Cluster
from configured import Configured
from libraries import dump_of, library

DEFAULT = "user default on nopass ~* &* +@all\n"
MEMORY = "engine memory\n"
MIB = 1 << 20


class Users(Configured):

    def write(self, lines):
        (self.folder / "users.acl").write_text(DEFAULT + lines)

    def test_deleted_names_stay_bounded_and_shut_out_no_short_name(self):
        client = self.start(MEMORY)
        self.assertIn("may have 4096 bytes", str(client.ask("ACL", "SETUSER", "n" * 4097)))
        names = [f"{number:04}" * 1024 for number in range(1010)]
        self.write("".join(f"user {name}\n" for name in names))
        self.process.kill()
        self.process.wait()
        client = self.start(MEMORY + "aclfile users.acl\ndir other\n")
        self.assertEqual(client.call("ACL", "DELUSER", *names), len(names))
        for number in range(20):
            reply = client.ask("ACL", "SETUSER", f"x{number:03}" * 1024)
            client.call("ACL", "DELUSER", f"x{number:03}" * 1024)
        self.assertIn("names of deleted users", str(reply))
        client.call("ACL", "SETUSER", "s" * 128, "on", "~" + "p" * MIB)
        client.call("ACL", "SETUSER", names[0], "on")

    def test_a_file_past_the_bound_stops_only_a_start_that_would_take_it(self):
        config = "aclfile users.acl\n"
        large = "".join(f"user u{number} ~{'p' * MIB}\n" for number in range(5))
        self.write(large)
        (self.folder / "check.conf").write_text(config)
        check = subprocess.run([BINARY, "check.conf", "--check-config"], cwd=self.folder,
                               capture_output=True, text=True, check=False)
        self.assertEqual(check.returncode, 1, check)
        self.assertIn("4 MB together", check.stdout + check.stderr)
        self.assertRegex(self.refusal(config), "option 'aclfile': .* 4 MB together")

        self.write("user small\n")
        self.start(config).call("ACL", "SETUSER", "other")
        self.process.terminate()
        self.process.wait()
        self.write(large)
        client = self.start(config)
        self.assertIn("4 MB together", str(client.ask("ACL", "LOAD")))
        self.assertEqual(client.call("ACL", "USERS"), [b"default", b"other", b"small"])

    def test_passwords_and_rules_for_commands(self):
        client = self.start(MEMORY)
        for count, rule, error in ((1000, ">p", "1000 passwords"),
                                   (5000, "+select|", "5000 rules")):
            client.call("ACL", "SETUSER", count, *[f"{rule}{number}" for number in range(count)])
            client.call("ACL", "SETUSER", count, f"{rule}0")
            self.assertIn(error, str(client.ask("ACL", "SETUSER", count, f"{rule}{count}")))

    def test_an_error_cuts_a_long_rule_and_hides_its_password(self):
        client = self.start(MEMORY)
        for length in (10, 127, 50_000):
            error = str(client.ask("ACL", "SETUSER", "u", "x" * length + ">secret"))
            self.assertNotIn("secret", error)
            self.assertLess(len(error), 300)

    def test_no_user_returns_after_a_large_deletion(self):
        self.write("")
        names = [f"u{number}" for number in range(10_001)]
        with Cluster(2, engine="memory", aclfile=self.folder / "users.acl") as ring:
            first, second = [self.enterContext(node.connect(120)) for node in ring.nodes]
            self.write("".join(f"user {name}\n" for name in names))
            first.call("ACL", "LOAD")
            self.write("")
            for command in (("LOAD",), ("DELUSER", *names)):
                self.assertIn("several steps", str(first.ask("ACL", *command)))
            self.assertEqual(first.call("ACL", "DELUSER", *names[1:]), 10_000)
            self.assertEqual(second.call("ACL", "USERS"), [b"default", b"u0"])


class Libraries(Configured):

    def test_a_full_ring_keeps_all_loaded_and_may_replace_or_delete_one(self):
        client = self.start(MEMORY, "--replica-timeout", str(BULK_TIMEOUT))
        counter = ("#!lua name=count\nlocal n = 0 "
                   "redis.register_function('count', function() n = n + 1 return n end)")
        texts = [counter] + [library(f"l{number}") for number in range(10_000)]
        self.assertIn("10000 libraries", str(client.ask("FUNCTION", "RESTORE", dump_of(texts))))
        client.call("FUNCTION", "RESTORE", dump_of(texts[:-1]))
        self.assertEqual(client.call("FCALL", "count", 0), 1)
        self.assertIn("10000 libraries", str(client.ask("FUNCTION", "LOAD", texts[-1])))
        client.call("FUNCTION", "LOAD", "REPLACE", library("l0", 10))
        client.call("FUNCTION", "DELETE", "l1")
        client.call("FUNCTION", "LOAD", texts[-1])
        self.assertIn("not found", str(client.ask("FCALL", "l1", 0)))
        client.pipeline([("FCALL", f"l{number}", 0) for number in range(2, 2000)])
        self.assertEqual(client.call("FCALL", "count", 0), 2)

    def test_their_bytes(self):
        client = self.start(MEMORY)
        client.call("FUNCTION", "LOAD", library("a", MIB))
        self.assertIn("128 MB", str(client.ask("FUNCTION", "LOAD", library("b", 127 * MIB))))

    def test_one_restore_may_move_a_function_to_another_library(self):
        client = self.start(MEMORY)
        client.call("FUNCTION", "LOAD", library("a"))
        taker = "#!lua name=b\nredis.register_function('A', function() return 2 end)"
        giver = "#!lua name=a\nredis.register_function('other', function() return 3 end)"
        for texts in ([taker], [taker, library("a")]):
            self.assertIn("Function A already exists",
                          str(client.ask("FUNCTION", "RESTORE", dump_of(texts), "REPLACE")))
        client.call("FUNCTION", "RESTORE", dump_of([taker, giver]), "REPLACE")
        self.assertEqual([client.call("FCALL", name, 0) for name in ("a", "other")], [2, 3])


class ConfigFiles(Configured):

    def write(self, count, text_of):
        for number in range(count):
            (self.folder / f"{number}.inc").write_text(text_of(number))

    def test_files_that_include_each_other(self):
        self.write(12, lambda number: "include *.inc\n")
        self.assertRegex(self.refusal("include *.inc\n"), r"have 78 mistakes:\n.*includes itself")

    def test_includes_that_double_or_go_deep(self):
        for count, times in ((60, 2), (200, 1)):
            self.write(count, lambda number: f"include {number + 1}.inc\n" * times)
            (self.folder / f"{count}.inc").write_text("")
            self.assertIn("may include 20000 files, 100 deep", self.refusal("include 0.inc\n"))

    def test_the_bytes_of_one_file_and_of_all(self):
        self.write(2, lambda number: "#" * ((9, 17)[number] * MIB))
        for line in ("include 1.inc\n", "aclfile 1.inc\n"):
            self.assertIn("it has more than 16 MB", self.refusal(line))
        self.assertIn("16 MB together", self.refusal("include 0.inc\n" * 2))
        self.assertEqual(self.start(MEMORY + "include 0.inc\n").call("ECHO", "a"), b"a")

    def test_the_reader_gives_up_on_a_file_of_mistakes(self):
        self.assertIn("at least 1000 mistakes", self.refusal("timeout never\n" * 5000))

    def test_save_points(self):
        points = " ".join(f"{number} 1" for number in range(1, 102))
        self.assertIn("100 pairs", str(self.start(MEMORY).ask("CONFIG", "SET", "save", points)))


if __name__ == "__main__":
    unittest.main()
