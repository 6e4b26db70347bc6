// ResolverChange: sets or deletes the resolver of a prefix. As an operation, it is answered with
// Done once the live members know of it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "commands/siblings/resolver.h"

namespace cartwheel {

struct ResolverChange {
  uint32_t db = 0;
  std::string prefix = {};
  std::optional<ConflictResolver> resolver = {};  // nothing deletes it
  bool replaces = true;  // otherwise another resolver of the prefix is an error
};

}  // namespace cartwheel
