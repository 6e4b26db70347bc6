// The elements of a small hash, set or sorted set, as the memory engine holds them
// (storage/memory/held_record.h). They lose what can be computed again: the actor, and each
// element's order and offset. An element's time becomes its age.
//
//   packed := head:bytes block_bytes:varint count:varint
//             { name:bytes flags:byte counter:varint age:varint rest:bytes }*
//
// `head` has the encoding (storage/collection/elements.h) from behind the actor up to the last
// table's block. `age` counts back from its `latest`. `rest` is the entry from behind its time on.
#pragma once

#include <string>
#include <string_view>

#include "storage/causal_context.h"

namespace cartwheel {

// Appends to `packed`, which is unspecified after a failure. Returns false unless `actor`
// has written all elements, and none has a cover or a second entry.
bool PackElements(std::string_view elements, const Actor& actor, std::string* packed);
// Appends what PackElements was given.
void UnpackElements(std::string_view packed, const Actor& actor, std::string* elements);

}  // namespace cartwheel
