#include "base/glob_prefix.h"

#include <algorithm>

#include "base/glob.h"

namespace cartwheel {
namespace {

// False if the last star may be escaped, or lie in an unclosed class.
bool EndsWithWildcard(std::string_view pattern) {
  const size_t open = pattern.rfind('[');
  const size_t close = pattern.find(']', open);
  if (open != pattern.npos &&
      (close == pattern.npos || pattern[close - 1] == '\\' || pattern[close - 1] == '-'))
    return false;
  return pattern.ends_with('*') && !pattern.ends_with("\\*");
}

}  // namespace

bool GlobCoversPrefix(std::string_view pattern, std::string_view prefix) {
  int64_t steps = INT64_MAX;
  return EndsWithWildcard(pattern) &&
         GlobMatch(pattern, prefix).Go(&steps) == GlobMatch::Outcome::kMatches;
}

bool GlobsCoverPrefixes(std::span<const std::string> patterns,
                        std::span<const std::string> prefixes) {
  return std::ranges::all_of(prefixes, [patterns](const std::string& prefix) {
    return std::ranges::any_of(patterns, [&prefix](const std::string& pattern) {
      return GlobCoversPrefix(pattern, prefix);
    });
  });
}

}  // namespace cartwheel
