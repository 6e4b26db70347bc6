#include "cluster/sites/link/progress.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace cartwheel::sites {

void Progress::OnReport(NodeId member, int64_t sent_us, const SiteProgress& report) {
  CHECK(member != context_->self());
  reports_[member] = {sent_us, report.own_ms, report.owes, report.unheard};
}

void Progress::Raise(const Bounds& bounds) {
  bounds_.sent_ms = std::max(bounds_.sent_ms, bounds.sent_ms);
  bounds_.received_ms = std::max(bounds_.received_ms, bounds.received_ms);
}

void Progress::FollowMembers(const Now& now) {
  const auto is_gone = [this](const auto& entry) { return !context_->state->Find(entry.first); };
  if (std::erase_if(reports_, is_gone) > 0) removal_ms_ = now.wall_ms;
  uint64_t unheard = 0;
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self() && !reports_[member.id].IsRecent(now)) unheard += member.id;
  }
  const auto disagrees = [&](const auto& entry) {
    return entry.second.IsRecent(now) && entry.second.unheard != unheard;
  };
  if (std::exchange(unheard_, unheard) != unheard || std::ranges::any_of(reports_, disagrees)) {
    unheard_ms_ = now.wall_ms;
  }
}

void Progress::Advance(const Now& now, const Own& own) {
  FollowMembers(now);
  int64_t sent_ms = OwedMs(now, own).value_or(now.wall_ms);
  for (const auto& [member, report] : reports_) {
    if (report.IsRecent(now)) sent_ms = std::min(sent_ms, report.own_ms);
  }
  Raise({.sent_ms = sent_ms});
  // The clock may have gone back.
  for (int64_t* const ms : {&bounds_.sent_ms, &bounds_.received_ms, &unheard_ms_, &removal_ms_}) {
    *ms = std::min(*ms, now.wall_ms);
  }
  CHECK(bounds_.sent_ms <= OwedMs(now, own).value_or(now.wall_ms));
}

// Fewer than W members that nobody hears can complete no write. A later comparison has sent their
// earlier ones.
bool Progress::AreUnheardIdle(const Now& now, const Own& own) const {
  uint64_t unheard = 0;
  size_t count = 0;
  for (const auto& [member, report] : reports_) {
    if (report.IsRecent(now)) continue;
    unheard += member;
    ++count;
  }
  return unheard == unheard_ && count < context_->ring->w() && own.mark_ms > unheard_ms_;
}

std::optional<int64_t> Progress::OwedMs(const Now& now, const Own& own) const {
  int64_t owed_ms = own.owed_ms.value_or(INT64_MAX);
  if (own.mark_ms < removal_ms_) owed_ms = std::min(owed_ms, own.mark_ms);
  const bool are_idle = AreUnheardIdle(now, own);
  for (const auto& [member, report] : reports_) {
    if (report.IsRecent(now)) {
      if (report.owes) owed_ms = std::min(owed_ms, report.own_ms);
    } else if (!are_idle) {
      owed_ms = std::min(owed_ms, std::max(report.own_ms, own.mark_ms));
    }
  }
  if (owed_ms == INT64_MAX) return std::nullopt;
  return std::max(owed_ms, bounds_.sent_ms);
}

}  // namespace cartwheel::sites
