// Checks the grammar of a text of any size. The library cannot pause, and may need 15 times the
// bytes that it checks. So it gets a long text in pieces, which are cut at commas and completed:
//
//   {"a":[1,2]}   is right exactly if   {"a":[1,0]}   and   {"":[0,2]}   are right.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/work_meter.h"
#include "commands/json/text/grammar.h"

namespace cartwheel {

// Returns whether the grammar is right. Accepts numbers of any size. The meter may pause, and may
// be nullptr.
bool CheckJsonInPieces(std::string_view text, WorkMeter* meter, size_t piece_bytes = 128 << 10);

}  // namespace cartwheel
