#!/usr/bin/python3
"""Runs programs that people use on top of Redis, each with its real job, on a ring of three.

When half of the jobs are done, the test kills the home of their slot and starts it again.
Each program runs in database 1 of the default mode, and in database 0 of the standalone mode.
Cluster clients run in `cluster` mode, while a node is killed or leaves, and in the default mode,
while its one master is killed.
Celery and RQ also run in a strict database, whose home is killed again and again.
Libraries that search run in a spread and in a strict database, and their killed node stays dead.
docs/applications.md has the programs' settings."""

import collections
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time
import unittest

import node_packages
from cluster import BULK_SLOWDOWN, Cluster, pairs, wait_until
from ctl import run_ctl
from strict.rings import by_role, insist

HERE = pathlib.Path(__file__).resolve().parent / "applications"
PACKAGES = node_packages.BUILD / "applications"
SECONDS = 60
JOBS = 200
KILLS = 20
KEYS = 300


def new_python():
    """Returns a Python with a redis-py and a huey that are newer than Debian's."""
    programs = node_packages.from_conda_forge("python-conda-forge", "redis-py=7.4.0", "huey=2.6.0")
    if programs is None:
        raise unittest.SkipTest("redis-py 7 and huey need micromamba, which must reach conda-forge")
    return programs / "python"


def start_of_node(script, source=HERE, packages=PACKAGES):
    """Returns the first words of the command that runs the script."""
    try:
        node_packages.npm_ci(source, packages)
        node = node_packages.find_node()
    except node_packages.Missing as missing:
        raise unittest.SkipTest(str(missing))
    # Node.js looks for packages beside the script.
    return node, shutil.copy(source / script, packages)


class Applications(unittest.TestCase):
    MODE, DB = "both", 1
    NODES = 3
    OPTIONS = {}
    LAYOUT = None

    def new_ring(self):
        return Cluster(self.NODES, redis_mode=self.MODE, **self.OPTIONS)

    def setUp(self):
        self.ring = self.new_ring().start()
        self.addCleanup(self.ring.stop)
        if self.LAYOUT:
            run_ctl("-p", self.ring.nodes[0].port, "layout", self.DB, self.LAYOUT)
        self.logs = []
        self.worker = None
        self.end_file = pathlib.Path(self.ring.directory, "end")  # some clients run until it exists
        # All keys of the database share a slot. The clients are at the other two nodes.
        self.home, *others = self.ring.in_order_of("any key", self.DB)
        self.ports = [node.port for node in others]
        self.urls = ["redis://127.0.0.1:%d/%d" % (port, self.DB) for port in self.ports]

    def start(self, *command, **environment):
        """Returns the process, and the file with all that it prints."""
        log = pathlib.Path(self.ring.directory, "application%d.log" % len(self.logs))
        self.logs.append(log)
        with log.open("w") as out:
            process = subprocess.Popen(
                [str(word) for word in command], cwd=HERE, stdin=subprocess.DEVNULL, stdout=out,
                stderr=subprocess.STDOUT, env=dict(os.environ, PYTHONDONTWRITEBYTECODE="1", **environment))
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process, log

    def supervise(self, *command, **environment):
        """Starts a worker, and restarts it whenever it ends. Some end at their first error
        reply."""
        self.start_worker = lambda: self.start(*command, **environment)[0]
        self.worker = self.start_worker()

    def line_of(self, client, start):
        """Waits until the client prints a line with that start."""
        process, log = client
        deadline = time.monotonic() + SECONDS * BULK_SLOWDOWN
        while True:
            is_over = process.poll() is not None or time.monotonic() > deadline
            for line in log.read_text().split("\n")[:-1]:
                if line.startswith(start):
                    return line
            if is_over:
                self.fail(f"no line begins with {start}; exit status {process.poll()}\n" +
                          "\n".join(log.read_text()[-2000:] for log in self.logs))
            if self.worker is not None and self.worker.poll() is not None:
                print(self.id(), "starts its worker again")
                self.worker = self.start_worker()
            time.sleep(0.02)

    def finish(self, client):
        """Waits for the client's final report, and returns it."""
        line = self.line_of(client, "{")
        print(self.id(), line)
        return json.loads(line)

    def finish_without_home(self, client):
        """Like `finish`, but kills and restarts the jobs' home meanwhile."""
        self.line_of(client, "half")
        self.home.kill()
        time.sleep(2)
        self.home.start()
        return self.finish(client)


