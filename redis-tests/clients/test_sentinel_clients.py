"""Sends what the Sentinel clients of Java, Go and .NET send. Debian has none of them.

The commands follow Lettuce's SentinelTopologyProvider and SentinelTopologyRefresh, go-redis's
sentinel.go, and StackExchange.Redis's ServerEndPoint and ConnectionMultiplexer.Sentinel."""

import subprocess
import tempfile
import time
import unittest

from certificates import Authority
from cluster import BINARY, PATIENT_SECONDS, Cluster, Connection, free_ports, pairs, wait_until

SWITCH = b"+switch-master"
LOOK_SECONDS = 1  # a node looks at its master four times a second


def fields(info):
    return dict(line.split(":", 1) for line in info.decode().splitlines() if ":" in line)


def replicas_of(sentinel):
    return {int(pairs(one)["port"]) for one in sentinel.call("SENTINEL", "REPLICAS", "mymaster")}


def master_of(sentinel):
    address = sentinel.call("SENTINEL", "get-master-addr-by-name", "mymaster")
    return address and int(address[1])


def others_of(sentinel):
    return {int(pairs(row)["port"]) for row in sentinel.call("SENTINEL", "sentinels", "mymaster")}


def hear_until(listener, channel):
    """The pairs of channel and text, up to the first message on that channel."""
    heard = [listener.read()[1][-2:]]
    while heard[-1][0] != channel:
        heard.append(listener.read()[1][-2:])
    return heard


class WithSentinels(unittest.TestCase):

    def connect(self, port, **options):
        connection = Connection(port, PATIENT_SECONDS, **options)
        self.addCleanup(connection.close)
        return connection

    def start(self, count, **options):
        ports = free_ports(count)
        self.ring = Cluster(count, redis_mode="standalone", sentinel_port=ports, **options).start()
        self.addCleanup(self.ring.stop)
        self.nodes = self.ring.in_order_of("any key")
        self.sentinel_ports = [node.options["sentinel_port"] for node in self.nodes]


