// StreamTrim: what XADD and XTRIM say about the entries that a stream may keep.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "commands/streams/stream.h"

namespace cartwheel {

struct StreamTrim {
  enum class Limit : uint8_t { kNone, kLength, kId };
  Limit by = Limit::kNone;
  uint64_t most = 0;  // entries that may stay
  StreamId from;      // of the first one that may stay
  // Removes whole nodes only, as Redis does to save time, and so many entries at most; 0: all.
  bool roughly = false;
  uint64_t most_removed = 0;
};

// Execution::Affords for the entries that may not stay.
bool AffordsTrim(Execution& x, const StreamTrim& trim, Stream* stream);
// Removes the entries that may not stay. Returns how many.
uint64_t TrimStream(const StreamTrim& trim, uint64_t node_entries, Stream* stream);

// The options of XADD or XTRIM behind the key.
struct StreamTrimOptions {
  StreamTrim trim;
  bool must_exist = false;  // NOMKSTREAM
  size_t next = 0;          // where the id of XADD stands
};
// An error is the reply, and nothing is returned.
std::optional<StreamTrimOptions> ReadTrimOptions(Execution& x, bool adds);

}  // namespace cartwheel
