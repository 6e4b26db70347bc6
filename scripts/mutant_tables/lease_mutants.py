"""The mutants of read leases. Each breaks a rule of docs/internals/leases.md."""

GRANTS = "cluster/leases/grants.cc"
HELD = "cluster/leases/held_leases.cc"
WAITS = "cluster/quorum/writes/holder_waits.cc"
READS = "cluster/quorum/reads/leased_reads.cc"
LEASES = "cartwheel-sim", "--leases", "--seeds", "160", "--seconds", "10", "--failures", "1"
RULES = "unit_cluster", "--gtest_filter=*ReadLeases*"

LEASE_MUTANTS = [
    ("leases: the holder counts from the grant's arrival", HELD,
     "lease.until_us = asked_us + ", "lease.until_us = step.now.mono_us + ", LEASES),
    ("leases: the grantor allows for no drift", GRANTS,
     "now_us + WithDriftUs(context_->state->ReadLeaseUs());",
     "now_us + context_->state->ReadLeaseUs() * 9 / 10;", LEASES),
    ("leases: a copy counts before its holders have the write", WAITS,
     "if (write->HasStored(copy.node)) return;", "return;", LEASES),
    ("leases: a write waits until the holder is idle", WAITS,
     "if (debt.state == State::kRevoked || (!is_lost && now_us < debt.due_us)) continue;",
     "if (now_us >= debt.due_us) debt.due_us = now_us + 1000; continue;", LEASES),
    ("leases: a copy counts before the last grant has run out", WAITS,
     "debt->due_us = now.mono_us + WithDriftUs(left_us);", "debt->due_us = now.mono_us;", LEASES),
    ("leases: a term goes on after its end", GRANTS,
     "grant.term = context_->NewOperation();",
     "if (grant.term == 0) grant.term = context_->NewOperation();", LEASES),
    ("leases: a lease is enough, without a proof", HELD,
     "if (!proves(found->second)) continue;", "", LEASES),
    ("leases: proofs outlive their term", HELD,
     "lease->is_proven.assign(ring.partition_count(), false);",
     "lease->is_proven.resize(ring.partition_count(), false);", LEASES),
    ("leases: a comparison from before the term is a proof", HELD,
     "has_all_of(grantor, lease.since_us)", "has_all_of(grantor, 0)", LEASES),
    ("leases: a grantor that may have lost writes proves a partition", GRANTS,
     "if (!context_->IsBehind(slot)) PutVarint", "PutVarint", RULES),
    ("leases: a holder that has lost a record reads alone", HELD,
     " || context_->IsBehind(slot)) return false;", ") return false;", RULES),
    ("leases: a lease also serves a read with its own R", "cluster/quorum/reads/reads.h",
     "context_->MayLease(read.r);", "context_->MayLease(0);", LEASES),
    ("leases: a read passes the open quorum read of its key", READS,
     "if (open.asking != 0) {", "if (false) {", LEASES),
    ("leases: a restarted grantor names no holders", "cluster/node/node.cc",
     "if (!control.empty()) parts->context.grants.DoubtEarlierRun(now);", "", LEASES),
    ("leases: a restarted grantor uses its terms again", GRANTS,
     "grant.term = context_->NewOperation();", "++grant.term;", RULES),
    ("leases: a switch goes on while leases run", "cluster/membership/changes/decider.cc",
     "if (!ring_.state().HasHadReadLeases()) return Submit", "return Submit", RULES),
    ("leases: a dead minter's SET reaches no holder", "cluster/quorum/writes/write_batches.cc",
     "  SendWrites(step, *batch);", "",
     ("cartwheel-sim", "--leases", "--seeds", "1000", "--seconds", "0", "--failures", "1")),
    ("leases: a flush is answered while leases run", "cluster/membership/changes/decider.cc",
     "state->HasHadReadLeases(), leaves_out", "false, leaves_out", LEASES),
    ("leases: a cache serves copies from before the term", HELD,
     "if (time_of() <= lease.began_time) return false;", "", LEASES),
]
