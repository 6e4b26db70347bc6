"""The clients of the load. Each sends pipelines on groups of its own through changing nodes, and
compares each reply with the model's."""

import contextlib
import dataclasses
import random
import time

from cluster import PATIENT_SECONDS, ReplyError, encoded
from modelled import calls, model
from modelled.calls import Call, Expiry, is_error
from modelled.forms import MOST_SHORT_EXPIRY_MS, Draw, Texts, expires_soon
from modelled.groups import Group

ACTIVE_GROUPS = 10
FORMS = {"command": 70, "transaction": 13, "script": 13, "failing script": 4}


@dataclasses.dataclass
class Expected:
    group: Group
    call: Call
    reply: object


@dataclasses.dataclass
class Request:
    """What is sent for one call, or for the calls that one command on several keys stands for."""

    commands: list
    expected: list


def expect(group, words):
    call = Call("command", [words])
    return Expected(group, call, call.run(group.state))


class RovingClient:
    """A connection that moves to another node after a failure, and now and then without one."""

    def __init__(self, ring, chance, db):
        self.ring, self.chance, self.db = ring, chance, db
        self.connection = self.port = None

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def connect(self):
        """Returns whether it is connected to a node that serves."""
        if self.connection and self.chance.random() > 0.05:
            return True
        self.close()
        node = self.chance.choice(list(self.ring.nodes))
        with contextlib.suppress(OSError, ReplyError):
            self.connection, self.port = node.connect(PATIENT_SECONDS), node.port
            self.connection.call("SELECT", self.db)
            self.connection.call("EXISTS", "any key")
            return True
        self.close()
        return False

    def exchange(self, commands):
        """Returns a reply for each command. Raises TimeoutError if the node owes one for ever."""
        replies = []
        try:
            self.connection.send_bytes(b"".join(encoded(*words) for words in commands))
            for _ in commands:
                replies.append(self.connection.read()[1])
        except ConnectionError:
            self.close()
        return replies + [ReplyError(calls.NO_CONNECTION)] * (len(commands) - len(replies))