class Python(Applications):
    def repeat_unknown_outcomes(self):
        """For workers that end at an error reply. Nobody starts them again."""
        for node in self.ring.nodes:
            with node.connect() as admin:
                admin.call("CONFIG", "SET", "at-least-once", "yes")

    def test_celery(self):
        self.repeat_unknown_outcomes()
        self.start(sys.executable, "-m", "celery", "-A", "celery_jobs", "worker", "-P", "threads",
                   "-c", "4", REDIS_URL=self.urls[0])
        client = self.start(sys.executable, "celery_jobs.py", JOBS, REDIS_URL=self.urls[1])
        self.assertEqual(self.finish_without_home(client), {"done": JOBS})

    def test_rq(self):
        jobs = JOBS // 4  # each is a process
        self.repeat_unknown_outcomes()
        self.start("rq", "worker", "--url", self.urls[0])
        client = self.start(sys.executable, "rq_jobs.py", self.urls[1], jobs)
        self.assertEqual(self.finish_without_home(client), {"done": jobs})

    def test_django(self):
        seen = self.finish_without_home(self.start(sys.executable, "django_cache.py", *self.urls))
        self.assertEqual(seen, {
            "user": {"name": "Ada"}, "many": {"a": 1, "b": 2}, "visits": 2, "refused": True,
            "ttl": True, "deleted": 2, "made": "text", "empty": True})


class Ruby(Applications):
    def test_sidekiq(self):
        self.supervise("sidekiq", "-r", "./sidekiq_jobs.rb", "-c", "5", REDIS_URL=self.urls[0])
        client = self.start("ruby", "sidekiq_jobs.rb", JOBS, REDIS_URL=self.urls[1])
        self.assertEqual(self.finish_without_home(client)["done"], JOBS)


class Node(Applications):
    def run_node(self, script, *arguments):
        return self.start(*start_of_node(script), *arguments, DB=str(self.DB))

    def test_bullmq(self):
        client = self.run_node("bullmq.mjs", *self.ports, JOBS)
        self.assertEqual(self.finish_without_home(client)["done"], JOBS)

    def test_limits(self):
        seen = self.finish_without_home(self.run_node("limits.mjs", *self.ports))
        self.assertEqual(seen, {"allowed": 5, "refused": True, "free": True})


class StandalonePython(Python):
    MODE, DB = "standalone", 0


class StandaloneRuby(Ruby):
    MODE, DB = "standalone", 0

    def test_sidekiq_with_sentinels(self):
        """Its master is the home, which stays dead."""
        settings = {"REDIS_URL": self.urls[0],
                    "SENTINELS": " ".join(map(str, [self.home.port, *self.ports]))}
        self.start("sidekiq", "-r", "./sidekiq_jobs.rb", "-c", "5", **settings)
        client = self.start("ruby", "sidekiq_jobs.rb", JOBS, **settings)
        self.line_of(client, "half")
        self.home.kill()
        self.assertEqual(self.finish(client)["done"], JOBS)


class StandaloneNode(Node):
    MODE, DB = "standalone", 0


class UnshardedPython(Python):
    DB, LAYOUT = 0, "together"


class UnshardedNode(Node):
    DB, LAYOUT = 0, "together"


class Spread(Applications):
    DB = 0

    def test_rq_loses_no_job(self):
        client = self.start(sys.executable, "rq_race.py", *self.urls, 10_000)
        client[0].wait(10 * SECONDS)
        self.assertEqual(self.finish(client), {"taken": 10_000})


