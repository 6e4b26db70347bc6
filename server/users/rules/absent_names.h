// The names of commands and categories that Redis or Valkey has, and Cartwheel lacks. A rule for
// one is kept, and has no effect. Any other unknown name is a typo. Any thread.
//
// A name is in lower case: "vadd", "sentinel|set", "@json", or "vadd|key" with a first argument.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/feature.h"

namespace cartwheel {

// Every ring with users takes rules for these.
bool IsAbsentName(std::string_view name);
// A rule for a foreign name needs a feature, because earlier releases refuse it in a file. That
// includes the commands that Cartwheel has gained since. Nothing for any other name.
std::optional<Feature> FeatureOfForeignName(std::string_view name);
inline bool IsForeignName(std::string_view name) { return FeatureOfForeignName(name).has_value(); }

struct ForeignRule {
  std::string_view text;
  Feature needs;
};
// The first rule in a text of User::Stored that a ring of this level must not have.
std::optional<ForeignRule> FirstRuleAbove(uint32_t level, std::string_view stored);

}  // namespace cartwheel
