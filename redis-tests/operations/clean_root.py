"""`make test-deb`: boots a new Debian 12 with systemd, and takes the package through its life.

It needs root. The new system has a network of its own. CLEAN_ROOT may name a root to copy."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from cluster import BINARY, wait_until


class CleanRoot(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="cartwheel-root-", dir="/var/tmp")
        self.addCleanup(scratch.cleanup)
        self.root = pathlib.Path(scratch.name, "root")
        if given := os.environ.get("CLEAN_ROOT"):
            subprocess.run(["cp", "-a", given, self.root], check=True)
        else:
            subprocess.run(["mmdebstrap", "--quiet", "--variant=minbase", "--include=systemd,dbus",
                            "bookworm", self.root], check=True)
        package = max(pathlib.Path(BINARY).parent.glob("cartwheel_*.deb"), key=os.path.getmtime)
        shutil.copy(package, self.root / "root/cartwheel.deb")
        # The dependencies are fetched now, and installed when the system runs.
        subprocess.run(["chroot", self.root, "sh", "-c", "apt-get update && apt-get install -y "
                        "--download-only /root/cartwheel.deb redis-tools curl"],
                       check=True, stdout=subprocess.DEVNULL)
        self.boot()

    def boot(self):
        machine = subprocess.Popen(
            ["systemd-nspawn", "--boot", "--quiet", "--register=no", "--keep-unit",
             "--private-network",
             "--console=passive", "--link-journal=no", "-D", self.root], stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL)
        self.addCleanup(machine.wait)
        self.addCleanup(machine.terminate)
        children = pathlib.Path(f"/proc/{machine.pid}/task/{machine.pid}/children")

        def has_booted():
            self.assertIsNone(machine.poll(), "systemd-nspawn has ended")
            self.init = (children.read_text().split() or [None])[-1]
            return self.init and self.ask("systemctl is-system-running").strip() in (
                "running", "degraded")
        wait_until(has_booted, "the system boots")

    def shell(self, command):
        return subprocess.run(["nsenter", "--all", "--target", self.init, "sh", "-c", command],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def ask(self, command):
        return self.shell(command).stdout

    def must(self, command):
        done = self.shell(command)
        self.assertEqual(done.returncode, 0, done.stdout + self.ask("journalctl -u cartwheel"))
        return done.stdout.strip()

    def main_pid(self):
        return self.must("systemctl show --value -p MainPID cartwheel")

    def test_the_life_of_the_package(self):
        self.must("apt-get install -y /root/cartwheel.deb redis-tools curl")
        self.assertEqual(self.main_pid(), "0", "it waits for its configuration")
        self.assertEqual(self.must("systemd-analyze verify --man=no cartwheel.service"), "")
        self.must("systemctl enable --now cartwheel")
        first = self.main_pid()
        self.assertEqual(self.must(f"stat -c %U /proc/{first}"), "cartwheel")
        self.assertRegex(self.must(f"cat /proc/{first}/status"), r"Seccomp:\s+2")
        self.must("curl -fsS http://127.0.0.1:8001/ready && cartwheelctl status")
        for command in ("SET kept value", "EVAL 'return redis.call(\"SET\", \"lua\", 1)' 0", "SAVE",
                        "CONFIG SET slowlog-max-len 77", "CONFIG REWRITE"):
            self.assertEqual(self.must("redis-cli " + command), "OK", command)
        self.must("systemctl reload cartwheel")

        self.must("dpkg -i /root/cartwheel.deb")
        second = self.main_pid()
        self.assertNotIn(second, ("0", first), "an upgrade restarts it")
        self.assertEqual(self.must("redis-cli GET kept"), "value")
        self.assertIn("77", self.must("redis-cli CONFIG GET slowlog-max-len"))
        self.must(f"kill -9 {second}")
        wait_until(lambda: self.ask("redis-cli GET kept") == "value\n", "systemd starts it again")
        self.assertFalse(re.search("(?i)not permitted|warning",
                                   self.must("journalctl -u cartwheel -t cartwheel")))

        self.assertEqual(self.ask("systemctl is-enabled cartwheel-backup"), "disabled\n")
        self.assertEqual(self.must("stat -c %U:%a /etc/cartwheel-backup.env"), "root:600")
        self.must("systemctl start cartwheel-backup")
        wait_until(lambda: ".manifest" in self.ask("ls /var/lib/cartwheel-backup/appendonlydir"),
                   lambda: self.ask("journalctl -u cartwheel-backup"))

        self.must("dpkg --remove cartwheel")
        self.assertNotEqual(self.ask("systemctl is-active cartwheel-backup"), "active\n")
        self.assertIn("refused", self.ask("redis-cli PING"))
        self.must("dpkg -i /root/cartwheel.deb && systemctl start cartwheel")
        self.assertEqual(self.must("redis-cli GET kept"), "value", "a removal keeps the data")
        self.must("dpkg --purge cartwheel")
        self.assertEqual(self.must("find /etc /usr /var/lib /lib/ -name '*cartwheel*'"),
                         "/var/lib/cartwheel-backup", "a purge keeps only the backups")


if __name__ == "__main__":
    unittest.main()
