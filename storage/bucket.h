// Bucket: a node of the Merkle tree below a slot (Dynamo, section 4.7). It covers the slot's
// positions whose hashes begin with the same 1 to 7 half-bytes. Its sum adds up the version hashes
// of its records. A bucket of one half-byte is a leaf (Position::leaf), and one of four is a fine
// leaf. Engines keep those sums. Other sums are computed from them, or from the records.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <vector>

#include "storage/engine_views.h"
#include "storage/position.h"

namespace cartwheel {

class Bucket {
 public:
  static constexpr int kMostDepth = 7;
  static constexpr int kFineDepth = 4;
  static constexpr uint32_t kChildren = 16;

  Bucket() = default;
  // The bucket of this depth that contains the position.
  Bucket(const Position& position, int depth)
      : number_((uint64_t{position.slot} << kPrefixBits |
                 position.high >> (64 - 4 * depth) << (kPrefixBits - 4 * depth))
                    << kDepthBits |
                static_cast<uint64_t>(depth)) {}
  // If buckets do not overlap, their numbers sort as their positions do.
  static std::optional<Bucket> FromNumber(uint64_t number);
  uint64_t number() const { return number_; }

  int depth() const { return static_cast<int>(number_ & ((1U << kDepthBits) - 1)); }
  uint16_t slot() const { return static_cast<uint16_t>(number_ >> (kDepthBits + kPrefixBits)); }
  Position first() const { return {slot(), number_ >> kDepthBits << (64 - kPrefixBits), 0}; }
  Position last() const { return {slot(), first().high | UINT64_MAX >> (4 * depth()), UINT64_MAX}; }
  // A bucket whose prefix is one half-byte longer. Must not be called at kMostDepth.
  Bucket Child(uint32_t index) const {
    const int below = depth() + 1;
    return {{slot(), first().high | uint64_t{index} << (64 - 4 * below), 0}, below};
  }
  auto operator<=>(const Bucket&) const = default;

 private:
  static constexpr int kDepthBits = 3;
  static constexpr int kPrefixBits = 4 * kMostDepth;

  uint64_t number_ = 1;  // the first leaf
};

// The depth of the slot's leaves whose sums the engine keeps: 1 or kFineDepth.
int LeafDepth(const LeafSums& kept, uint16_t slot);
uint64_t SumOf(const LeafSums& kept, const Bucket& bucket);
// The sums of the bucket's children.
std::array<uint64_t, Bucket::kChildren> SumsBelow(const LeafSums& kept, const Bucket& bucket);

// The sums of `count` neighbouring buckets of a slot, from number `first` of that depth on.
std::vector<uint64_t> SumsOfRow(const LeafSums& kept, uint16_t slot, int depth, uint64_t first,
                                size_t count);
// Counts the fine leaves from `first` on that are known to be empty. Looks only at whole runs.
uint64_t CountEmptyLeaves(const LeafSums& kept, uint16_t slot, int depth, uint64_t first);

}  // namespace cartwheel
