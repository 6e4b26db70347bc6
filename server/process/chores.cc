#include "server/process/chores.h"

#include <fmt/ranges.h>

#include <string>
#include <utility>
#include <vector>

#include "io/log/log.h"
#include "server/execution/cross_slot.h"
#include "server/execution/saves.h"
#include "server/memory/memory_bound.h"
#include "server/options/option_values.h"
#include "server/statistics/metric_table.h"
#include "server/statistics/readings.h"

namespace cartwheel {
namespace {

constexpr int64_t kSweepClientsUs = 1'000'000;

}  // namespace

void Chores::Run() {
  bus_->Sweep();
  LogFullness();
  SaveIfDue(server_);
  WarnOfUnsavedRing();
  WarnOfUnusedStrict();
  WarnOfUnusedTogether();
  TellCrossSlots(server_);
  TellTotals(server_);
  master_watch_.Look(server_);
  for (const uint64_t client : cut_off_watch_.Look(*server_)) clients_->CloseNow(client);
  NoteUsage(server_);
  const int64_t now_us = server_->now.mono_us;
  if (now_us - swept_at_us_ < kSweepClientsUs) return;
  swept_at_us_ = now_us;
  clients_->Sweep();
  const ServerCounters& counters = server_->counters;
  server_->rates.Note(now_us, counters.commands_processed, counters.input_bytes,
                      counters.output_bytes);
  LogFaults();
  crowding_watch_.Look(server_);
}

void Chores::LogFullness() {
  const bool full = server_->engine->Full();
  if (full == full_) return;
  full_ = full;
  LogText(LogLevel::kWarning, full ? "no room: new values are refused, deletions still work"
                                   : "there is room again: new values are accepted");
  const int64_t age_ms = server_->node->cluster().TombstoneAgeMs();
  if (const std::string advice = full ? AdviceOnTombstones(*server_->engine, age_ms) : "";
      !advice.empty()) {
    LogText(LogLevel::kWarning, advice);
  }
  if (!full || server_->node->status().counters().may_have_lost == 0) return;
  LogText(LogLevel::kWarning,
          "this node lacks room for the keys that it is fetching: give it more, and stop no other "
          "node until `may-have-lost` is 0");
}

void Chores::WarnOfUnsavedRing() {
  const Node& node = *server_->node;
  const bool is_unsaved = !server_->options.save_points.empty() && node.cluster().ready() &&
                          node.cluster().whole_state().members.size() > 1;
  if (std::exchange(is_unsaved_ring_, is_unsaved) || !is_unsaved) return;
  LogText(LogLevel::kWarning,
          "`save` acts only in a ring of one: this ring is a cache, and its keys end when all "
          "nodes stop. Take backups, or use `engine lmdb`");
}

void Chores::WarnOfUnusedStrict() {
  if (!server_->node->cluster().ready()) return;
  const ClusterState& state = server_->node->cluster().state();
  if (std::exchange(compared_ring_, state.ring_id) == state.ring_id) return;
  const Options& options = server_->options;
  std::vector<uint32_t> databases;
  for (const auto& [db, entry] : state.strict) databases.push_back(db);
  if (!options.Given("strict") || databases == options.StrictDatabases()) return;
  LogEvent(LogLevel::kWarning,
           "`strict {}` acts only on a new ring, and this ring's strict databases are {}: switch "
           "them with DYN.STRICT, or correct the option",
           option::PrintStrict(options),
           databases.empty() ? "none" : fmt::format("{}", fmt::join(databases, ",")));
}

void Chores::WarnOfUnusedTogether() {
  if (!server_->node->cluster().ready()) return;
  const ClusterState& state = server_->node->cluster().state();
  if (std::exchange(compared_layouts_, state.layouts.epoch) == state.layouts.epoch) return;
  const Options& options = server_->options;
  if (!options.Given("together") || options.together == state.settings.keys.together) return;
  LogEvent(LogLevel::kWarning,
           "`together {}` acts only on a new ring, and DYN.LAYOUT has made it {} in this one: "
           "correct the option",
           options.together.ToString(), state.settings.keys.together.ToString());
}

void Chores::LogFaults() {
  std::vector<StatusEntry> faults = CountersOf(*server_);
  faults.push_back({"frames-late", frame_sender_->late()});
  for (const std::string& line : fault_log_.Note(server_->now.mono_us, faults)) {
    LogText(LogLevel::kWarning, line);
  }
}

}  // namespace cartwheel
