// DYN.GET, DYN.PUT and DYN.DEL as programs. They run so in an EXEC, in a script, and with
// IFCURRENT. Otherwise the server's handlers of these names need no home, and so only W nodes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace cartwheel {

inline constexpr std::string_view kNotOneValue =
    "WRONGTYPE the key holds a collection, which merges by itself: DYN.SIBLINGS key ELEMENT name "
    "shows the versions of one element";
inline constexpr std::string_view kTooManySiblings =
    "TOOMANYSIBLINGS the key has too many siblings: merge them first";

// The error of a command that would move the key to a place that takes only one value.
std::string SiblingsStayBehind(std::string_view key);
// The error of DYN.PUT or DYN.DEL in a strict database.
std::string NoSiblingsInStrict(uint32_t db, bool puts);

}  // namespace cartwheel
