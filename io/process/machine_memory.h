// The memory that the machine has for this process. These functions block. Any thread.
#pragma once

#include <cstdint>

namespace cartwheel {

uint64_t SystemMemoryBytes();
// The machine's memory, or the limit of this process's control group if that is lower.
uint64_t UsableMemoryBytes();
// That limit: the lower of `memory.max` and `memory.high`. 0 unless it is below the machine's
// memory.
uint64_t ContainerMemoryBytes();

}  // namespace cartwheel
