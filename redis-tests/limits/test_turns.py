"""The work of one turn has a bound as a sum. The tests count, and measure no time."""

import unittest

from cluster import Cluster


class Turns(unittest.TestCase):
    def test_many_tracking_clients_get_a_null_in_place_of_many_keys(self):
        node = self.enterContext(Cluster(1, engine="memory", maxmemory="64mb")).nodes[0]
        writer, *clients = [self.enterContext(node.connect(60)) for _ in range(101)]
        for client in clients:
            client.call("HELLO", 3)
            client.call("CLIENT", "TRACKING", "ON", "BCAST")
        keys = [b"%01000d" % number for number in range(200)]
        writer.call("EVAL", "for _, key in ipairs(ARGV) do redis.call('set', '{k}' .. key, 1) end",
                    1, "{k}", *keys)
        told = [client.read()[1][1] for client in clients]
        self.assertEqual({len(some or ()) for some in told}, {0, len(keys)})
        self.assertLess(sum(map(bool, told)) * len(keys) * 1000, 5 << 20)
        writer.call("SET", "later", 1)
        for client in clients:
            self.assertEqual(client.read()[1], [b"invalidate", [b"later"]])


if __name__ == "__main__":
    unittest.main()
