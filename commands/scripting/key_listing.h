// KEYS, SCAN, DBSIZE, RANDOMKEY and FLUSHDB as programs for scripts. They see the stored keys
// (commands/key_source.h), with the changes in the workspace. The database must stay together.
// Clients' own commands of these names are handlers of the server. The loop's thread.
#pragma once

#include <string_view>

#include "commands/command_row.h"

namespace cartwheel {

// Returns nullptr for any other command.
Program FindListing(std::string_view name);

}  // namespace cartwheel
