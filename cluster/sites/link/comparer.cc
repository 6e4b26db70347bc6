#include "cluster/sites/link/comparer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/ring/sites.h"

namespace cartwheel::sites {
namespace {

constexpr int64_t kPassUs = 10'000'000;
constexpr int64_t kSoonUs = 1'000'000;
constexpr int64_t kLookAgainUs = 250'000;
constexpr int64_t kWaitUs = 20'000;

}  // namespace

Comparer::Comparer(NodeContext* context, const FarSite* site, Compressor* compressor, Queue* queue)
    : context_(context),
      site_(site),
      compressor_(compressor),
      queue_(queue),
      marks_(context->ring->partition_count()) {}

uint64_t Comparer::Demand(std::span<const uint32_t> partitions) {
  demanded_.insert(partitions.begin(), partitions.end());
  pass_.reset();
  failures_ = 0;
  due_us_ = next_us_ = 0;
  return ++demands_;
}

void Comparer::SetNeeded(bool is_needed) {
  if (!std::exchange(is_needed_, is_needed) && is_needed) due_us_ = next_us_ = 0;
}

// A node may hand its partitions over during a pass. They would then look complete.
void Comparer::OnState(const NodeStep& step) {
  CODE_PROBE_IF(context_, "sites/placement-ends-comparison",
                pass_ && pass_->placement != context_->placement());
  if (pass_ && pass_->placement != context_->placement()) pass_.reset();
  due_us_ = std::min(due_us_, step.now.mono_us + kLookAgainUs);
  next_us_ = std::min(next_us_, due_us_);
}

void Comparer::OnAnswer(const NodeStep& step, NodeId from, const SiteAnswer& answer) {
  if (!pass_ || !pass_->descents.contains(from)) return;
  pass_->descents.at(from).OnAnswer(step, answer);
  next_us_ = std::min(next_us_, step.now.mono_us);
}

void Comparer::OnPeerLost(NodeId peer) {
  if (pass_ && pass_->descents.contains(peer)) pass_->descents.at(peer).Fail();
}

void Comparer::Tick(const NodeStep& step) {
  if (step.now.mono_us < next_us_) return;
  next_us_ = step.now.mono_us + kLookAgainUs;
  if (!pass_ && MayBegin(step.now.mono_us)) Begin(step);
  if (pass_) GoOn(step, &*pass_);
}

// After a return, the queue first sends what it has kept. That leaves less to find.
bool Comparer::MayBegin(int64_t mono_us) {
  const Site* const own = SiteNumbered(context_->whole(), context_->site);
  if (site_->IsSilent() || !site_->takes_writes() || own == nullptr ||
      own->status == SiteStatus::kJoining) {
    due_us_ = mono_us;
    return false;
  }
  if (queue_->HasLargeBefore(due_us_)) return false;  // the pass would send it again
  const bool has_backlog = queue_->OldestUs().value_or(mono_us) < mono_us - kSoonUs;
  return mono_us >= due_us_ + (has_backlog && demanded_.empty() && !is_needed_ ? kPassUs : 0);
}

// A full disk lacks its site's latest writes, so it leads only if all are full.
bool Comparer::Leads(uint16_t slot) const {
  const FullDisks& disks = context_->full_disks;
  for (const NodeId node : context_->ring->Replicas(slot)) {
    const bool is_self = node == context_->self();
    if (context_->liveness.IsAlive(node) && !(is_self ? disks.IsOwnFull() : disks.IsFull(node))) {
      return is_self;
    }
  }
  return context_->IsFirstLiveReplica(slot);
}

// A node stays behind while a replica is down. A site that has lost its data cannot wait for that.
bool Comparer::IsFit(uint16_t slot) const {
  if (!context_->IsBehind(slot)) return true;
  return is_needed_ && std::ranges::all_of(context_->ring->Replicas(slot), [this](NodeId node) {
           return node == context_->self() || !context_->liveness.IsAlive(node) ||
                  context_->catch_up.HasCompared(node);
         });
}

bool Comparer::Covers(uint32_t partition) const {
  const uint16_t slot = context_->ring->FirstSlot(partition);
  if (demanded_.empty()) return Leads(slot) && IsFit(slot);
  return demanded_.contains(partition) && context_->ring->HasFetched(slot, context_->self());
}

void Comparer::Begin(const NodeStep& step) {
  Pass& pass = pass_.emplace(Pass{step.now, context_->epoch(), context_->placement(), demands_});
  std::map<NodeId, std::vector<uint32_t>> shares;
  for (uint32_t partition = 0; partition < context_->ring->partition_count(); ++partition) {
    if (!Covers(partition)) continue;
    shares[site_->FirstLive(context_->ring->FirstSlot(partition))].push_back(partition);
  }
  pass.is_whole = shares.erase(0) == 0;
  // A new or emptied site gets a transfer, and all others a repair.
  pass.is_transfer = is_needed_ || site_->status() == SiteStatus::kJoining;
  limit_.SetRate(RateOf(pass));
  for (auto& [peer, partitions] : shares) {
    pass.descents.try_emplace(peer, Descent::Uses{context_, compressor_, queue_, &limit_}, peer,
                              std::move(partitions));
  }
}

uint64_t Comparer::RateOf(const Pass& pass) const {
  const NodeOptions& options = context_->options;
  return pass.is_transfer ? options.transfer_rate_bytes : options.repair_rate_bytes;
}

void Comparer::GoOn(const NodeStep& step, Pass* pass) {
  if (limit_.rate() != RateOf(*pass)) limit_.SetRate(RateOf(*pass));
  const int64_t now_us = step.now.mono_us;
  next_us_ = now_us + kWaitUs;
  if (pass->queued_us == 0) {
    bool has_ended = true;
    for (auto& [peer, descent] : pass->descents) {
      if (descent.IsDone()) continue;
      if (descent.Work(step)) next_us_ = now_us + BucketReads::kPollUs;
      has_ended = has_ended && (descent.IsDone() || descent.has_failed());
    }
    if (!has_ended) return;
    pass->queued_us = now_us;
  }
  const Queue::Fate fate = queue_->FateOfRouted(pass->began.mono_us, pass->queued_us);
  if (fate == Queue::Fate::kWaits && !site_->IsSilent()) return;
  CODE_PROBE_IF(context_, "sites/comparison-loses-writes", fate == Queue::Fate::kDropped);
  End(step, *pass, fate == Queue::Fate::kStored);
  pass_.reset();
}

void Comparer::End(const NodeStep& step, const Pass& pass, bool is_stored) {
  PartitionSet complete;
  bool is_complete = pass.is_whole && is_stored;
  for (const auto& [peer, descent] : pass.descents) {
    is_complete = is_complete && descent.IsDone();
    if (!descent.IsDone()) continue;
    for (const uint32_t partition : descent.partitions()) {
      if (queue_->HasLackedReceiver(partition, pass.began.mono_us)) {
        is_complete = false;
        continue;
      }
      // Another replica may lack what the home has just written.
      if (!Leads(context_->ring->FirstSlot(partition))) continue;
      complete.Add(partition);
    }
  }
  if (is_stored && !pass.descents.empty()) {
    Announce(step, {context_->epoch(), site_->number(), static_cast<uint64_t>(pass.began.wall_ms),
                    pass.epoch, complete.bytes()});
  }
  failures_ = is_complete ? 0 : failures_ + 1;
  if (is_complete) {
    met_ = pass.demand;
    demanded_.clear();
  }
  const Site* const own = SiteNumbered(context_->whole(), context_->site);
  const bool is_calm = is_complete && pass.epoch == context_->epoch() && site_->votes() &&
                       own != nullptr && own->votes() && !is_needed_;
  due_us_ = step.now.mono_us + (is_calm ? kPassUs : kSoonUs);
}

void Comparer::Announce(const NodeStep& step, const SiteMarks& marks) {
  marks_.Note(marks);
  for (const Member& member : context_->whole().members) {
    const bool is_concerned = member.site == context_->site || member.site == site_->number();
    if (is_concerned && member.id != context_->self() && context_->liveness.IsAlive(member.id)) {
      step.Request(member.id, marks);
    }
  }
}

}  // namespace cartwheel::sites
