"""Tests clients that wait for elements (BLPOP and its kin). The replies must match redis-server's
bytes. A ring serves the longest-waiting client first, through any node, whatever happens to the
nodes."""

import select
import time
import unittest

import speed
from blocking import block, blocked_clients
from cluster import Cluster, RedisServer, ReplyError, WithThreeNodes, wait_until

# The commands of one connection. A line with ">" goes over a second one, which may wait. Its reply
# comes at "<". "#" is the second one's id.
CONVERSATIONS = {
    "there is something": ["RPUSH a 1 2 3 4 5 6", "BLPOP b a 0", "BRPOP b a 0", "BLMOVE a b LEFT LEFT 0",
                           "BRPOPLPUSH a b 0", "BLMPOP 0 2 c a LEFT COUNT 9", "LRANGE b 0 -1",
                           "ZADD z 1 x 2 y 3 z", "BZPOPMIN q z 0", "BZPOPMAX q z 0",
                           "BZMPOP 0 2 q z MIN COUNT 3", "EXISTS a z"],
    "there is nothing": ["BLPOP a b 0.01", "BRPOP a 0.01", "BLMOVE a b LEFT LEFT 0.01",
                         "BRPOPLPUSH a b 0.01", "BLMPOP 0.01 1 a LEFT", "BZPOPMIN z 0.01",
                         "BZPOPMAX z 0.01", "BZMPOP 0.01 1 z MIN"],
    "wrong types": ["SET s x", "BLPOP s 0", "BLPOP a s 0", "BZPOPMIN s 0", "BLMOVE s a LEFT LEFT 0",
                    "RPUSH a 1", "BLMOVE a s LEFT LEFT 0", "BRPOPLPUSH a s 0", "LRANGE a 0 -1",
                    "BZPOPMIN a 0", "BZMPOP 0 1 a MIN", "BLMPOP 0 1 s LEFT"],
    "timeouts": ["BLPOP a -1", "BLPOP a x", "BLPOP a ''", "BLPOP a inf", "BLPOP a nan", "BLPOP a 1e400",
                 "BLPOP a 0x7FFFFFFFFFFFFF", "BLPOP a 9223372036854775807", "BLPOP a 0.001",
                 "BLMOVE a b LEFT LEFT -1", "BRPOPLPUSH a b y", "BLMPOP -1 1 a LEFT",
                 "BZPOPMIN a -1", "BZMPOP x 1 a MIN", "BLPOP a 1e-5"],
    "wrong words": ["BLPOP a", "BLMOVE a b UP LEFT 0", "BLMOVE a b LEFT LEFT", "BLMPOP 0 0 a LEFT",
                    "BLMPOP 0 x a LEFT", "BLMPOP 0 2 a LEFT", "BLMPOP 0 1 a UP",
                    "BLMPOP 0 1 a LEFT COUNT 0", "BLMPOP 0 1 a LEFT COUNT", "BLMPOP 0 1 a LEFT CNT 1",
                    "BZMPOP 0 1 a UP", "BZMPOP 0 1 a MIN COUNT -1", "BZMPOP 0 1 a MIN COUNT 1 COUNT 1"],
    "in a transaction": ["MULTI", "BLPOP a 0", "BLMOVE a b LEFT LEFT 0", "BLMPOP 0 1 a LEFT",
                         "BZPOPMIN z 0", "RPUSH a 1", "BLPOP a 0", "EXEC"],
    "served": ["> BLPOP a 0", "RPUSH a 1 2", "<", "LRANGE a 0 -1", "> BRPOP a b 0", "<",
               "> BLMOVE a b RIGHT LEFT 0", "LPUSH a x y", "<", "> BZPOPMAX z 0", "ZADD z 1 a 2 b", "<",
               "> BLMPOP 0 2 q r LEFT COUNT 2", "RPUSH r 1 2 3", "<", "LRANGE r 0 -1"],
    "another type comes": ["> BLPOP k 0", "SET k x", "DEL k", "ZADD k 1 a", "DEL k", "RPUSH k 1", "<"],
    "a target of another type": ["SET t x", "> BRPOPLPUSH k t 0", "RPUSH k 1", "<", "LRANGE k 0 -1"],
    "made and gone in a transaction": ["> BLPOP k 0", "MULTI", "RPUSH k 1", "DEL k", "EXEC",
                                       "MULTI", "RPUSH k 2", "LPUSH k 3", "EXEC", "<"],
    "unblocked": ["> CLIENT ID", "<", "> BLPOP k 0", "CLIENT UNBLOCK #", "<", "> BLMOVE k l LEFT LEFT 0",
                  "CLIENT UNBLOCK # TIMEOUT", "<", "> BZPOPMIN k 0", "CLIENT UNBLOCK # ERROR", "<",
                  "CLIENT UNBLOCK #", "CLIENT UNBLOCK 0"],
    "new entries": ["> XREAD BLOCK 0 STREAMS s $", "XADD s 5-1 a b", "<", "XREAD BLOCK 10 STREAMS s $",
                    "> XREAD COUNT 1 BLOCK 0 STREAMS s t 5-1 0", "XADD t 1-1 c d", "<",
                    "> XREAD BLOCK 20 STREAMS s t $ $", "<", "XREAD BLOCK 0 STREAMS s t 5-1 0"],
    "a stream begins anew": ["XADD s 666 a b", "> XREAD BLOCK 0 STREAMS s 666", "DEL s", "SET s x",
                             "DEL s", "XADD s 1 a b", "XADD s 667 a b", "<"],
    "entries for a group": ["XGROUP CREATE s g $ MKSTREAM", "> XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
                            "XGROUP CREATE s h $", "XADD s 1 a b", "<", "XACK s g 1",
                            "XREADGROUP GROUP g c BLOCK 10 STREAMS s >",
                            "XREADGROUP GROUP g c BLOCK 0 STREAMS s 0",
                            "> XREADGROUP GROUP g c NOACK BLOCK 0 STREAMS s >", "XADD s 2 a b", "<",
                            "XPENDING s g", "> XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
                            "XGROUP DESTROY s g", "<"],
    "a group's stream ends": ["XGROUP CREATE s g $ MKSTREAM",
                              "> XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "DEL s", "<",
                              "XGROUP CREATE s g $ MKSTREAM",
                              "> XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "SET s x", "<", "DEL s",
                              "XGROUP CREATE s g $ MKSTREAM",
                              "> XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "FLUSHDB", "<"],
    "a group's stream has another name": [
        "XGROUP CREATE s g $ MKSTREAM", "XGROUP CREATE t g $ MKSTREAM", "XADD t 1 a b",
        "> XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "RENAME t s", "<", "XADD t 1 a b",
        "> XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "RENAME t s", "<"],
    "other keys come with it": ["> BLPOP k 0", "COPY nothing k", "RPUSH l 1", "RENAME l k", "<",
                                "> BLPOP k 0", "RPUSH l 2", "COPY l k", "<", "> BLPOP k 0",
                                "RPUSH m 3 1 2", "SORT m STORE k", "<", "LRANGE k 0 -1"],
}

# The same with keys of several slots.
SCATTERED = {
    "there is something": ["RPUSH a 1 2 3 4 5 6", "BLPOP b a 0", "BRPOP b a c 0",
                           "BLMPOP 0 2 c a LEFT COUNT 2", "ZADD z 1 x 2 y 3 z", "BZPOPMIN q z 0",
                           "BZMPOP 0 2 q z MIN COUNT 3", "LRANGE a 0 -1", "EXISTS z"],
    "there is nothing": ["BLPOP a b 0.01", "BLMPOP 0.01 3 a b c LEFT", "BZPOPMAX z y 0.01",
                         "BZMPOP 0.01 2 z y MIN"],
    "wrong words": ["BLPOP a b -1", "BLPOP a b x", "BLMPOP 0 2 a LEFT", "BLMPOP 0 3 a b LEFT",
                    "BLMPOP 0 2 a b UP", "BZMPOP 0 2 a b MIN COUNT 0", "BLMPOP x 2 a b LEFT"],
    "wrong types": ["SET s x", "BLPOP a s 0", "BLPOP s a 0", "BZMPOP 0 2 a s MIN"],
    "served": ["> BLPOP a b c 0", "RPUSH b 1 2", "<", "LRANGE b 0 -1", "> BZPOPMAX z y 0",
               "ZADD y 1 a 2 b", "<", "> BLMPOP 0 3 q r s LEFT COUNT 2", "RPUSH s 1 2 3", "<",
               "> BLPOP a r 0", "SET a x", "RPUSH r 1", "<"],
    "new entries": ["XADD a 5-1 a b", "> XREAD BLOCK 0 STREAMS a b c $ $ 0", "XADD b 1-1 c d", "<",
                    "XREAD BLOCK 10 STREAMS a b $ $", "XREAD BLOCK 0 STREAMS a b 0 0"],
    "in a transaction": ["MULTI", "BLPOP a b 0", "BLMPOP 0 2 a b LEFT", "RPUSH a 1", "BLPOP b a 0",
                         "EXEC"],
}


def keep_gates_closed(test, nodes):
    """Until the test ends, these homes wait long for a client that they have woken. By default
    they wake the next client after 30 ms, and a busy machine may stop a node for longer."""
    for node in nodes:
        connection = test.enterContext(node.connect())
        usual = connection.call("CONFIG", "GET", "hedge-delay")
        connection.call("CONFIG", "SET", "hedge-delay", 60_000)
        test.addCleanup(connection.call, "CONFIG", "SET", *usual)


class SameBytesAsRedis(unittest.TestCase):

    def converse(self, first, second, server, lines):
        """`second` is a connection to `server`."""
        def is_answered_or_waits():
            return select.select([second.socket], [], [], 0.005)[0] or blocked_clients(server) == 1

        said, client = [], b"0"
        for line in lines:
            words = [word.strip("'") for word in line.replace("#", client.decode()).split()]
            if line == "<":
                raw, value = second.read()
                if isinstance(value, int):
                    client = b"%d" % value
                else:
                    said.append((line, raw))
            elif line.startswith(">"):
                second.send(*words[1:])
                wait_until(is_answered_or_waits, line)
            else:
                said.append((line, first.raw(*words)))
        return said

    def compare(self, db, conversations):
        with RedisServer() as redis, Cluster(3) as ring:
            for version in ("2", "3"):
                for name, lines in conversations.items():
                    # A client is unblocked through its own node.
                    other = ring.nodes[0 if name == "unblocked" else 1]
                    replies = []
                    for servers in ((redis, redis), (ring.nodes[0], other)):
                        with servers[0].connect() as first, servers[1].connect() as second:
                            first.raw("FLUSHALL")
                            for connection in (first, second):
                                connection.raw("HELLO", version)
                                connection.raw("SELECT", db)
                            replies.append(self.converse(first, second, servers[1], lines))
                    self.assertEqual(replies[1], replies[0], (name, version))

    def test_in_a_database_that_stays_together(self):
        self.compare("9", CONVERSATIONS)

    def test_with_keys_of_several_slots(self):
        self.compare("0", SCATTERED)


class InARing(WithThreeNodes):

    def setUp(self):
        with self.cluster.nodes[0].connect() as connection:
            connection.call("FLUSHALL")

    def blocked_clients(self):
        return sum(blocked_clients(node) for node in self.cluster.nodes)

    def wait(self, node, *words):
        """A connection whose command waits."""
        server = self.cluster.nodes[node]
        return block(server, self.enterContext(server.connect()), *words)

    def test_the_longest_wait_is_served_first(self):
        keep_gates_closed(self, self.cluster.nodes)
        waiting = [self.wait(i % 3, "BLPOP", "q", "0") for i in range(9)]
        with self.cluster.nodes[1].connect() as pusher:
            for i in range(3):
                pusher.call("RPUSH", "q", i)
            self.assertEqual([c.read()[1] for c in waiting[:3]],
                             [[b"q", b"%d" % i] for i in range(3)])
            pusher.call("RPUSH", "q", *range(3, 9))
        self.assertEqual([c.read()[1] for c in waiting[3:]],
                         [[b"q", b"%d" % i] for i in range(3, 9)])

    def test_keys_of_several_slots(self):
        keep_gates_closed(self, self.cluster.nodes)
        waiting = [self.wait(i, "BLPOP", "a", "b", "c", "0") for i in range(3)]
        with self.cluster.nodes[0].connect() as pusher:
            for key, connection in zip("cab", waiting):
                pusher.call("RPUSH", key, "x")
                self.assertEqual(connection.read()[1], [key.encode(), b"x"])
            pusher.call("RPUSH", "b", "y")
            pusher.call("RPUSH", "a", "z")
            self.assertEqual(pusher.call("BLPOP", "c", "a", "b", "0"), [b"a", b"z"])
            self.assertEqual(pusher.call("BLPOP", "c", "a", "b", "0"), [b"b", b"y"])

    def test_timeouts_hold(self):
        def seconds_of(node, words):
            with node.connect() as connection:
                begin = time.monotonic()
                self.assertIsNone(connection.call(*words, "0.3"))
                return time.monotonic() - begin

        for words in (["BLPOP", "a"], ["BLPOP", "a", "b", "c"], ["BZPOPMIN", "z"]):
            took = [[seconds_of(node, words) for _ in range(4 if speed.TIMED else 1)]
                    for node in self.cluster.nodes]
            self.assertGreaterEqual(min(map(min, took)), 0.3, words)
            what = "seconds of %s 0.3" % " ".join(words)
            # A busy machine delays single replies. A late timer delays all of them.
            speed.at_most(what + ", best of four", max(map(min, took)), 0.35)
            speed.at_most(what, max(map(max, took)), 1)

    def test_a_client_that_went_away_takes_nothing(self):
        for i in range(6):
            self.wait(i % 3, "BLPOP", "q", "0").close()
        wait_until(lambda: self.blocked_clients() == 0, "nobody waits")
        last = self.wait(2, "BLPOP", "q", "0")
        with self.cluster.nodes[0].connect() as pusher:
            pusher.call("RPUSH", "q", "1")
            self.assertEqual(last.read()[1], [b"q", b"1"])
            pusher.call("RPUSH", "q", "2")
            self.assertEqual(pusher.call("LLEN", "q"), 1)

    def test_client_kill(self):
        victim = self.cluster.nodes[1].connect()
        self.addCleanup(victim.close)
        number = victim.call("CLIENT", "ID")
        victim.send("BLPOP", "q", "0")
        wait_until(lambda: self.blocked_clients() == 1)
        with self.cluster.nodes[1].connect() as connection:
            self.assertIn("flags=b", connection.call("CLIENT", "LIST", "ID", number).decode())
            self.assertEqual(connection.call("CLIENT", "KILL", "ID", number), 1)
            self.assertTrue(victim.closed_by_server())
            connection.call("RPUSH", "q", "1")
            self.assertEqual(connection.call("LLEN", "q"), 1)

    def test_commands_behind_a_waiting_command_wait_too(self):
        with self.cluster.nodes[0].connect() as connection, \
                self.cluster.nodes[1].connect() as pusher:
            connection.send("BLPOP", "q", "0")
            connection.send("RPUSH", "other", "x")
            connection.send("PING")
            wait_until(lambda: self.blocked_clients() == 1)
            self.assertEqual(pusher.call("EXISTS", "other"), 0)
            pusher.call("RPUSH", "q", "1")
            self.assertEqual([connection.read()[1] for _ in range(3)], [[b"q", b"1"], 1, "PONG"])


class OnOneNode(unittest.TestCase):

    def test_a_killed_client_misses_a_push_in_the_same_turn(self):
        with Cluster(1) as ring, ring.nodes[0].connect() as victim, ring.nodes[0].connect() as other:
            block(ring.nodes[0], victim, "BLMOVE", "{q}", "{q}busy", "LEFT", "LEFT", 0)
            other.pipeline([("CLIENT", "KILL", "TYPE", "normal"), ("RPUSH", "{q}", "job")])
            self.assertTrue(victim.closed_by_server())
            self.assertEqual(other.call("LPOP", "{q}"), b"job")


class WhenNodesGo(unittest.TestCase):
    """A client waits at one node, and each of the others is away for a while."""

    def wait_for_all(self, ring, node):
        """Waits for 20 keys, so that each node is the home of some."""
        waiting = {}
        for i in range(20):
            connection = node.connect()
            self.addCleanup(connection.close)
            connection.send("BLPOP", "q%d" % i, "0")
            waiting["q%d" % i] = connection
        wait_until(lambda: blocked_clients(node) == 20, "20 clients wait")
        return waiting

    def serve(self, node, waiting):
        with node.connect() as pusher:
            for key, connection in waiting.items():
                pusher.call("RPUSH", key, "x")
                self.assertEqual(connection.read()[1], [key.encode(), b"x"])
                connection.close()
                self.assertEqual(pusher.call("LLEN", key), 0)

    def test_killed_stopped_and_started_again(self):
        with Cluster(3) as ring:
            first = ring.nodes[0]
            for victim in ring.nodes[1:]:
                for end in (victim.kill, victim.stop):
                    waiting = self.wait_for_all(ring, first)
                    end()
                    self.serve(first, waiting)
                    waiting = self.wait_for_all(ring, first)
                    victim.start()
                    ring.wait_ready()
                    self.serve(victim, waiting)

    def test_its_own_node_stops(self):
        with Cluster(3) as ring:
            connection = ring.nodes[0].connect()
            self.addCleanup(connection.close)
            connection.send("BLPOP", "q", "0")
            wait_until(lambda: blocked_clients(ring.nodes[0]) == 1, "the client waits")
            self.assertEqual(ring.nodes[0].stop(), 0)
            answer = connection.read()[1]
            self.assertIsInstance(answer, ReplyError)
            self.assertTrue(str(answer).startswith("UNBLOCKED"), answer)
            self.assertTrue(connection.closed_by_server())

    def test_its_own_node_leaves(self):
        with Cluster(4) as ring:
            waiting = self.wait_for_all(ring, ring.nodes[1])
            leaver = ring.nodes[3]
            own = leaver.connect()
            self.addCleanup(own.close)
            own.send("BLPOP", "q", "0")
            wait_until(lambda: blocked_clients(leaver) == 1, "the client waits")
            with leaver.connect() as connection:
                self.assertEqual(connection.call("DYN.LEAVE"), "OK")
            self.assertEqual(leaver.wait_end(), 0)
            answer = own.read()[1]
            self.assertIsInstance(answer, ReplyError)
            self.assertTrue(str(answer).startswith("UNBLOCKED"), answer)
            ring.nodes.remove(leaver)
            self.serve(ring.nodes[0], waiting)


if __name__ == "__main__":
    unittest.main()
