"""The loads of bench/run_workloads, which are shaped like applications. They do no I/O.

A request is what an application sends at once, such as MULTI, INCR, EXPIRE and EXEC. All data is
generated from a seed. Some sizes and shares come from public sources, which each load names:

- Twitter's clusters: the statistics of github.com/twitter/cache-trace (CC BY 4.0). See Juncheng
  Yang, Yao Yue and Rashmi Vinayak, "A large scale analysis of hundreds of in-memory cache clusters
  at Twitter", OSDI 2020.
- Redis's redis-benchmarks-specification.
- The Yahoo! Cloud Serving Benchmark (YCSB)."""

import abc
import bisect
import collections
import hashlib
import itertools
import math
import random
import statistics
from collections.abc import Callable, Iterable, Iterator, Sequence

from instruction_loads import Command

Request = list[Command]

CONNECTIONS = 48
SETUPS = ("one", "memory", "ring", "strict", "cache-ring")
DURABLE = ("one", "ring", "strict")
DEPTHS = ("1", "16")
FEATURES = ("acl", "events", "tracking")  # each at depth 16
MODES = DEPTHS + FEATURES
# The commands of these loads that leave nothing for a replica to store.
READS = {"GET", "MGET", "HGETALL", "ZREVRANGE", "ZREVRANK", "LRANGE", "PUBLISH"}


def sha(script: str) -> str:
    return hashlib.sha1(script.encode()).hexdigest()


class Workload(abc.ABC):
    name: str
    setups: Sequence[str] = DURABLE
    modes: Sequence[str] = DEPTHS
    waves: int  # of a burst at depth 16; in a wave, each connection sends once and waits
    scripts: Sequence[str] = ()
    keys_die = False  # they are deleted or expire, and must be reaped
    cache_mb = 256  # maxmemory of the set-ups that evict; only a load that sets less reaches it
    subscribers: Sequence[Sequence[str]] = ()  # the channels of each further connection
    messages = 0  # that each subscriber gets for a request

    def __init__(self, seed: int, scale: float) -> None:
        self.random, self.scale = random.Random(seed), scale
        draw = self.random
        words = ["".join(draw.choices("etaoinshrdlucmfwyp", k=draw.randint(3, 9)))
                 for _ in range(400)]
        self.json = "".join(
            f'"{draw.choice(words[:30])}":"{draw.choice(words)} {draw.randrange(10 ** 6)}",'
            for _ in range(12000))

    def text(self, size: int) -> str:
        start = self.random.randrange(len(self.json) - size)
        return "{" + self.json[start:start + size - 1]

    def zipf(self, count: int, alpha: float) -> Callable[[], int]:
        sums = list(itertools.accumulate(rank ** -alpha for rank in range(1, count + 1)))
        return lambda: bisect.bisect(sums, self.random.random() * sums[-1])

    def many(self, count: int) -> int:
        return max(1, round(count * self.scale))

    def fill(self) -> Iterable[Command]:
        """Prepares the workload, and returns the commands that make its first data."""
        return []

    @abc.abstractmethod
    def requests(self, client: int) -> Iterator[Request]:
        """Yields one connection's requests without end."""


class Cache(Workload):
    """Twitter's cluster 29 (github.com/twitter/cache-trace): keys of 36 bytes, values of 799 on
    average, 13 % SET, Zipf 1.23, TTLs of 1 and 2 hours. Our choice: log-normal sizes, and half of
    the SETs refill a rare key."""
    name = "cache"
    setups = SETUPS
    modes: Sequence[str] = MODES
    waves = 10
    cache_mb = 16
    key_bytes = 36
    value_bytes = 799
    alpha = 1.23
    keys = 20000

    def key(self, number: int) -> str:
        return f"app:{number:0{self.key_bytes - 4}}"

    def value(self, number: int) -> str:  # the hot keys have the same sizes with each seed
        spread = statistics.NormalDist().inv_cdf((.5 + number * .6180339887) % 1 * .999 + .0005)
        return self.text(round(self.value_bytes * math.exp(spread - .5)))

    def put(self, number: int) -> Command:
        return "SET", self.key(number), self.value(number), "EX", 3600 if number % 3 else 7200

    def fill(self) -> Iterable[Command]:
        self.pick = self.zipf(self.many(self.keys), self.alpha)
        return [self.put(number) for number in reversed(range(self.many(self.keys)))]

    def requests(self, client: int) -> Iterator[Request]:
        while True:
            dice = self.random.random()
            number = self.random.randrange(self.many(self.keys)) if dice < .065 else self.pick()
            yield [self.put(number) if dice < .13 else ("GET", self.key(number))]


