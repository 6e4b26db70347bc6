#include "cluster/rebalance/transfer.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/sort.h"
#include "cluster/links/link_gauge.h"
#include "cluster/links/object_batch.h"
#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"
#include "cluster/links/segment_sender.h"
#include "storage/bucket.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

}  // namespace

void Transfer::SetRate(uint64_t bytes_per_second) {
  if (bytes_per_second == asking_.rate()) return;
  asking_.SetRate(bytes_per_second);
  giving_.SetRate(bytes_per_second);
  // A flow may rest until the old rate has paid for its last answer.
  for (auto& [source, flow] : flows_) {
    if (!flow.waits) flow.due_us = 0;
  }
  next_us_ = 0;
}

// slots := { slot:varint depth:varint first:varint count:varint { sum:fixed64 } x count
//          | slot:varint 0 count:varint }      so many empty slots of one partition
bool Transfer::ReadSlotSums(std::string_view bytes, std::vector<SlotSums>* slots) {
  Reader in(bytes);
  while (in.ok() && !in.done()) {
    const uint64_t slot = in.Varint();
    const uint64_t depth = in.Varint();
    const uint64_t first = depth == 0 ? 0 : in.Varint();
    const uint64_t count = in.Varint();
    if (slot >= kSlotCount || (!slots->empty() && slot <= slots->back().last_slot)) return false;
    if (depth == 0 && count > 0 && count <= kSlotCount - slot) {
      slots->push_back(
          {static_cast<uint16_t>(slot), 0, 0, {}, static_cast<uint16_t>(slot + count - 1)});
      continue;
    }
    if (depth != 1 && depth != Bucket::kFineDepth) return false;
    const uint64_t all = uint64_t{1} << (4 * depth);
    if (first > all || count > all - first) return false;
    SlotSums read{static_cast<uint16_t>(slot), static_cast<int>(depth), first, {}};
    for (uint64_t i = 0; i < count && in.ok(); ++i) read.sums.push_back(in.Fixed64());
    slots->push_back(std::move(read));
  }
  return in.ok();
}

// How many slots in a row hold nothing here, from `first` to before `end`.
uint32_t Transfer::EmptySlots(uint32_t first, uint32_t end) const {
  const LeafSums& sums = context_->replica.sums();
  uint32_t slot = first;
  for (uint32_t step = 1; step > 0 && slot < end;) {
    const uint32_t next = std::min(slot + step, end);
    const bool empty = sums.SumOfLeaves(slot * kBucketsPerSlot, next * kBucketsPerSlot) == 0;
    if (empty) slot = next;
    step = empty ? 2 * step : step / 2;
  }
  return slot - first;
}

// Returns the sums of all leaves of the slot. If the slot has fine leaves, returns a run of those.
Transfer::SlotSums Transfer::SumsFrom(const Position& from) const {
  const LeafSums& sums = context_->replica.sums();
  SlotSums slot{from.slot, LeafDepth(sums, from.slot), 0, {}};
  uint64_t end = kBucketsPerSlot;
  if (slot.depth == Bucket::kFineDepth) {
    slot.first = from.fine_leaf();
    end = std::min(from.fine_leaf() + kMostFineLeaves, kFineLeavesPerSlot);
  }
  slot.sums = SumsOfRow(sums, from.slot, slot.depth, slot.first, end - slot.first);
  return slot;
}

// --- giving ---

void Transfer::OnRequest(const NodeStep& step, NodeId from, const TransferRequest& request) {
  TransferResponse response;
  response.request = request.request;
  std::vector<SlotSums> slots;
  if (!ReadSlotSums(request.slots, &slots)) {
    ++context_->counters.messages_bad;
    return;
  }
  std::string objects;
  if (request.placement != context_->placement()) {
    response.status = TransferStatus::kRefused;
  } else if (!giving_.Ready(step.now.mono_us) || !context_->load.Admits(step.now.mono_us)) {
    response.status = TransferStatus::kLater;
  } else {
    response.status = TransferStatus::kGiven;
    context_->load.Work(step.now.mono_us);
    Give(step, slots, request, &response, &objects);
    for (const SlotSums& slot : slots) {
      response.behind = response.behind || context_->IsBehind(slot.slot);
    }
    response.objects = objects;
    giving_.TakeAs(objects.size(), context_->load.CostOf(objects.size(), step.now.mono_us),
                   step.now.mono_us);
    context_->counters.transfer_bytes_sent += objects.size();
  }
  step.Respond(from, response, context_->replica.disk().sequences().applied);
  context_->segments.Carry(step);
}

