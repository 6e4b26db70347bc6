#include "tests/simulation/layout_simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "storage/collection/liveness.h"
#include "tests/simulation/faults/faults.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/seed_run.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class LayoutRun : public SeedRun {
 public:
  explicit LayoutRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

  void OnAnswer(int node, const Answer& answer) override;
  void OnNodeDown(int node) override { nemesis_.OnNodeDown(node); }

 private:
  struct Write {
    Key key;             // no other write has it
    uint64_t epoch = 0;  // only the flush of a later epoch may take it
    bool is_acknowledged = false;
  };

  // So the ring's history tells whether a change had FLUSH.
  static bool Flushes(int driver) { return driver % 2 == 0; }
  WorldOptions DrawWorld();
  FaultSet DrawFaults();
  bool Serves(int node) const { return world_.IsUp(node) && world_.node(node).cluster().ready(); }
  LayoutOperation OtherLayoutAt(int node) const;

  void Act(int node, uint32_t db);
  void PlayChange();
  void OnControl(int node);
  // Fails if `is_wrong(object, is_misplaced)` holds for a record of database 0 on any disk.
  template <typename IsWrong>
  void CheckRecords(const KeyPlacement& keys, std::string_view what, const IsWrong& is_wrong);
  void CheckKeys(int node, uint32_t db);
  void CheckAtRest();
  Checker::Counts PlayPhases() override;

  const bool is_calm_ = options_.seed % 4 == 0;
  WorldOptions shape_ = DrawWorld();
  World world_{shape_, this};
  Nemesis nemesis_{&world_, DrawFaults(), shape_, random_.Next()};
  std::map<uint64_t, Write> writes_;  // by the operation's id
  std::set<uint64_t> unserved_;       // the clients' operations that have not succeeded
  ClusterState changed_;              // the state of the last change of layout
  uint64_t flush_epoch_ = 0;          // of the last change with FLUSH
};

WorldOptions LayoutRun::DrawWorld() {
  constexpr int kLayoutSizes[] = {1, 3, 3, 4, 5, 5};
  WorldOptions world = WorldOptionsOf(options_);
  world.seed = random_.Next();
  world.nodes = options_.nodes != 0 ? options_.nodes : kLayoutSizes[random_.Below(6)];
  if (options_.seed % 5 == 0) {
    world.nodes = world.spares = 3;
    world.sites = {0, 0, 0, 1, 1, 1};
  }
  if (options_.seed % 5 == 1) world.evicts = Evicts::kAll;
  if (options_.seed % 5 == 2) world.max_read_us = 5 * kMs;
  world.site_distance_us = 5 * kMs;
  world.sync = SyncPolicy::kAlways;
  if (options_.runs) world.runs_in_four = static_cast<uint32_t>(random_.Below(5));
  return world;
}

FaultSet LayoutRun::DrawFaults() {
  using enum FaultKind;
  FaultSet faults;
  if (is_calm_ || shape_.nodes == 1) return faults;
  for (const FaultKind kind :
       {kDelay, kLoss, kDuplicate, kReorder, kOneWayCut, kTwoWayCut, kClog, kPause, kSlowNode,
        kClockJump, kCrash, kRestart, kCommitCrash, kDiskFull}) {
    if (random_.Chance(1, 4) && options_.faults.Has(kind)) faults.Add(kind);
  }
  return faults;
}

LayoutOperation LayoutRun::OtherLayoutAt(int node) const {
  return {.together = !world_.node(node).cluster().state().settings.keys.together.Contains(0),
          .flushes = Flushes(node)};
}

void LayoutRun::OnAnswer(int node, const Answer& answer) {
  SeedRun::OnAnswer(node, answer);
  if (const auto* const status = std::get_if<Status>(&answer.result))
    world_.Trace(fmt::format("client {} is refused: {}", answer.id, status->message));
  const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
  if (!std::holds_alternative<PutAnswer>(answer.result) &&
      !std::holds_alternative<ReadAnswer>(answer.result) &&
      (program == nullptr || std::string_view(program->outcome.reply).starts_with('-')))
    return;
  unserved_.erase(answer.id);
  if (const auto write = writes_.find(answer.id); write != writes_.end()) {
    write->second.is_acknowledged = true;
    ++counts_.acknowledged_writes;
  }
}

// --- while faults strike ---

void LayoutRun::Act(int node, uint32_t db) {
  if (!Serves(node)) return;
  unserved_.insert(next_id());
  const Key key{db, fmt::format("key{}", next_id())};
  const ClusterState& state = world_.node(node).cluster().state();
  const uint64_t kind = random_.Below(6);
  if (kind < 4) writes_[next_id()] = {key, state.epoch + (state.layouts.closed == db ? 1 : 0)};
  if (kind < 2) {
    Send(node, PutOperation{key, std::nullopt, Kind::kValue, std::string_view("v")});
  } else if (kind < 4) {
    Send(node, MakeProgram(key, {kind == 2 ? "append" : "rpush", key.bytes, "v"}));
  } else if (kind == 4) {
    Send(node, MakeProgram(key, {"blpop", key.bytes, "0.5"}, true));
  } else {
    Send(node, ReadOperation{writes_.empty() ? key : writes_.rbegin()->second.key});
  }
}

