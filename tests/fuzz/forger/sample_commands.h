// Sample commands: one of each family, for the clients and the liar of the bus fuzzer.
#pragma once

#include <string_view>
#include <vector>

#include "base/random.h"

namespace cartwheel {

// The words of a command on the key. The first is the name of its program.
std::vector<std::string_view> SampleCommand(std::string_view key, Random* random);
// Like SampleCommand, but the command may wait, for half a second at most.
std::vector<std::string_view> SampleWait(std::string_view key, Random* random);

}  // namespace cartwheel
