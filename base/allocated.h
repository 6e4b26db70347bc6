// Allocated: computes how much memory the allocator uses for a block, from its size alone.
#pragma once

#include <cstddef>

namespace cartwheel {

// Includes the allocator's header.
size_t AllocatedFor(size_t bytes);

}  // namespace cartwheel
