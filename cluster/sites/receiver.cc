#include "cluster/sites/receiver.h"

#include <algorithm>
#include <utility>

#include "cluster/messages/written.h"

namespace cartwheel::sites {
namespace {

bool IsOneWrite(std::string_view writes) {
  size_t count = 0;
  ForEachWritten(writes, [&count](const Written&) { ++count; });
  return count == 1;
}

// The replicas of a strict database follow its home. Such writes are from before its switch.
std::string WithoutStrict(const Replica& replica, std::string_view writes) {
  std::string kept;
  ForEachWritten(writes, [&](const Written& write) {
    if (!replica.IsStrict(write.key.db)) kept += write.whole;
  });
  return kept;
}

bool HasStrict(const Replica& replica, std::string_view writes) {
  bool has = false;
  ForEachWritten(writes,
                 [&](const Written& write) { has = has || replica.IsStrict(write.key.db); });
  return has;
}

}  // namespace

void Receiver::OnWrites(const NodeStep& step, NodeId from, const SiteWrites& message) {
  if (message.is_compressed &&
      !compressor_->Expand(message.writes, SiteWrites::kMostExpandedBytes, &expanded_)) {
    ++context_->counters.messages_bad;
    return;
  }
  WritesRequest request{.epoch = context_->epoch(),
                        .stamp = message.stamp,
                        .writes = message.is_compressed ? expanded_ : message.writes};
  if (!context_->state->strict.empty() && HasStrict(context_->replica, request.writes)) {
    request.writes = expanded_ = WithoutStrict(context_->replica, request.writes);
    if (request.writes.empty()) return step.Respond(from, SiteStored{message.request});
  }
  const int64_t now_us = step.now.mono_us;
  // A pull shows that the sender still has the version. It says nothing of other writes.
  if (step.renewed.run != 0 && IsOneWrite(request.writes)) request.stamp = step.renewed;
  const int64_t age_us = context_->transit.Waited(from, request.stamp, now_us);
  if (age_us > now_us) return;
  const std::optional<uint64_t> after = service_->Store(step, from, request).after;
  if (!after) return;

  const int64_t patience_us =
      2 * (context_->timeouts.ReplicaUs() + TransferUs(request.writes.size()));
  Storing storing{from, message.request, *after, now_us + patience_us};
  storing.stored.push_back(context_->self());
  bool has_offers = false;
  const Ring& ring = *context_->ring;
  ForEachWritten(request.writes, [&](const Written& write) {
    storing.slots.push_back(ring.FirstSlot(ring.PartitionOf(context_->SlotOf(write.key))));
    has_offers = has_offers || IsOffer(write.encoded);
    storing.until_us += IsOffer(write.encoded) ? 2 * TransferUs(Pulls::SizeOf(write.encoded)) : 0;
  });
  std::ranges::sort(storing.slots);
  storing.slots.erase(std::unique(storing.slots.begin(), storing.slots.end()), storing.slots.end());

  // Handoff and anti-entropy take all answers with higher ids.
  request.request = 1 + context_->random.Below((uint64_t{1} << 62) - 1);
  request.stamp = context_->StampOf({now_us - age_us, 0});  // the writes keep their age
  storing.awaited = PassOn(step, request, storing.slots, has_offers);
  Check(step, pending_.emplace(request.request, std::move(storing)).first);
}

size_t Receiver::PassOn(const NodeStep& step, const WritesRequest& request,
                        const std::vector<uint16_t>& slots, bool has_offers) {
  std::map<NodeId, size_t> shares;
  for (const uint16_t slot : slots) {
    for (const NodeId node : context_->HoldersOf(slot)) {
      if (node != context_->self() && context_->liveness.IsAlive(node)) ++shares[node];
    }
  }
  for (const auto& [peer, share] : shares) {
    if (share < slots.size() || has_offers) {
      step.RequestWith(peer, request, WritesFor(step, peer, request.writes));
    } else if (request.writes.size() < Bytes::kLarge) {
      step.Request(peer, request);
    } else {
      step.RequestWith(peer, request, step.source.Keep(request.writes));
    }
  }
  return shares.size();
}

// A peer pulls an offer from the node that sends it. So this node offers its own copy.
Rope Receiver::WritesFor(const NodeStep& step, NodeId peer, std::string_view writes) {
  Rope own;
  ForEachWritten(writes, [&](const Written& write) {
    if (!context_->Holds(context_->SlotOf(write.key), peer)) return;
    std::string_view encoded = write.encoded;
    if (IsOffer(encoded)) {
      const auto head = context_->offers.Encoded(context_->Locate(write.key.db, write.key.bytes),
                                                 step.now, &encoded);
      if (head && head->hash == 0) return;  // it is flushed
      if (!head) encoded = {};              // the peer refuses that
    }
    AppendWritten(write.key, encoded, own.tail());
  });
  return own;
}

bool Receiver::OnMergeResponse(const NodeStep& step, NodeId from, const MergeResponse& response) {
  const auto found = pending_.find(response.request);
  if (found == pending_.end()) return false;
  Storing& storing = found->second;
  if (!response.stored || Contains(storing.stored, from)) return true;
  storing.stored.push_back(from);
  Check(step, found);
  return true;
}

void Receiver::Check(const NodeStep& step, Pending::iterator at) {
  Storing& storing = at->second;
  const auto has_quorum = [&](uint16_t slot) {
    return context_->HasQuorum(slot, [&](NodeId node) { return Contains(storing.stored, node); });
  };
  if (!storing.is_answered && std::ranges::all_of(storing.slots, has_quorum)) {
    storing.is_answered = true;
    step.Respond(storing.from, SiteStored{storing.request}, storing.after);
  }
  if (storing.stored.size() > storing.awaited) pending_.erase(at);
}

void Receiver::Expire(int64_t mono_us) {
  std::erase_if(pending_, [mono_us](const auto& entry) { return entry.second.until_us < mono_us; });
}

}  // namespace cartwheel::sites
