// The flags of an encoded sibling, and the bytes of its origin. Objects and cells share them. The
// grammar is in object.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "storage/counter/counter_coding.h"
#include "storage/origin.h"

namespace cartwheel {

// Beside the Kind, in its byte.
inline constexpr uint8_t kSiblingRetried = 2;
inline constexpr uint8_t kSiblingReplaces = 4;
inline constexpr uint8_t kSiblingCounts = 8;
inline constexpr uint8_t kSiblingChunked = 16;
inline constexpr uint8_t kSiblingHasOrigin = 32;
inline constexpr uint8_t kSiblingHasCuts = 64;
inline constexpr uint8_t kSiblingStandsApart = 128;

inline constexpr uint8_t kOriginFromNothing = 1;
inline constexpr uint8_t kOriginIsOrphan = 2;
inline constexpr uint8_t kOriginIsVoted = 4;

[[gnu::noinline]] inline void WriteLongCuts(const Counter& counter, Actors actors, Writer* out) {
  std::string bytes;
  Writer apart(&bytes);
  WriteCounter(counter, actors, &apart);
  apart.Flush();
  out->Byte(bytes.size() <= UINT8_MAX ? static_cast<uint8_t>(bytes.size()) : 0);
  out->Raw(bytes);
}

// A length in front of the counter lets a reader leap over it.
inline void WriteCuts(const Counter& counter, Actors actors, Writer* out) {
  constexpr size_t kRoomForTwoParts = 224;
  if (counter.parts.size() > 2) return WriteLongCuts(counter, actors, out);
  char* const length = out->MakeRoom(kRoomForTwoParts);
  out->Byte(0);
  WriteCounter(counter, actors, out);
  *length = static_cast<char>(out->MakeRoom(0) - length - 1);  // NOLINT(*ArrayBound): room is left
}

// Returns the counter's bytes. It looks at them only if they are too many for the length.
inline std::string_view LeapOverCuts(Reader* in, size_t actors) {
  if (const uint8_t length = in->Byte(); length != 0) return in->Raw(length);
  const std::string_view rest = in->rest();
  SkipCounter(in, actors, true);
  const size_t length = rest.size() - in->rest().size();
  if (length <= UINT8_MAX) in->Fail();
  return rest.substr(0, length);
}

// Returns the origin's flags.
inline uint8_t LeapOverOrigin(Reader* in, bool has_counter) {
  const uint8_t flags = in->Byte();
  in->Varint();
  in->Varint();
  in->Raw(sizeof(uint64_t) * (has_counter ? 1 : 2));
  return flags;
}

// The sibling's counter, if it has one, has the operation as its base. The time has a fixed length,
// because an engine replaces a record more quickly by one of the same size.
inline void WriteOrigin(const Origin& origin, Actors actors, bool has_counter, Writer* out) {
  out->Byte((origin.from_nothing ? kOriginFromNothing : 0) |
            (origin.is_orphan ? kOriginIsOrphan : 0) | (origin.is_voted ? kOriginIsVoted : 0));
  out->Varint(FindActor(actors, origin.dot.actor));
  out->Varint(origin.dot.counter);
  out->Fixed64(origin.time);
  if (!has_counter) out->Fixed64(origin.operation);
}

// For the sibling with that dot and time. With a counter, it leaves the operation as it is.
// Returns false for an origin that cannot be that sibling's. The caller checks the context.
inline bool ReadOrigin(Reader* in, Actors actors, const Dot& dot, uint64_t time, bool has_counter,
                       Origin* origin) {
  const uint8_t flags = in->Byte();
  const uint64_t actor = in->Varint();
  const uint64_t counter = in->Varint();
  origin->time = in->Fixed64();
  if (flags > (kOriginFromNothing | kOriginIsOrphan | kOriginIsVoted) || actor >= actors.size() ||
      counter == 0 || origin->time > time) {
    return false;
  }
  if (!has_counter) origin->operation = in->Fixed64();
  origin->dot = {actors[static_cast<size_t>(actor)].actor, counter};
  origin->from_nothing = (flags & kOriginFromNothing) != 0;
  origin->is_orphan = (flags & kOriginIsOrphan) != 0;
  origin->is_voted = (flags & kOriginIsVoted) != 0;
  return in->ok() && (counter <= dot.counter || origin->dot.actor != dot.actor);
}

}  // namespace cartwheel
