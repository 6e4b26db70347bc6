// DumpReader: reads the counts, strings and scores of Redis's dumps. After a failed read, ok()
// stays false and the results mean nothing.
//
// Grammar:
//   count  := 00xxxxxx | 01xxxxxx byte | 0x80 fixed32 | 0x81 fixed64         high bytes first
//   string := length:count bytes
//           | 0xc0, 0xc1 or 0xc2 integer      of 1, 2 or 4 bytes, the low one first; it is a text
//           | 0xc3 packed:count length:count bytes                          LZF
//   score  := a double, low byte first
//   text score := length:byte bytes | 0xfe    infinity | 0xff    -infinity
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/work_meter.h"

namespace cartwheel {

// Whether the bytes end with a version and with their checksum, unless they may lack that.
bool IsWholeDump(std::string_view dump, WorkMeter* meter = nullptr);
// Of a whole dump.
uint16_t VersionOfDump(std::string_view dump);
// Whether its server may have types that we do not know.
bool IsOfLaterVersion(std::string_view dump);
// Whether it has 0 as its checksum, and may: Redis 8.10 logs HIMPORT as a RESTORE of such a dump.
bool LacksChecksum(std::string_view dump);
// Whether notes of modules stand before its type (values/rdb/foreign_data.h).
bool HasKeyNotes(std::string_view dump);

class DumpReader {
 public:
  // The reader refuses a compressed string that would unpack to more than `most_bytes`.
  DumpReader(std::string_view bytes, uint64_t most_bytes) : in_(bytes), most_bytes_(most_bytes) {}

  uint8_t Byte() { return Reaches(1) ? in_.Byte() : 0; }
  uint64_t Count();
  // Returns a view of the bytes, or of `room`.
  std::string_view String(std::string* room);
  double Score();
  double TextScore();
  uint32_t Fixed32() { return Reaches(sizeof(uint32_t)) ? in_.Fixed32() : 0; }
  uint64_t Fixed64() { return Reaches(sizeof(uint64_t)) ? in_.Fixed64() : 0; }
  std::string_view Raw(uint64_t bytes) { return Reaches(bytes) ? in_.Raw(bytes) : ""; }

  bool ok() const { return in_.ok(); }
  // All was read.
  bool done() const { return in_.done(); }
  bool met_too_long() const { return met_too_long_; }
  size_t left() const { return in_.rest().size(); }
  // If the first failure was a read past the end: its length, and how much of that was missing.
  uint64_t wanted() const { return wanted_; }
  uint64_t missing() const { return missing_; }

 private:
  bool Reaches(uint64_t bytes) { return bytes <= left() || FallShort(bytes); }
  bool FallShort(uint64_t bytes);
  uint64_t CountOf(uint8_t head);
  std::string_view PackedString(std::string* room);
  uint64_t Fail();

  Reader in_;
  uint64_t most_bytes_;
  bool met_too_long_ = false;
  uint64_t wanted_ = 0;
  uint64_t missing_ = 0;
};

// Parses a score as Redis writes it: "2.5", "1e+20", "-inf". Nothing if the text is no number.
std::optional<double> ParseScore(std::string_view text);

}  // namespace cartwheel
