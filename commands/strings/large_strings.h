// Copies of strings that may have any size. Both functions ask Execution::Affords by themselves,
// and pause between pieces when their program runs in slices.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "commands/execution.h"

namespace cartwheel {

// Execution::Affords, for a copy of this many bytes.
bool AffordsCopy(Execution& x, size_t bytes);

// Copies the value, with `part` from `offset` on. Zeros fill a gap. Nothing if Affords says no.
std::optional<std::string> Overlay(Execution& x, std::string_view value, size_t offset,
                                   std::string_view part = {});
void ReplyString(Execution& x, std::string_view value);

}  // namespace cartwheel
