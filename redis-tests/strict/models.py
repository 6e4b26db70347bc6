"""The objects that the checker knows. Each says what one Redis would answer to an action, and which
commands perform that action on a ring."""

import abc
import random
from collections.abc import Hashable
from typing import Any

from cluster import Connection, ReplyError

Action = tuple[Any, ...]
READ: Action = ("read",)  # each model answers it with its whole state


class Model(abc.ABC):
    initial: Hashable = None

    def apply(self, state: Any, action: Action) -> tuple[Hashable, Any]:
        """Returns the next state and the reply."""
        return (state, state) if action == READ else self.change(state, *action)

    def perform(self, client: Connection, key: str, action: Action) -> Any:
        """Returns the ring's reply in the form of `apply`. Raises an error reply."""
        return self.read(client, key) if action == READ else self.write(client, key, *action)

    def read(self, client: Connection, key: str) -> Any:
        return client.call("GET", key)

    @abc.abstractmethod
    def choose(self, chance: random.Random, owner: bytes, fresh: bytes) -> Action:
        """Returns a write. `owner` names the client, and no other write has the value `fresh`."""

    @abc.abstractmethod
    def change(self, state: Any, verb: str, *words: Any) -> tuple[Hashable, Any]:
        """`apply` for a write."""

    def write(self, client: Connection, key: str, verb: str, *words: Any) -> Any:
        return client.call(verb, key, *words)


class Register(Model):

    def choose(self, chance: random.Random, owner: bytes, fresh: bytes) -> Action:
        return chance.choice([("SET", fresh), ("SET", fresh), ("GETSET", fresh), ("DEL",)])

    def change(self, state: Any, verb: str, *words: Any) -> tuple[Hashable, Any]:
        if verb == "DEL":
            return None, int(state is not None)
        return words[0], "OK" if verb == "SET" else state


class SwappedRegister(Register):

    def choose(self, chance: random.Random, owner: bytes, fresh: bytes) -> Action:
        return "GETSET", fresh


class Counter(Model):
    initial = 0

    def choose(self, chance: random.Random, owner: bytes, fresh: bytes) -> Action:
        # With equal amounts, an unknown increment could excuse another that counted twice.
        return "INCRBY", chance.randint(1, 1000)

    def change(self, state: Any, verb: str, *words: Any) -> tuple[Hashable, Any]:
        return state + words[0], state + words[0]

    def read(self, client: Connection, key: str) -> Any:
        return int(client.call("GET", key) or 0)


class Lock(Model):
    RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0"

    def choose(self, chance: random.Random, owner: bytes, fresh: bytes) -> Action:
        return chance.choice(["acquire", "release"]), owner

    def change(self, state: Any, verb: str, *words: Any) -> tuple[Hashable, Any]:
        if verb == "acquire":
            return (words[0], "OK") if state is None else (state, None)
        return (None, 1) if state == words[0] else (state, 0)

    def write(self, client: Connection, key: str, verb: str, *words: Any) -> Any:
        if verb == "acquire":
            return client.call("SET", key, *words, "NX")
        return client.call("EVAL", self.RELEASE, 1, key, *words)


class List(Model):
    initial = ()

    def choose(self, chance: random.Random, owner: bytes, fresh: bytes) -> Action:
        return chance.choice([("RPUSH", fresh), ("LPOP",)])

    def change(self, state: Any, verb: str, *words: Any) -> tuple[Hashable, Any]:
        if verb == "RPUSH":
            return state + words, len(state + words)
        return state[1:], state[0] if state else None

    def read(self, client: Connection, key: str) -> Any:
        return tuple(client.call("LRANGE", key, 0, -1))


class Bank(Model):
    """Each account is a key. An EXEC always transfers. A script refuses to exceed the credit."""

    ACCOUNTS = 3
    CREDIT = 100
    TRANSFER = f"""
        if (redis.call('get', KEYS[1]) or 0) - ARGV[1] < -{CREDIT} then return nil end
        return {{redis.call('decrby', KEYS[1], ARGV[1]), redis.call('incrby', KEYS[2], ARGV[1])}}"""
    initial = (0,) * ACCOUNTS

    def choose(self, chance: random.Random, owner: bytes, fresh: bytes) -> Action:
        return (chance.choice(["EXEC", "EVAL"]), *chance.sample(range(self.ACCOUNTS), 2),
                chance.randint(1, self.CREDIT))

    def change(self, state: Any, verb: str, *words: Any) -> tuple[Hashable, Any]:
        payer, payee, amount = words
        if verb == "EVAL" and state[payer] - amount < -self.CREDIT:
            return state, None
        balances = list(state)
        balances[payer] -= amount
        balances[payee] += amount
        return tuple(balances), [balances[payer], balances[payee]]

    def read(self, client: Connection, key: str) -> Any:
        keys = [f"{key}:{account}" for account in range(self.ACCOUNTS)]
        return tuple(int(balance or 0) for balance in client.call("MGET", *keys))

    def write(self, client: Connection, key: str, verb: str, *words: Any) -> Any:
        payer, payee, amount = f"{key}:{words[0]}", f"{key}:{words[1]}", words[2]
        if verb == "EVAL":
            return client.call("EVAL", self.TRANSFER, 2, payer, payee, amount)
        client.call("MULTI")
        client.call("DECRBY", payer, amount)
        client.call("INCRBY", payee, amount)
        replies = client.call("EXEC")
        if replies and all(isinstance(reply, ReplyError) for reply in replies):
            raise replies[0]
        return replies


MODELS = (Register(), Counter(), Lock(), List(), Bank())
# Outside strict databases, plain SET and DEL need no home: two DELs of one key may both answer 1.
# These models write only at the home, so they hold there, too, while nothing fails.
AT_THE_HOME = (SwappedRegister(), Counter(), Lock(), List(), Bank())
