"""Real nodes on a small file system that others fill to the last byte. If mounting is not allowed,
test_disk_faults.py still tests a full disk with a shim."""

import os
import sys
import tempfile
import time
import unittest

import cluster
import small_disk
import speed
from strict.rings import STRICT, by_role, rows
from upgrades import samples

SKIPPED = 77


class FullDiskTest(unittest.TestCase):
    def disk(self, nodes, name, megabytes, *users):
        """A small disk with the directories and log files of some nodes."""
        disk = small_disk.SmallDisk(os.path.join(nodes.directory, name), megabytes)
        self.addCleanup(disk.unmount)
        for node in users:
            node.directory = os.path.join(disk.path, str(node.port))
            node.options["logfile"] = node.directory + ".log"
            self.addCleanup(node.stop)
        return disk

    def refused(self, connection, *command):
        reply = connection.ask(*command)
        self.assertIsInstance(reply, cluster.ReplyError, command)
        self.assertTrue(str(reply).startswith("MISCONF "), reply)
        self.assertIn("No space left on device", str(reply))

    def takes_writes(self, node):
        with node.connect() as connection:
            return connection.ask("SET", "room", "1") == "OK"

    def test_a_node_without_room_serves_reads_restarts_and_heals(self):
        self.serve_restart_and_heal()

    def test_a_strict_database_without_room_serves_reads_restarts_and_heals(self):
        self.serve_restart_and_heal(together="0-15", strict="0-15")

    def check_pipelines(self, connection):
        """A refused write at any position leaves the other replies as they are."""
        reads = [("LLEN", "list"), ("EVAL", "return redis.call('LLEN', KEYS[1])", 1, "list"),
                 ("MGET", "new", "newer"), ("LINDEX", "list", 0)]
        expected = [connection.call(*read) for read in reads]
        for write in (("SET", "new", "v"), ("LPUSH", "list", "v"), ("MSET", "new", 1, "newer", 2)):
            for at in range(len(reads) + 1):
                replies = connection.pipeline([*reads[:at], write, *reads[at:]])
                self.assertRegex(str(replies.pop(at)), "^MISCONF ")
                self.assertEqual(replies, expected)

    def serve_restart_and_heal(self, **options):
        nodes = cluster.Cluster(1, n=1, r=1, w=1, **options)
        self.addCleanup(nodes.stop)
        node = nodes.nodes[0]
        disk = self.disk(nodes, "disk", 200, node)
        nodes.start()
        taken = set()
        with node.connect() as connection:
            connection.call("RPUSH", "list", *range(10))
            connection.call("PFADD", "log", "a")
            disk.fill()
            for number in range(20000):
                key = "k%d" % number
                reply = connection.ask("SET", key, b"v" * 10000)
                if isinstance(reply, cluster.ReplyError):
                    self.refused(connection, "SET", key, "v")
                    break
                taken.add(key)
            self.assertIsInstance(reply, cluster.ReplyError, "never full")
            self.check_programs(connection)
            self.check_pipelines(connection)
            # Deletions go on until the log is full, too. More of both changes nothing.
            for _ in range(3):
                for key in sorted(taken)[:500]:
                    if connection.ask("DEL", key) == 1:
                        taken.remove(key)
                    self.refused(connection, "SET", "new", b"v" * 10000)
            self.check(connection, taken)

        node.kill()
        for _ in range(2):
            node.start()
            nodes.wait_ready()
            with node.connect() as connection:
                self.check(connection, taken)
                self.refused(connection, "SET", "new", "v")
                self.check_programs(connection)
            self.assertEqual(node.stop(), 0)
        node.start()
        nodes.wait_ready()
        disk.make_room()
        cluster.wait_until(lambda: self.takes_writes(node), "writes after there was room")
        taken.add("room")
        cluster.wait_until(lambda: "there is room again" in self.log_of(node), "a line in the log")
        self.assertEqual(node.stop(), 0)
        node.start()
        nodes.wait_ready()
        with node.connect() as connection:
            self.check(connection, taken)

    def test_collections_that_outgrow_their_records_without_room_keep_every_element(self):
        nodes = cluster.Cluster(1, n=1, r=1, w=1)
        self.addCleanup(nodes.stop)
        node = nodes.nodes[0]
        disk = self.disk(nodes, "disk", 200, node)
        hashes = {"h%d" % number: {} for number in range(20)}

        def grow(connection, count):
            """Returns whether each hash has taken that many new fields."""
            for key, fields in hashes.items():
                new = {b"%d" % i: os.urandom(500) for i in range(len(fields), len(fields) + count)}
                words = [word for pair in new.items() for word in pair]
                if (reply := connection.ask("HSET", key, *words)) != count:
                    self.assertRegex(str(reply), "^MISCONF .*No space left on device")
                    return False
                fields.update(new)
            return True

        def start_and_check():
            node.start()
            nodes.wait_ready()
            with node.connect() as connection:
                for key, fields in hashes.items():
                    words = connection.call("HGETALL", key)
                    self.assertTrue(dict(zip(words[::2], words[1::2])) == fields, key)

        nodes.start()
        with node.connect() as connection:
            self.assertTrue(grow(connection, 10))
        self.assertEqual(node.stop(), 0)  # its checkpoint stores each hash in one record
        start_and_check()
        with node.connect() as connection:
            # They grow first: the node may notice the full disk at once. No checkpoint is due yet.
            self.assertTrue(grow(connection, 100))
            disk.fill()
            self.assertFalse(all(grow(connection, 100) for _ in range(200)), "never full")
        self.assertEqual(node.stop(), 0)  # this checkpoint finds no room for the pages
        start_and_check()
        node.kill()
        start_and_check()
        disk.make_room()
        cluster.wait_until(lambda: self.takes_writes(node), "writes after there was room")
        with node.connect() as connection:
            self.assertTrue(grow(connection, 1))
        self.assertEqual(node.stop(), 0)
        start_and_check()

    def test_a_node_that_has_filled_its_disk_takes_values_again_after_a_flush_or_del(self):
        nodes = cluster.Cluster(1, n=1, r=1, w=1)
        self.addCleanup(nodes.stop)
        node = nodes.nodes[0]
        self.disk(nodes, "disk", 200, node)  # its tree never has 128 MiB of free pages
        nodes.start()
        for command in (("FLUSHALL",), ("FLUSHDB",), ("DEL", *range(2000))):
            with node.connect() as connection:
                replies = (connection.ask("SET", key, b"v" * 100_000) for key in range(2000))
                self.assertFalse(all(reply == "OK" for reply in replies), "never full")
                wait = "%s is taken" % command[0]
                cluster.wait_until(lambda command=command: not isinstance(
                    connection.ask(*command), cluster.ReplyError), wait)
            with speed.within("until writes resume after " + command[0], 10):
                cluster.wait_until(lambda: self.takes_writes(node), "writes after " + command[0])

    def test_a_full_node_takes_no_room_that_is_too_small_for_it(self):
        nodes = cluster.Cluster(1, n=1, r=1, w=1)
        self.addCleanup(nodes.stop)
        node = nodes.nodes[0]
        disk = self.disk(nodes, "disk", 300, node)
        nodes.start()
        with node.connect() as connection:
            connection.pipeline([("SET", key, os.urandom(500_000)) for key in range(80)])
        self.assertEqual(node.stop(), 0)  # its checkpoint moves the values into the tree
        disk.fill()
        node.start()
        nodes.wait_ready()
        disk.filling.set()

        def free_bytes():
            status = os.statvfs(disk.path)
            return status.f_bavail * status.f_frsize
        for megabytes in (50, 70):  # the reserve has 64
            for _ in range(2):  # the node first makes its log, and its spare segment
                lacking = max(0, (megabytes << 20) - free_bytes())
                os.truncate(disk.others, max(0, os.path.getsize(disk.others) - lacking))
                time.sleep(1.5)
            watch_until = time.monotonic() + 1.5
            while time.monotonic() < watch_until:
                self.assertGreater(free_bytes(), 10 << 20)
        disk.make_room()
        cluster.wait_until(lambda: self.takes_writes(node), "writes after there was room")

    def test_the_level_rises_without_room(self):
        nodes = cluster.Cluster(1, n=1, r=1, w=1)
        self.addCleanup(nodes.stop)
        node = nodes.nodes[0]
        disk = self.disk(nodes, "disk", 200, node)
        samples.unpack(samples.FORMATS / "level4" / "lmdb-stopped.tar.xz", node.directory)
        nodes.start()
        with node.connect() as connection:
            disk.fill()
            replies = (connection.ask("SET", "k%d" % i, b"v" * 10000) for i in range(20000))
            self.assertFalse(all(reply == "OK" for reply in replies), "never full")
            self.assertEqual(connection.call("DYN.UPGRADE"), "OK")
        node.kill()
        node.start()
        nodes.wait_ready()
        self.assertGreater(node.status("level"), 4)
        with node.connect() as connection:
            self.assertEqual(connection.call("GET", "counter"), b"42")

    def log_of(self, node):
        with open(node.options["logfile"], encoding="utf-8") as log:
            return log.read()

    def check_programs(self, connection):
        self.refused(connection, "COPY", "list", "another slot")
        self.refused(connection, "EVAL", "return redis.call('set', KEYS[1], 'v')", 1, "new")
        self.assertEqual(connection.call("PFCOUNT", "log"), 1)
        # The node accepts a pop while the log has room. Neither the pop nor a later read waits for
        # room.
        length = connection.call("LLEN", "list")
        popped = connection.ask("LPOP", "list")
        self.assertRegex(str(popped), "^b'|^MISCONF")
        self.assertEqual(connection.call("EVAL", "return redis.call('llen', KEYS[1])", 1, "list"),
                         length - isinstance(popped, bytes))

    def check(self, connection, keys):
        self.assertEqual(connection.call("DBSIZE"), len(keys) + len(["list", "log"]))
        for key in sorted(keys)[::50]:
            self.assertIsNotNone(connection.call("GET", key), key)

    def test_a_strict_home_without_room_hands_over(self):
        nodes = cluster.Cluster(3, **STRICT)
        self.addCleanup(nodes.stop)
        disks = {node: self.disk(nodes, str(node.port), 300, node) for node in nodes.nodes}
        home, follower, _ = by_role(nodes.start())
        disks[home].fill()
        with follower.connect(cluster.PATIENT_SECONDS) as connection:
            for number in range(250):
                connection.call("SET", "k%d" % number, b"v" * 300000)
                self.assertEqual(connection.call("INCR", "counter"), number + 1)
        self.assertNotEqual(rows(follower)[0]["home"], home.id().encode())
        disks[home].make_room()
        by_role(nodes)

    def test_others_take_the_writes_of_a_full_node(self):
        nodes = cluster.Cluster(3)
        self.addCleanup(nodes.stop)
        unknown = 0  # both other nodes must answer each write, and one may be late
        full = self.disk(nodes, "small", 200, nodes.nodes[0])
        others = self.disk(nodes, "larger", 500, *nodes.nodes[1:])
        nodes.start()
        full.fill()
        written = {}
        for number in range(250):
            with nodes.nodes[number % 3].connect() as connection:
                key, value = "k%d" % number, b"%d" % number + b"v" * 300000
                while (reply := connection.ask("SET", key, value)) != "OK":
                    unknown += 1
                    self.assertRegex(str(reply), "^NOQUORUM")
                    self.assertEqual(unknown, 1)
                self.assertEqual(connection.call("INCR", "counter"), number + 1)
                written[key] = value
        self.assertGreater(nodes.nodes[0].status("disk-full-refusals"), 0)
        self.check_all(nodes, written)

        others.fill()
        with nodes.nodes[1].connect() as connection:
            def is_refused():
                reply = connection.ask("SET", "k", b"v" * 1000000)
                return str(reply).startswith("MISCONF ")
            cluster.wait_until(is_refused, "a refusal by all three", 60)
            # Until the home has heard that its peers are full, the outcome is unknown.
            cluster.wait_until(lambda: str(connection.ask("INCR", "counter")).startswith("MISCONF "),
                               "a refusal by the home")
        self.check_all(nodes, written)

        full.make_room()
        others.make_room()
        for node in nodes.nodes:
            cluster.wait_until(lambda node=node: self.takes_writes(node), "writes when there is room")
        self.check_all(nodes, written)

    def test_writes_are_refused_if_fewer_than_w_nodes_have_room(self):
        nodes = cluster.Cluster(3)
        self.addCleanup(nodes.stop)
        disk = self.disk(nodes, "shared", 500, *nodes.nodes[1:])
        nodes.start()
        connections = [self.enterContext(node.connect()) for node in nodes.nodes]
        counters = ["n%d" % number for number in range(12)]  # with all three homes
        for key in counters:
            connections[0].call("SET", key, 10)
        disk.fill()
        for connection in connections:
            cluster.wait_until(lambda connection=connection: str(connection.ask(
                "SET", "k", b"v" * 1000000)).startswith("MISCONF "), "a refusal", 90)
        for connection in connections:
            for key in counters:
                self.refused(connection, "INCR", key)
                self.assertEqual(connection.call("EVAL_RO", "return redis.call('get', KEYS[1])", 1,
                                                 key), b"10")
        disk.make_room()
        for node in nodes.nodes:
            cluster.wait_until(lambda node=node: self.takes_writes(node), "writes when there is room")

    def test_the_clients_of_the_only_full_node_hear_of_its_disk(self):
        nodes = cluster.Cluster(2)
        self.addCleanup(nodes.stop)
        disk = self.disk(nodes, "small", 250, nodes.nodes[0])
        nodes.start()
        disk.fill()
        with nodes.nodes[0].connect() as connection:
            cluster.wait_until(lambda: str(connection.ask(
                "SET", "k", b"v" * 1000000)).startswith("MISCONF "), "a refusal", 90)
            for key in range(20):  # with both nodes as the first replica
                self.refused(connection, "SET", key, "v")

    def check_all(self, nodes, written):
        for node in nodes.nodes:
            with node.connect() as connection:
                for key in list(written)[::10]:
                    self.assertEqual(connection.call("GET", key), written[key], key)

    def test_a_new_node_without_room_says_so_in_one_line(self):
        nodes = cluster.Cluster(1)
        self.addCleanup(nodes.stop)
        node = nodes.nodes[0]
        disk = self.disk(nodes, "disk", 8, node)
        del node.options["logfile"]
        for _ in range(2):
            node.start()
            self.assertEqual(node.process.wait(cluster.PATIENT_SECONDS), 1)
            line = node.log().splitlines()[-1]
            self.assertTrue(line.startswith("cartwheel: option 'dir': bad value '%s': " %
                                            node.directory), line)
            self.assertIn("No space left on device", line)
            disk.fill()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        MAY_MOUNT = small_disk.may_mount(scratch)
    if not MAY_MOUNT:
        print("skipped: no file system may be mounted here")
        sys.exit(SKIPPED)
    unittest.main()
