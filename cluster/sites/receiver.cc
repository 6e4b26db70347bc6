#include "cluster/sites/receiver.h"

#include <algorithm>
#include <utility>

#include "cluster/links/link_gauge.h"
#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"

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
  ForEachWritten(request.writes, [&](const Written& write) {
    storing.slots.push_back(FirstSlotBeside(write));
    has_offers = has_offers || IsOffer(write.encoded);
    storing.until_us += IsOffer(write.encoded) ? 2 * TransferUs(Pulls::SizeOf(write.encoded)) : 0;
  });
  std::ranges::sort(storing.slots);
  storing.slots.erase(std::unique(storing.slots.begin(), storing.slots.end()), storing.slots.end());

  // Handoff and anti-entropy take all answers with higher ids.
  const uint64_t first_request = 1 + context_->random.Below(uint64_t{1} << 61);
  request.request = first_request;
  request.stamp = context_->StampOf({now_us - age_us, 0});  // the writes keep their age
  storing.awaited = PassOn(step, request, storing.slots, has_offers);
  storing.stand_ins = FindStandIns(storing.slots);
  for (const StandIn& stand_in : storing.stand_ins) {
    ++request.request;
    request.hint_for = stand_in.hint_for;
    const auto wants = [&](uint16_t slot) { return std::ranges::count(stand_in.slots, slot) > 0; };
    step.RequestWith(stand_in.node, request, WritesFor(step, request.writes, wants));
  }
  Check(step, pending_.emplace(first_request, std::move(storing)).first);
}

// The first slot of the write's partition.
uint16_t Receiver::FirstSlotBeside(const Written& write) const {
  return context_->ring->FirstSlot(context_->ring->PartitionOf(context_->SlotOf(write.key)));
}

// One partition without W copies would hold up all others of the sender's line.
std::vector<Receiver::StandIn> Receiver::FindStandIns(const std::vector<uint16_t>& slots) const {
  const auto lives = [this](NodeId node) { return context_->liveness.IsAlive(node); };
  std::vector<StandIn> stand_ins;
  for (const uint16_t slot : slots) {
    if (context_->HasQuorum(slot, lives)) continue;
    const auto list = context_->ring->PreferenceList(slot);
    auto next = list.begin();
    for (const NodeId replica : context_->HoldersOf(slot)) {
      if (lives(replica)) continue;
      next = std::find_if(next, list.end(), [&](NodeId node) {
        return node != context_->self() && !context_->Holds(slot, node) && lives(node);
      });
      if (next == list.end()) break;
      const NodeId fallback = *next++;
      const auto known = std::ranges::find_if(stand_ins, [&](const StandIn& one) {
        return one.node == fallback && one.hint_for == replica;
      });
      (known != stand_ins.end() ? *known : stand_ins.emplace_back(StandIn{fallback, replica}))
          .slots.push_back(slot);
    }
  }
  return stand_ins;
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
      const auto holds = [this, node = peer](uint16_t slot) { return context_->Holds(slot, node); };
      step.RequestWith(peer, request, WritesFor(step, request.writes, holds));
    } else if (request.writes.size() < Bytes::kLarge) {
      step.Request(peer, request);
    } else {
      step.RequestWith(peer, request, step.source.Keep(request.writes));
    }
  }
  return shares.size();
}

// A peer pulls an offer from the node that sends it. So this node offers its own copy.
Rope Receiver::WritesFor(const NodeStep& step, std::string_view writes,
                         absl::FunctionRef<bool(uint16_t slot)> wants) {
  Rope own;
  ForEachWritten(writes, [&](const Written& write) {
    if (!wants(FirstSlotBeside(write))) return;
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
  auto found = pending_.upper_bound(response.request);
  if (found == pending_.begin()) return false;
  auto& [first_request, storing] = *--found;
  const uint64_t number = response.request - first_request;
  if (number > storing.stand_ins.size()) return false;
  if (!response.stored) return true;
  if (number > 0) {
    CODE_PROBE(context_, "sites/fallback-stores-far-write");
    storing.stand_ins[number - 1].has_stored = true;
  } else if (!Contains(storing.stored, from)) {
    storing.stored.push_back(from);
  }
  Check(step, found);
  return true;
}

void Receiver::Check(const NodeStep& step, Pending::iterator at) {
  Storing& storing = at->second;
  const auto has_quorum = [&](uint16_t slot) {
    return context_->HasQuorum(slot, [&](NodeId node) {
      const auto stands_in = [&](const StandIn& one) {
        return one.has_stored && one.hint_for == node && std::ranges::count(one.slots, slot) > 0;
      };
      return Contains(storing.stored, node) || std::ranges::any_of(storing.stand_ins, stands_in);
    });
  };
  if (!storing.is_answered && std::ranges::all_of(storing.slots, has_quorum)) {
    storing.is_answered = true;
    step.Respond(storing.from, SiteStored{storing.request}, storing.after);
  }
  if (storing.is_answered && storing.stored.size() > storing.awaited) pending_.erase(at);
}

void Receiver::Expire(int64_t mono_us) {
  std::erase_if(pending_, [&](const auto& entry) {
    const Storing& storing = entry.second;
    return storing.until_us < mono_us &&
           (storing.is_answered || !context_->links.AnyAdvances(storing.until_us, mono_us));
  });
}

}  // namespace cartwheel::sites
