// cartwheel-sim: plays seeds of the simulation and reports the results. It exits with status 0 if
// all seeds pass. With --mutant, it exits with 0 if some seed fails, as one must. The last line of
// a failure is the command that replays it. With --reaches, the run also fails unless a seed
// reaches that code probe.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "base/decimal.h"
#include "cluster/api/read_lease.h"
#include "tests/simulation/cache/cache_simulation.h"
#include "tests/simulation/documents/document_simulation.h"
#include "tests/simulation/field_simulation.h"
#include "tests/simulation/forced_simulation.h"
#include "tests/simulation/layout_simulation.h"
#include "tests/simulation/leases/lease_simulation.h"
#include "tests/simulation/pipelines/pipeline_simulation.h"
#include "tests/simulation/program/probe_counts.h"
#include "tests/simulation/program/probe_names.h"
#include "tests/simulation/races/race_simulation.h"
#include "tests/simulation/search/search_simulation.h"
#include "tests/simulation/siblings/sibling_simulation.h"
#include "tests/simulation/simulation.h"
#include "tests/simulation/sites/site_simulation.h"
#include "tests/simulation/strict/strict_simulation.h"

namespace cartwheel::sim {
namespace {

// A simulation with clients and faults of its own.
struct Mode {
  std::string_view flag;
  SimulationResult (*simulate)(const SimulationOptions&);
};
constexpr Mode kModes[] = {{"--cache", SimulateCache},     {"--fields", SimulateFields},
                           {"--forced", SimulateForced},   {"--pipelines", SimulatePipelines},
                           {"--sites", SimulateSites},     {"--strict", SimulateStrict},
                           {"--layouts", SimulateLayouts}, {"--documents", SimulateDocuments},
                           {"--search", SimulateSearch},   {"--siblings", SimulateSiblings},
                           {"--leases", SimulateLeases},   {"--races", SimulateRaces}};

struct Arguments {
  SimulationOptions one;
  uint64_t seeds = 1;
  uint64_t most_failures = 10;  // ends the run
  std::string faults = "all";
  std::string mutant;
  uint64_t matrix_seeds = 0;  // of each cell
  const Mode* mode = nullptr;
  bool lists_probes = false;
  std::vector<std::string_view> to_reach;  // names of code probes
};

constexpr std::string_view kUsage =
    "cartwheel-sim [--seed S] [--seeds COUNT] [--failures 10] [--nodes BY-SEED] [--seconds 120]\n"
    "              [--ops-per-second 50] [--faults all|none|KIND,KIND] [--mutant NAME]\n"
    "              [--cell CHANGE,FAULT,ROLE] [--matrix SEEDS-A-CELL] [--cache] [--upgrade]\n"
    "              [--cold] [--fields] [--forced] [--pipelines] [--sites] [--strict] [--layouts]\n"
    "              [--documents] [--search] [--siblings] [--leases] [--read-lease MS]\n"
    "              [--races [--no-strict [--across]] [--two-faults]]\n"
    "              [--no-runs] [--cells] [--trace] [--probes] [--reaches PROBE]...\n";

struct MutantName {
  Mutant mutant;
  std::string_view name;
};
constexpr MutantName kMutants[] = {{Mutant::kAckBeforeStored, "ack-before-stored"},
                                   {Mutant::kNewestSiblingWins, "newest-sibling-wins"},
                                   {Mutant::kSiblingLost, "sibling-lost"},
                                   {Mutant::kControlForgotten, "control-forgotten"},
                                   {Mutant::kNothingRepaired, "nothing-repaired"},
                                   {Mutant::kTimesApart, "times-apart"},
                                   {Mutant::kHalfABatch, "half-a-batch"},
                                   {Mutant::kNotConfirmed, "not-confirmed"},
                                   {Mutant::kNothingReported, "nothing-reported"},
                                   {Mutant::kNobodyWoken, "nobody-woken"},
                                   {Mutant::kLostLogUnnoticed, "lost-log-unnoticed"},
                                   {Mutant::kEvictionUnnoted, "eviction-unnoted"},
                                   {Mutant::kTombstoneForgotten, "tombstone-forgotten"},
                                   {Mutant::kMissesUntold, "misses-untold"},
                                   {Mutant::kNothingRefilled, "nothing-refilled"}};

[[noreturn]] void Refuse(const char* what, std::string_view argument) {
  std::fprintf(stderr, "%s: %.*s\n%.*s", what, static_cast<int>(argument.size()), argument.data(),
               static_cast<int>(kUsage.size()), kUsage.data());
  std::exit(2);
}

void SetFaults(std::string_view text, SimulationOptions* options) {
  if (text == "all") return;
  options->swarm = false;
  options->faults = FaultSet();
  if (text == "none") return;
  while (!text.empty()) {
    const std::string_view name = text.substr(0, text.find(','));
    const auto kind = ParseFaultKind(name);
    if (!kind) Refuse("no such fault", name);
    options->faults.Add(*kind);
    text.remove_prefix(std::min(name.size() + 1, text.size()));
  }
}

void SetMutant(std::string_view name, SimulationOptions* options) {
  for (const MutantName& known : kMutants) {
    if (known.name == name) options->mutant = known.mutant;
  }
  if (options->mutant == Mutant::kNone) Refuse("no such mutant", name);
}

std::string_view ParseProbe(std::string_view name) {
  if (std::ranges::count(kProbeNames, name) > 0) return name;
  fmt::print(stderr, "no such probe: {}; `cartwheel-sim --seeds 0 --probes` lists all\n", name);
  std::exit(2);
}

// CHANGE,FAULT,ROLE
Cell ParseCell(std::string_view text) {
  std::array<std::string_view, 3> words;
  for (std::string_view& word : words) {
    word = text.substr(0, text.find(','));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
  }
  const auto kind = [](const auto& kinds, std::string_view name) {
    for (const FaultKind known : kinds) {
      if (Name(known) == name) return known;
    }
    Refuse("not of the matrix", name);
  };
  Cell cell;
  cell.change = kind(kCellChanges, words[0]);
  cell.fault = kind(kCellFaults, words[1]);
  for (const Role role : kCellRoles) {
    if (kRoleNames[static_cast<size_t>(role)] == words[2]) {
      cell.role = role;
      return cell;
    }
  }
  Refuse("not of the matrix", words[2]);
}

std::string NameOf(const Cell& cell) {
  return std::string(Name(cell.change)) + "," + std::string(Name(cell.fault)) + "," +
         std::string(kRoleNames[static_cast<size_t>(cell.role)]);
}

// In the order of the matrix, so that a script can play that cell by cell.
[[noreturn]] void ListCells() {
  for (const FaultKind change : kCellChanges) {
    for (const FaultKind fault : kCellFaults) {
      for (const Role role : kCellRoles) fmt::print("{}\n", NameOf({change, fault, role}));
    }
  }
  std::exit(0);
}

Arguments Parse(int argc, char** argv) {
  Arguments arguments;
  for (int i = 1; i < argc; ++i) {
    const std::string_view flag = argv[i];
    if (flag == "--cells") ListCells();
    if (flag == "--help") {
      fmt::print("{}", kUsage);
      std::exit(0);
    }
    if (flag == "--trace") {
      arguments.one.trace = [](const std::string& line) { std::puts(line.c_str()); };
      continue;
    }
    if (const Mode* mode = std::ranges::find(kModes, flag, &Mode::flag); mode != std::end(kModes)) {
      if (arguments.mode != nullptr) Refuse("one mode is enough", flag);
      arguments.mode = mode;
      continue;
    }
    if (flag == "--upgrade" || flag == "--cold") {
      (flag == "--cold" ? arguments.one.cold : arguments.one.upgrade) = true;
      continue;
    }
    if (flag == "--no-runs" || flag == "--no-strict") {
      (flag == "--no-runs" ? arguments.one.runs : arguments.one.strict) = false;
      continue;
    }
    if (flag == "--probes" || flag == "--two-faults") {
      (flag == "--probes" ? arguments.lists_probes : arguments.one.two_faults) = true;
      continue;
    }
    if (flag == "--across") {
      arguments.one.across = true;
      continue;
    }
    if (i + 1 == argc) Refuse("no value for", flag);
    const std::string_view value = argv[++i];
    const auto parsed = ParseUnsigned(value);
    const uint64_t number = parsed.value_or(0);
    if (flag == "--cell") {
      arguments.one.cell = ParseCell(value);
    } else if (flag == "--faults") {
      arguments.faults = value;
      SetFaults(value, &arguments.one);
    } else if (flag == "--mutant") {
      arguments.mutant = value;
      arguments.most_failures = 1;
      SetMutant(value, &arguments.one);
    } else if (flag == "--reaches") {
      arguments.to_reach.push_back(ParseProbe(value));
    } else if (!parsed) {
      Refuse("not a number", value);
    } else if (flag == "--seed") {
      arguments.one.seed = number;
    } else if (flag == "--seeds") {
      arguments.seeds = number;
    } else if (flag == "--matrix" && number >= 1) {
      arguments.matrix_seeds = number;
    } else if (flag == "--failures" && number >= 1) {
      arguments.most_failures = number;
    } else if (flag == "--nodes" && number >= 1 && number <= 15) {
      arguments.one.nodes = static_cast<int>(number);
    } else if (flag == "--read-lease" && ParseReadLease(value)) {
      arguments.one.read_lease_ms = static_cast<uint8_t>(number);
    } else if (flag == "--seconds") {
      arguments.one.seconds = static_cast<int64_t>(number);
    } else if (flag == "--ops-per-second" && number > 0 && number <= 100'000) {
      arguments.one.ops_per_second = static_cast<uint32_t>(number);
    } else {
      Refuse("unknown flag, or a value out of range", flag);
    }
  }
  if (arguments.mode != nullptr &&
      (arguments.faults != "all" || arguments.one.cell || arguments.matrix_seeds > 0 ||
       arguments.one.upgrade || arguments.one.cold)) {
    Refuse("the seed alone chooses the faults with", arguments.mode->flag);
  }
  const bool races = arguments.mode != nullptr && arguments.mode->flag == "--races";
  if (!arguments.one.strict && !races) Refuse("--no-strict needs", "--races");
  if (arguments.one.two_faults && !races) Refuse("--two-faults needs", "--races");
  if (arguments.one.across && arguments.one.strict) Refuse("--across needs", "--no-strict");
  return arguments;
}

void PrintHits(const FaultHits& hits) {
  std::printf("hits:");
  for (size_t i = 0; i < kFaultKinds; ++i) {
    const auto kind = static_cast<FaultKind>(i);
    std::printf(" %.*s %llu", static_cast<int>(Name(kind).size()), Name(kind).data(),
                static_cast<unsigned long long>(hits.Of(kind)));
  }
  std::printf("\n");
}

std::string Replay(const Arguments& arguments, uint64_t seed) {
  const SimulationOptions& one = arguments.one;
  const std::string nodes = one.nodes == 0 ? "" : " --nodes " + std::to_string(one.nodes);
  std::string line = "cartwheel-sim --seed " + std::to_string(seed) + nodes + " --seconds " +
                     std::to_string(one.seconds) + " --ops-per-second " +
                     std::to_string(one.ops_per_second) + " --faults " + arguments.faults;
  if (!arguments.mutant.empty()) line += " --mutant " + arguments.mutant;
  if (arguments.mode != nullptr) line += " " + std::string(arguments.mode->flag);
  if (one.read_lease_ms != 0) line += " --read-lease " + std::to_string(one.read_lease_ms);
  if (one.cold) line += " --cold";
  if (one.upgrade) line += " --upgrade";
  if (!one.runs) line += " --no-runs";
  if (!one.strict) line += " --no-strict";
  if (one.two_faults) line += " --two-faults";
  if (one.across) line += " --across";
  if (one.cell) line += " --cell " + NameOf(*one.cell);
  return line;
}

struct Totals {
  uint64_t seeds = 0;
  uint64_t failed = 0;
  uint64_t hash = 0;
  int64_t simulated_us = 0;
  FaultHits hits;
  Checker::Counts counts;
  Upgrades::Counts upgrades;

