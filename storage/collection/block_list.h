// BlockList: the blocks of an ElementTable, in their order. Copies of a list share their memory
// until one of them changes. So a program can keep a collection's old state for almost nothing, and
// the engine can tell quickly what a write has changed (docs/internals/large-collections.md).
//
// The list is a B-tree. Blocks stand on shelves, and shelves on higher shelves. A copy takes one
// pointer. The first change after it copies one block, and the shelves above that block. All copies
// belong to one thread.
//
// All nodes but the root may be pages. So a function that visits them may be interrupted
// (storage/collection/page_reader.h).
#pragma once

#include <absl/container/inlined_vector.h>
#include <absl/functional/function_ref.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/coding.h"
#include "storage/collection/block_node.h"
#include "storage/collection/element_block.h"
#include "storage/collection/page_reader.h"

namespace cartwheel {

class BlockList {
 public:
  // A shelf divides in halves, so a higher list would take billions of blocks.
  static constexpr size_t kMostHeight = 8;

  // The place of one block. Valid until the list changes. The first one is Spot().
  struct Spot {
    std::array<uint8_t, kMostHeight> on_shelf = {};  // from the lowest shelf up
    bool operator==(const Spot&) const = default;
  };

  BlockList() = default;
  explicit BlockList(BlockShape shape) : shape_(shape) {}

  BlockShape shape() const { return shape_; }
  const std::shared_ptr<BlockNode>& root() const { return root_.node; }
  bool empty() const { return root_.node == nullptr; }
  bool has_shelves() const { return height_ > 0; }
  size_t CountBlocks() const;
  size_t elements() const { return root_.elements; }
  size_t bytes() const { return root_.bytes; }
  // The order of the first element. Reads no page.
  uint64_t first_order() const { return root_.first_order; }
  // The bytes that the allocator holds for a list without pages, including those that copies share.
  size_t allocated() const { return root_.allocated; }

  const BlockNode& NodeAt(Spot spot) const {
    const BlockNode* node = &PageReader::Open(root_);
    for (size_t level = height_; level-- > 0;) {
      node = &PageReader::Open(node->shelf[spot.on_shelf[level]], node->shelf);
    }
    return *node;
  }
  ElementBlock operator[](Spot spot) const { return ElementBlock(NodeAt(spot).block); }
  Spot end() const { return empty() ? Spot() : Spot{{UINT8_MAX}}; }
  Spot After(Spot spot) const;
  Spot Before(Spot spot) const;
  // The last block that does not begin behind the key. `found` gets its node, which may be absent.
  std::optional<Spot> Search(const ElementKey& key, const BlockNode** found = nullptr) const;
  // Prefetches the elements with these orders, at most kMostLookedAhead. Reads no page.
  static constexpr size_t kMostLookedAhead = 16;
  void LookAhead(std::span<const uint64_t> orders) const;
  size_t ElementsBefore(Spot spot) const;
  // The print of those (ElementSums).
  uint64_t PrintBefore(Spot spot) const;
  // Skips whole blocks with at most *count elements in all, and subtracts those from *count.
  Spot Skip(Spot spot, size_t* count) const;

  // Visits at least the blocks in which an element has a cover.
  void ForEachCovered(absl::FunctionRef<void(ElementBlock)> visit) const;

  // The nodes that a list does not share with another. They last until that list changes.
  struct Unshared {
    using Nodes = absl::InlinedVector<const Held*, 8>;
    Nodes blocks;  // in their order
    Nodes shelves;
  };
  // Visits no node below a shared one, and reads no block.
  static std::array<Unshared, 2> Compare(const BlockList& a, const BlockList& b);

  void Append(std::string block);
  // Whether the list is one small block that nothing else uses.
  bool IsReusable() const;
  // Makes a copy of the block the only one, with room for `most_bytes`. The list is empty, or
  // reusable.
  void Assign(std::string_view block, size_t most_bytes);
  // Replaces one block by any number of them. Leaves out the empty ones.
  void Replace(Spot spot, std::span<std::string> blocks);
  // Calls edit(std::string*), which must leave an element in the block, and at most `most_bytes`.
  // If the list has shelves, `change` says how its sums change. With a `file`, the list is the
  // newest version in that file, and keeps its accounts.
  template <typename Edit>
  void EditInPlace(Spot spot, size_t most_bytes, const ElementSums& change, const Edit& edit,
                   PageFile* file = nullptr) {
    const Path<Held> path = OwnShelves(spot, file);
    const bool is_new = OwnBlock(path[0], most_bytes);
    edit(&path[0]->node->block);
    SummarizeEdit(path, change, is_new, file);
  }

  // --- pages (block_list_pages.cc)
  //   root := levels:varint [block:bytes when levels is 1 | shelf:bytes when levels is more]
  void SaveRoot(PageFile* file, std::string* out) const;
  bool LoadRoot(PageFile* file, Reader* reader);
  // This list has taken the place of `old` as the newest version in the file.
  void Succeed(const BlockList& old, PageFile* file) const;
  // Whether the block should take a new element as an addition. It must not be the block's first.
  bool TakesAddition(Spot spot, const PackedElement& element) const;
  // Reads no block. `file` is as for EditInPlace.
  void Add(Spot spot, const PackedElement& element, PageFile* file);
  // Replaces each page by a plain copy. With `all`, the other nodes too.
  void Unpage(bool all);
  // Makes the pages absent. Returns false if one must stay, or if another list may have it.
  bool DropPages() const;
  // Leaves out the blocks that cannot be read.
  void ForEachReadable(absl::FunctionRef<void(ElementBlock)> visit) const;

 private:
  using Several = absl::InlinedVector<Held, 3>;
  // By level: a block is at level 0, and the root at `height_`.
  template <typename MaybeConstHeld>
  using Path = std::array<MaybeConstHeld*, kMostHeight + 1>;

  static Held HoldBlock(std::string block);
  static Held HoldShelf(std::vector<Held> shelf);
  // Leaves the sums of a block as they are.
  static void Summarize(Held* held);
  // The block of the path has changed. Passes the differences up, and visits no other node.
  void SummarizeEdit(const Path<Held>& path, const ElementSums& change, bool is_new,
                     PageFile* file);
  // Makes the node one that no other list shares, and that is no page.
  static BlockNode* Own(Held* held);
  // The same for a block, with room for `most_bytes`. Returns whether that took a new node.
  static bool OwnBlock(Held* held, size_t most_bytes);

  Path<const Held> PathTo(Spot spot) const;
  // Like PathTo. No other list shares the shelves on the path. The nodes of the path leave the
  // file's accounts, and SummarizeEdit enters them again.
  Path<Held> OwnShelves(Spot spot, PageFile* file = nullptr);
  // The last block of all that `held` holds. `spot` leads to `held`, which is at that level.
  static Spot LastIn(const Held* held, Spot spot, size_t level);
  // The sum of number_of(const Held&) over the blocks before the spot.
  template <typename NumberOf>
  uint64_t SumBefore(Spot spot, const NumberOf& number_of) const;
  // Puts `fresh` in the place of path[0]. If `appends`, a divided shelf stays full.
  void Splice(const Path<Held>& path, Spot spot, Several fresh, bool appends);

  Held root_;  // a block, or a shelf that holds at least two; never on another list's shelf
  size_t height_ = 0;
  BlockShape shape_;
};

}  // namespace cartwheel
