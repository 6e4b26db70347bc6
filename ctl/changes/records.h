// Records: a backup or a step of the stream of changes, as commands of Redis. What Redis has no
// command for, such as siblings, stays a note. Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "values/rdb/rdb_input.h"

namespace cartwheel::ctl {

struct AofRecord {
  // A note has two words: the name of an AUX field of values/rdb/rdb_format.h, and its text.
  bool is_note = false;
  uint32_t db = 0;
  std::vector<std::string> words = {};

  bool Is(std::string_view name) const { return words.front() == name; }
  bool is_flush() const { return Is("FLUSHALL") || Is("FLUSHDB"); }
};

// The words of the command that writes a whole key: RESTORE key expiry dump REPLACE ABSTTL.
enum RestoreWord : uint8_t { kRestoredKey = 1, kRestoredExpiry = 2, kRestoredDump = 3 };

// A note of a flush that no step has, because the stream could not go on. Its text is the database,
// or "all".
inline constexpr std::string_view kLostFlushNote = "cartwheel-flush";

using OnRecord = std::function<Result<void>(AofRecord* record)>;

// It holds one whole value in memory at a time. An error of `visit` ends it.
Result<void> ForEachRecordOf(RdbSource rdb, const OnRecord& visit);

void AppendCommand(std::span<const std::string> words, std::string* out);

}  // namespace cartwheel::ctl
