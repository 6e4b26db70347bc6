// The version that a plain DEL writes over what it has read.
#pragma once

#include <optional>
#include <string_view>

#include "cluster/replica/replica.h"

namespace cartwheel {

NewVersion TombstoneOver(const Replica& replica, const Object& deleted, bool is_of_cache);
// The same for the cell that a DEL has read in a batch. Returns nothing for malformed bytes.
std::optional<NewVersion> TombstoneOverCell(const Replica& replica, std::string_view cell);

}  // namespace cartwheel
