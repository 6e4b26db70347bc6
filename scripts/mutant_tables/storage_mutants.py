"""The mutants of checkpoints, small collections and numbers, for mutant_table.py."""

STORAGE = ("unit_storage",)
STORAGE_MUTANTS: list[tuple[str, str, str, str, tuple[str, ...]]] = [
    ("a replay keeps all its records in memory", "storage/lmdb/lmdb_engine_start.cc",
     "    if (auto done = SaveReplayed(mark); !done) return done;\n", "", STORAGE),
    ("a late checkpoint holds nobody", "storage/lmdb/lmdb_engine_checkpoints.cc",
     "return HoldDuringCheckpoint(done, used);", "return WriteHold::kNone;", STORAGE),
    ("a drop uncovers an older record", "storage/lmdb/object_buffer.cc",
     "number == 0 || !At(number).is_first", "number == 0", STORAGE),
    ("keys that come and go never end a log", "storage/lmdb/layers.cc",
     "    has_dropped_ = true;\n", "", STORAGE),
    ("rested rows stay plain", "storage/lmdb/tree/plain_table.cc",
     "stored.size() < value.mv_size", "stored.size() > value.mv_size", STORAGE),
    ("a grown index loses its recent reads", "storage/lmdb/recent_reads.cc",
     "& used_buckets_) != 0", "& used_buckets_) == 0", STORAGE),
    ("a home that holds its peers stays on duty", "cluster/health/disk_watch.cc",
     "Replicas(0).size() > 1", "Replicas(0).empty()", ("unit_simulation",)),
    ("a number that ended with a replaced sibling hashes as a live one", "storage/object.cc",
     "if (EndedWithoutExpiry(object, sibling))", "if (false)", STORAGE),
    ("an emptied side of a number counts no more", "storage/shown.cc",
     "  Join(own, version);\n", "", STORAGE),
]
