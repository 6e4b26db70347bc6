#include "tests/simulation/strict/plot.h"

#include <fmt/format.h>

#include <initializer_list>

#include "tests/simulation/faults/placements.h"
#include "tests/simulation/seed_run.h"
#include "tests/simulation/strict/requests.h"
#include "tests/times.h"

namespace cartwheel::sim::strict {
namespace {

template <typename T>
T DrawOne(std::initializer_list<T> values, Random* random) {
  return values.begin()[random->Below(values.size())];
}

WorldOptions DrawStrictWorld(const SimulationOptions& options, Random* random) {
  WorldOptions world = WorldOptionsOf(options);
  world.seed = random->Next();
  world.nodes = DrawOne({1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5}, random);
  if (options.nodes != 0) world.nodes = options.nodes;
  world.spares = 2;
  world.settings.keys.together = {1, 15};
  if (world.nodes > 3 && random->Chance(1, 2)) {
    world.settings.n = 5;
    world.settings.r = world.settings.w = 3;
  }
  world.sync = DrawOne({SyncPolicy::kAlways, SyncPolicy::kEverySecond}, random);
  world.max_latency_us = DrawOne({kMs / 2, 3 * kMs, 15 * kMs}, random);
  world.max_sync_us = DrawOne({kMs, 10 * kMs, 60 * kMs}, random);
  if (random->Chance(1, 2)) world.tombstone_min_age_ms = 1500;
  if (random->Chance(1, 4)) world.large_value_bytes = 30;
  if (random->Chance(1, 2)) world.programs = kSmallSlices;
  if (random->Chance(1, 3)) world.chunks_from_bytes = 16;
  if (random->Chance(1, 4)) world.max_read_us = 2 * kMs;
  ShapePlacement(options.seed, &world);
  return world;
}

void DrawStrictFaults(Random* random, Plot* plot) {
  using enum FaultKind;
  const uint64_t rarity = DrawOne({6, 12, 30}, random);
  for (size_t i = 0; i < kFaultKinds; ++i) {
    if (random->Chance(1, rarity)) plot->lasting.Add(static_cast<FaultKind>(i));
  }
  for (const FaultKind kind : {kOneWayCut, kTwoWayCut, kBridgeCut, kClog, kPause, kCrash, kRestart,
                               kCommitCrash, kDuplicate}) {
    if (random->Chance(1, 2)) plot->aimed.Add(kind);
  }
  for (const FaultKind kind : {kLoss, kReorder, kTailLoss, kWipedData, kRestoredCopy,
                               kFlippedRecord, kClockJump, kJoin, kLeave, kRemove}) {
    if (random->Chance(1, 4)) plot->aimed.Add(kind);
  }
  plot->changes_n = random->Chance(1, 6);
  // These would take acknowledged writes, as the manual says.
  if (plot->world.sync == SyncPolicy::kEverySecond) plot->lasting.Remove(kBlackout);
}

}  // namespace

Plot Plot::Draw(const SimulationOptions& options, Random* random) {
  Plot plot;
  plot.world = DrawStrictWorld(options, random);
  plot.has_flushed_db = random->Chance(1, 3);
  // Two idle databases give the homes a reason to spread.
  plot.world.strict = {kMainDb, plot.has_flushed_db ? kFlushedDb + 2 : kMainDb};
  plot.switches = random->Chance(1, 5);
  plot.ends_with_force = random->Chance(1, 8);
  plot.is_orderly = !plot.switches && random->Chance(1, 8);
  if (plot.is_orderly) {
    for (const auto kind : {FaultKind::kJoin, FaultKind::kLeave, FaultKind::kRestart})
      plot.aimed.Add(kind);
    return plot;
  }
  if (!random->Chance(1, plot.switches ? 3 : 30)) DrawStrictFaults(random, &plot);
  if (plot.IsCalm()) plot.world.changes_placement = false;
  return plot;
}

std::string Plot::Text() const {
  std::string text =
      fmt::format("{} nodes, N {}, fsync {}, strict {}, switches {}, cold {}, faults:", world.nodes,
                  world.settings.n, world.sync == SyncPolicy::kAlways ? "always" : "everysec",
                  world.strict.ToString(), switches, world.max_read_us > 0);
  for (size_t i = 0; i < kFaultKinds; ++i) {
    if (Has(static_cast<FaultKind>(i))) text.append(" ").append(kFaultNames[i]);
  }
  return text;
}

}  // namespace cartwheel::sim::strict
