// Checks the grammar and the UTF-8 of a JSON text with simdjson. The portable programs link
// deploy/portable/json_grammar.cc in the place of grammar.cc, and so check with refusal.h.
//
// The two may differ on depth, the range of numbers and lone surrogates, so compact.h decides
// those. Each must accept kMostJsonDepth levels, and numbers with two digits in each part.
#pragma once

#include <cstddef>
#include <string_view>

namespace cartwheel {

// How many objects and arrays may enclose a value.
inline constexpr size_t kMostJsonDepth = 128;

// refusal.h says why a text has not.
bool HasJsonGrammar(std::string_view text);

}  // namespace cartwheel
