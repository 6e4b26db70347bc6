// HeldAnswers delays the answer to a write that a fallback has acknowledged in a replica's place.
// That replica may still vouch for the previous version, as long as its leases last
// (cluster/cache/cache_watch.h). The answer leaves when the replica has lost its leases, or has
// taken its notes. See docs/decisions/0023-a-cache.md.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "cluster/context/node_context.h"

namespace cartwheel {

class HeldAnswers {
 public:
  explicit HeldAnswers(NodeContext* context) : context_(context) {}

  // This node asks the peer for a lease, or gives it one.
  void OnAsked(NodeId peer, int64_t now_us);
  void OnGranted(NodeId peer, int64_t now_us);
  void Forget(NodeId peer) { peers_.erase(peer); }
  // MissesResponse::lapses.
  std::string Lapses(int64_t now_us) const;
  void OnResponse(const NodeStep& step, NodeId from, const MissesResponse& response);
  // This node has taken all notes that its peers had at that time.
  void set_informed_us(int64_t us) { informed_us_ = us; }

  // Takes NodeContext::sloppy_answers, and lets the overdue answers go.
  void Finish(const NodeStep& step);
  // Releases all answers that need not wait any longer.
  void Release(const NodeStep& step);
  bool empty() const { return held_.empty(); }
  int64_t NextDeadline() const;  // in mono_us

 private:
  struct Peer {
    int64_t granted_us = 0;  // when this node last gave it a lease
    int64_t unanswered = 0;  // questions since its last answer
    // Its last answer, in this node's time.
    int64_t asked_us = 0;
    int64_t informed_us = 0;
    std::map<NodeId, int64_t> lapsed_us = {};  // when the leases that it gave had ended
  };

  bool HasLostLeases(NodeId node, int64_t now_us) const;
  bool IsInformed(NodeId node, int64_t since_us) const;
  bool MayLeave(const SloppyAnswer& held, int64_t now_us) const;

  NodeContext* context_;
  std::map<NodeId, Peer> peers_;
  int64_t informed_us_ = 0;
  std::deque<SloppyAnswer> held_;  // the oldest first
};

}  // namespace cartwheel
