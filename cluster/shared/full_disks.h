// FullDisks remembers the peers whose last ping said that their disk is full, or the memory of
// their memory engine. It tells whether a slot can still take values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "cluster/shared/known_ring.h"
#include "cluster/shared/liveness.h"
#include "storage/engine_views.h"

namespace cartwheel {

class FullDisks {
 public:
  FullDisks(NodeId self, const DiskState* disk, bool in_memory, const KnownRing* known,
            const Liveness* liveness)
      : self_(self), disk_(disk), in_memory_(in_memory), known_(known), liveness_(liveness) {}

  bool IsOwnFull() const { return disk_->Full(); }
  // What this node's pings say. Memory is full or not from one moment to the next, as buffers come
  // and go. So all peers hear of each change together, and no ping in between says anything else.
  bool TellsFull() const { return in_memory_ ? is_announced_ : IsOwnFull(); }
  bool HasNews() const { return in_memory_ && is_announced_ != IsOwnFull(); }
  // The caller must then ping all members.
  void Announce() { is_announced_ = IsOwnFull(); }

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
  bool in_memory_;
  bool is_announced_ = false;  // that the memory is full
  const KnownRing* known_;
  const Liveness* liveness_;
  std::vector<NodeId> full_peers_;
};

}  // namespace cartwheel
