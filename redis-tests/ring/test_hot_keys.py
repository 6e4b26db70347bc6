"""Commands on a hot key travel as one program. Each still gets its own reply, in its order."""

import contextlib
import unittest

from cluster import Cluster, ReplyError, encoded


class HotKeys(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))

    def pipeline(self, commands):
        with self.cluster.nodes[0].connect() as client:
            client.send_bytes(b"".join(encoded(*command.split()) for command in commands))
            return [client.read()[1] for _ in commands]

    def test_other_commands_keep_their_place(self):
        commands = ["RPUSH l a", "RPUSH l b", "LPOP l", "RPUSH l c", "LPUSH l d", "LPUSH m e",
                    "SELECT 1", "LPUSH m f", "SELECT 0", "LRANGE l 0 -1"]
        replies = self.pipeline(commands)
        self.assertEqual(replies[:6] + replies[7::2], [1, 2, b"a", 2, 3, 1, 1, [b"d", b"b", b"c"]])

    def test_an_error_stays_with_its_command(self):
        first, wrong, last = self.pipeline(["INCRBY n 2", "INCRBY n x", "INCRBY n 3"])
        self.assertEqual((first, last), (2, 5))
        self.assertIsInstance(wrong, ReplyError)

    def test_clients_of_all_nodes_get_each_number_once(self):
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(node.connect()) for node in self.cluster.nodes * 3]
            for client in clients:
                client.send_bytes(encoded("INCR", "hot") * 300)
            counts = [[client.read()[1] for _ in range(300)] for client in clients]
        self.assertEqual(counts, [sorted(own) for own in counts])
        self.assertEqual(sorted(sum(counts, [])), list(range(1, 2701)))


if __name__ == "__main__":
    unittest.main()
