#include "server/memory/large_blocks.h"

#include <jemalloc/jemalloc.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <new>
#include <string>
#include <vector>

// Tests run on libc's malloc.
#pragma weak mallctl

namespace cartwheel {
namespace {

constexpr size_t kHugePageBytes = 2 << 20;
// jemalloc keeps blocks above its oversize_threshold (8 MiB) in an arena of their own.
constexpr size_t kOversizeBytes = 16 << 20;
constexpr ssize_t kKeptMs = 5000;

struct Hooks : extent_hooks_t {
  extent_hooks_t* inner = nullptr;
};

void* Allocate(extent_hooks_t* hooks, void* address, size_t bytes, size_t alignment, bool* zero,
               bool* commit, unsigned arena) {
  extent_hooks_t* const inner = static_cast<Hooks*>(hooks)->inner;
  if (address == nullptr) alignment = std::max(alignment, kHugePageBytes);
  void* const block = inner->alloc(inner, address, bytes, alignment, zero, commit, arena);
  if (block != nullptr) madvise(block, bytes, MADV_HUGEPAGE);  // a wish
  return block;
}

// Allows every merge, as jemalloc's own hook does on Linux. That hook first sets up the thread's
// cache, under the arena's lock. So a thread that has only freed so far would wait for itself.
bool Merge(extent_hooks_t*, void*, size_t, void*, size_t, bool, unsigned) { return false; }

void UseHugePages(const std::string& arena) {
  extent_hooks_t* inner = nullptr;
  size_t size = sizeof(void*);
  if (mallctl((arena + ".extent_hooks").c_str(), &inner, &size, nullptr, 0) != 0) return;
  auto* hooks = new Hooks{*inner, inner};  // the allocator uses them to the end
  hooks->alloc = Allocate;
  hooks->merge = Merge;
  extent_hooks_t* given = hooks;
  mallctl((arena + ".extent_hooks").c_str(), nullptr, nullptr, &given, size);
}

}  // namespace

void SetUpLargeBlocks() {
  if (mallctl == nullptr) return;
  void* sample = std::malloc(kOversizeBytes);
  unsigned arena = 0;
  size_t size = sizeof(arena);
  const int error = mallctl("arenas.lookup", &arena, &size, &sample, sizeof(sample));
  std::free(sample);
  if (error != 0) return;
  const std::string name = "arena." + std::to_string(arena);
  UseHugePages(name);
  // The allocator's background thread returns unused memory, not the thread that frees it.
  size_t at_once = SIZE_MAX;
  mallctl((name + ".oversize_threshold").c_str(), nullptr, nullptr, &at_once, sizeof(at_once));
  ssize_t kept_ms = kKeptMs;
  mallctl((name + ".dirty_decay_ms").c_str(), nullptr, nullptr, &kept_ms, sizeof(kept_ms));
  size_t threads = 1;
  mallctl("max_background_threads", nullptr, nullptr, &threads, sizeof(threads));
  bool enabled = true;
  mallctl("background_thread", nullptr, nullptr, &enabled, sizeof(enabled));
}

void SetUpHugeHeap() {
  if (mallctl != nullptr) UseHugePages("arena.0");
}

void WarmLargeBlocks(size_t bytes, size_t count) {
  constexpr size_t kPageBytes = 4096;
  std::vector<std::unique_ptr<char[]>> blocks;
  while (blocks.size() < count) {
    blocks.emplace_back(new (std::nothrow) char[bytes]);
    volatile char* const block = blocks.back().get();
    if (block == nullptr) return;
    for (size_t at = 0; at < bytes; at += kPageBytes) block[at] = 0;
  }
}

}  // namespace cartwheel
