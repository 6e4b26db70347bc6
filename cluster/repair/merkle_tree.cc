#include "cluster/repair/merkle_tree.h"

#include <algorithm>
#include <string>

#include "base/coding.h"
#include "base/hash.h"
#include "storage/record.h"

namespace cartwheel {

bool MerkleTree::Shares(uint32_t partition) const {
  const uint16_t slot = ring_->FirstSlot(partition);
  return ring_->HasFetched(slot, one_) && ring_->HasFetched(slot, other_);
}

bool MerkleTree::IsAboveLeaves(const Bucket& bucket) const {
  return bucket.depth() < LeafDepth(replica_->sums(), bucket.slot());
}

bool MerkleTree::Has(TreeLevel level, uint64_t index) const {
  const auto slot_shared = [this](uint64_t slot) {
    return slot < kSlotCount && Shares(ring_->PartitionOf(static_cast<uint16_t>(slot)));
  };
  const auto bucket = Bucket::FromNumber(index);
  switch (level) {
    case TreeLevel::kRoot: return index == 0;
    case TreeLevel::kPartition:
      return index < ring_->partition_count() && Shares(static_cast<uint32_t>(index));
    case TreeLevel::kSlot: return slot_shared(index);
    case TreeLevel::kBucket:
      return bucket && bucket->depth() < Bucket::kMostDepth && slot_shared(bucket->slot());
    case TreeLevel::kLeaf:
    case TreeLevel::kMissed: return bucket && slot_shared(bucket->slot());
  }
  return false;
}

uint64_t MerkleTree::Sum(TreeLevel level, uint64_t index) const {
  const auto number = static_cast<uint32_t>(index);
  switch (level) {
    case TreeLevel::kRoot: {
      std::string sums;
      for (const uint64_t sum : SumsBelow(level, index)) PutFixed64(&sums, sum);
      return Hash64(sums);
    }
    case TreeLevel::kPartition:
      return replica_->sums().SumOfSlots(ring_->FirstSlot(number), ring_->LastSlot(number) + 1U);
    case TreeLevel::kSlot: return replica_->sums().SumOfSlots(number, number + 1);
    case TreeLevel::kBucket:
    case TreeLevel::kLeaf:
    case TreeLevel::kMissed: return SumOf(replica_->sums(), *Bucket::FromNumber(index));
  }
  return 0;
}

std::vector<uint64_t> MerkleTree::Children(TreeLevel level, uint64_t index) const {
  std::vector<uint64_t> children;
  const auto number = static_cast<uint32_t>(index);
  switch (level) {
    case TreeLevel::kRoot:
      for (uint32_t partition = 0; partition < ring_->partition_count(); ++partition) {
        if (Shares(partition)) children.push_back(partition);
      }
      break;
    case TreeLevel::kPartition:
      for (uint32_t slot = ring_->FirstSlot(number); slot <= ring_->LastSlot(number); ++slot) {
        children.push_back(slot);
      }
      break;
    case TreeLevel::kSlot:
      for (uint64_t i = 0; i < kBucketsPerSlot; ++i) {
        children.push_back(Bucket({static_cast<uint16_t>(index), i << 60, 0}, 1).number());
      }
      break;
    case TreeLevel::kBucket:
      for (uint32_t i = 0; i < Bucket::kChildren; ++i) {
        children.push_back(Bucket::FromNumber(index)->Child(i).number());
      }
      break;
    case TreeLevel::kLeaf:
    case TreeLevel::kMissed: break;
  }
  return children;
}

std::vector<uint64_t> MerkleTree::SumsBelow(TreeLevel level, uint64_t index) const {
  if (level == TreeLevel::kBucket) {
    const auto sums = cartwheel::SumsBelow(replica_->sums(), *Bucket::FromNumber(index));
    return {sums.begin(), sums.end()};
  }
  std::vector<uint64_t> sums = Children(level, index);
  const auto below = static_cast<TreeLevel>(static_cast<int>(level) + 1);
  for (uint64_t& child : sums) child = Sum(below, child);
  return sums;
}

bool MerkleTree::HoldsFew(const Bucket& bucket) const {
  size_t records = 0;
  const auto count = [&records](const Position&, ScannedRecord&) {
    return ++records <= kFewRecords;
  };
  WalkBudget budget;
  (void)replica_->Walk(bucket.first(), bucket.last(), &budget, count);
  return records <= kFewRecords;
}

Result<std::optional<Position>> MerkleTree::List(const Position& first, const Position& last,
                                                 size_t limit,
                                                 std::vector<VersionAt>* versions) const {
  WalkBudget budget;
  return replica_->Walk(first, last, &budget, [&](const Position& position, ScannedRecord& met) {
    if (limit == 0) return false;
    --limit;
    if (replica_->IsStrict(met)) return true;
    // A damaged record counts as none, so the peer sends its own.
    if (const auto& record = met.Head()) versions->push_back({position, record->version_hash});
    return true;
  });
}

}  // namespace cartwheel
