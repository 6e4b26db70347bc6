#include "base/allocated.h"

#include <gtest/gtest.h>
#include <malloc.h>

#include <new>

namespace cartwheel {
namespace {

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
TEST(Allocated, IsWhatTheAllocatorHolds) {
  constexpr size_t kAlignment = 16;  // libc may add this much if no other block would fit
  for (size_t bytes = 1; bytes < 5000; bytes += 7) {
    void* const block = ::operator new(bytes);
    const size_t held = malloc_usable_size(block) + sizeof(size_t);
    EXPECT_LE(AllocatedFor(bytes), held) << bytes;
    EXPECT_GE(AllocatedFor(bytes) + kAlignment, held) << bytes;
    ::operator delete(block, bytes);
  }
}
#endif

}  // namespace
}  // namespace cartwheel
