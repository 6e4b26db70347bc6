#include "cluster/sites/losses.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/ring/sites.h"

namespace cartwheel::sites {

void Losses::Restore(std::string_view empty) {
  empty_ = PartitionSet(empty);
  returns_ = true;
  returns_empty_ = context_->options.may_have_lost && context_->replica.disk().stats().records == 0;
}

// A new site waits for the data anyway.
bool Losses::IsInUse() const {
  const ClusterState& whole = context_->whole();
  const Site* const own = SiteOfMember(whole, context_->self());
  return whole.has_several_sites() && own != nullptr && own->status != SiteStatus::kJoining;
}

void Losses::OnState() {
  const Ring& ring = *context_->ring;
  const PartitionSet before = std::exchange(held_, {});
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    const uint16_t slot = ring.FirstSlot(partition);
    if (!ring.Holds(slot, context_->self())) continue;
    held_.Add(partition);
    // A motion does not wait for a gainer without sources, which may thus miss the fetch.
    const bool gains_alone =
        !returns_ && !before.Has(partition) && context_->HoldersOf(slot).size() == 1;
    if (returns_empty_ || gains_alone || ring.Replicas(slot).empty()) empty_.Add(partition);
  }
  returns_ = returns_empty_ = false;
  std::erase_if(told_, [this](const auto& entry) { return !context_->state->Find(entry.first); });
  if (IsInUse()) return;
  empty_ = {};
  told_.clear();
}

bool Losses::OnReport(NodeId member, std::string_view empty) {
  Told& told = told_[member];
  const Told before = std::exchange(told, {PartitionSet(empty), true});
  return !before.is_current || before.empty != told.empty;
}

void Losses::OnPeerLost(NodeId peer) {
  if (const auto found = told_.find(peer); found != told_.end()) found->second.is_current = false;
}

bool Losses::IsWholeAt(NodeId node, uint32_t partition) const {
  if (node == context_->self()) return !empty_.Has(partition);
  const auto found = told_.find(node);
  return found != told_.end() && found->second.is_current && !found->second.empty.Has(partition) &&
         context_->liveness.IsAlive(node);
}

bool Losses::IsLost(uint32_t partition) const {
  const uint16_t slot = context_->ring->FirstSlot(partition);
  // A member that is down loads nothing, so nobody waits for it.
  const auto is_empty = [&](NodeId node) {
    if (node == context_->self()) return empty_.Has(partition);
    const auto found = told_.find(node);
    return found != told_.end() && found->second.empty.Has(partition) &&
           context_->liveness.IsAlive(node);
  };
  return std::ranges::any_of(context_->HoldersOf(slot), is_empty) &&
         std::ranges::none_of(context_->ring->Replicas(slot),
                              [&](NodeId node) { return IsWholeAt(node, partition); });
}

bool Losses::Hears(const Link& link, uint32_t partition) const {
  return link.site.status() != SiteStatus::kJoining &&
         link.site.FirstLive(context_->ring->FirstSlot(partition)) != 0;
}

bool Losses::HasSource(uint32_t partition) const {
  return std::ranges::any_of(*links_, [&](const auto& entry) {
    return Hears(entry.second, partition) && !entry.second.lost.Has(partition);
  });
}

// Each site that answers has compared since the loss. If those have all lost the partition too, a
// silent one may still have it.
bool Losses::HasLoaded(uint32_t partition, const Now& now) const {
  const int64_t lost_ms = now.wall_ms - (now.mono_us - lost_us_.at(partition)) / 1000;
  return std::ranges::all_of(*links_, [&](const auto& entry) {
    const Link& link = entry.second;
    if (Hears(link, partition)) return link.received.MsOf(partition) >= lost_ms;
    return link.site.status() == SiteStatus::kJoining || HasSource(partition);
  });
}

bool Losses::StaysEmpty(uint32_t partition, const Now& now) const {
  if (!held_.Has(partition)) return false;
  const uint16_t slot = context_->ring->FirstSlot(partition);
  if (lost_.Has(partition)) {
    if (HasLoaded(partition, now)) return false;
    if (!context_->ring->HasFetched(slot, context_->self())) return true;  // its sources are empty
  }
  return empty_.Has(partition) &&
         std::ranges::none_of(context_->ring->Replicas(slot), [&](NodeId node) {
           return IsWholeAt(node, partition) && context_->catch_up.HasCompared(node);
         });
}

bool Losses::Update(const NodeStep& step) {
  const auto is_whole = [](const auto& entry) { return entry.second.empty.empty(); };
  if (empty_.empty() && lost_.empty() && std::ranges::all_of(told_, is_whole)) return false;
  const uint32_t partitions = IsInUse() ? context_->ring->partition_count() : 0;
  PartitionSet empty;
  for (uint32_t partition = 0; partition < partitions; ++partition) {
    if (StaysEmpty(partition, step.now)) empty.Add(partition);
  }
  const PartitionSet was_empty = std::exchange(empty_, std::move(empty));
  const PartitionSet was_lost = std::exchange(lost_, {});
  for (uint32_t partition = 0; partition < partitions; ++partition) {
    if (!IsLost(partition)) continue;
    lost_.Add(partition);
    // A short break of the link must not let clients in.
    if (lost_us_.try_emplace(partition, step.now.mono_us).second || HasSource(partition)) {
      loads_until_us_ = step.now.mono_us + context_->options.node_timeout_ms * 1000;
    }
  }
  std::erase_if(lost_us_, [this](const auto& entry) { return !lost_.Has(entry.first); });
  CHECK(lost_.empty() == lost_us_.empty());
  SetLoads(step, !lost_.empty() && step.now.mono_us < loads_until_us_);
  return empty_ != was_empty || lost_ != was_lost;
}

void Losses::SetLoads(const NodeStep& step, bool loads) {
  // After its start, an empty node takes a moment to hear of its peers' copies.
  constexpr int64_t kSureUs = 1'000'000;
  const auto log = [&step](LogLevel level, const char* text) {
    step.effects->log.push_back({level, text});
  };
  const bool gives_up = std::exchange(loads_, loads) && !loads;
  if (lost_.empty()) {
    CHECK(!loads_);
    if (!std::exchange(has_logged_, false)) return;
    CODE_PROBE(context_, "sites/emptied-site-has-loaded");
    log(LogLevel::kNotice, "this site lacks no partition any more");
  } else if (gives_up) {
    CODE_PROBE(context_, "sites/emptied-site-serves-alone");
    log(LogLevel::kWarning,
        "this site serves without its lost data, because no site with that data answers: start "
        "the other sites, or mend the link");
  } else if (!has_logged_ && step.now.mono_us > lost_us_.begin()->second + kSureUs) {
    has_logged_ = true;
    log(LogLevel::kWarning, "this site has lost data, and loads it from the other sites");
  }
}

}  // namespace cartwheel::sites
