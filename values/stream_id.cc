#include "values/stream_id.h"

#include <charconv>

#include "base/decimal.h"

namespace cartwheel {
namespace {

std::optional<uint64_t> ParseIdNumber(std::string_view text) {
  if (text.size() > 1 && text.front() == '+') text.remove_prefix(1);
  return ParseUnsigned(text);
}

}  // namespace

std::optional<StreamId> IdAfter(StreamId id) {
  if (id.sequence != UINT64_MAX) return StreamId{id.ms, id.sequence + 1};
  if (id.ms != UINT64_MAX) return StreamId{id.ms + 1, 0};
  return std::nullopt;
}

std::optional<StreamId> IdBefore(StreamId id) {
  if (id.sequence != 0) return StreamId{id.ms, id.sequence - 1};
  if (id.ms != 0) return StreamId{id.ms - 1, UINT64_MAX};
  return std::nullopt;
}

std::string FormatStreamId(StreamId id) {
  constexpr size_t kMostDigits = 20;
  char text[2 * kMostDigits + 1];
  char* end = std::to_chars(text, text + kMostDigits, id.ms).ptr;
  *end++ = '-';
  return {text, std::to_chars(end, end + kMostDigits, id.sequence).ptr};
}

std::optional<StreamId> ParseStreamId(std::string_view text, uint64_t sequence) {
  if (text == "-" || text == "+") return std::nullopt;
  const size_t dash = text.find('-');
  const auto ms = ParseIdNumber(text.substr(0, dash));
  const auto number =
      dash == std::string_view::npos ? sequence : ParseIdNumber(text.substr(dash + 1));
  if (!ms || !number) return std::nullopt;
  return StreamId{*ms, *number};
}

std::optional<uint64_t> ParseOpenStreamId(std::string_view text) {
  if (!text.ends_with("-*")) return std::nullopt;
  return ParseIdNumber(text.substr(0, text.size() - 2));
}

}  // namespace cartwheel
