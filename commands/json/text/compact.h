// Turns a client's JSON into the compact form that documents store. That form has no blanks, one
// spelling for each string and number (values/json_printing.h), and each name once in an object.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "base/work_meter.h"

namespace cartwheel {

// The work of scanning one byte.
inline constexpr uint64_t kJsonByteWork = 3;
inline constexpr std::string_view kJsonTooDeep =
    "ERR recursion limit exceeded: JSON may nest 128 levels deep";

struct CompactText {
  std::string json;
  size_t depth = 0;  // 0 for a scalar
};

// The error is a whole line. The meter may pause, and may be nullptr.
std::expected<CompactText, std::string> ParseJson(std::string_view text, WorkMeter* meter);

}  // namespace cartwheel