void Transfer::Give(const NodeStep& step, const std::vector<SlotSums>& slots,
                    const TransferRequest& request, TransferResponse* response,
                    std::string* objects) {
  const Replica& replica = context_->replica;
  const LeafSums& sums = replica.sums();
  const Position from = request.from;
  WalkBudget budget{std::min<uint64_t>(request.most_bytes, MostBytes(step)),
                    SliceTimer(context_->options.stopwatch)};
  const Offers::Charge charge = [this](uint64_t bytes, int64_t mono_us) {
    giving_.Take(bytes, mono_us);
    context_->counters.transfer_bytes_sent += bytes;
  };
  const Replica::Visitor append = [&](const Position& position, ScannedRecord& met) {
    if (replica.IsStrict(met)) return true;
    // A cache gives only the keys that must stay.
    const Object* const outline = replica.is_cache() ? met.Outline() : nullptr;
    if (outline != nullptr && replica.MayEvict(met.Head()->db, *outline)) return true;
    // A damaged record counts as none: other sources have the key.
    const auto record = context_->offers.Whole(position, &met, step.now, charge);
    // An offer would end while it waits for the pull of another.
    if (record && IsOffer(record->object)) budget.bytes = 0;
    response->behind = response->behind || !record;
    if (record) AppendObject(*record, objects);
    return true;
  };
  // Returns whether the answer has room for more.
  const auto give = [&](const Position& first, const Position& last) {
    if (last < from) return true;
    const auto stop = replica.Walk(std::max(first, from), last, &budget, append);
    if (!stop) response->status = TransferStatus::kRefused;
    response->more = stop && stop->has_value();
    if (response->more) response->next = **stop;
    return stop && !response->more;
  };
  for (const SlotSums& slot : slots) {
    if (slot.depth == 0 && !give({slot.slot, 0, 0}, {slot.last_slot, UINT64_MAX, UINT64_MAX}))
      return;
    for (size_t i = 0, empty_until = 0; i < slot.sums.size(); ++i) {
      if (i >= empty_until)
        empty_until = i + CountEmptyLeaves(sums, slot.slot, slot.depth, slot.first + i);
      if (i < empty_until) continue;
      const uint64_t high = (slot.first + i) << (64 - 4 * slot.depth);
      const Bucket leaf({slot.slot, high, 0}, slot.depth);
      if (leaf.last() < from || SumOf(sums, leaf) == slot.sums[i]) continue;
      if (!give(leaf.first(), leaf.last())) return;
    }
  }
}

// --- asking ---

void Transfer::OnPlacementChanged(const NodeStep& step, uint64_t before) {
  auto gained = std::exchange(gains_, {});
  flows_.clear();
  synced_after_.reset();
  const bool missed_none = before + 1 == context_->placement();
  const Ring& ring = *context_->ring;
  for (Partition partition = 0; partition < ring.partition_count(); ++partition) {
    const Ring::Sources sources = ring.SourcesOf(partition, context_->self());
    if (sources.needed == 0) continue;
    Gain& gain = gains_[partition];
    for (const NodeId source : sources.nodes) {
      if (source != context_->self()) flows_.try_emplace(source);
    }
    const auto target = ring.OtherReplicas(ring.FirstSlot(partition));
    gain.target.assign(target.begin(), target.end());
    Sort(&gain.target);
    const auto known = gained.find(partition);
    if (known != gained.end() && missed_none && known->second.target == gain.target) {
      gain.compared = known->second.compared;
    }
  }
  next_us_ = step.now.mono_us;
  NoteFetched();
}

// A source that was removed since no longer counts, and is no longer needed.
size_t Transfer::Needed(Partition partition, const Gain& gain) const {
  const Ring::Sources sources = context_->ring->SourcesOf(partition, context_->self());
  const auto compared = static_cast<size_t>(
      std::count_if(gain.compared.begin(), gain.compared.end(),
                    [&](NodeId node) { return Contains(sources.nodes, node); }));
  return sources.needed - std::min(sources.needed, compared);
}

bool Transfer::IsFetched(Partition partition, const Gain& gain) const {
  return Needed(partition, gain) == 0;
}

void Transfer::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (gains_.empty() || complete() || now_us < next_us_) return;
  next_us_ = kNever;
  for (auto& [source, flow] : flows_) {
    if (flow.due_us <= now_us) Advance(step, source, &flow);
    if (flow.waits || !flow.batch.empty()) next_us_ = std::min(next_us_, flow.due_us);
  }
  NoteFetched();
  if (next_us_ == kNever) next_us_ = now_us + (synced_after_ ? kSyncPollUs : kRetryUs);
}

