// Tells which commands can run on keys whose strings are left out. Such a command may name any
// number of large values.
#pragma once

#include <algorithm>
#include <string_view>

#include "commands/command_row.h"

namespace cartwheel {

inline bool IgnoresValues(const CommandRow& row) {
  constexpr std::string_view kNames[] = {"del",    "exists", "expiretime",  "mset",
                                         "msetex", "msetnx", "pexpiretime", "pttl",
                                         "touch",  "ttl",    "type",        "unlink"};
  return std::ranges::count(kNames, row.name) > 0;
}

}  // namespace cartwheel
