"""The only member of a ring writes no tombstones. No client and no later member may notice that."""

import shutil
import unittest

from cluster import Cluster, wait_until

# Each kind of key, and a way for it to end.
LIVES = [[("SET", "string", 1), ("DEL", "string")],
         [("INCR", "number"), ("GETDEL", "number")],
         [("RPUSH", "list", 1), ("LPOP", "list")],
         [("RPUSH", "long", *range(3000)), ("UNLINK", "long")],
         [("HSET", "hash", "f", 1), ("HDEL", "hash", "f")],
         [("XADD", "stream", "*", "f", 1), ("DEL", "stream")],
         [("SET", "lock", 1), ("EVAL", "return redis.call('DEL', KEYS[1])", 1, "lock")],
         [("SET", "session", 1), ("PEXPIRE", "session", 1)],
         [("SADD", "set", 1), ("PEXPIRE", "set", 1)]]
KEYS = [first[1] for first, _ in LIVES]


def play(node, step):
    with node.connect() as client:
        for commands in LIVES:
            client.call(*commands[step])


def existing(node):
    with node.connect() as client:
        return [key for key in KEYS if client.call("EXISTS", key)]


def records_of(node):
    with node.connect() as client:
        stats = client.call("MEMORY", "STATS")
    return stats[stats.index(b"keys.count") + 1]


class LoneDeletions(unittest.TestCase):

    def lone(self, engine="lmdb", **options):
        self.ring = self.enterContext(Cluster(1, engine=engine, **options))
        return self.ring.nodes[0]

    def test_ended_keys_leave_no_record(self):
        for engine in "lmdb", "memory":
            node = self.lone(engine)
            play(node, 0)
            self.assertEqual(records_of(node), len(KEYS))
            play(node, 1)
            wait_until(lambda node=node: records_of(node) == 1, "only the script stays", 20)
            self.assertEqual(node.status("tombstones-dropped"), 0)

    def test_they_stay_gone_after_a_kill_and_in_a_larger_ring(self):
        node = self.lone()
        play(node, 0)
        node.stop()
        self.ring.start()
        play(node, 1)
        node.kill()
        self.ring.start()
        self.assertEqual(existing(node), [])
        for _ in range(2):
            self.ring.add()
            self.ring.wait_ready()
        self.assertEqual([existing(member) for member in self.ring.nodes], [[]] * 3)
        play(node, 0)
        self.assertEqual(existing(self.ring.nodes[2]), KEYS)

    def test_a_copy_from_before_is_too_old_for_a_larger_ring(self):
        node = self.lone()
        play(node, 0)
        node.stop()
        old = shutil.copytree(node.directory, node.directory + ".old")
        self.ring.start()
        play(node, 1)
        peer = self.ring.add()
        self.ring.wait_ready()
        node.stop()
        node.directory = old
        node.start()
        self.assertEqual(node.wait_end(), 1)
        self.assertIn("this directory is an old copy", node.log())
        self.assertIsNone(peer.process.poll())

    def test_keys_that_expire_do_not_stop_a_long_script(self):
        client = self.enterContext(self.lone().connect())
        client.pipeline([("SET", f"{{a}}{key}", 1, "PX", 20 + 20 * key) for key in range(1000)])
        wait_until(lambda: not client.call("EXISTS", "{a}65"))
        script = ("for i = 0, 999 do redis.call('EXISTS', '{a}' .. i) end "
                  "for i = 1, 15e6 do end return redis.call('SET', KEYS[1], 1)")
        self.assertEqual(client.ask("EVAL", script, 1, "{a}done"), "OK")

    def test_a_watched_key_may_not_come_and_go(self):
        node = self.lone()
        watcher, other = (self.enterContext(node.connect()) for _ in range(2))
        for commands in LIVES:
            watcher.call("WATCH", commands[0][1])
            other.pipeline(commands)
            wait_until(lambda key=commands[0][1]: not other.call("EXISTS", key))
            watcher.call("MULTI")
            self.assertEqual(watcher.raw("EXEC"), b"*-1\r\n", commands[1])


if __name__ == "__main__":
    unittest.main()