class Mget(Cache):
    """Twitter's cluster 34: keys of 33 bytes, values of 322, Zipf 1.14, 6 % of the keys are
    written. Ten to an MGET."""
    name = "mget"
    modes = DEPTHS
    waves = 4
    cache_mb = 256
    key_bytes = 33
    value_bytes = 322
    alpha = 1.14
    keys = 10000

    def requests(self, client: int) -> Iterator[Request]:
        while True:
            yield [("MGET", *(self.key(self.pick()) for _ in range(10)))]
            if self.random.random() < .64:
                number = self.pick()
                yield [("SETEX", self.key(number), 36000, self.value(number))]


class Sessions(Workload):
    """The sizes of redis-benchmarks-specification's session caching: ten fields, 450 bytes, 90 %
    HGETALL, Zipf. Our choice: each write and a third of the reads renew the expiry."""
    name = "sessions"
    setups = SETUPS
    modes = MODES
    waves = 4

    def fill(self) -> Iterable[Command]:
        self.pick = self.zipf(self.many(10000), .99)
        names = "user tenant role created seen address device method state".split()
        for number in range(self.many(10000)):
            fields = [word for name in names for word in (name, self.text(14))]
            yield "HSET", f"app:session:{number}", *fields, "data", self.text(250)
            yield "EXPIRE", f"app:session:{number}", 3600

    def requests(self, client: int) -> Iterator[Request]:
        while True:
            key, dice = f"app:session:{self.pick()}", self.random.random()
            first: Command = ("HGETALL", key)
            if dice < .1:
                first = "HSET", key, "seen", self.text(14), "state", self.text(14)
            yield [first, ("EXPIRE", key, 3600)] if dice < .4 else [first]


class LimitMulti(Workload):
    """A rate limiter with a counter for each user and window. Zipf 0.76, as Twitter's counters in
    cluster 22."""
    name = "limit-multi"
    setups = SETUPS
    waves = 5
    keys_die = True

    def fill(self) -> Iterable[Command]:
        self.pick = self.zipf(self.many(1000), .76)
        return []

    def requests(self, client: int) -> Iterator[Request]:
        for count in itertools.count():
            key = f"app:rate:{self.pick()}:{count // self.many(80)}"
            yield [("MULTI",), ("INCR", key), ("EXPIRE", key, 3), ("EXEC",)]


