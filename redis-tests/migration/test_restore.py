"""A restore or a file's import ends with whole keys, or names the key that is not whole."""

import contextlib
import json
import os
import pathlib
import select
import socket
import subprocess
import tempfile
import unittest

from cluster import PATIENT_SECONDS, Cluster
from ctl import CTL, ctl_json, run_ctl
from source_writes import FAR, contents, differences

ELEMENTS = [b"%05d" % i + os.urandom(16_000) for i in range(220)]  # four parts
MODULE = b"\x81" + bytes.fromhex("45e25238df912c00") + b"\2\7\5\2hi\0"


def rdb(*entries, signature=b"REDIS0015"):
    return signature + b"\xfe\0" + b"".join(entries) + b"\xff" + bytes(8)


def text_key(name):
    return b"\0\x80" + len(name).to_bytes(4, "big") + name + b"\1v"


class WithARing(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(1, redis_mode="standalone")).nodes[0]

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "ring.rdb"
        self.ring = self.enterContext(self.node.connect(PATIENT_SECONDS))
        self.ring.call("FLUSHALL")

    def ctl(self, *words, status=0):
        return ctl_json("-p", self.node.port, *words, status=status)

    def piped(self, *words, data=b"", status=0, **streams):
        done = subprocess.run([CTL, "-p", str(self.node.port), *map(str, words)], input=data,
                              cwd=self.folder, timeout=2 * PATIENT_SECONDS, check=False,
                              **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **streams})
        self.assertEqual(done.returncode, status, done.stderr)
        return done


