"""The mutants of origins and cuts, for mutant_table.py.

Each breaks one rule of docs/internals/origins.md. The random histories must notice the main rules,
and a written case each of the others."""

from strict_mutants import Mutant

OBJECT = "storage/object.cc"
ORPHANS = "storage/orphans.cc"
SHOWN = "storage/shown.cc"
SUCCESSOR = "storage/successor.cc"
COUNTER = "storage/counter/counter.cc"
REPLICA = "cluster/replica/replica.cc"
COLLECTION = "storage/collection/collection.cc"


def mutant(name: str, file: str, text: str, becomes: str, test: str = "OriginRules.*") -> Mutant:
    return f"origins: {name}", file, text, becomes, ("unit_cluster", f"--gtest_filter=*{test}")


ORIGIN_MUTANTS = [
    mutant("an INCR is in no part", SUCCESSOR,
           "if (version->counts) counter->Add(write.dot, version->added);", ""),
    mutant("the last write shows", OBJECT,
           "best != nullptr && sibling.OwnOrigin().Rank() <= best->OwnOrigin().Rank()",
           "best != nullptr"),
    mutant("there are no orphans", OBJECT, "if (has_copies) MarkOrphans(mine, &theirs);", ""),
    mutant("a copy is an orphan although its origin lives", ORPHANS,
           "!std::ranges::binary_search(held, dot)", "true"),
    mutant("an orphan without increments stays a value", OBJECT,
           "if (has_copies) EmptyOrphans(mine);", ""),
    mutant("copies do not unite", SHOWN, "  UniteBases(object, view);", "  (void)&UniteBases;"),
    mutant("PERSIST loses against an expiry", OBJECT, "persists && !is_counted ? 0",
           "persists && is_counted && false ? 0"),
    mutant("an INCR without an expiry beats one", OBJECT, "persists && !is_counted ? 0",
           "persists || (is_counted && false) ? 0"),
    mutant("a program's reset keeps no parts", SUCCESSOR,
           "if (replaced != nullptr) counter->TakeAsCut(replaced->parts);", ""),
    mutant("a plain SET keeps no parts", REPLICA,
           "KeepCuts(CutsOf(current.object, version.context), &sibling);", ""),
    mutant("a later state of a part drops its cut", COUNTER,
           "other.cut_at > mine->cut_at ? other : *mine", "IsLater(other, *mine) ? other : *mine"),
    mutant("parts count only on their own base", ORPHANS, "    shared.Join(own.parts);",
           "    if (!version.is_orphan()) shared.Join(own.parts);"),
    mutant("an element's reset keeps no parts", "storage/collection/element_number.cc",
           "kept.TakeAsCut(all.parts);", ""),
    mutant("an element's last write shows", COLLECTION,
           "std::min(number.OwnOrigin().time, events_->time)", "events_->time"),

    mutant("an expiry cuts nothing", ORPHANS, "HasEnded(object, version, view))",
           "HasEnded(object, version, view) && false)", "ALateIncrement*"),
    mutant("an orphan outlives its increments", OBJECT, "SharedPartsOf(*this, view).Counts()",
           "true", "AnOrphanEnds*"),
    mutant("the last expiry decides the type", "storage/collection/liveness.cc",
           "string->OwnOrigin().time", "string->time", "AnExpiryOfAString*"),
    mutant("the number after a DEL has the old base", "storage/cell.cc",
           "if (has_cuts() && expires_at_ms() == 0) return {.base = operation()};", "",
           "AnExpiryOfADeletedCounter*"),
    mutant("a DEL does not tell its minter of the parts", REPLICA,
           "KeepCuts(version.cuts, &sibling);", "", "ADelCuts*"),
    mutant("a put with a context takes increments", REPLICA,
           "sibling.stands_apart = !version.plain;", "", "APutWith*"),
    mutant("the copy of a twin outlives a DEL", ORPHANS,
           "std::ranges::any_of(side.siblings, takes)",
           "std::ranges::any_of(side.siblings, takes) && false", "CopiesOfTwins*"),
    mutant("pruning drops the origin's actor", "cluster/repair/reaper.cc",
           " || sibling.OwnOrigin().dot.actor == actor", "", "PruningKeepsTheOrigin"),
    mutant("a total forgets the cut of its part", COUNTER, "Wrapped(named->cut + sum)", "sum",
           "AResetCountsOnceIf*"),
    mutant("copies count towards siblings-max", REPLICA,
           "{CountVersions(next), ByteSize(next)}", "{next.siblings.size(), ByteSize(next)}",
           "CopiesDoNotCount*"),
]
