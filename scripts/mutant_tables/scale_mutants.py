"""The mutants of far reads, layouts, arcs and spread homes, for scripts/mutants."""

from strict_mutants import Mutant

READS = "cluster/quorum/reads/far_reads.cc"
DRIVER = "cluster/strict/switch/switch_driver.cc"
LAYOUTS = "cartwheel-sim", "--layouts", "--seeds", "20", "--seconds", "4", "--failures", "1"


def story(test: str) -> tuple[str, ...]:
    return "unit_simulation", f"--gtest_filter=*{test}*"


SCALE_MUTANTS: list[Mutant] = [
    ("scale: a far read forgets the earlier one", READS,
     "if (read->earlier != nullptr) Inc", "if (false) Inc", story("ALaterReadAwaits")),
    ("scale: any hash confirms a value", READS,
     "hash != read->found.hash", "false", story("AnotherHashBrings")),
    ("scale: nobody searches a closed database", DRIVER,
     "kSeal,    kFindKey, ", "kSeal, ", LAYOUTS),
    ("scale: a new layout flushes nothing", DRIVER,
     "switch_->flush_time = figure;", "switch_->flush_time = 0;", LAYOUTS),
    ("scale: arcs change their homes without a motion", "cluster/ring/ring.cc",
     "if (has_arcs) return", "if (has_arcs && a.empty()) return",
     ("unit_cluster", "--gtest_filter=PlacementArcs.*")),
    ("scale: a chosen home swings back", "cluster/strict/home_return.cc",
     "election_->is_chosen()", "false", story("OperatorsChoice")),
    ("scale: a sick home swings back", "cluster/strict/database.cc",
     "has_given_way = true", "has_given_way = false", story("ThatGaveWay")),
]
