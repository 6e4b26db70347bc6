"""Django's cache with the settings of docs/recipe-cache.md. It runs one step, and prints a result.
    python3 recipe_cache.py SETTINGS_FILE serve END_FILE | fill"""

import json
import os
import runpy
import sys
import time
from typing import Any

from django.conf import settings
from django.core.cache import caches

PAGES = {f"page:{number}": f"text {number}" for number in range(300)}
BATCHES = 900
BATCH = 10


def serve(cache: Any, end_file: str) -> dict[str, Any]:
    """A node dies after `half`, and before the file exists."""
    def visit(number: int) -> bool:
        """It has so many keys that each node holds some."""
        written = {f"visit:{key}": number for key in range(30)}
        cache.set_many(written, 600)
        return bool(cache.get_many(written) == written)

    cache.set_many(PAGES, 600)
    print("half", flush=True)
    visits = failed = 0
    longest, last = 0.0, time.monotonic()
    is_over = False
    while not is_over:
        has_died = os.path.exists(end_file)
        visits += 1
        if visit(visits):
            longest, last = max(longest, time.monotonic() - last), time.monotonic()
            is_over = has_died
        else:
            failed += 1
    hits = sum(cache.get(key) == text for key, text in PAGES.items())
    cache.set_many(dict.fromkeys(PAGES, "new"), 600)
    cache.add("count", 1)
    return {"hits": hits, "new": list(cache.get_many(PAGES).values()).count("new"),
            "count": cache.incr("count"), "deleted": cache.delete_pattern("page:1?"),
            "failed": failed, "longest pause": round(longest, 2)}


def fill(cache: Any) -> dict[str, Any]:
    """Writes more than the ring holds, and counts the keys that can be read."""
    batches = [[f"page:{batch}:{number}" for number in range(BATCH)] for batch in range(BATCHES)]
    for keys in batches:
        cache.set_many(dict.fromkeys(keys, "v" * 15_000), 600)
    return {"written": BATCHES * BATCH,
            "held": sum(len(cache.get_many(keys)) for keys in reversed(batches))}


def main() -> None:
    file, step, *arguments = sys.argv[1:]
    given = runpy.run_path(file)
    settings.configure(**{name: value for name, value in given.items() if name.isupper()})
    cache = caches["default"]
    print(json.dumps(serve(cache, *arguments) if step == "serve" else fill(cache)))


if __name__ == "__main__":
    main()
