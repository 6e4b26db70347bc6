"""Clients without the password must cost a node little memory and little time. They must not hold
client slots for long. The tests also count how many passwords they can try."""

import socket
import threading
import time
import unittest

import speed
from cluster import Cluster, ReplyError, encoded, pairs, wait_until

PASSWORD = "the right password"
NONSENSE = 4000 * encoded("x")  # each is answered with six times its bytes


def queued(port):
    """Returns the bytes (received, sent) that the kernel keeps for this port's connections."""
    with open("/proc/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table.readlines()[1:]]
    own = [row[4].split(":") for row in rows if row[1].endswith(":%04X" % port) and row[3] == "01"]
    return (sum(int(received, 16) for _, received in own), sum(int(sent, 16) for sent, _ in own))


class Strangers(unittest.TestCase):

    def setUp(self):
        self.cluster = Cluster(1).start()
        self.addCleanup(self.cluster.stop)
        self.node = self.cluster.nodes[0]
        self.owner = self.node.connect()
        self.addCleanup(self.owner.close)
        self.owner.call("CONFIG", "SET", "requirepass", PASSWORD)

    def connections(self, count):
        made = [self.node.connect() for _ in range(count)]
        for connection in made:
            self.addCleanup(connection.close)
        return made

    def status(self, name):
        return pairs(self.owner.call("DYN.STATUS"))[name]

    def memory_of_clients(self):
        """Returns the bytes of input and output that the node holds for each client but the
        owner."""
        lines = [dict(word.split("=", 1) for word in line.split())
                 for line in self.owner.call("CLIENT", "LIST").decode().splitlines()]
        own = str(self.owner.call("CLIENT", "ID"))
        return [int(line["qbuf"]) + int(line["qbuf-free"]) + int(line["obl"]) + int(line["omem"])
                for line in lines if line["id"] != own]

    def test_a_stranger_that_does_not_read_holds_little_memory(self):
        strangers = self.connections(50)
        for stranger in strangers:
            stranger.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            stranger.socket.setblocking(False)
        deadline = time.monotonic() + 1
        while time.monotonic() < deadline:
            for stranger in strangers:
                try:
                    stranger.socket.send(NONSENSE)
                except BlockingIOError:
                    pass
        held = self.memory_of_clients()
        received, sent = queued(self.node.port)
        print("50 strangers hold %d bytes of the node, %d and %d of the kernel" % (
            sum(held), received, sent))
        self.assertEqual(len(held), 50)
        self.assertLessEqual(max(held), 64 << 10)
        # The kernel accepts one window before it learns that the client is a stranger.
        self.assertLess(received + sent, 50 * (128 << 10))

    def test_a_client_gets_large_buffers_after_auth(self):
        self.owner.call("SET", "large", b"x" * (8 << 20))
        client, = self.connections(1)
        client.call("AUTH", PASSWORD)
        client.send("GET", "large")
        wait_until(lambda: queued(self.node.port)[1] >= 100_000, "the kernel holds much of it")

    def test_a_client_that_does_not_authenticate_is_closed(self):
        silent, talking, guest, leaver = self.connections(4)
        for connection in (guest, leaver):
            connection.call("AUTH", PASSWORD)
        self.assertIsInstance(talking.ask("PING"), ReplyError)
        self.owner.call("CONFIG", "SET", "auth-timeout", "1")
        with speed.within("until auth-timeout 1 closes a client", 5):
            self.assertTrue(silent.closed_by_server())
            self.assertTrue(talking.closed_by_server())
        self.assertEqual(guest.call("PING"), "PONG")
        leaver.call("RESET")
        self.assertTrue(leaver.closed_by_server())

    def test_a_client_with_the_password_displaces_a_stranger(self):
        self.owner.call("CONFIG", "SET", "maxclients", "20")
        guests = self.connections(5)
        for guest in guests:
            guest.call("AUTH", PASSWORD)
        strangers = self.connections(40)
        guest, = self.connections(1)
        self.assertEqual(guest.call("AUTH", PASSWORD), "OK")
        self.assertTrue(strangers[0].closed_by_server())
        self.assertIsInstance(strangers[-1].ask("PING"), ReplyError, "the latest are still there")
        for guest in (self.owner, *guests, guest):
            self.assertEqual(guest.call("PING"), "PONG")
        self.assertEqual(int(self.owner.call("CLIENT", "LIST").count(b"\n")), 20)
        # The node never drops an authenticated client to make room.
        guests = self.connections(13)
        for guest in guests:
            self.assertEqual(guest.call("AUTH", PASSWORD), "OK")
        late, = self.connections(1)
        self.assertEqual(str(late.read()[1]), "ERR max number of clients reached")

    def guess(self, connection, until, answers, make_guess):
        while time.monotonic() < until:
            answers.append(str(connection.ask("AUTH", make_guess())))

    def attack(self, seconds, clients, make_guess, meanwhile):
        """Lets the clients guess passwords all at once, and returns their answers."""
        answers = []
        until = time.monotonic() + seconds
        threads = [threading.Thread(target=self.guess, args=(client, until, answers, make_guess))
                   for client in self.connections(clients)]
        for thread in threads:
            thread.start()
        time.sleep(0.5)
        meanwhile()
        for thread in threads:
            thread.join()
        return answers

    def assert_served(self):
        slowest = 0
        for _ in range(100):
            begun = time.monotonic()
            self.owner.call("PING")
            slowest = max(slowest, time.monotonic() - begun)
            time.sleep(0.005)
        speed.at_most("seconds for a PING beside 40 guessers", slowest, 0.5)

    def test_few_passwords_can_be_tried(self):
        numbers = iter(range(1 << 30))
        begun = time.monotonic()
        answers = self.attack(3, 40, lambda: "guess %d" % next(numbers), self.assert_served)
        seconds = time.monotonic() - begun
        read = sum(answer.startswith("WRONGPASS") for answer in answers)
        print("%d of %d passwords read in %.1f s" % (read, len(answers), seconds))
        self.assertEqual(read, self.status("wrong-passwords"))
        self.assertLessEqual(read, 8 + 4 * seconds + 1)
        self.assertLess(len(answers), 40 * seconds)
        # The node soon admits an honest client from the same address.
        late, = self.connections(1)
        with speed.within("for an honest AUTH after the guessers", 1):
            self.assertEqual(late.call("AUTH", PASSWORD), "OK")
        wait_until(lambda: "wrong passwords" in self.node.log(), self.node.log)
        lines = [line for line in self.node.log().splitlines() if "wrong passwords" in line]
        self.assertRegex(lines[0], r"warning: wrong passwords: \d+ from 127\.0\.0\.1$")
        self.assertLessEqual(len(lines), time.monotonic() - begun + 2)
        self.assertNotIn("guess", self.node.log())

    def test_clients_with_an_old_password_keep_nobody_out(self):
        def let_in():
            slowest = 0
            for connection in self.connections(10):
                begun = time.monotonic()
                self.assertEqual(connection.call("HELLO", "2", "AUTH", "default", PASSWORD)[1],
                                 b"redis")
                slowest = max(slowest, time.monotonic() - begun)
            speed.at_most("seconds for an AUTH beside 40 old passwords", slowest, 0.5)
        answers = self.attack(2, 40, lambda: "the old password", let_in)
        self.assertEqual({answer.split()[0] for answer in answers}, {"WRONGPASS"})


if __name__ == "__main__":
    unittest.main()
