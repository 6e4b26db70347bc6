// LongTurns tells a node that works from one that has failed. Some work cannot be sliced, such as
// storing all writes of one call. A node first announces such a turn to all members, with an
// *allowance*: how long it may be silent. It withdraws the notice soon after the turn. So a
// generous allowance costs time only if the machine vanishes or freezes just then.
//
// The peers keep their links to that node, and their strict databases wait for it. Other databases
// still take it for down, because any other node can serve in its place.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "cluster/shared/node_step.h"

namespace cartwheel {

struct NodeContext;
class Workspace;

// The size of some work that holds the loop.
struct TurnWork {
  size_t keys = 0;
  size_t elements = 0;
  size_t bytes = 0;

  // For storing the results of a call that has ended.
  static TurnWork OfResults(const Workspace& workspace);
  // So many bytes of plain values would get the same allowance from TransferUs.
  size_t Weight() const;
  int64_t AllowanceUs() const;
};

class LongTurns {
 public:
  explicit LongTurns(NodeContext* context) : context_(context) {}

  // --- this node's turns
  // Work with a shorter allowance needs no notice.
  int64_t LeastUs() const;
  // Call it right before the work. If it returns false, the peers have yet to hear the notice: call
  // it again in a later turn.
  bool Announce(const NodeStep& step, int64_t allowance_us);

  // --- the peers' turns
  bool HasAnnounced(NodeId peer, const Now& now) const;
  // The peers that have announced a turn, and have not repeated their notice in time.
  std::vector<NodeId> SilentPeers(const Now& now) const;
  // Without a notice: a request of this node may keep the peer silent for so long.
  void KeepLink(NodeId peer, const Now& now, int64_t allowance_us);

  void On(const NodeStep& step, NodeId from, const LongTurnNotice& notice);
  void On(const NodeStep& step, NodeId from, const LongTurnHeard& heard);
  // A process that dies closes its links, so nobody waits for its allowance.
  void OnPeerLost(NodeId peer);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return repeats_left_ > 0 ? repeat_us_ : INT64_MAX; }

 private:
  // A peer's latest notice.
  struct Heard {
    LongTurnNotice notice;
    int64_t at_us = 0;
  };

  int64_t RepeatUs() const;
  void SetAllowance(int64_t allowance_us);
  void Tell(const NodeStep& step);

  NodeContext* const context_;

  // This node's notice. All times are in mono_us. Invariant: with an allowance, repeats are left.
  int64_t allowance_us_ = 0;
  uint64_t number_ = 0;
  int repeats_left_ = 0;  // at 0, the node withdraws its notice, or stops repeating the withdrawal
  int64_t repeat_us_ = 0;
  int64_t raised_us_ = 0;        // when the allowance last rose
  std::vector<NodeId> awaited_;  // these peers have not confirmed that

  std::map<NodeId, Heard> heard_;
  std::map<NodeId, int64_t> kept_until_us_;  // of KeepLink
};

}  // namespace cartwheel
