#!/usr/bin/python3
"""Plants findings in a small tree, and expects scripts/tidy and scripts/lint-python to fail.

`make check` runs this test. `make test` does not, because it installs none of the three tools.
The tree has no history unless a test makes one, like a source archive.
"""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent
TOOLS = ("scripts/tidy", "scripts/lint-python", "scripts/source_files.py", ".ci/older-files",
         ".clang-tidy", ".flake8", "mypy.ini")
# These paths are in .ci/older-files.
OLDER_SOURCE, OLDER_HEADER, OLDER_SCRIPT = "base/hash.cc", "base/hash.h", "scripts/simulate"

CLEAN = "inline int One() { return 1; }\n"
FINDING = "inline double Half(int a) { return 1.0 * (a / 2); }\n"
FINDING_NAME = "bugprone-integer-division"
SHEBANG = "#!/usr/bin/env python3\n"
UNTYPED = "def one():\n    return 1\n"


class PlantedTree(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.database = []
        for name in TOOLS:
            self.write(name, "")
            shutil.copy(ROOT / name, self.root / name)

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text, encoding="utf-8")

    def expect(self, status, said, *command, env=os.environ):
        result = subprocess.run(command, cwd=self.root, stdout=subprocess.PIPE, text=True,
                                stderr=subprocess.STDOUT, env={**env, "XDG_CACHE_HOME": self.cache})
        self.assertEqual(result.returncode, status, result.stdout)
        for piece in said:
            self.assertIn(piece, result.stdout)
        return result.stdout


