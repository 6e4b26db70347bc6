"""`backup --to-command` succeeds, and counts, only if its command has taken the whole backup."""

import json
import os
import pathlib
import random
import signal
import subprocess
import unittest

from cluster import PATIENT_SECONDS, wait_until
from ctl import CTL, ctl_json, run_ctl
from web import get, ring_with_http, samples

NOISE = random.Random(1).randbytes(1 << 20)  # more than a pipe holds


def runs(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


class ToCommand(unittest.TestCase):
    def setUp(self):
        ring = self.enterContext(ring_with_http(1))
        self.node = ring.nodes[0]
        self.scratch = pathlib.Path(ring.directory)
        self.words = ("-p", self.node.port, "backup", "--to-command")
        self.call("SET", "small", "value")

    def call(self, *command):
        with self.node.connect() as client:
            return client.call(*command)

    def has_counted(self):
        metrics = samples(get(self.node, "/metrics").text)
        return metrics["cartwheel_last_backup_timestamp_seconds"] > 0

    def start(self, command):
        """The command writes a process id to the file `pid`. Returns cartwheelctl, and that id."""
        file = self.scratch / "pid"
        file.write_text("")
        process = self.enterContext(subprocess.Popen(
            [CTL, *map(str, self.words), command], cwd=self.scratch, stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        wait_until(lambda: file.read_text().endswith("\n"))
        return process, int(file.read_text())

    def test_the_command_gets_a_file_that_restores(self):
        self.call("SET", "large", NOISE)
        file = self.scratch / "ring.rdb"
        done = run_ctl(*self.words, f"gzip | gunzip > {file}; echo uploaded", "--json")
        self.assertEqual(json.loads(done.stdout)["bytes"], file.stat().st_size)
        self.assertIn("uploaded", done.stderr)
        self.assertTrue(self.has_counted())
        self.call("FLUSHALL")
        run_ctl("-p", self.node.port, "restore", file)
        self.assertEqual(self.call("MGET", "small", "large"), [b"value", NOISE])

    def test_a_command_that_fails_does_not_count(self):
        for value in b"", NOISE:
            self.call("SET", "large", value)
            for command, cause in (("true", "before it had read the whole backup"),
                                   ("head -c 9 > /dev/null", "before it had read"),
                                   ("exit 3", "status 3"),
                                   ("no-such-uploader", "status 127"),
                                   ("cat > /dev/null; exit 4", "status 4"),
                                   ("(cat; exit 5) | cat > /dev/null", "status 5"),
                                   ("(cat > /dev/null; exit 6)\necho deleted", "status 6"),
                                   ("(cat > /dev/null; exit 7) && echo up\ntrue", "status 7"),
                                   ("if true\nthen cat \\\n> /dev/null <<E\nx\nE\nfi\nexit 8",
                                    "status 8"),
                                   ("x=$(cat > /dev/null; false; true); true", "status 1"),
                                   ("cat > /dev/null; kill -KILL $$", "signal 9"),
                                   ("sleep 600 <&0 & kill -KILL $$", "signal 9")):
                with self.subTest(command=command, size=len(value)):
                    self.assertIn(cause, ctl_json(*self.words, command, status=1)["error"])
        self.assertFalse(self.has_counted())

    def test_a_stopped_backup_kills_the_command_before_its_input_ends(self):
        self.call("SET", "large", NOISE)
        # It reads on at SIGTERM. An end of its input would let it store a part.
        stubborn = ("trap 'cat > /dev/null; touch stored; exit' TERM; head -c 9 > /dev/null; "
                    "sleep 600 & echo $$ > pid; wait")
        for number, status in (signal.SIGINT, 1), (signal.SIGKILL, -signal.SIGKILL):
            process, shell = self.start(stubborn)
            process.send_signal(number)
            self.assertEqual(process.wait(PATIENT_SECONDS), status)
            wait_until(lambda: not runs(shell))
            self.assertFalse((self.scratch / "stored").exists())
        self.assertFalse(self.has_counted())

    def test_that_also_holds_behind_a_pipe_and_a_wrapper(self):
        self.call("SET", "large", NOISE)
        upload = self.scratch / "upload"
        upload.write_text("#!/bin/sh\ntrap 'timeout 1 cat > /dev/null && touch stored; exit' TERM\n"
                          "head -c 9 > /dev/null; sleep 600 & echo $$ > pid; wait\n")
        upload.chmod(0o755)
        for wrapper in "", "timeout 600", "setsid":
            process, shell = self.start(f"cat | {wrapper} ./upload")
            process.kill()
            wait_until(lambda: not runs(shell))
            self.assertFalse((self.scratch / "stored").exists(), wrapper)

    def test_a_reader_that_cannot_be_killed_sees_no_end_either(self):
        self.call("SET", "large", NOISE)
        process, shell = self.start("echo $$ > pid; exec sleep 600")
        reader = os.open(f"/proc/{shell}/fd/0", os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, reader)
        process.terminate()
        process.communicate(timeout=PATIENT_SECONDS)
        with self.assertRaises(BlockingIOError):
            while os.read(reader, len(NOISE)):
                pass

    def test_neither_the_command_nor_the_list_of_processes_gets_the_password(self):
        self.call("CONFIG", "SET", "requirepass", "hunter2")
        command = "cat > /dev/null; env; cat /proc/$PPID/cmdline"
        for login in ((), ("-a", "hunter2"), ("-ahunter2",), ("-u", "redis://:hunter2@127.0.0.1")):
            said = run_ctl(*login, *self.words, command, environment={"REDISCLI_AUTH": "hunter2"})
            self.assertIn("--to-command", said.stderr)
            self.assertNotIn("hunter2", said.stderr)

    def test_a_signal_also_ends_the_wait_for_the_upload(self):
        process, upload = self.start("cat > /dev/null; sleep 600 & echo $! > pid; wait")
        process.terminate()
        self.assertIn("stopped by a signal", process.communicate(timeout=PATIENT_SECONDS)[1])
        wait_until(lambda: not runs(upload))
        self.assertFalse(self.has_counted())

    def test_it_counts_also_if_the_node_has_closed_the_idle_connection(self):
        process, _ = self.start("cat > /dev/null; echo $$ > pid; "
                                "until [ -e go ]; do sleep 0.1; done")
        self.assertGreater(self.call("CLIENT", "KILL", "TYPE", "normal"), 0)
        self.assertFalse(self.has_counted())
        (self.scratch / "go").touch()
        self.assertEqual(process.wait(PATIENT_SECONDS), 0)
        self.assertTrue(self.has_counted())

    def test_it_needs_either_a_file_or_a_command(self):
        self.assertIn("FILE is required", run_ctl(*self.words[:-1], status=2).stderr)
        for words, cause in (((*self.words, "cat", "file"), "not both"),
                             ((*self.words, " "), "needs a command")):
            self.assertIn(cause, run_ctl(*words, status=1).stderr)
        self.assertIn("needs bash",
                      run_ctl(*self.words, "cat", status=1, environment={"PATH": "/none"}).stderr)


if __name__ == "__main__":
    unittest.main()
