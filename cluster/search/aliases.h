// Aliases of indexes. Each is a field of the hash of definitions, and its value is an index's name.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/search/turn.h"

namespace cartwheel::searching {

// The names of the indexes, by database and alias.
using Aliases = std::map<Key, std::string>;

inline constexpr size_t kMostAliases = 1000;
inline constexpr size_t kMostAliasBytes = 1024;

std::string FieldOfAlias(const Key& alias);
// With `only`, it leaves out all others. Returns nothing if a page is lost.
std::optional<Aliases> AliasesIn(const Turn& turn, Object* object, const Key* only);

}  // namespace cartwheel::searching
