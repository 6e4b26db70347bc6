// ConflictResolver: a Lua function that turns the different values of a key into the one that reads
// show. The ring's state holds them (cluster/ring/resolvers.h).
#pragma once

#include <string>

namespace cartwheel {

struct ConflictResolver {
  std::string function;
  std::string library;  // the text, as FUNCTION LOAD has brought it

  bool operator==(const ConflictResolver&) const = default;
};

}  // namespace cartwheel
