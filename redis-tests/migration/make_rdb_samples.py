#!/usr/bin/python3
"""Lets a real server write a small RDB file with every type and encoding that it has.

    make_rdb_samples.py SERVER FILE

The files in tests/fuzz/corpus/rdb/ come from here. They seed the fuzzer, and
tests/unit/values/rdb/rdb_reader_test.cc expects their contents.
"""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

import redis

YEAR_2100 = 4102444800000
SETTINGS = ("--port 0 --hash-max-listpack-entries 3 --zset-max-listpack-entries 3 "
            "--list-max-listpack-size 2 --maxmemory-policy allkeys-lfu").split()
LONG = "x" * 70
EVERYWHERE = f"""
SET text hello
SET number -70000 PXAT {YEAR_2100}
SET packed {LONG}
RPUSH list a 7 b c a
SADD integers 1 2 300
SADD words a b
SADD long-words a {LONG}
HSET small-hash a 1
HSET hash a 1 b 2 c 3 d 4
ZADD small-zset 1.5 a -inf b
ZADD zset 1 a 2 b 3 c 4 d
XADD stream 1-1 f a
XADD stream 2-1 f b
XADD stream 3-1 g c
XGROUP CREATE stream group 0
XREADGROUP GROUP group reader COUNT 2 STREAMS stream >
XGROUP CREATECONSUMER stream group idler
XDEL stream 1-1
"""
# Only later servers know these.
WHERE_KNOWN = f"""
HPEXPIREAT small-hash {YEAR_2100} FIELDS 1 a
HPEXPIREAT hash {YEAR_2100} FIELDS 1 b
HPEXPIREAT hash {YEAR_2100 + 5} FIELDS 1 c
XNACK stream group FAIL IDS 1 2-1
XADD stream IDMP producer token * f d
"""
LIBRARY = "#!lua name=sample\nredis.register_function('one', function() return 1 end)"


def fill(socket: pathlib.Path) -> None:
    client = redis.Redis(unix_socket_path=str(socket))
    client.response_callbacks.clear()
    for line in EVERYWHERE.strip().splitlines():
        client.execute_command(*line.split())
    for line in WHERE_KNOWN.strip().splitlines():
        try:
            client.execute_command(*line.split())
        except redis.ResponseError as error:
            print(f"left out: {line}: {error}")
    client.execute_command("FUNCTION", "LOAD", LIBRARY)
    redis.Redis(unix_socket_path=str(socket), db=3).set("elsewhere", "3")
    client.execute_command("SAVE")


def main() -> None:
    server, target = sys.argv[1:]
    with tempfile.TemporaryDirectory() as directory:
        socket = pathlib.Path(directory, "socket")
        process = subprocess.Popen([server, *SETTINGS, "--unixsocket", socket, "--dir", directory],
                                   stdout=subprocess.DEVNULL)
        try:
            while not socket.exists():
                if process.poll() is not None:
                    sys.exit(f"{server} did not start")
                time.sleep(0.05)
            fill(socket)
            shutil.copyfile(pathlib.Path(directory, "dump.rdb"), target)
        finally:
            process.kill()
            process.wait()


if __name__ == "__main__":
    main()
