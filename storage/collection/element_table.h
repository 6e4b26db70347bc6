// ElementTable: the elements of a collection in their order, packed into blocks of one page. To the
// table an element is a key and some bytes. A small collection is a single block. A change copies
// the block that it is in, so it costs the same in a table of any size.
//
//   table := count { length:varint block }     count: of blocks
//   block := count:2 {order:8}* {end:2}* {rest_length:varint rest data}*
//
// `end` says where an element's bytes end. The last element has none, so a block that holds only
// one element may have any size. All others have at most kBlockBytes.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"

namespace cartwheel {

// Elements sort by `order`, then by the bytes of `rest`.
struct ElementKey {
  uint64_t order = 0;
  std::string_view rest = {};

  auto operator<=>(const ElementKey&) const = default;
};

class ElementTable {
 public:
  static constexpr size_t kBlockBytes = 4080;

  // The place of one element. Valid until the table changes.
  struct Place {
    size_t block = 0;
    size_t index = 0;
    bool operator==(const Place&) const = default;
  };
  struct Element {
    ElementKey key;
    std::string_view data;
  };

  ElementTable() = default;
  // The elements must be sorted.
  explicit ElementTable(std::span<const Element> elements);

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  size_t byte_size() const { return byte_size_; }

  // The first element at or behind the key; end() if there is none.
  Place LowerBound(const ElementKey& key) const;
  Place end() const { return {blocks_.size(), 0}; }
  // `place` is not the end.
  Place After(Place place) const;
  // `place` is not the first one.
  Place Before(Place place) const;
  // The place `count` elements further, or the end.
  Place Skip(Place place, size_t count) const;
  // How many elements come before the place. AtRank is the inverse.
  size_t RankOf(Place place) const;
  Place AtRank(size_t rank) const { return Skip({}, rank); }
  // `place` is not the end. The views last until the table changes.
  Element At(Place place) const;

  // Whether the element stands at the place, which may be the end.
  bool IsAt(Place place, const ElementKey& key) const;

  void Put(const ElementKey& key, std::string_view data) { PutAt(LowerBound(key), key, data); }
  // `place` is the key's LowerBound.
  void PutAt(Place place, const ElementKey& key, std::string_view data);
  // False if the element is not there.
  bool Erase(const ElementKey& key);
  void EraseAt(Place place);

  void Encode(std::string* out) const;
  // Decodes into an empty table. Accepts only Encode's form, and checks all but `data`.
  bool Decode(Reader* reader) { return Read(reader, true); }
  // For bytes that this node has written and that are intact. It costs the same for any number of
  // elements in a block.
  bool DecodeIntact(Reader* reader) { return Read(reader, false); }

  bool operator==(const ElementTable& other) const { return blocks_ == other.blocks_; }

 private:
  bool Read(Reader* reader, bool checks);
  void Exchange(size_t block, std::string fresh);
  void Replace(size_t block, size_t dropped, std::vector<std::string> blocks);
  void JoinSmall(size_t block);

  std::vector<std::string> blocks_;  // none is empty
  size_t size_ = 0;
  size_t byte_size_ = 0;
};

}  // namespace cartwheel
