// The commands that read one short part of a string: STRLEN, GETBIT, GETRANGE and SUBSTR. Their
// words tell which part, so a node need not load the rest.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "base/decimal.h"
#include "commands/command_row.h"
#include "values/index_range.h"

namespace cartwheel {

inline bool ReadsAPart(const CommandRow& row) {
  return row.name == "getbit" || row.name == "strlen" || row.name == "getrange" ||
         row.name == "substr";
}

// The bytes that such a command reads of a string of that length. None if its words are wrong.
inline IndexRange PartOf(std::span<const std::string_view> words, uint64_t length) {
  if (words.size() == 3) {
    const auto byte = static_cast<uint64_t>(ParseInteger(words[2]).value_or(-1)) / 8;
    return byte < length ? IndexRange{byte, byte + 1} : IndexRange();
  }
  if (words.size() != 4) return {};
  const auto first = ParseInteger(words[2]);
  const auto last = ParseInteger(words[3]);
  if (!first || !last || IsReversed(*first, *last)) return {};
  return CutRange(*first, *last, length);
}

}  // namespace cartwheel
