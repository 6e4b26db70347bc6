// Drain moves all writes from where they have stopped to where they go on: those of a closed
// database to its new home site, or those of a leaving site to all others. Each member takes two
// steps, and reports each to all:
//   1. It is *quiet* when its own writes have ended, and it keeps none for another node. For a
//      strict database, it must know of a batch that both sites have chosen.
//   2. When its whole site is quiet, it compares all that it holds. It is then *drained*.
// When all have reported that, the ring opens the databases, or removes the site. No node leads,
// and each new epoch begins the drain anew.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "cluster/membership/membership.h"
#include "cluster/repair/handoff.h"
#include "cluster/requests/coordinator.h"
#include "cluster/sites/home/caller.h"
#include "cluster/sites/link/link.h"
#include "cluster/strict/databases.h"

namespace cartwheel::sites {

class Drain {
 public:
  // All of these outlive this.
  struct Uses {
    Membership* membership;
    Coordinator* coordinator;
    const Handoff* handoff;
    strict::Databases* strict;
    const Caller* caller;
    Links* links;
  };
  Drain(NodeContext* context, const Uses& uses) : context_(context), uses_(uses) {}

  void OnState(const NodeStep& step);
  void OnReport(const NodeStep& step, NodeId from, const DrainReport& report);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return next_us_; }

 private:
  using Stage = DrainReport::Stage;

  bool HasReached(NodeId node, Stage stage) const;
  bool IsQuiet(const NodeStep& step);
  bool IsSiteQuiet() const;
  void Demand();
  bool HasCompared() const;
  bool IsOver() const;
  bool HasEnoughReplicas(uint16_t slot) const;
  void Report(const NodeStep& step);

  NodeContext* context_;
  Uses uses_;
  std::vector<uint32_t> closed_;
  bool leaves_ = false;  // this node's site
  int64_t began_us_ = 0;
  std::map<NodeId, Stage> stages_;
  std::optional<std::map<uint8_t, uint64_t>> demands_;  // by site
  int64_t report_us_ = 0;
  int64_t over_us_ = 0;
  int64_t next_us_ = INT64_MAX;
};

}  // namespace cartwheel::sites
