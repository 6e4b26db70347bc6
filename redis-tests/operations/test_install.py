"""What `make install` and `make deb` give, and the files for containers. clean_root.py runs the
package under systemd."""

import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import types
import unittest

import yaml

from cluster import BINARY, ROOT, SECRET, Cluster, Connection, free_ports, port_with_bus, wait_until
from recipe_pages import RECIPES, interpolated
from web import says_yes

BUILD = os.path.dirname(BINARY)
DEPLOY = pathlib.Path(ROOT, "deploy")


def run(*words, **options):
    done = subprocess.run([*map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, **options)
    assert done.returncode == 0, (words, done.stdout)
    return done.stdout


class WithScratch(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="cartwheel-install-")
        self.addCleanup(scratch.cleanup)
        self.scratch = pathlib.Path(scratch.name)

    def start(self, *words):
        process = subprocess.Popen([*map(str, words)], cwd=self.scratch, stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)


class Installed(WithScratch):
    def setUp(self):
        super().setUp()
        self.prefix = self.scratch / "prefix"
        run(f"{ROOT}/scripts/install", BUILD, self.prefix)
        self.config = self.prefix / "etc/cartwheel/cartwheel.conf"

    def test_the_programs_and_the_configuration_serve(self):
        port, first_http = port_with_bus(4), port_with_bus(4)
        self.start(self.prefix / "bin/cartwheelctl", "demo", "-p", port, "--http-port", first_http)
        self.start(self.prefix / "bin/cartwheel", self.config, "--port", port + 3, "--http-port",
                   first_http + 3, "--dir", "data")
        for index in range(4):
            node = types.SimpleNamespace(options={"http_port": first_http + index})
            wait_until(lambda: says_yes(node, "/ready") and says_yes(node, "/chart.min.js"))
            with Connection(port + index) as client:
                self.assertIn(f"executable:{self.prefix}/bin/", client.call("INFO").decode())

    def test_the_examples_in_the_configuration_are_options(self):
        named = set(re.findall(r"^(?:# )?([a-z-]+) \S+$", self.config.read_text(), re.M))
        self.assertGreater(len(named), 15)
        named.remove("include")  # a directive, which the next test follows
        self.assertLessEqual(named, set(re.findall(r"^  --(\S+)", run(BINARY, "--help"), re.M)))

    def test_the_configuration_offers_each_recipe(self):
        text = self.config.read_text()
        for recipe in RECIPES:
            chosen, count = re.subn(rf"(?m)^# (include .*/{recipe}\.conf)$", r"\1", text)
            self.assertEqual(count, 1)
            self.config.write_text(chosen)
            self.assertEqual(run(BINARY, self.config, "--dir", self.scratch, "--check-config"),
                             "The options are valid.\n")

    def test_a_second_install_and_a_removal_keep_the_configuration(self):
        files = self.config, self.prefix / "etc/cartwheel-backup.env"
        for file in files:
            file.write_text("mine")
        run(f"{ROOT}/scripts/install", BUILD, self.prefix)
        run(f"{ROOT}/scripts/install", "--remove", self.prefix)
        self.assertEqual({path: path.read_text() for path in self.prefix.rglob("*")
                          if not path.is_dir()}, dict.fromkeys(files, "mine"))

    def test_the_units_are_sound(self):
        for name in "cartwheel.service", "cartwheel-backup.service":
            unit = self.prefix / "lib/systemd/system" / name
            self.assertNotIn(name, run("systemd-analyze", "verify", "--man=no", unit))
            run("systemd-analyze", "security", "--offline=true", "--threshold=20", unit)

    def test_the_command_of_the_backup_unit_follows_a_ring(self):
        unit = (self.prefix / "lib/systemd/system/cartwheel-backup.service").read_text()
        settings, command = (re.search(rf"(?m)^{key}=(.*)", unit)[1]
                             for key in ("EnvironmentFile", "ExecStart"))
        settings = pathlib.Path(settings)
        self.assertEqual(settings.stat().st_mode & 0o777, 0o600)
        node, = self.enterContext(Cluster(1, requirepass="secret", login=("secret",))).nodes
        settings.write_text(re.sub(r"(?m)^#(?=\w)", "", settings.read_text())
                            .replace("6379", str(node.port))
                            .replace("/var/lib/cartwheel-backup", str(self.scratch)))
        self.start("sh", "-ac", f". {settings}; exec {command}")
        wait_until(lambda: any(self.scratch.glob("appendonlydir/*.manifest")), "a manifest")

    def test_the_manual_pages_and_the_completion_know_the_options(self):
        for program, entry in (("cartwheel", r"\-\-http\-port"), ("cartwheelctl", r"\-\-no\-wait")):
            self.assertIn(".B " + entry, (self.prefix / f"share/man/man1/{program}.1").read_text())
        script = """. share/bash-completion/completions/cartwheelctl
            COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
            _cartwheel "$1" "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"; echo "${COMPREPLY[*]}" """
        for line, offered in (("cartwheel --http-", "--http-hosts --http-port --http-tls"),
                              ("cartwheelctl -p 1 rep", "repair replace"),
                              ("cartwheelctl remove --f", "--force"),
                              ("cartwheelctl layout 1 ''", "sharded unsharded"),
                              ("cartwheelctl strict 1 ''", "leader off on"),
                              ("cartwheelctl top --s", "--seconds"),
                              ("cartwheelctl config ''", "get set"),
                              ("cartwheelctl config set requ", "requirepass"),
                              ("cartwheelctl restore DIR --until b", "before-flush"),
                              ("cartwheelctl backup --format ''", "redis valkey"),
                              ("cartwheelctl plan l", "leave"),
                              ("cartwheelctl plan ''", "join leave remove"),
                              ("cartwheelctl sites ''", "away copies home remove rename"),
                              ("cartwheelctl backup --fol", "--follow"),
                              ("cartwheelctl export --target-k", "--target-key")):
            self.assertEqual(run("bash", "-c", script, "bash", *shlex.split(f"bin/{line}"),
                                 cwd=self.prefix).strip(), offered)


@unittest.skipIf(os.environ.get("CARTWHEEL_SANITIZE"), "a package has no sanitizer")
class Package(WithScratch):
    def test_lintian_finds_no_error(self):
        run(f"{ROOT}/scripts/make-deb", BUILD, self.scratch)
        package, = self.scratch.glob("*.deb")
        files = run("dpkg-deb", "--contents", package)
        for path in ("etc/cartwheel/cartwheel.conf", "etc/cartwheel-backup.env",
                     "usr/bin/cartwheelctl",
                     "usr/share/cartwheel/profiles/queue.conf", "usr/share/cartwheel/haproxy.cfg",
                     "usr/share/man/man1/cartwheel.1.gz"):
            self.assertIn(f" ./{path}\n", files)
        for unit in "cartwheel", "cartwheel-backup":
            self.assertRegex(files, rf" \./(usr/)?lib/systemd/system/{unit}\.service\n")
        # debhelper writes this only if the service is where this version of Debian wants it.
        self.assertIn("deb-systemd-helper", run("dpkg-deb", "--info", package, "postinst"))
        print(run("lintian", "--allow-root", "--fail-on", "error", package))


class Containers(WithScratch):
    """No engine for containers runs here. So the nodes run as processes, with these files' options.
    Their seeds are names too, and they listen on every address of a network of their own."""

    def form_ring(self, config, paths):
        inside = ["unshare", "--map-root-user", "--net"]
        if not shutil.which("ip") or subprocess.run([*inside, "true"]).returncode != 0:
            self.skipTest("no network namespaces here")
        ports = free_ports(3)
        self.assertEqual(len(re.search(r"^seeds (.*)", config, re.M)[1].split(":16379")), 4)
        seeds = ",".join(f"localhost:{port}" for port in ports)
        (self.scratch / "ring.conf").write_text(f'{config}seeds ""\nseeds {seeds}\n')
        starts = "".join(
            f"{BINARY} ring.conf --port {7001 + index} --bus-port {port} --dir {index} "
            f"--announce-host 127.0.0.1 {f'--http-port {8001 + index}' * (index > 0)} & "
            for index, port in enumerate(ports))
        asks = " && ".join(f"curl -fsS --noproxy '*' http://127.0.0.1:8001{path}" for path in paths)
        run(*inside, "bash", "-c",
            f"""ip link set lo up; trap 'kill $(jobs -p); wait' EXIT; {starts}
            for try in $(seq 600); do {asks} && exit; sleep 0.1; done; false""", cwd=self.scratch)

    def test_the_image_the_package_and_the_tarball_are_tuned_by_default(self):
        def plan(line, tuned=""):
            return run("sh", "-c", line + " --dry-run", cwd=ROOT,
                       env={"PATH": os.environ["PATH"], "TUNED": tuned})
        default, line = re.search(r"^ARG TUNED=(.*)\nRUN (.*)",
                                  (DEPLOY / "Containerfile").read_text(), re.M).groups()
        line = line.replace("/source", ".")
        for tuned in (plan(line, default), plan("make deb"), plan("make portable")):
            self.assertRegex(tuned, r"(?s)scripts/tune (\S+).*make-(deb|portable) \1")
        for plain in (plan(line, "no"), plan("make portable TUNED=no BUILD=build-image")):
            self.assertNotIn("scripts/tune", plain)
            self.assertRegex(plain, "make-(deb|portable) 'build-image' 'build-image'")

    def test_compose(self):
        compose = yaml.safe_load((DEPLOY / "compose.yaml").read_text())
        config = compose["configs"]["ring"]["content"]
        for service in compose["services"].keys() - {"balancer"}:
            self.assertIn(f"{service}:16379", config)
            self.assertNotIn("depends_on", compose["services"][service])  # none is ready alone
        checked = re.search(r":8001(/\w+)", (DEPLOY / "Containerfile").read_text())[1]
        for recipe in ("", *RECIPES):
            text = interpolated(config, "a-value-of-the-env-file", recipe)
            self.assertEqual(f"include /usr/share/cartwheel/profiles/{recipe}.conf\n" in text,
                             bool(recipe))
            self.form_ring(text.replace("/usr/share/cartwheel", str(DEPLOY)), [checked])
            for index in range(3):
                shutil.rmtree(self.scratch / str(index))

    def test_kubernetes(self):
        manifests = (DEPLOY / "kubernetes.yaml").read_text()
        config, nodes, _, budget, pods = yaml.safe_load_all(manifests)
        template = pods["spec"]["template"]
        self.assertEqual(pods["spec"]["serviceName"], nodes["metadata"]["name"])
        self.assertTrue(nodes["spec"]["publishNotReadyAddresses"])
        self.assertEqual(pods["spec"]["podManagementPolicy"], "Parallel")
        for selector in (nodes["spec"]["selector"], budget["spec"]["selector"]["matchLabels"]):
            self.assertEqual(selector, template["metadata"]["labels"])
        (self.scratch / "secrets.conf").write_text(f"cluster-secret {SECRET!r}\nrequirepass p\n")
        text = config["data"]["cartwheel.conf"].replace("/run/secrets/cartwheel", str(self.scratch))
        container, = template["spec"]["containers"]
        self.form_ring(text, [container[kind + "Probe"]["httpGet"]["path"]
                              for kind in ("startup", "liveness", "readiness")])


if __name__ == "__main__":
    unittest.main()
