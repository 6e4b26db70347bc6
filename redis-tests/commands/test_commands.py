"""Every command's replies, good and bad, in RESP2 and RESP3.

If redis-server is installed, one list of commands runs against it and against Cartwheel. The
replies must be the same bytes. Our own commands and differing replies have separate tests."""

import os
import re
import shutil
import signal
import socket
import threading
import time
import unittest

from cluster import (REPLICA_TIMEOUT, Cluster, Node, RedisServer, ReplyError, free_ports, pairs,
                     wait_until)
from one_node import OneNode
from same_bytes import commands_of, differences, pipelined_differences
from tables.commands import FAR, TABLE

# The first six fields of COMMAND INFO must be Redis's for these: clients route by them.
ROUTED = """append decr decrby del exists expire expireat get getdel getex getset incr incrby mget
mset persist pexpire pexpireat psetex pttl set setex setnx strlen ttl type unlink""".split()


@unittest.skipUnless(shutil.which("redis-server"), "redis-server is not installed")
class SameBytesAsRedis(OneNode):

    @classmethod
    def setUpClass(cls):
        cls.redis = RedisServer()  # first, because it may skip the class
        super().setUpClass()

    @classmethod
    def tearDownClass(cls):
        cls.redis.stop()
        super().tearDownClass()

    def compare(self, hello):
        with self.redis.connect() as theirs, self.node.connect() as ours:
            if hello:
                theirs.call("HELLO", hello)
                ours.call("HELLO", hello)
            found = differences(theirs, ours, commands_of(TABLE))
            self.assertEqual(found, [], "\n" + "\n".join(found))

    def test_resp2(self):
        self.compare(None)

    def test_resp3(self):
        self.compare("3")

    def test_pipelined(self):
        """All at once: replies must come in the order of the commands."""
        with self.redis.connect() as theirs, self.node.connect() as ours:
            self.assertEqual(pipelined_differences(theirs, ours, commands_of(TABLE)), [])

    def test_command_info_of_what_clients_route_by(self):
        with self.redis.connect() as theirs:
            for name in ROUTED:
                expected = theirs.call("COMMAND", "INFO", name)[0]
                got = self.c.call("COMMAND", "INFO", name)[0]
                self.assertEqual(sorted(got[2]), sorted(expected[2]), name)
                self.assertEqual(got[:2] + got[3:6], expected[:2] + expected[3:6], name)
                self.assertEqual(len(got), len(expected))

    def test_info_has_the_fields_tools_read(self):
        with self.redis.connect() as theirs:
            ours = dict(line.split(":", 1) for line in
                        self.c.call("INFO").decode().splitlines() if ":" in line)
            redis = dict(line.split(":", 1) for line in
                         theirs.call("INFO").decode().splitlines() if ":" in line)
        for field in """redis_version redis_mode os arch_bits process_id run_id tcp_port
                uptime_in_seconds uptime_in_days hz connected_clients maxclients blocked_clients
                used_memory used_memory_human used_memory_rss used_memory_peak maxmemory
                maxmemory_policy mem_fragmentation_ratio mem_allocator loading
                rdb_changes_since_last_save rdb_bgsave_in_progress rdb_last_save_time
                rdb_last_bgsave_status aof_enabled total_connections_received
                total_commands_processed total_net_input_bytes total_net_output_bytes
                rejected_connections evicted_keys keyspace_hits keyspace_misses role
                connected_slaves master_replid used_cpu_sys used_cpu_user
                cluster_enabled""".split():
            self.assertIn(field, ours)
            self.assertIn(field, redis)
        self.assertEqual(ours["redis_version"], "7.4.7")
        self.assertEqual(ours["cluster_enabled"], "1")


