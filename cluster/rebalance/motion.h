// Motion moves a ring in motion from phase to phase (docs/internals/ring.md). The
// cluster state decides the phases. A phase ends after these reports:
//   fetch   Every gainer has fetched and synced its partitions (cluster/rebalance/transfer.h).
//           In a cache, its refill has ended, too (cluster/cache/refill.h).
//   switch  Enough old replicas of each moving partition know of the switch, and have finished
//           their earlier rounds. Every read quorum of the old ring then includes one of them.
// Gainers also need their copies of strict databases. The switch also needs a batch of each such
// database that both placements have chosen.
//
// A node repeats its report to a few members until the phase is over. Of the members with all
// reports, the one with the lowest id proposes the end. Finally, a leaving member departs once it
// holds nothing.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/membership/membership.h"
#include "cluster/messages/messages.h"
#include "cluster/programs/shared/hand_over.h"
#include "cluster/rebalance/transfer.h"
#include "cluster/shared/node_context.h"
#include "cluster/strict/databases.h"

namespace cartwheel {

class Motion {
 public:
  Motion(NodeContext* context, Membership* membership, const Transfer* transfer,
         const HandOver* hand_over, strict::Databases* strict)
      : context_(context),
        membership_(membership),
        transfer_(transfer),
        hand_over_(hand_over),
        strict_(strict) {}

  void OnPlacementChanged(const NodeStep& step);
  void OnReport(const NodeStep& step, NodeId from, const MotionReport& report);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;  // in mono_us

  // The nodes that the phase waits for, as far as this node has heard. In a ring at rest, the nodes
  // that this node needs in order to depart.
  std::vector<NodeId> WaitsFor() const;

 private:
  static constexpr size_t kMostListeners = 16;
  static constexpr int64_t kPollUs = 20'000;
  static constexpr int64_t kRankUs = 300'000;

  bool HasReported(NodeId node) const;
  // Whether this node has a part in the phase, and whether it has done that part.
  bool HasPart() const;
  bool HasDonePart();
  void Note(NodeId node);
  bool IsOver() const;
  void Report(const NodeStep& step);
  void Depart(const NodeStep& step);

  NodeContext* context_;
  Membership* membership_;
  const Transfer* transfer_;
  const HandOver* hand_over_;
  strict::Databases* strict_;
  std::vector<NodeId> gainers_;
  std::vector<NodeId> reported_;  // the nodes that have reported in this placement version
  int64_t report_us_ = 0;
  int64_t over_us_ = 0;  // when this node learned that the phase is over; 0: it is not
  int64_t next_us_ = 0;
};

}  // namespace cartwheel
