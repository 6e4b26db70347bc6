// StreamId names an entry in a stream, such as "1700000000000-0". It is a time in milliseconds, and
// a number among the entries of that time.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cartwheel {

struct StreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;

  auto operator<=>(const StreamId&) const = default;
};
inline constexpr StreamId kLastStreamId = {UINT64_MAX, UINT64_MAX};

// Return the next id and the previous one, or nothing at the ends.
std::optional<StreamId> IdAfter(StreamId id);
std::optional<StreamId> IdBefore(StreamId id);

std::string FormatStreamId(StreamId id);
// "5-1", or "5", which stands for 5 and `sequence`.
std::optional<StreamId> ParseStreamId(std::string_view text, uint64_t sequence = 0);
// The time of "5-*".
std::optional<uint64_t> ParseOpenStreamId(std::string_view text);

}  // namespace cartwheel
