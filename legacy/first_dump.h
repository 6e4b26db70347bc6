// Reads the DUMP payloads of the first release. They hold all siblings of a string, and are not in
// Redis's format. Nothing writes them any more. Pure functions; any thread.
//
// Grammar (varint, fixed64, bytes as in base/coding.h):
//   dump   := copies format:byte(1) checksum:fixed64    XXH3 of all before it, with the seed 0xd0
//   copies := count { expires_at_ms:varint bytes }      newest first, at least one
// The expiries mean nothing: RESTORE says when the key expires.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace cartwheel::legacy {

// Whether the format byte and the checksum hold. In Redis's dumps the format's place has a 0.
bool IsFirstDump(std::string_view dump);

// Returns the siblings' values, newest first, as views into the dump. IsFirstDump must hold.
// Returns kTooMany for more than `most` siblings, and kInvalid for a malformed list.
Result<std::vector<std::string_view>> ReadFirstDump(std::string_view dump, uint64_t most);

}  // namespace cartwheel::legacy
