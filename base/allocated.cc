#include "base/allocated.h"

#include <algorithm>

// jemalloc defines this function. In tests, which use libc's malloc, it is null.
extern "C" size_t nallocx(size_t size, int flags) __attribute__((weak));

namespace cartwheel {

size_t AllocatedFor(size_t bytes) {
  if (nallocx != nullptr) return nallocx(bytes, 0) + sizeof(size_t);
  constexpr size_t kAlignment = 16;
  constexpr size_t kLeast = 32;
  const size_t with_header = bytes + sizeof(size_t);
  return std::max(kLeast, (with_header + kAlignment - 1) / kAlignment * kAlignment);
}

}  // namespace cartwheel
