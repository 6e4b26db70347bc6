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

// The error of DYN.PUT or DYN.DEL in a strict database.
std::string NoSiblingsInStrict(uint32_t db, bool puts);

}  // namespace cartwheel
