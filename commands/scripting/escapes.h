// The escapes in Lua's string literals. Lua 5.1 ignores a backslash that begins no escape, so '\.'
// is '.' and '\x41' is 'x41'. LuaJIT refuses the first, and reads the second as 'A'.
#pragma once

#include <string>
#include <string_view>

namespace cartwheel {

// Returns the code without the backslashes that Lua 5.1 ignores. Lines keep their numbers. The code
// may be invalid.
std::string DropUnknownEscapes(std::string_view code);

}  // namespace cartwheel
