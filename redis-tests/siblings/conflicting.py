"""Makes conflicts and looks at them, for the tests of this folder."""

import unittest

from cluster import Cluster, ReplyError, wait_until

CACHE = {"engine": "memory", "maxmemory": "64mb", "maxmemory_policy": "allkeys-lru"}
FAR = 4_000_000_000  # seconds since 1970
# A cart is a sorted list of items with commas between them.
CARTS = """#!lua name=carts
redis.register_function('unite', function(keys, values)
  local seen, items = {}, {}
  for _, value in ipairs(values) do
    for item in string.gmatch(value, '[^,]+') do
      if not seen[item] then items[#items + 1] = item end
      seen[item] = true
    end
  end
  table.sort(items)
  return table.concat(items, ',')
end)"""


def call_all(client, commands):
    """Sends a pipeline, and returns its replies. Raises the first error among them."""
    replies = client.pipeline(commands)
    for reply in replies:
        if isinstance(reply, ReplyError):
            raise reply
    return replies


def put_siblings(client, key, *values):
    """The last value is the newest."""
    for value in values:
        client.call("DYN.PUT", key, "", value)


def values_of(client, key):
    return client.call("DYN.GET", key)[1]


def context_of(client, key):
    return client.call("DYN.GET", key)[0]


def pages_of_conflicts(client, *options):
    cursor = None
    while cursor != b"0":
        cursor, keys = client.call("DYN.CONFLICTS", cursor or 0, *options)
        yield [key.decode() for key in keys]


def conflicts(client, *options):
    """The sorted keys of a whole listing."""
    return sorted(key for page in pages_of_conflicts(client, *options) for key in page)


def await_gauges(nodes, count):
    def gauges():
        return [node.status("keys-in-conflict") for node in nodes]
    wait_until(lambda: gauges() == [count] * len(nodes), lambda: f"{gauges()} become {count}")


class SiblingsTest(unittest.TestCase):

    def connect(self, node, db=0):
        client = self.enterContext(node.connect())
        if db:
            client.call("SELECT", db)
        return client

    def assert_error(self, reply, pattern):
        self.assertIsInstance(reply, ReplyError)
        self.assertRegex(str(reply), pattern)


class WithSharedRing(SiblingsTest):
    """The tests of a class share three nodes. `clients` has a connection to each, and `client` is
    the first. Their writes wait for all replicas, so that no test meets a late one."""

    OPTIONS = {"engine": "memory"}

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(3, w=3, **cls.OPTIONS))
        cls.nodes = cls.ring.nodes

    def setUp(self):
        self.clients = [self.connect(node) for node in self.nodes]
        self.client = self.clients[0]
