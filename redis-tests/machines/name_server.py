"""A DNS server on a machine of a test. It knows A and AAAA records, and only UDP."""

import select
import socket
import struct
import threading

from network import Machine

FAMILIES = {1: socket.AF_INET, 28: socket.AF_INET6}  # by the type of the record
ANSWER, NO_SUCH_NAME = 0x8180, 0x8183
HEADER_BYTES = 12
ASKED_NAME = 0xc000 | HEADER_BYTES  # points to the name in the question


class NameServer:
    """A test may change `records` and `is_silent` at any time."""

    def __init__(self, machine: Machine) -> None:
        self.address = machine.address
        self.records: dict[str, list[str]] = {}
        self.is_silent = False
        with machine.inside():
            self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((machine.address, 53))
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._closed.set()
        self._thread.join()
        self._socket.close()

    def _serve(self) -> None:
        while not self._closed.is_set():
            if select.select([self._socket], [], [], 0.1)[0]:
                query, asker = self._socket.recvfrom(512)
                if not self.is_silent:
                    self._socket.sendto(self._answer(query), asker)

    def _answer(self, query: bytes) -> bytes:
        at, labels = HEADER_BYTES, []
        while length := query[at]:
            labels.append(query[at + 1:at + 1 + length].decode().lower())
            at += 1 + length
        kind, = struct.unpack_from("!H", query, at + 1)
        addresses = self.records.get(".".join(labels), [])
        rows = []
        for address in addresses:
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            if FAMILIES.get(kind) == family:
                data = socket.inet_pton(family, address)
                rows.append(struct.pack("!HHHIH", ASKED_NAME, kind, 1, 0, len(data)) + data)
        counts = struct.pack("!5H", ANSWER if addresses else NO_SUCH_NAME, 1, len(rows), 0, 0)
        return query[:2] + counts + query[HEADER_BYTES:at + 5] + b"".join(rows)
