// MemoryBound: holds a process with the memory engine to `maxmemory`, or to its container's limit.
// The engine counts only its records. This class measures all other memory, and gives the engine
// the rest. The loop's thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "server/options/options.h"
#include "storage/memory/memory_engine.h"

namespace cartwheel {

class MemoryBound {
 public:
  explicit MemoryBound(MemoryEngine* engine) : engine_(engine) {}

  // With `is_lifted`, nothing is bounded until the next call.
  void Configure(const Options& options, bool is_lifted = false);
  // Call once in each turn. `evict` must make the node evict down to the engine's bound. Returns
  // false if there is more to evict in the next turn. No key has to make room for `passing_bytes`.
  bool Hold(int64_t now_us, uint64_t passing_bytes, const std::function<void()>& evict);

 private:
  // The bytes that the engine's records may take now.
  uint64_t Room(uint64_t passing_bytes = 0) const;
  void LookAtPages(int64_t now_us);

  MemoryEngine* engine_;
  uint64_t max_bytes_ = 0;
  uint64_t room_ = 0;  // at the last Hold
  Evicts evicts_ = Evicts::kNothing;
  uint64_t wasted_bytes_ = 0;  // in partly used pages, beyond the usual amount
  bool is_lowered_ = false;    // the bound has changed, and is not reached yet
  // When the pages are looked at next: by time, or by EverAllocatedByLoop.
  int64_t look_us_ = 0;
  uint64_t look_bytes_ = 0;
};

// A line for the operator of a full node, if tombstones take much of its memory. Otherwise empty.
std::string AdviceOnTombstones(const DiskState& engine, int64_t age_ms);

}  // namespace cartwheel
