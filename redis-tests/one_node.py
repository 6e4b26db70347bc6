"""A base for tests of single commands."""

import unittest

from cluster import Cluster, ReplyError


class OneNode(unittest.TestCase):
    """A ring of one, shared by the tests of a class; each test has a connection of its own."""

    options = {}

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1, **cls.options).start()
        cls.node = cls.cluster.nodes[0]

    @classmethod
    def tearDownClass(cls):
        cls.cluster.stop()

    def setUp(self):
        self.c = self.node.connect()
        self.addCleanup(self.c.close)

    def assert_error(self, line, *arguments):
        reply = self.c.ask(*arguments)
        self.assertIsInstance(reply, ReplyError, arguments)
        self.assertEqual(str(reply), line)

    def assert_error_starts(self, start, *arguments):
        reply = self.c.ask(*arguments)
        self.assertIsInstance(reply, ReplyError, arguments)
        self.assertTrue(str(reply).startswith(start), reply)
