// ElementBlock: some neighbouring elements of a collection, packed into one page. To a block an
// element is a key and some bytes.
//
//   block := count:2 {order:8}* {end:2}* {rest_length:varint rest data}*
//
// `end` says where an element's bytes end. The last element has none, so a block that holds only
// one element may have any size. All others have at most kMostBytes.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "base/coding.h"

namespace cartwheel {

// Elements sort by `order`, then by the bytes of `rest`.
struct ElementKey {
  uint64_t order = 0;
  std::string_view rest = {};

  auto operator<=>(const ElementKey&) const = default;
};

struct PackedElement {
  ElementKey key;
  std::string_view data;
};

// Sums up some elements, so that a list need not decode them (storage/collection/element.h).
struct ElementSums {
  // A sum of hashes that are cheap, and nearly always the same on all replicas: they leave out the
  // number of the first actor. Prints only guide the search for differences, so a wrong one costs
  // only time.
  uint64_t print = 0;
  uint64_t covered = 0;  // how many have a cover

  ElementSums& operator+=(const ElementSums& other) {
    print += other.print;
    covered += other.covered;
    return *this;
  }
  ElementSums operator-(const ElementSums& other) const {
    return {print - other.print, covered - other.covered};
  }
};
ElementSums SumsOf(const PackedElement& element);
// How the sums change if the element replaces one with that data.
ElementSums SumsOfChange(const PackedElement& element, std::string_view old);

// A view of a block's bytes. Only IsSound may look at bytes that nobody has checked.
class ElementBlock {
 public:
  static constexpr size_t kMostBytes = 4080;
  static constexpr size_t kCountBytes = 2;
  static constexpr size_t kOrderBytes = 8;
  static constexpr size_t kEndBytes = 2;

  explicit ElementBlock(std::string_view bytes) : bytes_(bytes) {}

  static size_t HeadBytes(size_t count) {
    return kCountBytes + count * kOrderBytes + (count - 1) * kEndBytes;
  }
  // The bytes by which a block grows when it takes the element.
  static size_t BytesFor(const PackedElement& element) {
    const size_t rest = element.key.rest.size();
    return kOrderBytes + kEndBytes + VarintLength(rest) + rest + element.data.size();
  }
  static uint16_t GetFixed16(const char* bytes) {
    uint16_t value;
    std::memcpy(&value, bytes, sizeof(value));
    return value;
  }

  std::string_view bytes() const { return bytes_; }
  size_t count() const { return GetFixed16(bytes_.data()); }
  const char* orders() const { return bytes_.data() + kCountBytes; }
  const char* ends() const { return orders() + count() * kOrderBytes; }
  std::string_view data() const { return bytes_.substr(HeadBytes(count())); }

  uint64_t OrderAt(size_t index) const { return GetFixed64(orders() + index * kOrderBytes); }
  // Where the element's bytes begin. For index == count(), the end of the data.
  size_t BeginOf(size_t index) const {
    if (index == 0) return 0;
    if (index == count()) return data().size();
    return GetFixed16(ends() + (index - 1) * kEndBytes);
  }
  // The element's bytes without its order.
  [[gnu::always_inline]] std::string_view BytesAt(size_t index) const {
    const size_t all = count();
    const char* const end_at = orders() + all * kOrderBytes + index * kEndBytes;
    const size_t head = HeadBytes(all);
    const size_t begin = index == 0 ? 0 : GetFixed16(end_at - kEndBytes);
    const size_t end = index + 1 == all ? bytes_.size() - head : GetFixed16(end_at);
    return {bytes_.data() + head + begin, end - begin};
  }
  PackedElement At(size_t index) const {
    Reader reader(BytesAt(index));
    const std::string_view rest = reader.Bytes();
    return {{OrderAt(index), rest}, reader.rest()};
  }
  // The first element whose order is not less. No branch depends on the orders.
  size_t FirstOfOrder(uint64_t order) const {
    size_t from = 0;
    for (size_t left = count(); left > 1; left -= left / 2)
      from += OrderAt(from + left / 2 - 1) < order ? left / 2 : 0;
    return from + (OrderAt(from) < order ? 1 : 0);
  }
  // The first element at or behind the key.
  size_t LowerBound(const ElementKey& key) const;
  ElementSums SumsBefore(size_t index) const;
  // Whether all offsets are valid and the keys are in order.
  bool IsSound() const;
  bool Contains(std::string_view view) const;

 private:
  std::string_view bytes_;
};

// Consecutive elements of a block.
struct BlockSlice {
  ElementBlock block;
  size_t from;
  size_t to;

  size_t count() const { return to - from; }
  std::string_view data() const {
    const size_t begin = block.BeginOf(from);
    return block.data().substr(begin, block.BeginOf(to) - begin);
  }
};

// Returns no bytes if the slices have no elements.
std::string BlockOf(std::initializer_list<BlockSlice> slices);
std::string BlockOf(std::span<const PackedElement> elements);

// These three change a block in place. The element's views must not point into the block, and the
// result must be a valid block.
void InsertInto(std::string* block, size_t index, const PackedElement& element);
void ReplaceIn(std::string* block, size_t index, std::string_view data);
void EraseFrom(std::string* block, size_t index);

}  // namespace cartwheel
