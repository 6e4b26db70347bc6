"""The ring warns of an unsharded database that fills its replicas, and of a leave below N."""

import os
import subprocess
import unittest

from cluster import Cluster, wait_until
from ctl import CTL, ctl_json, run_ctl
from resp_connection import pairs

SMALL = {"engine": "memory", "maxmemory": "24mb", "n": 1, "r": 1, "w": 1}
WAY_OUT = "`cartwheelctl layout 1 sharded`"


def fill(node, db, megabytes):
    """Refusals are no failure."""
    with node.connect() as client:
        client.call("SELECT", db)
        for number in range(100 * megabytes):
            client.ask("SET", f"page:{number}", "x" * 10_000)


def crowding_dbs(node):
    with node.connect() as client:
        members = pairs(pairs(client.call("DYN.HEALTH"))["members"])
    return sorted(pairs(vitals).get("crowding-db", -1) for vitals in members.values())


@unittest.skipIf(os.environ.get("CARTWHEEL_SANITIZE"), "a sanitizer's memory leaves no node idle")
class Crowding(unittest.TestCase):
    def check_warnings(self, ring, consequence):
        replica, other, _ = ring.in_order_of("page:0", db=1)
        fill(other, 1, 30)
        self.assertIn(consequence, replica.await_log(WAY_OUT))
        wait_until(lambda: crowding_dbs(other) == [-1, -1, 1])
        # A store's replica may also be full, which fails the command.
        status = subprocess.run([CTL, "-p", str(other.port), "status"], capture_output=True,
                                text=True, check=False)
        self.assertRegex(status.stderr,
                         f"Database 1 is unsharded and fills 127.0.0.1:{replica.port}, .*{WAY_OUT}")
        return replica, other

    def test_a_cache_says_so_until_the_way_out_is_taken(self):
        with Cluster(3, maxmemory_policy="allkeys-lru", **SMALL) as ring:
            replica, other = self.check_warnings(ring, "must then evict keys, while 2 other nodes")
            self.assertEqual(ctl_json("-p", other.port, "status")["problems"], [])
            run_ctl("-p", other.port, "layout", 1, "sharded", "--flush", "--yes")
            fill(other, 1, 30)
            wait_until(lambda: crowding_dbs(other) == [-1, -1, -1])
            self.assertEqual(replica.log().count(WAY_OUT), 1)

    def test_a_store_says_so_until_it_has_room(self):
        with Cluster(3, **SMALL) as ring:
            replica, other = self.check_warnings(ring, "must then refuse writes")
            with replica.connect() as client:
                client.call("CONFIG", "SET", "maxmemory", "200mb")
            wait_until(lambda: crowding_dbs(other) == [-1, -1, -1])

    def test_a_few_unsharded_keys_get_no_blame_for_a_hash_tag(self):
        with Cluster(3, **SMALL) as ring:
            replica = ring.in_order_of("queue", db=1)[0]
            tag = next(f"{{{n}}}" for n in range(100) if ring.in_order_of(f"{{{n}}}")[0] is replica)
            with replica.connect() as client:
                client.pipeline([["SELECT", 1], ["SET", "queue", 1], ["SELECT", 0]])
                for number in range(3000):
                    client.ask("SET", f"{tag}{number}", "x" * 10_000)
                # The node looks at its crowding several times between two samples of its usage.
                usage = ("DYN.USAGE", replica.id())
                samples = len(client.call(*usage))
                wait_until(lambda: len(client.call(*usage)) > samples + 1)
            self.assertNotIn("unsharded", replica.log())


class Tool(unittest.TestCase):
    def test_each_way_to_lose_a_member_warns_below_n(self):
        with Cluster(4, node_timeout=1500) as ring:
            at = ("-p", ring.nodes[0].port)
            third, fourth = (f"127.0.0.1:{node.port}" for node in ring.nodes[2:])
            self.assertEqual(ctl_json(*at, "leave", fourth, status=1)["warnings"], [])
            self.assertIn("only 2 nodes", run_ctl(*at, "remove", third, fourth, "--force",
                                                  status=1).stderr)
            run_ctl(*at, "leave", fourth, "--yes")
            warning = "each key would have 2 copies instead of 3. The quorums then need every node"
            self.assertIn(warning, run_ctl(*at, "plan", "leave", third).stderr)
            self.assertRegex(run_ctl(*at, "leave", third, status=1).stderr,
                             rf"(?s){warning}.*\[y/N\]")

    def test_the_words_of_the_manual_work(self):
        with Cluster(3, strict="1") as ring, ring.nodes[0].connect() as client:
            at = ("-p", ring.nodes[0].port)
            for word, told in (("sharded", b"spread"), ("unsharded", b"together")):
                run_ctl(*at, "layout", 2, word)
                self.assertEqual(client.call("DYN.LAYOUT", 3, word), "OK")
                layouts = [pairs(row)["layout"] for row in client.call("DYN.LAYOUT")]
                self.assertEqual(layouts[2:4], [told, told])

            def row():
                return pairs(client.call("DYN.STRICT")[0])

            first, second = (node.id() for node in ring.nodes[1:])
            wait_until(lambda: client.ask("DYN.STRICT", 1, "LEADER", first) == "OK")
            wait_until(lambda: row()["home"].decode() == first and row()["replicas"] == 3)
            run_ctl(*at, "strict", 1, "leader", second)
            wait_until(lambda: row()["home"].decode() == second)


if __name__ == "__main__":
    unittest.main()
