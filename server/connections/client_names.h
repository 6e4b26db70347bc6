// Cartwheel's name as clients see it, and the rule for the names of clients.
#pragma once

#include <string_view>

namespace cartwheel {

inline constexpr std::string_view kBadClientName =
    "ERR Client names cannot contain spaces, newlines or special characters.";

// Printable ASCII without blanks, so that CLIENT LIST stays readable by line and by word.
inline bool IsClientName(std::string_view name) {
  for (const char c : name) {
    if (c < '!' || c > '~') return false;
  }
  return true;
}

}  // namespace cartwheel
