// What a node says of its own state: to its peers in each pong, and to operators
// (docs/internals/health.md). Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace cartwheel {

// The driver measures these. The core only carries them to the peers.
struct Usage {
  uint64_t commands_per_s = 0;
  uint64_t median_us = 0;  // of those commands
  uint64_t p99_us = 0;
  uint64_t clients = 0;
  uint64_t keys = 0;  // this node's copies
  uint64_t memory_bytes = 0;
  uint64_t disk_bytes = 0;
  uint64_t disk_free_bytes = 0;

  bool operator==(const Usage&) const = default;
};

// The search indexes of one node.
struct IndexTotals {
  uint64_t count = 0;
  uint64_t building = 0;
  uint64_t past_memory = 0;
  uint64_t bytes = 0;

  bool operator==(const IndexTotals&) const = default;
};

struct ConflictTotals {
  uint64_t copies = 0;              // that are in conflict on one node
  uint64_t resolver_failed_ms = 0;  // since 1970; 0: never

  bool operator==(const ConflictTotals&) const = default;
};

// Where a node serves its console, at the host that it announces.
struct ConsolePort {
  uint16_t port = 0;  // 0: it has none
  bool has_tls = false;

  bool operator==(const ConsolePort&) const = default;
};

// What only the process knows, and its peers must hear at once.
struct Notices {
  uint64_t certificate_end_s = 0;  // since 1970; 0 without certificates
  uint64_t stop_asked_ms = 0;      // since 1970: from then on a supervisor waits to stop the node
  uint64_t cross_slot_db = 0;      // 1 + the first spread database that has given -CROSSSLOT, or 0
  IndexTotals indexes = {};
  ConflictTotals conflicts = {};
  uint64_t crowding_db = 0;  // 1 + the unsharded database that fills it beside idle nodes, or 0
  ConsolePort console = {};
  uint64_t named_master = 0;  // server/sentinel/named_master.h; 0: there has been none

  bool operator==(const Notices&) const = default;
};

struct Vitals {
  // With greater numbers, a pong's head could outgrow its room.
  static constexpr uint64_t kMost = (uint64_t{1} << 49) - 1;

  bool is_known = false;    // false until the member has told them
  bool catches_up = false;  // it is off duty, may lack writes, or has yet to compare with a peer
  bool hands_over = false;  // it holds hints for a live node
  bool is_full = false;     // its disk or its memory takes no values
  uint16_t misses = 0;      // members that it takes for down
  uint16_t to_fetch = 0;    // partitions of which it has yet to get a first copy
  uint64_t hints = 0;
  Usage usage;
  Notices notices = {};
  bool has_outage = false;   // some database keeps failing its clients
  bool disk_stalls = false;  // while those of its peers work

  bool operator==(const Vitals&) const = default;
};

// A database that does not serve this node's clients.
struct Outage {
  uint32_t db = 0;
  std::string reason;  // for people: the cause, and the way out
  // If all databases of a node have such an outage, the node is not ready.
  bool affects_readiness = false;
};

// Each text is a reason for people. It is empty if nothing is in the way.
struct Health {
  std::string why_not_serving;           // clients had better use another node
  std::string why_not_ready;             // the same, or full nodes refuse the writes
  std::string why_not_safe;              // to stop this node
  bool is_never_safe = false;            // waiting does not help: the quorums need every replica
  bool stops_with_all = false;           // supervisors wait to stop every live member
  uint32_t partitions_short = 0;         // with fewer than N live replicas
  uint32_t partitions_below_quorum = 0;  // with fewer than R or W
  std::vector<Outage> outages;
};

}  // namespace cartwheel
