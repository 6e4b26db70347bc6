// The flags in the first line of a script.
#pragma once

#include <string_view>

#include "base/status.h"
#include "commands/scripting/script_table.h"

namespace cartwheel {

// The first line may say "#!lua flags=no-writes,allow-stale". Leaves the rest in *text, with the
// end of that line, so that lines keep their numbers.
Result<void> ReadShebang(std::string_view* text, Script* script);

}  // namespace cartwheel
