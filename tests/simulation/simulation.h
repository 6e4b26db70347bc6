// Simulation: the run of one seed. First a ring forms. In the safety phase, clients work while
// faults strike. In the liveness phase, the world is whole and clients read every key through every
// node. Then replicas must be equal, members must agree, and nothing may be in flight. The options
// determine the whole run.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "tests/simulation/checks/checker.h"
#include "tests/simulation/faults/cell.h"
#include "tests/simulation/faults/fault_kind.h"
#include "tests/simulation/faults/upgrades.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

struct SimulationOptions {
  uint64_t seed = 1;
  int nodes = 0;          // 0: the seed chooses
  int64_t seconds = 120;  // of the safety phase
  uint32_t ops_per_second = 50;
  FaultSet faults = FaultSet::All();
  std::optional<Cell> cell;   // replaces `faults`
  bool swarm = true;          // a random subset of the faults for each seed; else all of them
  bool cold = false;          // random records are on a slow disk
  bool upgrade = false;       // the ring begins with an earlier release, and is upgraded
  bool runs = true;           // the seed chooses how many operations go as commands of runs
  bool strict = true;         // the database of `--races`
  bool two_faults = false;    // `--races` strikes two nodes at once
  bool across = false;        // the keys of a race lie in two slots
  uint8_t read_lease_ms = 0;  // of the new ring; 0: off
  Mutant mutant = Mutant::kNone;
  std::function<void(const std::string&)> trace;  // lines with the time in front
  ProbeListener on_probe;                         // for all nodes
};

struct SimulationResult {
  std::optional<std::string> failure;
  uint64_t trace_hash = 0;
  int64_t simulated_us = 0;
  uint64_t events = 0;
  FaultHits hits;
  Checker::Counts counts;
  Upgrades::Counts upgrades = {};
};

SimulationResult Simulate(const SimulationOptions& options);

}  // namespace cartwheel::sim
