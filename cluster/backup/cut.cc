#include "cluster/backup/cut.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "cluster/backup/forced_plan.h"

namespace cartwheel {

Cut::Cut(NodeContext* context, RdbFamily family)
    : context_(context), family_(family), strict_(StrictDatabasesOf(*context->state)) {}

void Cut::Freeze(const Now& now) {
  if (std::exchange(is_frozen_, true)) return;
  for (auto& [number, partition] : partitions_) {
    partition.dump =
        std::make_unique<PartitionDump>(context_, number, std::not_fn(StrictOnes()), family_, now);
  }
}

Cut::Partition* Cut::TurnTo(uint32_t partition) {
  partitions_.erase(partitions_.begin(), partitions_.lower_bound(partition));
  const auto found = partitions_.find(partition);
  return found != partitions_.end() && found->second.dump ? &found->second : nullptr;
}

PartitionDump::IsWanted Cut::StrictOnes() const {
  return [strict = strict_](uint32_t db) { return std::ranges::binary_search(strict, db); };
}

bool Cut::HasStrictOnesIn(uint32_t partition) const {
  return std::ranges::any_of(strict_, [&](uint32_t db) {
    return context_->ring->PartitionOf(context_->SlotOf({db, {}})) == partition;
  });
}

}  // namespace cartwheel
