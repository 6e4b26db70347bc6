"""A node whose log or disk takes nothing more says so, and can still be stopped."""

import contextlib
import os
import resource
import select
import subprocess
import unittest

from cluster import ROOT, Cluster, pairs, wait_until

SHIM = os.environ.get("CARTWHEEL_POWER_LOSS",
                      os.path.join(ROOT, "build", "redis-tests", "libpower_loss.so"))


class OneNode(unittest.TestCase):

    def node(self, **options):
        cluster = Cluster(1, **options)
        self.addCleanup(cluster.stop)
        return cluster.nodes[0]


class FullPipe(OneNode):

    def setUp(self):
        self.reader, writer = os.pipe()
        self.addCleanup(os.close, self.reader)
        self.logger = node = self.node(loglevel="debug")
        open(node.log_path, "wb").close()
        node.process = subprocess.Popen(node.command(), stdout=writer, stderr=writer)
        os.close(writer)
        wait_until(node.serves, "the node serves")
        with node.connect() as connection:
            def drops_lines():
                self.cause_lines(connection)
                return pairs(connection.call("DYN.STATUS"))["log-lines-dropped"] > 0
            wait_until(drops_lines, "the log's queue is full")

    def cause_lines(self, connection):
        connection.call("EVAL", "for i = 1, 500 do redis.log(redis.LOG_WARNING, ARGV[1]) end", 0,
                        "x" * 500)

    def test_the_node_serves_and_stops(self):
        with self.logger.connect() as connection:
            self.assertEqual(connection.call("SET", "key", "value"), "OK")
        self.assertEqual(self.logger.stop(), 0)

    def test_the_log_tells_of_the_gap_when_it_is_read_again(self):
        log = bytearray()

        def tells():
            while select.select([self.reader], [], [], 0)[0] and (
                    more := os.read(self.reader, 1 << 20)):
                log.extend(more)
            return b"lines of the log were dropped" in log
        wait_until(tells, lambda: log[-500:])


class Disk(OneNode):

    @unittest.skipUnless(os.path.exists(SHIM), "this build has no shim")
    def test_a_sync_that_hangs_is_logged(self):
        node = self.node(fsync="always")
        journal = node.directory + ".journal"
        node.environment = {"LD_PRELOAD": SHIM, "POWER_LOSS_DIR": node.directory,
                            "POWER_LOSS_JOURNAL": journal}
        node.start()
        wait_until(node.serves, node.log)
        with open(journal + ".fail", "w", encoding="ascii") as order:
            order.write("hang")
        with node.connect() as connection:
            connection.send("SET", "key", "value")
            wait_until(lambda: "the disk hangs" in node.log(), node.log)
            self.assertIn("a sync of %s/" % node.directory, node.log())
            os.remove(journal + ".fail")
        wait_until(lambda: "has ended after" in node.log(), node.log)

    def assert_names_the_limit(self, node):
        self.assertEqual(node.wait_end(), 1, node.log())
        self.assertRegex(node.log().splitlines()[-1], r"^cartwheel: .*`ulimit -f`")

    def test_a_limit_on_file_size_at_the_start(self):
        node = self.node()
        with open(node.log_path, "ab") as log:
            node.process = subprocess.Popen(["prlimit", "--fsize=100000", *node.command()],
                                            stdout=log, stderr=log)
        self.assert_names_the_limit(node)

    def test_a_limit_on_file_size_that_the_data_reaches(self):
        node = self.node()
        node.start()
        wait_until(node.serves, node.log)
        resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))
        with contextlib.suppress(ConnectionError), node.connect() as connection:
            for key in range(100):
                connection.ask("SET", key, os.urandom(50_000))
            connection.ask("SHUTDOWN")
        self.assert_names_the_limit(node)


if __name__ == "__main__":
    unittest.main()
