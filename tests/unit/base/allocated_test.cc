#include "base/allocated.h"

#include <gtest/gtest.h>
#include <malloc.h>

#include <new>

#include "tests/heap_bytes.h"

namespace cartwheel {
namespace {

TEST(Allocated, IsWhatTheAllocatorHolds) {
  if (!kKnowsHeapBytes) GTEST_SKIP();
  constexpr size_t kAlignment = 16;  // libc may add this much if no other block would fit
  for (size_t bytes = 1; bytes < 5000; bytes += 7) {
    void* const block = ::operator new(bytes);
    const size_t held = malloc_usable_size(block) + sizeof(size_t);
    EXPECT_LE(AllocatedFor(bytes), held) << bytes;
    EXPECT_GE(AllocatedFor(bytes) + kAlignment, held) << bytes;
    ::operator delete(block);
  }
}

}  // namespace
}  // namespace cartwheel
