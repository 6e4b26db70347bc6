"""A relay for tests that look at the bytes between two ports, or change them."""

import contextlib
import socket
import threading


class Relay:
    """Forwards connections from one port to another, and records their bytes. After `spoil`, it
    changes one bit of the next long piece."""

    def __init__(self, port: int, target: int) -> None:
        self.target = target
        self.seen: list[bytearray] = []  # one for each direction of each connection
        self.spoil = threading.Semaphore(0)
        self.listener = socket.create_server(("127.0.0.1", port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            try:
                near, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.serve, args=(near,), daemon=True).start()

    def serve(self, near: socket.socket) -> None:
        with near, contextlib.suppress(OSError), \
                socket.create_connection(("127.0.0.1", self.target)) as far:
            back = threading.Thread(target=self.forward, args=(far, near), daemon=True)
            back.start()
            self.forward(near, far)
            back.join()

    def forward(self, source: socket.socket, sink: socket.socket) -> None:
        stream = bytearray()
        self.seen.append(stream)
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError):
            while piece := bytearray(source.recv(1 << 16)):
                stream += piece
                if len(piece) > 3000 and self.spoil.acquire(blocking=False):
                    piece[1000] ^= 1
                self.before_forwarding(piece)
                sink.sendall(piece)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def before_forwarding(self, piece: bytearray) -> None:
        """A subclass may act here, while the piece waits."""

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
