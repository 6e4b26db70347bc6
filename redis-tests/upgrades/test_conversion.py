"""Nodes convert the directories that the first release wrote, and RESTORE takes its dumps."""

import itertools
import json
import os
import pathlib
import random
import shutil
import signal
import time
import unittest

import cluster
import first_release
from disks import power_loss, small_disk
from refusals import expect_refusal

# A build with a sanitizer has no libraries to preload.
POWER_LOSS = os.path.join(first_release.BUILD, "redis-tests", "libpower_loss.so")
CAN_PRELOAD = os.path.exists(POWER_LOSS)


def keys_of(node):
    with node.connect() as connection:
        return first_release.read_keys(connection.call)


def await_own_key(*clients):
    cluster.wait_until(lambda: all(client.call("DYN.HISTORY")[0][3] == b"KEY for contexts"
                                   for client in clients), "the ring has decided on its key")


def kill_at(step, node, journal):
    """Runs the node up to this change of its disk. Returns whether its start came before."""
    power_loss.forget(journal)
    node.environment = {"LD_PRELOAD": POWER_LOSS, "POWER_LOSS_DIR": node.directory,
                        "POWER_LOSS_JOURNAL": journal, "POWER_LOSS_KILL_AT": str(step)}
    pathlib.Path(node.log_path).write_text("")
    node.start()
    cluster.wait_until(lambda: node.process.poll() is not None or "data in" in node.log())
    has_started = "data in" in node.log()
    if not has_started:
        assert node.process.poll() == -signal.SIGKILL, node.log()
    node.kill()
    node.environment = {}
    return has_started


