#include "cluster/health/outage_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/sort.h"
#include "cluster/ring/sites.h"
#include "cluster/strict/diagnosis.h"

namespace cartwheel {

void OutageWatch::Tick(const NodeStep& step) {
  constexpr int64_t kLongestPauseUs = 100'000;
  const int64_t pause_us = std::min(kLongestPauseUs, context_->timeouts.ReplicaUs() / 5);
  if (step.now.mono_us < looked_us_ + pause_us) return;
  looked_us_ = step.now.mono_us;
  const StrictTable& table = context_->state->strict;
  std::erase_if(watched_, [&table](const auto& one) { return !table.contains(one.first); });
  std::erase_if(refusals_, [&](const auto& one) {
    return table.contains(one.first) || looked_us_ > one.second.last_us + 2 * NodeTimeoutUs();
  });
  has_lasting_ =
      std::ranges::any_of(refusals_, [this](const auto& one) { return AreLasting(one.second); });
  for (const auto& [db, entry] : table) {
    Watched& watched = watched_[db];
    if (watched.life != entry.life) watched = {entry.life};
    Look(step, db, entry, &watched);
    CHECK(!watched.is_lasting || watched.stalled_since_us.has_value());
    has_lasting_ = has_lasting_ || watched.is_lasting;
  }
}

void OutageWatch::Look(const NodeStep& step, uint32_t db, const StrictEntry& entry,
                       Watched* watched) {
  if (entry.mode == StrictMode::kOn) {
    strict::Database* const database = strict_->Wake(step, db);
    CHECK(database != nullptr);
    strict::Lane* const lane = database->lane_client()->lane();
    if (lane->last_answered() != watched->answered ||
        (!lane->LacksReply() && database->Status().state == StrictStatus::State::kOn)) {
      CODE_PROBE_IF(context_, "health/outage-ends", watched->is_lasting);
      *watched = {.life = entry.life, .answered = lane->last_answered(), .has_served = true};
      return;
    }
    // A node that is not ready gets no clients, so a call of its own must show the outage's end.
    if (lane->LacksReply() && lane->IsIdle() && !database->group().common()->ends) {
      lane->Add({}, {strict::CallKind::kSync});
    }
    // A long call is no outage while its home reports on it, and other commands get no -BUSY.
    if (watched->stalled_since_us && lane->busy() == ScriptKind::kNone)
      watched->stalled_since_us = std::max(*watched->stalled_since_us, lane->progress_us());
  }
  // Longer than an election, and shorter than the wait of the first command that fails.
  const int64_t replica_us = context_->timeouts.ReplicaUs();
  const int64_t lasting_us = std::max(NodeTimeoutUs() - replica_us, 2 * replica_us);
  if (!watched->stalled_since_us) watched->stalled_since_us = looked_us_;
  watched->is_lasting = looked_us_ >= *watched->stalled_since_us + lasting_us;
}

void OutageWatch::NoteRefusal(uint32_t db, int64_t mono_us) {
  Refusals& refusals = refusals_.try_emplace(db, Refusals{mono_us, mono_us}).first->second;
  refusals.longest_pause_us = std::max(refusals.longest_pause_us, mono_us - refusals.last_us);
  refusals.last_us = std::max(refusals.last_us, mono_us);
  ++refusals.count;
  CHECK(refusals.longest_pause_us <= refusals.last_us - refusals.first_us);
}

// Nobody reports a success, so a series is over when its next refusal is overdue.
bool OutageWatch::AreLasting(const Refusals& refusals) const {
  constexpr uint64_t kLeastRefusals = 3;
  constexpr int64_t kSlackUs = 500'000;
  return refusals.count >= kLeastRefusals &&
         refusals.last_us >= refusals.first_us + NodeTimeoutUs() &&
         looked_us_ <= refusals.last_us + refusals.longest_pause_us + kSlackUs;
}

const Site* OutageWatch::SilentHomeSite(uint32_t db) const {
  if (!context_->IsHomedElsewhere(db)) return nullptr;
  const uint8_t number = VotingSiteOf(context_->whole(), db);
  const auto lives = [this](NodeId node) { return context_->liveness.IsAlive(node); };
  if (std::ranges::any_of(MembersOfSite(context_->whole(), number), lives)) return nullptr;
  return SiteNumbered(context_->whole(), number);
}

std::vector<Outage> OutageWatch::Outages(std::span<const StrictStatus> strict) const {
  std::vector<Outage> outages;
  for (const auto& [db, home] : context_->state->home_sites) {
    const Site* const site = SilentHomeSite(db);
    if (site == nullptr) continue;
    outages.push_back(
        {db, fmt::format("the home site {0} does not answer. Start its nodes, or mend "
                         "the link. If it is lost, run `cartwheelctl sites away {0}`, "
                         "and then `cartwheelctl sites home DB SITE --force`",
                         site->name)});
  }
  for (const StrictStatus& status : strict) {
    const auto found = watched_.find(status.db);
    const Watched watched = found != watched_.end() ? found->second : Watched();
    const bool never_served =
        !watched.has_served && status.state == StrictStatus::State::kNoMajority;
    if ((!watched.is_lasting && !never_served) || SilentHomeSite(status.db) != nullptr) continue;
    outages.push_back({status.db,
                       status.state == StrictStatus::State::kSwitching
                           ? "a switch holds the commands back. Start the nodes that are down, and "
                             "check the links"
                           : strict::WhyNoService(*strict_->Find(status.db)),
                       true});
  }
  for (const auto& [db, refusals] : refusals_) {
    if (!AreLasting(refusals) || context_->state->strict.contains(db)) continue;
    if (SilentHomeSite(db) != nullptr) continue;
    outages.push_back(
        {db,
         "commands keep getting -NOQUORUM. Start the nodes that are down. If none is, "
         "check the links and disks"});
  }
  Sort(&outages, {}, &Outage::db);
  return outages;
}

}  // namespace cartwheel
