"""A copy by SCAN trusts no count of the source, and judges each dump by its type."""

import socketserver
import threading
import unittest

from cluster import Cluster, Connection, encoded
from ctl import ctl_json

# RESP arrays of one bulk string begin with these bytes.
ONE_ELEMENT = len(b"*1\r\n")


def bulk(text):
    return encoded(text)[ONE_ELEMENT:]


def dump(value, version):
    body = value + version.to_bytes(2, "little")
    crc = 0
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return body + crc.to_bytes(8, "little")


class LaterServer(socketserver.BaseRequestHandler):
    """Like Kvrocks, it counts no keys in INFO, and accepts every SELECT without effect."""

    def answer(self, name, *words):
        keys = self.server.keys
        if name in (b"PING", b"SELECT"):
            return b"+OK\r\n"
        if name == b"INFO":
            return bulk("db0:keys=0,expires=0\r\n")
        if name == b"SCAN":
            return b"*2\r\n" + bulk(0) + encoded(*keys)
        if name == b"DUMP":
            return bulk(keys[words[0]]) if words[0] in keys else b"$-1\r\n"
        if name == b"PEXPIRETIME":
            return b":-1\r\n"
        if name == b"EXISTS":
            return b":%d\r\n" % (words[0] in keys)
        return b"-ERR unknown command\r\n"

    def handle(self):
        client = Connection.__new__(Connection)
        client.socket, client.buffer = self.request, b""
        try:
            while True:
                client.send_bytes(self.answer(*client.read()[1]))
        except OSError:
            pass


class ByScan(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(
            socketserver.ThreadingTCPServer(("127.0.0.1", 0), LaterServer))
        threading.Thread(target=self.server.serve_forever, args=(0.02,)).start()
        self.addCleanup(self.server.shutdown)
        node = self.enterContext(Cluster(1, redis_mode="standalone")).nodes[0]
        self.ring = self.enterContext(node.connect())
        self.words = ("-p", node.port, "import",
                      f"redis://127.0.0.1:{self.server.server_address[1]}")

    def test_keys_that_info_does_not_count_are_copied_once(self):
        for version in (6, 15, 81):
            self.server.keys = {b"text": dump(b"\0\2%02d" % version, version)}
            result = ctl_json(*self.words, "--scan", "--replace", "--verify")
            self.assertEqual((result["keys"], result["compared"]), (1, 1))
            self.assertEqual(self.ring.call("GET", "text"), b"%02d" % version)

    def test_a_type_of_a_later_server_is_refused_or_named(self):
        self.server.keys = {b"new": dump(b"\x63anything", 15), b"text": dump(b"\0\1x", 15)}
        self.assertRegex(ctl_json(*self.words, status=1)["error"], '"new".*type 99.*--skip-unknown')
        result = ctl_json(*self.words, "--scan", "--skip-unknown", "--verify")
        self.assertEqual((result["keys"], result["unknown"], result["different"]), (1, 1, 0))
        self.assertRegex("\n".join(result["warnings"]), '^left out key "new".*type 99.*$')
        self.assertIn('"new"', ctl_json(*self.words, "--verify-only", status=1)["error"])


if __name__ == "__main__":
    unittest.main()