class Connections(OneNode):

    def test_hello(self):
        two = pairs(self.c.call("HELLO"))
        self.assertEqual(two["proto"], 2)
        three = pairs(self.c.call("HELLO", "3", "SETNAME", "me"))
        self.assertEqual(three["proto"], 3)
        self.assertEqual(three["server"], b"redis")
        self.assertEqual(three["version"], b"7.4.7")
        self.assertEqual(three["mode"], b"cluster")
        self.assertEqual(three["role"], b"master")
        self.assertEqual(three["modules"], [])
        self.assertIn("cartwheel_version", three)
        self.assertEqual(self.c.call("CLIENT", "GETNAME"), b"me")
        self.assertEqual(self.c.raw("GET", "hello:nosuch"), b"_\r\n")
        self.assertEqual(pairs(self.c.call("HELLO", "2"))["proto"], 2)
        self.assertEqual(self.c.raw("GET", "hello:nosuch"), b"$-1\r\n")

    def test_reset(self):
        self.c.call("HELLO", "3")
        self.c.call("SELECT", "3")
        self.c.call("CLIENT", "SETNAME", "me")
        self.c.call("DYN.QUORUM", "R", "1")
        self.assertEqual(self.c.raw("RESET"), b"+RESET\r\n")
        self.assertEqual(self.c.raw("CLIENT", "GETNAME"), b"$-1\r\n")
        info = self.c.call("CLIENT", "INFO").decode()
        self.assertIn(" db=0 ", info)
        self.assertIn(" resp=2 ", info)

    def test_quit(self):
        self.assertEqual(self.c.call("QUIT"), "OK")
        self.assertTrue(self.c.closed_by_server())

    def test_client_list_and_info(self):
        identity = self.c.call("CLIENT", "ID")
        self.c.call("CLIENT", "SETNAME", "lister")
        self.assertEqual(self.c.call("CLIENT", "SETINFO", "LIB-NAME", "lib"), "OK")
        self.assertEqual(self.c.call("CLIENT", "SETINFO", "lib-ver", "1.2"), "OK")
        self.assert_error("ERR Unrecognized option 'foo'", "CLIENT", "SETINFO", "foo", "bar")
        self.assert_error("ERR lib-name cannot contain spaces, newlines or special characters.",
                          "CLIENT", "SETINFO", "lib-name", "a b")
        self.assertEqual(self.c.call("CLIENT", "NO-TOUCH", "ON"), "OK")
        info = self.c.call("CLIENT", "INFO").decode()
        fields = dict(field.split("=", 1) for field in info.strip().split(" "))
        self.assertEqual(fields["id"], str(identity))
        self.assertEqual(fields["name"], "lister")
        self.assertEqual(fields["lib-name"], "lib")
        self.assertEqual(fields["lib-ver"], "1.2")
        self.assertEqual(fields["resp"], "2")
        self.assertTrue(fields["addr"].startswith("127.0.0.1:"))
        self.assertTrue(fields["laddr"].endswith(":%d" % self.node.port))
        with self.node.connect() as other:
            lines = other.call("CLIENT", "LIST").decode().splitlines()
            self.assertEqual(len([line for line in lines if " name=lister " in line]), 1)
            only = other.call("CLIENT", "LIST", "ID", identity).decode().splitlines()
            self.assertEqual(len(only), 1)
            self.assertEqual(len(other.call("CLIENT", "LIST", "TYPE", "normal").decode()
                                 .splitlines()), len(lines))
        self.c.call("HELLO", "3")
        self.assertTrue(self.c.raw("CLIENT", "INFO").startswith(b"="))

    def test_time(self):
        before = time.time()
        seconds, micros = self.c.call("TIME")
        self.assertTrue(before - 2 < int(seconds) < time.time() + 1)
        self.assertLess(int(micros), 1000000)

    def test_help_of_containers(self):
        for container in ("CLIENT", "CONFIG", "COMMAND", "CLUSTER"):
            lines = self.c.call(container, "HELP")
            self.assertTrue(lines[0].startswith(container + " <subcommand>"))
            self.assertEqual(lines[-2:], ["HELP", "    Print this help."])
            self.assert_error("ERR unknown subcommand 'nosuch'. Try %s HELP." % container,
                              container, "nosuch")
            self.assert_error("ERR wrong number of arguments for '%s|help' command"
                              % container.lower(), container, "HELP", "x")

    def test_long_names_are_cut(self):
        reply = self.c.ask("x" * 1000, "y" * 1000)
        self.assertLess(len(str(reply)), 400)
        self.assertEqual(self.c.call("PING"), "PONG")

    def test_a_key_is_bounded(self):
        key = "k" * 65536
        self.assertEqual(self.c.call("SET", key, "v"), "OK")
        self.assertEqual(self.c.call("GET", key), b"v")
        for command in (("SET", key + "k", "v"), ("GET", key + "k"), ("MGET", "a", key + "k"),
                        ("MSET", "a", "b", key + "k", "v"), ("DYN.GET", key + "k")):
            self.assert_error_starts("ERR a key may have", *command)
        self.assertEqual(self.c.call("SET", "value:long", "v" * 100000), "OK")

    def test_command_describes_itself(self):
        rows = self.c.call("COMMAND")
        self.assertEqual(len(rows), self.c.call("COMMAND", "COUNT"))
        names = self.c.call("COMMAND", "LIST")
        all_rows = rows + [subcommand for row in rows for subcommand in row[9]]
        self.assertEqual(sorted(row[0] for row in all_rows), sorted(names))
        docs = pairs(self.c.call("COMMAND", "DOCS"))
        self.assertEqual(len(docs), len(rows))
        get = pairs(docs["get"])
        self.assertEqual(set(get), {"summary", "since", "group", "cartwheel_difference",
                                    "arguments"})
        self.assertIn(b"dyn.get", names)
        self.c.call("HELLO", "3")
        row = self.c.call("COMMAND", "INFO", "get")[0]
        spec = row[8][0]
        self.assertEqual(pairs(spec)["find_keys"][b"type"], b"range")

    def test_config(self):
        every = pairs(self.c.call("CONFIG", "GET", "*"))
        self.assertEqual(every["port"], str(self.node.port).encode())
        self.assertEqual(every["n"], b"3")
        some = pairs(self.c.call("CONFIG", "GET", "hedge-*", "replica-timeout"))
        self.assertEqual(sorted(some), ["hedge-delay", "replica-timeout"])
        self.assertEqual(self.c.call("CONFIG", "SET", "replica-timeout", "700", "hedge-delay", "30"),
                         "OK")
        some = pairs(self.c.call("CONFIG", "GET", "hedge-*", "replica-timeout"))
        self.assertEqual(some, {"hedge-delay": b"30", "replica-timeout": b"700"})
        self.assert_error("ERR CONFIG SET failed (possibly related to argument 'port') - can't set "
                          "immutable config", "CONFIG", "SET", "port", "1")
        # All or nothing.
        self.assert_error_starts("ERR CONFIG SET failed (possibly related to argument 'hedge-delay'",
                                 "CONFIG", "SET", "replica-timeout", "800", "hedge-delay", "x")
        self.assertEqual(pairs(self.c.call("CONFIG", "GET", "replica-timeout")),
                         {"replica-timeout": b"700"})
        self.c.call("CONFIG", "SET", "replica-timeout", REPLICA_TIMEOUT, "hedge-delay", "20")

    def test_info_sections(self):
        text = self.c.call("INFO", "server", "Cluster").decode()
        self.assertEqual(re.findall("^# (.*)\r$", text, re.M), ["Server", "Cluster"])
        self.assertIn("cartwheel_version:", text)
        self.c.call("SET", "info:key", "v")
        self.assertRegex(self.c.call("INFO", "keyspace").decode(), r"db0:keys=\d+,")
        self.assertEqual(self.c.call("INFO", "nosuch"), b"")
        self.assertGreater(len(self.c.call("INFO", "everything")), 1000)


