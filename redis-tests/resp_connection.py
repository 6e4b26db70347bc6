"""A bare RESP connection. It keeps the bytes of each reply, so tests can compare them exactly."""

import socket


class ReplyError(Exception):
    """An error reply: its line without the leading '-'."""


def encoded(*arguments):
    """A command's bytes: an array of bulk strings."""
    parts = [b"*%d\r\n" % len(arguments)]
    for argument in arguments:
        if not isinstance(argument, bytes):
            argument = str(argument).encode()
        parts.append(b"$%d\r\n%s\r\n" % (len(argument), argument))
    return b"".join(parts)


class Connection:
    """A client connection that sends arrays of bulk strings and reads RESP2 and RESP3."""

    def __init__(self, port, timeout=20, host="127.0.0.1", tls=None):
        self.socket = socket.create_connection((host, port), timeout=timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self.buffer = b""

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.close()

    def close(self):
        self.socket.close()

    def send_bytes(self, data):
        self.socket.sendall(data)

    def send(self, *arguments):
        self.socket.sendall(encoded(*arguments))

    def _receive(self):
        data = self.socket.recv(1 << 16)
        if not data:
            raise ConnectionError("closed by the server")
        return data

    def _fill(self):
        self.buffer += self._receive()

    def closed_by_server(self):
        """True when the server closes the connection without another byte."""
        try:
            self._fill()
        except ConnectionError:
            return True
        return False

    def read_line(self):
        while b"\r\n" not in self.buffer:
            self._fill()
        line, self.buffer = self.buffer.split(b"\r\n", 1)
        return line

    def _take(self, count):
        if len(self.buffer) < count:
            grown = bytearray(self.buffer)  # appending to bytes would take quadratic time
            while len(grown) < count:
                grown += self._receive()
            self.buffer = bytes(grown)
        data, self.buffer = self.buffer[:count], self.buffer[count:]
        return data

    def skip(self, count):
        """Reads `count` bytes and discards them."""
        count -= len(self.buffer)
        if count < 0:
            self.buffer = self.buffer[count:]
            return
        self.buffer = b""
        room = memoryview(bytearray(min(count, 1 << 20)))
        while count > 0:
            received = self.socket.recv_into(room[:min(count, len(room))])
            if received == 0:
                raise ConnectionError("closed by the server")
            count -= received

    def read(self):
        """Reads one reply and returns (raw bytes, value). The value of an error is a ReplyError."""
        line = self.read_line()
        raw = line + b"\r\n"
        kind, text = line[:1], line[1:]
        if kind == b"+":
            return raw, text.decode()
        if kind == b"-":
            return raw, ReplyError(text.decode(errors="replace"))
        if kind in b":(":
            return raw, int(text)
        if kind == b"_":
            return raw, None
        if kind == b"#":
            return raw, text == b"t"
        if kind == b",":
            return raw, float(text)
        if kind in b"$=!":
            length = int(text)
            if length < 0:
                return raw, None
            data = self._take(length + 2)
            value = data[:-2]
            return raw + data, value[4:] if kind == b"=" else value
        if kind in b"*~>":
            if int(text) < 0:
                return raw, None
            values = []
            for _ in range(int(text)):
                part, value = self.read()
                raw += part
                values.append(value)
            return raw, values
        if kind == b"%":
            pairs = {}
            for _ in range(int(text)):
                key_raw, key = self.read()
                value_raw, value = self.read()
                raw += key_raw + value_raw
                pairs[key] = value
            return raw, pairs
        raise ValueError("not RESP: %r" % line)

    def raw(self, *arguments):
        """The reply's bytes."""
        self.send(*arguments)
        return self.read()[0]

    def call(self, *arguments):
        """Returns the reply's value. Raises an error reply."""
        value = self.ask(*arguments)
        if isinstance(value, ReplyError):
            raise value
        return value

    def pipeline(self, commands):
        """Sends all commands at once, and returns their replies as `ask` does."""
        self.send_bytes(b"".join(encoded(*command) for command in commands))
        return [self.read()[1] for _ in commands]

    def ask(self, *arguments):
        """Returns the reply's value. Returns an error reply too, and does not raise it."""
        self.send(*arguments)
        return self.read()[1]


def pairs(flat):
    """A RESP2 map (or already a RESP3 one) as a dictionary with text keys."""
    if not isinstance(flat, dict):
        flat = dict(zip(flat[::2], flat[1::2]))
    return {key.decode() if isinstance(key, bytes) else key: value for key, value in flat.items()}
