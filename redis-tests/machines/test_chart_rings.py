"""The pods of the Helm chart form a ring, as processes."""

import binascii
import collections
import json
import time

from chart import ZONES, of_kind
from cluster import PATIENT_SECONDS, Connection, pairs, wait_until
from kubelet import SERVICE, Pod, Release
from on_machines import main

SLOTS = 16384


def key_of_each_slot():
    keys = {}
    for number in range(20 * SLOTS):
        keys.setdefault(binascii.crc_hqx(b"%d" % number, 0) % SLOTS, number)
    return [keys[slot] for slot in range(SLOTS)]


class Recipes(Release):
    def assert_ring(self, zones_of_slot, **options):
        pod = self.pods[-1]
        with pod.machine.inside(), Connection(6379, PATIENT_SECONDS) as client:
            client.call("AUTH", self.secrets["cartwheel"]["password"])
            for name, value in options.items():
                self.assertEqual(client.call("CONFIG", "GET", name)[1].decode(), value)
            # The first pod is well before this one has switched to the last placement.
            wait_until(lambda: len(client.call("DYN.NODES")) == len(self.pods))
            wait_until(lambda: pairs(client.call("DYN.STATUS"))["ring-phase"] == 0)
            zones = {node["id"]: node["zone"].decode()
                     for node in map(pairs, client.call("DYN.NODES"))}
            self.assertEqual(collections.Counter(zones.values()), collections.Counter(
                zone for spec in self.specs.values() for zone in spec["nodeSelector"].values()))
            lists = client.pipeline([("DYN.PREFLIST", key) for key in key_of_each_slot()])
            self.assertEqual({len({zones[replica[0]] for replica in replicas})
                              for replicas in lists}, {zones_of_slot})
            self.assertEqual(client.call("INCR", "visits"), 1)

    def test_a_store_of_six_has_each_slot_in_each_zone(self):
        self.install(profile="store", zones=ZONES, nodes=6)
        self.assert_ring(3, engine="lmdb", together="1-15")

    def test_a_queue_has_each_slot_in_each_zone(self):
        self.install(profile="queue", zones=ZONES)
        self.assert_ring(3, strict="all")

    def test_a_cache_has_its_two_replicas_in_two_zones(self):
        self.install(profile="cache", zones=ZONES, nodes=6)
        self.assert_ring(2, engine="memory", n="2")

    def test_a_cache_with_three_replicas_has_each_slot_in_each_zone(self):
        self.install(profile="cache", zones=ZONES, config={"n": 3, "maxmemory": 100_000_000})
        self.assert_ring(3, engine="memory", maxmemory="100000000")


class Layouts(Release):
    def test_one_node_serves_a_queue_and_takes_new_users(self):
        secret = self.secrets["own"] = {"cluster-secret": "the secret of this pod", "password": "1",
                                        "user-app": "leaked"}
        values = {"profile": "queue", "nodes": 1, "existingSecret": "own"}
        self.install(**values, users={"app": "+get sanitize-payload"})
        self.assertEqual(self.cli("INCR", "jobs"), "1")
        secret["user-app"] = "fresh"
        self.restart()
        self.assertEqual(self.cli("ACL", "LOAD"), "OK")
        self.assertEqual((self.logs_in("app", "leaked"), self.logs_in("app", "fresh")),
                         ({False}, {True}))
        self.render(**values)
        self.restart()
        self.assertEqual((self.cli("ACL", "LOAD"), self.logs_in("app", "fresh")), ("OK", {False}))
        self.assertEqual(self.cli("INCR", "jobs"), "2")

    def test_two_releases_form_two_sites_with_a_strict_database_beside_a_sharded_one(self):
        self.secrets["east"] = self.secrets["west"] = {
            "cluster-secret": "the secret of both sites", "password": "1",
            "accepted-secret": "the secret before the last rotation"}
        self.install(release="east", existingSecret="east", config={"site": "east", "strict": 1})
        self.assertEqual(self.cli("SET", "old", "of the east"), "OK")
        self.install(release="west", existingSecret="west", config={"site": "west", "strict": 1},
                     domain="west.example", seeds=[pod.host + ":16379" for pod in self.pods])

        def in_west(*words):
            return self.pods[-1].run("redis-cli", *words)[1].strip()

        def listed(command, key, *fields):
            return [tuple(map(row.get, fields))
                    for row in json.loads(self.ctl("--json", command)[1])[key]]
        self.assertEqual(listed("sites", "sites", "name", "nodes"), [("east", 3), ("west", 3)])
        self.assertEqual(listed("strict", "strict", "db", "state"), [(1, "on")])
        self.assertIn((0, "spread"), listed("layout", "databases", "db", "layout"))
        self.assertEqual((in_west("GET", "old"), in_west("SET", "new", "of the west")),
                         ("of the east", "OK"))
        wait_until(lambda: self.cli("GET", "new") == "of the west")
        self.assertEqual((self.cli("-n", 1, "SET", "lock", "east", "NX"),
                          in_west("-n", 1, "SET", "lock", "west", "NX")), ("OK", ""))


