#include "cluster/sites/progress_exchange.h"

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"
#include "cluster/ring/sites.h"

namespace cartwheel::sites {
namespace {

constexpr int64_t kTellNearUs = 400'000;
constexpr int64_t kTellFarUs = 900'000;
// The loop waits for each write of the control image.
constexpr int64_t kStoreBoundsUs = 45'000'000;

// A site that joins in this state had no writes at that time. It may have some now, because the
// state may be outdated.
int64_t LastChangeMs(const ClusterState& whole, const Now& now) {
  if (whole.history.empty()) return 0;
  return std::max<int64_t>(std::min(whole.history.front().wall_ms, now.wall_ms), 0);
}

}  // namespace

// --- the control image ---

bool ProgressExchange::Restore(std::string_view durable) {
  Reader in(durable);
  losses_->Restore(durable.empty() ? durable : in.Bytes());
  while (in.ok() && !in.done()) {
    Bounds& bounds = restored_[in.Byte()];
    bounds = {static_cast<int64_t>(in.Varint()), static_cast<int64_t>(in.Varint())};
    if (context_->options.may_have_lost) bounds.received_ms = 0;
  }
  return in.ok();
}

std::string ProgressExchange::Durable() const {
  std::string bytes;
  if (!IsOn()) return bytes;
  PutBytes(&bytes, losses_->empty().bytes());
  for (const auto& [number, link] : *links_) {
    const Bounds& bounds = link.progress.bounds();
    bytes.push_back(static_cast<char>(number));
    PutVarint(&bytes, link.lost.empty() ? static_cast<uint64_t>(bounds.sent_ms) : 0);
    PutVarint(&bytes, static_cast<uint64_t>(bounds.received_ms));
  }
  return bytes;
}

// Outdated bounds are still true, so they can wait. A loss cannot, and neither can the last bounds
// of a site that falls silent.
void ProgressExchange::StoreIfDue(const Now& now) {
  std::string shape = losses_->empty().bytes();
  for (const auto& [number, link] : *links_) {
    const Bounds& bounds = link.progress.bounds();
    for (const bool fact :
         {link.site.IsSilent(), link.lost.empty(), bounds.sent_ms == 0, bounds.received_ms == 0}) {
      shape.push_back(fact ? '1' : '0');
    }
  }
  if (shape == stored_shape_ && now.mono_us < store_us_) return;
  if (context_->fitness.has_sick_disk) return;
  stored_shape_ = std::move(shape);
  store_us_ = now.mono_us + kStoreBoundsUs;
  StoreNow();
}

// --- this node's figures ---

bool ProgressExchange::Joins() const {
  const Site* const own = SiteNumbered(context_->whole(), context_->site);
  return own == nullptr || own->status == SiteStatus::kJoining;
}

// A new home counts from its election. So the old one keeps its figure while the site is silent.
int64_t ProgressExchange::StrictOwedMs(const Link& link, const Now& now) const {
  int64_t owed_ms = link.site.IsSilent() ? link.strict_owed_ms : INT64_MAX;
  for (const auto& [db, entry] : context_->state->strict) {
    const strict::Database* const database = strict_->Find(db);
    const int64_t lag_ms = database != nullptr ? database->LagUs(link.site.number()) / 1000 : 0;
    if (lag_ms > 0) owed_ms = std::min(owed_ms, now.wall_ms - lag_ms);
  }
  return owed_ms;
}

// After a drop, only the marks tell what the site has. A new site has no writes of its own.
Progress::Own ProgressExchange::OwnOf(const Link& link, const Now& now) const {
  if (Joins()) return {std::nullopt, LastChangeMs(context_->whole(), now)};
  const auto wall_ms = [&now](int64_t us) { return now.wall_ms - (now.mono_us - us) / 1000; };
  const int64_t mark_ms = link.comparer.marks().OldestMs();
  int64_t owed_ms = link.strict_owed_ms;
  if (const auto oldest_us = link.queue.OldestUs())
    owed_ms = std::min(owed_ms, wall_ms(*oldest_us));
  if (mark_ms < wall_ms(link.queue.dropped_us())) owed_ms = std::min(owed_ms, mark_ms);
  return {owed_ms != INT64_MAX ? std::optional(owed_ms) : std::nullopt, mark_ms};
}

// Without a bound, any write since the ring's founding may be missing.
int64_t ProgressExchange::AgeMs(int64_t bound_ms, const Now& now) const {
  const std::vector<Change>& history = context_->whole().history;
  if (bound_ms == 0 && !history.empty() && history.back().epoch == 1) {
    bound_ms = std::max<int64_t>(history.back().wall_ms, 0);
  }
  return std::max<int64_t>(now.wall_ms - bound_ms, 0);
}

int64_t ProgressExchange::LagMs(const Link& link, const Now& now) const {
  if (Joins()) return 0;
  if (!link.lost.empty()) return AgeMs(0, now);
  const Progress::Own own = OwnOf(link, now);
  const std::optional<int64_t> owed_ms = link.progress.OwedMs(now, own);
  return owed_ms ? AgeMs(*owed_ms, now) : 0;
}

int64_t ProgressExchange::BehindMs(const Link& link, const Now& now) const {
  // A new site's bound stands still while one of its members is down.
  if (link.site.status() == SiteStatus::kJoining && !link.site.IsSilent()) return 0;
  return link.site.takes_writes() ? AgeMs(link.progress.bounds().received_ms, now) : 0;
}

void ProgressExchange::Advance(const Now& now, Link* link) const {
  Progress& progress = link->progress;
  const Progress::Own own = OwnOf(*link, now);
  // Marks say nothing of strict databases. But a new site has copied those before its first marks.
  const bool marks_suffice = context_->state->strict.empty();
  if (marks_suffice || progress.bounds().sent_ms == 0) progress.Raise({.sent_ms = own.mark_ms});
  if (marks_suffice || progress.bounds().received_ms == 0) {
    progress.Raise({.received_ms = link->received.OldestMs()});
  }
  if (!losses_->lost().empty()) progress.ForgetReceived();
  progress.Advance(now, own);
}

// --- reports ---

void ProgressExchange::OnState(const NodeStep& step) {
  std::erase_if(latest_, [this](const auto& one) { return !context_->whole().Find(one.first); });
  for (auto& [number, link] : *links_) {
    if (restored_.contains(number)) {
      link.progress.Raise(restored_.at(number));
    } else if (link.site.status() == SiteStatus::kJoining) {
      link.progress.Raise({.received_ms = LastChangeMs(context_->whole(), step.now)});
    }
  }
  restored_.clear();
  if (losses_->Update(step)) tell_near_us_ = 0;
  for (auto& [number, link] : *links_) Advance(step.now, &link);
}

void ProgressExchange::Look(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (losses_->Update(step)) tell_near_us_ = tell_far_us_ = 0;
  for (auto& [number, link] : *links_) {
    link.strict_owed_ms = StrictOwedMs(link, step.now);
    Advance(step.now, &link);
  }
  if (!IsOn()) return;
  StoreIfDue(step.now);
  if (now_us < tell_near_us_) return;
  tell_near_us_ = now_us + kTellNearUs;
  // An empty node that has just started takes all for lost, until it hears its peers.
  const bool tells_other_sites = now_us >= tell_far_us_ && losses_->is_sure();
  if (tells_other_sites) tell_far_us_ = now_us + kTellFarUs;
  Tell(step, tells_other_sites);
}

SiteProgress ProgressExchange::ReportOf(const Link& link, const Now& now,
                                        const PartitionSet& lacking) const {
  const Progress::Own own = OwnOf(link, now);
  const Bounds& bounds = link.progress.bounds();
  CHECK(IsOn());
  CHECK(losses_->lost().empty() || bounds.received_ms == 0);
  return {.epoch = context_->epoch(),
          .stamp = context_->StampOf(now),
          .site = link.site.number(),
          .owes = own.owed_ms.has_value(),
          .own_ms = own.owed_ms.value_or(now.wall_ms),
          .sent_ms = bounds.sent_ms,
          .received_ms = bounds.received_ms,
          .unheard = link.progress.unheard(),
          .lacking = lacking.bytes()};
}

void ProgressExchange::Tell(const NodeStep& step, bool tells_other_sites) const {
  for (const auto& [number, link] : *links_) {
    const SiteProgress near = ReportOf(link, step.now, losses_->empty());
    SiteProgress far = near;
    far.lacking = losses_->lost().bytes();
    for (const Member& member : context_->whole().members) {
      if (member.id == context_->self()) continue;
      // A member that has just started still counts as down, and may wait for this report.
      const bool has_spoken = context_->liveness.HeardUs(member.id) == step.now.mono_us;
      if (!has_spoken && !context_->liveness.IsAlive(member.id)) continue;
      if (member.site == context_->site) step.Request(member.id, near);
      if (member.site == number && tells_other_sites) step.Request(member.id, far);
    }
  }
}

void ProgressExchange::OnReport(const NodeStep& step, NodeId from, const SiteProgress& report) {
  const Member* const sender = context_->whole().Find(from);
  if (!IsOn() || sender == nullptr || from == context_->self()) return;
  const bool is_near = sender->site == context_->site;
  const auto found = links_->find(is_near ? report.site : sender->site);
  const int64_t waited_us = context_->transit.Waited(from, report.stamp, step.now.mono_us);
  if (found == links_->end() || waited_us == Transit::kTooOld) return;
  Stamp& latest = latest_[from];
  if (report.stamp.run == latest.run && report.stamp < latest) return;
  const bool is_new_run = std::exchange(latest, report.stamp).run != report.stamp.run;
  Link& link = found->second;
  if (!is_near) {
    link.lost = PartitionSet(report.lacking);
    link.comparer.SetNeeded(!link.lost.empty());
    // The sender does not know what this site has lost. Only a comparison gives the first bound.
    if (link.progress.bounds().received_ms != 0) {
      link.progress.Raise({.received_ms = report.sent_ms});
    }
    return;
  }
  link.progress.OnReport(from, step.now.mono_us - waited_us, report);
  if (losses_->OnReport(from, report.lacking) || is_new_run) {
    tell_near_us_ = 0;  // an empty sender refuses its clients until it hears of a whole copy
    Look(step);
  }
  link.progress.Raise({report.sent_ms, losses_->lost().empty() ? report.received_ms : 0});
}

}  // namespace cartwheel::sites
