// The version of this build.
#pragma once

#include <string>

namespace cartwheel {

std::string Version();

}  // namespace cartwheel