int64_t Transfer::NextDeadline() const { return gains_.empty() || complete() ? kNever : next_us_; }

void Transfer::Advance(const NodeStep& step, NodeId source, Flow* flow) {
  if (flow->waits && (context_->pulls.HasAnyFrom(source) ||
                      context_->links.IsUnderWay(source, flow->asked_us, step.now.mono_us))) {
    flow->due_us = step.now.mono_us + context_->timeouts.ReplicaUs();
    return;
  }
  if (std::exchange(flow->waits, false)) {
    // The source did not answer in time. Perhaps its answer is one large string.
    flow->patience = std::min(flow->patience + 1, kMostPatience);
    EndBatch(source, flow, false);
    flow->due_us = step.now.mono_us + kRetryUs;
    next_us_ = step.now.mono_us;
    return;
  }
  if (flow->batch.empty()) {
    if (!context_->liveness.IsAlive(source)) return;
    ChooseBatch(source, flow);
  }
  if (flow->batch.empty()) return;
  const int64_t ready_us = asking_.ready_us();
  if (ready_us > step.now.mono_us) {
    flow->due_us = ready_us;
    return;
  }
  if (!context_->load.Admits(step.now.mono_us) || context_->replica.disk().HoldsBulkWork()) {
    flow->due_us = step.now.mono_us + kYieldUs;
    return;
  }
  Ask(step, source, flow);
}

// Chooses partitions that the source has, and that no other source is asked for now. Partitions
// that no source has sent yet come before second comparisons.
void Transfer::ChooseBatch(NodeId source, Flow* flow) {
  const Ring& ring = *context_->ring;
  const uint32_t slots_each = ring.LastSlot(0) + 1U;
  const size_t most = std::max<uint32_t>(1, kBatchSlots / slots_each);
  for (const bool fresh : {true, false}) {
    for (auto& [partition, gain] : gains_) {
      if (flow->batch.size() == most) break;
      if (gain.busy != 0 || gain.compared.empty() != fresh) continue;
      if (IsFetched(partition, gain) || Contains(gain.compared, source)) continue;
      const auto sources = ring.SourcesOf(partition, context_->self()).nodes;
      if (!Contains(sources, source)) continue;
      // Sources take turns, so that each gives its share.
      const bool own_turn = sources[partition % sources.size()] == source;
      const NodeId other = sources[partition % sources.size()];
      if (fresh && !own_turn && other != context_->self() && context_->liveness.IsAlive(other) &&
          flows_.at(other).gives) {
        continue;
      }
      gain.busy = source;
      flow->batch.push_back(partition);
    }
    if (!flow->batch.empty()) break;
  }
  std::sort(flow->batch.begin(), flow->batch.end());
  flow->from = {};
  flow->counts = true;
}

// The source builds an answer in one turn, and the gainer stores it in one. On a busy node the
// answer is small, so that clients wait only a fraction of a millisecond.
size_t Transfer::MostBytes(const NodeStep& step) {
  return context_->load.IsBusy(step.now.mono_us) ? kBusyBytes : kBatchBytes;
}

void Transfer::Ask(const NodeStep& step, NodeId source, Flow* flow) {
  const Ring& ring = *context_->ring;
  std::string slots;
  flow->until.reset();
  for (const Partition partition : flow->batch) {
    for (uint32_t slot = ring.FirstSlot(partition); slot <= ring.LastSlot(partition); ++slot) {
      if (slot < flow->from.slot || flow->until) continue;
      PutVarint(&slots, slot);
      if (const uint32_t empty = EmptySlots(slot, ring.LastSlot(partition) + 1U); empty > 0) {
        PutVarint(&slots, 0);
        PutVarint(&slots, empty);
        slot += empty - 1;
        continue;
      }
      const SlotSums sums = SumsFrom(std::max(flow->from, {static_cast<uint16_t>(slot), 0, 0}));
      PutVarint(&slots, static_cast<uint64_t>(sums.depth));
      PutVarint(&slots, sums.first);
      PutVarint(&slots, sums.sums.size());
      Writer out(&slots);
      for (const uint64_t sum : sums.sums) out.Fixed64(sum);
      const uint64_t end = sums.first + sums.sums.size();
      if (end < uint64_t{1} << (4 * sums.depth)) {
        flow->until = Position{sums.slot, end << (64 - 4 * sums.depth), 0};
      }
    }
  }
  flow->request = ++last_request_;
  flow->waits = true;
  flow->asked_us = step.now.mono_us;
  const int64_t patience_us = 2 * context_->timeouts.ReplicaUs() + TransferUs(2 * kBatchBytes);
  flow->due_us = step.now.mono_us + (patience_us << flow->patience);
  step.Request(source, TransferRequest{.request = flow->request,
                                       .epoch = context_->epoch(),
                                       .placement = context_->placement(),
                                       .from = flow->from,
                                       .most_bytes = MostBytes(step),
                                       .slots = slots});
  next_us_ = std::min(next_us_, flow->due_us);
}

