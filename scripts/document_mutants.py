"""The mutants of documents, filters, listings and search, for scripts/mutants."""

from scale_mutants import story
from strict_mutants import Mutant

COLLECTION = "storage/collection/collection.cc"
ROOTS = "storage/collection/roots.cc"
DOCUMENTS = "cartwheel-sim", "--documents", "--seeds", "60", "--seconds", "20", "--failures", "1"

DOCUMENT_MUTANTS: list[Mutant] = [
    ("documents: a flushed root stays", ROOTS,
     "return HasRootedKind(object) &&", "return false &&", DOCUMENTS),
    ("documents: only the newest entry shows", COLLECTION,
     "HideEnded(view_", "element.entries.resize(1); HideEnded(view_", DOCUMENTS),
    ("documents: a tombstone spares nothing", ROOTS, "if (spared.empty())", "if (true)",
     ("unit_storage", "--gtest_filter=Roots.*")),
    ("documents: the sweep takes an early patch", COLLECTION,
     "return DeleteEmpty(object_, events_);", "return Purge();",
     ("unit_storage", "--gtest_filter=Roots.*")),
    ("filters: a block shows one entry", "commands/bloom/filter.cc",
     "block[at] |= static", "block[at] = static", ("unit_commands", "--gtest_filter=BloomTest.*")),
    ("streams: ACKED takes a late entry", "commands/streams/stream_references.cc",
     " || unmarked_late_.contains(place)", "", ("unit_commands", "--gtest_filter=*AckedSpares*")),
    ("listings: a replica scans before it knows a flush", "cluster/node/node_dispatch.cc",
     "(kScans ||", "((kScans && false) ||", story("LacksAHashWhoseFlush")),
    ("listings: a copy with gaps decides", "cluster/requests/ranges/listed_key.cc",
     "rest.applied.Subtract(others_lack_);", "", story("GotOnlyARemoval")),
]
