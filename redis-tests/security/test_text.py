"""Users' bytes stay text in the log and in cartwheelctl's output, and different keys look
different."""

import os
import re
import unittest
from pathlib import Path

from cluster import wait_until
from configured import Configured
from ctl import ctl_json, run_ctl


class Text(Configured):

    def test_other_users_of_the_machine_see_no_secret(self):
        log = self.folder / "own.log"
        process = self.launch("", "--requirepass", "hunter1", "--cluster-secret " + "hunter2" * 3,
                              "--user", "app", "on", ">hunter3", "--logfile", str(log),
                              "--rename-command", "sync", "hunter4")
        wait_until(lambda: log.exists() and ", data in " in log.read_text(), self.log)
        self.assertEqual(log.stat().st_mode & 0o077, 0)
        shown = Path(f"/proc/{process.pid}/cmdline").read_text()
        self.assertNotIn("hunter", shown)
        self.assertIn(f"--logfile\0{log}\0", shown)

    def test_the_log_is_utf8_without_controls(self):
        client = self.start("engine memory\n")
        client.call("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", 0,
                    b"<\xc2\x9b2J \xff \xed\xa0\x80 caf\xc3\xa9 \xc3>")
        self.await_log(r"<\xc2\x9b2J \xff \xed\xa0\x80 café \xc3>")

    def test_so_is_the_reason_of_an_end(self):
        log = self.refusal('aclfile "a\\xc2\\x9b\\x1b\\xffz"\n')
        self.assertIn(r"a\xc2\x9b\x1b\xffz", log)

    def test_json_gives_back_the_bytes_of_a_key(self):
        self.start("engine memory\n")
        for key in (b"\xff", rb"\xff", rb"\x5cxff", b"\\\xff", b"a\\b\\x", "é\x9b".encode()):
            shown = ctl_json("-p", self.port, "explain", os.fsdecode(key))["key"].encode()
            self.assertEqual(re.sub(rb"\\x([0-9a-f]{2})",
                                    lambda found: bytes.fromhex(found[1].decode()), shown), key)
        self.assertIn(r'"a\\b\u009b"',
                      run_ctl("-p", self.port, "explain", "a\\b\x9b", "--json").stdout)

    def test_a_message_tells_long_keys_apart(self):
        self.start("engine memory\n")
        names = [b"k" * 70_000 + end for end in (b"a", b"b")]
        (self.folder / "long.rdb").write_bytes(b"REDIS0010\xfe\0" + b"".join(
            b"\0\x80" + len(name).to_bytes(4, "big") + name + b"\1v" for name in names)
            + b"\xff" + bytes(8))
        result = ctl_json("-p", self.port, "import", self.folder / "long.rdb", "--skip-unknown")
        self.assertEqual(len({line for line in result["warnings"] if "kkk" in line}), 2)


if __name__ == "__main__":
    unittest.main()
