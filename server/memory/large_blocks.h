// Large blocks: the allocator's blocks of 8 MiB and more, which values of that size need. Most of
// the time of a command on such a value goes into page faults, and in a virtual machine into memory
// that the host has to find. So large blocks stand on huge pages, are kept for some seconds after
// their use, and can be warmed by another thread before they are needed.
#pragma once

#include <cstddef>

namespace cartwheel {

// Once, before there are other threads. Changes nothing without jemalloc or huge pages.
void SetUpLargeBlocks();

// Puts the loop's small blocks on huge pages, too. Look-ups get faster, and the process holds a few
// MiB more than it uses.
void SetUpHugeHeap();

// Has the memory for `count` blocks of that size at hand. Any thread; takes long.
void WarmLargeBlocks(size_t bytes, size_t count);

}  // namespace cartwheel
