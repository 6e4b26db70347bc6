"""Prometheus scrapes a ring for each fault, and one that stays well. Each ring must raise the
alerts of its fault, and no others. The rules are those of deploy/monitoring/, with short times."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.parse

import yaml

from certificates import Authority
from cluster import ROOT, encoded, free_ports, wait_until
from ctl import CTL
from web import get, http_port, ring_with_http, samples, says_yes

sys.path.insert(0, os.path.join(ROOT, "redis-tests", "disks"))
from small_disk import SmallDisk, may_mount  # noqa: E402

MONITORING = pathlib.Path(ROOT, "deploy", "monitoring")
WRONG_CLOCK = os.path.join(os.environ.get("CARTWHEEL_BUILD", os.path.join(ROOT, "build")),
                           "redis-tests", "libwrong_clock.so")
# A slow machine raises these by itself for a moment.
BY_SPEED = {"SlowCommands", "SiteLags", "SiteBehind"}
# So does one whose disk is nearly full.
BY_MACHINE = {"DiskFilling"}


class Fault:
    """A ring, and the alerts that its fault must raise."""

    nodes = 1
    options = {}
    raises = set()

    def __init__(self, stack, scratch):
        self.stack, self.scratch = stack, scratch
        self.ends = threading.Event()
        self.ring = ring_with_http(self.nodes, **{"node_timeout": 2000, **self.options})
        self.node = self.ring.nodes[0]
        stack.callback(self.end)

    def end(self):
        self.ends.set()
        for node in self.ring.nodes:
            node.kill()
        self.ring.stop()

    def start(self):
        self.ring.start()

    def make(self):
        pass

    def call(self, *command):
        with self.node.connect() as client:
            return client.ask(*command)

    def keep(self, action):
        def repeat():
            while not self.ends.wait(0.1):
                with contextlib.suppress(OSError):
                    action()
        threading.Thread(target=repeat, daemon=True).start()


class Well(Fault):
    nodes = 3
    options = {"strict": "1"}

    def make(self):
        self.keep(lambda: [self.call("INCR", "n"), self.call("GET", "n"), self.call("LPOP", "n")])


class OneDown(Well):
    raises = {"NodeDown", "MemberUnreachable", "StrictReplicaBehind"}

    def make(self):
        self.ring.nodes[2].kill()
        super().make()


class TwoDownAfterACrash(Well):
    raises = {"NodeDown", "MemberUnreachable", "NotReady", "RequestsFail", "MayLackWrites",
              "StrictNoMajority", "DatabaseNotServing"}

    def make(self):
        for node in self.ring.nodes:
            node.kill()
        os.remove(os.path.join(self.node.directory, "store", "run"))
        self.node.start()
        super().make()


class SilentSite(Fault):
    nodes = 2
    options = {"site": ["a", "b"], "n": 1, "r": 1, "w": 1}
    raises = {"NodeDown", "SiteSilent"}

    def make(self):
        self.ring.nodes[1].kill()


class LaggingSite(SilentSite):
    options = {**SilentSite.options, "node_timeout": 600_000}
    raises = {"NodeDown", "SiteLags", "SiteBehind"}

    def make(self):
        self.ring.nodes[1].process.send_signal(signal.SIGSTOP)
        self.keep(lambda: self.call("INCR", "n"))


class EmptiedSite(SilentSite):
    options = {**SilentSite.options, "engine": "memory"}
    raises = {"NodeDown", "SiteSilent", "SiteEmptied"}

    def make(self):
        for node in reversed(self.ring.nodes):
            node.kill()
        self.ring.nodes[0].start()


class JoinerDies(Fault):
    nodes = 3
    options = {"transfer_rate": "1kb"}
    raises = {"ChangeStuck", "MemberUnreachable"}

    def make(self):
        self.call("MSET", *(word for key in range(200) for word in (key, "x" * 20_000)))
        joiner = self.ring.add(**self.options)
        wait_until(lambda: self.node.status("ring-phase") == 1, "the join begins")
        joiner.kill()


class Overload(Fault):
    nodes = 3
    options = {"node_timeout": 600_000, "replica_timeout": 600_000}
    raises = {"Overloaded", "NodeDown"}

    def make(self):
        for peer in self.ring.nodes[1:]:
            peer.process.send_signal(signal.SIGSTOP)

        def flood():
            client = self.stack.enter_context(self.node.connect())
            client.send_bytes(b"".join(encoded("SET", f"{id(client)}:{key}", 1)
                                       for key in range(1000)))
        for _ in range(8):
            flood()
        self.keep(lambda: self.call("SET", "k", 1))


class Slow(Fault):
    options = {"enable_debug_command": "yes"}
    raises = {"SlowCommands"}

    def make(self):
        self.keep(lambda: self.call("DEBUG", "SLEEP", 0.3))


class FullDisk(Fault):
    raises = {"DiskFilling", "DiskFull", "NotReady"}

    def start(self):
        self.disk = SmallDisk(self.node.directory, 300)
        self.stack.callback(self.disk.unmount)
        self.stack.callback(self.node.stop)
        super().start()

    def make(self):
        self.disk.fill()
        self.keep(lambda: self.node.status("disk-full-refusals") or
                  self.call("SET", os.urandom(8), os.urandom(4 << 20)))


class FullMemory(Fault):
    options = {"engine": "memory", "maxmemory": "12mb"}
    raises = {"MemoryFull", "NotReady"}

    def make(self):
        self.call("MSET", *(word for key in range(20) for word in (key, "x" * 100_000)))
        self.call("CONFIG", "SET", "maxmemory", "1mb")


class Damage(Fault):
    raises = {"DiskDamage"}

    def start(self):
        super().start()
        self.call("SET", "k", "what was written")
        self.node.stop()
        tree = pathlib.Path(self.node.directory, "store", "tree.mdb")
        self.damaged = tree.read_bytes().replace(b"what was written", b"what was wrotten")
        super().start()

    def make(self):
        self.node.stop()
        pathlib.Path(self.node.directory, "store", "tree.mdb").write_bytes(self.damaged)
        super().start()
        self.call("GET", "k")


class SecondRing(Fault):
    nodes = 3
    raises = {"ForeignRing", "MemberUnreachable"}

    def make(self):
        lost = self.ring.nodes[2]
        lost.kill()
        lost.directory += "-new"
        lost.seeds = ""
        lost.start()


class WrongClock(Fault):
    nodes = 3
    raises = {"ClockWrong"}

    def make(self):
        self.node.stop()
        self.node.environment = {"LD_PRELOAD": WRONG_CLOCK, "WRONG_CLOCK": "30"}
        self.node.start()


class FailedBackup(Fault):
    raises = {"BackupFailed"}

    def make(self):
        os.makedirs(os.path.join(self.node.directory, "dump.rdb", "in the way"))
        self.call("SAVE")


class OldBackup(Fault):
    raises = {"BackupOld"}

    def make(self):
        self.call("SAVE")


class StoppedBackup(Fault):
    raises = {"FollowerLags", "BackupOld"}

    def make(self):
        with subprocess.Popen([CTL, "-p", str(self.node.port), "backup", "--follow",
                               self.scratch / "followed"]) as follower:
            try:
                wait_until(lambda: samples(get(self.node, "/metrics").text)[
                    "cartwheel_last_backup_timestamp_seconds"], "the backup counts")
            finally:
                follower.kill()


class LostFollower(Fault):
    raises = {"ImportSilent"}

    def make(self):
        self.call("DYN.IMPORT", "BEGIN", "name", "owner", "redis.example:6379")


class NeverMerges(Fault):
    options = {"siblings_warn": 2}
    raises = {"ManySiblings"}

    def make(self):
        self.keep(lambda: [self.call("DYN.PUT", key, "", value)
                           for key in [os.urandom(8)] for value in "abc"])


class BrokenResolver(Fault):
    raises = {"ResolverFails"}

    def make(self):
        self.call("FUNCTION", "LOAD", "#!lua name=carts\n"
                  "redis.register_function('broken', function() error('no') end)")
        self.call("DYN.RESOLVER", "SET", "cart", "broken")
        for value in "ab":
            self.call("DYN.PUT", "cart", "", value)
        self.keep(lambda: self.call("GET", "cart"))


class Guessing(Fault):
    options = {"requirepass": "right", "login": ("right",)}
    raises = {"WrongPasswords"}

    def make(self):
        self.keep(lambda: self.call("AUTH", "wrong"))


class OldCertificate(Fault):
    raises = {"CertificateExpires"}

    def renew(self, days):
        self.authority.issue("server", "serverAuth", days)

    def start(self):
        self.authority = Authority(self.scratch / "certificates")
        self.renew(90)
        self.node.options.update(self.authority.options(), tls_port=free_ports(1)[0])
        super().start()

    def make(self):
        self.renew(5)
        self.node.process.send_signal(signal.SIGHUP)


FAULTS = [Well, OneDown, TwoDownAfterACrash, JoinerDies, Overload, Slow, FullDisk, FullMemory,
          Damage, SecondRing, WrongClock, FailedBackup, OldBackup, LostFollower, Guessing,
          OldCertificate, SilentSite, LaggingSite, EmptiedSite, NeverMerges, BrokenResolver,
          StoppedBackup]


class Prometheus:
    def __init__(self, stack, scratch, faults):
        self.options = {"http_port": free_ports(1)[0]}
        rules = (MONITORING / "alerts.yml").read_text()
        rules = re.sub(r"\[\d+[mh]\]", "[8s]", re.sub(r"for: \w+", "for: 2s", rules))
        rules = rules.replace("> 2 * 86400", "> 3").replace("_seconds) > 30", "_seconds) > 3")
        rules = rules.replace("_lag_seconds) > 180", "_lag_seconds) > 3")
        rules = re.sub(r"(_lag|_behind)_seconds > 60", r"\1_seconds > 3", rules)
        (scratch / "rules.yml").write_text(rules.replace("(job)", "(job, ring)"))
        targets = [{"labels": {"ring": name},
                    "targets": [f"127.0.0.1:{http_port(node)}" for node in fault.ring.nodes]}
                   for name, fault in faults.items()]
        (scratch / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "2s", "evaluation_interval": "1s"},
            "rule_files": ["rules.yml"],
            "scrape_configs": [{"job_name": "cartwheel", "static_configs": targets}]}))
        process = subprocess.Popen(
            ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series",
             f"--web.listen-address=127.0.0.1:{http_port(self)}"], cwd=scratch,
            stderr=subprocess.DEVNULL)
        stack.callback(process.wait)
        stack.callback(process.kill)
        wait_until(lambda: says_yes(self, "/-/ready"), "Prometheus starts")

    def query(self, text):
        answer = json.loads(get(self, "/api/v1/query?query=" + urllib.parse.quote(text)).text)
        assert answer["status"] == "success", (text, answer)
        return answer["data"]["result"]

    def firing(self):
        """{ring: names of alerts}"""
        found = {}
        for series in self.query('ALERTS{alertstate="firing"}'):
            labels = series["metric"]
            found.setdefault(labels["ring"], set()).add(labels["alertname"][len("Cartwheel"):])
        return found


class Alerts(unittest.TestCase):
    maxDiff = None

    def test_every_rule_is_sound_says_what_to_do_and_has_a_fault(self):
        subprocess.run(["promtool", "check", "rules", MONITORING / "alerts.yml"], check=True,
                       capture_output=True)
        rules = yaml.safe_load((MONITORING / "alerts.yml").read_text())["groups"][0]["rules"]
        self.assertTrue(all(rule["annotations"]["action"] for rule in rules))
        self.assertEqual({rule["alert"] for rule in rules},
                         {"Cartwheel" + name for fault in FAULTS for name in fault.raises})
        page = pathlib.Path(ROOT, "docs", "monitoring.md").read_text()
        self.assertEqual([rule["alert"] for rule in rules if rule["alert"] not in page], [])

    def test_each_fault_raises_its_alerts(self):
        with contextlib.ExitStack() as stack:
            scratch = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
            can = {FullDisk: may_mount(scratch), WrongClock: os.path.exists(WRONG_CLOCK)}
            faults = {kind.__name__: kind(stack, scratch) for kind in FAULTS if can.get(kind, True)}
            print("not made here:", [kind.__name__ for kind in can if not can[kind]])
            pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(4))
            list(pool.map(lambda fault: fault.start(), faults.values()))
            prometheus = Prometheus(stack, scratch, faults)
            count = sum(len(fault.ring.nodes) for fault in faults.values())
            wait_until(lambda: len(prometheus.query("sum_over_time(cartwheel_ready[1m]) >= 3")) ==
                       count, "all nodes are scraped")
            self.await_alerts(prometheus, dict.fromkeys(faults, Well))
            list(pool.map(lambda fault: fault.make(), faults.values()))
            self.await_alerts(prometheus, faults)
            self.check_dashboard(prometheus)

    def await_alerts(self, prometheus, faults):
        def wrong():
            firing = prometheus.firing()
            return {name: sorted(differ) for name, fault in faults.items() if (differ := (
                (firing.get(name, set()) ^ fault.raises) -
                ((BY_SPEED | BY_MACHINE) - fault.raises)))}
        wait_until(lambda: not wrong(), lambda: f"missing or wrong: {wrong()}", 120)

    def check_dashboard(self, prometheus):
        dashboard = json.loads((MONITORING / "dashboard.json").read_text())
        queries = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
        self.assertGreater(len(queries), 20)
        for query in queries:
            for name, value in (("$job", "cartwheel"), ("$instance", ".*"),
                                ("$__rate_interval", "1m")):
                query = query.replace(name, value)
            self.assertTrue(prometheus.query(query), query)
        self.assertTrue(prometheus.query("cartwheel_node_info"))


if __name__ == "__main__":
    unittest.main()