class Failover(WithSentinels):
    """Each method connects as one client does, and returns the connection that listens."""

    def lettuce(self, port, password=None):
        hello = ("HELLO", 3) + (("AUTH", "default", password) if password else ())
        finder, listener = self.connect(port), self.connect(port)
        for connection in (finder, listener):
            connection.call(*hello)
            connection.call("CLIENT", "SETINFO", "lib-name", "Lettuce")
        master = pairs(finder.call("SENTINEL", "MASTER", "mymaster"))
        self.assertEqual((master["ip"], int(master["port"])), (b"127.0.0.1", self.nodes[0].port))
        self.assertEqual(replicas_of(finder), {node.port for node in self.nodes[1:]})
        self.assertEqual(listener.call("PSUBSCRIBE", "*"), [b"psubscribe", b"*", 1])
        return listener

    def go_redis(self, port, others):
        finder, listener = self.connect(port), self.connect(port)
        for connection in (finder, listener):
            connection.call("hello", 3)
            connection.call("client", "setinfo", "LIB-NAME", "go-redis(,go1.24)")
        self.assertEqual(master_of(finder), self.nodes[0].port)
        self.assertEqual(others_of(finder), set(others))
        listener.call("subscribe", SWITCH, "+replica-reconf-done")
        self.assertEqual(listener.read()[1], [b"subscribe", b"+replica-reconf-done", 2])
        self.assertEqual(listener.call("ping"), "PONG")
        return listener

    def stack_exchange(self, port):
        finder, listener = self.connect(port), self.connect(port)
        hello, masters, replication, server, pong = finder.pipeline(
            [("HELLO", 2), ("SENTINEL", "MASTERS"), ("INFO", "replication"), ("INFO", "server"),
             ("PING",)])
        self.assertEqual(pairs(hello)["mode"], b"sentinel")
        self.assertEqual(pairs(masters[0])["name"], b"mymaster")
        self.assertEqual((replication, pong), (b"", "PONG"))
        self.assertEqual(fields(server)["redis_mode"], "sentinel")
        self.assertEqual(others_of(finder), set(self.sentinel_ports) - {port})
        self.assertEqual(replicas_of(finder), {node.port for node in self.nodes[1:]})
        master = self.connect(master_of(finder))
        master.call("AUTH", "p")
        self.assertEqual(master.call("ROLE")[0], b"master")
        self.assertEqual(fields(master.call("INFO", "server"))["redis_mode"], "standalone")
        for channel in (b"__Booksleeve_MasterChanged", SWITCH, b"+sentinel"):
            self.assertEqual(listener.call("SUBSCRIBE", channel)[:2], [b"subscribe", channel])
        return listener

    def test_all_hear_the_switch_and_no_stranger_hears_an_application(self):
        self.start(3, requirepass="p", login=("p",), sentinel_auth="no")
        old, new, asked = self.nodes
        own = self.sentinel_ports[2]
        time.sleep(LOOK_SECONDS)
        apart = [self.lettuce(asked.port), self.go_redis(asked.port, [old.port, new.port]),
                 self.lettuce(own), self.lettuce(own, "p"), self.stack_exchange(own),
                 self.go_redis(own, self.sentinel_ports[:2])]
        admitted, watcher = self.lettuce(asked.port, "p"), self.lettuce(own)
        with asked.connect() as near, new.connect() as far:
            near.call("CONFIG", "SET", "notify-keyspace-events", "E$")
            near.call("SET", "k", "v")
            for channel in ("orders", SWITCH, "+replica-reconf-done", "+sentinel"):
                self.assertEqual([near.call("PUBLISH", channel, "private"),
                                  far.call("PUBLISH", channel, "private")], [1, 1])
        self.assertEqual([admitted.read()[1][-1] for _ in range(9)], [b"k"] + 8 * [b"private"])

        old.kill()
        switch = b"mymaster 127.0.0.1 %d 127.0.0.1 %d" % (old.port, new.port)
        for listener in (admitted, *apart):
            *before, last = hear_until(listener, SWITCH)
            self.assertEqual(last[1], switch)
            self.assertLessEqual({channel for channel, _ in before}, {b"+sdown", b"-sdown"})
        self.assertEqual(master_of(self.connect(own)), new.port)
        about_old = rb"^sentinel \w+ 127.0.0.1 %d @ mymaster 127.0.0.1 " % self.sentinel_ports[0]
        self.assertRegex(hear_until(watcher, b"+sdown")[-1][1], about_old)
        old.start()
        self.assertRegex(hear_until(watcher, b"-sdown")[-1][1], about_old)


class Strangers(WithSentinels):

    def setUp(self):
        self.start(1, requirepass="p", login=("p",), sentinel_auth="no")
        self.port = self.nodes[0].port
        self.admin = self.connect(self.port)
        self.admin.call("AUTH", "p")

    def test_a_later_password_does_not_widen_a_pattern(self):
        self.admin.call("ACL", "SETUSER", "narrow", "on", ">n", "+@all", "&own")
        for user, password, receivers in (("narrow", "n", 0), ("default", "p", 1)):
            client = self.connect(self.port)
            client.call("HELLO", 3)
            client.call("PSUBSCRIBE", "*")
            client.call("AUTH", user, password)
            self.assertEqual(self.admin.call("PUBLISH", "orders", "private"), 0)
            client.ask("PSUBSCRIBE", "*")
            self.assertEqual(self.admin.call("PUBLISH", "orders", "private"), receivers)

    def test_the_data_port_refuses_the_channels_of_applications(self):
        client = self.connect(self.port)
        for command in (("SUBSCRIBE", "orders"), ("PSUBSCRIBE", "orders.*"), ("SSUBSCRIBE", "+s")):
            self.assertIn("NOAUTH", str(client.ask(*command)))
        self.assertEqual(client.call("PSUBSCRIBE", "+*"), [b"psubscribe", b"+*", 1])
        self.assertEqual(client.call("PUNSUBSCRIBE"), [b"punsubscribe", b"+*", 0])

    def test_subscriptions_are_bounded(self):
        client = self.connect(self.sentinel_ports[0])
        replies = [client.ask("SUBSCRIBE", f"{i:01000}") for i in range(70)]
        self.assertEqual(replies[50][2], 51)
        self.assertIn("64 KB", str(replies[-1]))

    def test_the_sentinel_port_obeys_sentinel_auth(self):
        self.admin.call("CONFIG", "SET", "sentinel-auth", "yes")
        client = self.connect(self.sentinel_ports[0])
        for command in ("INFO", "ROLE", "PING", "HELLO 3", "SENTINEL MASTERS", "PSUBSCRIBE *"):
            self.assertIn("NOAUTH", str(client.ask(*command.split())))
        client.call("AUTH", "p")
        self.assertEqual(client.call("ROLE"), [b"sentinel", [b"mymaster"]])

    def test_listeners_outlast_the_timeouts(self):
        listener, subscriber = self.connect(self.port), self.connect(self.port)
        listener.call("SUBSCRIBE", SWITCH)
        subscriber.call("AUTH", "p")
        subscriber.call("SUBSCRIBE", "orders")
        self.admin.call("CONFIG", "SET", "auth-timeout", 1, "timeout", 1)
        self.assertTrue(self.connect(self.port).closed_by_server())
        self.assertTrue(self.admin.closed_by_server())
        for client in (listener, subscriber):
            self.assertEqual(client.call("PING"), [b"pong", b""])