class Keys(OneNode):

    def test_ttl_counts_down(self):
        began = time.monotonic()
        self.c.call("SET", "ttl:a", "v", "PX", "100000")
        ttl, pttl = self.c.call("TTL", "ttl:a"), self.c.call("PTTL", "ttl:a")
        least = 100 - (time.monotonic() - began) - 0.002
        self.assertTrue(round(least) <= ttl <= 100 and least <= pttl / 1000 <= 100, (ttl, pttl))
        self.c.call("PEXPIREAT", "ttl:a", FAR * 1000)
        self.assertGreater(self.c.call("TTL", "ttl:a"), 10 ** 9)

    def test_a_key_expires(self):
        began = time.monotonic()
        self.c.call("SET", "exp:a", "v", "PX", "500")
        self.c.call("SET", "exp:b", "v")
        self.c.call("PEXPIRE", "exp:b", "500")
        exist = self.c.call("EXISTS", "exp:a", "exp:b")
        self.assertTrue(exist == 2 or time.monotonic() - began > 0.49, "expired early")
        time.sleep(0.56)
        self.assertEqual(self.c.call("EXISTS", "exp:a", "exp:b"), 0)
        self.assertEqual(self.c.call("TTL", "exp:a"), -2)
        self.assertEqual(self.c.call("SET", "exp:a", "w", "NX"), "OK")
        self.assertNotIn(b"exp:b", self.c.call("KEYS", "exp:*"))

    def test_scan_sees_every_key(self):
        with self.node.connect() as loader:
            for i in range(3000):
                loader.send("SET", "scan:%d" % i, "v")
            for i in range(3000):
                loader.read()
        for extra in ([], ["COUNT", "7"], ["COUNT", "100000"], ["MATCH", "scan:*"],
                      ["TYPE", "string"]):
            found = []
            cursor = b"0"
            while True:
                cursor, keys = self.c.call("SCAN", cursor, *extra)
                self.assertLess(int(cursor), 2 ** 53)
                found += keys
                if cursor == b"0":
                    break
            mine = {key for key in found if key.startswith(b"scan:")}
            self.assertEqual(len(mine), 3000, extra)
        matched = {key for key in found if key.startswith(b"scan:29")}
        self.assertEqual(set(self.c.call("KEYS", "scan:29*")), matched)
        self.assertGreaterEqual(self.c.call("DBSIZE"), 3000)

    def test_binary_keys_and_values(self):
        every_byte = bytes(range(256))
        self.assertEqual(self.c.call("SET", b"bin:" + every_byte, every_byte), "OK")
        self.assertEqual(self.c.call("GET", b"bin:" + every_byte), every_byte)
        self.assertIn(b"bin:" + every_byte, self.c.call("KEYS", "bin:*"))

    def test_a_megabyte(self):
        value = b"x" * (1 << 20)
        self.c.call("SET", "big", value)
        self.assertEqual(self.c.call("GET", "big"), value)
        self.assertEqual(self.c.call("STRLEN", "big"), 1 << 20)

    def test_one_connection_orders_its_commands(self):
        for i in range(500):
            self.c.send("SET", "order", i)
            self.c.send("GET", "order")
            self.c.send("INCR", "order")
        for i in range(500):
            self.assertEqual(self.c.read()[1], "OK")
            self.assertEqual(self.c.read()[1], b"%d" % i)
            self.assertEqual(self.c.read()[1], i + 1)

    def test_increments_of_many_clients_all_count(self):
        def add():
            with self.node.connect() as connection:
                for _ in range(200):
                    connection.call("INCR", "shared")
        threads = [threading.Thread(target=add) for _ in range(8)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(self.c.call("GET", "shared"), b"1600")

    def test_databases_are_apart(self):
        with self.node.connect() as other:
            other.call("SELECT", "5")
            other.call("SET", "dbkey", "five")
            self.assertIsNone(self.c.call("GET", "dbkey"))
            self.c.call("SET", "dbkey", "zero")
            self.assertEqual(other.call("GET", "dbkey"), b"five")
            self.assertEqual(other.call("DBSIZE"), 1)
            other.call("FLUSHDB")
            self.assertEqual(other.call("DBSIZE"), 0)
            self.assertEqual(self.c.call("GET", "dbkey"), b"zero")
            other.call("SET", "dbkey", "again")
            self.assertEqual(other.call("GET", "dbkey"), b"again")

    def test_flushall_in_one_connection_holds_the_order(self):
        self.c.send("SET", "flush:a", "1")
        self.c.send("FLUSHALL")
        self.c.send("GET", "flush:a")
        self.c.send("SET", "flush:a", "2")
        self.c.send("GET", "flush:a")
        replies = [self.c.read()[1] for _ in range(5)]
        self.assertEqual(replies, ["OK", "OK", None, "OK", b"2"])


class Expiry(OneNode):

    def test_expired_keys_are_not_counted_for_long(self):
        self.c.call("SET", "stays", "1")
        for i in range(50):
            self.c.call("SET", "goes:%d" % i, "1", "PX", "50")
        wait_until(lambda: self.c.call("DBSIZE") == 1, "the sweep")


class ValueLimits(OneNode):

    options = {"proto-max-bulk-len": str(1 << 20)}

    def test_append_is_bounded(self):
        self.c.call("SET", "limit", b"x" * (1 << 20))
        self.assert_error("ERR string exceeds maximum allowed size (proto-max-bulk-len)",
                          "APPEND", "limit", "y")
        self.assertEqual(self.c.call("STRLEN", "limit"), 1 << 20)
        self.c.call("CONFIG", "SET", "proto-max-bulk-len", str(2 << 20))
        self.assertEqual(self.c.call("APPEND", "limit", "y"), (1 << 20) + 1)


class Passwords(OneNode):

    options = {"requirepass": "secret"}

    @classmethod
    def setUpClass(cls):
        # Without the password the node refuses wait_ready's commands, so wait here instead.
        cls.cluster = Cluster(1, **cls.options)
        cls.node = cls.cluster.nodes[0]
        cls.node.start()
        deadline = time.monotonic() + 30
        while True:
            try:
                with cls.node.connect() as connection:
                    connection.call("AUTH", "secret")
                    connection.call("GET", "x")
                return
            except (OSError, ReplyError):
                if time.monotonic() > deadline:
                    cls.cluster.stop()
                    raise
                time.sleep(0.05)

    def test_nothing_but_auth_before_auth(self):
        for command in (("GET", "x"), ("PING",), ("INFO",), ("CLUSTER", "SLOTS"),
                        ("DYN.GET", "x"), ("SHUTDOWN",), ("CLIENT", "ID")):
            self.assert_error("NOAUTH Authentication required.", *command)
        self.assert_error_starts("NOAUTH HELLO must be called with the client already "
                                 "authenticated, otherwise the HELLO <proto> AUTH <user> <pass>",
                                 "HELLO", "3")
        self.assertEqual(self.c.raw("RESET"), b"+RESET\r\n")
        self.assertEqual(self.c.call("QUIT"), "OK")

    def test_auth(self):
        wrong = "WRONGPASS invalid username-password pair or user is disabled."
        self.assert_error(wrong, "AUTH", "guess")
        self.assert_error(wrong, "AUTH", "default", "guess")
        self.assert_error(wrong, "AUTH", "root", "secret")
        self.assert_error(wrong, "HELLO", "3", "AUTH", "default", "guess")
        self.assert_error("NOAUTH Authentication required.", "PING")
        self.assertEqual(self.c.call("AUTH", "default", "secret"), "OK")
        self.assertEqual(self.c.call("PING"), "PONG")
        self.c.call("RESET")
        self.assert_error("NOAUTH Authentication required.", "PING")
        self.assertEqual(pairs(self.c.call("HELLO", "3", "AUTH", "default", "secret", "SETNAME",
                                           "n"))["proto"], 3)
        self.assertEqual(self.c.call("CLIENT", "GETNAME"), b"n")


    def test_a_password_that_is_taken_away_lets_everybody_in(self):
        self.assert_error("NOAUTH Authentication required.", "PING")
        with self.node.connect() as other:
            other.call("AUTH", "secret")
            other.call("CONFIG", "SET", "requirepass", "")
            try:
                self.assertEqual(self.c.call("PING"), "PONG")
                self.assertEqual(pairs(self.c.call("HELLO", "3"))["proto"], 3)
            finally:
                other.call("CONFIG", "SET", "requirepass", "secret")
            self.assertEqual(other.call("PING"), "PONG")
        self.assert_error("NOAUTH Authentication required.", "PING")


class UnixSocket(unittest.TestCase):

    def test_a_running_node_keeps_its_unix_socket(self):
        with Cluster(1, unixsocket="/tmp/cartwheel-%d.sock" % os.getpid()) as cluster:
            node = cluster.nodes[0]
            path = node.options["unixsocket"]

            def ping():
                with socket.socket(socket.AF_UNIX) as client:
                    client.settimeout(10)
                    client.connect(path)
                    client.sendall(b"PING\r\n")
                    return client.recv(100)
            self.assertEqual(ping(), b"+PONG\r\n")
            second = Node(*free_ports(2), node.directory + ".second", "", node.options)
            second.start()
            self.assertEqual(second.process.wait(20), 1)
            self.assertIn("unixsocket", second.log())
            self.assertEqual(ping(), b"+PONG\r\n")
            node.kill()
            node.start()  # with the killed process's data
            cluster.wait_ready()
            self.assertEqual(ping(), b"+PONG\r\n")


class Shutdown(unittest.TestCase):

    def test_shutdown_ends_cleanly_and_keeps_the_data(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            with node.connect() as connection:
                connection.call("SET", "kept", "v")
                connection.send("SHUTDOWN")
                self.assertTrue(connection.closed_by_server())
            self.assertEqual(node.process.wait(15), 0)
            node.start()
            cluster.wait_ready()
            with node.connect() as connection:
                self.assertEqual(connection.call("GET", "kept"), b"v")

    def test_signals_without_end_end_it_cleanly(self):
        for number in signal.SIGTERM, signal.SIGINT:
            with Cluster(1) as cluster:
                process = cluster.nodes[0].process
                while process.poll() is None:
                    process.send_signal(number)
                    time.sleep(0.0002)
                self.assertEqual(process.returncode, 0)


if __name__ == "__main__":
    unittest.main()
