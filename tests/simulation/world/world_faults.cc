// The part of World that takes nodes down, pauses them, slows them and damages their disks.
// faults.cc decides when that happens.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "storage/record.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {
namespace {

// Whether the node is a replica of the slot once the ring is at rest.
bool WillHold(const Ring& ring, uint16_t slot, NodeId node) {
  const auto target = ring.OtherReplicas(slot);
  const bool moves = ring.phase() == MotionPhase::kFetch && !target.empty();
  return Contains(moves ? target : ring.Replicas(slot), node);
}

}  // namespace

void World::CopyDisk(int node) {
  Trace("node " + std::to_string(node + 1) + " is copied");
  at(node).engine.Copy();
  at(node).copied_control = at(node).control;
}

std::vector<std::string> World::Crash(int node, Loss loss) {
  SimNode& n = at(node);
  CHECK(n.node != nullptr);
  constexpr std::string_view kLost[] = {"", ", its tail lost", ", its data lost",
                                        ", its disk restored from the copy", ", its log lost"};
  Trace("node " + std::to_string(node + 1) + " crashes" +
        std::string(kLost[static_cast<size_t>(loss)]));
  Note(7, static_cast<uint64_t>(node), static_cast<uint64_t>(loss), 0);
  if (loss != Loss::kNothing) last_loss_us_ = now_us_;
  const bool was_behind = n.node->status().MayHaveLost();
  pops_repeated_ += n.node->status().counters().pops_repeated;
  last_end_us_ = now_us_;
  std::optional<Ring> ring;
  if (n.node->cluster().ready() && loss != Loss::kNothing) ring = n.node->cluster().ring();
  n.node.reset();
  std::vector<std::string> lost_for_others = n.engine.Crash(
      loss, [&](uint16_t slot) { return ring && !WillHold(*ring, slot, IdOf(node)); });
  if (loss == Loss::kSinceCopy) {
    n.control = n.copied_control;
    register_watch_.Forget(IdOf(node));
  }
  n.was_restored = n.was_restored || loss == Loss::kSinceCopy;
  n.options.may_have_lost = n.engine.TakeDroppedDamaged() || loss != Loss::kNothing;
  if (loss == Loss::kLog && options_.mutant == Mutant::kLostLogUnnoticed)
    n.options.may_have_lost = false;
  n.went_with_losses = was_behind || n.options.may_have_lost;
  n.waiting.clear();
  n.deferred.clear();
  ++n.incarnation;
  ++n.tick_generation;
  n.tick_planned_us = INT64_MAX;
  if (n.paused_since_us != 0) n.paused_total_us += now_us_ - n.paused_since_us;
  n.paused_until_us = n.paused_since_us = n.busy_until_us = 0;
  n.sync_planned = n.early_sync_planned = false;
  n.refused_for_room = 0;
  n.crash_stage.reset();
  n.ends = false;
  network_.NodeDown(now_us_, node);
  observer_->OnNodeDown(node);
  return lost_for_others;
}

void World::CrashInCommit(int node, int stage) {
  if (IsUp(node)) at(node).crash_stage = stage;
}

std::optional<Position> World::FlipRecord(int node) {
  const auto position = at(node).engine.Flip(random_.Next());
  if (!position) return std::nullopt;
  hits_.Count(FaultKind::kFlippedRecord);
  last_loss_us_ = now_us_;
  Trace("node " + std::to_string(node + 1) + " has a damaged record");
  Note(8, static_cast<uint64_t>(node), 0, 0);
  return position;
}

void World::FlipRecordAt(int node, const Position& position) {
  constexpr uint64_t kInTheObject = 40;
  if (at(node).engine.OnDisk(position).empty()) return;
  at(node).engine.Flip(position, kInTheObject, 0);
  hits_.Count(FaultKind::kFlippedRecord);
  Trace("node " + std::to_string(node + 1) + " has a damaged record");
}

uint64_t World::PopsRepeated() const {
  uint64_t pops = pops_repeated_;
  for (int i = 0; i < size(); ++i) pops += IsUp(i) ? node(i).status().counters().pops_repeated : 0;
  return pops;
}

void World::SetFull(int node, bool full) {
  Trace("node " + std::to_string(node + 1) + (full ? " has no room" : " has room again"));
  at(node).engine.set_full(full);
}

void World::Evict(int node, const Position& position) {
  SimNode& n = at(node);
  if (n.node == nullptr || StandsStill(n)) return;
  const auto record = ParseRecord(n.engine.Written(position));
  Trace("node " + std::to_string(node + 1) + " evicts " + std::string(record->key));
  if (options_.mutant ==
      (record->has_value ? Mutant::kEvictionUnnoted : Mutant::kTombstoneForgotten)) {
    n.engine.Drop(position);
  } else {
    n.engine.set_victim(position);
  }
  effects_.Clear();
  n.node->MakeRoom(NowOf(node), &effects_);
  EndTurn(node);
}

void World::Pause(int node, int64_t until_us) {
  SimNode& n = at(node);
  if (n.node == nullptr || until_us <= n.paused_until_us) return;
  hits_.Count(FaultKind::kPause);
  Trace("node " + std::to_string(node + 1) + " stands still");
  if (n.paused_since_us == 0) n.paused_since_us = now_us_;
  n.paused_until_us = until_us;
  events_.Push({.time_us = until_us, .kind = EventKind::kResume, .a = static_cast<uint32_t>(node)});
}

void World::HangSyncs(int node, int64_t until_us) {
  Trace("the syncs of node " + std::to_string(node + 1) + " hang until " +
        std::to_string(until_us));
  at(node).syncs_hang_until_us = until_us;
}

void World::SetSlow(int node, int64_t each_turn_us) {
  SimNode& n = at(node);
  if (n.slow_us > 0) n.paused_total_us += now_us_ - n.slow_since_us;
  n.slow_us = each_turn_us;
  n.slow_since_us = now_us_;
}

void World::ResumeAll() {
  for (int i = 0; i < size(); ++i) {
    SimNode& n = at(i);
    SetSlow(i, 0);
    const bool has_ended = n.busy_until_us == INT64_MAX;
    if (!has_ended) n.busy_until_us = 0;
    n.syncs_hang_until_us = 0;
    n.crash_stage.reset();
    n.paused_until_us = std::min(n.paused_until_us, now_us_);
    Resume(i);
  }
}

int64_t World::PausedUs(int node) const {
  const SimNode& n = at(node);
  return n.paused_total_us + (n.paused_since_us != 0 ? now_us_ - n.paused_since_us : 0) +
         (n.slow_us > 0 ? now_us_ - n.slow_since_us : 0);
}

}  // namespace cartwheel::sim
