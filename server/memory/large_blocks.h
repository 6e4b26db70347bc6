// Large blocks: the allocator's blocks of 8 MiB and more, for values of that size. A command on
// such a value spends most of its time in page faults. In a virtual machine, the host must also
// find the memory. So large blocks use huge pages, and are kept for some seconds after use. Another
// thread can warm them before they are needed.
#pragma once

#include <cstddef>

namespace cartwheel {

// Call once, before there are other threads. Changes nothing without jemalloc or huge pages.
void SetUpLargeBlocks();

// Puts the loop's small blocks on huge pages, too. Look-ups get faster, and the process holds a few
// MiB more than it uses.
void SetUpHugeHeap();

// Faults in the memory for `count` blocks of that size. Slow; any thread may call it.
void WarmLargeBlocks(size_t bytes, size_t count);

}  // namespace cartwheel
