"""What a start and `--check-config` say about the options, and what the options then mean."""

import re
import socket
import subprocess
import unittest

from cluster import BINARY, PATIENT_SECONDS, free_ports
from configured import Configured

SECRET = "0123456789abcdef"
COMMENT = "#rotated-in-december"


class Checked(Configured):

    def check(self, text, *flags, prefix=()):
        """Returns the exit status and all output."""
        (self.folder / "redis.conf").write_text(text)
        done = subprocess.run(
            [*prefix, BINARY, "--check-config", "redis.conf", *self.ports, *flags], text=True,
            cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            timeout=PATIENT_SECONDS)
        return done.returncode, done.stdout

    def valid(self, text, *flags, prefix=()):
        status, output = self.check(text, *flags, prefix=prefix)
        self.assertEqual(status, 0, output)
        self.assertTrue(output.endswith("The options are valid.\n"), output)
        return output

    def rewritten(self, client):
        client.call("CONFIG", "REWRITE")
        return (self.folder / "redis.conf").read_text()


class CheckConfig(Checked):

    def test_it_opens_no_port_and_changes_no_file(self):
        with socket.create_server(("127.0.0.1", self.port)):
            self.valid("daemonize yes\nlogfile own.log\npidfile pid\nunixsocket s\ndir a/b\n")
        self.assertEqual([path.name for path in self.folder.iterdir()], ["redis.conf"])

    def test_it_says_what_the_start_says_also_beside_that_node(self):
        text = ("hz 5\ndatabases 65536\nrequirepass p\nmaxmemory 1000000gb\n"
                "pidfile /nowhere/pid\nuser default on nopass ~* &* +@all -sync\n"
                f"cluster-secret {SECRET} {COMMENT}\n")
        self.start(text)
        lines = [line.split(" ", 3)[3] for line in self.valid(text).splitlines()[:-1]]
        for part in ("hz", "databases lowered", "'requirepass' has no effect", "`maxmemory` is",
                     "pidfile", "redis.conf:7: option 'cluster-secret'"):
            self.assertIn(part, "\n".join(lines))
        for line in lines:
            self.await_log(line)

    def test_it_refuses_what_the_start_refuses(self):
        (self.folder / "typo.acl").write_text("user app on +@all -flushal\n")
        for line, name in (("maxclient 5", "maxclient"), ("aclfile typo.acl", "-flushal"),
                           ("aclfile absent.acl", "aclfile"), ("logfile nowhere/log", "logfile"),
                           ("logfile /", "logfile"), ("dir typo.acl/data", "'dir'"),
                           ("dir typo.acl", "'dir'"), ("bind 192.0.2.77", "192.0.2.77"),
                           ("unixsocket nowhere/s", "unixsocket"),
                           ("unixsocket s\nunixsocketgroup no-such-group", "unixsocketgroup"),
                           ("tls-cluster yes\ntls-cert-file absent.crt", "tls-")):
            with self.subTest(line):
                status, output = self.check(line + "\n")
                self.assertEqual(status, 1, output)
                self.assertIn(name, output)
                self.assertNotIn("are valid", output)
                self.assertIn(name, self.refusal(line + "\n"))

    def test_it_names_all_mistakes_at_once(self):
        status, output = self.check("aclfile absent.acl\nlogfile nowhere/log\n")
        self.assertEqual(status, 1)
        self.assertRegex(output, "2 mistakes:\n.*aclfile.*\n.*logfile")

    def test_the_flag_may_follow_the_file(self):
        (self.folder / "redis.conf").write_text("timeout 1\n")
        subprocess.run([BINARY, "redis.conf", "--timeout", "2", "--check-config"], check=True,
                       cwd=self.folder, capture_output=True, timeout=PATIENT_SECONDS)


class MemoryLimit(Checked):
    # Files in a mount namespace stand for both versions of cgroups.
    SETUP = ("mount -t tmpfs none /sys/fs/cgroup && mkdir /sys/fs/cgroup/memory && "
             "echo $0 | tee /sys/fs/cgroup/memory.max "
             '> /sys/fs/cgroup/memory/memory.limit_in_bytes && exec "$@"')

    def warning(self, megabytes, text):
        prefix = ["unshare", "--map-root-user", "--mount", "sh", "-c", self.SETUP,
                  str(megabytes << 20)]
        has_group = subprocess.run([*prefix, "grep", "-qE", "^0::|:memory:", "/proc/self/cgroup"],
                                   capture_output=True).returncode == 0
        if not has_group:
            self.skipTest("no mount namespaces or no cgroups here")
        return "".join(re.findall("warning: (.*cgroup.*)", self.valid(text, prefix=prefix)))

    def test_maxmemory_above_the_limit_gets_a_warning(self):
        for engine in ("memory", "lmdb"):
            self.assertRegex(self.warning(100, f"engine {engine}\nmaxmemory 200mb\n"),
                             r"^`maxmemory` is 200.* is only 100")
            self.assertEqual(self.warning(100, f"engine {engine}\nmaxmemory 50%\n"), "")

    def test_without_maxmemory_the_node_fits_itself(self):
        self.assertEqual(self.warning(256, ""), "")
        self.assertEqual(self.warning(256, "engine memory\n"), "")

    def test_config_set_warns_too(self):
        self.start("engine memory\n").call("CONFIG", "SET", "maxmemory", "1000000gb")
        self.await_log("the kernel may kill this node")


