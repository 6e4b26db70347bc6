// StreamTrim: the options of XADD and XTRIM that limit the entries of a stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "commands/streams/stream.h"
#include "commands/streams/stream_references.h"

namespace cartwheel {

struct StreamTrim {
  enum class Limit : uint8_t { kNone, kLength, kId };
  Limit by = Limit::kNone;
  uint64_t most = 0;  // entries that may stay
  StreamId from;      // the least id that may stay
  // With "~": removes only whole nodes, as Redis does to save time. `most_removed` then limits the
  // entries removed. 0 means no limit.
  bool roughly = false;
  uint64_t most_removed = 0;
  // Unless it is kKeep, "~" does not round to whole nodes.
  References references = References::kKeep;
};

// Execution::Affords for the entries that may not stay.
bool AffordsTrim(Execution& x, const StreamTrim& trim, Stream* stream);
// Removes the entries that may not stay. Returns how many. Pass the head if you have it.
uint64_t TrimStream(const StreamTrim& trim, uint64_t node_entries, Stream* stream,
                    const StreamHead* head = nullptr);

// The options of XADD or XTRIM behind the key.
struct StreamTrimOptions {
  StreamTrim trim;
  bool must_exist = false;  // NOMKSTREAM
  size_t next = 0;          // the position of XADD's id
};
// On an error, replies and returns nothing.
std::optional<StreamTrimOptions> ReadTrimOptions(Execution& x, bool adds);

}  // namespace cartwheel
