"""Values that the checkpoints compress, as clients and operators see them."""

import pathlib
import unittest

from cluster import Cluster, pairs, wait_until

KEYS = 3000
FRAME = b"\x28\xb5\x2f\xfd"  # how zstd's bytes begin


def text_of(number):
    return b"".join(b"line %d of text %d, " % (line, number) for line in range(50))


def tree_of(node):
    return pathlib.Path(node.directory, "store", "tree.mdb")


def restart(ring, while_stopped=lambda: None):
    for node in ring.nodes:
        assert node.stop() == 0
    result = while_stopped()
    for node in ring.nodes:
        node.start()
    ring.wait_ready()
    return result


class Compression(unittest.TestCase):
    def test_the_option_decides_and_both_forms_read(self):
        sizes = {}
        for word in ("yes", "no"):
            with Cluster(1) as ring:
                node = ring.nodes[0]
                with node.connect() as client:
                    client.call("CONFIG", "SET", "compression", word)
                    client.pipeline([("SET", key, text_of(key)) for key in range(KEYS)])
                    client.pipeline([("HSET", "large", key, text_of(key)) for key in range(KEYS)])
                node.options["compression"] = "no" if word == "yes" else "yes"
                sizes[word] = restart(ring, lambda: tree_of(node).stat().st_size)
                with node.connect() as client:
                    texts = [text_of(key) for key in range(KEYS)]
                    self.assertEqual(len(client.call("KEYS", "*")), KEYS + 1)
                    self.assertTrue(client.call("MGET", *range(KEYS)) == texts)
                    self.assertTrue(client.call("HMGET", "large", *range(KEYS)) == texts)
                    self.assertEqual(client.call("APPEND", 1, "!"), len(text_of(1)) + 1)
                    self.assertEqual(client.call("GETRANGE", 2, 0, 5), b"line 0")
        self.assertLess(sizes["yes"], sizes["no"] / 2)

    def test_every_kind_of_reader_gets_a_long_string_from_the_disk(self):
        text = text_of(1) * 20
        readers = [
            (("STRLEN",), len(text)), (("GETRANGE", -5, -1), text[-5:]), (("GETBIT", 1), 1),
            (("TTL",), -1), (("EXISTS",), 1), (("TYPE",), "string"), (("GET",), text),
            (("EXPIRE", 5000), 1), (("APPEND", "!"), len(text) + 1),
            (("SETRANGE", 0, "L"), len(text)),
            (("GETSET", "new"), text), (("GETDEL",), text), (("DEL",), 1), (("SET", "new"), "OK")]
        with Cluster(3) as ring:
            with ring.nodes[0].connect() as client:
                client.call("DYN.QUORUM", "W", 3)
                client.pipeline([("SET", key, text) for key in range(len(readers))])
            restart(ring)
            with ring.nodes[0].connect() as client:
                for key, ((name, *words), reply) in enumerate(readers):
                    self.assertEqual(client.call(name, key, *words), reply, name)
                changed = [text, text + b"!", b"L" + text[1:]]
                self.assertTrue(client.call("MGET", 7, 8, 9) == changed)
            self.assertEqual([node.status("records-set-aside") for node in ring.nodes], [0, 0, 0])

    def test_the_scrub_finds_damage_and_the_ring_repairs_it(self):
        with Cluster(3) as ring:
            node = ring.nodes[0]

            def are_equal(key):
                with node.connect() as client:
                    replicas = pairs(client.call("DYN.EXPLAIN", key))["replicas"]
                return [pairs(replica)["same"] for replica in replicas] == [1, 1, 1]

            def all_are_equal():
                return all(are_equal(tag + name) for name in ("string", "hash", "paged"))

            def damage():
                data = tree_of(node).read_bytes()
                self.assertIn(FRAME, data)
                tree_of(node).write_bytes(data.replace(FRAME, FRAME[:3] + b"!"))

            with node.connect() as client:
                # The scrub comes to low slots first.
                tag = next("{%d}" % number for number in range(100_000)
                           if client.call("CLUSTER", "KEYSLOT", number) < 100)
                client.call("SET", tag + "string", text_of(1))
                client.call("HSET", tag + "hash", "a", text_of(2), "b", text_of(3))
                client.pipeline([("HSET", tag + "paged", key, text_of(key)) for key in range(100)])
            wait_until(all_are_equal)
            restart(ring, damage)
            node.await_log("is damaged and set aside", 2)
            wait_until(lambda: node.status("records-set-aside") == 3)
            wait_until(all_are_equal)
            with node.connect() as client:
                self.assertEqual(client.call("GET", tag + "string"), text_of(1))
                self.assertEqual(client.call("HGET", tag + "hash", "b"), text_of(3))
                self.assertEqual(client.call("HGET", tag + "paged", 7), text_of(7))


if __name__ == "__main__":
    unittest.main()
