#include "commands/strings/large_strings.h"

#include <algorithm>

namespace cartwheel {

// Slices cost a second confirmation. Only a very large copy is worth that.
bool AffordsCopy(Execution& x, size_t bytes) {
  return bytes < 16 * Bytes::kLarge || x.Affords(bytes);
}

std::optional<std::string> Overlay(Execution& x, std::string_view value, size_t offset,
                                   std::string_view part) {
  const size_t end = offset + part.size();
  if (end > std::max<size_t>(value.size(), x.settings().max_write_bytes)) {
    x.Refuse(kPastMemoryShare);
    return std::nullopt;
  }
  if (!AffordsCopy(x, std::max(value.size(), end))) return std::nullopt;
  std::string copy;
  copy.reserve(std::max(value.size(), end));
  AppendMetered(x.meter(), value.substr(0, offset), &copy);
  ForEachPiece(x.meter(), offset - copy.size(),
               [&](size_t, size_t count) { copy.append(count, 0); });
  AppendMetered(x.meter(), part, &copy);
  if (end < value.size()) AppendMetered(x.meter(), value.substr(end), &copy);
  return copy;
}

void ReplyString(Execution& x, std::string_view value) {
  if (AffordsCopy(x, value.size())) x.reply().Bulk(value, x.meter());
}

}  // namespace cartwheel
