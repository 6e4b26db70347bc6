"""Sends the same random commands to Redis 7.4 and to a ring. The replies and the final state
must agree. Each seed has its own keys and connections. Many seeds run side by side, so that the
nodes share their messages.

RANDOM_COMMANDS gives the number of commands, and RANDOM_SEED the first seed."""

import os
import random
import unittest

from cluster import Cluster, RedisServer, encoded
from generator import Generator, reads_of_all_keys
from reference_redis import require_7_4
from replies import receive_all, says_the_same, send_all, words_in

COMMANDS = int(os.environ.get("RANDOM_COMMANDS", 40000))
FIRST_SEED = int(os.environ.get("RANDOM_SEED", 1))
PIPELINES_OF_SEED = 50
# A node must get fewer than 4096 operations at once, or a slow one answers BUSY.
PIPELINE = 100
SIDE_BY_SIDE = 100


def history_of(sent):
    """The latest commands that name a key of the last one."""
    keys = [word for word in words_in(sent[-1]) if word.startswith(b"{")]
    related = [command for command in sent if any(key in command for key in keys)] if keys else sent
    return "\n".join(repr(b" ".join(words_in(command))) for command in related[-12:])


class Player:
    """Plays one seed."""

    def __init__(self, seed, redis, nodes):
        self.nodes = nodes  # a connection to each
        self.turn = seed
        self.seed = seed
        self.redis = redis
        self.random = random.Random(seed)
        self.sent = []

    def send(self, commands):
        own = b"}%02d" % (self.seed % SIDE_BY_SIDE)
        self.commands = [encoded("SELECT", self.seed % 2),
                         *(command.replace(b"}__", own) for command in commands)]
        self.turn += 1
        self.ours = self.nodes[self.turn % len(self.nodes)]
        hello = encoded("HELLO", self.random.choice((2, 3)))
        for connection in (self.ours, self.redis):
            send_all(connection, [hello, *self.commands])
        self.expected = receive_all(self.redis)[1:]

    def compare(self):
        replies = receive_all(self.ours)[1:]
        for command, expected, got in zip(self.commands, self.expected, replies, strict=True):
            self.sent.append(command)
            assert says_the_same(command, expected, got), (
                "RANDOM_SEED=%d, command %d:\n%s\n  redis     %r\n  cartwheel %r"
                % (self.seed, len(self.sent), history_of(self.sent), expected, got))


class RandomCommands(unittest.TestCase):
    OPTIONS = {}

    def setUp(self):
        os.environ["LC_ALL"] = "C"  # for Redis's SORT
        redis = self.enterContext(RedisServer(program=require_7_4()))
        self.redis = self.enterContext(redis.connect())
        # With four nodes, some coordinators are no replicas.
        ring = self.enterContext(Cluster(4, replica_timeout=60000, **self.OPTIONS))
        self.connections = [[self.enterContext(node.connect(600)) for node in ring.nodes]
                            for _ in range(SIDE_BY_SIDE)]
        self.generator = Generator()

    def exchange(self, players, pipelines):
        for player, commands in zip(players, pipelines):
            player.send(commands)
        for player in players:
            player.compare()

    def play(self, seeds):
        self.redis.call("FLUSHALL")
        for ours in self.connections[0]:
            ours.call("FLUSHALL")
        players = [Player(seed, self.redis, nodes) for seed, nodes in zip(seeds, self.connections)]
        for _ in range(PIPELINES_OF_SEED):
            self.exchange(players, [self.generator.commands(player.random, PIPELINE)
                                    for player in players])
        reads = reads_of_all_keys()
        for player in players:
            self.exchange([player], [reads])
        self.exchange(players[:2], [[encoded("KEYS", "*")]] * 2)

    def test_a_ring_answers_as_redis_does(self):
        seeds = range(FIRST_SEED, FIRST_SEED + max(COMMANDS // (PIPELINE * PIPELINES_OF_SEED), 1))
        for first in range(0, len(seeds), SIDE_BY_SIDE):
            self.play(seeds[first:first + SIDE_BY_SIDE])


class InStrictDatabases(RandomCommands):
    OPTIONS = {"strict": "1-15"}


if __name__ == "__main__":
    unittest.main()
