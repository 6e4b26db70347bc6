// Forgetting: tells a node that its directory is too old for its ring. Such a copy may hold values
// whose tombstones the peers have dropped, and would bring them back (docs/internals/repair.md).
//
// Each member votes on every drop (cluster/repair/reaper.h), and first stores a time that is no
// earlier than the deaths in that poll. The ring spreads the latest death that it has forgotten. So
// a member's own time is never below the ring's, unless its directory has gone back.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/clock.h"
#include "cluster/api/effects.h"
#include "cluster/messages/messages.h"
#include "cluster/ring/node_options.h"
#include "cluster/shared/known_ring.h"
#include "cluster/shared/timeouts.h"

namespace cartwheel {

class Forgetting {
 public:
  // All three outlive this.
  Forgetting(const NodeOptions* options, const Timeouts* timeouts, const KnownRing* known)
      : options_(*options), timeouts_(*timeouts), known_(*known) {}

  // The times are those of the control image. A node without records brings no value back.
  void Restore(int64_t voted_ms, int64_t forgotten_ms, bool has_records);
  int64_t voted_ms() const { return voted_ms_; }
  int64_t forgotten_ms() const { return forgotten_ms_; }
  // Whether the control image must be written in this step.
  bool TakeDirty(const Now& now);

  // The caller writes the control image anyway.
  void OnState(const Now& now, bool has_joined, Effects* effects);
  // This node votes on versions that had all died by then. 0 says nothing.
  void OnPoll(const Now& now, int64_t latest_ms);
  // All members have agreed to drop such versions.
  void OnDropped(int64_t latest_ms) { forgotten_ms_ = std::max(forgotten_ms_, latest_ms); }

  // A ping opens each connection, and its pong is the first answer. So an old copy stops before it
  // answers a peer, or believes one.
  void AddTo(Ping* ping) const;
  uint64_t ToTell(NodeId asker) const;
  void OnPing(const Now& now, NodeId from, const Ping& ping, Effects* effects);
  void OnPong(const Now& now, NodeId from, const Pong& pong, Effects* effects);
  // Only hints leave without any answer. So a node takes none from such a peer.
  bool IsOldCopy(NodeId peer) const { return Contains(old_copies_, peer); }

 private:
  // What a node has said to be forgotten in its ring.
  struct Claim {
    NodeId from = 0;
    uint64_t ring = 0;  // 0: any ring in which it is a member
    int64_t forgotten_ms = 0;
  };

  bool IsMember(NodeId node) const { return known_.whole().Find(node) != nullptr; }
  // Each of the two times is written at most once in this period.
  int64_t PauseMs() const { return timeouts_.TombstoneAgeMs() / 4; }
  void Judge(const Now& now, const Claim& claim, Effects* effects);

  const NodeOptions& options_;
  const Timeouts& timeouts_;
  const KnownRing& known_;
  int64_t voted_ms_ = 0;
  int64_t forgotten_ms_ = 0;
  bool is_trusted_ = true;  // in this run, the node takes the ring's time as its own
  bool has_voted_ = false;  // `voted_ms_` is not stored yet
  int64_t stored_forgotten_ms_ = 0;
  int64_t next_store_us_ = 0;
  // An old copy may not know the present members yet. This is the latest claim of a stranger.
  Claim early_;
  std::vector<NodeId> old_copies_;
};

}  // namespace cartwheel
