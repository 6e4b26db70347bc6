"""The machine of one node is suspended, and requests wait in its sockets when it wakes.
SIGSTOP stops the node, and wrong_clock.cc takes that time out of its CLOCK_MONOTONIC."""

import contextlib
import os
import signal
import sys
import time
import unittest

from cluster import PATIENT_SECONDS, ROOT, Cluster
from strict.rings import HASTY, insist

SHIM = os.path.join(os.environ.get("CARTWHEEL_BUILD", os.path.join(ROOT, "build")),
                    "redis-tests", "libwrong_clock.so")
SKIPPED = 77
LEAST_SECONDS = 4


def library(version):
    return f"#!lua name=shop\nredis.register_function('version', function() return {version} end)"


@contextlib.contextmanager
def suspended(node):
    node.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
    began = time.monotonic()
    try:
        yield
        with open(node.environment["SUSPENDED"], "wb") as file:
            file.truncate(int(1000 * (time.monotonic() - began)))
    finally:
        node.process.send_signal(signal.SIGCONT)


def reply_of(connection):
    """Returns an error reply, too, and a closed connection as an error."""
    try:
        return connection.read()[1]
    except ConnectionError as error:
        return error


class SuspendTest(unittest.TestCase):
    def test_the_first_commands_after_a_suspend_see_the_present(self):
        ring = Cluster(3, engine="memory", redis_mode="standalone", **HASTY)
        other, _, sleeper = ring.nodes
        sleeper.environment = {"LD_PRELOAD": SHIM,
                               "SUSPENDED": os.path.join(ring.directory, "suspended")}
        self.enterContext(ring)
        insist(other, "ACL", "SETUSER", "gone", "on", ">word", "~*", "+@all")
        insist(other, "SET", "secret", "text")
        insist(other, "FUNCTION", "LOAD", "REPLACE", library(1))
        clock, reader, caller, user = (
            self.enterContext(sleeper.connect(PATIENT_SECONDS)) for _ in range(4))
        user.call("AUTH", "gone", "word")
        self.assertEqual(insist(sleeper, "FCALL", "version", 1, "k"), 1)
        insist(other, "SET", "token", "valid", "PX", 1000 * LEAST_SECONDS // 2)

        with suspended(sleeper):
            time.sleep(LEAST_SECONDS)
            insist(other, "ACL", "DELUSER", "gone")
            insist(other, "FUNCTION", "LOAD", "REPLACE", library(2))
            woken = time.time()
            clock.send("TIME")
            reader.send("GET", "token")
            caller.send("FCALL", "version", 1, "k")
            user.send("GET", "secret")

        with self.subTest("new expiries count from the present"):
            self.assertGreater(int(reply_of(clock)[0]), woken - LEAST_SECONDS / 2)
        for what, connection, old in (("an expired key", reader, b"valid"),
                                      ("a replaced function", caller, 1),
                                      ("a deleted user", user, b"text")):
            with self.subTest(what):
                self.assertNotEqual(reply_of(connection), old)
        sleeper.await_log("this node stood still")


if __name__ == "__main__":
    if not os.path.exists(SHIM):
        print("skipped: there is no " + SHIM)
        sys.exit(SKIPPED)
    unittest.main()
