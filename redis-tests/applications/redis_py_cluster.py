"""redis-py's cluster client, with its defaults. It scans, writes until a file appears, and scans.
    python redis_py_cluster.py END_FILE KEYS PORT..."""

import json
import os
import sys
import time

from redis import RedisError
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException


def main():
    end_file, count, *ports = sys.argv[1:]
    client = RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", int(port)) for port in ports])
    keys = ["key:%d" % number for number in range(int(count))]
    errors = []

    def write_all(value):
        for key in keys:
            while True:
                try:
                    client.set(key, value)
                    break
                except (RedisError, RedisClusterException) as error:
                    errors.append(repr(error))
                    time.sleep(0.1)

    def scan():
        found = list(client.scan_iter(count=20))
        return [len(found), len(set(found))]

    write_all("first")
    before = scan()
    print("half", flush=True)
    while not os.path.exists(end_file):
        write_all("between")
    write_all("last")
    right = sum(client.get(key) == b"last" for key in keys)
    print(json.dumps({"before": before, "after": scan(), "right": right, "errors": errors}))


if __name__ == "__main__":
    main()