class ConversionTest(unittest.TestCase):
    maxDiff = None

    def install(self, name, count=1):
        """Returns nodes that have not started, with the command lines of the sample's nodes."""
        ring = cluster.Cluster(count, fsync="always")
        self.addCleanup(ring.stop)
        sample = first_release.install(name, ring.nodes)
        for node in ring.nodes:
            node.options.update(sample.get("options", {}))
        return ring, sample

    def test_a_node_that_was_converted_with_a_wrong_secret_gets_the_rings_key(self):
        ring, _ = self.install("ring", 3)
        mistyped = ring.nodes[0]
        right = mistyped.options["cluster_secret"]
        mistyped.options["cluster_secret"] = right + "?"
        mistyped.start()
        cluster.wait_until(lambda: "conversion: done" in mistyped.log(), mistyped.log)
        mistyped.kill()
        mistyped.options["cluster_secret"] = right
        ring.start()
        with mistyped.connect() as one, ring.nodes[1].connect() as other:
            await_own_key(one, other)
            one.call("DYN.PUT", "siblings", other.call("DYN.GET", "siblings")[0], "merged")
        self.assertEqual([node.status("states-refused") for node in ring.nodes], [0, 0, 0])

    def test_a_ring_keeps_its_keys_and_delivers_its_hints(self):
        ring, sample = self.install("ring", 3)
        if CAN_PRELOAD:  # otherwise the hints are too old, and only repair brings their writes
            shift = first_release.WRITTEN_AT + 300 - int(time.time())
            for node in ring.nodes:
                node.environment = {"LD_PRELOAD": first_release.WRONG_CLOCK,
                                    "WRONG_CLOCK": str(shift)}
        holders, absent = ring.nodes[:2], ring.nodes[2]
        for node in holders:
            node.start()
        for node in holders:
            cluster.wait_until(node.serves, node.log())
            self.assertEqual(keys_of(node), sample["keys"])
        if CAN_PRELOAD:
            self.assertEqual([node.status("hints-pending") for node in holders], sample["hints"])

        absent.start()
        ring.wait_ready()
        self.assertEqual([node.id() for node in ring.nodes], sample["ids"])
        for node in holders:
            cluster.wait_until(lambda: node.status("hints-pending") == 0, "the hints' delivery")
        if CAN_PRELOAD:
            self.assertEqual([node.status("hints-delivered") for node in holders], sample["hints"])
        self.assertEqual(keys_of(absent), sample["keys"])
        for node in ring.nodes:
            self.assertEqual(node.status("level"), 4)
            self.assertNotIn("may be missing", node.log())

        with holders[0].connect() as one, absent.connect() as other:
            await_own_key(one, other)
            one.call("DYN.PUT", "siblings", other.call("DYN.GET", "siblings")[0], "merged")
            self.assertEqual(other.call("DYN.GET", "siblings")[1], [b"merged"])
            self.assertEqual(one.call("INCR", "counter"), 43)
            self.assertEqual(one.call("PFCOUNT", "sketch"), 3)
            # The register still decides.
            self.assertEqual(other.call("FLUSHDB"), "OK")
            self.assertEqual(other.call("DBSIZE"), 0)

    def test_a_ring_with_a_password_and_no_secret_is_refused_unconverted(self):
        ring, _ = self.install("ring", 3)
        node = ring.nodes[0]
        node.seeds = ""
        node.options.update(cluster_secret="", requirepass="word")
        expect_refusal(node, "belongs to a ring of 3.*the same cluster-secret")

    def test_the_standalone_mode_is_refused_unconverted(self):
        ring, _ = self.install("stopped")
        ring.nodes[0].options["redis_mode"] = "standalone"
        expect_refusal(ring.nodes[0], "needs database 0 in one slot.*`redis-mode both`")

    def test_a_ring_without_a_secret_decides_on_a_key_for_its_contexts(self):
        ring, _ = self.install("ring", 3)
        for node in ring.nodes:
            node.options["cluster_secret"] = ""
        ring.start()
        with ring.nodes[0].connect() as one, ring.nodes[1].connect() as other:
            for connection in (one, other):
                cluster.wait_until(lambda: b"KEY for contexts" in connection.raw("DYN.HISTORY"))
            one.call("DYN.PUT", "gaps", other.call("DYN.GET", "gaps")[0], "merged")
            self.assertEqual(other.call("DYN.GET", "gaps", "R", 2)[1], [b"merged"])

    def test_a_lone_node_keeps_its_id_and_converts_only_once(self):
        for name in ("killed", "stopped", "memory", "waiting"):
            with self.subTest(name):
                ring, sample = self.install(name)
                node = ring.nodes[0]
                for _ in range(2):
                    ring.start()
                    self.assertEqual([node.id()], sample["ids"])
                    self.assertEqual(keys_of(node), {} if name == "memory" else sample["keys"])
                    self.assertEqual(node.stop(), 0)
                self.assertEqual(node.log().count("conversion: done"), 1)

    def test_a_start_with_the_memory_engine_leaves_the_store_for_later(self):
        ring, sample = self.install("killed")
        node = ring.nodes[0]
        node.options["engine"] = "memory"
        node.start()
        self.assertEqual(node.wait_end(), 1)
        node.options["engine"] = "lmdb"
        ring.start()
        self.assertEqual(keys_of(node), sample["keys"])

    def test_without_room_it_names_the_missing_bytes_and_changes_no_file(self):
        ring = cluster.Cluster(1)
        self.addCleanup(ring.stop)
        if not small_disk.may_mount(ring.directory):
            self.skipTest("only root may mount a small disk")
        disk = small_disk.SmallDisk(os.path.join(ring.directory, "disk"), 256)
        self.addCleanup(disk.unmount)
        node = ring.nodes[0]
        self.addCleanup(node.stop)
        node.directory = os.path.join(disk.path, "node")
        sample = first_release.install("killed", [node])
        room = os.statvfs(disk.path)
        free = room.f_bavail * room.f_frsize
        with open(disk.others, "wb") as others:
            os.posix_fallocate(others.fileno(), 0, free - 8192)
            line = expect_refusal(node, r"\d+ bytes are missing.* 8192 are free.*make room")
            missing = int(line.split(" bytes are missing")[0].split()[-1])
            others.truncate(free - 8192 - missing)
        ring.start()
        self.assertEqual(keys_of(node), sample["keys"])

    def test_a_damaged_record_is_refused_until_recover_leaves_it_out(self):
        ring, sample = self.install("stopped")
        node = ring.nodes[0]
        tree = pathlib.Path(node.directory, "store", "tree.mdb")
        tree.write_bytes(tree.read_bytes().replace(b"value 4 of 7", b"VALUE 4 of 7"))
        expect_refusal(node, "1 of its records are damaged.*--recover yes")
        node.options["recover"] = "yes"
        ring.start()
        del sample["keys"]["7 key 4 of 7"]
        self.assertEqual(keys_of(node), sample["keys"])
        node.await_log("acknowledged writes may be missing")

    @unittest.skipUnless(CAN_PRELOAD, "needs the library that kills")
    def test_a_kill_or_a_power_loss_at_any_step_loses_nothing(self):
        ring, _ = self.install("killed")
        node = ring.nodes[0]
        journal = os.path.join(ring.directory, "journal")
        left_new_tree = 0
        for step, loses_power in ((n // 2, n % 2) for n in itertools.count(2)):
            shutil.rmtree(node.directory)
            sample = first_release.install("killed", [node])
            os.remove(os.path.join(node.directory, "store", "reserve"))  # it would fill the journal
            has_started = kill_at(step, node, journal)
            if loses_power:
                power_loss.lose(journal, random.Random(step))
            left_new_tree += os.path.exists(os.path.join(node.directory, "store", "tree.mdb.new"))
            ring.start()
            self.assertEqual((keys_of(node), [node.id()]), (sample["keys"], sample["ids"]), step)
            node.kill()
            self.assertEqual(list(pathlib.Path(node.directory).rglob("*.new*")), [], step)
            if has_started and loses_power:
                break
        self.assertGreater(left_new_tree, 0)

    def test_restore_takes_the_dumps_with_their_siblings(self):
        dumps = json.loads((first_release.SAMPLES / "dumps.json").read_text())
        script = "return redis.call('RESTORE', KEYS[1], 0, ARGV[1], 'REPLACE')"
        with cluster.Cluster(1) as ring, ring.nodes[0].connect() as connection:
            call = connection.call
            for sample in dumps:
                dump = bytes.fromhex(sample["dump"])
                call("RESTORE", "{k}plain", first_release.FAR_MS, dump, "REPLACE", "ABSTTL")
                call("EVAL", script, 1, "{k}script", dump)
                call("MULTI")
                call("RESTORE", "{k}multi", 0, dump, "REPLACE")
                self.assertEqual(call("EXEC"), ["OK"])
                refusal = connection.ask("RESTORE", "{k}plain", 0, b"\x07" + dump[1:], "REPLACE")
                self.assertEqual(str(refusal), "ERR DUMP payload version or checksum are wrong")
                for key in ("{k}plain", "{k}script", "{k}multi"):
                    self.assertEqual([value.hex() for value in call("DYN.GET", key)[1]],
                                     sample["siblings"])
                self.assertEqual(call("PEXPIRETIME", "{k}plain"), first_release.FAR_MS)
        self.assertGreater(max(len(sample["siblings"]) for sample in dumps), 1)


if __name__ == "__main__":
    unittest.main()
