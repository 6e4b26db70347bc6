// The options that a running node can change (Node::Reconfigure). Plain data.
#pragma once

#include <cstdint>

#include "base/memory_budgets.h"
#include "cluster/api/effects.h"
#include "commands/execution.h"

namespace cartwheel {

// The core takes these as the user gives them, so the server's Options has the same fields. A new
// one needs a field here, and a row in server/options/option_table.cc.
struct PlainOptions {
  int64_t replica_timeout_ms = 500;
  int64_t hedge_delay_ms = 20;
  bool at_least_once = false;  // a program that a lost home may have run goes to the next home
  uint64_t repair_rate_bytes = 16ULL << 20;    // per second, for anti-entropy and for hints
  uint64_t transfer_rate_bytes = 64ULL << 20;  // per second, for partitions that move
  uint64_t site_buffer_bytes = 64ULL << 20;    // may wait here for one other site
  // commands/notification.h. A peer may change them, so the core reads
  // RingSubscriptions::event_flags.
  uint32_t notifications = 0;
  bool hides_keys_in_log = false;
};

// The server computes the further fields from its options (server/options/node_setup.h).
struct LiveOptions : PlainOptions {
  int64_t upgrade_delay_ms = 3'600'000;  // 0: only DYN.UPGRADE raises the level
  ProgramSettings programs;              // the node sets `level`, `scripts` and `pages` itself
  Evicts evicts = Evicts::kNothing;
  uint64_t index_bytes = 0;  // the bound on all search indexes of this node; 0: none
  MemoryBudgets budgets;
};

}  // namespace cartwheel
