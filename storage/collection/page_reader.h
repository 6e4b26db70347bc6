// PageReader: the work that reads a cache's pages just now, and what it does about a cold one.
// Without a reader, the thread waits for the disk. A page that cannot be read interrupts any work
// (storage/collection/interruption.h).
#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/fiber.h"
#include "storage/collection/block_node.h"
#include "storage/collection/page_cache.h"
#include "storage/disk_reads.h"

namespace cartwheel {

class PageReader {
 public:
  enum class IfCold : uint8_t { kRead, kInterrupt, kPause };
  // `cache` may be nullptr. Otherwise it must outlive the reader.
  PageReader(PageCache* cache, IfCold if_cold) : cache_(cache), if_cold_(if_cold) {}
  // Its work pauses until a thread has read the page. All nodes that it has seen stay in memory
  // until it unpins them, so its views outlast the pauses.
  PageReader(PageCache* cache, Fiber* fiber);
  ~PageReader() {
    if (pauses()) End();
  }
  PageReader(const PageReader&) = delete;
  PageReader& operator=(const PageReader&) = delete;

  // Makes a reader the current one of its cache. A fiber's scope stands around each Resume.
  class Scope {
   public:
    explicit Scope(PageReader* reader) : cache_(reader->cache_) {
      if (cache_ != nullptr) outer_ = std::exchange(cache_->reader_, reader);
    }
    ~Scope() {
      if (cache_ != nullptr) cache_->reader_ = outer_;
    }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    PageCache* const cache_;
    PageReader* outer_ = nullptr;
  };

  // Returns the node with its contents. `neighbours` is the shelf that it stands on.
  static const BlockNode& Open(const Held& held, std::span<const Held> neighbours = {}) {
    BlockNode& node = *held.node;
    if (node.cache == nullptr) return node;
    node.was_used = true;
    const PageReader* const reader = node.cache->reader_;
    if (node.is_absent || (reader != nullptr && reader->pauses() && node.pinned_by != reader)) {
      Visit(held, neighbours);
    }
    return node;
  }

  IfCold if_cold() const { return if_cold_; }
  bool pauses() const { return if_cold_ == IfCold::kPause; }
  // Whether it has paused for a page, and not for a reason of its own.
  bool awaits_page() const { return awaits_page_; }
  // Pauses the fiber. After Cancel, interrupts the work instead.
  void Pause();
  // From now on every absent page interrupts the work.
  void Cancel() { is_cancelled_ = true; }
  // The work holds no view of a block just now.
  void Unpin();
  // The same for the blocks that it has first seen since CountPins() gave `kept`.
  void UnpinAfter(size_t kept);
  size_t CountPins() const { return pinned_.size(); }
  // The work is done.
  void End();

  // How often a page has interrupted the work, even if the work has gone on.
  uint64_t misses() const { return misses_; }
  // The cold pages among those.
  std::vector<Stretch> TakeWanted() { return std::exchange(wanted_, {}); }

 private:
  static void Visit(const Held& held, std::span<const Held> neighbours);
  void Pin(const Held& held);
  void AwaitPage(const BlockNode& node, std::span<const Held> neighbours);
  [[noreturn]] void Miss();

  PageCache* const cache_;
  const IfCold if_cold_;
  Fiber* const fiber_ = nullptr;
  bool is_cancelled_ = false;
  bool awaits_page_ = false;
  bool has_ended_ = false;
  uint64_t misses_ = 0;
  uint64_t waits_ = 0;
  std::vector<Stretch> wanted_;
  // Weak, so that a node goes when no version has it.
  std::vector<std::weak_ptr<BlockNode>> pinned_;
  absl::flat_hash_set<const BlockNode*> is_pinned_;
};

}  // namespace cartwheel
