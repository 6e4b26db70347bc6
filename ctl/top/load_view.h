// Shows a RingLoad as tables, or as JSON. One thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "ctl/frame/console.h"
#include "ctl/top/ring_load.h"

namespace cartwheel::ctl {

// The totals and the tables. If `room` has too few rows, each table leaves out its last ones.
std::vector<std::string> LinesOfLoad(const RingLoad& load, uint32_t seconds,
                                     Console::ScreenSize room);
void AddLoadToJson(const RingLoad& load, JsonObject* result);

}  // namespace cartwheel::ctl
