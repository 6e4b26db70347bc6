"""The mutants of documents, filters, listings and search, for scripts/mutants."""

from scale_mutants import story
from strict_mutants import Mutant

COLLECTION = "storage/collection/collection.cc"
ROOTS = "storage/collection/roots.cc"
DOCUMENTS = "cartwheel-sim", "--documents", "--seeds", "60", "--seconds", "20", "--failures", "1"
SEARCH = "cartwheel-sim", "--search", "--seeds", "60", "--seconds", "10", "--failures", "1"
LOCAL_SEARCH = "cluster/search/local_search.cc"
KEPT_INDEX = "cluster/search/kept_index.cc"

DOCUMENT_MUTANTS: list[Mutant] = [
    ("documents: a flushed root stays", ROOTS,
     "flushed_before && HasRootedKind(object)", "flushed_before && false",
     ("unit_cluster", "--gtest_filter=FlushSweepTest.*")),
    ("documents: only the newest entry shows", COLLECTION,
     "if (element->IsBare()) element->entries.clear();",
     "if (element->entries.size() > 1 && IsRooted(kind_)) element->entries.resize(1);", DOCUMENTS),
    ("documents: an expired root stays beside a live one", "storage/collection/liveness.cc",
     "KeepEntries(name.kind,", "if (events == nullptr) KeepEntries(name.kind,",
     ("unit_storage", "--gtest_filter=Roots.*")),
    ("documents: a tombstone spares nothing", ROOTS, "!can_spare", "true",
     ("unit_storage", "--gtest_filter=Roots.*")),
    ("documents: the sweep takes an early patch", COLLECTION,
     "return DeleteEmpty(object_, events_);", "return Purge();",
     ("unit_storage", "--gtest_filter=Roots.*")),
    ("filters: a block shows one entry", "commands/bloom/layer_bits.cc",
     "block[at] |= static", "block[at] = static", ("unit_commands", "--gtest_filter=BloomTest.*")),
    ("streams: ACKED takes a late entry", "commands/streams/stream_references.cc",
     " || unmarked_late_.contains(place)", "", ("unit_commands", "--gtest_filter=*AckedSpares*")),
    ("listings: a replica scans before it knows a flush", "cluster/node/node_dispatch.cc",
     "(kScans ||", "((kScans && false) ||", story("LacksAHashWhoseFlush")),
    ("listings: a copy with gaps decides", "cluster/quorum/ranges/listed_key.cc",
     "rest.applied.Subtract(others_lack_);", "", story("GotOnlyARemoval")),
    ("search: one replica covers a partition", "cluster/search/covering_set.cc",
     "clamp<size_t>(replicas, 1, r_)", "clamp<size_t>(replicas, 1, 1)", SEARCH),
    ("search: a query does not wait for the index", LOCAL_SEARCH,
     "!index->IsCurrent()", "false", SEARCH),
    ("search: a flush keeps the rows", KEPT_INDEX,
     "view.flushed_before != view_.flushed_before", "false", SEARCH),
    ("search: no row expires", KEPT_INDEX, "row->until_ms <= view_.wall_ms", "false", SEARCH),
    ("search: refuted hits are not replaced", "cluster/search/candidates.cc",
     "wanted == 0", "true", story("EachReplicaHasAnOutdatedBest")),
    ("search: rights hide nothing", LOCAL_SEARCH, "!IsReadable(turn, row.key)", "false", SEARCH),
    ("search: a home shows a changed hit", LOCAL_SEARCH,
     "index.HasChanged(key.position)", "index.HasChanged({})", story("SeesNoHalfOfATransaction")),
    ("search: a home answers before its barrier", LOCAL_SEARCH,
     "if (!barrier_->has_value()) return MatchesStatus::kWorks;",
     "if (!barrier_->has_value()) return MatchesStatus::kDone;", story("WriteThatLacksAMajority")),
]
