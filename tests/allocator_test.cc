// A thread that has never allocated frees memory of the huge heap. With jemalloc's own merge hook
// it would wait for its own lock. This is a program of its own: unit tests run on libc's malloc.
#include <cstdlib>
#include <thread>
#include <vector>

#include "server/memory/large_blocks.h"

int main() {
  cartwheel::SetUpLargeBlocks();
  cartwheel::SetUpHugeHeap();
  std::vector<void*> blocks(1000);
  for (void*& block : blocks) block = std::malloc(64 << 10);
  std::thread([&blocks] {
    for (void* const block : blocks) std::free(block);
  }).join();
  return 0;
}
