#include "cluster/leases/held_leases.h"

#include <algorithm>

#include "base/coding.h"

namespace cartwheel {

// This node and its grantors must be a read quorum.
template <typename Proves>
bool HeldLeases::HasGrantors(const Now& now, uint16_t slot, const Proves& proves) {
  const auto replicas = context_->ring->Replicas(slot);
  if (!Contains(replicas, context_->self()) || context_->IsBehind(slot)) return false;
  size_t lacking = context_->ring->r() - 1U;
  for (const NodeId node : replicas) {
    const auto found = leases_.find(node);
    if (found == leases_.end() || now.mono_us >= found->second.until_us) continue;
    if (!proves(found->second)) continue;
    found->second.used_us = now.mono_us;
    if (--lacking == 0) return true;
  }
  Want(now, slot);
  return false;
}

bool HeldLeases::Covers(const Now& now, uint16_t slot) {
  const uint32_t partition = context_->ring->PartitionOf(slot);
  return HasGrantors(
      now, slot, [partition](const Lease& lease) -> bool { return lease.is_proven[partition]; });
}

bool HeldLeases::CoversCopy(const Now& now, uint16_t slot, uint64_t hash,
                            absl::FunctionRef<uint64_t()> time_of) {
  return HasGrantors(now, slot, [&](const Lease& lease) {
    if (lease.salt == 0) return false;  // this node was no cache when the term began
    const uint64_t entry = hash ^ lease.salt;
    if (PlaceOf(entry) == entry) return true;
    if (time_of() <= lease.began_time) return false;
    PlaceOf(entry) = entry;
    return true;
  });
}

void HeldLeases::Confirm(NodeId peer, uint64_t hash, int64_t asked_us) {
  const auto found = leases_.find(peer);
  if (found == leases_.end() || found->second.salt == 0 || asked_us <= found->second.since_us)
    return;
  const uint64_t entry = hash ^ found->second.salt;
  PlaceOf(entry) = entry;
}

// Chooses the peers that a quorum read would ask.
void HeldLeases::Want(const Now& now, uint16_t slot) {
  if (has_given_back_) return;
  size_t lacking = context_->ring->r() - 1U;
  for (const NodeId node : context_->ring->Replicas(slot)) {
    if (lacking == 0 || node == context_->self() || !context_->liveness.IsPrompt(node)) continue;
    --lacking;
    const auto [lease, is_new] = leases_.try_emplace(node);
    lease->second.used_us = now.mono_us;
    if (is_new) renew_us_ = now.mono_us;
  }
}

void HeldLeases::Tick(const NodeStep& step, HasAllOf has_all_of) {
  const int64_t now_us = step.now.mono_us;
  if (now_us < renew_us_) return;
  std::erase_if(leases_,
                [=](const auto& entry) { return now_us > entry.second.used_us + kKeptUs; });
  for (auto& [grantor, lease] : leases_) {
    if (!lease.unproven.empty() && has_all_of(grantor, lease.since_us)) {
      CODE_PROBE(context_, "leases/comparison-proves");
      for (const uint32_t partition : std::exchange(lease.unproven, {}))
        lease.is_proven[partition] = true;
    }
    if (context_->liveness.IsAlive(grantor)) Renew(step, grantor, &lease);
  }
  renew_us_ =
      leases_.empty() ? INT64_MAX : now_us + context_->state->ReadLeaseUs() / kRenewalsInLease;
}

// The partitions take turns, so that busy ones do not keep the others from their proof.
void HeldLeases::Renew(const NodeStep& step, NodeId grantor, Lease* lease) {
  std::string sums;
  const bool is_refused = step.now.mono_us >= lease->until_us;
  const size_t count = is_refused ? 0 : std::min(lease->unproven.size(), LeaseRequest::kMostSums);
  for (size_t i = 0; i < count; ++i) {
    const uint32_t partition = lease->unproven.front();
    lease->unproven.pop_front();
    if (lease->is_proven[partition]) continue;
    lease->unproven.push_back(partition);
    PutVarint(&sums, partition);
    PutFixed64(&sums, context_->SumOfPartition(partition));
  }
  step.Request(grantor, LeaseRequest{context_->epoch(), context_->StampOf(step.now),
                                     context_->replica.is_cache(), sums});
}

void HeldLeases::OnResponse(const NodeStep& step, NodeId from, const LeaseResponse& response) {
  const auto found = leases_.find(from);
  const int64_t asked_us = response.asked.sent_us;
  if (found == leases_.end() || response.asked.run != context_->StampOf(step.now).run ||
      asked_us <= std::max(forgotten_us_, found->second.asked_us) || asked_us > step.now.mono_us)
    return;
  Lease& lease = found->second;
  lease.asked_us = asked_us;
  lease.until_us = asked_us + context_->state->ReadLeaseUs();
  CODE_PROBE_IF(context_, "leases/grant-comes-too-late", lease.until_us <= step.now.mono_us);
  const bool is_new = response.term != lease.term;
  if (is_new) BeginTerm(step.now, from, response, &lease);
  for (Reader in(response.proven); !in.done();) {
    const uint64_t partition = in.Varint();
    if (!in.ok() || partition >= lease.is_proven.size()) {
      ++context_->counters.messages_bad;
      return;
    }
    lease.is_proven[partition] = true;
  }
  if (is_new && !lease.unproven.empty()) Renew(step, from, &lease);
}

void HeldLeases::BeginTerm(const Now& now, NodeId grantor, const LeaseResponse& response,
                           Lease* lease) {
  const Ring& ring = *context_->ring;
  lease->term = response.term;
  lease->since_us = now.mono_us;
  lease->began_time = response.began_time;
  lease->is_proven.assign(ring.partition_count(), false);
  lease->unproven.clear();
  lease->salt = response.began_time != 0 ? context_->NewOperation() : 0;
  if (lease->salt != 0) return confirmed_.resize(kConfirmedCopies);
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    const auto replicas = ring.Replicas(ring.FirstSlot(partition));
    if (Contains(replicas, context_->self()) && Contains(replicas, grantor))
      lease->unproven.push_back(partition);
  }
}

void HeldLeases::Forget(const Now& now) {
  leases_.clear();
  forgotten_us_ = now.mono_us;
  renew_us_ = INT64_MAX;
}

void HeldLeases::GiveBack(const NodeStep& step) {
  for (const auto& [grantor, lease] : leases_) {
    if (lease.term != 0) step.Request(grantor, LeaseReturn{context_->epoch(), lease.term});
  }
  Forget(step.now);
  has_given_back_ = true;
}

}  // namespace cartwheel