class NewPython(Applications):
    MODE, DB = "standalone", 0

    def is_home_again(self):
        with self.home.connect() as admin:
            return not pairs(admin.call("DYN.HEALTH"))["not-ready"]

    def test_huey_loses_no_job(self):
        python = new_python()
        done = pathlib.Path(self.ring.directory, "done")
        done.touch()

        def wait_for_jobs():
            size = done.stat().st_size
            wait_until(lambda: done.stat().st_size > size + 100, "more finished jobs", SECONDS)

        self.start(python, "-m", "huey.bin.huey_consumer", "huey_jobs.huey", "-q", "-w", 4,
                   REDIS_URL=self.urls[0], DONE_FILE=done)
        client = self.start(python, "huey_jobs.py", self.end_file, REDIS_URL=self.urls[1],
                            DONE_FILE=done)
        for _ in range(KILLS):
            wait_for_jobs()
            self.home.kill()
            wait_for_jobs()
            self.home.start()
            self.ring.wait_ready()
            wait_until(self.is_home_again)
        self.end_file.touch()
        self.assertEqual(self.finish(client)["lost"], [], self.logs[0].read_text()[-4000:])

    def test_json_methods(self):
        client = self.start(new_python(), "redis_py_json.py", self.urls[0])
        self.assertGreater(min(self.finish(client).values()), 20)

    def test_client_side_cache(self):
        client = self.start(new_python(), "redis_py_cache.py", *self.urls)
        self.assertEqual(self.finish(client), {"first": "old", "last": "new"})

    def test_bloom_methods(self):
        client = self.start(new_python(), "redis_py_bloom.py", self.urls[0])
        self.assertEqual(self.finish(client), {"2": [1, 1, 0], "3": [1, 1, 0]})


class Strict(Applications):
    """No `at-least-once`, no supervisor, and no retry. The broker's node is never killed."""
    MODE, DB = "standalone", 0
    OPTIONS = {"strict": "0-15"}

    def home_besides(self, broker):
        """If the broker's node is the home, it stands still until the others have replaced it."""
        while (nodes := by_role(self.ring))[0] is broker:
            broker.process.send_signal(signal.SIGSTOP)
            try:
                insist(nodes[1], "GET", "any key")
            finally:
                broker.process.send_signal(signal.SIGCONT)
        return nodes[0]

    def runs_each_job_once(self, queue, *start_of_worker):
        broker = by_role(self.ring)[-1]
        url = "redis://127.0.0.1:%d" % broker.port
        done = pathlib.Path(self.ring.directory, "done")
        done.touch()
        settings = {"REDIS_URL": url, "DONE_FILE": done}
        workers = [self.start(*start_of_worker, **settings) for _ in range(2)]
        client = self.start(sys.executable, "noted_jobs.py", queue, self.end_file, **settings)

        def runs(programs):
            for process, log in programs:
                self.assertIsNone(process.poll(), log.read_text()[-4000:])
            return collections.Counter(map(int, done.read_text().split()))

        def wait_for_jobs():
            enough = runs(workers).total() + 5
            wait_until(lambda: runs([client, *workers]).total() >= enough, "more finished jobs")

        for _ in range(KILLS):
            home = self.home_besides(broker)
            wait_for_jobs()
            home.kill()
            wait_for_jobs()
            home.start()
            self.ring.wait_ready()
        self.end_file.touch()
        sent = collections.Counter(range(self.finish(client)["sent"]))
        wait_until(lambda: sent <= runs(workers), lambda: f"the jobs {list(sent - runs(workers))}")
        self.assertEqual(list(runs(workers) - sent), [], "these jobs ran twice")

    def test_celery_runs_each_task_once(self):
        self.runs_each_job_once("celery", sys.executable, "-m", "celery", "-A", "noted_jobs",
                                "worker", "-P", "solo")

    def test_rq_runs_each_job_once(self):
        # As its settings, the module is loaded once, and not in the process of each job.
        self.runs_each_job_once("rq", "rq", "worker", "--config", "noted_jobs")


