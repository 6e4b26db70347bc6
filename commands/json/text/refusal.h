// Says why and where a text is no JSON. It reads the text again, because simdjson gives no
// position. So all builds refuse with the same words, and a right text pays nothing for them.
// The portable programs have no simdjson, so there it also decides whether a text is right.
#pragma once

#include <string>
#include <string_view>

#include "base/work_meter.h"

namespace cartwheel {

// Returns a whole line that names the first fault, or nothing if the text is right. Lines and
// columns count from 1, and a column is a character. The meter may pause, and may be nullptr.
std::string WhyNoJson(std::string_view text, WorkMeter* meter);

}  // namespace cartwheel