void Transfer::OnResponse(const NodeStep& step, NodeId from, const TransferResponse& response) {
  const auto it = flows_.find(from);
  if (it == flows_.end()) return;
  Flow& flow = it->second;
  if (!flow.waits || flow.request != response.request) return;
  if (!HasPulledBatch(context_, step, from, response.objects)) return;
  flow.waits = false;
  flow.due_us = step.now.mono_us;
  flow.counts = flow.counts && !response.behind;
  switch (response.status) {
    case TransferStatus::kRefused:
      EndBatch(from, &flow, false);
      flow.due_us += kRetryUs;
      break;
    case TransferStatus::kLater: flow.due_us += kYieldUs; break;
    case TransferStatus::kGiven:
      asking_.TakeAs(response.objects.size(),
                     context_->load.CostOf(response.objects.size(), step.now.mono_us),
                     step.now.mono_us);
      if (!Store(step, response.objects)) {
        EndBatch(from, &flow, false);
        flow.due_us += kRetryUs;
      } else if (response.more && response.next > flow.from) {
        flow.from = response.next;
      } else if (!response.more && flow.until) {
        flow.from = *flow.until;
      } else {
        const bool compared = flow.counts && !response.more;
        EndBatch(from, &flow, compared);
        if (!compared) flow.due_us += kRetryUs;
      }
      break;
  }
  next_us_ = step.now.mono_us;  // other sources may take over the rest
  Tick(step);
}

void Transfer::EndBatch(NodeId source, Flow* flow, bool compared) {
  for (const Partition partition : flow->batch) {
    const auto gain = gains_.find(partition);
    if (gain == gains_.end()) continue;
    gain->second.busy = 0;
    if (compared && !Contains(gain->second.compared, source)) {
      gain->second.compared.push_back(source);
    }
  }
  flow->batch.clear();
  flow->gives = compared;
}

// Returns false if some object could not be stored.
bool Transfer::Store(const NodeStep& step, std::string_view objects) {
  context_->load.Work(step.now.mono_us);
  context_->counters.transfer_bytes_received += objects.size();
  const MergedBatch merged = MergeBatch(context_, step, objects);
  context_->counters.transfer_keys += merged.objects;
  return merged.all;
}

void Transfer::NoteFetched() {
  context_->counters.transfers = partitions_left();
  context_->counters.to_fetch =
      static_cast<uint64_t>(std::ranges::count_if(gains_, [this](const auto& gain) {
        return gain.second.compared.empty() && !IsFetched(gain.first, gain.second);
      }));
  if (gains_.empty() || synced_after_ || partitions_left() > 0) return;
  DiskState& disk = context_->replica.disk();
  synced_after_ = disk.sequences().applied;
  disk.SyncSoon(*synced_after_);
}

bool Transfer::complete() const {
  return gains_.empty() ||
         (synced_after_ && context_->replica.disk().sequences().synced >= *synced_after_);
}

size_t Transfer::partitions_left() const {
  return static_cast<size_t>(std::count_if(gains_.begin(), gains_.end(), [this](const auto& gain) {
    return !IsFetched(gain.first, gain.second);
  }));
}

// Returns the sources that are down or do not give, for partitions with too few other sources.
std::vector<NodeId> Transfer::WaitsFor() const {
  std::vector<NodeId> nodes;
  for (const auto& [partition, gain] : gains_) {
    size_t giving = 0;
    NodeList missing;
    for (const NodeId source : context_->ring->SourcesOf(partition, context_->self()).nodes) {
      if (source == context_->self() || Contains(gain.compared, source)) continue;
      if (context_->liveness.IsAlive(source) && flows_.at(source).gives) {
        ++giving;
      } else {
        missing.push_back(source);
      }
    }
    if (giving >= Needed(partition, gain)) continue;
    for (const NodeId source : missing) {
      if (!Contains(nodes, source)) nodes.push_back(source);
    }
  }
  return nodes;
}

void Transfer::OnPeerLost(const NodeStep& step, NodeId peer) {
  const auto it = flows_.find(peer);
  if (it == flows_.end() || !std::exchange(it->second.waits, false)) return;
  EndBatch(peer, &it->second, false);
  it->second.due_us = step.now.mono_us + kRetryUs;
  next_us_ = step.now.mono_us;
}

}  // namespace cartwheel
