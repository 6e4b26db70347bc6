#include "cluster/strict/snapshot_gate.h"

#include <fmt/format.h>

namespace cartwheel::strict {

std::string RankForBackup(Copy* copy) {
  const Serial& serial = copy->serial();
  const bool is_whole = !serial.empty() && copy->ledger().progress.chore != Chore::kWipe;
  return fmt::format("{:016x}{:016x}{:016x}{:016x}{:016x}{:016x}{:016x}", is_whole ? 1 : 0,
                     serial.ballot.placement, serial.ballot.counter, serial.ballot.node,
                     serial.number, ~static_cast<uint64_t>(copy->remains()),
                     ~uint64_t{copy->holes().size()});
}

SnapshotGate::SnapshotGate(const NodeStep& step, const NodeContext& context, Databases* databases,
                           uint32_t partition, absl::FunctionRef<bool(uint32_t db)> is_wanted)
    : databases_(databases), until_us_(step.now.mono_us + context.timeouts.ReplicaUs() * 2) {
  for (const auto& [db, entry] : context.state->strict) {
    if (context.ring->PartitionOf(context.SlotOf({db, {}})) != partition || !is_wanted(db))
      continue;
    Database* const database = databases->Wake(step, db);
    if (database != nullptr)
      watched_.push_back({database->group().name(), database->lane_client()->lane()->Add({}, {})});
  }
}

Result<bool> SnapshotGate::Check(const NodeStep& step,
                                 absl::FunctionRef<bool(Database*, Watched*)> holds) {
  for (Watched& watched : watched_) {
    Database* const database = databases_->Wake(step, watched.name.db);
    const bool is_same = database != nullptr && database->group().name().life == watched.name.life;
    if (is_same && holds(database, &watched)) continue;
    if (is_same && step.now.mono_us < until_us_) return false;
    return Error(ErrorCode::kBusy,
                 fmt::format("strict database {} has no majority, or this replica is behind: "
                             "`cartwheelctl backup --force` takes the best copy in reach",
                             watched.name.db));
  }
  return true;
}

Result<bool> SnapshotGate::MayBegin(const NodeStep& step) {
  has_holes_ = false;
  return Check(step, [this](Database* database, Watched* watched) {
    Copy* const copy = database->copy();
    if (!watched->needed)
      watched->needed = database->lane_client()->lane()->SerialAfter(watched->call);
    watched->taken = copy->serial();
    has_holes_ = has_holes_ || !copy->holes().empty();
    return watched->needed && watched->taken >= *watched->needed &&
           copy->ledger().progress.chore != Chore::kWipe;
  });
}

Result<bool> SnapshotGate::IsChosen(const NodeStep& step) {
  return Check(step, [](Database* database, Watched* watched) {
    const Serial& chosen = database->copy()->chosen();
    return chosen.ballot == watched->taken.ballot && chosen >= watched->taken;
  });
}

}  // namespace cartwheel::strict
