// ElementTable: the elements of a collection in their order, packed into blocks of one page. To the
// table an element is a key and some bytes. A small collection is a single block. A change copies
// the block that it is in, so it costs the same in a table of any size. Copies share their blocks.
//
//   table   := count { length:varint block }     count: of blocks
//   changes := { put:byte(1) key data:bytes | erase:byte(2) key
//                | splice:byte(3) key offset:varint bytes }* end:byte(0)
//   key     := order:fixed64 rest:bytes
//
// An interruption leaves a table sound: a change has then been made whole, or not at all.
// A splice overwrites a part of an element's data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "storage/collection/block_list.h"
#include "storage/collection/element_block.h"

namespace cartwheel {

class ElementTable {
 public:
  // The place of one element. Valid until the table changes.
  struct Place {
    BlockList::Spot block = {};
    size_t index = 0;
    bool operator==(const Place&) const = default;
  };
  using Element = PackedElement;
  // As an index: the block is absent, and lacks the key.
  static constexpr size_t kUnread = SIZE_MAX;

  ElementTable() = default;
  // The elements must be sorted.
  explicit ElementTable(std::span<const Element> elements, BlockShape shape = {});

  size_t size() const { return blocks_.elements(); }
  bool empty() const { return blocks_.empty(); }
  size_t byte_size() const { return blocks_.bytes(); }
  size_t allocated() const { return blocks_.allocated(); }

  // The first element at or behind the key; end() if there is none.
  Place LowerBound(const ElementKey& key) const;
  // The same, or a place at kUnread. That serves only for IsAt, ReadyFor and PutAt.
  Place Find(const ElementKey& key) const;
  // Find's place, if `near` shows it without a search: the key is that of the element there, or of
  // the one before it in its block, or lies between the two. `near` is the place of any element.
  std::optional<Place> FindNear(Place near, const ElementKey& key) const;
  // Reads what a PutAt at an unread place needs, and returns the place for it.
  Place ReadyFor(Place place, const Element& element) const;
  Place end() const { return {blocks_.end(), 0}; }
  // `place` is not the end.
  Place After(Place place) const;
  // `place` is not the first one.
  Place Before(Place place) const;
  // The place `count` elements further, or the end.
  Place Skip(Place place, size_t count) const;
  // How many elements come before the place. AtRank is the inverse.
  size_t RankOf(Place place) const { return blocks_.ElementsBefore(place.block) + place.index; }
  Place AtRank(size_t rank) const { return Skip({}, rank); }
  // `place` is not the end. The views last until the table changes.
  Element At(Place place) const { return blocks_[place.block].At(place.index); }

  // The print of the elements before the place (ElementSums).
  uint64_t PrintBefore(Place place) const;

  // Whether the element stands at the place, which may be the end.
  bool IsAt(Place place, const ElementKey& key) const;

  // With a `file`, the table is the newest version in that file, and keeps its accounts.
  void Put(const ElementKey& key, std::string_view data, PageFile* file = nullptr) {
    PutAt(Find(key), key, data, file);
  }
  // `place` is from Find or LowerBound.
  void PutAt(Place place, const ElementKey& key, std::string_view data, PageFile* file = nullptr);
  // False if the element is not there.
  bool Erase(const ElementKey& key, PageFile* file = nullptr);
  void EraseAt(Place place, PageFile* file = nullptr);

  void Encode(Writer* out) const;
  // Decodes into an empty table. Accepts only Encode's form, and checks all but `data`.
  bool Decode(Reader* reader) { return ReadBlocks(reader, reader->Varint(), true); }
  // For bytes that this node has written and that are intact. It costs the same for any number of
  // elements in a block. The table is empty, or its blocks are reusable.
  bool DecodeIntact(Reader* reader);

  // Appends the changes that turn `old` into this table. It skips the blocks that the two share.
  // Gives up and returns false once `out` has more than `most` bytes.
  bool EncodeChanges(const ElementTable& old, size_t most, std::string* out,
                     bool splices = false) const;
  // It sees each change first: the key, and the data before and after. Empty data is no element.
  using Observer = std::function<void(const ElementKey&, std::string_view, std::string_view)>;
  bool ApplyChanges(Reader* reader, const Observer& observe = {});

  // The same elements in blocks of that shape.
  ElementTable Reshaped(BlockShape shape) const;
  const BlockList& blocks() const { return blocks_; }
  BlockList& blocks() { return blocks_; }

 private:
  size_t most_block_bytes() const { return blocks_.shape().block_bytes; }
  Place LowerBoundIn(BlockList::Spot spot, const ElementKey& key) const;
  bool ReadBlocks(Reader* reader, uint64_t count, bool checks);
  void Exchange(BlockList::Spot spot, std::string fresh) { blocks_.Replace(spot, {&fresh, 1}); }
  // Calls change(), which may add and remove nodes.
  void Restructure(PageFile* file, absl::FunctionRef<void()> change);
  // The element does not fit into its block as that is.
  void PutAnew(Place place, const Element& element, bool exists, bool fits);
  void EraseBlock(BlockList::Spot spot, PageFile* file);
  void JoinSmall(BlockList::Spot spot, PageFile* file);

  BlockList blocks_;
};

// One put, or an erase if the data is empty. After any other change, the reader has failed.
void WriteChange(const PackedElement& element, Writer* out);
PackedElement ReadChange(Reader* in);

}  // namespace cartwheel
