#include "storage/bucket.h"

#include <algorithm>

#include "storage/leaf_table.h"

namespace cartwheel {

std::optional<Bucket> Bucket::FromNumber(uint64_t number) {
  Bucket read;
  read.number_ = number;
  if (read.depth() == 0 || number >> (kDepthBits + kPrefixBits) >= kSlotCount) return std::nullopt;
  if (Bucket(read.first(), read.depth()) != read) return std::nullopt;
  return read;
}

int LeafDepth(const LeafSums& kept, uint16_t slot) {
  return kept.SumOfFineLeaves(slot, 0, 0) ? Bucket::kFineDepth : 1;
}

uint64_t SumOf(const LeafSums& kept, const Bucket& bucket) {
  const Position first = bucket.first();
  const Position last = bucket.last();
  if (bucket.depth() == 1) return kept.LeafSum(first.leaf());
  if (bucket.depth() <= Bucket::kFineDepth) {
    const auto fine = kept.SumOfFineLeaves(bucket.slot(), first.fine_leaf(), last.fine_leaf() + 1);
    if (fine) return *fine;
  }
  uint64_t sum = 0;
  // If the scan fails, the sum differs. The read that follows the comparison then fails, too.
  (void)kept.ScanShares(
      first, last, [&sum](const Position&, const RecordHead& share) { sum += share.version_hash; });
  return sum;
}

std::array<uint64_t, Bucket::kChildren> SumsBelow(const LeafSums& kept, const Bucket& bucket) {
  std::array<uint64_t, Bucket::kChildren> sums{};
  if (bucket.depth() < LeafDepth(kept, bucket.slot())) {
    for (uint32_t i = 0; i < Bucket::kChildren; ++i) sums[i] = SumOf(kept, bucket.Child(i));
    return sums;
  }
  const int shift = 60 - 4 * bucket.depth();
  const auto add = [&](const Position& position, const RecordHead& share) {
    sums[position.high >> shift & (Bucket::kChildren - 1)] += share.version_hash;
  };
  (void)kept.ScanShares(bucket.first(), bucket.last(), add);
  return sums;
}

uint64_t CountEmptyLeaves(const LeafSums& kept, uint16_t slot, int depth, uint64_t first) {
  constexpr uint32_t kRun = 64;
  if (depth != Bucket::kFineDepth || first % kRun != 0) return 0;
  const auto leaf = static_cast<uint32_t>(first);
  return kept.SumOfFineLeaves(slot, leaf, leaf + kRun) == 0U ? kRun : 0;
}

std::vector<uint64_t> SumsOfRow(const LeafSums& kept, uint16_t slot, int depth, uint64_t first,
                                size_t count) {
  std::vector<uint64_t> sums(count);
  for (size_t i = 0; i < count;) {
    const uint64_t empty = CountEmptyLeaves(kept, slot, depth, first + i);
    if (empty == 0)
      sums[i] = SumOf(kept, Bucket({slot, (first + i) << (64 - 4 * depth), 0}, depth));
    i += std::max<uint64_t>(empty, 1);
  }
  return sums;
}

}  // namespace cartwheel
