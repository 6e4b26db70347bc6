// List places: the names of a list's elements. They are bytes that sort in the order of the list.
// Two sides of a network partition never choose the same place. A place has 16 bytes, but LINSERT
// may make longer ones.
//
//   place := order:8 who:4 number:4     big endian
//
// For an element put behind the others, `order` grows with the time. For one put before them, it
// falls. `who` and `number` come from the event's dot.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/causal_context.h"

namespace cartwheel {

// A new place behind `last`, or before `first`. For an empty list, pass an empty view.
std::string PlaceBehind(std::string_view last, uint64_t time, const Dot& dot);
std::string PlaceBefore(std::string_view first, uint64_t time, const Dot& dot);
// Between two neighbours.
std::string PlaceBetween(std::string_view before, std::string_view behind, const Dot& dot);

}  // namespace cartwheel
