#include "cluster/repair/comparison.h"

#include <algorithm>
#include <utility>

#include "cluster/links/link_gauge.h"
#include "cluster/links/object_batch.h"
#include "cluster/links/pulls.h"

namespace cartwheel {

MerkleTree Comparison::Tree() const {
  return {&context_->replica, &*context_->ring, context_->self(), peer_};
}

void Comparison::Begin(const NodeStep& step, bool is_urgent) {
  is_urgent_ = is_urgent;
  pending_[0].push_back(0);
  GoOn(step);
}

void Comparison::End(ComparisonState state) {
  if (state_ != ComparisonState::kRunning) return;
  state_ = state;
  if (sending_) sender_->Cancel(*sending_);
  sending_.reset();
  fetching_.clear();
}

void Comparison::GoOn(const NodeStep& step) {
  // Otherwise the node would fetch the very writes that it holds back.
  if (context_->replica.disk().hold() >= WriteHold::kPeers) return End(ComparisonState::kBusy);
  if (phase_ == ComparePhase::kMissed) {
    if (AskNext(step)) return;
    phase_ = ComparePhase::kLooking;
    pending_[0].push_back(0);
  }
  if (phase_ == ComparePhase::kLooking) {
    if (suspects_.size() < kMaxSuspects && AskNext(step)) return;
    if (suspects_.empty()) return End(ComparisonState::kDone);
    SortSuspects();
    phase_ = ComparePhase::kWaiting;
    due_ = {step.now.mono_us + std::max(kMinPauseUs, 2 * slowest_us_)};
    return;
  }
  if (phase_ == ComparePhase::kConfirming) {
    if (AskNext(step)) return;
    return Repair(step);
  }
  if (FetchNext(step)) return;
  if (!to_send_.empty()) sending_ = sender_->Begin(step, peer_, std::exchange(to_send_, {}));
  due_ = {kNever};  // the sender knows when to give up
  if (sending_) return;
  suspects_.clear();
  phase_ = ComparePhase::kLooking;
  GoOn(step);
}

// Asks the deepest level first. So the walk handles the known differences before it looks for more,
// and positions come in order.
bool Comparison::AskNext(const NodeStep& step) {
  const LeafQueue& leaves = *LeavesInHand();
  if (!leaves.leaves.empty()) {
    const TreeLevel level = phase_ == ComparePhase::kMissed ? TreeLevel::kMissed : TreeLevel::kLeaf;
    Ask(step, level, leaves.leaves, kMaxLeaves, leaves.from);
    return true;
  }
  if (phase_ == ComparePhase::kConfirming) return false;
  const uint32_t slots_of_one = kSlotCount / context_->ring->partition_count();
  const size_t at_most[] = {1, std::max<size_t>(1, kMaxSlotsBelow / slots_of_one), kMaxSlots,
                            kMaxBuckets};
  for (const TreeLevel level :
       {TreeLevel::kBucket, TreeLevel::kSlot, TreeLevel::kPartition, TreeLevel::kRoot}) {
    const auto& pending = pending_[static_cast<size_t>(level)];
    if (pending.empty()) continue;
    Ask(step, level, pending, at_most[static_cast<size_t>(level)], {});
    return true;
  }
  return false;
}

void Comparison::Ask(const NodeStep& step, TreeLevel level, const std::deque<uint64_t>& indexes,
                     size_t at_most, const Position& from) {
  const size_t count = std::min(at_most, indexes.size());
  asked_.assign(indexes.begin(), indexes.begin() + static_cast<ptrdiff_t>(count));
  asked_level_ = level;
  const MerkleTree tree = Tree();
  std::string entries;
  uint64_t next = 0;
  for (const uint64_t index : asked_) {
    PutTreeEntry({index, tree.Sum(level, index)}, &next, &entries);
  }
  waits_for_answer_ = true;
  asked_us_ = step.now.mono_us;
  due_ = {asked_us_ + PatienceUs()};
  const size_t frames_before = step.effects->outbox.frames.size();
  step.Request(peer_,
               TreeRequest{.request = ++last_request_,
                           .epoch = context_->epoch(),
                           .level = level,
                           .catching_up = is_urgent_ || !context_->catch_up.IsLevelWith(peer_),
                           .placement = context_->placement(),
                           .brief = phase_ == ComparePhase::kMissed,
                           .from = from,
                           .entries = entries});
  context_->counters.anti_entropy_bytes_sent += step.effects->outbox.frames.size() - frames_before;
}

void Comparison::OnTreeResponse(const NodeStep& step, const TreeResponse& response) {
  if (state_ != ComparisonState::kRunning || !waits_for_answer_ ||
      response.request != last_request_)
    return;
  waits_for_answer_ = false;
  if (response.status == TreeStatus::kRefused) return End(ComparisonState::kRefused);
  if (response.status == TreeStatus::kBusy) return End(ComparisonState::kBusy);
  peer_may_have_lost_ = peer_may_have_lost_ || response.may_have_lost;
  if (phase_ == ComparePhase::kRepairing) {
    // The peer has nothing more to send.
    complete_ = complete_ && (fetching_.empty() || context_->replica.is_cache());
    fetching_.clear();
    return GoOn(step);
  }
  slowest_us_ = std::max(slowest_us_, step.now.mono_us - asked_us_);
  if (asked_level_ == TreeLevel::kMissed) return TakeMissed(step, response);
  held_ = HeldResponse{response, std::string(response.groups), ReadsFor(response)};
  CompareWhenRead(step);
}

// The walk reads a leaf once, when it finds that the leaf differs. That serves all later steps
// within the leaf.
BucketReads Comparison::ReadsFor(const TreeResponse& response) const {
  BucketReads reads;
  const auto groups =
      asked_level_ < TreeLevel::kSlot ? std::nullopt : ReadTreeGroups(response.groups);
  if (!groups) return reads;
  const MerkleTree tree = Tree();
  for (const TreeGroup& group : *groups) {
    if (!std::binary_search(asked_.begin(), asked_.end(), group.index)) break;
    if (asked_level_ != TreeLevel::kSlot) {
      const Bucket bucket = *Bucket::FromNumber(group.index);
      if (!tree.IsAboveLeaves(bucket)) continue;
      if (asked_level_ == TreeLevel::kLeaf) {
        reads.Add(bucket, kMaxLeafVersions,
                  (phase_ == ComparePhase::kConfirming ? confirm_ : look_).from);
        continue;
      }
    }
    const auto children = DifferingChildren(group);
    if (!children) break;
    for (const DifferingChild& child : *children) {
      const Bucket bucket = *Bucket::FromNumber(child.index);
      reads.Add(bucket,
                tree.IsAboveLeaves(bucket) ? MerkleTree::kFewRecords : BucketReads::kWholeLeaf);
    }
  }
  return reads;
}

void Comparison::CompareWhenRead(const NodeStep& step) {
  due_ = {step.now.mono_us + BucketReads::kPollUs};
  if (!held_->reads.AreDone(context_->replica.disk_reads())) return;
  TreeResponse& response = held_->response;
  response.groups = held_->groups;
  const bool understood = asked_level_ == TreeLevel::kLeaf ? CompareLeaves(response, LeavesInHand())
                                                           : CompareInner(response);
  held_.reset();
  if (!understood) {
    ++context_->counters.messages_bad;
    return End(ComparisonState::kFailed);
  }
  if (state_ == ComparisonState::kRunning) GoOn(step);
}

std::optional<std::vector<Comparison::DifferingChild>> Comparison::DifferingChildren(
    const TreeGroup& group) const {
  const MerkleTree tree = Tree();
  const bool brief = phase_ == ComparePhase::kMissed;  // the full comparison finds the rest
  const std::vector<uint64_t> children = tree.Children(asked_level_, group.index);
  const std::vector<uint64_t> mine = tree.SumsBelow(asked_level_, group.index);
  const auto theirs = ReadSums(group.below, children.size(), brief);
  if (!theirs) return std::nullopt;
  std::vector<DifferingChild> differing;
  for (size_t i = 0; i < children.size(); ++i) {
    if (Abridge(mine[i], brief) != (*theirs)[i]) differing.push_back({children[i], (*theirs)[i]});
  }
  return differing;
}

bool Comparison::CompareInner(const TreeResponse& response) {
  const auto groups = ReadTreeGroups(response.groups);
  if (!groups) return false;
  const MerkleTree tree = Tree();
  const bool above_buckets = asked_level_ < TreeLevel::kSlot;
  std::vector<uint64_t> found;
  for (const TreeGroup& group : *groups) {
    if (!std::binary_search(asked_.begin(), asked_.end(), group.index)) return false;
    const auto children = DifferingChildren(group);
    if (!children) return false;
    for (const auto& [index, theirs] : *children) {
      const bool leaf = !above_buckets && IsLeaf(tree, *Bucket::FromNumber(index), theirs);
      leaf ? look_.leaves.push_back(index) : found.push_back(index);
    }
  }
  look_.from = {};
  auto& pending = pending_[static_cast<size_t>(asked_level_)];
  pending.erase(pending.begin(), pending.begin() + static_cast<ptrdiff_t>(asked_.size()));
  // The new buckets go before those that remain from higher levels.
  auto& below = pending_[above_buckets ? static_cast<size_t>(asked_level_) + 1
                                       : static_cast<size_t>(TreeLevel::kBucket)];
  below.insert(below.begin(), found.begin(), found.end());
  return true;
}

bool Comparison::IsLeaf(const MerkleTree& tree, const Bucket& bucket, uint64_t theirs) const {
  if (phase_ == ComparePhase::kMissed) {
    return bucket.depth() >= LeafDepth(context_->replica.sums(), bucket.slot());
  }
  return bucket.depth() == Bucket::kMostDepth || theirs == 0 || tree.HoldsFew(bucket);
}

void Comparison::TakeMissed(const NodeStep& step, const TreeResponse& response) {
  const MergedBatch merged = MergeBatch(context_, step, response.groups);
  keys_repaired_ += merged.changed;
  // If an object could not be stored, the full comparison finds it again.
  if (response.more && response.next <= look_.from) return End(ComparisonState::kFailed);
  if (response.more) look_.from = response.next;
  for (const uint64_t leaf : asked_) {
    if (response.more && Bucket::FromNumber(leaf)->last() >= response.next) break;
    look_.leaves.pop_front();
  }
  // The peer's objects obey the rate, as this node's own do.
  due_ = {asked_us_, response.groups.size()};
}

// Compares the leaves as far as both nodes' lists reach.
bool Comparison::CompareLeaves(const TreeResponse& response, LeafQueue* queue) {
  const auto groups = ReadTreeGroups(response.groups);
  if (!groups || (response.more && response.next <= queue->from)) return false;
  const MerkleTree tree = Tree();
  std::optional<Position> stop;
  if (response.more) stop = response.next;
  size_t room = kMaxLeafVersions;
  auto group = groups->begin();
  for (const uint64_t number : asked_) {
    const Bucket leaf = *Bucket::FromNumber(number);
    const Position first = std::max(leaf.first(), queue->from);
    if (stop && first >= *stop) break;
    if (group == groups->end() || group->index != number) {  // equal
      queue->leaves.pop_front();
      continue;
    }
    const auto theirs = ReadLeafVersions(leaf, group->below);
    if (!theirs) return false;
    ++group;
    std::vector<VersionAt> mine;
    const auto listed = tree.List(first, leaf.last(), room, &mine);
    if (!listed) {
      End(ComparisonState::kFailed);
      return true;
    }
    room -= mine.size();
    if (*listed && (!stop || **listed < *stop)) stop = **listed;
    const auto compared = [&stop](const VersionAt& version) {
      return !stop || version.position < *stop;
    };
    auto my = mine.begin();
    auto their = theirs->begin();
    while (my != mine.end() || their != theirs->end()) {
      const bool mine_first =
          their == theirs->end() || (my != mine.end() && my->position <= their->position);
      if (!compared(mine_first ? *my : *their)) break;
      const bool both = mine_first && their != theirs->end() && their->position == my->position;
      if (!mine_first) {
        Meet(leaf, their->position, their->hash);
      } else if (!both) {
        Meet(leaf, my->position, std::nullopt);
      } else if (my->hash != their->hash) {
        Meet(leaf, my->position, their->hash);
      }
      if (both) ++their;
      mine_first ? ++my : ++their;
    }
    if (stop && *stop <= leaf.last()) break;
    queue->leaves.pop_front();
  }
  if (stop) queue->from = *stop;
  return group == groups->end() || stop.has_value();
}

// An evicted key is no difference. Only the node that has a key knows whether it may be evicted.
bool Comparison::MattersToCache(const Position& position, bool peer_has) const {
  if (!peer_has) return !context_->replica.HoldsEvictable(position);
  return !context_->catch_up.HasCompared(peer_) || context_->replica.RecordAt(position);
}

void Comparison::Meet(const Bucket& leaf, const Position& position,
                      std::optional<uint64_t> theirs) {
  if (context_->replica.is_cache()) {
    if (!MattersToCache(position, theirs.has_value())) return;
    // A cache answers no fetch of a key that it may evict. So the two nodes exchange their copies.
    if (context_->replica.RecordAt(position)) theirs.reset();
  }
  if (phase_ == ComparePhase::kLooking) {
    std::deque<uint64_t>& leaves = confirm_.leaves;
    if (leaves.empty() || leaves.back() != leaf.number()) leaves.push_back(leaf.number());
    suspects_.push_back(position);
    return;
  }
  if (!std::binary_search(suspects_.begin(), suspects_.end(), position)) return;
  if (theirs) {
    to_fetch_.push_back({position, *theirs});
  } else {
    to_send_.push_back(position);
  }
}

// The walk finds a bucket with few records before fuller buckets at earlier positions. So sort.
void Comparison::SortSuspects() {
  std::sort(suspects_.begin(), suspects_.end());
  std::sort(confirm_.leaves.begin(), confirm_.leaves.end());
}

void Comparison::Repair(const NodeStep& step) {
  phase_ = ComparePhase::kRepairing;
  confirm_.from = {};
  GoOn(step);
}

bool Comparison::FetchNext(const NodeStep& step) {
  if (to_fetch_.empty()) return false;
  std::string positions;
  while (!to_fetch_.empty() && fetching_.size() < kMaxFetched) {
    const VersionAt& version = to_fetch_.front();
    PutPosition(version.position, &positions);
    fetching_.emplace(version.position, version.hash);
    to_fetch_.pop_front();
  }
  waits_for_answer_ = true;
  due_ = {step.now.mono_us + PatienceUs()};
  const size_t frames_before = step.effects->outbox.frames.size();
  step.Request(peer_, FetchRequest{.request = ++last_request_,
                                   .epoch = context_->epoch(),
                                   .placement = context_->placement(),
                                   .positions = positions});
  context_->counters.anti_entropy_bytes_sent += step.effects->outbox.frames.size() - frames_before;
  return true;
}

void Comparison::OnMerged(const NodeStep& step, const KeyRef& key, uint64_t bytes) {
  const auto fetched = fetching_.find(key.position);
  if (fetched == fetching_.end()) return;
  const auto head = context_->replica.Head(key);
  if (head && head->hash == fetched->second) {
    ++keys_repaired_;
  } else {
    to_send_.push_back(key.position);
  }
  fetching_.erase(fetched);
  // The peer obeys a rate, too.
  due_ = {step.now.mono_us + PatienceUs(), bytes};
}

void Comparison::OnSent(const NodeStep& step, const ObjectSender::Ended& sent) {
  if (!sending_ || sent.job != *sending_) return;
  sending_.reset();
  keys_repaired_ += sent.stored;
  if (sent.failed) return End(ComparisonState::kFailed);
  if (phase_ == ComparePhase::kRepairing && !waits_for_answer_) GoOn(step);
}

void Comparison::Tick(const NodeStep& step) {
  if (state_ != ComparisonState::kRunning || step.now.mono_us < DueUs()) return;
  if (held_) return CompareWhenRead(step);
  const bool pauses =
      phase_ == ComparePhase::kWaiting || (phase_ == ComparePhase::kMissed && !waits_for_answer_);
  const bool is_slow = context_->links.IsUnderWay(peer_, DueUs() - PatienceUs(), step.now.mono_us);
  if (!pauses && (is_slow || (fetches() && context_->pulls.HasAnyFrom(peer_)))) {
    due_ = {step.now.mono_us + PatienceUs()};
    return;
  }
  if (!pauses) return End(ComparisonState::kFailed);
  if (phase_ == ComparePhase::kWaiting) phase_ = ComparePhase::kConfirming;
  GoOn(step);
}

}  // namespace cartwheel
