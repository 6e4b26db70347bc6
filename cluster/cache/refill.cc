#include "cluster/cache/refill.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace cartwheel {

void Refill::OnPlacementChanged(const Now& now, std::span<const uint32_t> missed) {
  pending_.insert(missed.begin(), missed.end());
  std::erase_if(pending_, [this](uint32_t partition) { return !Wants(partition); });
  settled_us_ = now.mono_us + SettleUs();
  if (pending_.empty()) progress_ = {};
  progress_.passes = progress_.futile_passes = 0;
  // The first pass begins at once. If the peers have no keys, the ring need not wait.
  DropPass(now.mono_us);
  next_us_ = pending_.empty() ? kNever : now.mono_us;
  context_->catch_up.set_refills(!pending_.empty());
}

bool Refill::Wants(uint32_t partition) const {
  const Ring& ring = *context_->ring;
  if (partition >= ring.partition_count()) return false;
  const uint16_t slot = ring.FirstSlot(partition);
  const bool will_serve = ring.phase() == MotionPhase::kFetch
                              ? context_->Holds(slot, context_->self())
                              : context_->Replicates(slot, context_->self());
  return will_serve && HasSources(partition, false);
}

void Refill::AddAllAfterNotes(const Now& now) {
  notes_taken_ = context_->counters.miss_notes_taken;
  if (!fetcher_.HasRoomFor(0)) return;
  for (uint32_t partition = 0; partition < context_->ring->partition_count(); ++partition) {
    if (Wants(partition)) pending_.insert(partition);
  }
  if (pending_.empty() || next_us_ != kNever) return;
  // The writes of these notes may still be on their way to the other replicas.
  pass_us_ = now.mono_us + SettleUs();
  next_us_ = now.mono_us;
}

// This node does not count: its floors are above the versions that it lacks.
bool Refill::HasSources(uint32_t partition, bool live) const {
  const auto replicas = context_->ring->Replicas(context_->ring->FirstSlot(partition));
  const auto sources = std::ranges::count_if(replicas, [&](NodeId node) {
    return node != context_->self() && (!live || context_->liveness.IsAlive(node));
  });
  return sources > 0 && sources >= std::min<ptrdiff_t>(context_->ring->r(), std::ssize(replicas));
}

NodeId Refill::SumOfLiveMembers() const {
  NodeId sum = 0;
  for (const Member& member : context_->state->members) {
    if (context_->liveness.IsAlive(member.id)) sum += member.id;
  }
  return sum;
}

void Refill::Tick(const NodeStep& step) {
  // A steady stream of notes must not hold up a motion.
  if (context_->counters.miss_notes_taken >= notes_taken_ + kManyNotes &&
      !context_->ring->in_motion()) {
    AddAllAfterNotes(step.now);
  }
  if (pending_.empty()) return;
  const bool rests = next_us_ == kNever;
  if (rests ? SumOfLiveMembers() == resting_with_ : step.now.mono_us < next_us_) return;
  if (rests) pass_us_ = step.now.mono_us;
  next_us_ = step.now.mono_us + kPollUs;
  if (!pass_) BeginPass(step);
  fetcher_.EndOverdue(step.now);
  GoOn(step);
}

// Just after a start, some peers may not send this node their writes. A sweep would drop the keys
// that a pass stores.
bool Refill::MayBegin(const Now& now) const {
  return context_->cache_trust.IsSettled(now.mono_us) &&
         now.mono_us >= pass_us_ + (context_->replica.floors()->has_stale() ? kMostDelayUs : 0);
}

void Refill::BeginPass(const NodeStep& step) {
  CHECK(!pass_ && !listing_);
  const auto is_open = [this](uint32_t partition) { return HasSources(partition, true); };
  if (std::ranges::none_of(pending_, is_open)) {
    CODE_PROBE(context_, "cache/refill-waits-for-replicas");
    progress_.is_announced = true;
    return Rest(step, LogLevel::kWarning,
                fmt::format("goes on in {} partitions when the replicas that are down return",
                            pending_.size()));
  }
  context_->catch_up.set_refills(true);
  if (!MayBegin(step.now)) return;
  Pass& pass = pass_.emplace(Pass());
  std::ranges::copy_if(pending_, std::back_inserter(pass.partitions), is_open);
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self() && context_->liveness.IsAlive(member.id)) {
      pass.peers.push_back(member.id);
    }
  }
  pass.misses = context_->replica.floors()->misses();
}

bool Refill::GoOnIf(const NodeStep& step, bool is_answered) {
  if (is_answered) GoOn(step);
  return is_answered;
}

void Refill::GoOn(const NodeStep& step) {
  if (!pass_) return;
  Pass& pass = *pass_;
  Count(step.now, &pass);
  if (progress_.misfits >= kMostMisfits || !fetcher_.HasRoomFor(0)) {
    pending_.clear();
    progress_.is_announced = true;
    return Rest(step, LogLevel::kNotice, "has no room for more");
  }
  if (listing_ && listing_->HasFailed()) {
    CODE_PROBE(context_, "cache/refill-loses-its-peer");
    pass.has_listed_all = false;
    listing_.reset();
  }
  if (listing_ && !StartReads(step, &*listing_)) return;
  // The next peer lists mostly the same keys, so the reads must end first.
  if (!listing_ || listing_->IsDone()) {
    if (!fetcher_.empty()) return;
    if (!ListNextPeer(&pass)) return EndPass(step, pass);
  }
  if (listing_) listing_->Ask(step);
}