class LimitLua(Workload):
    """A token bucket in a hash of two fields."""
    name = "limit-lua"
    waves = 4
    scripts = ("""local now, rate, most = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
        local old = redis.call('HMGET', KEYS[1], 'tokens', 'at')
        local tokens = math.min(most, (tonumber(old[1]) or most) +
            math.max(0, now - (tonumber(old[2]) or now)) * rate)
        local allowed = tokens >= 1 and 1 or 0
        redis.call('HSET', KEYS[1], 'tokens', tokens - allowed, 'at', now)
        redis.call('EXPIRE', KEYS[1], 3600)
        return {allowed, tokens - allowed}""",)

    def fill(self) -> Iterable[Command]:
        self.pick = self.zipf(self.many(3000), .76)
        return []

    def requests(self, client: int) -> Iterator[Request]:
        for count in itertools.count():
            yield [("EVALSHA", sha(self.scripts[0]), 1, f"app:bucket:{self.pick()}",
                    10 ** 9 + count // 16, 5, 99)]


class Locks(Workload):
    """SET NX PX on a new name, and 16 requests later the script that deletes the lock if it is
    still ours."""
    name = "locks"
    waves = 5
    keys_die = True
    scripts = ("if redis.call('GET', KEYS[1]) ~= ARGV[1] then "
               "return redis.error_reply('ERR the lock is lost') end "
               "return redis.call('DEL', KEYS[1])",)

    def requests(self, client: int) -> Iterator[Request]:
        held: collections.deque[tuple[str, str]] = collections.deque()
        for count in itertools.count():
            held.append((f"app:lock:order:{client}:{count}",
                         f"{self.random.getrandbits(128):032x}"))
            yield [("SET", *held[-1], "NX", "PX", 600000)]
            if len(held) > 8:
                yield [("EVALSHA", sha(self.scripts[0]), 1, *held.popleft())]


class Jobs(Workload):
    """Six queues in the manner of BullMQ: add, take and finish are scripts, which build the names
    of a job's keys."""
    name = "jobs"
    waves = 2
    keys_die = True
    scripts = ("""local id = redis.call('INCR', ARGV[1] .. 'id')
        redis.call('HSET', ARGV[1] .. id, 'name', 'mail', 'data', ARGV[3], 'options', '{}',
            'added', ARGV[2])
        redis.call('LPUSH', KEYS[1], id)
        redis.call('XADD', KEYS[3], 'MAXLEN', '~', 1000, '*', 'event', 'waiting', 'job', id)
        return id""",
               """local id = redis.call('RPOPLPUSH', KEYS[1], KEYS[2])
        redis.call('SET', ARGV[1] .. id .. ':lock', ARGV[3], 'PX', 600000)
        redis.call('HSET', ARGV[1] .. id, 'started', ARGV[2])
        redis.call('HINCRBY', ARGV[1] .. id, 'attempts', 1)
        redis.call('XADD', KEYS[3], '*', 'event', 'active', 'job', id)
        return redis.call('HMGET', ARGV[1] .. id, 'name', 'data', 'options', 'attempts')""",
               """local id = redis.call('LINDEX', KEYS[2], -1)
        if not redis.call('GET', ARGV[1] .. id .. ':lock') then
            return redis.error_reply('ERR no lock')
        end
        redis.call('LREM', KEYS[2], -1, id)
        redis.call('XADD', KEYS[3], '*', 'event', 'completed', 'job', id)
        return redis.call('DEL', ARGV[1] .. id, ARGV[1] .. id .. ':lock')""")

    def step(self, number: int, queue: int) -> Command:
        prefix = f"app:{{queue{queue}}}:"
        return ("EVALSHA", sha(self.scripts[number]), 3, prefix + "wait", prefix + "active",
                prefix + "events", prefix, 10 ** 12, self.text(36 if number else 200))

    def fill(self) -> Iterable[Command]:
        return [self.step(number, queue) for queue in range(6) for number in [0] * 60 + [1] * 10]

    def requests(self, client: int) -> Iterator[Request]:
        for count in itertools.count():
            yield [self.step(count % 3, client // 8)]


class Boards(Workload):
    """60 % writes, as the leaderboards of redis-benchmarks-specification. One large board, and
    leagues of 30."""
    name = "boards"
    waves = 5

    def fill(self) -> Iterable[Command]:
        for league in range(self.many(600)):
            scores = [word for i in range(30)
                      for word in (self.random.randrange(10 ** 5), f"player:{league * 30 + i}")]
            yield "ZADD", "app:board", *scores
            yield "ZADD", f"app:league:{league}", *scores

    def requests(self, client: int) -> Iterator[Request]:
        while True:
            number, dice = self.random.randrange(self.many(600) * 30), self.random.random()
            key = self.random.choice(("app:board", f"app:league:{number // 30}"))
            player = f"player:{number}"
            yield [("ZINCRBY", key, self.random.randint(1, 500), player) if dice < .6 else
                   ("ZREVRANGE", key, 0, 9, "WITHSCORES") if dice < .85 else
                   ("ZREVRANK", key, player)]


class Timelines(Workload):
    """Lists of ids, capped at 50 or 200. 70 % LPUSH with LTRIM, and 30 % read a page of 20."""
    name = "timelines"
    waves = 5

    def post(self) -> int:
        return self.random.randrange(10 ** 18, 2 * 10 ** 18)

    def fill(self) -> Iterable[Command]:
        self.caps = [50 if user % 4 else 200 for user in range(self.many(1000))]
        return [("RPUSH", f"app:feed:{user}", *(self.post() for _ in range(cap)))
                for user, cap in enumerate(self.caps)]

    def requests(self, client: int) -> Iterator[Request]:
        while True:
            user = self.random.randrange(len(self.caps))
            key = f"app:feed:{user}"
            yield ([("LPUSH", key, self.post()), ("LTRIM", key, 0, self.caps[user] - 1)]
                   if self.random.random() < .7 else [("LRANGE", key, 0, 19)])


class Streams(Workload):
    """A capped stream for each connection. After five XADDs of 100 bytes, a group reads and
    acknowledges them."""
    name = "streams"
    waves = 5

    def add(self, client: int, number: int) -> Command:
        return ("XADD", f"app:log:{client}", "MAXLEN", "~", 300, f"{10 ** 12 + number}-0",
                "data", self.text(100))

    def fill(self) -> Iterable[Command]:
        for client in range(CONNECTIONS):
            yield from (self.add(client, number) for number in range(300))
            yield "XGROUP", "CREATE", f"app:log:{client}", "workers", "$"

    def requests(self, client: int) -> Iterator[Request]:
        for first in itertools.count(300, 5):
            added = [self.add(client, first + i) for i in range(5)]
            yield from ([command] for command in added)
            yield [("XREADGROUP", "GROUP", "workers", f"w{first % 3}", "COUNT", 10,
                    "STREAMS", added[0][1], ">")]
            yield [("XACK", added[0][1], "workers", *(command[5] for command in added))]


class Fanout(Workload):
    """Messages of 128 bytes to 50 rooms. Twelve gateways listen to all of them."""
    name = "fanout"
    setups = ("one", "ring")
    waves = 4
    messages = 1
    subscribers = [[f"app:room:{room}" for room in range(50)]] * 12

    def requests(self, client: int) -> Iterator[Request]:
        while True:
            yield [("PUBLISH", self.random.choice(self.subscribers[0]), self.text(128))]


class YcsbA(Workload):
    """YCSB's workload A: ten fields of 100 bytes, Zipf 0.99. Half of the requests read all fields,
    and half write one."""
    name = "ycsb-a"
    setups = SETUPS
    modes = (*DEPTHS, "acl")
    waves = 5

    def fill(self) -> Iterable[Command]:
        self.pick = self.zipf(self.many(5000), .99)
        for number in range(self.many(5000)):
            fields = [word for i in range(10) for word in (f"field{i}", self.text(100))]
            yield "HMSET", f"app:user{number}", *fields

    def requests(self, client: int) -> Iterator[Request]:
        while True:
            key = f"app:user{self.pick()}"
            yield [("HGETALL", key) if self.random.random() < .5 else
                   ("HMSET", key, f"field{self.random.randrange(10)}", self.text(100))]


class Sliding(Workload):
    """A rate limiter with a sliding window. A transaction renews a user's small sorted set of
    times."""
    name = "sliding"
    modes = (*DEPTHS, "events")
    waves = 3

    def fill(self) -> Iterable[Command]:
        self.pick = self.zipf(self.many(500), .76)
        return []

    def requests(self, client: int) -> Iterator[Request]:
        for now in itertools.count(10 ** 12):
            key = f"app:window:{self.pick()}"
            yield [("MULTI",), ("ZREMRANGEBYSCORE", key, 0, now - self.many(64)),
                   ("ZADD", key, now, f"{now}:{client}"), ("ZCARD", key), ("PEXPIRE", key, 3600000),
                   ("EXEC",)]


class Tasks(Workload):
    """Three queues without scripts, in the manner of Sidekiq: a push, a BRPOP that finds work, and
    statistics."""
    name = "tasks"
    waves = 4

    def fill(self) -> Iterable[Command]:
        return [("LPUSH", f"app:{{tasks}}:{queue}", self.text(300))
                for queue in range(3) for _ in range(400)]

    def requests(self, client: int) -> Iterator[Request]:
        queue = f"app:{{tasks}}:{client // 16}"
        while True:
            kind = self.random.randrange(20)
            yield [("MULTI",), ("SADD", "app:{tasks}:queues", queue),
                   ("LPUSH", queue, self.text(300)), ("EXEC",)]
            yield [("BRPOP", "app:{tasks}:urgent", queue, 2)]
            yield [("INCRBY", "app:done", 1),
                   ("HINCRBY", "app:times", f"kind{kind}", self.random.randrange(900)),
                   ("PFADD", f"app:customers:{kind}", self.random.randrange(10 ** 5))]


class Tagged(Cache):
    """Twitter's cluster 14: keys of 96 bytes, values of 414, 65 % GET, 22 % deletions, 13 % SET,
    Zipf 1.3. Our choice: small sets of tags name the keys, as in a web framework's cache."""
    name = "tagged"
    modes = (*DEPTHS, "tracking")
    waves = 6
    keys_die = True
    cache_mb = 256
    key_bytes = 96
    value_bytes = 414
    alpha = 1.3
    keys = 6000

    def fill(self) -> Iterable[Command]:
        yield from super().fill()
        for number in range(self.many(self.keys)):
            yield "SADD", f"app:tag:{number // 12}", self.key(number)

    def requests(self, client: int) -> Iterator[Request]:
        own_keys = max(1, self.many(self.keys) // CONNECTIONS)
        while True:  # no two connections share a key, so both sides have the same hits
            number, dice = self.pick() % own_keys * CONNECTIONS + client, self.random.random()
            key, tag = self.key(number), f"app:tag:{number // 12}"
            yield ([("GET", key)] if dice < .65 else
                   [("UNLINK", key), ("SREM", tag, key)] if dice < .87 else
                   [self.put(number), ("SADD", tag, key)])


WORKLOADS: Sequence[type[Workload]] = (
    Cache, Mget, Sessions, LimitMulti, LimitLua, Locks, Jobs, Boards, Timelines, Streams, Fanout,
    YcsbA, Sliding, Tasks, Tagged)