class Tidy(PlantedTree):
    def setUp(self):
        super().setUp()
        self.cache = self.enterContext(tempfile.TemporaryDirectory())
        self.source(OLDER_SOURCE, FINDING)

    def source(self, name, text):
        """Writes a file, and makes the build compile it."""
        self.write(name, text)
        path = self.root / name
        self.database.append({"file": str(path), "command": f"/usr/bin/c++ -I{self.root} -Wall "
                              f"-Werror -std=c++23 -fno-gcse -include /no/pch -o a.o -c {path}"})
        self.write("build/compile_commands.json", json.dumps(self.database))

    def library(self, name, files):
        """Writes the files, and makes the build compile their sources as one."""
        for path, text in files.items():
            self.write(path, text)
        self.source(f"build/{name}.dir/Unity/unity_0_cxx.cxx", "".join(
            f'#include "{self.root}/{path}"\n' for path in files if path.endswith(".cc")))

    def tidy(self, status, *said, seconds=0, paths=(), **options):
        return self.expect(status, said, "scripts/tidy", "build", *paths, f"--seconds={seconds}",
                           **options)

    def commit(self):
        for command in ("init", "add .", "-c user.name=t -c user.email=t@localhost commit -m t"):
            self.expect(0, [], "git", *command.split(), env={"PATH": os.environ["PATH"]})

    def test_every_new_file_is_checked_however_short_the_time(self):
        names = ["cluster/ring/new.cc", "legacy/new.cpp", "tests/unit/base/new_test.cc"]
        for name in names:
            self.source(name, FINDING)
        self.tidy(1, FINDING_NAME, "3 with findings: " + " ".join(names))

    def test_each_kind_of_fault_is_found_in_each_kind_of_file_of_a_unit(self):
        faults = {FINDING_NAME: "inline double Half@(int a) { return 1.0 * (a / 2); }",
                  "NullDereference": "inline int Read@() { int* p = nullptr; return *p; }",
                  "reserved-identifier": "struct _Reserved@ {};",
                  "misc-unused-using-decls": "namespace n@ { class C; } using n@::C;"}
        names = ("base/a.h", "base/b.cc", "base/c.cc", "base/d_test.cc", "base/unused.h")
        for check, fault in faults.items():
            self.library("base", {name: ('#pragma once\n' if name.endswith(".h") else
                                         '#include "base/a.h"\n')
                                  + fault.replace("@", name[5]).replace("C;", name[5] + ";")
                                  for name in names})
            said = self.tidy(1, "5 new files, 1 units", "5 with findings")
            self.assertNotIn("one by one", said)
            for name in names:
                self.assertRegex(said, rf"(?m)^{name}:2:\d+: warning: .*{check}")

    def test_an_unused_constant_counts_in_a_source_but_not_in_a_header(self):
        self.library("base", {"base/a.h": "const int kA = 1;\n", "base/b.cc": "const int kB = 1;"})
        self.tidy(1, "unused-const-variable", "1 with findings: base/b.cc")

    def test_the_analyzer_also_tries_a_function_apart_from_its_callers(self):
        self.library("base", {"base/a.cc": "int F(int* p) { return p ? 1 : *p; }\n",
                              "base/b.cc": "int F(int*);\nint G(int a) { return F(&a); }\n"})
        self.tidy(1, "NullDereference", "1 with findings: base/a.cc")

    def test_headers_of_a_unit_may_include_each_other_through_an_older_one(self):
        self.write(OLDER_HEADER, '#pragma once\n#include "z.h"\nstruct Old : Z {};\n')
        self.library("base", {"base/z.h": "#pragma once\nstruct Z {};\n",
                              "base/a.h": f'#include "{OLDER_HEADER}"\nstruct A : Old {{}};\n',
                              "base/b.cc": '#include "a.h"\nA a;\n'})
        self.assertNotIn("one by one", self.tidy(0, "1 units\n  3 passed"))

    def test_programs_have_units_of_their_own(self):
        self.source("bench/a_bench.cc", "int main() {}\n")
        self.source("bench/b_bench.cc", FINDING + "int main() {}\n")
        self.tidy(1, "2 units", "1 with findings: bench/b_bench.cc")

    def test_files_that_clash_in_a_unit_are_checked_one_by_one(self):
        self.library("base", {"base/a.cc": CLEAN, "base/b.cc": CLEAN + FINDING})
        self.tidy(1, "one by one", "redefinition", "1 passed", "1 with findings: base/b.cc")

    def test_only_changed_files_join_a_unit_again(self):
        self.library("base", {"base/a.cc": CLEAN, "base/b.cc": FINDING})
        self.tidy(1, "1 with findings: base/b.cc")
        self.write("base/b.cc", "")
        self.tidy(0, "2 passed")
        self.write("base/b.cc", FINDING)
        self.tidy(1, "1 as they were when they passed", "1 with findings: base/b.cc")

    def test_named_paths_limit_the_run(self):
        self.library("base", {"base/a/a.cc": CLEAN, "base/ab/b.cc": FINDING})
        self.tidy(0, "1 new files", paths=["base/a"])
        self.tidy(1, "1 with findings: base/ab/b.cc", paths=["base/a", "base/ab/b.cc"])
        self.tidy(1, "base/typo holds no C++ file", paths=["base/typo"])

    def test_a_header_that_nothing_includes_is_checked(self):
        self.write(OLDER_HEADER, "consteval int Two() { return 2; }\n")  # needs the build's flags
        self.write("bench/new.h", f'#pragma once\n#include "{OLDER_HEADER}"\nconst int kA = 1;\n')
        self.tidy(0, "1 passed")
        self.write("bench/new.h", "#pragma once\n" + FINDING)
        self.tidy(1, FINDING_NAME, "1 with findings: bench/new.h")

    def test_the_analyzer_runs_on_tests(self):
        self.source("tests/new_test.cc", "int F() {\n  int* p = nullptr;\n  return *p;\n}\n")
        self.tidy(1, "clang-analyzer-core.NullDereference")

    def test_a_new_file_outside_the_build_fails(self):
        self.write("base/new.cc", CLEAN)
        self.tidy(1, "1 could not be checked: base/new.cc")

    def test_a_new_file_that_clang_cannot_read_fails(self):
        self.source("base/new.cc", '#include "base/missing.h"\n')
        self.tidy(1, "1 could not be checked: base/new.cc")

    def test_a_clang_tidy_that_dies_silently_fails(self):
        self.source("base/new.cc", CLEAN)
        self.write("bin/clang-tidy-22", '#!/bin/sh\n[ "$1" = --version ]\n')
        (self.root / "bin/clang-tidy-22").chmod(0o755)
        path = f"{self.root / 'bin'}:{os.environ['PATH']}"
        self.tidy(1, "1 could not be checked", env={"PATH": path})

    def test_a_broken_configuration_fails(self):
        self.source("base/new.cc", CLEAN)
        self.write(".clang-tidy", "Cheks: '*'\n")
        self.tidy(1, "1 could not be checked")

    def test_findings_in_an_older_header_do_not_fail_a_new_file(self):
        self.write(OLDER_HEADER, FINDING + "inline int Read(int* p) { return *p; }\n")
        self.source("base/new.cc",
                    f'#include "{OLDER_HEADER}"\nint F() {{ return Read(nullptr); }}\n')
        self.tidy(0, "1 passed", "none was checked")

    def move(self, text):
        (self.root / OLDER_SOURCE).unlink()
        self.database.clear()
        self.source("io/moved.cc", text)
        self.write(".ci/moved-files", f"{OLDER_SOURCE} io/moved.cc\n")

    def test_a_moved_file_keeps_its_age_only_if_it_is_listed(self):
        self.move(FINDING)
        self.tidy(0, "0 new files")
        self.write(".ci/moved-files", "")
        self.tidy(1, "1 with findings: io/moved.cc")

    def test_only_changed_lines_of_a_moved_file_count(self):
        self.commit()
        self.move(FINDING + FINDING.replace("Half", "Other"))
        self.expect(0, [], "git", "add", ".")
        self.assertNotIn("io/moved.cc:1:", self.tidy(1, "io/moved.cc:2:", seconds=600))

    def test_a_moved_file_may_change_later(self):
        self.commit()
        self.move(FINDING)
        self.commit()
        self.write("io/moved.cc", FINDING.replace("Half", "Other"))
        self.commit()
        self.tidy(0, "0 new files")

    def test_a_file_cannot_hide_in_the_list_of_moved_files(self):
        self.commit()
        self.move(FINDING.replace("Half", "Other"))
        self.tidy(1, "moved-files:1: io/moved.cc does not resemble")
        self.commit()
        self.tidy(1, "moved-files:1: io/moved.cc does not resemble")
        self.write(OLDER_HEADER, CLEAN)
        for lines, problem in (("base/never.cc io/moved.cc", "is not in .ci/older-files"),
                               (f"{OLDER_HEADER} io/moved.cc", "still exists"),
                               (f"{OLDER_SOURCE} io/moved.cc\n{OLDER_SOURCE} b.cc", "named twice"),
                               (f"{OLDER_SOURCE} io/later.cc", "does not exist"),
                               ("io/moved.cc", "expected OLD NEW")):
            self.write(".ci/moved-files", lines + "\n")
            self.tidy(1, "moved-files:1: ", problem)

    def test_a_file_cannot_hide_in_the_list_of_older_files(self):
        self.source("base/new.cc", FINDING)
        with open(self.root / ".ci/older-files", "a", encoding="utf-8") as file:
            file.write("base/new.cc\n")
        self.tidy(1, "older-files is missing or changed")

    def test_a_pass_is_remembered_until_an_included_file_changes(self):
        self.write(OLDER_HEADER, "using Number = double;\n")
        self.source("base/new.cc",
                    f'#include "{OLDER_HEADER}"\n' + FINDING.replace("int", "Number"))
        self.tidy(0, "1 passed")
        self.tidy(0, "1 as they were when they passed")
        self.write(OLDER_HEADER, "using Number = int;\n")
        self.tidy(1, FINDING_NAME)

    def test_another_clone_finds_that_pass(self):
        self.source("base/new.cc", CLEAN)
        self.tidy(0, "1 passed")
        PlantedTree.setUp(self)
        self.source("base/new.cc", CLEAN)
        self.tidy(0, "1 as they were when they passed")

    def test_only_changed_lines_of_an_older_file_count(self):
        self.commit()
        self.tidy(0, "0 older .cc files", seconds=600)
        self.write(OLDER_SOURCE, FINDING + CLEAN)
        self.tidy(0, "1 older .cc files with changes, 1 units\n  1 passed", seconds=600)
        self.write(OLDER_SOURCE, FINDING + FINDING.replace("Half", "Other"))
        self.tidy(0, f"1 not reached in time: {OLDER_SOURCE}")
        said = self.tidy(1, f"{OLDER_SOURCE}:2:", seconds=600)
        self.assertNotIn(f"{OLDER_SOURCE}:1:", said)


