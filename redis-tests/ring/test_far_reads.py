"""Reads at nodes that are no replicas, and the zone that clients see."""

import unittest

from cluster import Cluster, wait_until


class FarReads(unittest.TestCase):

    def test_every_node_reads_every_key_with_few_messages(self):
        keys = ["key:%d" % number for number in range(200)]
        values = [key.encode() for key in keys[2:]] + [b"large" * 20000, None]
        with Cluster(5, zone=list("abcab"), hedge_delay=5000, replica_timeout=5000,
                     node_timeout=20000) as ring:
            with ring.nodes[0].connect() as writer:
                writer.call("DYN.QUORUM", "W", 3)
                for key, value in zip(keys, values[:-1]):
                    writer.call("SET", key, value)
            for node in ring.nodes:
                with node.connect() as reader:
                    def messages_with(r):
                        reader.call("DYN.QUORUM", "R", r)
                        before = node.status("messages-received")
                        self.assertEqual(reader.call("MGET", *keys), values)
                        return node.status("messages-received") - before
                    messages_with(1)
                    messages_with(3)
                    # On a busy machine the MGET takes more turns, and each has its own batches.
                    wait_until(lambda: messages_with(2) < 50, "an MGET needs under 50 messages")

    def test_info_and_hello_name_the_zone(self):
        with Cluster(1, zone="rack", availability_zone="east-1a") as ring:
            with ring.nodes[0].connect() as client:
                for shown, then in ((b"east-1a", "east-1b"), (b"east-1b", ""), (b"rack", "")):
                    self.assertIn(b"\navailability_zone:%s\r\n" % shown, client.call("INFO"))
                    self.assertEqual(client.call("HELLO")[-2:], [b"availability_zone", shown])
                    self.assertIn(b"rack", client.call("DYN.NODES")[0])
                    client.call("CONFIG", "SET", "availability-zone", then)


if __name__ == "__main__":
    unittest.main()
