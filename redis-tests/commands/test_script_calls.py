"""What scripts do beside commands on their keys: they list keys, ask the server, publish, read the
time and log."""

import concurrent.futures
import unittest

from cluster import Cluster, RedisServer, encoded, wait_until
from same_bytes import differences

CALL = "return redis.call(unpack(ARGV))"
LONG = "for i = 1, 3e6 do end "  # the rest runs in slices
SORTED_KEYS = "local keys = redis.call('keys', '*') table.sort(keys) return keys"
SCAN = """local cursor, found = '0', {}
    repeat
        local page = redis.call('scan', cursor, %s)
        cursor = page[1]
        for _, key in ipairs(page[2]) do found[#found + 1] = key %s end
    until cursor == '0'
    table.sort(found) return found"""
SIZE = "return redis.call('dbsize')"
LISTINGS = [
    "return {redis.call('keys', '*'), redis.call('scan', 0), redis.call('randomkey')}", SIZE,
    "redis.call('set', 'a', 1) return {redis.call('randomkey'), redis.call('dbsize')}",
    "redis.call('hset', 'h', 1, 2) redis.call('del', 'a') " + SORTED_KEYS,
    "redis.call('hdel', 'h', 1) redis.call('sadd', 's', 1) redis.call('get', 'none') " + SIZE,
    "local words = {} for i = 1, 5000 do words[i] = 'k' .. i end redis.call('mset', unpack(words))",
    SIZE, SORTED_KEYS, "return redis.call('exists', redis.call('randomkey'))",
    SCAN % ("'type', 'set'", ""), "return #redis.call('scan', 0, 'count', 1e6)[2]",
    "redis.call('set', 'new', 1) redis.call('set', 'k1', 2) " + SCAN % ("'count', 7", ""),
    SCAN % ("'match', 'k1*'", "redis.call('del', key)"),
    "return redis.call('del', unpack(redis.call('keys', 'k2*')))",
    "for _, key in ipairs(redis.call('keys', 'k3*')) do redis.call('unlink', key) end " + SIZE,
    "return redis.call('scan', 'x')", "return redis.call('scan', 0, 'count', 0)",
    "return redis.call('flushdb', 'x')", "#!lua flags=no-writes\nreturn redis.call('flushdb')",
    "redis.call('flushdb') redis.call('set', 'last', 1) " + SORTED_KEYS, SIZE,
]


class Listings(unittest.TestCase):
    def compare(self, count, db=1, **options):
        with RedisServer() as redis, Cluster(count, **options) as ring:
            theirs = self.enterContext(redis.connect())
            for node, start, keys in ((0, "", [0]), (-1, LONG, [1, "a"])):
                ours = self.enterContext(ring.nodes[node].connect())
                commands = [["EVAL", script if script[0] == "#" else start + script, *keys]
                            for script in LISTINGS]
                found = differences(theirs, ours, [["SELECT", db], *commands, ["GET", "k5"]])
                self.assertFalse(found, "\n".join(found))

    def test_one_node(self):
        self.compare(1)

    def test_a_standalone_ring(self):
        self.compare(5, db=0, redis_mode="standalone")

    def test_a_cache(self):
        self.compare(3, engine="memory", maxmemory="1gb", maxmemory_policy="allkeys-lru",
                     redis_mode="cluster")

    def test_an_endless_listing_can_be_killed(self):
        with Cluster(3, busy_reply_threshold=50) as ring, ring.nodes[0].connect() as client, \
                ring.nodes[1].connect() as other:
            client.call("SELECT", 1)
            client.send("EVAL", "while true do redis.pcall('keys', '*') end", 0)
            wait_until(lambda: other.ask("SCRIPT", "KILL") == "OK", "the kill")
            self.assertIn("killed", str(client.read()[1]))

    def test_a_home_lists_the_keys_that_it_has_missed(self):
        with Cluster(3) as ring:
            for number, node in enumerate(ring.nodes):
                node.stop()
                with ring.nodes[number - 1].connect() as client:
                    client.call("SELECT", 1)
                    client.call("DEL", number - 1)
                    client.call("SET", number, 1)
                    node.start()
                    ring.wait_ready()
                    self.assertEqual(client.call("EVAL", SORTED_KEYS, 0), [b"%d" % number])


