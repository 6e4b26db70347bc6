// The names of commands and categories that Redis or Valkey has, and Cartwheel lacks. A rule for
// one is kept, and has no effect. Any other unknown name is a typo. Any thread.
//
// A name is in lower case: "increx", "hotkeys|get", "@json", or "vadd|key" with a first argument.
#pragma once

#include <string_view>

namespace cartwheel {

// Every ring with users takes rules for these.
bool IsAbsentName(std::string_view name);
// These need Feature::kForeignRules, because earlier releases refuse them in a file. That includes
// the commands that Cartwheel has gained since.
bool IsForeignName(std::string_view name);

// The first rule with a foreign name in a text of User::Stored, or an empty string.
std::string_view FirstForeignRule(std::string_view stored);

}  // namespace cartwheel
