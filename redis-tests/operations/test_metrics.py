"""/metrics agrees with DYN.STATUS, INFO and redis_exporter, and shows no user's text."""

import re
import subprocess
import types
import unittest

from cluster import RedisServer, free_ports, pairs, wait_until
from web import get, ring_with_http, samples, says_yes

# Debian's redis_exporter is older than these names, or has them only with a flag.
LATER_NAMES = re.compile(
    r"redis_(commands_latencies_usec|acl_access_denied_\w+_total|pubsubshard_channels|"
    r"pubsub_clients|watching_clients|"
    r"total_system_memory_bytes|evicted_clients_total|client_output_buffer_limit_\w+_total)")


def families(text):
    return dict(re.findall(r"^# TYPE (\w+) (\w+)$", text, re.M))


class Metrics(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = ring_with_http(3, zone=['a"b\\c', "<ü>", "\udcff"]).start()
        cls.addClassCleanup(cls.ring.stop)
        cls.node = cls.ring.nodes[0]

    def setUp(self):
        self.client = self.node.connect()
        self.addCleanup(self.client.close)

    def scrape(self, node=None):
        return samples(get(node or self.node, "/metrics").text)

    def test_the_names_are_those_of_redis_exporter(self):
        exporter = types.SimpleNamespace(options={"http_port": free_ports(1)[0]})
        with RedisServer(program="redis-server") as redis, redis.connect() as client:
            client.pipeline([["SET", "k", "v", "EX", 1000], ["INCR", "k"]])
            process = subprocess.Popen(
                ["prometheus-redis-exporter", "-redis.addr", f"127.0.0.1:{redis.port}",
                 "-web.listen-address", "127.0.0.1:%d" % exporter.options["http_port"]],
                stderr=subprocess.DEVNULL)
            self.addCleanup(process.wait)
            self.addCleanup(process.kill)
            wait_until(lambda: says_yes(exporter, "/metrics"))
            theirs = families(get(exporter, "/metrics").text)
        ours = {name: kind for name, kind in families(get(self.node, "/metrics").text).items()
                if not name.startswith("cartwheel_") and not LATER_NAMES.fullmatch(name)}
        self.assertGreater(len(ours), 50)
        self.assertEqual(ours, {name: theirs.get(name) for name in ours})

    def test_every_field_has_its_value(self):
        self.client.pipeline([["SET", f"field:{number}", "v"] for number in range(20)])

        def fields():
            info = re.findall(r"^(\w+):(\d+)\r", self.client.call("INFO").decode(), re.M)
            return {**pairs(self.client.call("DYN.STATUS")), **{k: int(v) for k, v in info}}
        before, page, after = fields(), get(self.node, "/metrics").text, fields()
        rows = re.findall(r"^# HELP (\w+) .* \((?:DYN.STATUS|INFO) (\S+)\)$", page, re.M)
        status = set(pairs(self.client.call("DYN.STATUS"))) - {"waiting-for"}
        self.assertLessEqual(status, {field for _, field in rows})
        values, kinds = samples(page), families(page)
        for name, field in rows:
            self.assertIn(field, before)
            if kinds[name] == "counter":
                self.assertTrue(before[field] <= values[name] <= after[field], name)
        self.assertGreaterEqual(values["cartwheel_writes_total"], 20)

    def test_the_histogram_counts_each_call_at_its_duration(self):
        for _ in range(7):
            self.client.call("ECHO", "x")
        values = self.scrape()
        buckets = [(float(re.search('le="(.*)"', name)[1]), count) for name, count in values.items()
                   if name.startswith('redis_commands_latencies_usec_bucket{cmd="echo"')]
        self.assertEqual(buckets[-1], (float("inf"), 7))
        self.assertEqual(values['redis_commands_total{cmd="echo"}'], 7)
        steps = list(zip([(0, 0), *buckets], buckets[:-1]))
        least = sum(low * (count - below) for (low, below), (_, count) in steps)
        most = sum(high * (count - below) for (_, below), (high, count) in steps)
        self.assertTrue(least <= values['redis_commands_latencies_usec_sum{cmd="echo"}'] <= most)

    def test_each_key_counts_once_in_the_ring(self):
        self.client.call("FLUSHALL")
        for db in (0, 2):
            self.client.call("SELECT", db)
            self.client.pipeline([["SET", f"k{number}", "v", *["EX", 9999] * (number % 4 == 0)]
                                  for number in range(200)])

        def counts():
            pages = [self.scrape(node) for node in self.ring.nodes]
            return [sum(page.get(f'{name}{{db="db{db}"}}', 0) for page in pages)
                    for db in (0, 2) for name in ("redis_db_keys", "redis_db_keys_expiring")]
        wait_until(lambda: counts() == [200, 50, 200, 50], counts)

    def test_users_text_breaks_no_page_and_no_key_shows(self):
        self.client.call("CLIENT", "SETNAME", '<b>"secret')
        self.client.call("SET", "secret", "secret")
        for error in (b"secret:1 x", b'"}\xff\n\\ x', b"MINE x"):
            self.client.ask("EVAL", "return {err = ARGV[1]}", 0, error)
        for node in self.ring.nodes:
            page = get(node, "/metrics").text
            self.assertTrue(page.isascii() and "secret" not in page)
            lint = subprocess.run(["promtool", "check", "metrics"], input=page, text=True,
                                  capture_output=True).stderr
            self.assertEqual([line for line in lint.splitlines() if not line.startswith("redis_")],
                             [])
        self.assertEqual(self.scrape()['redis_errors_total{err="OTHER"}'], 2)


if __name__ == "__main__":
    unittest.main()
