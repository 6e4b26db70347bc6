// PrefetchLine: starts loading a cache line that is needed soon. Most of a large table is in no
// cache, and a miss costs hundreds of instructions.
#pragma once

#include <cstddef>

namespace cartwheel {

inline void PrefetchLine(const void* address) {
  __builtin_prefetch(address);
  // Without this g++ 12 drops the calls of functions that do nothing else.
  asm volatile("");
}

inline constexpr size_t kCacheLineBytes = 64;

inline void PrefetchRange(const void* begin, const void* end) {
  for (const auto* at = static_cast<const char*>(begin); at < end; at += kCacheLineBytes)
    PrefetchLine(at);
}

// Even a small object may lie across two lines.
template <typename T>
void PrefetchWhole(const T* object) {
  PrefetchRange(object, object + 1);
  PrefetchLine(reinterpret_cast<const char*>(object + 1) - 1);
}

}  // namespace cartwheel
