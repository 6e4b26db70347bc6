"""DYN.LAYOUT and `cartwheelctl layout`. The simulator's mode --layouts plays their faults."""

import concurrent.futures
import itertools
import threading
import time
import unittest

from cluster import Cluster, ReplyError, pairs, wait_until
from ctl import ctl_json, run_ctl

MOVE = ("LMOVE", "a", "b", "LEFT", "LEFT")


class Layouts(unittest.TestCase):

    def client(self, node=0, db=0):
        client = self.enterContext(self.ring.nodes[node].connect())
        client.call("SELECT", db)
        return client

    def refuses(self, client, why, *words):
        reply = client.ask("DYN.LAYOUT", *words)
        self.assertIsInstance(reply, ReplyError)
        self.assertRegex(str(reply), why)


class RingOfFour(Layouts):
    """Each test has its own database."""

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(4, together="1-15", strict="9"))
        cls.at = ("-p", cls.ring.nodes[0].port)

    def test_a_crossslot_shows_its_way_out(self):
        client, advice = self.client(2), "`cartwheelctl layout 0 together`"
        for _ in range(2):
            self.assertRegex(str(client.ask(*MOVE)), "^CROSSSLOT")
        wait_until(lambda: advice in run_ctl(*self.at, "status").stdout)
        self.assertEqual(self.ring.nodes[2].await_log(advice).count(advice), 1)
        run_ctl(*self.at, "layout", 0, "together")
        self.assertIsNone(client.call(*MOVE))
        self.assertNotIn(advice, run_ctl(*self.at, "status").stdout)
        self.assertEqual(ctl_json(*self.at, "layout")["databases"][0],
                         {"db": 0, "layout": "together"})

    def test_bad_input_changes_nothing(self):
        client = self.client(db=1)
        client.call("HSET", "key", "field", "kept")
        for why, *words in (("syntax", 1), ("syntax", 1, "apart"), ("syntax", 1, "SPREAD", "NOW"),
                            ("integer", "x", "SPREAD"), ("range", -1, "SPREAD"),
                            ("range", 16, "SPREAD"), ("DYN.STRICT 9 OFF", 9, "SPREAD", "FLUSH"),
                            ("has keys.*backup", 1, "SPREAD")):
            self.refuses(client, why, *words)
        self.assertEqual(client.call("DYN.LAYOUT", 1, "TOGETHER"), "OK")
        run_ctl(*self.at, "layout", 1, status=1)
        run_ctl(*self.at, "layout", 1, "spread", "--flush", status=1)  # nobody says yes
        client.call("ACL", "SETUSER", "careful", "on", ">secret", "~*", "+@all", "-flushdb")
        client.call("AUTH", "careful", "secret")
        self.refuses(client, "NOPERM.*flushdb", 1, "SPREAD", "FLUSH")
        self.assertEqual(client.call("HGET", "key", "field"), b"kept")

    def test_blocked_clients_go_on_and_watches_end(self):
        admin, blocked, watcher = (self.client(node, 2) for node in (0, 1, 1))
        for layout in ("SPREAD", "TOGETHER"):
            blocked.send("BLPOP", "a", "b", 0)
            wait_until(lambda: b"blocked_clients:1" in watcher.call("INFO", "clients"))
            watcher.call("WATCH", "missing")
            admin.call("DYN.LAYOUT", 2, layout, "FLUSH")
            admin.call("RPUSH", "b", layout)
            self.assertEqual(blocked.read()[1], [b"b", layout.encode()])
            self.assertIsNone(watcher.pipeline([("MULTI",), ("PING",), ("EXEC",)])[-1])
            self.assertEqual(watcher.call("INFO", "clients").count(b"blocked_clients:0"), 1)

    def test_a_blocked_reader_finds_an_entry_that_comes_during_the_change(self):
        admin, writer, reader, looker = (self.client(node, 11) for node in (0, 0, 1, 1))
        for pause in (0, 0.01, 0.02, 0.04):
            admin.call("DYN.LAYOUT", 11, "SPREAD", "FLUSH")
            reader.send("XREAD", "BLOCK", 0, "STREAMS", "s", "t", "$", "$")
            wait_until(lambda: b"blocked_clients:1" in looker.call("INFO", "clients"))
            looker.call("XLEN", "t")  # the reader has resolved `$` by then
            admin.send("DYN.LAYOUT", 11, "TOGETHER")
            time.sleep(pause)
            writer.call("XADD", "t", "1-1", "a", 1)
            admin.read()  # the change fails if the entry comes first
            admin.call("XLEN", "t")  # waits until the database is open again
            self.assertEqual(reader.read()[1], [[b"t", [[b"1-1", [b"a", b"1"]]]]])

    def test_a_blocked_reader_of_two_streams_outlasts_their_sharding(self):
        admin, reader, looker = (self.client(node, 12) for node in (0, 1, 1))
        reader.send("XREAD", "BLOCK", 0, "STREAMS", "s", "t", "$", "$")
        wait_until(lambda: b"blocked_clients:1" in looker.call("INFO", "clients"))
        admin.pipeline([("DYN.LAYOUT", 12, "SPREAD"), ("XADD", "t", "1-1", "a", 1)])
        self.assertEqual(reader.read()[1], [[b"t", [[b"1-1", [b"a", b"1"]]]]])

    def test_commands_with_several_keys_run_in_their_order_while_the_keys_are_parted(self):
        admin, ends = self.client(db=13), threading.Event()

        def write(node, depth):
            client, (a, b, c) = self.client(node, 13), (f"{key}{node}{depth}" for key in "abc")
            for turn in itertools.count(0, 10):
                if ends.is_set():
                    return
                commands = [("GET", a), ("MSET", a, turn, b, turn), ("INCR", a), ("MGET", a, b),
                            ("EXISTS", a, b), ("SET", c, turn), ("DEL", b, c), ("INCR", c),
                            ("SUNION", b, b + "x"), ("MGET", b, c), ("UNLINK", a, c)]
                replies = [reply for at in range(0, len(commands), depth)
                           for reply in client.pipeline(commands[at:at + depth])]
                self.assertEqual([one for one in replies if isinstance(one, ReplyError)], [])
                # A flush may take any key, but no command may overtake an earlier one.
                self.assertIsNone(replies[0])
                self.assertIn(replies[2], (1, turn + 1))
                self.assertIn(replies[3][0], (None, b"%d" % replies[2]))
                self.assertEqual(replies[7], 1)
                self.assertIn(replies[9], ([None, b"1"], [None, None]))

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            writers = pool.map(write, (1, 1, 2, 2, 3, 3), (1, 11, 3, 11, 4, 11))
            try:
                for layout in ("SPREAD", "TOGETHER") * 8:
                    admin.call("DYN.LAYOUT", 13, layout, "FLUSH")
                    time.sleep(0.05)
            finally:
                ends.set()
            list(writers)

    def test_pipelines_get_no_error_and_leave_each_key_once(self):
        admin, ends = self.client(db=3), threading.Event()

        def write(node):
            client = self.client(node, 3)
            commands = [command for key in (f"{node}:{i}" for i in range(8)) for command in
                        (("GET", key), ("SET", key, 1), ("GET", key), ("INCR", key))]
            while True:
                is_last = ends.is_set()
                replies = client.pipeline(commands)
                self.assertEqual([one for one in replies if isinstance(one, ReplyError)], [])
                if is_last:
                    return replies[3::4]

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = pool.map(write, (1, 2))
            try:
                wait_until(lambda: admin.call("DBSIZE"))
                self.refuses(admin, "stop its writers", 3, "SPREAD")
                for layout in ("SPREAD", "TOGETHER") * 3 + ("SPREAD",):
                    admin.call("DYN.LAYOUT", 3, layout, "FLUSH")
            finally:
                ends.set()
            self.assertEqual(list(writers), [[2] * 8] * 2)
        self.assertEqual(len(admin.call("KEYS", "*")), 16)
        wait_until(lambda: admin.call("DBSIZE") == 16)


