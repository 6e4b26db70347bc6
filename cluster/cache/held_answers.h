// HeldAnswers delays the answer to a write that a replica may have missed. While that replica has
// leases, it may still vouch for the previous version. So the answer waits until the replica has no
// lease, or has received its miss note. It waits for one and a half leases at most.
// cluster/cache/cache_watch.h defines the terms.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "cluster/cache/relayed_notes.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class HeldAnswers {
 public:
  HeldAnswers(NodeContext* context, const RelayedNotes* relayed)
      : context_(context), relayed_(relayed) {}

  // This node asks the peer for a lease, or gives it one.
  void OnAsked(NodeId peer, int64_t now_us);
  void OnGranted(NodeId peer, int64_t now_us);
  // The peer gives that lease back. Returns false if it had none.
  bool OnReturned(NodeId peer, int64_t now_us);
  void Forget(NodeId peer) { peers_.erase(peer); }
  // Encodes MissesResponse::lapses: the peers whose last lease from this node has ended.
  std::string Lapses(int64_t now_us) const;
  void OnResponse(const NodeStep& step, NodeId from, const MissesResponse& response);
  // This node has received all notes that its peers had at that time.
  void set_informed_us(int64_t us) { informed_us_ = us; }

  // Takes the new answers from NodeContext::sloppy_answers. Releases those that need not wait, and
  // those that have waited too long.
  void Finish(const NodeStep& step);
  // Releases all answers that need not wait any longer.
  void Release(const NodeStep& step);
  bool empty() const { return held_.empty(); }
  int64_t NextDeadline() const;  // in mono_us

 private:
  struct Peer {
    int64_t granted_us = 0;  // when this node last gave it a lease
    int64_t unanswered = 0;  // MissesRequests to the peer since its last response
    // From the peer's last MissesResponse, by this node's clock.
    int64_t asked_us = 0;     // when this node sent the request
    int64_t informed_us = 0;  // the peer has received all notes that its peers had then
    std::map<NodeId, int64_t> lapsed_us = {};  // when its last lease to each node ended
  };

  bool HasLostLeases(NodeId node, int64_t now_us) const;
  bool IsInformed(NodeId node, int64_t since_us) const;
  bool MayLeave(const SloppyAnswer& held, int64_t now_us) const;

  NodeContext* context_;
  const RelayedNotes* relayed_;
  std::map<NodeId, Peer> peers_;
  int64_t informed_us_ = 0;
  std::deque<SloppyAnswer> held_;  // the oldest first
};

}  // namespace cartwheel
