"""Scripts and libraries take only a share of a node's memory, and the oldest of EVAL go."""

import hashlib
import unittest

from cluster import Cluster, ReplyError

CACHE = {"engine": "memory", "maxmemory": "16mb", "maxmemory_policy": "allkeys-lru"}
KEYS = 1000
SCRIPTS = 2500  # more than the whole cache holds


def script(number):
    return "return %d + #'%s'" % (number, "x" * 8000)


def sha(number):
    return hashlib.sha1(script(number).encode()).hexdigest()


class WithKeys(unittest.TestCase):

    def fill(self, client):
        replies = client.pipeline([("SET", key, "v" * 1000) for key in range(KEYS)])
        self.assertEqual(replies, ["OK"] * KEYS)

    def flood(self, client):
        for first in range(0, SCRIPTS, 100):
            numbers = range(first, first + 100)
            replies = client.pipeline([("EVAL", script(n), 1, n) for n in numbers])
            self.assertEqual(replies, [n + 8000 for n in numbers])

    def check_keys(self, client):
        self.assertEqual(client.pipeline([("EXISTS", key) for key in range(KEYS)]), [1] * KEYS)
        self.fill(client)


class InARing(WithKeys):

    def test_the_oldest_scripts_of_eval_go_and_loaded_ones_stay(self):
        ring = self.enterContext(Cluster(3, **CACHE))
        first, second, third = (self.enterContext(node.connect()) for node in ring.nodes)
        self.fill(first)
        first.call("SCRIPT", "LOAD", script(-1))
        first.call("EVAL", script(-2), 0)
        first.call("SCRIPT", "LOAD", script(-2))
        first.pipeline([("MULTI",), ("SCRIPT", "LOAD", script(-3)), ("EXEC",)])
        self.flood(first)
        self.check_keys(second)
        last = SCRIPTS - 1
        for client in (first, second):
            self.assertEqual(client.call("SCRIPT", "EXISTS", *map(sha, (-1, -2, -3, 0, last))),
                             [1, 1, 1, 0, 1])
            self.assertRegex(str(client.ask("EVALSHA", sha(0), 0)), "^NOSCRIPT")
            for number in (-1, -2, -3, last):
                self.assertEqual(client.call("EVALSHA", sha(number), 0), number + 8000)
        self.assertEqual(third.call("SCRIPT", "SHOW", sha(last - 1)), script(last - 1).encode())
        replies = third.pipeline([("MULTI",), ("EVALSHA", sha(last), 1, "k"), ("EXEC",)])
        self.assertEqual(replies[-1], [last + 8000])
        first.call("EVAL", script(0), 0)
        self.assertEqual(third.call("EVALSHA", sha(0), 0), 8000)
        second.call("SCRIPT", "FLUSH")
        self.assertEqual(second.call("SCRIPT", "EXISTS", sha(-1), sha(0)), [0, 0])


class OneNode(WithKeys):

    def connect(self, **options):
        self.ring = self.enterContext(Cluster(1, **options))
        return self.enterContext(self.ring.nodes[0].connect())

    def load_until_refused(self, client, command_of):
        for number in range(SCRIPTS):
            if isinstance(reply := client.ask(*command_of(number)), ReplyError):
                return str(reply)
        return "none is refused"

    def test_a_restart_keeps_the_scripts_and_their_order(self):
        client = self.connect(object_max_bytes="1mb")
        for number in range(50):
            client.call("EVAL", script(number), 0)
        self.ring.nodes[0].stop()
        client = self.enterContext(self.ring.start().nodes[0].connect())
        self.assertEqual(client.call("SCRIPT", "EXISTS", sha(0), sha(49)), [1, 1])
        for number in range(50, 70):
            client.call("EVAL", script(number), 0)
        self.assertEqual(client.call("SCRIPT", "EXISTS", sha(0), sha(49)), [0, 1])

    def test_a_cache_refuses_to_load_more_scripts_than_a_share_of_it(self):
        client = self.connect(**CACHE)
        self.fill(client)
        self.assertRegex(self.load_until_refused(client, lambda n: ("SCRIPT", "LOAD", script(n))),
                         "^OOM loaded scripts take a quarter of 'maxmemory'")
        self.assertEqual(client.call("SCRIPT", "LOAD", script(0)).decode(), sha(0))
        self.check_keys(client)

    def test_so_it_does_with_libraries(self):
        def load(number):
            return "FUNCTION", "LOAD", ("#!lua name=l%d\nredis.register_function('f%d', "
                                        "function() %s end)" % (number, number, script(number)))
        client = self.connect(**CACHE)
        self.fill(client)
        self.assertRegex(self.load_until_refused(client, load), "1 MB together in this node's")
        self.check_keys(client)

    def test_lua_takes_only_a_share(self):
        client = self.connect(**CACHE)
        self.fill(client)
        takes = "local s, t = ('x'):rep(1e6), {} for i = 1, ARGV[1] do t[i] = i .. s end return #t"
        self.assertEqual(client.call("EVAL", takes, 0, 10), 10)
        self.assertRegex(str(client.ask("EVAL", takes, 0, 100)),
                         "^ERR not enough memory: 'maxmemory'")
        self.check_keys(client)


if __name__ == "__main__":
    unittest.main()
