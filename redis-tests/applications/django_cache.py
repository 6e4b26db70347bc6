"""Django's cache in Redis, through two nodes.
    python3 django_cache.py URL URL"""

import json
import sys
import time

from django.conf import settings

settings.configure(CACHES={
    name: {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url}
    for name, url in zip(("default", "other"), sys.argv[1:])})

from django.core.cache import caches  # noqa: E402: it reads the settings


def main():
    cache, other = caches["default"], caches["other"]
    cache.set("user", {"name": "Ada"}, timeout=60)
    cache.set_many({"a": 1, "b": 2})
    cache.add("visits", 1)
    other.incr("visits")
    with cache.lock("door", timeout=30):  # redis-py's Lock
        print("half", flush=True)
        time.sleep(1)
        refused = not other.lock("door", timeout=10).acquire(blocking=False)
    seen = {"user": other.get("user"), "many": other.get_many(["a", "b", "c"]),
            "visits": cache.get("visits"), "refused": refused,
            "ttl": 0 < other.ttl("user") <= 60, "deleted": other.delete_pattern("[ab]"),
            "made": cache.get_or_set("page", lambda: "text", 60)}
    cache.clear()
    seen["empty"] = other.get("user") is None
    print(json.dumps(seen))


if __name__ == "__main__":
    main()
