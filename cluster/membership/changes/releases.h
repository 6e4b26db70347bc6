// Releases: the release that each member last said it runs. Pings carry that, so a node also hears
// when a peer goes back to an older binary.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>

#include "cluster/api/release.h"
#include "cluster/membership/own_ring.h"

namespace cartwheel {

class Releases {
 public:
  // `ring` outlives this.
  Releases(const OwnRing* ring, const Release& own) : ring_(*ring), own_(own) {}

  void Note(NodeId member, const Release& release) {
    if (!ring_.HasMember(member) || Of(member) == release) return;
    heard_[member] = release;
    judged_state_.reset();
  }

  // Nothing if this node has not heard the member since its own start.
  std::optional<Release> Of(NodeId member) const {
    if (member == ring_.self()) return own_;
    const auto found = heard_.find(member);
    return found != heard_.end() ? std::optional(found->second) : std::nullopt;
  }
  // Every member supports the ring's level, whatever this node has heard.
  uint32_t HighestLevelOf(NodeId member) const {
    return std::max(ring_.state().level, Of(member).value_or(Release()).highest_level);
  }

  // Takes note of new members and new reports.
  void Judge(int64_t mono_us) {
    if (judged_state_ == ring_.hash()) return;
    judged_state_ = ring_.hash();
    std::erase_if(heard_, [this](const auto& entry) { return !ring_.HasMember(entry.first); });
    uint32_t common = own_.highest_level;
    for (const Member& member : ring_.state().members) {
      common = std::min(common, HighestLevelOf(member.id));
    }
    if (!ring_.ready()) common = 0;
    if (common != common_level_) common_since_us_ = mono_us;
    common_level_ = common;
  }
  // The highest level that every member supports.
  uint32_t common_level() const { return common_level_; }
  // When this node will have known of a higher common level for `delay_ms`. INT64_MAX: never.
  int64_t RipeAtUs(int64_t delay_ms) const {
    if (common_level_ <= ring_.state().level || delay_ms == 0) return INT64_MAX;
    return common_since_us_ + delay_ms * 1000;
  }

 private:
  const OwnRing& ring_;
  const Release own_;
  std::map<NodeId, Release> heard_;
  std::optional<uint64_t> judged_state_;  // its hash
  uint32_t common_level_ = 0;
  int64_t common_since_us_ = 0;
};

}  // namespace cartwheel
