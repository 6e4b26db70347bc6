#!/usr/bin/python3 -B
"""Starts a lone node for the units of Redis's suite that start their own servers.

It takes redis-server's arguments, and drops the directives that Cartwheel lacks. It also prints the
two lines of redis-server's log that the harness waits for."""

import os
import pathlib
import re
import socket
import subprocess
import sys
import time

from cluster import BINARY, IO_THREADS


def announce(port: int, server: int) -> None:
    while os.getppid() == server:
        try:
            socket.create_connection(("127.0.0.1", port)).close()
        except OSError:
            time.sleep(0.01)
        else:
            print("Ready to accept connections", flush=True)
            return


def main() -> None:
    arguments = sys.argv[1:]
    if not arguments[0].startswith("--"):
        usage = subprocess.run([BINARY, "--help"], capture_output=True, text=True,
                               check=True).stdout
        known = set(re.findall(r"^  --(\S+)", usage, re.M)) - {"pidfile"}  # that is in /var/run
        lines = pathlib.Path(arguments[0]).read_text(encoding="utf-8").splitlines()
        text = "".join(line + "\n" for line in lines if line.partition(" ")[0] in known)
        arguments[0] += ".cartwheel"
        pathlib.Path(arguments[0]).write_text(text, encoding="utf-8")
        port = max(int(port) for port in re.findall(r"^(?:tls-)?port (\d+)", text, re.M))
        server = os.getpid()
        print(f" PID: {server}", flush=True)
        if os.fork() == 0:
            announce(port, server)
            return
    os.execv(BINARY, [BINARY, *arguments, *(["--io-threads", IO_THREADS] if IO_THREADS else [])])


if __name__ == "__main__":
    main()
