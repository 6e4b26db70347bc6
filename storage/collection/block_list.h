// BlockList: the blocks of an ElementTable, in their order. Copies of a list share their memory
// until one of them changes. So a program can keep a collection's old state for almost nothing, and
// the engine can tell quickly what a write has changed (docs/internals/collections.md).
//
// The list is a B-tree. Blocks stand on shelves, and shelves on higher shelves. A copy takes one
// pointer. The first change after it copies one block, and the shelves above that block. All copies
// belong to one thread.
#pragma once

#include <absl/container/inlined_vector.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "storage/collection/element_block.h"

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

  bool empty() const { return root_.node == nullptr; }
  size_t CountBlocks() const;
  size_t elements() const { return root_.elements; }
  size_t bytes() const { return root_.bytes; }
  // The bytes that the allocator holds for the list, including those that copies share.
  size_t allocated() const { return root_.allocated; }

  ElementBlock operator[](Spot spot) const {
    const Node* node = root_.node.get();
    for (size_t level = height_; level-- > 0;) node = node->shelf[spot.on_shelf[level]].node.get();
    return ElementBlock(node->block);
  }
  Spot end() const { return empty() ? Spot() : Spot{{UINT8_MAX}}; }
  Spot After(Spot spot) const { return Behind(PathTo(spot), spot, 0); }
  Spot Before(Spot spot) const;
  // The last block that does not begin behind the key.
  std::optional<Spot> Search(const ElementKey& key) const;
  size_t ElementsBefore(Spot spot) const;
  // Skips whole blocks with at most *count elements in all, and subtracts those from *count.
  Spot Skip(Spot spot, size_t* count) const;
  // Moves both spots past the blocks that the lists share there. Returns whether there were any.
  bool SkipShared(Spot* spot, const BlockList& other, Spot* other_spot) const;

  void Append(std::string block);
  // Replaces one block by any number of them. Leaves out the empty ones.
  void Replace(Spot spot, std::span<std::string> blocks);
  // Calls edit(std::string*), which must leave an element in the block, and at most `most_bytes`.
  template <typename Edit>
  void EditInPlace(Spot spot, size_t most_bytes, const Edit& edit) {
    const Path<Held> path = OwnShelves(spot);
    edit(OwnBlock(path[0], most_bytes));
    for (size_t level = 0; level <= height_; ++level) Summarize(path[level]);
  }

 private:
  static constexpr size_t kMostOnShelf = 32;

  struct Node;
  // A block or a shelf, with a summary of its blocks. So a search need not visit them.
  struct Held {
    std::shared_ptr<Node> node;
    uint64_t first_order = 0;
    size_t elements = 0;
    size_t bytes = 0;
    size_t allocated = 0;
  };
  // Exactly one of the two is empty.
  struct Node {
    std::string block;
    std::vector<Held> shelf;
  };
  using Several = absl::InlinedVector<Held, 3>;
  // By level: a block is at level 0, and the root at `height_`.
  template <typename MaybeConstHeld>
  using Path = std::array<MaybeConstHeld*, kMostHeight + 1>;

  static Held Hold(Node&& node);
  static void Summarize(Held* held);
  // Returns a block that no other list shares, with room for `most_bytes`.
  static std::string* OwnBlock(Held* held, size_t most_bytes);

  Path<const Held> PathTo(Spot spot) const;
  // Like PathTo. No other list shares the shelves on the path.
  Path<Held> OwnShelves(Spot spot);
  // The first block behind all that path[level] holds.
  Spot Behind(const Path<const Held>& path, Spot spot, size_t level) const;
  // The last block of all that `held` holds. `spot` leads to `held`, which is at that level.
  static Spot LastIn(const Held* held, Spot spot, size_t level);
  // Puts `fresh` in the place of path[0]. If `appends`, a divided shelf stays full.
  void Splice(const Path<Held>& path, Spot spot, Several fresh, bool appends);

  Held root_;  // a block, or a shelf that holds at least two
  size_t height_ = 0;
};

}  // namespace cartwheel