void Refill::Count(const Now& now, Pass* pass) {
  KeyFetcher::Tally tally = fetcher_.TakeTally();
  pass->stored += tally.stored;
  pass->unfinished.merge(tally.unfinished);
  progress_.stored += tally.stored;
  progress_.misfits += tally.misfits;
  if (tally.bytes == 0) return;
  limit_.TakeAs(tally.bytes, context_->load.CostOf(tally.bytes, now.mono_us), now.mono_us);
}

bool Refill::ListNextPeer(Pass* pass) {
  const Ring& ring = *context_->ring;
  while (!pass->peers.empty()) {
    const NodeId peer = pass->peers.back();
    pass->peers.pop_back();
    std::vector<KeyListing::Run> runs;
    for (const uint32_t partition : pass->partitions) {
      const uint16_t first = ring.FirstSlot(partition);
      if (!context_->Replicates(first, peer)) continue;
      if (runs.empty() || runs.back().last + 1 != first) runs.push_back({first, first});
      runs.back().last = ring.LastSlot(partition);
    }
    if (runs.empty()) continue;
    listing_.emplace(context_, peer, std::move(runs));
    return true;
  }
  return false;
}

bool Refill::StartReads(const NodeStep& step, KeyListing* listing) {
  const int64_t now_us = step.now.mono_us;
  if (!limit_.Ready(now_us) || !context_->load.Admits(now_us)) return true;
  while (fetcher_.TakesMore()) {
    std::optional<Key> key = listing->Take();
    if (!key) break;
    if (!std::exchange(progress_.is_announced, true)) {
      step.effects->log.push_back(
          {LogLevel::kNotice,
           fmt::format("refill of the cache: this node reads the keys of {} partitions from the "
                       "other replicas; stop no node until that ends",
                       pending_.size())});
    }
    if (now_us < settled_us_) {
      DropPass(settled_us_);
      return false;
    }
    context_->load.Work(now_us);
    fetcher_.Start(step, *std::move(key), listing->peer());
  }
  return true;
}

void Refill::EndPass(const NodeStep& step, const Pass& pass) {
  ++progress_.passes;
  if (pass.has_listed_all) {
    progress_.futile_passes = pass.stored == 0 ? progress_.futile_passes + 1 : 0;
  }
  const bool is_last =
      progress_.passes >= kMostPasses || progress_.futile_passes >= kMostFutilePasses;
  // A miss note may have cost keys of any partition.
  const bool counts = pass.has_listed_all && context_->replica.floors()->misses() == pass.misses;
  for (const uint32_t partition : pass.partitions) {
    const bool is_done = counts && !pass.unfinished.contains(partition);
    if (!is_done && !(is_last && HasSources(partition, true))) continue;
    pending_.erase(partition);
    progress_.given_up += is_done ? 0 : 1;
  }
  pending_.empty() ? End(step) : DropPass(step.now.mono_us + SettleUs());
}

void Refill::End(const NodeStep& step) {
  if (progress_.given_up == 0) {
    return Rest(step, LogLevel::kNotice,
                progress_.misfits > 0 ? "has no room for the largest" : "is done");
  }
  progress_.is_announced = true;
  Rest(step, LogLevel::kWarning,
       fmt::format("may lack some in {} partitions, whose keys kept changing or whose replicas did "
                   "not answer",
                   progress_.given_up));
}

void Refill::DropPass(int64_t next_pass_us) {
  fetcher_.Cancel();
  fetcher_.TakeTally();
  listing_.reset();
  pass_.reset();
  pass_us_ = next_pass_us;
}

void Refill::Rest(const NodeStep& step, LogLevel level, std::string_view rest) {
  if (progress_.is_announced) {
    step.effects->log.push_back(
        {level, fmt::format("refill of the cache: this node has got {} keys, and {}",
                            progress_.stored, rest)});
  }
  DropPass(step.now.mono_us);
  progress_ = {};
  next_us_ = kNever;
  resting_with_ = SumOfLiveMembers();
  context_->catch_up.set_refills(!WaitsFor().empty());
}

std::vector<NodeId> Refill::WaitsFor() const {
  std::vector<NodeId> nodes;
  for (const uint32_t partition : pending_) {
    const auto replicas = context_->ring->Replicas(context_->ring->FirstSlot(partition));
    if (Contains(replicas, context_->self()) || HasSources(partition, true)) continue;
    for (const NodeId node : replicas) {
      if (!context_->liveness.IsAlive(node) && !Contains(nodes, node)) nodes.push_back(node);
    }
  }
  return nodes;
}

}  // namespace cartwheel
