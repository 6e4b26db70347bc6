#include "cluster/leases/grants.h"

#include "base/coding.h"

namespace cartwheel {

void Grants::OnState(const Now& now) {
  for (auto& [holder, grant] : grants_) grant.open_until_us = 0;
  std::erase_if(grants_, [&](const auto& entry) {
    return !entry.second.Binds(now.mono_us) && context_->state->Find(entry.first) == nullptr;
  });
}

bool Grants::MayGrant(const Now& now, NodeId holder, const LeaseRequest& request) const {
  const int64_t lease_us = context_->state->ReadLeaseUs();
  if (lease_us == 0 || request.epoch != context_->epoch() || now.mono_us < doubt_until_us_)
    return false;
  if (context_->state->Find(holder) == nullptr || request.of_cache != context_->replica.is_cache())
    return false;
  // In a cache, the grant stands for this node's voucher.
  return !request.of_cache ||
         (!context_->catch_up.may_have_lost() &&
          context_->cache_trust.HasLeases(now.mono_us + WithDriftUs(lease_us)));
}

void Grants::OnRequest(const NodeStep& step, NodeId from, const LeaseRequest& request) {
  if (!MayGrant(step.now, from, request)) return;
  const int64_t now_us = step.now.mono_us;
  Grant& grant = grants_[from];
  // The LeaseReturn of the holder's earlier run may still be on its way.
  if (grant.run != request.stamp.run || grant.of_cache != request.of_cache) grant.open_until_us = 0;
  if (!grant.IsOpen(now_us)) {
    if (now_us < std::max(grant.until_us, grant.barred_until_us)) return;
    CODE_PROBE_IF(context_, "leases/term-follows-term", grant.term != 0);
    grant.term = context_->NewOperation();
    grant.epoch = request.epoch;
    grant.run = request.stamp.run;
    grant.of_cache = request.of_cache;
    grant.began_time = request.of_cache ? context_->replica.LatestTimeTaken() : 0;
  }
  grant.open_until_us = now_us + kIdleUs;
  grant.until_us = now_us + WithDriftUs(context_->state->ReadLeaseUs());
  const std::string proven = ProvenBy(request.sums);
  step.Respond(from, LeaseResponse{request.stamp, grant.term, grant.began_time, proven});
}

std::string Grants::ProvenBy(std::string_view sums) {
  const Ring& ring = *context_->ring;
  std::string proven;
  Reader in(sums);
  for (size_t count = 0; !in.done() && count < LeaseRequest::kMostSums; ++count) {
    const uint64_t partition = in.Varint();
    const uint64_t sum = in.Fixed64();
    if (!in.ok() || partition >= ring.partition_count()) {
      ++context_->counters.messages_bad;
      return {};
    }
    const uint16_t slot = ring.FirstSlot(static_cast<uint32_t>(partition));
    if (context_->SumOfPartition(static_cast<uint32_t>(partition)) != sum) continue;
    CODE_PROBE_IF(context_, "leases/grantor-behind-proves-nothing", context_->IsBehind(slot));
    if (!context_->IsBehind(slot)) PutVarint(&proven, partition);
  }
  return proven;
}

void Grants::OnReturn(NodeId from, const LeaseReturn& message) {
  const auto found = grants_.find(from);
  if (found == grants_.end() || found->second.term != message.term) return;
  CODE_PROBE(context_, "leases/returned");
  found->second.open_until_us = found->second.until_us = 0;
}

int64_t Grants::Revoke(const Now& now, NodeId holder) {
  int64_t until_us = doubt_until_us_;
  if (const auto found = grants_.find(holder); found != grants_.end()) {
    Grant& grant = found->second;
    if (grant.IsOpen(now.mono_us)) {
      ++context_->counters.leases_revoked;
      const bool is_repeated = now.mono_us < grant.barred_until_us + kMostBackOffUs;
      grant.back_off_us =
          std::clamp(is_repeated ? 2 * grant.back_off_us : 0, kLeastBackOffUs, kMostBackOffUs);
      grant.barred_until_us = now.mono_us + grant.back_off_us;
      grant.open_until_us = 0;
    }
    until_us = std::max(until_us, grant.until_us);
  }
  return std::max<int64_t>(0, until_us - now.mono_us);
}

std::string_view Grants::Name(const Now& now, absl::FunctionRef<bool(NodeId)> holds_slot) {
  holders_.clear();
  const uint8_t r = context_->ring->r();
  if (now.mono_us < doubt_until_us_) {
    CODE_PROBE(context_, "leases/restarted-grantor-names-all");
    for (const Member& member : context_->state->members) {
      if (member.id != context_->self() && holds_slot(member.id))
        AddHolder(r, member.id, &holders_);
    }
  }
  for (const auto& [holder, grant] : grants_) {
    // Under an earlier state, the holder may have had other slots.
    if (grant.Binds(now.mono_us) && (grant.epoch != context_->epoch() || holds_slot(holder)))
      AddHolder(r, holder, &holders_);
  }
  return holders_;
}

}  // namespace cartwheel
