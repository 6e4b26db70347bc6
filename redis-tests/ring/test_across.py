"""Commands and EXECs over several slots are one step, on a lone node and in rings."""

import random
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, RedisServer, encoded, wait_until

# S, L, T, Z, H and X stand for a key of that type, K for any key, and # for a number.
PATTERNS = """SET S #;INCR S;APPEND S #;GET S;MSET S # S #;MGET S S K;DEL K K;EXISTS K K K
MSETNX S # S #;BITOP OR S S S;RENAME K K;RENAMENX K K;COPY K K;COPY K K REPLACE;MOVE K 2;MOVE K 0
COPY K K DB 2 REPLACE;SELECT 0;SELECT 0;SELECT 2;TYPE K;RPUSH L # #;LPOP L;LRANGE L 0 -1
LMPOP 2 L L LEFT;BLPOP L L 0.001;SORT L ALPHA STORE L;SADD T # #;SUNIONSTORE T T T;SCARD T
SINTERCARD 2 T T;SDIFFSTORE T T T;ZADD Z # #;ZUNIONSTORE Z 2 Z Z;ZRANGE Z 0 -1 WITHSCORES
ZRANGESTORE Z Z 0 1;HSET H # #;HGETALL H;XADD X #-* f v;XRANGE X - +;XGROUP CREATE X g 0 MKSTREAM
XREADGROUP GROUP g c COUNT 1 STREAMS X >;XPENDING X g;EXPIRE K 9999;PERSIST K;PING"""
KEYS = [f"{kind}{number}" for kind in "SLTZHX" for number in range(3)]


def draw(chance):
    def fill(word):
        if word == "K" or word in "SLTZHX":
            return chance.choice([key for key in KEYS if word in ("K", key[0])])
        return word.replace("#", str(chance.randrange(1, 40)))
    return [fill(word) for word in chance.choice(PATTERNS.replace("\n", ";").split(";")).split()]


def execute(client, *commands):
    return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


