// Plan: previews the data that a change of the ring would move (DYN.PLAN). Pure functions of the
// cluster state.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "cluster/api/types.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel {

struct Plan {
  struct Share {
    NodeId node = 0;  // 0: the one that would join
    uint32_t before = 0;
    uint32_t after = 0;

    bool operator==(const Share&) const = default;
  };

  uint32_t partitions_moved = 0;  // partitions that get a new replica
  uint64_t replicas_gained = 0;   // new replicas, over all partitions
  uint32_t zones_violated = 0;    // partitions whose replicas end up in too few zones
  std::vector<uint8_t> gains;     // new replicas of each partition
  std::vector<Share> shares;      // partitions that each node owns, by id
};

// Compares two settled states with the same partitions. A partition has too few zones if two
// replicas share one while another is unused.
Plan WhatMoves(const ClusterState& before, const ClusterState& after);

// These plan from the state in which the current motion ends. They refuse a change with the same
// error as the ring. Under `placement tokens` a joiner's share depends on its id, so the plan of a
// join is only an example.
Result<Plan> PlanJoin(const ClusterState& state, std::string_view zone,
                      uint32_t weight_thousandths);
Result<Plan> PlanLeave(const ClusterState& state, NodeId leaver);
Result<Plan> PlanRemove(const ClusterState& state, NodeId gone);
Result<Plan> PlanPlacement(const ClusterState& state, PlacementStrategy strategy);

}  // namespace cartwheel
