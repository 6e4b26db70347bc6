"""Settings and counters of the first release: what works again, and what stays refused."""

import socket
import unittest

from cluster import SECRET, Cluster, ReplyError, pairs, wait_until

MIB = 1 << 20
WAY_OUT = "start all nodes with the same cluster-secret"
UNSIGNED_CONTEXT = "AZmuMtqyQ7yZAYpURy9rLZYPLb1oeq-1ogEBAA"  # the first release gave it out for k


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def info(client, name):
    lines = client.call("INFO").decode().split()
    return int(next(line for line in lines if line.startswith(name + ":")).split(":")[1])


class WithNodes(unittest.TestCase):

    def lone(self, **options):
        """A node without a secret, not yet started."""
        cluster = Cluster(1, **{"cluster_secret": "", "engine": "memory", **options})
        self.addCleanup(cluster.stop)
        return cluster.nodes[0]

    def start(self, node):
        """Returns a client that has given the node's password, if there is one."""
        node.start()
        wait_until(lambda: listens(node.port) or node.process.poll() is not None, "it starts")
        self.assertIsNone(node.process.poll(), node.log())
        client = self.enterContext(node.connect())
        if "requirepass" in node.options:
            client.call("AUTH", node.options["requirepass"])
        wait_until(lambda: not isinstance(client.ask("GET", "k"), ReplyError), "it serves")
        return client

    def assert_refused(self, node, *texts):
        node.start()
        self.assertEqual(node.wait_end(), 1)
        for text in texts:
            self.assertIn(text, node.log().splitlines()[-1])


class PasswordWithoutSecret(WithNodes):

    def test_a_lone_node_serves_with_its_bus_closed_until_it_gets_a_secret(self):
        node = self.lone(requirepass="word", engine="lmdb")
        node.seeds = "localhost:%d" % node.bus_port
        client = self.start(node)
        client.call("SET", "k", "v")
        with node.connect() as stranger:
            self.assertIn("NOAUTH", str(stranger.ask("GET", "k")))
        self.assertFalse(listens(node.bus_port))
        node.await_log("the bus is closed")

        joiner = self.lone()
        joiner.seeds = "127.0.0.1:%d" % node.bus_port
        joiner.start()
        wait_until(lambda: "requirepass and no cluster-secret" in joiner.log(), "a hint")
        self.assertIn(WAY_OUT, str(client.ask("DYN.JOIN", "127.0.0.1:%d" % joiner.bus_port)))

        for each in (joiner, node):
            self.assertEqual(each.stop(), 0)
            each.options["cluster_secret"] = SECRET
        self.start(node)
        self.assertEqual(self.start(joiner).call("GET", "k"), b"v")

    def test_a_closed_bus_does_not_dial_the_former_address_of_its_node(self):
        node = self.lone(requirepass="word")
        self.start(node)
        node.stop()
        former = self.enterContext(socket.create_server(("127.0.0.1", node.bus_port)))
        node.bus_port = self.lone().bus_port
        self.start(node).call("SET", "k", "v")
        former.setblocking(False)
        self.assertRaises(BlockingIOError, former.accept)

    def test_config_set_closes_and_opens_the_bus(self):
        node = self.lone()
        client = self.start(node)
        with socket.create_connection(("127.0.0.1", node.bus_port), 20):
            wait_until(lambda: info(client, "cluster_connections") == 1, "a link")
            client.call("CONFIG", "SET", "requirepass", "word")
            client.call("PING")
            self.assertEqual(info(client, "cluster_connections"), 0)
        self.assertFalse(listens(node.bus_port))
        with socket.create_server(("127.0.0.1", node.bus_port)):
            self.assertIn("already in use", str(client.ask("CONFIG", "SET", "requirepass", "")))
        self.assertEqual(client.call("CONFIG", "GET", "requirepass")[1], b"word")
        client.call("CONFIG", "SET", "requirepass", "")
        client.call("SET", "k", "v")
        joiner = self.lone()
        joiner.seeds = "127.0.0.1:%d" % node.bus_port
        self.assertEqual(self.start(joiner).call("GET", "k"), b"v")


class UsersWithoutSecret(WithNodes):

    def test_a_lone_node_closes_its_bus_while_default_is_restricted(self):
        node = self.lone()
        client = self.start(node)
        for rules, is_open in (("resetpass >word", False), ("nopass", True), ("-sync", False),
                               ("+@all", True), ("off", False)):
            client.call("ACL", "SETUSER", "default", *rules.split())
            self.assertEqual(listens(node.bus_port), is_open, rules)
        self.assertIn(WAY_OUT, str(client.ask("DYN.JOIN", "127.0.0.1:1")))
        node.stop()
        node.start()
        node.await_log("the bus is closed", times=4)
        self.assertFalse(listens(node.bus_port))

    def test_a_new_node_with_such_users_joins_nobody(self):
        node = self.lone(user="default on >word ~* +@all")
        node.seeds = "127.0.0.1:%d" % self.lone().bus_port
        self.assert_refused(node, "option 'user'", "is another node", WAY_OUT)
        node.seeds = "127.0.0.1:%d" % node.bus_port
        node.start()
        node.await_log("the bus is closed")
        client = self.enterContext(node.connect())
        self.assertEqual(client.pipeline([("AUTH", "word"), ("SET", "k", "v")]), ["OK", "OK"])

    def test_a_ring_refuses_its_first_password(self):
        with Cluster(2, cluster_secret="", engine="memory") as ring:
            client = self.enterContext(ring.nodes[0].connect())
            self.assertIn(WAY_OUT, str(client.ask("ACL", "SETUSER", "default", ">word")))
            client.call("ACL", "SETUSER", "app", "on", ">word")

    def test_a_ring_that_has_one_stays_whole_and_takes_no_stranger(self):
        with Cluster(2) as ring:
            first, second = ring.nodes
            self.enterContext(first.connect()).call("ACL", "SETUSER", "default", "-sync")
            for node in ring.nodes:
                node.stop()
                node.options["cluster_secret"] = ""
            ring.start()
            client = self.enterContext(second.connect())
            client.call("ACL", "SETUSER", "default", "-save")
            stranger = self.lone()
            stranger.seeds = "127.0.0.1:%d" % first.bus_port
            stranger.start()
            first.await_log("it is no member")
            stranger.await_log("no cluster-secret")
            self.assertEqual(len(client.call("DYN.NODES")), 2)
            client.call("DYN.LEAVE")
            self.assertEqual(second.wait_end(), 0)
            first.await_log("the bus is closed")


