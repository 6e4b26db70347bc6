"""In `cluster` mode, a node that has left redirects its clients before it closes its port."""

import os
import random
import subprocess
import unittest

import web
from cluster import PATIENT_SECONDS, Connection, ReplyError, wait_until
from ctl import CTL, run_ctl

KEYS = ["key:%d" % number for number in range(100)]


def is_moved(reply):
    return isinstance(reply, ReplyError) and str(reply).startswith("MOVED ")


class GoRedis:
    """Sends what the ClusterClient of go-redis 9.22 sends (osscluster.go, redis.go). It asks any
    node for the map, and again only after a MOVED. Its other connections never ask."""

    def __init__(self, ports):
        self.ports = set(ports)
        self.pool = {}
        self.redirects = 0
        self.reload()

    @staticmethod
    def dial(port):
        connection = Connection(port)
        connection.call("hello", 3)
        connection.ask("client", "maint_notifications", "on", "moving-endpoint-type", "internal-ip")
        connection.pipeline([("client", "setinfo", "LIB-NAME", "go-redis(,go1.24.0)"),
                             ("client", "setinfo", "LIB-VER", "9.22.0")])
        return connection

    def close(self):
        for connection in self.pool.values():
            connection.close()

    def reload(self):
        with self.dial(random.choice(sorted(self.ports))) as connection:
            self.runs = connection.call("cluster", "slots")
        self.ports = {run[2][1] for run in self.runs}

    def at(self, port):
        if port not in self.pool:
            self.pool[port] = self.dial(port)
        return self.pool[port]

    def call(self, slot, *command):
        port = next(run[2][1] for run in self.runs if run[0] <= slot <= run[1])
        reply = self.at(port).ask(*command)
        if not is_moved(reply):
            return reply
        self.redirects += 1
        self.reload()
        return self.at(int(str(reply).rsplit(":", 1)[1])).call(*command)

    def keys_of_each_master(self):
        keys = []
        for port in self.ports:
            cursor = None
            while cursor != b"0":
                cursor, some = self.at(port).call("scan", cursor or 0)
                keys += [key.decode() for key in some]
        return sorted(keys)


