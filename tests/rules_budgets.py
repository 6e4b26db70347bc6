"""Rule 11 of rules_test.py: a large size in a node's code belongs to the table of budgets."""

import re
from collections.abc import Iterator

TABLE = "base/memory_budgets.h"
# Smaller sizes are those of batches, slices and pages.
MOST_BYTES = 8 << 20
# These run in cartwheelctl, or have the defaults of options that users set.
FREE = ("ctl/", TABLE, "server/options/options.h", "cluster/ring/live_options.h",
        "cluster/ring/node_options.h", "cluster/replica/replica_limits.h")
# File: its large sizes that bound no memory, or only repeat the default of an option.
EXCUSED = {
    "cluster/api/rate_limit.h": "kMostBytes",
    "commands/execution.h": "max_value_bytes max_key_bytes",
    "io/network/stream.cc": "kMostBufferBytes",
    "migration/command_stream.cc": "max_bulk_bytes",
    "protocol/input_buffer.cc": "kEarnestBytes",
    "protocol/reply_parser.cc": "kMaxBlobBytes",
    "protocol/request_parser.cc": "kMinCeilingBytes kMaxCeilingBytes",
    "protocol/request_parser.h": "max_bulk_bytes max_command_bytes",
    "server/backup/saver.cc": "kSpareDiskBytes",
    "server/connections/bus_link.cc": "kFrameSlackBytes",
    "server/memory/large_blocks.cc": "kOversizeBytes",
    "storage/disk_reads.h": "kLargeValueBytes",
    "storage/lmdb/disk_reserve.cc": "kRoomyBytes",
    "storage/lmdb/lmdb_engine.h": "least_shrink_bytes segment_bytes reserve_bytes map_bytes",
    "storage/lmdb/lmdb_engine_open.cc": "kMostChangeBytes",
    "storage/lmdb/log/log.h": "segment_bytes",
    "storage/lmdb/readers.cc": "kMostBytes",
    "storage/lmdb/tree/tree_shrink.cc": "kSpareDiskBytes",
    "values/rdb/value_cutter.h": "most_bytes",
}
DEFINITION = re.compile(r"\b(\w*[bB]ytes\w*)\s*(?:=(?!=)|\{)([^;]*);")
NUMBER = r"(?:\w+\{)?\b(\d[\d']*)[uUlL]*\b\}?"
# A number with its shift or its factors, as in size_t{3} << 29, 64 * 1024 * 1024 and 16 * kMiB.
SIZE = re.compile(rf"{NUMBER}(?:\s*<<\s*(\d+))?((?:\s*\*\s*\d[\d']*)*)")


def sizes_in(text: str) -> Iterator[int]:
    for number, shift, factors in SIZE.findall(text.replace("kMiB", str(1 << 20))):
        size = int(number.replace("'", "")) << int(shift or 0)
        for factor in factors.split("*")[1:]:
            size *= int(factor.replace("'", ""))
        yield size


def budget_findings(path: str, code: str) -> Iterator[tuple[int, str]]:
    if path.startswith(FREE):
        return
    for match in DEFINITION.finditer(code):
        name, value = match.groups()
        if name not in EXCUSED.get(path, "").split() and max([0, *sizes_in(value)]) > MOST_BYTES:
            yield code.count("\n", 0, match.start()) + 1, f"{name} belongs to {TABLE}"
