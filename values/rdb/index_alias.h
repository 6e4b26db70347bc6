// How the alias of a search index is stored, in a ring and in its backup.
#pragma once

#include <cstdint>
#include <string_view>

namespace cartwheel {

// In the ring's hash of indexes, the field `alias:DB:NAME` has the name of the alias's index.
inline constexpr std::string_view kAliasFieldPrefix = "alias:";
// With this form, the words of a kRdbIndexAux entry are those behind FT.ALIASADD.
inline constexpr uint8_t kRdbAliasForm = 'A';

}  // namespace cartwheel