class StaysRefused(WithNodes):

    def test_a_ring_with_a_password_and_no_secret(self):
        with Cluster(2, cluster_secret="", engine="memory") as ring:
            node = ring.nodes[0]
            node.stop()
            node.options["requirepass"] = "word"
            self.assert_refused(node, "%d is another node" % ring.nodes[1].bus_port, WAY_OUT)
            node.seeds = ""
            self.assert_refused(node, "belongs to a ring of 2", WAY_OUT)
            del node.options["requirepass"]
            refusal = str(self.start(node).ask("CONFIG", "SET", "requirepass", "word"))
            self.assertRegex(refusal, "belongs to a ring of 2.*" + WAY_OUT)
            ring.wait_ready()

    def test_a_short_secret(self):
        node = self.lone(cluster_secret="fifteen bytes..")
        self.assert_refused(node, "it has 15 bytes", "give all nodes the same longer one")

    def test_a_published_secret(self):
        node = self.lone(cluster_secret="32-random-characters-for-all-nodes")
        self.assert_refused(node, "a sample from a README")

    def test_an_unsigned_context(self):
        client = self.start(self.lone())
        client.call("SET", "k", "v")
        for words in (("DYN.PUT", "k", UNSIGNED_CONTEXT, "w"), ("DYN.DEL", "k", UNSIGNED_CONTEXT)):
            self.assertRegex(str(client.ask(*words)),
                             "^BADCONTEXT .*earlier release.*no signature: read the key again")
        context, values = client.call("DYN.GET", "k")
        self.assertEqual(values, [b"v"])
        client.call("DYN.PUT", "k", context, "w")
        self.assertEqual(client.call("DYN.GET", "k")[1], [b"w"])

    def test_config_get_shows_only_that_there_is_a_secret(self):
        client = self.start(self.lone(cluster_secret=SECRET))
        self.assertEqual(client.call("CONFIG", "GET", "cluster-secret")[1], b"(redacted)")
        for guess in (SECRET, SECRET + "?"):  # the reply does not tell which is right
            self.assertEqual(client.call("CONFIG", "SET", "cluster-secret", '"%s"' % guess), "OK")


class MaxMemory(WithNodes):

    def test_with_lmdb_it_bounds_the_caches_and_loses_nothing(self):
        client = self.start(self.lone(engine="lmdb", maxmemory=1, replica_timeout=20000))
        fields = [word for i in range(30) for word in (i, "v" * 2000)]

        def fill(prefix):
            for i in range(250):
                client.call("HSET", prefix + str(i), *fields)
                client.call("HSET", prefix + str(i), "last", i)  # this opens the record

        def settles(what):
            wait_until(lambda: info(client, "used_memory_dataset") <= 8 * MIB, what)

        fill("a")
        settles("the least bound holds from the start")
        client.call("SET", "large", b"x" * 10 * MIB)
        client.call("CONFIG", "SET", "maxmemory", "0")
        fill("b")
        self.assertGreater(info(client, "used_memory_dataset"), 12 * MIB)
        client.call("CONFIG", "SET", "maxmemory", "8mb")
        settles("the caches shrink")
        self.assertEqual(info(client, "maxmemory"), 8 * MIB)
        self.assertEqual(client.call("STRLEN", "large"), 10 * MIB)
        for i in range(250):
            for prefix in "ab":
                self.assertEqual(client.call("HGET", prefix + str(i), "last"), b"%d" % i)

    def test_a_bound_below_an_empty_node_counts_the_records(self):
        client = self.start(self.lone(maxmemory="2mb"))
        answers = [str(client.ask("SET", i, "v" * 100_000))[:3] for i in range(30)]
        self.assertEqual(answers[:10] + answers[-5:], ["OK"] * 10 + ["OOM"] * 5)


class Counters(WithNodes):

    def test_updates_counts_each_command_that_reads_before_it_writes(self):
        client = self.start(self.lone())
        pipeline = [("INCR", "n")] * 50 + [
            ("SET", "k", "v"), ("GET", "k"), ("SET", "k", "v", "NX"), ("MULTI",), ("INCR", "n"),
            ("GET", "n"), ("EXPIRE", "n", 100), ("EXEC",)]
        client.send_bytes(b"".join(" ".join(map(str, words)).encode() + b"\r\n"
                                   for words in pipeline))
        for _ in pipeline:
            client.read()
        self.assertEqual(pairs(client.call("DYN.STATUS"))["updates"], 53)
        self.assertEqual(info(client, "cartwheel_updates"), 53)


if __name__ == "__main__":
    unittest.main()
