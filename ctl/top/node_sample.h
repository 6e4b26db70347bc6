// NodeSample: one node's counters at one moment. Two of them give its load (ctl/top/ring_load.h).
// Each sample uses a connection of its own, so any thread may take one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ctl/frame/connection.h"

namespace cartwheel::ctl {

// A node that hangs delays a sample by no more than this.
inline constexpr int64_t kSampleTimeoutMs = 2000;

// A reply that the node has refused is null, and `gaps` says why.
struct NodeSample {
  int64_t taken_ms = 0;  // SteadyMs
  Reply info;
  Reply clients;
  Reply slow_log;
  Reply hot_keys;  // the map of HOTKEYS GET
  // Set if this program has started the tracking of hot keys. A node has one tracking at a time,
  // and its start time identifies it.
  std::optional<int64_t> own_tracking;
  std::vector<std::string> gaps;

  bool is_tracking() const;
  int64_t tracking_start_ms() const;
};

// Also starts to track hot keys, unless somebody does so already. That tracking ends by itself
// shortly after `seconds`, in case this program is killed.
Result<NodeSample> TakeFirstSample(const Endpoint& node, uint32_t seconds);
// Also stops the tracking, if `first` has started it.
Result<NodeSample> TakeLastSample(const Endpoint& node, const NodeSample& first);

}  // namespace cartwheel::ctl
