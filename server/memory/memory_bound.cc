#include "server/memory/memory_bound.h"

#include <fmt/format.h>

#include <algorithm>

#include "io/time/clocks.h"
#include "server/memory/process_memory.h"

namespace cartwheel {
namespace {

// The node reaches a lower bound in steps, so that it serves clients meanwhile.
constexpr uint64_t kEvictionStepBytes = 32 << 10;
constexpr int64_t kEvictionSliceUs = 1000;
// A slice may take this long if the bound was not lowered. Writes must not outrun the eviction.
constexpr int64_t kMostEvictionUs = 20'000;

constexpr int64_t kLookAtPagesUs = 50'000;
// A look visits all arenas of the allocator. Below half of the bound, its result decides nothing.
constexpr int64_t kLookAtFewPagesUs = 5'000'000;
constexpr uint64_t kLookAtPagesBytes = 4 << 20;  // large values come faster than that
// The allocator may hold this much beyond `maxmemory`: in partly used pages, and in total.
uint64_t UsualWaste(uint64_t max_bytes) { return max_bytes / 20 + (12 << 20); }
uint64_t MostWaste(uint64_t max_bytes) { return max_bytes / 14 + (24 << 20); }

uint64_t Excess(uint64_t bytes, uint64_t over) { return bytes - std::min(bytes, over); }

}  // namespace

void MemoryBound::Configure(const Options& options, bool is_lifted) {
  const uint64_t max_bytes = is_lifted ? 0 : options.budgets().Process();
  max_bytes_ = max_bytes;
  evicts_ = options.maxmemory_policy.evicts;
  wasted_bytes_ = 0;
  look_us_ = 0;
  is_lowered_ = true;
  engine_->Configure({options.maxmemory_policy, options.maxmemory_samples, options.lfu_log_factor,
                      options.lfu_decay_minutes});
  engine_->set_lazy_free(options.lazy_free);
  const uint64_t held = evicts_ == Evicts::kNothing ? 0 : engine_->stats().memory_bytes;
  engine_->set_max_bytes(max_bytes == 0 ? 0 : std::max(Room(), held));
}

uint64_t MemoryBound::Room(uint64_t passing_bytes) const {
  if (max_bytes_ < kEmptyNodeBytes) return max_bytes_;  // it counts only the records
  const uint64_t records = engine_->stats().memory_bytes;
  const uint64_t used = AllocatedByLoop().value_or(kEmptyNodeBytes + records) + wasted_bytes_;
  passing_bytes += passing_bytes / 4;  // the allocator rounds up by this much at most
  // A thread may have freed the passing bytes already. So they keep room, but never add any.
  const uint64_t kept_room = std::min(room_, Excess(max_bytes_ + records + passing_bytes, used));
  return std::max({Excess(max_bytes_ + records, used), kept_room, uint64_t{1}});
}

void MemoryBound::LookAtPages(int64_t now_us) {
  if (!AllocatedByLoop()) return;
  const ProcessMemory memory = MeasureMemory();
  look_bytes_ = EverAllocatedByLoop() + kLookAtPagesBytes + max_bytes_ / 128;
  look_us_ =
      now_us + (memory.mapped_resident < max_bytes_ / 2 ? kLookAtFewPagesUs : kLookAtPagesUs);
  if (memory.mapped_resident > max_bytes_ + MostWaste(max_bytes_)) PurgeAllocator();
  // Keys that must stay could pin their pages for ever, and all writes would be refused.
  if (evicts_ != Evicts::kAll) return;
  wasted_bytes_ = Excess(memory.active, memory.allocated + UsualWaste(max_bytes_));
}

bool MemoryBound::Hold(int64_t now_us, uint64_t passing_bytes, const std::function<void()>& evict) {
  if (max_bytes_ == 0) return true;
  if (now_us >= look_us_ || EverAllocatedByLoop() >= look_bytes_) LookAtPages(now_us);
  room_ = Room(passing_bytes);
  const int64_t until_us = MonotonicUs() + (is_lowered_ ? kEvictionSliceUs : kMostEvictionUs);
  while (engine_->stats().memory_bytes > room_ && engine_->CanEvict()) {
    engine_->set_max_bytes(
        std::max(room_, Excess(engine_->stats().memory_bytes, kEvictionStepBytes)));
    evict();
    if (MonotonicUs() >= until_us) return false;
  }
  is_lowered_ = false;
  engine_->set_max_bytes(room_);
  return true;
}

std::string AdviceOnTombstones(const DiskState& engine, int64_t age_ms) {
  constexpr uint64_t kLeastShare = 10;
  const EngineStats stats = engine.stats();
  if (stats.tombstones == 0 || stats.tombstones < stats.records / kLeastShare) return {};
  return fmt::format(
      "{} of this node's {} records are tombstones of deleted or expired keys. Each stays for "
      "`tombstone-min-age` ({} s), and while a member is down: lower that option, or raise "
      "`maxmemory`",
      stats.tombstones, stats.records, age_ms / 1000);
}

}  // namespace cartwheel
