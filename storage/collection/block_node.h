// The nodes of a BlockList: blocks, and shelves of nodes. A node may also be a *page* on the disk,
// and is then *absent* while memory lacks its contents (storage/collection/page_cache.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/collection/additions.h"
#include "storage/collection/element_block.h"

namespace cartwheel {

class PageCache;
class PageFile;
class PageReader;
struct BlockNode;

// The sizes at which nodes divide. Tests make them tiny, so that small collections are trees.
struct BlockShape {
  uint16_t block_bytes = ElementBlock::kMostBytes;
  uint16_t most_on_shelf = 32;

  bool operator==(const BlockShape&) const = default;
};

// A node, with a summary of its blocks. So a search need not visit them.
struct Held {
  std::shared_ptr<BlockNode> node;
  uint64_t first_order = 0;
  size_t elements = 0;
  size_t bytes = 0;
  size_t allocated = 0;
  ElementSums sums = {};  // not kept for a root that is a block
};

struct BlockNode {
  // The beginning of the first key's `rest`.
  struct FirstRest {
    static constexpr size_t kMostBytes = 32;
    std::string_view bytes;
    bool is_whole = false;
  };

  // The page that a read of a node needs first.
  struct Source {
    PageFile* file = nullptr;  // nullptr: memory has all
    uint64_t page = 0;
  };

  BlockNode() = default;
  explicit BlockNode(std::string bytes) : block(std::move(bytes)) {}
  explicit BlockNode(std::vector<Held> nodes) : shelf(std::move(nodes)) {}
  ~BlockNode();
  BlockNode(const BlockNode&) = delete;
  BlockNode& operator=(const BlockNode&) = delete;

  // Reads no page.
  FirstRest first_rest() const;
  // The same, cut to kMostBytes.
  FirstRest short_rest() const;
  Source source() const;
  // Whether the tags of an absent block show that it has no element of that order.
  bool SurelyLacks(uint64_t order) const {
    return is_absent && tags_from != kNoTags &&
           !HasTagOf(std::string_view(block).substr(tags_from), order);
  }
  bool HasUnsavedAdditions() const {
    return additions != nullptr && file == nullptr && !additions->are_in_base;
  }
  // Whether nothing but its own contents stands behind it.
  bool IsPlain() const { return file == nullptr && additions == nullptr; }
  // About the memory of the contents. A shelf's includes its absent nodes.
  size_t Weight() const {
    return block.size() + shelf.size() * (sizeof(Held) + sizeof(BlockNode) + kUsualTagBytes);
  }

  // Keeps only the short_rest and the tags of `like`, which may be this node, and some room.
  void BecomeAbsent(const BlockNode& like, size_t room = 0);
  void DropTags();

  static constexpr size_t kUsualTagBytes = 96;
  static constexpr uint8_t kNoTags = UINT8_MAX;

  // Exactly one of the two is empty. If the node is absent, `block` has only its first_rest, and
  // perhaps tags.
  std::string block;
  std::vector<Held> shelf;

  std::shared_ptr<PageCache> cache;  // set once the node may become a page
  std::shared_ptr<PageFile> file;    // set while the node is a page
  std::shared_ptr<Additions> additions;
  uint64_t page = 0;
  std::optional<std::list<BlockNode*>::iterator> in_cache;
  const PageReader* pinned_by = nullptr;  // the last one
  uint32_t pins = 0;
  uint8_t tags_from = kNoTags;  // in `block`, while the node is absent
  uint8_t heirs = 0;            // nodes of the newest version that add to this page
  uint8_t level = 0;            // of a page; a block's is 0
  bool is_absent = false;
  bool has_whole_rest = false;
  bool was_used = false;
};

}  // namespace cartwheel
