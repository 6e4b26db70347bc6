// Layouts: the part of the cluster state that DYN.LAYOUT needs (docs/internals/layouts.md). The
// layouts themselves are ClusterSettings::keys. cluster/ring/layout_changes.h changes both.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

namespace cartwheel {

struct Layouts {
  // New commands of this database wait. It is closed for one epoch only: any change opens it.
  std::optional<uint32_t> closed;
  // For each database whose layout has ever changed: the epoch of its last change.
  std::map<uint32_t, uint64_t> changed;
  uint64_t epoch = 0;  // the highest of those; 0 if there is none

  bool HasChangedAfter(uint32_t db, uint64_t known_epoch) const {
    const auto found = changed.find(db);
    return found != changed.end() && found->second > known_epoch;
  }
  bool operator==(const Layouts&) const = default;
};

// One decision of the register. All kinds but kClose need a state in which `db` is closed.
struct LayoutChange {
  enum class Kind : uint8_t { kClose, kOpen, kTogether, kSpread };

  Kind kind = Kind::kClose;
  uint32_t db = 0;
  uint64_t flush_time = 0;  // for a new layout: a hybrid time after all versions of the database
};

}  // namespace cartwheel