class OtherRings(Layouts):

    def test_the_old_option_only_warns_and_a_dead_member_refuses(self):
        self.ring = self.enterContext(Cluster(2, together="1-15"))
        admin, other = self.client(), self.ring.nodes[1]
        admin.call("DYN.LAYOUT", 0, "TOGETHER")
        admin.call("RPUSH", "a", "job")
        warning = "DYN.LAYOUT has made it 0-15"
        other.await_log(warning)
        other.kill()
        self.refuses(admin, "is down: start it", 0, "SPREAD", "FLUSH")
        other.start()
        other.await_log(warning, 2)
        self.ring.add(together="1-15").await_log(warning)
        self.ring.wait_ready()
        self.assertEqual(self.client(2).call(*MOVE), b"job")

    def test_a_lone_standalone_cache(self):
        self.ring = self.enterContext(Cluster(1, redis_mode="standalone", engine="memory",
                                              maxmemory="64mb", maxmemory_policy="allkeys-lru"))
        client = self.client(db=1)
        self.refuses(client, "redis-mode standalone", 0, "SPREAD")
        client.pipeline([("SET", "deleted", 1), ("DEL", "deleted"), ("SET", "brief", 1, "PX", 1)])
        wait_until(lambda: not client.call("EXISTS", "brief"))
        client.call("DYN.LAYOUT", 1, "SPREAD")
        self.assertEqual(pairs(client.call("DYN.LAYOUT")[1]), {"db": 1, "layout": b"spread"})
        client.call("SADD", "large", *range(5000))
        self.refuses(client, "has keys", 1, "TOGETHER")
        client.call("FLUSHDB")
        client.call("DYN.LAYOUT", 1, "TOGETHER")


if __name__ == "__main__":
    unittest.main()
