// DumpWriter: makes the bytes of a DUMP. With the default version, Redis 7.0 and all later ones
// restore them. Collections have their plain forms: Redis chooses its encodings anew.
//
//   DumpWriter out(kDumpedSet);
//   out.Count(1);
//   out.String("member");
//   return out.Finish();
//
// The grammar is in values/rdb/dumped_value.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/work_meter.h"

namespace cartwheel {

// The types that we write.
inline constexpr uint8_t kDumpedString = 0;
inline constexpr uint8_t kDumpedList = 1;
inline constexpr uint8_t kDumpedSet = 2;
inline constexpr uint8_t kDumpedHash = 4;
inline constexpr uint8_t kDumpedSortedSet = 5;
inline constexpr uint8_t kDumpedStream = 19;
inline constexpr uint8_t kDumpedActiveStream = 21;  // with the times when consumers were active
// With deadlines of fields (values/rdb/expiring_hash.h).
inline constexpr uint8_t kDumpedValkeyHash = 22;
inline constexpr uint8_t kDumpedExpiringHash = 24;

// The version of Redis 7.0's dumps.
inline constexpr uint16_t kDumpVersion = 10;
// The first versions that have kDumpedActiveStream and kDumpedExpiringHash.
inline constexpr uint16_t kActiveStreamVersion = 11;
inline constexpr uint16_t kExpiringHashVersion = 12;
inline constexpr size_t kDumpVersionBytes = 2;
inline constexpr size_t kDumpTailBytes = kDumpVersionBytes + 8;  // with the checksum

class DumpWriter {
 public:
  DumpWriter() = default;
  explicit DumpWriter(uint8_t type, WorkMeter* meter = nullptr) : meter_(meter) { Type(type); }

  // Reserves room for one string of this size.
  void Reserve(size_t bytes) {
    out_.reserve(out_.size() + kMostCountBytes + bytes + kDumpTailBytes);
  }
  void Type(uint8_t type) { out_.push_back(static_cast<char>(type)); }
  void Count(uint64_t count);
  // Writes a small integer in the integer form, and compresses a long string, as Redis does.
  void String(std::string_view text);
  void Score(double score);
  void Fixed64(uint64_t value);
  // Appends bytes that have their form already.
  void Raw(std::string_view bytes) { out_.append(bytes); }
  // Returns the bytes so far, and goes on without them. They are then no DUMP.
  std::string Take() { return std::exchange(out_, {}); }
  std::string Finish(uint16_t version = kDumpVersion);

 private:
  static constexpr size_t kMostCountBytes = 9;

  bool TryCompressed(std::string_view text);

  std::string out_;
  WorkMeter* meter_ = nullptr;
};

}  // namespace cartwheel