class CutOff(WithARing):
    def back_up(self, *commands):
        self.ring.pipeline(commands)
        self.expected = contents(self.node)
        self.ctl("backup", self.file)
        self.ring.call("FLUSHALL")

    def kill_restore_after(self, most_bytes, *flags):
        """The node gets only this much from the restore, which then gets SIGKILL."""
        with contextlib.ExitStack() as stack:
            relay = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
            tool = stack.enter_context(subprocess.Popen(
                [CTL, "-p", str(relay.getsockname()[1]), "restore", self.file, *flags]))
            stack.callback(tool.kill)
            peers = {}
            while most_bytes > 0:
                ready = select.select([relay, *peers], [], [], PATIENT_SECONDS)[0][0]
                if ready is relay:
                    near = stack.enter_context(relay.accept()[0])
                    far = stack.enter_context(self.node.connect()).socket
                    peers.update({near: far, far: near})
                    continue
                data = ready.recv(1 << 16)
                self.assertTrue(data, "the restore has ended too early")
                peers[ready].sendall(data)
                most_bytes -= len(data)
            tool.kill()
        self.assertEqual(self.ring.call("DBSIZE"), 1)

    def test_each_type_ends_whole(self):
        numbered = [word for pair in enumerate(ELEMENTS) for word in pair]
        for commands in (
                [("RPUSH", "k", *ELEMENTS), ("PEXPIREAT", "k", FAR)],
                [("SADD", "k", *ELEMENTS)],
                [("ZADD", "k", *numbered)],
                [("HSET", "k", *numbered)],
                [("HSET", "k", *numbered), ("HPEXPIREAT", "k", FAR, "FIELDS", 2, 1, 200)],
                [("XADD", "k", f"1-{i}", "f", text) for i, text in enumerate(ELEMENTS)]
                + [("XGROUP", "CREATE", "k", "group", 0)]):
            with self.subTest(commands[-1][0]):
                self.ring.call("FLUSHALL")
                self.back_up(*commands)
                self.kill_restore_after(self.file.stat().st_size * 3 // 4)
                self.assertNotEqual(differences(self.expected, contents(self.node)), [])
                result = self.ctl("restore", self.file)
                self.assertEqual((result["keys"], result["kept"]), (1, 0))
                self.assertEqual(differences(self.expected, contents(self.node)), [])

    def test_a_key_that_a_client_has_changed_since_stays_and_is_named(self):
        self.back_up(("RPUSH", "queue", *ELEMENTS))
        self.kill_restore_after(1_500_000, "--replace")
        length = self.ring.call("RPUSH", "queue", "mine")
        error = self.ctl("restore", self.file, status=1)["error"]
        self.assertRegex(error, 'part of key "queue".*changed it since: rename or delete')
        self.assertEqual(self.ring.call("LLEN", "queue"), length)
        self.ring.call("RENAME", "queue", "old")
        self.ctl("restore", self.file)
        self.assertEqual(self.ring.call("LRANGE", "queue", 0, -1), ELEMENTS)

    def test_another_file_does_not_go_on_with_the_key(self):
        other = self.folder / "other.rdb"
        self.back_up(("RPUSH", "queue", *ELEMENTS[:-1], "other"))
        self.file.rename(other)
        self.back_up(("RPUSH", "queue", *ELEMENTS))
        self.kill_restore_after(1_500_000)
        self.assertIn("another file", self.ctl("restore", other, status=1)["error"])
        self.piped("import", "-", data=self.file.read_bytes())
        self.assertEqual(differences(self.expected, contents(self.node)), [])

    def test_the_kept_keys_are_named(self):
        self.back_up(("RPUSH", "long", *ELEMENTS), ("MSET", "a\x1b", 1, "b", 2))
        self.ring.pipeline([("RPUSH", "long", "mine"), ("SET", "a\x1b", "mine")])
        said = run_ctl("-p", self.node.port, "restore", self.file).stdout
        self.assertEqual(sorted(line for line in said.splitlines() if line.startswith("  kept")),
                         ['  kept key "a\\x1b" of database 0', '  kept key "long" of database 0'])
        self.assertEqual(self.ctl("restore", self.file, "--match", "b")["kept_keys"],
                         [{"db": 0, "key": "b"}])


class Pipes(WithARing):
    def setUp(self):
        super().setUp()
        self.ring.pipeline([("RPUSH", "list", *ELEMENTS[:20]),
                            ("HSETEX", "fields", "PXAT", FAR, "FIELDS", 1, "field", "value")])
        self.expected = contents(self.node)

    def test_standard_output_and_input(self):
        for form, signature in (("redis", b"REDIS0010"), ("valkey", b"VALKEY080")):
            taken = self.piped("backup", "-", "--format", form, "--json")
            self.assertEqual(taken.stdout[:9], signature)
            self.assertEqual(json.loads(taken.stderr.splitlines()[-1])["bytes"], len(taken.stdout))
            self.ring.call("FLUSHALL")
            self.piped("restore", "-", data=taken.stdout)
            self.assertEqual(differences(self.expected, contents(self.node)), [])
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_what_redis_cli_pipes_loads(self):
        data = subprocess.run(["redis-cli", "-p", str(self.node.port), "--rdb", "-"], check=True,
                              capture_output=True, timeout=2 * PATIENT_SECONDS).stdout
        self.ring.call("FLUSHALL")
        self.piped("import", "-", data=data)
        self.assertEqual(differences(self.expected, contents(self.node)), [])

    def test_a_named_pipe_in_both_directions(self):
        os.mkfifo(self.file)
        with subprocess.Popen([CTL, "-p", str(self.node.port), "backup", self.file],
                              stdout=subprocess.DEVNULL) as backup:
            try:
                self.ctl("restore", self.file, "--db", 0, "--into-db", 1)
                self.assertEqual(backup.wait(PATIENT_SECONDS), 0)
            finally:
                backup.kill()
        self.assertEqual(len(contents(self.node)), 4)
        self.assertTrue(self.file.is_fifo())

    def test_an_input_that_closes_early_writes_nothing(self):
        data = self.piped("backup", "-").stdout
        self.ring.call("FLUSHALL")
        for cut, cause in ((data[:-1], b"cut short"), (b"", b"no RDB"), (data + b"*", b"follow")):
            said = self.piped("restore", "-", data=cut, status=1).stderr
            self.assertRegex(said, b"^cartwheelctl: standard input: .*" + cause)
        self.assertIn(b"--spool-dir", self.piped("restore", "-", "--spool-dir", self.file,
                                                 data=data, status=1).stderr)
        self.assertEqual(self.ring.call("DBSIZE"), 0)

    def test_an_output_that_closes_or_fills_fails_the_backup(self):
        reader, writer = os.pipe()
        os.close(reader)
        with open(writer, "wb") as closed, open("/dev/full", "wb") as full:
            for output, cause in ((closed, b"reader has ended"), (full, b"No space left")):
                self.assertIn(cause, self.piped("backup", "-", status=1, stdout=output).stderr)


class ForeignFiles(WithARing):
    def test_a_later_version_loads_and_notes_of_modules_are_no_keys(self):
        note = b"\xf7" + MODULE
        for signature in (b"REDIS0015", b"VALKEY081"):
            self.file.write_bytes(rdb(note, text_key(signature), note, signature=signature))
            self.ctl("import", self.file)
            self.assertEqual(self.ring.call("GET", signature), b"v")

    def test_keys_that_the_ring_cannot_hold_are_refused_or_named(self):
        for entry, name in ((b"\7\3doc" + MODULE, 'module ReJSON-RL'),
                            (b"\x1c\3arr\1\0\0\3\1a", "array"),
                            (text_key(b"k" * 70_000), "70000 bytes")):
            with self.subTest(name):
                self.ring.call("FLUSHALL")
                self.file.write_bytes(rdb(text_key(b"before"), entry, text_key(b"after")))
                error = self.ctl("import", self.file, status=1)["error"]
                self.assertRegex(error, name + ".*--skip-unknown")
                self.assertEqual(self.ring.call("DBSIZE"), 0)
                result = self.ctl("import", self.file, "--skip-unknown")
                self.assertEqual((result["keys"], result["unknown"]), (2, 1))
                self.assertRegex(result["warnings"][0], 'left out key "(doc|arr|kkk).*' + name)

    def test_a_long_key_that_is_not_chosen_is_no_obstacle(self):
        self.file.write_bytes(rdb(text_key(b"k" * 70_000), text_key(b"a")))
        self.assertEqual(self.ctl("restore", self.file, "--match", "a")["keys"], 1)


if __name__ == "__main__":
    unittest.main()
