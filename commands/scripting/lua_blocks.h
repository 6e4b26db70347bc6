// LuaBlocks: the allocator behind one Lua state. Most of Lua's blocks are small and die young, and
// Lua names the size of each. So a list for each size keeps some free blocks for the next script.
// The loop's thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <new>

#include "base/check.h"
#include "commands/scripting/lua_memory.h"

namespace cartwheel {

class LuaBlocks {
 public:
  static constexpr size_t kMostSmallBytes = 256;
  // ASan must see each block die.
  static constexpr size_t kMostKeptBytes = __has_feature(address_sanitizer) ? 0 : 128 << 10;

  // The kept blocks count in `memory`, which must outlive this.
  explicit LuaBlocks(LuaMemory* memory) : memory_(memory) {}
  LuaBlocks(const LuaBlocks&) = delete;
  ~LuaBlocks() { FreeKept(); }

  // As lua_Alloc, but it never fails. Any block may also go to std::free.
  void* Resize(void* block, size_t old_bytes, size_t bytes) {
    if (old_bytes > kMostSmallBytes || bytes > kMostSmallBytes) return ResizeLarge(block, bytes);
    const size_t from = ListOf(old_bytes);
    const size_t to = ListOf(bytes);
    if (from == to) return block;
    void* const fresh = to != 0 ? Take(to) : nullptr;
    if (from == 0) return fresh;
    if (to != 0) std::memcpy(fresh, block, std::min(old_bytes, bytes));
    Keep(block, from);
    return fresh;
  }

  void FreeKept() {
    for (size_t list = 1; list < lists_.size(); ++list) {
      while (lists_[list] != nullptr) std::free(Take(list));
    }
  }

 private:
  static constexpr size_t kStepBytes = 16;
  struct FreeBlock {
    FreeBlock* next;
  };

  static size_t ListOf(size_t bytes) { return (bytes + kStepBytes - 1) / kStepBytes; }
  static void* ResizeLarge(void* block, size_t bytes) {
    if (bytes == 0) {
      std::free(block);
      return nullptr;
    }
    // A block that becomes small may join a list later.
    void* const moved =
        std::realloc(block, bytes > kMostSmallBytes ? bytes : ListOf(bytes) * kStepBytes);
    CHECK(moved != nullptr);
    return moved;
  }

  void* Take(size_t list) {
    const size_t bytes = list * kStepBytes;
    FreeBlock* const block = lists_[list];
    if (block == nullptr) return ResizeLarge(nullptr, bytes);
    lists_[list] = block->next;
    kept_bytes_ -= bytes;
    memory_->bytes -= bytes;
    return block;
  }
  void Keep(void* block, size_t list) {
    const size_t bytes = list * kStepBytes;
    if (kept_bytes_ + bytes > kMostKeptBytes) return std::free(block);
    lists_[list] = new (block) FreeBlock{lists_[list]};
    kept_bytes_ += bytes;
    memory_->bytes += bytes;
  }

  LuaMemory* const memory_;
  size_t kept_bytes_ = 0;
  std::array<FreeBlock*, kMostSmallBytes / kStepBytes + 1> lists_ = {};  // by size
};

}  // namespace cartwheel