class Calls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(3))

    def setUp(self):
        self.clients = [self.enterContext(node.connect()) for node in self.ring.nodes]
        self.client = self.clients[0]

    def listen(self, *words):
        listeners = [self.enterContext(node.connect()) for node in self.ring.nodes]
        for listener in listeners:
            listener.call(*words)
        return listeners

    def test_a_spread_database_names_the_way_out(self):
        for command in ("SCAN 0", "KEYS *", "DBSIZE", "RANDOMKEY", "FLUSHDB"):
            self.assertRegex(str(self.client.ask("EVAL", CALL, 0, *command.split())),
                             "database 1.*DYN.LAYOUT")
        script = "redis.call('select', 2) " + SIZE
        self.assertEqual(self.client.call("EVAL", script, 0), 0)
        self.assertIn("CROSSSLOT", str(self.client.ask("EVAL", script, 1, "k")))

    def test_scripts_may_call_all_but_the_commands_that_wait(self):
        rows = self.client.call("COMMAND")
        refused = set()
        for name, arity, flags, *_ in [sub for row in rows for sub in row[9] or [row]]:
            if "noscript" in flags or name.startswith((b"dyn.", b"pfselftest")):
                continue
            words = name.split(b"|")
            words += ["1"] * (abs(arity) - len(words))
            if "not allowed from script" in str(self.client.ask("EVAL", CALL, 1, "1", *words)):
                refused.add(name.decode())
        self.assertEqual(refused, {"cluster|forget", "cluster|getkeysinslot", "cluster|meet",
                                   "flushall", "migrate"})

    def test_commands_of_the_server_answer_as_in_redis(self):
        self.listen("SSUBSCRIBE", "s")
        with RedisServer() as redis, redis.connect() as theirs:
            for _ in self.ring.nodes:
                self.enterContext(redis.connect()).call("SSUBSCRIBE", "s")
            scripts = ["return redis.call('%s')" % "', '".join(line.split()) for line in (
                "spublish s 1", "pubsub shardnumsub s t", "pubsub shardchannels s", "pubsub numpat",
                "command getkeys set a b", "slowlog get x", "info nothing", "config get port")]
            scripts.append("return redis.call('info'):match('redis_version:%d')")
            found = differences(theirs, self.client, [
                ["EVAL", start + script, 1, "s"]
                for script in scripts for start in ("", LONG, "redis.setresp(3) ")])
            self.assertFalse(found, "\n".join(found))

    def test_messages_keep_the_order_of_their_slot(self):
        for prefix in ("", "S"):
            listeners = self.listen(prefix + "SUBSCRIBE", "feed")
            script = "redis.call('%sPUBLISH', 'feed', redis.call('incr', KEYS[1]))" % prefix

            def produce(client):
                client.ask("EVAL", script + " error()", 1, prefix + "count")
                for _ in range(200):
                    client.call("EVAL", script, 1, prefix + "count")
            with concurrent.futures.ThreadPoolExecutor(3) as pool:
                list(pool.map(produce, self.clients))
            for listener in listeners:
                for number in range(1, 601):
                    self.assertEqual(int(listener.read()[1][2]), number)

    def test_a_message_leaves_although_its_client_has_gone(self):
        listener = self.listen("SUBSCRIBE", "last words")[0]
        for node in self.ring.nodes:
            with node.connect() as client:
                client.send("EVAL", LONG + CALL, 1, "k", "PUBLISH", "last words", node.port)
            self.assertEqual(int(listener.read()[1][2]), node.port)

    def test_time_grows_from_script_to_script(self):
        times = []
        for client in self.clients:
            scripts = [CALL] * 100 + [LONG + CALL] + [CALL] * 100
            client.send_bytes(b"".join(encoded("EVAL", text, 1, "k", "TIME") for text in scripts))
            times += [tuple(map(int, client.read()[1])) for _ in scripts]
        self.assertTrue(all(a < b for a, b in zip(times, times[1:])))

    def test_the_text_of_a_script_stays_text(self):
        for code in ("A:B#C\vD", "L" * 100) * 2:
            self.client.ask("EVAL", "return {err = ARGV[1] .. ' x'}", 0, code)
        lines = self.client.call("INFO", "errorstats").decode().splitlines()
        self.assertIn("errorstat_A_B_C_D:count=2", lines)
        self.assertIn("errorstat_%s:count=2" % ("L" * 64), lines)
        self.client.call("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", 0, "a\r\n\x1bforged")
        wait_until(lambda: "forged" in self.ring.nodes[0].log(), "the line")
        self.assertIn(r"script: a\x0d\x0a\x1bforged", self.ring.nodes[0].log())


if __name__ == "__main__":
    unittest.main()