class Writer:
    def __init__(self, ring, mode, findings, seed, number, db, flushes=False):
        self.mode, self.findings = mode, findings
        self.number, self.db, self.flushes = number, db, flushes
        self.chance = random.Random(f"{seed} {number}")
        self.texts = Texts(number, self.chance)
        self.client = RovingClient(ring, self.chance, db)
        self.groups = []
        self.shared = [Group(mode, findings, db, f"shared{index}", is_shared=True)
                       for index in range(0 if flushes else 2)]
        self.pipelines = 0

    def run(self, done):
        next_flush = time.monotonic() + 4
        with contextlib.closing(self.client):
            while not done.wait(0.004):
                if not self.client.connect():
                    time.sleep(0.05)
                elif self.flushes and time.monotonic() > next_flush:
                    self.flush()
                    next_flush = time.monotonic() + self.chance.uniform(1, 8)
                else:
                    self.play_pipeline()

    def choose_groups(self):
        active = [group for group in self.groups if not group.rests]
        while len(active) < ACTIVE_GROUPS:
            name = f"w{self.number}g{len(self.groups)}"
            active.append(Group(self.mode, self.findings, self.db, name))
            self.groups.append(active[-1])
        groups = self.chance.sample(active, self.chance.choice((1, 1, 2, 3)))
        groups += self.shared[:self.chance.choice((0, 0, 0, 1, 2))]
        for group in groups:
            for key in [key for key, at in group.expiring.items() if at < time.monotonic()]:
                del group.expiring[key]
                group.log.append(Expiry(key))
                group.log[-1].run(group.state)
            # In a cache, only a read of all keys shows what is left.
            if not self.mode.evicts or group.is_shared:
                group.rebase()
        return groups

    def draw_call(self, group):
        form, = self.chance.choices(list(FORMS), FORMS.values())
        commands, replies = [], []
        for _ in range(1 if form == "command" else self.chance.randint(1, 5)):
            if not (keys := group.awake_keys()):
                break
            key = keys[min(int(self.chance.expovariate(0.8)), len(keys) - 1)]
            commands.append(Draw(self.chance, self.texts, group, key).command())
            replies.append(model.run(group.state, commands[-1]))
            if expires_soon(commands[-1]):
                group.expiring[key] = None
        if form == "failing script":
            replies = model.ERROR
        call = Call(form, commands)
        return [Request(call.to_send(), [Expected(group, call, replies)])] if commands else []

    def draw_on_several_keys(self, groups):
        name = self.chance.choice(("MGET", "MGET", "MSET", "DEL"))
        expected = []
        for group in groups:
            for key in group.awake_keys():
                suits = name == "MGET" or model.type_name(group.state, key) in ("none", "string")
                if suits and self.chance.random() < 0.6:
                    value = [self.texts.next()] if name == "MSET" else []
                    expected.append(expect(group, (name, key, *value)))
        words = [word for one in expected for word in one.call.commands[0][1:]]
        return [Request([(name, *words)], expected)] if expected else []

    def read_whole(self, group):
        for key in group.keys:
            kind = group.state[key].kind if key in group.state else None
            for words in calls.reads_of_key(kind, key):
                yield Request([words], [expect(group, words)])

    def play_pipeline(self):
        groups = self.choose_groups()
        requests = []
        for _ in range(self.chance.choice((1, 2, 5, 12, 12, 30, 80))):
            requests += (self.draw_on_several_keys(groups) if self.chance.random() < 0.04
                         else self.draw_call(self.chance.choice(groups)))
        read_whole = [group for group in groups
                      if self.mode.evicts and not group.expiring and self.chance.random() < 0.5]
        for group in read_whole:
            requests += self.read_whole(group)
        surprised = self.send(requests)
        expired_at = time.monotonic() + 2 * MOST_SHORT_EXPIRY_MS / 1000
        for group in groups:
            group.expiring = {key: at or expired_at for key, at in group.expiring.items()}
            if group in surprised and not group.is_shared:
                group.judge()
            elif group in read_whole and not any(v.field_expiries for v in group.state.values()):
                group.rebase()
        self.pipelines += 1

    def send(self, requests):
        """Logs each call with its reply. Returns the groups that got an unexpected one."""
        replies = iter(self.client.exchange([w for one in requests for w in one.commands]))
        surprised = set()
        for request in requests:
            own = [next(replies) for _ in request.commands]
            name = request.commands[0][0]
            for index, expected in enumerate(request.expected):
                call = expected.call
                is_part = name == "MGET" and not is_error(own[0])
                call.take(self.client.port, [own[0][index]] if is_part else own)
                if name == "DEL" and len(request.expected) > 1 and not is_error(own[0]):
                    call.reply = calls.ANY
                expected.group.log.append(call)
                if call.outcome != "done" or not call.fits(expected.reply):
                    surprised.add(expected.group)
                if not expected.group.is_shared:
                    self.findings.count(f"{'writes' if call.writes else 'reads'} {call.outcome}")
        return surprised

    def flush(self):
        """Empties the database, perhaps with a new layout, and goes on with the same keys."""
        layouts = [("DYN.LAYOUT", self.db, layout, "FLUSH") for layout in ("SPREAD", "TOGETHER")]
        words = self.chance.choice([("FLUSHDB",), *layouts])
        deadline = time.monotonic() + 3 * PATIENT_SECONDS
        while (reply := self.client.exchange([words])[0]) != "OK":
            # A flush with an unknown outcome may still come. It must not meet the next writes.
            time.sleep(5 if is_error(reply, calls.UNKNOWN) else 0.1)
            words = ("FLUSHDB",)
            while not self.client.connect() and time.monotonic() < deadline:
                time.sleep(0.05)
            assert time.monotonic() < deadline, f"FLUSHDB keeps failing: {reply}"
        self.findings.count("flushes")
        for group in self.groups:
            if group.rests:
                group.is_shared = True  # its writes in doubt may come after the flush
            else:
                group.state, group.expiring = {}, {}
                group.rebase()


def fill(ring, seed, done):
    """Writes a database of its own, so that checkpoints come often."""
    chance = random.Random(seed)
    with contextlib.closing(RovingClient(ring, chance, db=3)) as client:
        while not done.wait(0.1):
            if client.connect():
                client.exchange([("SET", chance.randrange(9000), chance.randbytes(750).hex())
                                 for _ in range(60)])