class SentinelPort(WithSentinels):

    def test_other_commands_are_unknown_and_the_connection_stays(self):
        self.start(1)
        client = self.connect(self.sentinel_ports[0])
        for command in ("SET k v", "GET", "MULTI", "EVAL return 0", "SELECT 1", "CONFIG GET port",
                        "CLUSTER NOSUCH", "MONITOR", "SSUBSCRIBE s", "SHUTDOWN", "DYN.LEAVE"):
            words = command.split()
            self.assertRegex(str(client.ask(*words)), f"^ERR unknown command '{words[0]}', with")
        self.assertIn("unknown subcommand 'TRACKING'", str(client.ask("CLIENT", "TRACKING", "ON")))
        self.assertIn("Only HELLO messages", str(client.ask("PUBLISH", SWITCH, "forged")))
        info = fields(client.call("INFO"))
        self.assertEqual(int(info["tcp_port"]), self.sentinel_ports[0])
        self.assertEqual(info["master0"], "name=mymaster,status=ok,"
                         f"address=127.0.0.1:{self.nodes[0].port},slaves=0,sentinels=1")
        data = self.connect(self.nodes[0].port)
        self.assertEqual(data.call("DBSIZE"), 0)
        data.call("CLIENT", "PAUSE", 1000 * 2 * PATIENT_SECONDS)
        self.assertEqual(master_of(client), self.nodes[0].port)
        data.call("CLIENT", "UNPAUSE")

    def test_peers_name_the_announced_port_and_leave_out_a_node_without_one(self):
        own, hidden = free_ports(2)
        with Cluster(2, sentinel_port=[own, 0]) as ring:
            client, listener = self.connect(own), self.connect(own)
            self.assertEqual(others_of(client), set())
            listener.call("SUBSCRIBE", "+sentinel")
            ring.add(sentinel_port=hidden, announce_sentinel_port=26379)
            self.assertIn(b" 127.0.0.1 26379 @ mymaster ", listener.read()[1][2])
            self.assertEqual(others_of(client), {26379})

    def test_it_speaks_tls_if_the_node_has_no_plain_port(self):
        with tempfile.TemporaryDirectory() as directory:
            authority = Authority(directory)
            self.start(1, tls=authority.client(), **authority.options())
            client = self.connect(self.sentinel_ports[0], tls=authority.client())
            self.assertEqual(client.call("ROLE")[0], b"sentinel")
            wait_until(lambda: master_of(client) == self.nodes[0].port, "it names the TLS port")

    def test_a_wrong_option_is_named(self):
        for flags, reason in (("--port 7001 --sentinel-port 7001", "that is port"),
                              ("--port 7001 --sentinel-port 17001", "or bus-port"),
                              ("--port 0 --unixsocket s --sentinel-port 7001", "needs port"),
                              ("--announce-sentinel-port 7001", "there is no sentinel-port")):
            done = subprocess.run([BINARY, "--check-config", *flags.split()], text=True,
                                  capture_output=True, timeout=PATIENT_SECONDS, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(reason, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
