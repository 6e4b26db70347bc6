// ProcessMemory: this process's memory as the kernel and the allocator report it, for INFO and
// MEMORY. The server uses jemalloc, and tests use libc's malloc.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace cartwheel {

struct ProcessMemory {
  uint64_t resident = 0;       // bytes, as the kernel counts them
  uint64_t peak_resident = 0;  // since the start
  // From jemalloc. Without jemalloc, all three equal `resident`.
  uint64_t allocated = 0;
  uint64_t active = 0;
  uint64_t mapped_resident = 0;
};

// With `loop_only`, `allocated` comes from AllocatedByLoop, which `maxmemory` bounds.
ProcessMemory MeasureMemory(bool loop_only = false);
// The bytes that the loop's thread has allocated and not freed. Exact and cheap. Returns nothing
// without jemalloc. Only that thread may call this.
std::optional<uint64_t> AllocatedByLoop();
// The same, with the bytes that it has freed again. 0 without jemalloc.
uint64_t EverAllocatedByLoop();
// Adds the calling thread to AllocatedByLoop. An I/O thread and the loop free each other's blocks.
void CountThisThreadWithLoop();

// "jemalloc-5.3.0" or "libc".
std::string AllocatorName();
// The allocator's own report, or an empty string if it has none.
std::string AllocatorReport();
// Gives unused pages back to the kernel.
void PurgeAllocator();

// "894.68K", as Redis writes sizes for people.
std::string HumanBytes(uint64_t bytes);

}  // namespace cartwheel
