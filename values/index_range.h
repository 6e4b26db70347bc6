// IndexRange: the ranges that GETRANGE, BITCOUNT, BITPOS and ZRANGE take. Both ends are included. A
// negative index counts from the end (-1: the last). Parts outside the value are cut off.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cartwheel {

// Half open; empty when begin == end.
struct IndexRange {
  uint64_t begin = 0;
  uint64_t end = 0;
  bool empty() const { return begin == end; }
  uint64_t size() const { return end - begin; }
  bool operator==(const IndexRange&) const = default;
};

// `size` is at most INT64_MAX.
inline IndexRange CutRange(int64_t first, int64_t last, uint64_t size) {
  const auto from_start = [size](int64_t index) {
    return std::max<int64_t>(index < 0 ? index + static_cast<int64_t>(size) : index, 0);
  };
  first = from_start(first);
  last = std::min(from_start(last), static_cast<int64_t>(size) - 1);
  if (first > last) return {};
  return {static_cast<uint64_t>(first), static_cast<uint64_t>(last) + 1};
}

// The same for elements of a collection. If `last` lies before the first element, the range is
// empty. CutRange would leave the first element.
inline IndexRange CutRanks(int64_t first, int64_t last, uint64_t size) {
  if (last < 0 && last + static_cast<int64_t>(size) < 0) return {};
  return CutRange(first, last, size);
}

// Whether both ends are negative and in the wrong order. In a short value CutRange may move both to
// the first byte. GETRANGE and BITCOUNT treat such a range as empty first. BITPOS does not.
inline bool IsReversed(int64_t first, int64_t last) {
  return first < 0 && last < 0 && first > last;
}

}  // namespace cartwheel
