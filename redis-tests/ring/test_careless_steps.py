"""Steps of an operator that would lose data or split a ring. Each is refused, with the way out."""

import unittest

from cluster import Cluster


def ask(node, *words):
    with node.connect() as client:
        return client.ask(*words)


class Directories(unittest.TestCase):

    def test_the_memory_engine_does_not_start_beside_a_store(self):
        with Cluster(1, engine="lmdb") as ring:
            node = ring.nodes[0]
            ask(node, "SET", "k", "v")
            node.stop()
            node.options["engine"] = "memory"
            node.start()
            self.assertEqual(node.wait_end(), 1)
            self.assertIn("Start it with `engine lmdb`, or remove", node.log())
            node.options["engine"] = "lmdb"
            ring.start()
            self.assertEqual(ask(node, "GET", "k"), b"v")

if __name__ == "__main__":
    unittest.main()