class OnOneNode(unittest.TestCase):
    NODES = 1

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(cls.NODES))
        cls.pool = cls.enterClassContext(ThreadPoolExecutor(8))

    def setUp(self):
        self.one, self.other, self.third = (self.connect(number) for number in range(3))
        self.one.call("FLUSHALL")

    def tearDown(self):
        self.assertEqual(sum(node.status("execs-without-isolation") for node in self.ring.nodes), 0)

    def connect(self, number):
        return self.enterContext(self.ring.nodes[number % self.NODES].connect())

    def race(self, first, second):
        """The last reply to each list of commands."""
        sides = ((self.one, first), (self.other, second))
        for client, commands in sides:
            client.send_bytes(b"".join(encoded(*words) for words in commands))
        return [[client.read()[1] for _ in commands][-1] for client, commands in sides]

    def test_replies_are_those_of_redis(self):
        chance = random.Random(self.NODES)
        with RedisServer() as redis, redis.connect() as theirs:
            for _ in range(600):
                commands = [draw(chance) for _ in range(chance.choice((1, 2, 4, 8)))]
                if len(commands) > 1:
                    commands = [("MULTI",), *commands, ("EXEC",)]
                self.assertEqual(repr(self.one.pipeline(commands)), repr(theirs.pipeline(commands)),
                                 commands)

    def test_watch_spends_no_balance_twice(self):
        for _ in range(100):
            self.third.call("SET", "balance", 1)
            for client in (self.one, self.other):
                client.call("WATCH", "balance")
            spend = [[("MULTI",), ("DECR", "balance"), ("INCR", name), ("EXEC",)] for name in "ab"]
            self.assertEqual(self.race(*spend).count(None), 1)

    def test_one_of_two_wins(self):
        races = [(("RENAME", "a", "c"), ("RENAME", "a", "d")), (("MOVE", "a", 2), ("MOVE", "a", 3)),
                 (("RENAMENX", "a", "c"), ("RENAMENX", "b", "c")),
                 (("MSETNX", "c", 1, "d", 1), ("SETNX", "d", 2))]
        for number in range(160):
            def named(words, number=number):
                return [f"{word}:{number}" if word in list("abcd") else word for word in words]
            self.third.call(*named(("MSET", "a", 1, "b", 2)))
            replies = self.race(*([named(words)] for words in races[number % len(races)]))
            self.assertEqual(sum(reply in ("OK", 1) for reply in replies), 1, replies)

    def test_a_store_drops_no_write_of_a_hot_key(self):
        def add(number):
            client = self.connect(number)
            for member in range(200):
                client.call("SADD", "all", f"{number}:{member}")
        tasks = [self.pool.submit(add, number) for number in range(4)]
        while not all(task.done() for task in tasks):
            self.one.call("SUNIONSTORE", "all", "all", "none")
        for task in tasks:
            task.result()
        self.assertEqual(self.one.call("SCARD", "all"), 800)

    def test_a_reading_exec_sees_no_half(self):
        for number in range(200):
            _, read = self.race([("MULTI",), ("MSET", "a", number, "b", number), ("EXEC",)],
                                [("MULTI",), ("GET", "a"), ("GET", "b"), ("EXEC",)])
            self.assertEqual(read[0], read[1])

    def test_only_a_script_over_slots_is_refused(self):
        replies = execute(self.one, ("SET", "a", 1), ("EVAL", "return 1", 2, "a", "b"),
                          ("EVAL", "return redis.call('INCR', KEYS[1])", 1, "a"),
                          ("RENAME", "a", "b"), ("GET", "b"))
        self.assertRegex(str(replies.pop(1)), "^CROSSSLOT")
        self.assertEqual(replies, ["OK", 2, "OK", b"2"])

    def test_documents_keep_their_changes(self):
        self.assertEqual(self.one.call("JSON.MSET", "a", "$", "[1]", "b", "$", "[2]"), "OK")
        self.assertRegex(str(self.one.ask("JSON.MSET", "a", "$", "[]", "c", "$.x", "1")), "root")
        execute(self.one, ("JSON.ARRAPPEND", "a", "$", 3), ("COPY", "a", "c"),
                ("JSON.ARRAPPEND", "a", "$", 4))
        self.assertEqual([self.other.call("JSON.GET", key) for key in "abc"],
                         [b"[1,3,4]", b"[2]", b"[1,3]"])
        self.assertEqual(sorted(self.other.call("KEYS", "*")), [b"a", b"b", b"c"])

    def test_a_publish_keeps_the_order_of_the_writes(self):
        self.third.call("SUBSCRIBE", "prices")
        for number in range(600):
            others = [("INCR", "changes")] * (number % 3), [("INCR", "changes")] * (number % 2)
            replies = self.race(*(
                [("MULTI",), ("SET", "price", price), ("PUBLISH", "prices", price), *more,
                 ("EXEC",)] for price, more in zip((number, -number), others)))
            self.assertEqual([reply[1] for reply in replies], [1, 1])
            last = [self.third.read()[1] for _ in range(2)][-1][2]
            self.assertEqual(last, self.one.call("GET", "price"))

    def test_nobody_sees_the_gap_behind_a_flush(self):
        rebuild = [("SET", "early", 1), ("FLUSHDB",), ("SET", "price", 1)]
        for db in (0, 1):
            for client in (self.one, self.other):
                client.call("SELECT", db)
            self.one.pipeline([("SET", "price", 1), *(("RPUSH", key, 1) for key in range(3000))])
            task = self.pool.submit(lambda: [execute(self.one, *rebuild) for _ in range(20)])
            while not task.done():
                self.assertEqual(self.other.call("GET", "price"), b"1")
            self.assertEqual(task.result(), [["OK"] * 3] * 20)
            self.assertEqual(self.other.call("KEYS", "*"), [b"price"])

    def test_a_flush_takes_the_keys_of_an_earlier_script(self):
        script = ("EVAL", "redis.call('SET', '{a}undeclared', 1)", 1, "a")
        with Cluster(self.NODES) as ring, ring.nodes[0].connect() as client:
            execute(client, script, ("FLUSHDB",), ("SET", "b", 1))
            listed, *_ = execute(client, ("KEYS", "*"), ("FLUSHDB",), ("SET", "c", 1))
            self.assertEqual(listed, [b"b"])

    def test_a_push_does_not_overtake_its_data(self):
        for number in range(150):
            job, body = f"job:{number}", "x" * (10, 10_000, 100_000)[number % 3]
            self.other.send_bytes(encoded("BLPOP", "queue", 0) + encoded("HLEN", job))
            self.one.pipeline([("HSET", job, "body", body), ("RPUSH", "queue", job)])
            self.assertEqual([self.other.read()[1] for _ in range(2)][-1], 1)

    def test_many_pushes_keep_their_order_behind_their_data(self):
        jobs = [b"job:%d" % number for number in range(3000)]
        with self.ring.nodes[0].connect() as producer:
            producer.send_bytes(b"".join(
                encoded("HSET", job, "f", "x" * (9000 if job.endswith(b"7") else 1))
                + encoded("RPUSH", "queue", job) for job in jobs))
            popped = []
            while len(popped) < len(jobs):
                taken = self.other.call("LPOP", "queue", 500) or []
                self.assertEqual(self.other.pipeline([("HLEN", job) for job in taken[::-1]]),
                                 [1] * len(taken))
                popped += taken
        self.assertEqual(popped, jobs)

    def test_a_backup_has_a_renamed_key_once(self):
        done = threading.Event()
        self.one.call("MSET", *(word for key in range(20) for word in (f"a{key}", f"<{key}>")))

        def rename():
            while not done.is_set():
                for old, new in ("ab", "ba"):
                    self.other.pipeline([("RENAME", f"{old}{key}", f"{new}{key}")
                                         for key in range(20)])
        task = self.pool.submit(rename)
        try:
            for _ in range(4):
                self.one.call("SAVE")
                with open(f"{self.ring.nodes[0].directory}/dump.rdb", "rb") as file:
                    data = file.read()
                self.assertEqual([data.count(b"<%d>" % key) for key in range(20)], [1] * 20)
        finally:
            done.set()
        task.result()

    def test_a_large_exec_takes_effect_whole(self):
        count = 100_000
        self.assertEqual(execute(self.one, *(("INCR", key) for key in range(count))), [1] * count)
        value = b"v" * (8 << 20)
        sets = [("SET", key, value) for key in "abcde"]
        self.assertEqual(execute(self.one, *sets, ("RENAME", "a", "f")), ["OK"] * 6)
        self.assertEqual(execute(self.other, *(("STRLEN", key) for key in "abcdef")),
                         [0] + [len(value)] * 5)

    def test_a_client_that_leaves_holds_no_key(self):
        for _ in range(30):
            with self.ring.nodes[0].connect() as client:
                client.call("CLIENT", "SETNAME", "leaves")
                client.send_bytes(b"".join(encoded(*words) for words in (
                    ("MULTI",), ("INCR", "a"), ("COPY", "a", "b", "REPLACE"), ("INCR", "c"),
                    ("EXEC",))))
            self.assertEqual(len(set(execute(self.other, ("MGET", "a", "b", "c"))[0])), 1)
        wait_until(lambda: b"name=leaves" not in self.one.call("CLIENT", "LIST"))
        self.assertEqual(self.one.call("SET", "a", 1, "XX"), "OK")


class PastTheBound(unittest.TestCase):
    def test_an_exec_is_refused_whole(self):
        with Cluster(3, engine="memory", maxmemory="128mb") as ring, \
                ring.nodes[0].connect() as ours:
            reply = execute(ours, *(("SET", key, b"v" * (1 << 20)) for key in range(20)))
            self.assertRegex(str(reply), "^EXECABORT")
            self.assertEqual(ours.call("EXISTS", *range(20)), 0)


class InClusterMode(unittest.TestCase):
    def test_a_publish_counts_the_subscribers_of_the_asked_node(self):
        with Cluster(3, redis_mode="cluster") as ring, ring.nodes[0].connect() as client, \
                ring.nodes[0].connect() as subscriber:
            subscriber.call("SUBSCRIBE", "news")
            for key in range(12):
                self.assertEqual(execute(client, ("SET", key, 1), ("PUBLISH", "news", 1))[1], 1)


class OnThreeNodes(OnOneNode):
    NODES = 3


class OnFiveNodes(OnOneNode):
    NODES = 5


if __name__ == "__main__":
    unittest.main()