class LeavingNode(unittest.TestCase):

    def start(self, mode="cluster"):
        self.ring = self.enterContext(web.ring_with_http(4, redis_mode=mode))
        self.leaver, *self.others = self.ring.nodes
        self.admin = self.connect()

    def connect(self):
        return self.enterContext(self.leaver.connect())

    def wait_for_moved(self):
        wait_until(lambda: is_moved(self.admin.ask("GET", "key")), "MOVED")

    def test_no_request_of_go_redis_fails(self):
        self.start()
        slots = self.admin.pipeline([("CLUSTER", "KEYSLOT", key) for key in KEYS])
        client = GoRedis(node.port for node in self.ring.nodes)
        self.addCleanup(client.close)

        def write_all():
            for key, slot in zip(KEYS, slots):
                self.assertEqual(client.call(slot, "set", key, 1), "OK")
            return self.leaver.process.poll() is not None

        write_all()
        self.assertEqual(client.keys_of_each_master(), sorted(KEYS))
        self.admin.call("DYN.LEAVE")
        wait_until(write_all, "the leaver's end")
        self.assertEqual(self.leaver.wait_end(), 0)
        self.assertGreater(client.redirects, 0)
        for key, slot in zip(KEYS, slots):
            self.assertEqual(client.call(slot, "get", key), b"1")
        self.assertEqual(client.keys_of_each_master(), sorted(KEYS))

    def test_it_redirects_all_that_needs_a_member_and_lets_nobody_wait(self):
        self.start()
        subscriber, tracker, waiter = self.connect(), self.connect(), self.connect()
        subscriber.call("SUBSCRIBE", "news")
        tracker.call("CLIENT", "TRACKING", "ON")
        waiter.send("BLPOP", "jobs", 0)
        master = "%s 127.0.0.1:%%d" % self.admin.call("CLUSTER", "KEYSLOT", "key")
        self.admin.call("DYN.LEAVE")
        self.wait_for_moved()

        named = [("SET", "key", 1), ("XREAD", "STREAMS", "key", 0), ("EVAL", "return 1", 1, "key"),
                 ("PUBLISH", "key", "text"), ("SUBSCRIBE", "key"), ("SSUBSCRIBE", "key")]
        keyless = [("FLUSHALL",), ("EVAL", "return 1", 0), ("DYN.SCOPE", "RING")]
        own = [("PING",), ("DBSIZE",), ("SCAN", 0), ("CLUSTER", "SLOTS"), ("CLUSTER", "NODES")]
        replies = self.connect().pipeline(named + keyless + own)
        *plain, runs, nodes = replies[-len(own):]
        with self.others[0].connect() as member:
            port = member.call("DYN.PREFLIST", "key")[0][2]
        self.assertEqual({str(reply) for reply in replies[:len(named)]}, {"MOVED " + master % port})
        self.assertTrue(all(map(is_moved, replies[:-len(own)])), replies)
        self.assertEqual(plain, ["PONG", 0, [b"0", []]])
        self.assertEqual({run[2][1] for run in runs}, {node.port for node in self.others})
        # Lettuce refuses a list without "myself".
        self.assertRegex(nodes, rb":%d@\d+ myself,master - 0 0 \d+ connected\n" % self.leaver.port)

        self.assertTrue(subscriber.closed_by_server())
        self.assertTrue(tracker.closed_by_server())
        self.assertIn("UNBLOCKED", str(waiter.read()[1]))
        self.assertEqual(self.admin.call("PING"), "PONG")  # the node's end did not cause those
        self.assertEqual(self.leaver.stop(), 0)

    def is_ready_during_a_leave(self):
        wait_until(lambda: web.says_yes(self.leaver, "/ready"))
        self.others[0].kill()  # the leave must wait for it
        self.admin.call("DYN.LEAVE")
        self.assertEqual(self.admin.call("SET", "key", 1), "OK")
        return web.says_yes(self.leaver, "/ready")

    def test_a_load_balancer_drops_it_while_it_still_serves(self):
        self.start()
        self.assertFalse(self.is_ready_during_a_leave())

    def test_the_default_mode_stays_ready_and_does_not_linger(self):
        self.start("both")
        self.assertTrue(self.is_ready_during_a_leave())
        self.others[0].start()
        self.assertEqual(self.leaver.wait_end(), 0)
        self.assertNotIn("MOVED", self.leaver.log())

    def test_cartwheelctl_goes_on_at_another_node_and_waits_for_the_exit(self):
        self.start()
        self.admin.pipeline([("SET", key, 1) for key in KEYS])
        backup = os.path.join(self.ring.directory, "backup.rdb")
        run_ctl("-p", self.leaver.port, "backup", backup)
        self.admin.pipeline([("DEL", key) for key in KEYS])

        def begin(*words):
            process = self.enterContext(subprocess.Popen(
                [CTL, "-p", str(self.leaver.port), *words], stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
            self.addCleanup(process.kill)
            return process

        restore = begin("restore", "-")
        # Its last question to the ring, before it reads its input.
        wait_until(lambda: b"cmd=config|get" in self.admin.call("CLIENT", "LIST"))
        leave = begin("leave", "--yes")
        self.wait_for_moved()
        with open(backup, "rb") as file:
            output = restore.communicate(file.read(), PATIENT_SECONDS)[0]
        self.assertEqual(restore.returncode, 0, output)
        with self.others[0].connect() as member:
            self.assertEqual(member.call("MGET", *KEYS), [b"1"] * len(KEYS))
        output = leave.communicate(timeout=PATIENT_SECONDS)[0]
        self.assertEqual(leave.returncode, 0, output)
        self.assertRaises(ConnectionError, self.leaver.connect)


if __name__ == "__main__":
    unittest.main()
