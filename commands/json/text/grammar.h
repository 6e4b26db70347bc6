// Checks the grammar and the UTF-8 of a JSON text with a library. The portable programs link
// deploy/portable/json_grammar.cc in the place of grammar.cc.
//
// The libraries differ on depth, the range of numbers and lone surrogates, so compact.h decides
// those. A library must accept kMostJsonDepth levels, and numbers with two digits in each part.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cartwheel {

// How many objects and arrays may enclose a value.
inline constexpr size_t kMostJsonDepth = 128;

enum class JsonFault : uint8_t { kNone, kSyntax, kUtf8, kString, kNumber, kDepth, kMemory };

JsonFault CheckJsonGrammar(std::string_view text);

}  // namespace cartwheel