class LintPython(PlantedTree):
    @classmethod
    def setUpClass(cls):
        cls.cache = cls.enterClassContext(tempfile.TemporaryDirectory())

    def lint(self, status, *said):
        return self.expect(status, said, "scripts/lint-python")

    def test_older_files_and_untyped_tests_pass(self):
        self.write(OLDER_SCRIPT, SHEBANG + "import os\n" + UNTYPED)
        self.write("redis-tests/ring/test_new.py", UNTYPED)
        self.write("build/made.py", "import os\n")
        self.write("bench/moved.py", "import os\n" + UNTYPED)
        self.write(".ci/moved-files", "scripts/run-tests bench/moved.py\n")
        self.lint(0, "flake8 on 3 new files, mypy on 2")

    def test_flake8_reaches_tests_and_scripts_without_a_suffix(self):
        self.write("tests/new_test.py", "#" * 101 + "\n")
        self.write("tests/new", SHEBANG + "import os\n")
        self.lint(1, "tests/new_test.py:1:101: E501", "tests/new:2:1: F401")

    def test_mypy_is_strict_with_modules_and_scripts(self):
        self.write("bench/new.py", UNTYPED)
        self.write("scripts/new", SHEBANG + UNTYPED)
        self.lint(1, "bench/new.py:1: error", "scripts/new:2: error", "no-untyped-def")


if __name__ == "__main__":
    unittest.main()
