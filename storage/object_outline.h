// Outline: an object without its values' bytes, for callers that only ask which versions exist.
// Reading it costs the same for a value of any size.
#pragma once

#include <string_view>

#include "storage/object.h"

namespace cartwheel {

// Like DecodeObject, but every sibling's `bytes` stay empty. Never store or send the result.
bool DecodeOutline(std::string_view bytes, Object* object);

}  // namespace cartwheel
