// HotKeys: one collection of HOTKEYS, from its START to its RESET or the next START. It counts the
// commands of this node's clients, which server/execution/key_load.h brings. It reads no clock and
// knows no users. The loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/random.h"
#include "server/counters/load.h"
#include "server/hotkeys/top_keys.h"

namespace cartwheel {

class HotKeys {
 public:
  struct Settings {
    bool by_time = false;
    bool by_bytes = false;
    size_t count = 10;  // of the keys that GET shows
    int64_t duration_s = 0;
    int64_t sample_ratio = 1;
    std::vector<bool> slots;  // empty: all
  };
  // The clocks and totals of the process.
  struct Reading {
    int64_t wall_ms = 0;
    int64_t mono_us = 0;
    int64_t user_us = 0;
    int64_t system_us = 0;
    uint64_t net_bytes = 0;
  };

  HotKeys(Settings settings, const Reading& began, uint64_t seed)
      : settings_(std::move(settings)), began_(began), seed_(seed), random_(seed) {
    if (settings_.by_time) by_time_.emplace();
    if (settings_.by_bytes) by_bytes_.emplace();
  }

  // --- counting ---
  void AddCommand(const Load& load) { all_.Add(load); }
  // Draws whether the keys of one command are counted.
  bool Samples() {
    return settings_.sample_ratio == 1 ||
           random_.Chance(1, static_cast<uint64_t>(settings_.sample_ratio));
  }
  bool selects_slots() const { return selects_slots_; }
  // Counts a key's load for the selected slots, and returns whether AddKey gets that key.
  bool Selects(uint16_t slot, const Load& load, bool is_sampled) {
    if (!selects_slots_) return is_sampled;
    if (!settings_.slots[slot]) return false;
    selected_.Add(load);
    if (is_sampled) sampled_.Add(load);
    return is_sampled;
  }
  [[gnu::always_inline]] void AddKey(uint32_t db, std::string_view key, const Load& load) {
    const uint64_t hash = Hash64(key, seed_ + db);
    if (by_time_) by_time_->Add(hash, db, key, load.us);
    if (by_bytes_) by_bytes_->Add(hash, db, key, load.bytes());
  }
  void Stop(const Reading& now) { ended_ = now; }

  // --- results ---
  const Settings& settings() const { return settings_; }
  const Reading& began() const { return began_; }
  const std::optional<Reading>& ended() const { return ended_; }
  const Load& all() const { return all_; }
  // These two count only with selects_slots().
  const Load& selected() const { return selected_; }
  const Load& sampled() const { return sampled_; }
  const std::optional<TopKeys>& by_time() const { return by_time_; }
  const std::optional<TopKeys>& by_bytes() const { return by_bytes_; }

  uint64_t timer = 0;  // that ends its DURATION

 private:
  Settings settings_;
  bool selects_slots_ = !settings_.slots.empty();
  Reading began_;
  std::optional<Reading> ended_;
  uint64_t seed_;
  Random random_;
  Load all_;
  Load selected_;
  Load sampled_;
  std::optional<TopKeys> by_time_;
  std::optional<TopKeys> by_bytes_;
};

}  // namespace cartwheel
