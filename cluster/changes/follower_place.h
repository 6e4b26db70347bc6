// FollowerPlace: all that the ring must know to give a follower its next step. The follower
// stores it as a text, so the ring itself can forget.
//
//   place := form:byte ring:fixed64 stream:fixed64 cut:fixed64 resolvers:fixed32 layout:varint
//            time_ms:varint { age_ms:varint }*2 { db:varint flushed_before:varint }      in
//            base64url
//
// The ages count back from `time_ms` to `begun_ms` and `settled_ms`.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace cartwheel {

struct FollowerPlace {
  uint64_t ring = 0;
  uint64_t stream = 0;
  uint64_t cut = 0;        // of its last step
  uint32_t resolvers = 0;  // a hash of those that it has
  uint64_t layout_epoch = 0;
  int64_t time_ms = 0;                               // of that step
  int64_t begun_ms = 0;                              // its snapshot is later
  int64_t settled_ms = 0;                            // it has all versions from before this time
  std::map<uint32_t, uint64_t> flushed_before = {};  // the flushes that it has

  // Added to a database's number in that map, for a FLUSHDB while it is strict.
  static constexpr uint32_t kOfStrict = uint32_t{1} << 30;

  // Its snapshot has no single moment, and may be later than this place.
  bool is_first() const { return time_ms == begun_ms; }
  // It may lack the deletions from this time on.
  int64_t deletions_ms() const { return std::max(begun_ms, settled_ms); }
};

std::string TextOfPlace(const FollowerPlace& place);
std::optional<FollowerPlace> PlaceOfText(std::string_view text);

}  // namespace cartwheel