class Secure(Release):
    def test_a_pod_names_the_key_that_its_secret_lacks(self):
        self.secrets["own"] = {"cluster-secret": "the secret of these pods", "password": "word"}
        self.render(existingSecret="own", users={"app": "+get"})
        pod = self.start_pod("cartwheel-0")
        self.assertEqual((pod.process.wait(PATIENT_SECONDS), pod.log()),
                         (1, "The Secret has no value for the key user-app.\n"))

    def test_the_follower_undoes_a_flush_with_certificates(self):
        self.make_certificate("certificate")
        self.install(nodes=1, tls={"secret": "certificate", "clientCertificates": True},
                     backup={"follow": {"enabled": True}})
        self.assertEqual(self.cli("SET", "order", "1"), "OK")
        spec = of_kind(self.objects, "Deployment")[0]["spec"]["template"]["spec"]
        pod = Pod(self, "follower", spec, self.network.machine())
        folder = "/backup/appendonlydir"
        wait_until(lambda: pod.run("cartwheelctl", "backup", "--list", folder)[0] == 0, pod.log)
        self.assertEqual(self.cli("FLUSHALL"), "OK")
        restore = "cartwheelctl", "-h", SERVICE, *self.tls_flags, "restore", folder
        wait_until(lambda: pod.run(*restore, "--until", "before-flush")[0] == 0, pod.log)
        self.assertEqual(self.cli("GET", "order"), "1")
        pod.process.terminate()
        self.assertEqual(pod.process.wait(PATIENT_SECONDS), 0, pod.log())

    def test_users_the_hook_and_backups_work_with_certificates(self):
        self.make_certificate("certificate")
        self.secrets["own"] = {"cluster-secret": "a secret's \"own\" # text", "password": "a\\ $é'",
                               "user-app": "of the app", "user-late": "of the latecomer"}
        values = {"zones": ["east"], "existingSecret": "own", "users": {"app": "~app:* +set"},
                  "tls": {"secret": "certificate", "clientCertificates": True},
                  "backup": {"command": 'cat > "$HOME/$NAME$(echo .rdb)"',
                             "image": "any", "env": {"NAME": "$$(HOME)"}}}
        self.install(**values)
        app = ("--no-auth-warning", "--user", "app", "--pass", "of the app")
        self.assertEqual(self.cli(*app, "SET", "app:1", "x"), "OK")
        self.assertIn("NOPERM", self.cli(*app, "SET", "other", "x"))
        for flags in [], self.tls_flags[:3]:
            self.assertEqual(self.pods[0].run("cartwheelctl", "-h", self.pods[0].host, *flags,
                                              "status")[0], 1)
        status, log = self.run_backup(self.network.machine())
        self.assertEqual(status, 0, log)
        file, = self.scratch.glob("*/scratch/$$(HOME).rdb")
        self.assertIn(b"app:1", file.read_bytes())

        # An upgrade adds a user. The second pod must wait for the first.
        self.render(**values | {"users": {**values["users"], "late": "~* +get"}})
        first, second, _ = self.pods
        self.assertEqual(first.begin_hook().wait(PATIENT_SECONDS), 0)
        first.process.terminate()
        self.assertEqual(first.process.wait(PATIENT_SECONDS), 0)
        wait_until(lambda: second.get("/safe-to-stop", "https")[0] != 0)
        hook = second.begin_hook()
        time.sleep(1.5)  # two rounds of the hook
        self.assertIsNone(hook.poll())
        self.pods[0] = self.start_pod(first.name)
        self.names.records[SERVICE] = [self.pods[0].machine.address]
        self.assertEqual(hook.wait(PATIENT_SECONDS), 0)
        self.await_well()
        self.assertEqual(self.cli("ACL", "LOAD"), "OK")
        self.assertEqual(self.cli("--no-auth-warning", "--user", "late", "--pass",
                                  "of the latecomer", "GET", "app:1"), "x")
        self.assertIn("NOAUTH", self.pods[0].run("env", "-u", "REDISCLI_AUTH", "redis-cli",
                                                 *self.tls_flags, "GET", "app:1")[1])


if __name__ == "__main__":
    main()
