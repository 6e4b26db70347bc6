// The value of the option `save`: pairs of seconds and changes, as in Redis. Any thread.
#pragma once

#include <span>
#include <string>

#include "server/options/options.h"

namespace cartwheel::option {

// These return the obstacle, or an empty string. A word may hold several numbers.
// For CONFIG SET: replaces the points.
std::string ReadSavePoints(Options* options, std::span<const std::string> words);
// For a line or a flag: adds to the points. An empty value removes them all.
std::string AddSavePoints(Options* options, std::span<const std::string> words);

std::string PrintSavePoints(const Options& options);

}  // namespace cartwheel::option
