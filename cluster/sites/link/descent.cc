#include "cluster/sites/link/descent.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "base/sort.h"
#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"
#include "cluster/messages/written.h"

namespace cartwheel::sites {
namespace {

constexpr size_t kMostInFlight = 16;
constexpr size_t kMostInHand = 256;
constexpr size_t kSliceBytes = 256 << 10;
// Clients' writes stand behind the objects in the queue.
constexpr size_t kMostQueuedBytes = 1 << 20;
constexpr std::array kAskedLevels{TreeLevel::kPartition, TreeLevel::kSlot, TreeLevel::kLeaf};

}  // namespace

Descent::Descent(const Uses& uses, NodeId peer, std::vector<uint32_t> partitions)
    : uses_(uses), peer_(peer), partitions_(std::move(partitions)) {
  const MerkleTree tree = OwnTree(*uses_.context);
  for (const uint32_t partition : partitions_) {
    const uint64_t sum = tree.Sum(TreeLevel::kPartition, partition);
    if (sum != 0) UnaskedOf(TreeLevel::kPartition).push_back({partition, sum});
  }
}

std::vector<TreeEntry>& Descent::UnaskedOf(TreeLevel level) {
  return unasked_[static_cast<size_t>(std::ranges::find(kAskedLevels, level) -
                                      kAskedLevels.begin())];
}

size_t Descent::CountUnasked() const {
  return unasked_[0].size() + unasked_[1].size() + unasked_[2].size();
}

bool Descent::IsDone() const {
  return !has_failed_ && CountUnasked() == 0 && asked_.empty() && found_.empty() &&
         in_hand_.empty();
}

bool Descent::MayExamine(int64_t mono_us) const {
  const uint64_t most =
      std::min<uint64_t>(kMostQueuedBytes, uses_.context->options.site_buffer_bytes / 4);
  return CountUnasked() < 2 * kMostEntries && uses_.queue->BacklogBytes() <= most &&
         uses_.limit->Ready(mono_us);
}

bool Descent::Work(const NodeStep& step) {
  NodeContext& context = *uses_.context;
  const int64_t now_us = step.now.mono_us;
  if (asked_.empty()) heard_us_ = now_us;
  if (now_us > heard_us_ + context.options.node_timeout_ms * 1000) Fail();
  if (!context.liveness.IsAlive(peer_)) Fail();
  if (has_failed_) return false;
  if (in_hand_.empty()) TakeInHand();
  if (reads_.AreDone(context.replica.disk_reads())) {
    WalkBudget budget{kSliceBytes, SliceTimer(context.options.stopwatch)};
    while (!in_hand_.empty() && MayExamine(now_us) && !budget.IsSpent()) {
      const Difference difference = in_hand_.front();
      in_hand_.pop_front();
      Examine(step, difference, &budget);
    }
  }
  const bool has_more = (!in_hand_.empty() || !found_.empty()) && MayExamine(now_us);
  for (const TreeLevel level : kAskedLevels) {
    const std::vector<TreeEntry>& unasked = UnaskedOf(level);
    while (asked_.size() < kMostInFlight && unasked.size() >= (has_more ? kMostEntries : 1)) {
      Ask(step, level);
    }
  }
  return has_more;
}

void Descent::TakeInHand() {
  const MerkleTree tree = OwnTree(*uses_.context);
  for (; !found_.empty() && in_hand_.size() < kMostInHand; found_.pop_front()) {
    const Difference& next = in_hand_.emplace_back(found_.front());
    if (next.level != TreeLevel::kLeaf) continue;
    const Bucket bucket = *Bucket::FromNumber(next.index);
    if (!tree.IsAboveLeaves(bucket)) reads_.Add(bucket, BucketReads::kWholeLeaf, next.from);
  }
}

void Descent::Examine(const NodeStep& step, Difference difference, WalkBudget* budget) {
  budget->spent += WalkBudget::kPassedBytes;
  if (difference.level != TreeLevel::kLeaf) return Divide(difference);
  const Bucket bucket = *Bucket::FromNumber(difference.index);
  const bool is_last =
      !OwnTree(*uses_.context).IsAboveLeaves(bucket) && (difference.is_empty || HoldsOne(bucket));
  is_last || bucket.depth() == Bucket::kMostDepth ? Push(step, difference, budget)
                                                  : Divide(difference);
}

bool Descent::HoldsOne(const Bucket& bucket) const {
  size_t records = 0;
  WalkBudget budget;
  (void)uses_.context->replica.Walk(
      bucket.first(), bucket.last(), &budget,
      [&records](const Position&, ScannedRecord&) { return ++records <= 1; });
  return records <= 1;
}

void Descent::Divide(const Difference& difference) {
  const MerkleTree tree = OwnTree(*uses_.context);
  const TreeLevel level =
      difference.level == TreeLevel::kLeaf ? TreeLevel::kBucket : difference.level;
  const TreeLevel below = level == TreeLevel::kPartition ? TreeLevel::kSlot : TreeLevel::kLeaf;
  const std::vector<uint64_t> children = tree.Children(level, difference.index);
  const std::vector<uint64_t> sums = tree.SumsBelow(level, difference.index);
  for (size_t i = children.size(); i-- > 0;) {
    if (sums[i] == 0) continue;
    difference.is_empty ? found_.push_front({below, children[i], true})
                        : UnaskedOf(below).push_back({children[i], sums[i]});
  }
}

void Descent::Push(const NodeStep& step, Difference difference, WalkBudget* budget) {
  NodeContext& context = *uses_.context;
  const Bucket bucket = *Bucket::FromNumber(difference.index);
  const Offers::Charge charge = [counters = &context.counters](uint64_t bytes, int64_t) {
    counters->site_bytes_sent += bytes;
  };
  Rope writes;
  const auto send = [&] {
    if (!writes.empty()) uses_.queue->Add(step.now.mono_us, writes, bucket.slot());
    uses_.limit->Take(writes.size(), step.now.mono_us);
    writes.Clear();
  };
  const auto append = [&](const Position& position, ScannedRecord& met) {
    if (context.replica.IsStrict(met)) return true;
    const auto record = context.offers.Whole(position, &met, step.now, charge);
    if (!record) {
      Fail();  // the other replicas repair a damaged record before the next comparison
      return false;
    }
    if (IsOffer(record->object)) send();
    AppendWritten({record->db, record->key}, record->object, writes.tail());
    ++context.counters.site_keys_repaired;
    if (!IsOffer(record->object)) return true;
    uses_.limit->Take(std::min<size_t>(Pulls::SizeOf(record->object), kMostQueuedBytes),
                      step.now.mono_us);
    budget->bytes = 0;
    return true;
  };
  const auto stop = context.replica.Walk(std::max(bucket.first(), difference.from), bucket.last(),
                                         budget, append);
  if (!stop) return Fail();
  send();
  if (!stop->has_value() || has_failed_) return;
  difference.is_empty = true;  // the rest goes without another question
  difference.from = **stop;
  in_hand_.push_front(difference);
}

void Descent::Ask(const NodeStep& step, TreeLevel level) {
  NodeContext& context = *uses_.context;
  std::vector<TreeEntry>& unasked = UnaskedOf(level);
  const auto first = unasked.end() - static_cast<ptrdiff_t>(std::min(unasked.size(), kMostEntries));
  Asked asked{level, {first, unasked.end()}};
  unasked.erase(first, unasked.end());
  Sort(&asked.entries, {}, &TreeEntry::index);
  const uint64_t request = context.NewOperation();
  step.Request(peer_, SiteQuestion{request, context.epoch(), level,
                                   EncodeQuestion(request, asked.entries, uses_.compressor)});
  context.counters.site_bytes_sent += step.effects->outbox.sends.back().bytes;
  asked_.emplace(request, std::move(asked));
}

void Descent::OnAnswer(const NodeStep& step, const SiteAnswer& answer) {
  const auto node = asked_.extract(answer.request);
  if (node.empty()) return;
  heard_us_ = step.now.mono_us;
  const auto& [level, entries] = node.mapped();
  const auto verdicts = DecodeVerdicts(answer.verdicts, entries.size());
  if (!verdicts) return Fail();
  for (size_t i = entries.size(); i-- > 0;) {
    const Verdict verdict = (*verdicts)[i];
    if (verdict == Verdict::kSame) continue;
    found_.push_front({level, entries[i].index, verdict == Verdict::kEmpty});
  }
}

}  // namespace cartwheel::sites