class SpreadSearch(Applications):
    """The programs assert their own results, and retry nothing."""
    DB = 0
    NODES = 5  # so that no node has all keys
    SOURCE = HERE / "search"
    # The caller's environment must not make a library report to a service, or use another server.
    ISOLATED = {"LANGSMITH_TRACING": "false", "LANGSMITH_TRACING_V2": "false",
                "LANGCHAIN_TRACING": "", "LANGCHAIN_TRACING_V2": "false", "REDIS_URL": ""}

    def victim_first(self):
        return self.ring.nodes

    def passes_across_a_kill(self, *program):
        victim, *others = self.victim_first()
        urls = ["redis://127.0.0.1:%d" % node.port for node in others[-2:]]
        client = self.start(*program, *urls, self.end_file, **self.ISOLATED)
        self.line_of(client, "half")
        victim.kill()
        self.end_file.touch()
        self.assertEqual(self.finish(client), {"passed": True})

    def run_node(self, script):
        packages = node_packages.BUILD / "search-applications"
        program = start_of_node(script, self.SOURCE, packages)
        shutil.copy(self.SOURCE / "story.mjs", packages)
        self.passes_across_a_kill(*program)

    def test_redis_om(self):
        self.run_node("redis_om.mjs")

    def test_langchain(self):
        self.run_node("langchain.mjs")

    def test_langgraph(self):
        self.run_node("langgraph.mjs")

    def test_next_cache_handler(self):
        self.run_node("next_cache.mjs")

    def test_redisvl(self):
        programs = node_packages.from_conda_forge(
            "redisvl-conda-forge", "redisvl=0.16.0", "redis-py=7.1.0", "python=3.11")
        if programs is None:
            self.skipTest("redisvl needs micromamba, which must reach conda-forge")
        self.passes_across_a_kill(programs / "python", self.SOURCE / "redisvl_uses.py")


class StrictSearch(SpreadSearch):
    MODE, NODES = "standalone", 3
    OPTIONS = Strict.OPTIONS

    def victim_first(self):
        return by_role(self.ring)


class WithClusterClients(Applications):
    MODE, DB = "cluster", 0
    NODES = 4

    def errors_during(self, change, *program):
        """The client must find each key once, before and after the change of its first node."""
        client = self.start(*program, self.end_file, KEYS, self.home.port, *self.ports)
        self.line_of(client, "half")
        change()
        self.end_file.touch()
        seen = self.finish(client)
        errors = seen.pop("errors")
        self.assertEqual(seen, {"before": [KEYS, KEYS], "after": [KEYS, KEYS], "right": KEYS})
        return errors


class OneMaster(WithClusterClients):
    MODE = "both"

    def kill_master(self):
        self.ring.master().kill()

    def test_redis_py_survives_its_kill(self):
        self.errors_during(self.kill_master, new_python(), "redis_py_cluster.py")

    def test_ioredis_survives_its_kill(self):
        self.errors_during(self.kill_master, *start_of_node("ioredis_cluster.mjs"))

    def test_glide_survives_its_kill(self):
        self.errors_during(self.kill_master, *start_of_node("glide.mjs"))


class ClusterClients(WithClusterClients):

    def leave(self):
        with self.home.connect() as admin:
            admin.call("DYN.LEAVE")
        self.assertEqual(self.home.wait_end(), 0)

    def test_redis_py_survives_a_kill(self):
        self.errors_during(self.home.kill, new_python(), "redis_py_cluster.py")

    def test_redis_py_sees_no_error_in_a_leave(self):
        self.assertEqual(self.errors_during(self.leave, new_python(), "redis_py_cluster.py"), [])

    def test_glide_survives_a_kill(self):
        self.errors_during(self.home.kill, *start_of_node("glide.mjs"))

    def test_glide_sees_no_error_in_a_leave(self):
        self.assertEqual(self.errors_during(self.leave, *start_of_node("glide.mjs")), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)  # gives the reason for each skipped test
