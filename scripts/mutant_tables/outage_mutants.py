"""The mutants of outages, of FORCE and of backups of strict databases, for strict_mutants.py."""

WATCH = "cluster/health/outage_watch.cc"
SEEDS = ("cartwheel-sim", "--strict", "--seeds", "200", "--seconds", "3", "--failures", "1")

OUTAGE_MUTANTS: list[tuple[str, str, str, str, tuple[str, ...]]] = [
    ("outage: a database with a majority counts as serving", WATCH,
     "!lane->LacksReply() && ", "", SEEDS),
    ("outage: only a client's command ends it", WATCH,
     "lane->Add({}, {strict::CallKind::kSync});", "(void)lane;", SEEDS),
    ("outage: FORCE answers before the database serves", "cluster/strict/force_check.cc",
     "if (lane->SerialAfter(wait->first_call)) return true;", "return true;", SEEDS),
    ("outage: a forced backup takes the worst copy", "cluster/backup/forced_plan.cc",
     "one.rank > best->rank", "one.rank < best->rank", SEEDS),
]