  void Join(const Totals& other) {
    seeds += other.seeds;
    failed += other.failed;
    hash = hash * 31 + other.hash;
    simulated_us += other.simulated_us;
    hits.Add(other.hits);
    counts.operations += other.counts.operations;
    counts.acknowledged_writes += other.counts.acknowledged_writes;
    counts.unknown_writes += other.counts.unknown_writes;
    counts.reads += other.counts.reads;
    counts.failed_reads += other.counts.failed_reads;
    counts.versions += other.counts.versions;
    counts.sloppy += other.counts.sloppy;
    counts.dropped += other.counts.dropped;
    counts.transactions += other.counts.transactions;
    counts.watches_kept += other.counts.watches_kept;
    counts.watches_lost += other.counts.watches_lost;
    counts.whole_reads += other.counts.whole_reads;
    counts.popped += other.counts.popped;
    counts.twins += other.counts.twins;
    counts.twins_back += other.counts.twins_back;
    counts.twins_shown += other.counts.twins_shown;
    upgrades.rose_under_faults += other.upgrades.rose_under_faults;
    upgrades.rollbacks += other.upgrades.rollbacks;
    upgrades.pledges += other.upgrades.pledges;
    upgrades.pledges_ended += other.upgrades.pledges_ended;
  }
};

void Add(const SimulationResult& result, Totals* totals) {
  Totals one;
  one.seeds = 1;
  one.hash = result.trace_hash;
  one.simulated_us = result.simulated_us;
  one.hits = result.hits;
  one.counts = result.counts;
  one.upgrades = result.upgrades;
  totals->Join(one);
}

void PrintTotals(const Totals& totals, double seconds) {
  const auto print = [](const char* name, uint64_t value) {
    std::printf(" %s %llu", name, static_cast<unsigned long long>(value));
  };
  PrintHits(totals.hits);
  std::printf("clients:");
  print("operations", totals.counts.operations);
  print("acknowledged-writes", totals.counts.acknowledged_writes);
  print("unknown-writes", totals.counts.unknown_writes);
  print("reads", totals.counts.reads);
  print("failed-reads", totals.counts.failed_reads);
  print("versions", totals.counts.versions);
  print("sloppy", totals.counts.sloppy);
  print("dropped", totals.counts.dropped);
  print("transactions", totals.counts.transactions);
  print("watches-kept", totals.counts.watches_kept);
  print("watches-lost", totals.counts.watches_lost);
  print("whole-reads", totals.counts.whole_reads);
  print("popped", totals.counts.popped);
  print("twins", totals.counts.twins);
  print("twins-back", totals.counts.twins_back);
  print("twins-shown", totals.counts.twins_shown);
  if (totals.upgrades.pledges > 0) {
    std::printf("\nupgrades:");
    print("rose-under-faults", totals.upgrades.rose_under_faults);
    print("rollbacks", totals.upgrades.rollbacks);
    print("pledges", totals.upgrades.pledges);
    print("pledges-ended", totals.upgrades.pledges_ended);
  }
  const double simulated = static_cast<double>(totals.simulated_us) / 1e6;
  std::printf("\nseeds %llu, failed %llu, %.1f simulated hours in %.1f s (%.0f times real time)\n",
              static_cast<unsigned long long>(totals.seeds),
              static_cast<unsigned long long>(totals.failed), simulated / 3600, seconds,
              simulated / seconds);
  std::printf("trace hash %016llx\n", static_cast<unsigned long long>(totals.hash));
}

// If a requested kind of fault never struck in this many seeds, the run has not tested it.
bool AllStruck(const Arguments& arguments, const Totals& totals) {
  if (arguments.mode != nullptr) return true;
  if (totals.seeds < 100 || arguments.matrix_seeds > 0 || arguments.one.cell) return true;
  for (size_t i = 0; i < kFaultKinds; ++i) {
    const auto kind = static_cast<FaultKind>(i);
    if (!arguments.one.faults.Has(kind) || totals.hits.Of(kind) > 0) continue;
    std::printf("the fault %.*s never struck\n", static_cast<int>(Name(kind).size()),
                Name(kind).data());
    return false;
  }
  return true;
}

bool AllReached(const Arguments& arguments, const ProbeCounts& probes) {
  bool has_all = true;
  for (const std::string_view name : arguments.to_reach) {
    if (probes.WasReached(name)) continue;
    fmt::print("no seed has reached {}: look for one with --seeds 1000 --probes\n", name);
    has_all = false;
  }
  return has_all;
}

// Plays a seed. Returns false if it failed.
bool Play(const Arguments& arguments, uint64_t seed, Totals* totals, ProbeCounts* probes) {
  SimulationOptions options = arguments.one;
  options.seed = seed;
  options.on_probe = [probes, seed](std::string_view name) { probes->Note(name, seed); };
  const SimulationResult result =
      arguments.mode != nullptr ? arguments.mode->simulate(options) : Simulate(options);
  Add(result, totals);
  if (!result.failure) return true;
  ++totals->failed;
  std::printf("seed %llu failed after %.3f s: %s\nreplay: %s\n",
              static_cast<unsigned long long>(seed), static_cast<double>(result.simulated_us) / 1e6,
              result.failure->c_str(), Replay(arguments, seed).c_str());
  std::fflush(stdout);
  return false;
}

// Plays every change with every fault in every role. Each cell has its own seeds. Prints a table of
// how many seeds passed, and how often each cell's change and fault happened.
void PlayMatrix(Arguments arguments, Totals* totals, ProbeCounts* probes) {
  std::string table = "change  fault        ";
  for (const std::string_view role : kRoleNames) table += " " + std::string(role);
  table += "   (seeds that were well / changes / faults)\n";
  uint64_t seed = arguments.one.seed;
  for (const FaultKind change : kCellChanges) {
    for (const FaultKind fault : kCellFaults) {
      char name[64];
      std::snprintf(name, sizeof(name), "%-8s%-13s", std::string(Name(change)).c_str(),
                    std::string(Name(fault)).c_str());
      table += name;
      for (const Role role : kCellRoles) {
        arguments.one.cell = Cell{change, fault, role};
        Totals cell;
        for (uint64_t i = 0; i < arguments.matrix_seeds; ++i)
          Play(arguments, seed++, &cell, probes);
        table += " " + std::to_string(cell.seeds - cell.failed) + "/" +
                 std::to_string(cell.hits.Of(change)) + "/" + std::to_string(cell.hits.Of(fault));
        totals->Join(cell);
      }
      table += "\n";
    }
  }
  std::fputs(table.c_str(), stdout);
}

int Main(int argc, char** argv) {
  const Arguments arguments = Parse(argc, argv);
  const auto start = std::chrono::steady_clock::now();
  Totals totals;
  ProbeCounts probes(kProbeNames);
  if (arguments.matrix_seeds > 0) {
    PlayMatrix(arguments, &totals, &probes);
  } else {
    for (uint64_t i = 0; i < arguments.seeds; ++i) {
      const bool well = Play(arguments, arguments.one.seed + i, &totals, &probes);
      if (!well && totals.failed >= arguments.most_failures) break;
    }
  }
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - start;
  fmt::print("{}", arguments.lists_probes ? probes.Table() : probes.Summary());
  PrintTotals(totals, took.count());
  if (!AllReached(arguments, probes)) return 1;
  if (!arguments.mutant.empty()) return totals.failed > 0 ? 0 : 1;
  return totals.failed == 0 && AllStruck(arguments, totals) ? 0 : 1;
}

}  // namespace
}  // namespace cartwheel::sim

int main(int argc, char** argv) { return cartwheel::sim::Main(argc, argv); }
