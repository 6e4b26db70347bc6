"""The replies of the DYN. and CLUSTER commands, on a ring of one."""

import time
import unittest

from cluster import pairs
from one_node import OneNode
from tables.commands import FAR


class Dyn(OneNode):

    def test_get_put_del(self):
        c = self.c
        self.assertEqual(c.call("DYN.GET", "d:1"), [b"", []])
        first = c.call("DYN.PUT", "d:1", "", "a")
        self.assertRegex(first.decode(), "^[A-Za-z0-9_-]+$")
        context, values = c.call("DYN.GET", "d:1")
        self.assertEqual(values, [b"a"])
        second = c.call("DYN.PUT", "d:1", "", "b")
        self.assertNotEqual(first, second)
        self.assertEqual(c.call("DYN.GET", "d:1")[1], [b"b", b"a"])
        # The context of the first put covers the first value only.
        third = c.call("DYN.PUT", "d:1", first, "c")
        self.assertEqual(c.call("DYN.GET", "d:1")[1], [b"c", b"b"])
        context, _ = c.call("DYN.GET", "d:1", "R", "1")
        c.call("DYN.PUT", "d:1", context, "merged")
        self.assertEqual(c.call("DYN.GET", "d:1")[1], [b"merged"])
        self.assertEqual(c.call("GET", "d:1"), b"merged")
        # An old context takes nothing away.
        c.call("DYN.DEL", "d:1", third)
        self.assertEqual(c.call("DYN.GET", "d:1")[1], [b"merged"])
        context, _ = c.call("DYN.GET", "d:1")
        c.call("DYN.DEL", "d:1", context)
        context, values = c.call("DYN.GET", "d:1")
        self.assertEqual(values, [])
        self.assertNotEqual(context, b"")
        self.assertIsNone(c.call("GET", "d:1"))

    def test_get_shows_the_newest_and_set_overwrites_all(self):
        for value in "abc":
            self.c.call("DYN.PUT", "d:2", "", value)
        self.assertEqual(self.c.call("GET", "d:2"), b"c")
        self.assertEqual(len(self.c.call("DYN.SIBLINGS", "d:2")), 3)
        self.c.call("SET", "d:2", "z")
        self.assertEqual(self.c.call("DYN.GET", "d:2")[1], [b"z"])

    def test_expiry_of_a_put(self):
        began = time.monotonic()
        self.c.call("DYN.PUT", "d:3", "", "short", "PX", "500")
        self.c.call("DYN.PUT", "d:3", "", "long", "EX", "100", "W", "1")
        self.c.call("DYN.PUT", "d:3", "", "later", "EXAT", FAR)
        self.c.call("DYN.PUT", "d:3", "", "latest", "W", "1", "PXAT", FAR * 1000)
        values = self.c.call("DYN.GET", "d:3")[1]
        self.assertTrue(len(values) == 4 or time.monotonic() - began > 0.49, "expired early")
        time.sleep(0.56)
        self.assertEqual(self.c.call("DYN.GET", "d:3")[1], [b"latest", b"later", b"long"])

    def test_expire_keeps_siblings(self):
        for value in "ab":
            self.c.call("DYN.PUT", "d:4", "", value)
        began = time.monotonic()
        self.assertEqual(self.c.call("EXPIRE", "d:4", "100"), 1)
        siblings = [pairs(sibling) for sibling in self.c.call("DYN.SIBLINGS", "d:4")]
        self.assertEqual({sibling["value"] for sibling in siblings}, {b"a", b"b"})
        for sibling in siblings:
            self.assertTrue(99.99 - (time.monotonic() - began) < sibling["ttl"] / 1000 <= 100)
        self.assertEqual(self.c.call("GETEX", "d:4", "PERSIST"), b"b")
        siblings = [pairs(sibling) for sibling in self.c.call("DYN.SIBLINGS", "d:4")]
        self.assertEqual([sibling["ttl"] for sibling in siblings], [-1, -1])

    def test_siblings(self):
        before = time.time() * 1000
        self.c.call("DYN.PUT", "d:5", "", "v")
        self.c.call("DYN.DEL", "d:5", "")
        self.c.call("HELLO", "3")
        reply = self.c.call("DYN.SIBLINGS", "d:5")
        self.assertEqual(len(reply), 2)
        deleted, alive = [pairs(sibling) for sibling in reply]
        self.assertEqual(set(alive), {"value", "dot", "node", "time", "ttl", "deleted"})
        self.assertEqual((alive["value"], alive["deleted"], alive["ttl"]), (b"v", 0, -1))
        self.assertEqual((deleted["value"], deleted["deleted"]), (None, 1))
        self.assertRegex(alive["dot"].decode(), "^[0-9a-f]{16}\\.[0-9a-f]{16}:[0-9]+$")
        self.assertRegex(alive["node"].decode(), "^[0-9a-f]{40}$")
        self.assertEqual(alive["node"][:16], alive["dot"][:16])
        self.assertLess(abs(alive["time"] - before), 5000)
        self.assertEqual(self.c.call("DYN.SIBLINGS", "d:nosuch"), [])

    def test_bad_contexts(self):
        context = self.c.call("DYN.PUT", "d:6", "", "v")
        damaged = context[:-1] + (b"A" if context[-1:] != b"A" else b"B")
        for bad in (damaged, b"x", b"!!!!", context + b"A", b"\0", context[:5]):
            self.assert_error_starts("BADCONTEXT ", "DYN.PUT", "d:6", bad, "w")
            self.assert_error_starts("BADCONTEXT ", "DYN.DEL", "d:6", bad)
        self.assert_error_starts("BADCONTEXT ", "DYN.PUT", "d:other", context, "w")
        self.c.call("SELECT", "1")
        self.assert_error_starts("BADCONTEXT ", "DYN.PUT", "d:6", context, "w")
        self.c.call("SELECT", "0")
        self.assertEqual(self.c.call("DYN.GET", "d:6")[1], [b"v"])
        self.assertEqual(self.c.call("DYN.GET", "d:other"), [b"", []])

    def test_option_errors(self):
        for arguments, line in (
                (("DYN.GET", "k", "R"), "ERR syntax error"),
                (("DYN.GET", "k", "W", "1"), "ERR syntax error"),
                (("DYN.GET", "k", "R", "x"), "ERR value is not an integer or out of range"),
                (("DYN.GET", "k", "R", "0"), "ERR R must be between 1 and N=3"),
                (("DYN.GET", "k", "R", "4"), "ERR R must be between 1 and N=3"),
                (("DYN.PUT", "k", "", "v", "W", "4"), "ERR W must be between 1 and N=3"),
                (("DYN.PUT", "k", "", "v", "EX"), "ERR syntax error"),
                (("DYN.PUT", "k", "", "v", "EX", "0"),
                 "ERR invalid expire time in 'dyn.put' command"),
                (("DYN.PUT", "k", "", "v", "EX", "1", "PX", "1"), "ERR syntax error"),
                (("DYN.PUT", "k", "", "v", "NX"), "ERR syntax error"),
                (("DYN.DEL", "k", "", "EX", "1"), "ERR syntax error"),
                (("DYN.DEL", "k", "", "W", "9"), "ERR W must be between 1 and N=3"),
                (("DYN.PREFLIST", "k", "SOME"), "ERR syntax error"),
                (("DYN.QUORUM", "R"), "ERR syntax error"),
                (("DYN.QUORUM", "R", "4"), "ERR R must be between 1 and N=3"),
                (("DYN.QUORUM", "X", "1"), "ERR syntax error"),
                (("DYN.JOIN", "nowhere"), "ERR invalid address, expected host:busport"),
                (("DYN.PUT", "k", ""), "ERR wrong number of arguments for 'dyn.put' command"),
                (("DYN.GET",), "ERR wrong number of arguments for 'dyn.get' command")):
            self.assert_error(line, *arguments)

    def test_quorum(self):
        self.assertEqual(set(pairs(self.c.call("DYN.QUORUM"))), {"r", "w"})
        self.assertEqual(self.c.call("DYN.QUORUM", "R", "1", "W", "1"), "OK")
        self.assertEqual(pairs(self.c.call("DYN.QUORUM")), {"r": 1, "w": 1})
        self.assertEqual(self.c.call("DYN.QUORUM", "w", "3"), "OK")
        self.c.call("SET", "d:7", "v")
        self.assertEqual(self.c.call("GET", "d:7"), b"v")

    def test_settings_tell_what_a_ring_of_one_makes_of_them(self):
        self.assertEqual(pairs(self.c.call("DYN.SETTINGS")),
                         {"n": 3, "r": 2, "w": 2, "n-in-force": 1, "r-in-force": 1, "w-in-force": 1,
                          "placement": b"equal", "read-lease": 0})
        info = self.c.call("INFO", "cluster").decode()
        self.assertIn("cartwheel_quorums:n=3,r=2,w=2\r\n", info)
        self.assertIn("cartwheel_quorums_in_force:n=1,r=1,w=1\r\n", info)

    def test_where_a_key_lives(self):
        identity = self.c.call("CLUSTER", "MYID")
        self.assertRegex(identity.decode(), "^[0-9a-f]{40}$")
        self.assertEqual(self.c.call("DYN.PREFLIST", "foo"),
                         [[identity, b"127.0.0.1", self.node.port, 1]])
        self.assertEqual(self.c.call("DYN.PREFLIST", "foo", "ALL"),
                         self.c.call("DYN.PREFLIST", "foo"))
        self.c.call("SET", "foo", "v")
        explanation = pairs(self.c.call("DYN.EXPLAIN", "foo"))
        self.assertEqual(explanation["slot"], self.c.call("CLUSTER", "KEYSLOT", "foo"))
        self.assertEqual(explanation["partition"], explanation["slot"] // 64)
        self.assertEqual(explanation["preference-list"], [identity])
        replica = pairs(explanation["replicas"][0])
        self.assertEqual(set(replica), {"node", "role", "answered-in", "siblings", "context",
                                        "last-write", "same", "values"})
        self.assertEqual((replica["node"], replica["role"], replica["siblings"], replica["same"]),
                         (identity, b"primary", 1, 1))
        self.assertEqual(replica["context"], self.c.call("DYN.GET", "foo")[0])
        self.assertEqual(self.c.call("DYN.RING"), [[0, 16383, [identity]]])

    def test_nodes_status_and_history(self):
        node = pairs(self.c.call("DYN.NODES")[0])
        self.assertEqual(set(node), {"id", "host", "port", "bus-port", "zone", "weight", "tokens",
                                     "status", "alive", "clock-skew", "owns", "version",
                                     "highest-level", "tls-port", "site"})
        self.assertEqual((node["port"], node["bus-port"], node["alive"], node["status"]),
                         (self.node.port, self.node.bus_port, 1, b"normal"))
        self.assertEqual(node["owns"], b"1")
        self.c.call("HELLO", "3")
        self.assertEqual(pairs(self.c.call("DYN.NODES")[0])["owns"], 1.0)
        before = pairs(self.c.call("DYN.STATUS"))
        self.c.call("DYN.PUT", "d:8", "", "a")
        self.c.call("DYN.PUT", "d:8", "", "b")
        self.c.call("DYN.GET", "d:8")
        after = pairs(self.c.call("DYN.STATUS"))
        self.assertGreaterEqual(after["siblings-created"], before["siblings-created"] + 1)
        self.assertGreaterEqual(after["siblings-2"], before["siblings-2"] + 1)
        history = self.c.call("DYN.HISTORY")
        epoch, milliseconds, proposer, what = history[-1]
        self.assertEqual(proposer, node["id"])
        self.assertLess(abs(milliseconds - time.time() * 1000), 600000)
        self.assertGreater(epoch, 0)
        self.assertTrue(what)


class ClusterCommands(OneNode):

    def test_info_and_nodes(self):
        info = dict(line.split(":") for line in self.c.call("CLUSTER", "INFO").decode().split())
        self.assertEqual(info["cluster_state"], "ok")
        self.assertEqual(info["cluster_slots_assigned"], "16384")
        self.assertEqual(info["cluster_known_nodes"], "1")
        self.assertEqual(info["cluster_size"], "1")
        line = self.c.call("CLUSTER", "NODES").decode()
        self.assertRegex(line, r"^[0-9a-f]{40} 127.0.0.1:%d@%d myself,master - 0 0 \d+ connected "
                               r"0-16383\n$" % (self.node.port, self.node.bus_port))

    def test_slots_and_shards(self):
        identity = self.c.call("CLUSTER", "MYID")
        port = self.node.port
        self.assertEqual(self.c.call("CLUSTER", "SLOTS"),
                         [[0, 16383, [b"127.0.0.1", port, identity, []]]])
        shard = pairs(self.c.call("CLUSTER", "SHARDS")[0])
        self.assertEqual(shard["slots"], [0, 16383])
        node = pairs(shard["nodes"][0])
        self.assertEqual(node, {"id": identity, "port": port, "ip": b"127.0.0.1",
                                "endpoint": b"127.0.0.1", "role": b"master",
                                "replication-offset": 0, "health": b"online"})
        self.c.call("HELLO", "3")
        self.assertEqual(self.c.call("CLUSTER", "SLOTS"),
                         [[0, 16383, [b"127.0.0.1", port, identity, {}]]])

    def test_key_slots(self):
        for key, slot in (("foo", 12182), ("bar", 5061), ("{user1000}.following", 3443),
                          ("{user1000}.followers", 3443), ("foo{}{bar}", 8363), ("a", 15495)):
            self.assertEqual(self.c.call("CLUSTER", "KEYSLOT", key), slot)

    def test_keys_in_slot(self):
        for i in range(5):
            self.c.call("SET", "{inslot}%d" % i, "v")
        slot = self.c.call("CLUSTER", "KEYSLOT", "{inslot}")
        self.assertEqual(self.c.call("CLUSTER", "COUNTKEYSINSLOT", slot), 5)
        keys = self.c.call("CLUSTER", "GETKEYSINSLOT", slot, "100")
        self.assertEqual(sorted(keys), [b"{inslot}%d" % i for i in range(5)])
        self.assertEqual(len(self.c.call("CLUSTER", "GETKEYSINSLOT", slot, "2")), 2)
        self.assertEqual(self.c.call("CLUSTER", "GETKEYSINSLOT", slot, "0"), [])
        self.c.call("DEL", "{inslot}0")
        self.assertEqual(self.c.call("CLUSTER", "COUNTKEYSINSLOT", slot), 4)

    def test_errors(self):
        for arguments, line in (
                (("KEYSLOT",), "ERR wrong number of arguments for 'cluster|keyslot' command"),
                (("COUNTKEYSINSLOT", "x"), "ERR value is not an integer or out of range"),
                (("COUNTKEYSINSLOT", "16384"), "ERR Invalid slot"),
                (("COUNTKEYSINSLOT", "-1"), "ERR Invalid slot"),
                (("GETKEYSINSLOT", "1", "x"), "ERR value is not an integer or out of range"),
                (("GETKEYSINSLOT", "1", "-1"), "ERR Invalid slot or number of keys"),
                (("GETKEYSINSLOT", "99999", "1"), "ERR Invalid slot or number of keys"),
                (("MEET", "a", "b"), "ERR Invalid TCP base port specified: b"),
                (("MEET", "127.0.0.1", "0"), "ERR Invalid node address specified: 127.0.0.1:0"),
                (("MEET", "127.0.0.1", "99999"),
                 "ERR Invalid node address specified: 127.0.0.1:99999"),
                (("MEET", "127.0.0.1", "1", "x"), "ERR Invalid TCP bus port specified: x"),
                (("ADDSLOTS", "1"), "ERR unknown subcommand 'ADDSLOTS'. Try CLUSTER HELP."),
                (("FAILOVER",), "ERR unknown subcommand 'FAILOVER'. Try CLUSTER HELP.")):
            self.assert_error(line, "CLUSTER", *arguments)

    def test_the_commands_of_cluster_clients_are_accepted(self):
        for command in ("READONLY", "READWRITE", "ASKING"):
            self.assertEqual(self.c.call(command), "OK")
        self.assertEqual(self.c.call("CLUSTER", "LINKS"), [])


if __name__ == "__main__":
    unittest.main()
