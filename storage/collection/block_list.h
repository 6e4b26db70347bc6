// BlockList: the blocks of an ElementTable, in their order. Copies of a list share their memory
// until one of them changes. So a program can keep a collection's old state for almost nothing, and
// the engine can tell quickly what a write has changed (docs/internals/collections.md).
//
// The blocks stand on shelves. A copy takes a pointer for each shelf. The first change after it
// copies one block, and the pointers of one shelf. All copies belong to one thread.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "storage/collection/element_block.h"

namespace cartwheel {

class BlockList {
 public:
  // The place of one block. Valid until the list changes. The first one is Spot().
  struct Spot {
    uint32_t shelf = 0;
    uint32_t block = 0;
    bool operator==(const Spot&) const = default;
  };

  bool empty() const { return shelves_.empty(); }
  size_t CountBlocks() const;
  size_t elements() const { return elements_; }
  size_t bytes() const { return bytes_; }

  ElementBlock operator[](Spot spot) const {
    return ElementBlock(*(*shelves_[spot.shelf].blocks)[spot.block].bytes);
  }
  Spot end() const { return {static_cast<uint32_t>(shelves_.size()), 0}; }
  Spot After(Spot spot) const {
    if (++spot.block < shelves_[spot.shelf].blocks->size()) return spot;
    return {spot.shelf + 1, 0};
  }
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
  // Calls edit(std::string*), which must leave an element in the block.
  template <typename Edit>
  void EditInPlace(Spot spot, const Edit& edit) {
    Shelf* const shelf = Own(spot.shelf);
    Held& block = (*shelf->blocks)[spot.block];
    Forget(shelf, block);
    if (block.bytes.use_count() > 1) block.bytes = RoomyCopy(*block.bytes);
    edit(block.bytes.get());
    Note(shelf, &block);
  }

 private:
  static constexpr size_t kMostOnShelf = 32;

  struct Held {
    std::shared_ptr<std::string> bytes;
    // A copy from the block's bytes, so that a search need not visit them.
    uint64_t first_order = 0;
    size_t elements = 0;
  };
  using Blocks = absl::InlinedVector<Held, 1>;
  struct Shelf {
    std::shared_ptr<Blocks> blocks = std::make_shared<Blocks>();  // never empty
    size_t elements = 0;
  };

  // Returns a shelf that no other list shares.
  Shelf* Own(uint32_t shelf);
  static std::shared_ptr<std::string> RoomyCopy(const std::string& block);
  void Note(Shelf* shelf, Held* block);
  void Forget(Shelf* shelf, const Held& block);
  void Divide(uint32_t shelf);

  absl::InlinedVector<Shelf, 1> shelves_;
  size_t elements_ = 0;
  size_t bytes_ = 0;
};

}  // namespace cartwheel
