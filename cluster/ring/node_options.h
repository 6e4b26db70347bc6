// NodeOptions: a node's configuration. Only its LiveOptions change after the start. Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/code_probe.h"
#include "cluster/api/effects.h"
#include "cluster/api/release.h"
#include "cluster/api/slice_timer.h"
#include "cluster/api/types.h"
#include "cluster/ring/cluster_state.h"
#include "cluster/ring/live_options.h"

namespace cartwheel {

// The kind of Redis that a node shows to its clients.
enum class RedisMode : uint8_t { kBoth, kStandalone, kCluster };

inline constexpr std::string_view kStandaloneNeedsTogether =
    "`redis-mode standalone` needs database 0 in one slot, and this ring spreads it: use database "
    "1 with `redis-mode both`, or first run `cartwheelctl layout 0 together`";

inline constexpr std::string_view kStrictForbidsEviction =
    "the ring has strict databases, so no node may evict keys: use `maxmemory-policy noeviction`, "
    "or first turn them off with DYN.STRICT";

struct NodeOptions : LiveOptions {
  NodeId id = 0;
  Release release = kThisRelease;  // tests play other releases
  Member self;                     // id, announced addresses, zone, weight; proposed to the ring
  std::string site = std::string(kDefaultSite);
  std::vector<Address> seeds;  // bus addresses
  bool bootstrap = false;
  NodeId replaces = 0;  // at a first start: the member whose place it takes
  std::string cluster_name = "cartwheel";
  ClusterSettings settings;   // for a ring that this node makes
  TogetherSet strict;         // likewise
  uint8_t read_lease_ms = 0;  // likewise; 0: off
  ContextKey context_key{};   // likewise: random bytes that nobody can guess
  // Which of the settings were given explicitly: a join checks these against the ring's.
  bool partitions_given = false;
  bool placement_given = false;
  bool partitioner_given = false;
  bool together_given = false;
  RedisMode mode = RedisMode::kBoth;
  bool quorum_given = false;
  int64_t gossip_interval_ms = 1000;
  int64_t node_timeout_ms = 3000;
  int64_t max_clock_skew_ms = 60000;
  uint32_t siblings_warn = 25;
  // Values from this size on wait for memory (Effects::memory_wanted).
  size_t large_value_bytes = MemoryWanted::kLeastBytes;
  size_t parts_from_bytes = 256 << 10;  // a collection of this size travels in parts
  size_t chunks_from_bytes = 8 << 10;   // a string of this size changes in place
  uint64_t object_max_bytes = 1ULL << 30;
  uint64_t hints_max_bytes = 1ULL << 30;
  int64_t hints_max_age_ms = 10'800'000;
  int64_t tombstone_min_age_ms = 0;  // 0: the ring decides (Timeouts::TombstoneAgeMs)
  bool stores_in_turn = true;        // a write counts as stored without a sync
  uint64_t seed = 0;                 // of the node's own generator
  bool shares_users = false;         // the driver has clients that log in
  Stopwatch stopwatch = nullptr;     // for scripts and slices
  ProbeListener on_probe = {};       // only the simulator has one
  // Writes that this node acknowledged may be missing from the engine.
  bool may_have_lost = false;
  bool recovers = false;  // the operator wants it to run, even if it is an old copy
};

}  // namespace cartwheel
