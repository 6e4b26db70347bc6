// Reads the records of the first release, format 1. They hold only strings. The decoder shares no
// code with today's, so that a new format cannot change it. Pure functions; any thread.
//
// Grammar (varint, fixed64, bytes as in base/coding.h):
//   record   := version:byte(1) version_hash:fixed64 checksum:fixed32 flags:byte
//               [mark:fixed64 when flags & 1] db:varint key:bytes context siblings
//   context  := count { node:fixed64 birth:fixed64 counter:varint }    the actors and the vector
//               count { dot }                                          the cloud
//   dot      := actor:varint counter:varint                            actor: an index
//   siblings := count { dot time:fixed64 operation:fixed64 expires_at_ms:varint kind:byte bytes
//                       [attempt:byte when kind & 2] [replaces when kind & 4] }
//   replaces := count { operation:fixed64 attempt:byte }
// checksum is the low half of XXH3 over all that follows it, seeded with version_hash. kind & 1
// marks a tombstone.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/object.h"
#include "storage/position.h"

namespace cartwheel::legacy {

struct FirstRecord {
  uint64_t mark = 0;
  uint32_t db = 0;
  std::string_view key;  // points into the image
  Object object;         // EncodeObject and DecodeObject take it
};

// Returns nothing if the image is damaged.
std::optional<FirstRecord> ReadFirstRecord(std::string_view image);

// The position of the record's key, which differs from `place` for a hint. Returns nothing if the
// record cannot belong at `place`: no checksum covers the place.
std::optional<Position> KeyPositionOf(const FirstRecord& record, const Position& place);

}  // namespace cartwheel::legacy
