"""Four clients with the settings in the manual's text work at one node, and that node fails.

Each has a writer and a subscriber. They print `wrote` or `heard`, the time at which the write or
the message began, and the present time. The node is the first in each list of Sentinels."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

import node_packages
import speed
from balancer import HAPROXY, start_balancer
from cluster import PATIENT_SECONDS, ROOT, wait_until
from on_machines import SKIPPED, MachineNode, MachinesTest, logs_of, main
from recipe_pages import block_of, options_of

MOST_SECONDS = 10
IOREDIS = """
const {Redis} = require(process.env.NODE_CLIENTS + "/node_modules/ioredis");
const note = (what, began) => console.log(what, began, Date.now() / 1000);
const [writer, subscriber] = [1, 2].map(() => new Redis(connection).on("error", console.error));
subscriber.on("message", (_, text) => note("heard", text)).subscribe("news");
(async () => {
  for (;;) {
    const began = Date.now() / 1000;
    await writer.incr("ioredis").then(() => note("wrote", began), console.error);
    await new Promise(later => setTimeout(later, 50));
  }
})();
"""
REDIS_RB = """
$stdout.sync = true
def note(what, began) = print("#{what} #{began} #{Time.now.to_f}\\n")
Thread.abort_on_exception = true
Thread.new { each_message(settings, "news") { |text| note("heard", text) } }
keep_trying(settings) do |redis|
  began = Time.now.to_f
  redis.incr("redis-rb")
  note("wrote", began)
  sleep 0.05
end
"""
# It has no timeout, and only connects again when its connection ends.
PLAIN = """
import sys, time, redis

def connect():
    while True:
        client = redis.Redis("balancer", password="secret")
        try:
            if client.client_info()["laddr"] == sys.argv[1] + ":6379":
                return client
        except redis.ConnectionError:
            pass
        elsewhere.append(client)
        time.sleep(0.05)

elsewhere = []
writer, reader = connect(), connect()
call = writer.execute_command

def messages(channel):
    while True:
        try:
            with reader.pubsub(ignore_subscribe_messages=True) as subscriber:
                subscriber.subscribe(channel)
                yield from (message["data"] for message in subscriber.listen())
        except redis.RedisError:
            time.sleep(0.2)
"""
PYTHON = """
import os, threading

def note(what, began):
    os.write(1, f"{what} {float(began)} {time.time()}\\n".encode())

threading.Thread(target=lambda: [note("heard", text) for text in messages("news")]).start()
while True:
    began = time.time()
    try:
        call("SET", "python", began)
        note("wrote", began)
    except redis.RedisError as error:
        print(repr(error), flush=True)
    time.sleep(0.05)
"""


def subscriber_in(language):
    page = pathlib.Path(ROOT, "docs/failover.md").read_text(encoding="utf-8")
    return re.search(rf"(?s)\n## Subscribers\n.*?```{language}\n(.*?)```", page)[1]


def commands():
    connection = re.search(r"(?s)const connection = .*?\n};", block_of("queue", "js"))[0]
    return {
        "ioredis": [node_packages.find_node(), "-e", connection + IOREDIS],
        "redis-py": [sys.executable, "-c",
                     block_of("store", "python") + subscriber_in("python") + PYTHON],
        "redis-rb": ["ruby", "-rredis", "-e",
                     block_of("queue", "ruby") + subscriber_in("ruby") + REDIS_RB],
        "HAProxy": [sys.executable, "-c", PLAIN + PYTHON]}


class NodeWithPassword(MachineNode):
    def connect(self, timeout=PATIENT_SECONDS):
        connection = super().connect(timeout)
        connection.ask("AUTH", "secret")
        return connection


class Queue(MachinesTest):
    RECIPE = "queue"
    OPTIONS = {}

    def node(self, machine, seeds, **options):
        return NodeWithPassword(machine, os.path.join(self.directory, machine.cable), seeds,
                                **options)

    def wait_whole(self, nodes):
        """A standalone node has no CLUSTER LINKS."""
        wait_until(lambda: all(node.ready(3) and node.ask("SET", "whole", 1) == "OK"
                               for node in nodes), lambda: logs_of(nodes))

    def setUp(self):
        super().setUp()
        nodes = self.form(self.nodes(
            3, **options_of(self.RECIPE) | self.OPTIONS, requirepass="secret", http_port=8001))
        host = nodes[0].ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[0].decode()
        self.ring = sorted(nodes, key=lambda node: node.machine.address != host)
        self.master, *self.others = self.ring
        application, balancer = self.machines(2)
        self.name_server([application, balancer]).records.update(
            {f"node{index}": [node.machine.address] for index, node in enumerate(self.ring, 1)},
            balancer=[balancer.address])
        start_balancer(balancer)
        self.logs = {}
        for name, command in commands().items():
            self.logs[name] = pathlib.Path(self.directory, name + ".log")
            with self.logs[name].open("ab") as log:
                application.start([*command, host], stdout=log, stderr=log,
                                  env=node_packages.environment())
        self.seconds_until_all_work(time.time())
        self.assertEqual(nodes[0].ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[0],
                         host.encode())

    def seconds_until_all_work(self, since):
        seconds = {}

        def all_work():
            self.others[0].ask("PUBLISH", "news", repr(time.time()))
            for name, log in self.logs.items():
                for what, began, ended in re.findall(r"(?m)^(wrote|heard) (\S+) (\S+)\n",
                                                     log.read_text()):
                    if float(began) > since:
                        seconds.setdefault((name, what), float(ended) - since)
            return len(seconds) == 2 * len(self.logs)
        wait_until(all_work, lambda: f"only these work: {seconds}" + logs_of(self.ring) + "".join(
            f"\n-- {name}\n{log.read_text()[-1500:]}" for name, log in self.logs.items()))
        return seconds

    @contextlib.contextmanager
    def recovering(self, fault):
        yield
        for (name, what), seconds in sorted(self.seconds_until_all_work(time.time()).items()):
            speed.at_most(f"seconds until {name} {what} again: {self.RECIPE}, {fault}", seconds,
                          MOST_SECONDS)

    def test_killed(self):
        with self.recovering("killed"):
            self.master.kill()

    def test_frozen(self):
        with self.recovering("frozen"):
            self.master.process.send_signal(signal.SIGSTOP)

    def test_cut_off_from_its_peers(self):
        with self.recovering("cut off"):
            for other in self.others:
                self.network.cut_both(self.master.machine, other.machine)

    @speed.benchmark
    def test_unplugged(self):
        with self.recovering("unplugged"):
            self.network.unplug(self.master.machine)


@speed.benchmark
class Store(Queue):
    RECIPE = "store"


@speed.benchmark
class Cache(Queue):
    RECIPE = "cache"
    OPTIONS = {"maxmemory": "64mb"}


if __name__ == "__main__":
    try:
        if not HAPROXY or not shutil.which("ruby") or subprocess.run(
                ["ruby", "-rredis", "-e", ""], capture_output=True).returncode != 0:
            raise node_packages.Missing("needs haproxy and ruby-redis")
        node_packages.prepare()
    except node_packages.Missing as missing:
        print(f"skipped: {missing}")
        sys.exit(SKIPPED)
    main()
