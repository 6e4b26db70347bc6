// Outline: an object without its values' bytes, for those who only ask which versions there are.
// Reading it costs the same for a value of any size.
#pragma once

#include <string_view>

#include "storage/object.h"

namespace cartwheel {

// Like DecodeObject, but every sibling's `bytes` stay empty. Never for what is stored or sent.
bool DecodeOutline(std::string_view bytes, Object* object);

}  // namespace cartwheel