class Comments(Checked):

    def secrets(self, client):
        """CONFIG GET hides them, but a rewritten line shows them."""
        (self.folder / "redis.conf").write_text("cluster-secret another-secret-than-any\n")
        return self.rewritten(client).splitlines()[0].removeprefix("cluster-secret ")

    def test_a_comment_is_no_second_secret(self):
        other = SECRET.upper()
        for value, secrets in ((f"{SECRET} {COMMENT}", SECRET),
                               (f"'{SECRET}'\t# don't tell", SECRET),
                               (f"{SECRET} {other} #old", f"{SECRET} {other}"),
                               (f'{SECRET} "{COMMENT}"', f'{SECRET} "{COMMENT}"'),
                               (f'"{SECRET}\\" #a"', f'"{SECRET}\\" #a"'),
                               (f"{SECRET}#a", f'"{SECRET}#a"')):
            with self.subTest(value):
                text = f"engine memory\nCluster-Secret {value}\n"
                client = self.start(text)
                self.assertIn(text, self.rewritten(client))
                self.assertEqual(self.secrets(client), secrets)
                self.assertEqual("the text from '#' on is ignored" in self.log(),
                                 "#" not in secrets)
                self.assertNotIn("december", self.log())
                self.process.kill()
                self.process.wait()

    def test_config_set_ignores_a_comment_too(self):
        client = self.start("engine memory\n")
        client.call("CONFIG", "SET", "cluster-secret", f"{SECRET} {COMMENT}")
        self.assertEqual(self.secrets(client), SECRET)
        self.await_log("warning: option 'cluster-secret': the text from '#' on is ignored")

    def test_a_value_that_looks_like_a_comment_stays_and_gets_a_warning(self):
        for start in ("cluster-secret", "requirepass", "rename-command config"):
            output = self.valid(f"{start} {COMMENT}\n")
            self.assertIn("'#' is a value, not a comment", output)
            self.assertNotIn("december", output)
            self.assertNotIn("not a comment", self.valid(f"{start} '{COMMENT}'\n"))
        self.assertNotIn("comment", self.valid(f"user app on #{'a' * 64}\n"))
        self.assertEqual(self.start(f"requirepass {COMMENT}\n").call("AUTH", COMMENT), "OK")


class Seeds(Checked):

    def setUp(self):
        super().setUp()
        self.A, self.B, self.C = (f"127.0.0.1:{port}" for port in free_ports(3))
        (self.folder / "more.conf").write_text(f"seeds {self.C}\n")

    def seeds(self, text, *flags):
        """Leaves `client` connected."""
        if hasattr(self, "process"):
            self.process.kill()
            self.process.wait()
        self.client = self.start(text, "--engine", "memory", "--bootstrap", "yes", *flags)
        return self.client.call("CONFIG", "GET", "seeds")[1].decode().split(",")

    def test_lines_add_up_and_a_rewrite_keeps_them(self):
        text = f"seeds {self.A} #{self.C}\nseeds {self.B},{self.A}\ninclude more.conf\n"
        self.assertEqual(self.seeds(text), [self.A, self.B, self.C])
        rewritten = self.rewritten(self.client)
        self.assertTrue(rewritten.startswith(text), rewritten)
        self.assertEqual(rewritten.count("seeds"), 2)

    def test_an_empty_line_begins_anew(self):
        self.assertEqual(self.seeds(f'seeds {self.A}\nseeds ""\nseeds {self.B}\n'), [self.B])

    def test_a_flag_replaces_all_lines_also_after_a_rewrite(self):
        text = f"seeds {self.A}\ninclude more.conf\n"
        self.assertEqual(self.seeds(text, "--seeds", ""), [""])
        self.assertEqual(self.seeds(text, "--seeds", self.B, "--include", "more.conf"), [self.B])
        rewritten = self.rewritten(self.client)
        self.assertEqual(self.rewritten(self.client), rewritten)
        self.assertEqual(self.seeds(rewritten), [self.B])


if __name__ == "__main__":
    unittest.main()
