// Reads the CBOR (RFC 8949) in which Redis 8.8 stores a JSON document. It has definite lengths, and
// packs arrays of numbers as in RFC 8746, little-endian. A pure function.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/work_meter.h"

namespace cartwheel {

// Gives compact JSON, but does not check its UTF-8. The error is kTooMany if the text would pass
// `most_bytes`, and otherwise kInvalid.
Result<std::string> JsonOfCbor(std::string_view cbor, uint64_t most_bytes, WorkMeter* meter);

}  // namespace cartwheel
