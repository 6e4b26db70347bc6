"""redis-py's client-side cache: one node serves the reader, and another gets the write.
    python redis_py_cache.py READER_URL WRITER_URL"""

import json
import sys
import time

from redis import Redis
from redis.cache import CacheConfig


def main():
    reader = Redis.from_url(sys.argv[1], protocol=3, cache_config=CacheConfig())
    writer = Redis.from_url(sys.argv[2])

    def served():
        return reader.info("commandstats")["cmdstat_get"]["calls"]

    writer.set("price", "old")
    is_cached = False
    while not is_cached:  # the news of that write may still drop the first copy
        first = reader.get("price")
        before = served()
        is_cached = reader.get("price") == first and served() == before
    writer.set("price", "new")
    while (last := reader.get("price")) == first:
        time.sleep(0.02)
    print(json.dumps({"first": first.decode(), "last": last.decode()}))


if __name__ == "__main__":
    main()
