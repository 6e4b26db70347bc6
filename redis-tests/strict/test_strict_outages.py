"""A database does not serve: the tools say so, and their way out works."""

import os
import re
import tempfile
import unittest

from cluster import REPLICA_TIMEOUT, free_ports, pairs, wait_until
from ctl import ctl_json, run_ctl
from rings import HASTY, StrictTest, ask, by_role, insist, rows
from web import get, samples, says_yes


def outages(node):
    listed = pairs(insist(node, "DYN.HEALTH"))["not-serving"]
    return {row["db"]: row["reason"].decode() for row in map(pairs, listed)}


class Outages(StrictTest):

    def setUp(self):
        self.file = self.enterContext(tempfile.TemporaryDirectory()) + "/ring.rdb"

    def lose_one_and_reboot_another(self, strict):
        """Only the first of the returned nodes runs and has the last write."""
        ring = self.start(strict=strict, databases=2, http_port=free_ports(3), **HASTY)
        by_role(ring)
        rebooted, intact, down = ring.in_order_of("any key")
        wait_until(lambda: all(row["replicas"] == 3 for row in rows(intact).values()))
        insist(intact, "SET", "job", "old")
        rebooted.kill()
        insist(intact, "SET", "job", "new")
        down.kill()
        os.remove(rebooted.directory + "/store/run")  # it may have lost writes, as after a reboot
        rebooted.start()
        for node in (intact, rebooted):
            wait_until(lambda: "reboot" in outages(node).get(0, ""), lambda: outages(node))
        return intact, rebooted, down

    def restored(self):
        node = self.start(1, strict="none").nodes[0]
        run_ctl("-p", node.port, "restore", self.file)
        return node

    def test_the_advice_of_status_helps_after_a_loss_and_a_reboot(self):
        intact, rebooted, _ = self.lose_one_and_reboot_another("0-1")
        for node in (intact, rebooted):
            wait_until(lambda: "none of this node's databases" in get(node, "/ready").text)
        at = ("-p", rebooted.port)
        self.assertRegex(run_ctl(*at, "strict", 0, "on", "--force", "--yes", status=1).stderr,
                         "FORCE cannot help.*cartwheelctl remove")
        advice = re.search("not serve: .*`cartwheelctl (backup .*?)`.*`cartwheelctl (remove .*?)`",
                           run_ctl(*at, "status", status=1).stdout)
        self.assertIn("best copies in reach",
                      run_ctl(*at, *advice[1].replace("FILE", self.file).split()).stderr)
        self.assertEqual(ask(self.restored(), "GET", "job"), b"new")
        for node in (intact, rebooted):  # a removal fails after twice this time
            insist(node, "CONFIG", "SET", "replica-timeout", REPLICA_TIMEOUT)
        run_ctl(*at, *advice[2].split(), "--yes")
        wait_until(lambda: says_yes(intact, "/ready") and says_yes(rebooted, "/ready"))
        self.assertEqual(insist(rebooted, "GET", "job"), b"new")

    def test_nodes_that_are_not_ready_take_the_third_back(self):
        *running, down = self.lose_one_and_reboot_another("0-1")
        wait_until(lambda: not any(says_yes(node, "/ready") for node in running))
        down.start()
        wait_until(lambda: all(says_yes(node, "/ready") for node in (*running, down)))
        self.assertEqual(insist(down, "GET", "job"), b"new")

    def test_a_node_stays_ready_while_one_database_serves(self):
        intact, rebooted, _ = self.lose_one_and_reboot_another("0")
        wait_until(lambda: says_yes(intact, "/ready") and says_yes(rebooted, "/ready"))
        self.assertEqual(list(outages(intact)), [0])
        metrics = samples(get(intact, "/metrics").text)
        self.assertEqual(metrics['cartwheel_database_not_serving{db="db0"}'], 1)

    def test_the_last_node_reports_and_saves_both_kinds_of_database(self):
        last, *others = self.start(strict="1", redis_mode="both", **HASTY).nodes
        others[0].kill()
        insist(last, "SET", "cart", "book")
        strict = self.connect(last, 1)
        wait_until(lambda: strict.ask("SET", "lock", "ada") == "OK")
        others[1].kill()
        wait_until(lambda: ask(last, "GET", "cart") and list(outages(last)) == [0, 1])
        wait_until(lambda: list(outages(last)) == [1], "the refusals are over")
        saved = ctl_json("-p", last.port, "backup", self.file, "--force")
        self.assertEqual(saved["keys"], 2)
        self.assertGreater(saved["partitions_behind"], 0)
        self.assertEqual(self.connect(self.restored(), 1).call("GET", "lock"), b"ada")

    def test_a_forced_backup_leaves_out_what_no_live_node_has(self):
        ring = self.start(2, strict="0", n=1, r=1, w=1, **HASTY)
        insist(ring.nodes[0], "SET", "key", "value")
        holder, other = ring.in_order_of("key")
        holder.kill()
        done = run_ctl("-p", other.port, "backup", self.file, "--force")
        self.assertIn("Wrote 0 keys", done.stdout)
        self.assertIn("keys without a live replica are missing", done.stderr)

    def test_a_forced_backup_of_a_healthy_ring_does_not_warn(self):
        node = self.start(1, partitions=1).nodes[0]
        for db in range(16):
            self.connect(node, db).call("SET", "key", db)
        saved = ctl_json("-p", node.port, "backup", self.file, "--force")
        self.assertEqual((saved["keys"], saved["partitions_behind"]), (16, 0))
        self.assert_error(ask(node, "DYN.BACKUP", "BEGIN", "FORCE", "REDIS"), "syntax error")


if __name__ == "__main__":
    unittest.main()
