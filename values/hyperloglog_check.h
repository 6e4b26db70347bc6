// HyperLogLog check: the test of PFSELFTEST, on its own registers. Takes some tens of milliseconds.
#pragma once

#include <string>

namespace cartwheel {

// Describes the failure. Empty on success.
std::string CheckHyperLogLog();

}  // namespace cartwheel