// A change takes a few round trips, so the clients and some faults aim at those.
void LayoutRun::PlayChange() {
  const int driver = AnyNode();
  if (Serves(driver)) Send(driver, OtherLayoutAt(driver));
  // Half of the flushes leave the database empty, so that a change without FLUSH may close it.
  const bool writes = random_.Chance(Flushes(driver) ? 2 : 3, 4);
  for (int moment = 0; moment < 16; ++moment) {
    Pass(1 + static_cast<int64_t>(random_.Below(4 * kMs)));
    const uint32_t db = writes && random_.Chance(3, 4) ? 0 : 1;
    Act(AnyNode(), db);
    const int node = random_.Chance(1, 2) ? driver : AnyNode();
    if (!Serves(node) || !random_.Chance(1, 50)) continue;
    if (is_calm_ || random_.Chance(1, 3)) {
      Send(node, random_.Chance(1, 2) ? AnyOperation{OtherLayoutAt(node)}
                                      : AnyOperation{FlushOperation{2}});
    } else if (random_.Chance(1, 2)) {
      world_.Pause(node, world_.now_us() + 50 * kMs);
    } else {
      world_.Crash(node, Loss::kNothing);
    }
  }
  Pass(static_cast<int64_t>(random_.Below(500 * kMs)));
}

template <typename IsWrong>
void LayoutRun::CheckRecords(const KeyPlacement& keys, std::string_view what,
                             const IsWrong& is_wrong) {
  for (int node = 0; node < world_.size(); ++node) {
    const auto look = [&](const Position& position, ScannedRecord& met) {
      const auto& head = met.Head();
      if (!head || head->db != 0 || met.Outline() == nullptr) return true;
      if (is_wrong(*met.Outline(), keys.SlotOf(0, head->key) != position.slot % kSlotCount))
        Fail(fmt::format("{} at node {} {}", head->key, node + 1, what));
      return true;
    };
    CHECK(
        world_.engine(node).Scan({}, {kEngineSlots - 1, UINT64_MAX, UINT64_MAX}, look).has_value());
  }
}

// The first node that stores a new layout shows it, before the others have swept anything.
void LayoutRun::OnControl(int node) {
  if (!Serves(node)) return;
  const ClusterState& state = world_.node(node).cluster().whole_state();
  const uint64_t epoch = state.layouts.epoch;
  if (epoch <= changed_.layouts.epoch) return;
  if (Flushes(world_.IndexOf(state.history.at(state.epoch - epoch).proposer))) {
    flush_epoch_ = epoch;
  } else {
    CheckRecords(state.settings.keys, "is lost without FLUSH", [&](const Object& object, bool) {
      return IsAlive(object, changed_.ViewOf(0, 0)) && !IsAlive(object, state.ViewOf(0, 0));
    });
  }
  CheckRecords(state.settings.keys, "outlives its layout",
               [&](const Object& object, bool is_misplaced) {
                 return is_misplaced && IsAlive(object, state.ViewOf(0, 0));
               });
  changed_ = state;
}

// --- when the world is whole ---

void LayoutRun::CheckKeys(int node, uint32_t db) {
  std::set<std::string> listed;
  ScanOperation scan{.db = db, .count = 1000};
  do {
    const auto answer = Ask(node, scan);
    const auto* const page = answer ? std::get_if<ScanAnswer>(&answer->result) : nullptr;
    if (page == nullptr) return Fail(fmt::format("node {} lists no keys", node + 1));
    for (const ScanAnswer::Found& found : page->keys) {
      if (!listed.insert(found.key).second) Fail(found.key + " is listed twice");
    }
    scan.cursor = page->cursor;
  } while (scan.cursor != 0);
  counts_.reads += listed.size();
  // A cache may lose keys in a fault.
  if (shape_.evicts != Evicts::kNothing && !is_calm_) return;
  for (const auto& [id, write] : writes_) {
    const bool must_stay = write.is_acknowledged && (db != 0 || write.epoch >= flush_epoch_);
    if (write.key.db == db && must_stay && !listed.contains(write.key.bytes))
      Fail(fmt::format("{} is lost at node {}", write.key.bytes, node + 1));
  }
}

void LayoutRun::CheckAtRest() {
  for (int node = 0; node < world_.size(); ++node) {
    if (!Serves(node) || world_.node(node).cluster().state().layouts.closed)
      return Fail(fmt::format("the database stays closed at node {}", node + 1));
  }
  if (is_calm_ && !unserved_.empty())
    Fail(fmt::format("client {} was not served, without any fault", *unserved_.begin()));
  CheckRecords(changed_.settings.keys, "is not swept",
               [](const Object&, bool is_misplaced) { return is_misplaced; });
  for (const uint32_t db : {0U, 1U}) CheckKeys(AnyNode(), db);
  const auto answer = Ask(0, OtherLayoutAt(0));
  if (!answer || !std::holds_alternative<Done>(answer->result))
    Fail("a whole ring cannot change the layout");
}

Checker::Counts LayoutRun::PlayPhases() {
  world_.set_on_control([this](int node) { OnControl(node); });
  StartNodes();
  Pass(10 * kSecond);
  if (!shape_.sites.empty()) {
    StartNodes(1);
    Pass(20 * kSecond);
  }
  nemesis_.set_longest_downtime_us(kSecond);
  nemesis_.Begin();
  Repeat(options_.seconds * kSecond, [this] { PlayChange(); });
  nemesis_.Stop();
  if (IsWell()) Pass(30 * kSecond);
  if (IsWell()) CheckAtRest();
  return counts_;
}

}  // namespace

SimulationResult SimulateLayouts(const SimulationOptions& options) {
  return LayoutRun(options).Play();
}

}  // namespace cartwheel::sim
