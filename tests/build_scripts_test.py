#!/usr/bin/python3
"""The scripts behind `make` fit the build to the machine, and say early what it lacks.

    tests/build_scripts_test.py BUILD_DIRECTORY

Stand-ins on the PATH play the machine's tools, and a folder plays its root.
"""

import json
import os
import pathlib
import re
import shlex
import socket
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent
BUILD = pathlib.Path(sys.argv.pop(1)).resolve()


class Machine(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def stand_in(self, program, script):
        self.write(f"bin/{program}", f"#!/bin/bash\n{script}\n")
        (self.root / "bin" / program).chmod(0o755)

    def call(self, *command, **environment):
        return subprocess.run(
            command, cwd=self.root, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True,
            env={"PATH": f"{self.root}/bin:{os.environ['PATH']}", "DPKG_ROOT": self.root,
                 "CARTWHEEL_TEST_SYSTEM": self.root, **environment})

    def assert_refused(self, done, line):
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(done.stdout, rf"\A.*{line}.*\n\Z")


class Jobs(Machine):
    def setUp(self):
        super().setUp()
        self.stand_in("nproc", "echo 8")
        self.stand_in("ninja", 'echo "$@"')
        self.free(memory=64000)

    def free(self, memory, swap=0, disk=50000):
        self.write("proc/meminfo", f"MemAvailable: {memory << 10} kB\nSwapFree: {swap << 10} kB\n")
        self.stand_in("df", f"echo; echo disk 0 0 {disk}")

    def build(self, **environment):
        return self.call(ROOT / "scripts/build", "out", "all", **environment)

    def test_processors_and_memory_both_limit_them(self):
        for memory, swap, jobs in ((64000, 0, 8), (4096, 8000, 2), (2048, 0, 1), (800, 2000, 1)):
            self.free(memory, swap)
            self.assertEqual(self.build().stdout, f"-C out -j {jobs} all\n")

    def test_the_limit_of_a_parent_cgroup_counts_less_what_is_in_use(self):
        self.write("proc/self/cgroup", "0::/a/b\n")
        self.write("sys/fs/cgroup/a/b/memory.max", "max\n")
        self.write("sys/fs/cgroup/a/memory.max", f"{8 << 30}\n")
        self.write("sys/fs/cgroup/a/memory.stat", f"anon {2 << 30}\nfile {4 << 30}\n")
        self.assertIn("-j 3 ", self.build().stdout)

    def test_so_does_that_of_a_container_with_the_first_cgroups(self):
        self.write("proc/self/cgroup", "5:cpu:/\n4:memory:/docker/1\n")
        self.write("sys/fs/cgroup/memory/memory.limit_in_bytes", f"{4 << 30}\n")
        self.write("sys/fs/cgroup/memory/memory.stat", "total_rss 0\n")
        self.assertIn("-j 2 ", self.build().stdout)

    def test_a_first_build_without_room_does_not_begin(self):
        self.free(memory=64000, disk=90)
        self.assert_refused(self.build(), "90 MB are free.*BUILD=")
        self.free(memory=900)
        self.assert_refused(self.build(), "900 MB are free.*swap")
        self.assertIn("-j 1 ", self.build(BUILD_JOBS="1").stdout)
        self.assert_refused(self.build(BUILD_JOBS="0"), "BUILD_JOBS must be")

    def test_the_first_build_of_the_tests_needs_room_again(self):
        self.write("out/libbase.a", "")
        self.free(memory=64000, disk=800)
        self.assert_refused(self.call(ROOT / "scripts/build", "--check-tests", "out"), "800 MB are")

    def test_a_later_build_tries_and_names_the_lack_if_it_fails(self):
        self.write("out/libbase.a", "")
        self.free(memory=900)
        self.assertEqual(self.build().returncode, 0)
        self.stand_in("ninja", "exit 3")
        self.assert_refused(self.build(), "900 MB are free")
        self.free(memory=64000)
        self.assertEqual(self.build().returncode, 3)


class FirstRun(Machine):
    def make_run(self, setting):
        """Returns the first line. The build directory must not appear."""
        done = self.call("make", "-sC", ROOT, "run", f"BUILD={self.root}/out", setting)
        self.assertNotEqual(done.returncode, 0)
        self.assertFalse((self.root / "out").exists())
        return done.stdout.splitlines()[0]

    def test_a_wrong_setting_is_named_before_the_build(self):
        self.assertRegex(self.make_run("MODE=strikt"), "no MODE 'strikt'.*strict")
        self.assertIn("from 1 to 8", self.make_run("SITES=9"))

    def test_so_is_a_taken_port(self):
        port = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        self.assert_refused(self.call(ROOT / "scripts/check-first-run", str(port), "", ""),
                            f"127.0.0.1:{port} is taken.*-p PORT")


class Packages(Machine):
    WANTS = "etc/systemd/system/multi-user.target.wants"

    def setUp(self):
        super().setUp()
        self.write("var/lib/packages", "not-installed new\n")
        self.write("usr/sbin/policy-rc.d", "the operator's")
        self.write("etc/rc2.d/S01old", "")
        (self.root / self.WANTS).mkdir(parents=True)
        (self.root / self.WANTS / "old.service").symlink_to("/lib/systemd/system/old.service")
        self.stand_in("dpkg-query", """[ $1 = -L ] || exec cat var/lib/packages
            shift; for p; do echo /usr/lib/systemd/system/$p.service; echo /etc/init.d/$p; done""")
        self.stand_in("update-rc.d", "[ $2 = disable ] && rm etc/rc2.d/S01$1")

    def install(self, end="true", after_unpacking="true", packages=("wanted",)):
        """The wanted package brings the service `new` with it, and upgrades `old`."""
        self.stand_in("apt-get", f"""
            if [ $1 = --simulate ] && grep -q not-installed var/lib/packages; then
              echo 'Inst old [1] (2 Debian [all])'; echo 'Inst new (1 Debian [all])'
            fi
            [ $1 = install ] || exit 0
            echo unpacked new > var/lib/packages; {after_unpacking}
            echo installed new > var/lib/packages
            ln -s /lib/systemd/system/new.service {self.WANTS}; touch etc/rc2.d/S01new
            ln -s /lib/systemd/system/new.service etc/systemd/system/alias.service
            usr/sbin/policy-rc.d new start; echo $? > policy-said; {end}""")
        return self.call(ROOT / "scripts/install-without-services", *packages).returncode

    def assert_services_as_before(self):
        self.assertEqual((self.root / "policy-said").read_text(), "101\n")
        self.assertEqual(os.listdir(self.root / "var/lib"), ["packages"])
        self.assertEqual([link.name for link in self.root.rglob("*.service")], ["old.service"])
        self.assertEqual(os.listdir(self.root / "etc/rc2.d"), ["S01old"])
        self.assertEqual((self.root / "usr/sbin/policy-rc.d").read_text(), "the operator's")

    def test_a_new_service_neither_starts_nor_stays_enabled(self):
        self.assertEqual(self.install(), 0)
        self.assert_services_as_before()

    def test_that_holds_if_apt_fails(self):
        self.assertEqual(self.install("exit 100"), 100)
        self.assert_services_as_before()

    def test_that_holds_if_the_user_stops_it(self):
        self.assertEqual(self.install("kill -TERM $PPID"), 130)
        self.assert_services_as_before()

    def test_after_a_kill_the_next_run_tidies_up(self):
        self.assertEqual(self.install("kill -KILL $PPID"), -9)
        self.assertEqual(self.install(packages=()), 0)
        self.assert_services_as_before()

    def test_a_package_that_a_stopped_run_has_unpacked_is_still_new(self):
        self.assertEqual(self.install(after_unpacking="exit 1"), 1)
        self.assertEqual(self.install(), 0)
        self.assert_services_as_before()

    def test_a_user_without_root_gets_one_line_and_make_test_needs_nothing_heavy(self):
        for program, script in (("id", "echo 1000"), ("sudo", "exit 1"), ("apt-get", "exit 1")):
            self.stand_in(program, script)
        done = self.call(ROOT / "scripts/install-deps", "test")
        self.assert_refused(done, "As root, run: .*install-without-services .*libgtest-dev")
        self.assertNotRegex(done.stdout, "chromium|prometheus|systemd |npm")


class Selections(Machine):
    def listed(self, *arguments):
        """ctest writes a log where it runs, so it gets a folder of its own."""
        self.write("CTestTestfile.cmake", f'subdirs("{BUILD}")')
        done = self.call("ctest", "--show-only=json-v1", *arguments)
        return [test["name"] for test in json.loads(done.stdout)["tests"]]

    def run_by(self, make):
        recipe = self.call(*shlex.split(make), "-snC", ROOT).stdout
        return self.listed(*shlex.split(re.search(r"run-tests .*? (-L.*)", recipe)[1]))

    def test_ci_runs_each_test_of_test_all_once_but_no_long_one(self):
        self.assertCountEqual(self.run_by("make test-all"), self.listed("-LE", "soak"))
        lines = re.findall(r"^make .*", (ROOT / ".ci/run").read_text(), re.M)
        self.assertCountEqual([name for line in lines for name in self.run_by(line)],
                              self.listed("-LE", "soak|long"))

    def test_skip_leaves_out_a_label_and_brings_no_extended_test(self):
        usual = self.run_by("make test")
        self.assertIn("process_readme", usual)
        self.assertNotIn("process_console", usual)
        self.assertEqual(self.run_by("make test SKIP="), usual)
        self.assertEqual(self.run_by("make test SKIP=process"),
                         [name for name in usual if not name.startswith("process_")])

    def changed(self, *paths):
        return self.call(ROOT / "scripts/test-changed", "out", "--list", *paths)

    def test_a_changed_folder_gets_its_own_tests(self):
        self.assertEqual(self.changed("values/geo.cc").stdout.split()[1:],
                         ["docs", "rules", "unit_values"])
        self.assertIn(" simulation_strict ", self.changed("cluster/strict").stdout)
        self.assert_refused(self.changed("no/such"), "no/such is no file")

    def test_each_test_that_a_change_selects_exists(self):
        every = "\n".join(self.listed())
        paths = ("base bench cluster cmake commands console ctl deploy examples/cart io legacy "
                 "migration scripts search server tests redis-tests/chaos").split()
        for pattern in self.changed(*paths).stdout.split()[1:]:
            self.assertRegex(every, f"(?m)^{pattern}$")


if __name__ == "__main__":
    unittest.main()
