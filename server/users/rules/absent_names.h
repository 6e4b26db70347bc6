// The names of commands and categories that Redis or Valkey has, and Cartwheel lacks. A rule for
// one is kept, and has no effect. Any other unknown name is a typo. Any thread.
//
// A name is in lower case: "vadd", "sentinel|set", "@json", or "vadd|key" with a first argument.
#pragma once

#include <string_view>

namespace cartwheel {

// Of Redis 7.0.
bool IsAbsentName(std::string_view name);
// Of later servers. That includes the commands that Cartwheel has gained since.
bool IsForeignName(std::string_view name);

}  // namespace cartwheel
