// Outline: an object without its values' bytes, for callers that only ask which versions exist.
// Reading it costs the same for a value of any size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/object.h"

namespace cartwheel {

// Like DecodeObject, but every sibling's `bytes` stay empty. Never store or send the result.
bool DecodeOutline(std::string_view bytes, Object* object);

// The usual object, without decoding it.
struct Glance {
  std::optional<Kind> kind;  // of its one sibling, if it has one
  uint64_t time = 0;
  int64_t expires_at_ms = 0;
  std::string_view elements;  // encoded
};
// Returns false for rare forms: several siblings, a retried one, or a context that may have more
// than `most_context` entries.
bool GlanceAt(std::string_view bytes, size_t most_context, Glance* glance);

}  // namespace cartwheel
