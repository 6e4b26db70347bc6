#include "cluster/changes/follower_place.h"

#include <absl/strings/escaping.h>

#include "base/coding.h"

namespace cartwheel {
namespace {

constexpr uint8_t kPlaceForm = 1;

}  // namespace

std::string TextOfPlace(const FollowerPlace& place) {
  std::string bytes(1, static_cast<char>(kPlaceForm));
  for (const uint64_t id : {place.ring, place.stream, place.cut}) PutFixed64(&bytes, id);
  PutFixed32(&bytes, place.resolvers);
  PutVarint(&bytes, place.layout_epoch);
  for (const int64_t ms :
       {place.time_ms, place.time_ms - place.begun_ms, place.time_ms - place.settled_ms})
    PutVarint(&bytes, static_cast<uint64_t>(ms));
  for (const auto& [db, time] : place.flushed_before) {
    PutVarint(&bytes, db);
    PutVarint(&bytes, time);
  }
  return absl::WebSafeBase64Escape(bytes);
}

std::optional<FollowerPlace> PlaceOfText(std::string_view text) {
  constexpr uint64_t kLatestMs = uint64_t{1} << 46;
  std::string bytes;
  if (!absl::WebSafeBase64Unescape({text.data(), text.size()}, &bytes)) return std::nullopt;
  Reader in(bytes);
  if (in.Byte() != kPlaceForm) return std::nullopt;
  FollowerPlace place{in.Fixed64(), in.Fixed64(), in.Fixed64(), in.Fixed32(), in.Varint()};
  const uint64_t time_ms = in.Varint();
  const uint64_t begun_ms = time_ms - in.Varint();
  const uint64_t settled_ms = time_ms - in.Varint();
  while (in.ok() && !in.done()) {
    const auto db = static_cast<uint32_t>(in.Varint());
    place.flushed_before[db] = in.Varint();
  }
  if (!in.ok() || place.cut == 0 || time_ms > kLatestMs || std::max(begun_ms, settled_ms) > time_ms)
    return std::nullopt;
  place.time_ms = static_cast<int64_t>(time_ms);
  place.begun_ms = static_cast<int64_t>(begun_ms);
  place.settled_ms = static_cast<int64_t>(settled_ms);
  return place;
}

}  // namespace cartwheel
