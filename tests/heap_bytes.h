// HeapBytes: how much memory libc's allocator has given out. Sanitizers replace that allocator.
#pragma once

#include <malloc.h>

#include <cstdint>

namespace cartwheel {

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
inline constexpr bool kKnowsHeapBytes = false;
#else
inline constexpr bool kKnowsHeapBytes = true;
#endif

inline int64_t HeapBytes() {
  const struct mallinfo2 heap = mallinfo2();
  return static_cast<int64_t>(heap.uordblks + heap.hblkhd);
}

}  // namespace cartwheel
