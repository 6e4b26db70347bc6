// When a record needs background work. Every engine keeps an index of these times, so that no sweep
// has to read a record that it does not need. Hints are never due.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "storage/object.h"
#include "storage/position.h"

namespace cartwheel {

class Cell;

enum class DueKind : uint8_t {
  kExpiry,    // a value or a collection ends, or the key lacks a tombstone
  kReaping,   // the last write or expiry of a record with a tombstone or a long context
  kFields,    // the first field of a hash expires
  kConflict,  // a string is in conflict (storage/conflict.h), and waits for a client
};
inline constexpr std::array kDueKinds{DueKind::kExpiry, DueKind::kReaping, DueKind::kFields,
                                      DueKind::kConflict};

inline constexpr int64_t kNotDue = INT64_MAX;
// Times are rounded up to this step. A checkpoint then changes few pages of the index.
inline constexpr int64_t kDueStepMs = 100;
// All conflicts have this time, so their entries are in the order of SCAN.
inline constexpr int64_t kConflictDueMs = kDueStepMs;
// A time has 48 bits. Later ones never come: that is the year 10,889.
inline constexpr int64_t kLatestDueMs = (int64_t{1} << 48) - 1;
// A context with more entries may be pruned.
inline constexpr size_t kLongContext = 50;

// A wall time for each kind.
class DueTimes {
 public:
  int64_t& operator[](DueKind kind) { return at_ms_[static_cast<size_t>(kind)]; }
  int64_t operator[](DueKind kind) const { return at_ms_[static_cast<size_t>(kind)]; }
  bool any() const { return (at_ms_[0] & at_ms_[1] & at_ms_[2] & at_ms_[3]) != kNotDue; }
  // Keeps the earlier time of each kind.
  void Lower(const DueTimes& other);
  bool operator==(const DueTimes&) const = default;

 private:
  std::array<int64_t, kDueKinds.size()> at_ms_{kNotDue, kNotDue, kNotDue, kNotDue};
};

// An entry of the index. Due() comes before all entries.
struct Due {
  int64_t at_ms = 0;
  Position position = {};

  // Comes after all entries up to that time.
  static Due LastAt(int64_t ms) { return {ms, kLastPosition}; }
  auto operator<=>(const Due&) const = default;
};

DueTimes DueOf(const Object& object);
DueTimes DueOf(const Cell& cell);
// The same for a record. An empty or damaged image is not due.
DueTimes DueOf(std::string_view image);

}  // namespace cartwheel
