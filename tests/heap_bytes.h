// HeapBytes: how much memory libc's allocator has given out. Sanitizers replace that allocator.
#pragma once

#include <malloc.h>

#include <cstdint>

namespace cartwheel {

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
inline constexpr bool kKnowsHeapBytes = false;
#elif defined(__has_feature)  // clang has neither macro
inline constexpr bool kKnowsHeapBytes =
    !__has_feature(address_sanitizer) && !__has_feature(thread_sanitizer);
#else
inline constexpr bool kKnowsHeapBytes = true;
#endif

inline int64_t HeapBytes() {
  const struct mallinfo2 heap = mallinfo2();
  return static_cast<int64_t>(heap.uordblks + heap.hblkhd);
}

}  // namespace cartwheel
