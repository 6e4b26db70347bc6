// FullDisks remembers the peers whose last ping said that their disk is full. It tells whether a
// slot can still take values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "cluster/context/known_ring.h"
#include "cluster/context/liveness.h"
#include "storage/engine_views.h"

namespace cartwheel {

class FullDisks {
 public:
  // `disk` is null for the memory engine.
  FullDisks(NodeId self, const DiskState* disk, const KnownRing* known, const Liveness* liveness)
      : self_(self), disk_(disk), known_(known), liveness_(liveness) {}

  bool IsOwnFull() const { return disk_ != nullptr && disk_->Full(); }
  bool IsFull(NodeId peer) const { return Contains(full_peers_, peer); }
  void Note(NodeId peer, bool is_full) {
    std::erase(full_peers_, peer);
    if (is_full) full_peers_.push_back(peer);
  }
  // Whether full disks leave too few nodes for W copies in the slot. A value would then only fill
  // the other disks.
  bool LeaveTooFew(uint16_t slot, uint8_t w) const {
    if (full_peers_.empty() && !IsOwnFull()) return false;
    const Ring& ring = *known_->ring;
    const auto with_room = std::ranges::count_if(ring.PreferenceList(slot), [this](NodeId node) {
      if (node == self_) return !IsOwnFull();
      return !Contains(full_peers_, node) || !liveness_->IsAlive(node);
    });
    return static_cast<size_t>(with_room) < std::min<size_t>(w, ring.Replicas(slot).size());
  }

 private:
  NodeId self_;
  const DiskState* disk_;
  const KnownRing* known_;
  const Liveness* liveness_;
  std::vector<NodeId> full_peers_;
};

}  // namespace cartwheel
