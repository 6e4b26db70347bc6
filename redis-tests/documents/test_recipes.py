"""Runs a real application from docs/recipe-queue.md and from docs/recipe-store.md. The nodes'
options and the client's settings come from the page's text. test_recipe_cache.py has the cache."""

import concurrent.futures
import pathlib
import re
import runpy
import subprocess
import tempfile
import types
import unittest

import run_applications
from cluster import ROOT, Cluster, Connection, pairs, port_with_bus, wait_until
from ctl import CTL, run_ctl
from recipe_pages import PASSWORD, RECIPES, client_of, options_in, options_of

JOBS = 200
# The page's code stands between these two. Its worker keeps BullMQ's default of one job at a time.
BEFORE_QUEUE = """
const runs = [];
async function sendMail(job) {
  runs.push(job.id);
  if (runs.length === %d) console.log("half");
}
""" % (JOBS // 2)
AFTER_QUEUE = """
import {existsSync} from "node:fs";
for (const part of [queue, worker]) part.on("error", error => console.log(error.message));
let added = 0;
const add = () => queue.add("mail", {}, {jobId: `mail-${added++}`});
while (!existsSync(process.argv[2])) await add();
for (let more = 0; more < %d; ++more) await add();
while (new Set(runs).size < added) await new Promise(later => setTimeout(later, 50));
console.log(JSON.stringify({added, done: new Set(runs).size, twice: runs.length - added}));
process.exit(0);
""" % (JOBS // 2)


class Pages(unittest.TestCase):
    def test_each_page_shows_its_file(self):
        for recipe in RECIPES:
            file = pathlib.Path(ROOT, f"deploy/profiles/{recipe}.conf")
            self.assertEqual(options_of(recipe), options_in(file.read_text()))

    def test_each_page_names_alerts_that_exist(self):
        rules = pathlib.Path(ROOT, "deploy/monitoring/alerts.yml").read_text()
        for recipe in RECIPES:
            page = pathlib.Path(ROOT, f"docs/recipe-{recipe}.md").read_text()
            named = set(re.findall(r"`(Cartwheel\w+)`", page))
            self.assertTrue(named)
            self.assertLessEqual(named, set(re.findall(r"alert: (\w+)", rules)))


class MakeRun(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.port = port_with_bus(3)

    def words(self, mode):
        """The command of `make run`, with this test's directory and ports."""
        line = subprocess.check_output(["make", "-sn", "-o", "all", "run", "MODE=" + mode],
                                       cwd=ROOT, text=True).partition(" demo ")[2].splitlines()[0]
        line = line.replace("--dir ", f"--dir {self.folder}/").replace("deploy/", ROOT + "/deploy/")
        return ["demo", "-p", str(self.port), "--http-port", "0", *line.split()]

    def test_each_recipe_makes_its_own_ring(self):
        for recipe in RECIPES:
            with subprocess.Popen([CTL, *self.words(recipe)], text=True,
                                  stdout=subprocess.PIPE) as demo:
                try:
                    self.assertTrue(any(line.startswith("ready:") for line in demo.stdout))
                    self.check_options(options_of(recipe))
                finally:
                    demo.terminate()
                    demo.communicate()

    def check_options(self, options):
        with Connection(self.port) as client:
            if options.pop("maxmemory", None):
                memory = client.call("INFO", "memory").decode()
                own, whole = (int(re.search(rf"\n{name}:(\d+)", memory)[1])
                              for name in ("maxmemory", "total_system_memory"))
                self.assertTrue(0 < 3 * own <= whole / 2, "three nodes share the half")
            for name, value in options.items():
                self.assertEqual(client.call("CONFIG", "GET", name.replace("_", "-"))[1].decode(),
                                 value, name)
            self.assertEqual(pairs(client.call("DYN.SETTINGS"))["n"], int(options["n"]))

    def test_a_missing_profile_and_a_ring_without_it_are_refused(self):
        words = [*self.words("both")[:5], "--dir", self.folder, "--profile"]
        self.assertRegex(run_ctl(*words, "none.conf", status=1).stderr,
                         "cannot read the profile .*none.conf.*No such file")
        pathlib.Path(self.folder, "ring.conf").write_text("seeds 127.0.0.1:1\n")
        self.assertIn("made without this profile",
                      run_ctl(*words, ROOT + "/deploy/profiles/queue.conf", status=1).stderr)


class WithRecipe(run_applications.Applications):
    RECIPE = ""

    def setUp(self):
        self.options = {**options_of(self.RECIPE), "requirepass": PASSWORD, **self.OPTIONS}
        self.ring = self.enterContext(Cluster(3, login=(PASSWORD,), **self.options))
        self.logs, self.worker = [], None
        self.end_file = pathlib.Path(self.ring.directory, "end")
        run_ctl("-p", self.ring.nodes[0].port, "wait", environment={"REDISCLI_AUTH": PASSWORD})

    def kill_the_clients_node(self):
        """It stays dead."""
        with self.ring.nodes[0].connect() as admin:
            port = int(admin.call("SENTINEL", "get-master-addr-by-name", "mymaster")[1])
        master, = (node for node in self.ring.nodes if node.port == port)
        master.kill()

    def finish_across_a_kill(self, *command):
        client = self.start(*command, self.end_file)
        self.line_of(client, "half")
        self.kill_the_clients_node()
        self.end_file.touch()
        return self.finish(client)


class Queue(WithRecipe):
    RECIPE = "queue"

    def test_bullmq_runs_every_job_when_the_leader_is_killed(self):
        script = pathlib.Path(self.ring.directory, "recipe_queue.mjs")
        node, _ = run_applications.start_of_node("bullmq.mjs")
        script.with_name("node_modules").symlink_to(run_applications.PACKAGES / "node_modules")
        # By default, BullMQ takes up to a minute to find a job whose reply was lost.
        code = client_of("queue", "js", self.ring.nodes).replace(
            "sendMail, {", "sendMail, {lockDuration: 5000, stalledInterval: 2000, ")
        script.write_text(BEFORE_QUEUE + code + AFTER_QUEUE)
        seen = self.finish_across_a_kill(node, script)
        self.assertGreaterEqual(seen["added"], JOBS)
        self.assertEqual(seen["done"], seen["added"])


class Store(WithRecipe):
    RECIPE = "store"

    def test_the_cart_loses_no_item_when_its_node_is_killed(self):
        page = {}
        exec(client_of("store", "python", self.ring.nodes), page)
        self.addCleanup(page["ring"].connection_pool.disconnect)
        carts = runpy.run_path(ROOT + "/examples/cart/cart.py")["Carts"](0)
        carts.node = types.SimpleNamespace(execute_command=page["call"])
        added = []

        def shop():
            while not self.end_file.exists():
                customer, item = len(added) % 20, f"item {len(added)}"
                context, cart = carts.load(customer)
                carts.save(customer, context, cart | {item: 1})
                added.append((customer, item))

        def await_items():
            enough = len(added) + 100
            wait_until(lambda: len(added) >= enough or shopping.done(), "more items")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            shopping = pool.submit(shop)
            try:
                await_items()
                self.kill_the_clients_node()
                await_items()
            finally:
                self.end_file.touch()
            shopping.result()
        self.assertCountEqual([(customer, item) for customer in range(20)
                               for item in carts.load(customer)[1]], added)
        self.assertEqual(page["call"]("HGET", "basket:ada", "lamp"), b"1")
        print(self.id(), len(added), "items")


if __name__ == "__main__":
    unittest.main(verbosity=2)  # gives the reason for each skipped test
