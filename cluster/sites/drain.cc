#include "cluster/sites/drain.h"

#include <algorithm>
#include <numeric>

#include "cluster/links/link_gauge.h"
#include "cluster/ring/sites.h"

namespace cartwheel::sites {
namespace {

constexpr int64_t kDrainPollUs = 10'000;
constexpr int64_t kReportUs = 200'000;
constexpr int64_t kRankUs = 300'000;

}  // namespace

void Drain::OnState(const NodeStep& step) {
  const ClusterState& whole = context_->whole();
  closed_.clear();
  for (const auto& [db, home] : whole.home_sites) {
    if (IsDraining(whole, db)) closed_.push_back(db);
  }
  const Site* const own = SiteOfMember(whole, context_->self());
  leaves_ = own != nullptr && own->status == SiteStatus::kLeaving;
  began_us_ = step.now.mono_us;
  stages_.clear();
  demands_.reset();
  report_us_ = over_us_ = 0;
  next_us_ = own != nullptr && (leaves_ || !closed_.empty()) ? step.now.mono_us : INT64_MAX;
}

void Drain::OnReport(const NodeStep& /*step*/, NodeId from, const DrainReport& report) {
  if (report.epoch == context_->epoch()) stages_[from] = std::max(stages_[from], report.stage);
}

bool Drain::HasReached(NodeId node, Stage stage) const {
  const auto found = stages_.find(node);
  return found != stages_.end() && found->second >= stage;
}

bool Drain::IsQuiet(const NodeStep& step) {
  const HintIndex& hints = context_->replica.hints();
  if (uses_.handoff->HasLeftOvers()) return false;
  if (leaves_) {
    // Reads go on, so this waits for the deadline of the last write.
    uses_.coordinator->waiting_clients().EndPresent();
    uses_.strict->EndAllWaits(step);
    // While a strict database has no home, this site may have its best copy.
    const auto has_home = [](const StrictStatus& database) { return database.home != 0; };
    return step.now.mono_us > began_us_ + 3 * context_->timeouts.ReplicaUs() &&
           std::ranges::all_of(uses_.strict->Status(), has_home) && context_->slicer.empty() &&
           hints.records() == 0;
  }
  return std::ranges::none_of(closed_, [&](uint32_t db) {
    if (const strict::Database* const database = uses_.strict->Find(db)) {
      return !database->election().IsChosenInPlacement();
    }
    const uint16_t slot = context_->SlotOf({db, {}});
    const bool awaits_hint =
        hints.AnyIn(slot) &&
        std::ranges::all_of(context_->ring->Replicas(slot),
                            [this](NodeId node) { return context_->liveness.IsAlive(node); });
    return uses_.coordinator->HasWorkIn(step, db) || uses_.caller->HasCalls(db) || awaits_hint;
  });
}

// A leaving site needs all its members, because one that is down may have the only copy of a write.
bool Drain::IsSiteQuiet() const {
  return std::ranges::all_of(context_->state->members, [this](const Member& member) {
    return HasReached(member.id, Stage::kQuiet) ||
           (!leaves_ && !context_->liveness.IsAlive(member.id));
  });
}

void Drain::Demand() {
  std::map<uint8_t, std::vector<uint32_t>> wanted;
  for (const uint32_t db : closed_) {
    wanted[context_->state->home_sites.at(db).site].push_back(
        context_->ring->PartitionOf(context_->SlotOf({db, {}})));
  }
  std::map<uint8_t, uint64_t>& demands = demands_.emplace();
  if (SiteNumbered(context_->whole(), context_->site)->status == SiteStatus::kJoining) return;
  for (auto& [number, link] : *uses_.links) {
    if (leaves_ && link.site.status() == SiteStatus::kNormal) {
      wanted[number].resize(context_->ring->partition_count());
      std::iota(wanted[number].begin(), wanted[number].end(), 0U);
    }
    if (wanted.contains(number)) demands[number] = link.comparer.Demand(wanted[number]);
  }
}

bool Drain::HasCompared() const {
  return demands_ && std::ranges::all_of(*demands_, [this](const auto& demand) {
           return uses_.links->at(demand.first).comparer.HasMet(demand.second);
         });
}

// Each write of a site must be on one of its live replicas.
bool Drain::HasEnoughReplicas(uint16_t slot) const {
  const auto w_of = [this](uint8_t site) -> size_t {
    return std::min(context_->state->lowest_w, context_->RingOf(site).w());
  };
  const auto replicas = context_->ring->Replicas(slot);
  const auto down = static_cast<size_t>(std::ranges::count_if(
      replicas, [this](NodeId node) { return !context_->liveness.IsAlive(node); }));
  return down < w_of(context_->site) && std::ranges::all_of(*uses_.links, [&](const auto& entry) {
           const FarSite& site = entry.second.site;
           return !site.votes() || (!site.IsSilent() && site.DownOf(slot) < w_of(entry.first));
         });
}

bool Drain::IsOver() const {
  const ClusterState& whole = context_->whole();
  const auto has_done = [&](const Member& member) {
    if (HasReached(member.id, Stage::kDrained)) return true;
    if (closed_.empty()) return SiteNumbered(whole, member.site)->status != SiteStatus::kLeaving;
    return !context_->liveness.IsAlive(member.id);
  };
  return std::ranges::all_of(whole.members, has_done) &&
         std::ranges::all_of(closed_, [this](uint32_t db) {
           return HasEnoughReplicas(context_->SlotOf({db, {}}));
         });
}

void Drain::Report(const NodeStep& step) {
  report_us_ = step.now.mono_us + kReportUs;
  for (const Member& member : context_->whole().members) {
    if (member.id == context_->self() || !context_->liveness.IsAlive(member.id)) continue;
    step.Request(member.id, DrainReport{context_->epoch(), stages_[context_->self()]});
  }
}

void Drain::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (now_us < next_us_) return;
  next_us_ = now_us + kDrainPollUs;
  Stage& own = stages_[context_->self()];
  const Stage before = own;
  if (own == Stage::kWrites && IsQuiet(step)) own = Stage::kQuiet;
  if (!demands_ && IsSiteQuiet()) Demand();
  if (HasCompared()) own = Stage::kDrained;
  if (own != before || now_us >= report_us_) Report(step);
  if (!IsOver()) return;
  if (over_us_ == 0) over_us_ = now_us;
  const int64_t rank = std::ranges::count_if(stages_, [this](const auto& entry) {
    return entry.first < context_->self() && context_->liveness.IsAlive(entry.first);
  });
  if (now_us >= over_us_ + rank * kRankUs) {
    uses_.membership->TakeSiteStep(step.now, SiteStep::kDrained, step.effects);
  }
}

}  // namespace cartwheel::sites
