// Whether the patterns of base/glob.h match every text that has a prefix. In doubt they say no, so
// a check of rights can rest on them.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace cartwheel {

bool GlobCoversPrefix(std::string_view pattern, std::string_view prefix);
// Whether each prefix has a pattern that covers it.
bool GlobsCoverPrefixes(std::span<const std::string> patterns,
                        std::span<const std::string> prefixes);

}  // namespace cartwheel
