"""The tarball of `make portable`. Its programs run in a root without libraries, on the machines of
redis-tests/machines/. The build must have the ninja target portable_programs."""

import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile

from certificates import Authority
from cluster import BINARY, PATIENT_SECONDS, ROOT, SECRET, Cluster, Connection, pairs, wait_until
from commands.tables.json_commands import ODD_TEXTS

sys.path.append(os.path.join(ROOT, "redis-tests/machines"))
from on_machines import SKIPPED, MachinesTest, main  # noqa: E402

# Each program gets its own mounts, so none outlives it.
ENTER = """set -e
mount -t proc proc "$0/proc"
mount --bind /dev/null "$0/dev/null"
exec unshare --root "$0" --wd /cartwheel "$@"
"""
# A module of another distribution, at its worst: it ends the process that loads it.
FOREIGN_MODULE = "__attribute__((constructor)) void load(void) { __builtin_trap(); }"
OPENSSL_WITH_MODULE = """openssl_conf = start
[start]
providers = providers
[providers]
foreign = foreign
[foreign]
module = /lib/provider.so
activate = 1
"""


def output_of(*words, **how):
    return subprocess.check_output(words, text=True, **how)


class Portable(MachinesTest):
    @classmethod
    def setUpClass(cls):
        scratch = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        output_of(f"{ROOT}/scripts/make-portable", os.path.dirname(BINARY), scratch)
        cls.tarball, = scratch.iterdir()

    def setUp(self):
        super().setUp()
        self.root = pathlib.Path(self.directory, "root")
        self.root.mkdir()
        output_of("tar", "-xf", self.tarball, "-C", self.root)
        folder, = self.root.iterdir()
        self.assertEqual(folder.name + ".tar.gz", self.tarball.name)
        self.folder = folder.rename(self.root / "cartwheel")
        (self.root / "proc").mkdir()
        self.put("dev/null", "")
        self.log = pathlib.Path(self.directory, "log")
        self.machine = self.network.machine()

    def put(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def put_foreign_modules(self, *names):
        (self.root / "lib").mkdir()
        for name in names:
            output_of("cc", "-shared", "-nostdlib", "-xc", "-", "-o", self.root / "lib" / name,
                      input=FOREIGN_MODULE)

    def start(self, line, *more, machine=None, **environment):
        with self.log.open("ab") as log:
            return (machine or self.machine).start(
                ["sh", "-c", ENTER, self.root, *line.split(), *more], stdout=log, stderr=log,
                env={"PATH": os.defpath, **environment})

    def assert_ends(self, process, status=0):
        self.assertEqual(process.wait(PATIENT_SECONDS), status, self.log.read_text())

    def ask(self, *words, port=6379, **how):
        with self.machine.inside(), Connection(port, **how) as client:
            return client.ask(*words)

    def await_serving(self, process, **how):
        def serves():
            self.assertIsNone(process.poll(), self.log.read_text())
            try:
                return self.ask("GET", "no such key", **how) is None
            except OSError:
                return False
        wait_until(serves, self.log.read_text)

    def test_it_has_its_name_and_the_licences_of_all_that_it_contains(self):
        version = output_of(BINARY, "--version").split()[1]
        self.assertEqual(self.tarball.name,
                         f"cartwheel-{version}-linux-{platform.machine()}.tar.gz")
        self.assertIn("MIT License", (self.folder / "LICENSE").read_text())
        licences = self.folder / "licences"
        sources = re.findall(r"^(\S+)=\d", (licences / "SOURCES").read_text(), re.M)
        for library in ("abseil bitop chart cjson cli11 fmt gcc glibc http-parser "
                        "jemalloc libuv lmdb lua5.1 lz4 openssl pcre2 snowball "
                        "spdlog utf8proc xxhash zstd").split():
            self.assertIn(library, " ".join(sources))
        for source in sources:
            self.assertRegex((licences / source).read_text(), "(?i)copyright")
        self.assertIn("LESSER GENERAL PUBLIC", (licences / "common/LGPL-2.1").read_text())

    def test_it_has_the_configuration_of_the_balancer(self):
        self.assertEqual((self.folder / "haproxy.cfg").read_text(),
                         pathlib.Path(ROOT, "deploy/haproxy.cfg").read_text())

    def test_the_programs_are_static_and_load_at_any_address(self):
        for program in ("cartwheel", "cartwheelctl"):
            headers = output_of("readelf", "-Wld", self.folder / "bin" / program)
            self.assertNotRegex(headers, "INTERP|NEEDED|TEXTREL|RWE")
            self.assertRegex(headers, "(?s)GNU_RELRO.*NOW PIE")

    def test_the_demo_serves_keys_and_scripts(self):
        demo = self.start("bin/cartwheelctl demo")
        wait_until(lambda: "ready: 3 nodes" in self.log.read_text(), self.log.read_text)
        self.assertEqual(self.ask("SET", "k", '{"n": 12}', port=7001), "OK")

        def script(text):
            return self.ask("EVAL", text, 1, "k", port=7003)
        # These errors unwind through the frames of C libraries, and through ours.
        self.assertRegex(str(script("return cjson.decode('{')")), "^ERR .*Expected object key")
        self.assertRegex(str(script("return bit.band({})")), "^ERR .*number expected")
        self.assertRegex(str(script("return redis.call('LPOP', KEYS[1])")), "^WRONGTYPE")
        self.assertEqual(script("local n = cjson.decode(redis.call('GET', KEYS[1])).n "
                                "return cjson.encode({bit.band(n, 6)})"), b"[4]")
        demo.terminate()
        self.assert_ends(demo)

    def test_it_reads_json_as_the_ordinary_program_does(self):
        # A long text is checked in pieces, and its odd part lies in the second one.
        texts = ODD_TEXTS + [b'["%s",0,%s]' % (b"x" * 140_000, text) for text in ODD_TEXTS]
        texts.append(b"[" * 128 + b"1," * 140_000 + b"1" + b"]" * 128)

        def results(ask):
            return [(str(ask("JSON.SET", "k", "$", text)), ask("JSON.GET", "k")) for text in texts]
        self.await_serving(self.start("bin/cartwheel cartwheel.conf"))
        with self.network.machine().inside(), Cluster(1) as ring:
            with ring.nodes[0].connect() as ordinary:
                right = results(ordinary.ask)
        self.assertEqual(results(self.ask), right)
        self.ask("JSON.SET", "k", "$", '["ab", "ba"]')
        self.assertEqual(self.ask("JSON.GET", "k", "$[?@ =~ '^b']"), b'["ba"]')

    def test_the_configuration_names_recipes_of_the_folder(self):
        lines = (self.folder / "cartwheel.conf").read_text().splitlines()
        paths = [line.split()[2] for line in lines if line.startswith("# include ")]
        self.assertEqual([(self.folder / path).is_file() for path in paths], [True] * 3)

    def test_the_configuration_works_from_the_folder_and_keeps_data(self):
        self.assertNotRegex((self.folder / "cartwheel.conf").read_text(),
                            "@|systemctl|journal|package|/var/|/run/|`man ")
        for count in (1, 2):
            node = self.start("bin/cartwheel cartwheel.conf")
            self.await_serving(node)
            self.assertEqual(self.ask("INCR", "starts"), count)
            self.assertIn(b"mem_allocator:jemalloc", self.ask("INFO", "memory"))
            # jemalloc asks dlsym for the function that starts this thread.
            threads = pathlib.Path(f"/proc/{node.pid}/task")
            wait_until(lambda: any("jemalloc" in name.read_text()
                                   for name in threads.glob("*/comm")), "jemalloc's thread runs")
            node.terminate()
            self.assert_ends(node)
        self.assertTrue((self.folder / "data/store/tree.mdb").exists())

    def test_tls_loads_no_module_of_the_host_but_trusts_its_authorities(self):
        self.put_foreign_modules("provider.so")
        self.put("usr/lib/ssl/openssl.cnf", OPENSSL_WITH_MODULE)
        authority = Authority(self.root / "tls")
        node = self.start("bin/cartwheel cartwheel.conf --tls-port 6380 --tls-auth-clients no "
                          "--tls-cert-file /tls/server.crt --tls-key-file /tls/server.key")
        self.await_serving(node, port=6380, tls=authority.client(None))
        status = "bin/cartwheelctl --tls -p 6380 status"
        self.assert_ends(self.start(status), 1)
        self.assertRegex(self.log.read_text(), "cartwheelctl: .*certificate")
        for bundle in ("ssl/certs/ca-certificates.crt", "ssl/ca-bundle.pem",
                       "pki/ca-trust/extracted/pem/tls-ca-bundle.pem"):
            self.put("etc/" + bundle, (self.root / "tls/ca.crt").read_text())
            self.assert_ends(self.start(status))
            self.assert_ends(self.start(status, SSL_CERT_FILE="/dev/null"), 1)
            shutil.rmtree(self.root / "etc")

    def join_by_name(self, *options):
        seed, names = self.network.machine(), self.name_server()
        names.records["seed.ring.example"] = [seed.address]
        self.put("etc/resolv.conf", f"nameserver {names.address}\nsearch ring.example\n")
        self.put("cartwheel/ring.conf", f'cluster-secret "{SECRET}"\nprotected-mode no\n')
        self.start(f"bin/cartwheel ring.conf --dir seed --bind {seed.address}", machine=seed)
        self.await_serving(self.start(
            "bin/cartwheel ring.conf --dir new --bind 0.0.0.0 --seeds seed:16379", *options))
        self.assertCountEqual([pairs(row)["host"].decode() for row in self.ask("DYN.NODES")],
                              [seed.address, self.machine.address])
        wait_until(lambda: self.start("bin/cartwheelctl -h seed status").wait() == 0,
                   self.log.read_text)

    def test_a_node_finds_its_seed_through_a_name_server(self):
        self.join_by_name()

    def test_names_and_groups_load_no_module_of_the_host(self):
        self.put_foreign_modules(*(f"libnss_{name}.so.2" for name in
                                   ("myhostname", "mdns4_minimal", "resolve", "sss")))
        self.put("etc/nsswitch.conf", "passwd: sss files\ngroup: sss files\nservices: sss files\n"
                 "hosts: files myhostname mdns4_minimal [NOTFOUND=return] resolve dns\n")
        self.put("etc/group", "clients:x:77:\n")
        self.join_by_name("--unixsocket", "/socket", "--unixsocketgroup", "clients")
        self.assertEqual((self.root / "socket").stat().st_gid, 77)


if __name__ == "__main__":
    if not pathlib.Path(BINARY).with_name("portable").joinpath("cartwheel").exists():
        print("skipped: this build has no static programs; `make portable` links them")
        sys.exit(SKIPPED)
    main()
