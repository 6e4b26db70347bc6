// StatusCounters: the counters and gauges of DYN.STATUS and INFO. Counters only grow.
#pragma once

#include <array>
#include <cstdint>

namespace cartwheel {

struct StatusCounters {
  uint64_t reads = 0;  // coordinated here
  uint64_t writes = 0;
  uint64_t programs = 0;
  // These count the commands that may write, in the programs of the three counters of that name.
  uint64_t updates = 0;
  uint64_t updates_refused = 0;
  uint64_t updates_too_late = 0;
  uint64_t no_quorum = 0;
  uint64_t hedges = 0;              // further replicas asked because one was late
  uint64_t hedged_writes = 0;       // minted by another replica because one stalled
  uint64_t read_repairs = 0;        // merges sent because a replica was seen to be stale
  uint64_t leased_reads = 0;        // answered from this node's copy alone, under a lease
  uint64_t leases_revoked = 0;      // by this node, because their holder lacked a write
  uint64_t siblings_created = 0;    // writes that left more than one sibling
  uint64_t siblings_past_warn = 0;  // writes and merges that left more than siblings-warn
  uint64_t conflicts_found = 0;     // times that a copy here came into conflict
  uint64_t resolver_failures = 0;
  uint64_t resolver_last_failure = 0;  // in ms since 1970; 0: never
  uint64_t clock_amnesia = 0;          // marks cleared because this node had forgotten its own dots
  uint64_t clock_skew_refused = 0;     // peer clocks too far ahead to follow
  uint64_t messages_received = 0;
  uint64_t messages_unknown = 0;
  uint64_t messages_bad = 0;
  uint64_t states_refused = 0;  // cluster states of others that broke the rules
  uint64_t mint_retries = 0;
  uint64_t asked_again = 0;        // stages that asked their nodes twice, as no others were left
  uint64_t timeouts_widened = 0;   // because this node was late itself
  uint64_t pauses = 0;             // long pauses of this node
  uint64_t stalls = 0;             // stalls of peers
  uint64_t nodes_lost = 0;         // times that a peer was taken for down
  uint64_t programs_refused = 0;   // peers' programs refused because too many were in flight
  uint64_t mints_too_late = 0;     // requests refused because they had waited too long
  uint64_t programs_too_late = 0;  // the same
  uint64_t rounds_refused = 0;     // by the peers, so that they ran again
  uint64_t rounds_voided = 0;
  uint64_t programs_recovered = 0;  // their home was silent, and witnesses knew their outcome
  uint64_t programs_repeated = 0;   // NodeOptions::at_least_once
  uint64_t pops_put_back = 0;       // their coordinator died, and their clients may not have them
  uint64_t pops_repeated = 0;  // a lost home may have run them, and no other node had the write
  uint64_t merges_too_late = 0;
  uint64_t sloppy_reads = 0;        // reads that fewer than R replicas answered
  uint64_t reads_behind = 0;        // reads that had to count a node that may have lost data
  uint64_t mints_passed_on = 0;     // mints that this node passed on while catching up
  uint64_t sloppy_writes = 0;       // acknowledged with the help of fallbacks
  uint64_t hints_stored = 0;        // writes that this node took for others
  uint64_t hints_refused = 0;       // because this node had no room
  uint64_t hints_delivered = 0;     // hints dropped because their replica, and W in all, hold them
  uint64_t hints_bytes_sent = 0;    // handoff of hints and left-overs, questions included
  uint64_t hints_given_up = 0;      // too old or too many; W replicas hold them
  uint64_t strict_elections = 0;    // that this node has won
  uint64_t strict_copies = 0;       // that this node has completed as a follower
  uint64_t strict_mismatches = 0;   // writes that did not fit an intact record
  uint64_t tombstones_dropped = 0;  // dead versions that all replicas had and nobody needs
  uint64_t contexts_pruned = 0;
  uint64_t left_overs_moved = 0;  // left-overs that were handed over and dropped
  // Reads that saw 1, 2, 3, and 4 or more versions (Dynamo, section 6.3).
  std::array<uint64_t, 4> reads_by_siblings{};
  // Large collections, which travel in parts (docs/internals/large-collections.md).
  uint64_t pulls = 0;
  uint64_t pulls_broken_off = 0;
  uint64_t parts_bytes_sent = 0;  // questions and answers

  // Disks (docs/internals/storage.md).
  uint64_t disk_full_refusals = 0;  // values refused because the engine is full
  uint64_t cold_waits = 0;          // rounds and messages that waited for a read from the disk
  uint64_t elements_lost = 0;       // with a damaged page, while no other replica existed
  uint64_t records_set_aside = 0;   // damaged records that were dropped for others to repair
  uint64_t scrub_records = 0;       // records the scrub has looked at
  uint64_t scrub_rot_found = 0;     // those that were damaged
  uint64_t leaf_sums_mended = 0;    // Merkle leaves whose sum was not that of their records
  // These count the comparisons that this node began. The bytes also include its answers to peers.
  uint64_t anti_entropy_last = 0;  // the end of the last one, in ms since 1970; 0: never
  uint64_t anti_entropy_rounds = 0;
  uint64_t anti_entropy_keys_repaired = 0;
  uint64_t anti_entropy_bytes_sent = 0;
  // A cache.
  uint64_t keys_brought_back = 0;  // from other replicas, by reads and programs
  uint64_t miss_notes_taken = 0;   // each has emptied a cell (cluster/replica/floors.h)
  // A ring in motion.
  uint64_t transfer_keys = 0;  // fetched
  uint64_t transfer_bytes_received = 0;
  uint64_t transfer_bytes_sent = 0;
  // Sites.
  uint64_t site_bytes_sent = 0;     // writes and questions, as compressed
  uint64_t site_bytes_dropped = 0;  // by the queues
  uint64_t site_keys_repaired = 0;  // sent by comparisons
  uint64_t site_calls = 0;          // sent to a home site
  // Gauges.
  uint64_t transfers = 0;      // partitions that this node has still to fetch
  uint64_t to_fetch = 0;       // those that no source has given yet: nearly all of the work
  uint64_t may_have_lost = 0;  // 1: this node's answers count only if too few others answer
  uint64_t foreign_rings = 0;  // of this name, which this node has met lately
  uint64_t operations_in_flight = 0;
  uint64_t hints_pending = 0;
  uint64_t hints_pending_bytes = 0;
  uint64_t tombstones_pending = 0;  // old enough, but without agreement so far
};

}  // namespace cartwheel
