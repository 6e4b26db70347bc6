#include "storage/collection/sliced_merge.h"

#include "base/check.h"
#include "storage/collection/chunks.h"
#include "storage/collection/difference.h"
#include "storage/collection/merge.h"

namespace cartwheel {

bool SlicedMerge::Applies(const Object& mine, const Object& theirs) {
  return (mine.elements || theirs.elements) && !IsChunked(mine) && !IsChunked(theirs) &&
         !NeedsNoMerge(mine, theirs) && !MayTakeElementsOf(theirs, mine);
}

bool SlicedMerge::ReachesFar(const Object& mine, const Object& theirs) {
  constexpr size_t kManyCovers = 1024;
  if (!mine.elements) return false;
  const Elements none;
  const Elements& others = theirs.elements ? *theirs.elements : none;
  const ElementMerge rule(mine.context, *mine.elements, theirs.context, others);
  return MayEndOthers(mine.context, *mine.elements, rule.their_heard, others) ||
         (mine.elements->CountCovered() >= kManyCovers && rule.FillsGap(*mine.elements));
}

SlicedMerge::SlicedMerge(Object theirs, const Slicing& slicing)
    : theirs_(std::move(theirs)), work_(slicing, [this] { RunPasses(); }) {}

bool SlicedMerge::MayFollow(const Object& next) const {
  if (IsChunked(next)) return false;
  CausalContext heard = next.context;
  heard.Join(ElementsOf(next).cover);
  return !rule_ || heard.Covers(rule_->my_heard);
}

// Each pass has longer slices than the last, so that the merge overtakes a stream of writes.
bool SlicedMerge::Work(absl::FunctionRef<Object()> load) {
  constexpr int kMostPasses = 16;
  const bool begins_pass = stage_ == Stage::kBetweenPasses;
  if (begins_pass) {
    Object next = load();
    stage_ = MayFollow(next) && Applies(next, theirs_) ? Stage::kInPass : Stage::kEnded;
    before_ = std::exchange(mine_, std::move(next));
    ++passes_;
  }
  for (int slice = 0; slice < passes_ && stage_ == Stage::kInPass; ++slice) {
    work_.Resume();
    if (work_.done()) stage_ = Stage::kEnded;
  }
  if (stage_ != Stage::kBetweenPasses) return stage_ == Stage::kEnded;
  return begins_pass || passes_ >= kMostPasses;
}

bool SlicedMerge::Finish(Object* mine) {
  if (stage_ != Stage::kBetweenPasses || !rule_ || !MayFollow(*mine)) return false;
  stage_ = Stage::kEnded;
  if (!Applies(*mine, theirs_)) return false;
  before_ = std::exchange(mine_, *mine);
  Object result = *mine;
  const bool is_whole = RunInterruptible([&] {
    LaterPass();
    MergeCollections(&result, Object(theirs_), &merged_);
  });
  if (is_whole) *mine = std::move(result);
  return is_whole;
}

// Only an interruption ends it. So the replaced pages stay in memory until the result is stored.
void SlicedMerge::RunPasses() {
  FirstPass();
  ReadReplacedPages(ElementsOf(mine_), merged_, [this](uint64_t work) { Spend(work); });
  while (true) {
    stage_ = Stage::kBetweenPasses;
    work_.Pause();
    CHECK(stage_ == Stage::kInPass);
    LaterPass();
  }
}

void SlicedMerge::FirstPass() {
  const Elements& mine = ElementsOf(mine_);
  const Elements& theirs = ElementsOf(theirs_);
  const ElementMerge& rule = rule_.emplace(mine_.context, mine, theirs_.context, theirs);
  // Either side may be the beginning. An engine stores only the change if it is this node's.
  const bool from_theirs =
      theirs.size() / 2 > mine.size()
          ? !ElementMerge(theirs_.context, theirs, mine_.context, mine).EndsMost(theirs, mine)
          : rule.EndsMost(mine, theirs);
  merged_ = from_theirs ? theirs : mine;
  const auto merge = [&](ElementKind kind, const ElementKey& key, const Element& own,
                         const Element& other) {
    const Element merged = Merge(kind, key, own, other);
    if (merged != (from_theirs ? other : own)) Put(kind, key, merged);
  };
  // The walk may read more pages than memory holds.
  size_t steps = 0;
  const auto spend = [&](uint64_t work) {
    constexpr size_t kPinnedSteps = 256;
    if (++steps % kPinnedSteps == 0) work_.Unpin();
    Spend(work);
  };
  if (from_theirs || MayEndOthers(mine_.context, mine, rule.their_heard, theirs)) {
    ForEachDifferent(mine, theirs, merge, spend);
  } else {
    const auto look_up = [&](ElementKind kind, const ElementKey& key, const Element&,
                             const Element& other) {
      merge(kind, key, mine.Get(kind, key), other);
    };
    ForEachDifferent(none_, theirs, look_up, spend);
  }
  TrimCovers(from_theirs ? rule.their_heard : rule.my_heard);
}

void SlicedMerge::LaterPass() {
  CHECK(rule_ && MayFollow(mine_));
  const ElementMerge last = *std::move(rule_);
  rule_.emplace(mine_.context, ElementsOf(mine_), theirs_.context, ElementsOf(theirs_));
  const auto merge = [this](ElementKind kind, const ElementKey& key, const Element&,
                            const Element&) { MergeAgain(kind, key); };
  ForEachDifferent(ElementsOf(before_), ElementsOf(mine_), merge,
                   [this](uint64_t work) { Spend(work); });
  before_ = {};
  CausalContext news = rule_->my_heard;
  news.Subtract(last.my_heard);
  for (const auto& [actor, counter] : news.vector()) MergeTakenAgain({actor, 1, counter});
  for (const DotRun& run : news.cloud()) MergeTakenAgain(run);
  CausalContext dropped = last.known;
  dropped.Join(last.cover);
  TrimCovers(dropped);
}

Element SlicedMerge::Merge(ElementKind kind, const ElementKey& key, const Element& mine,
                           const Element& theirs) {
  Element merged = rule_->Apply(mine, theirs);
  for (const Entry& entry : merged.entries) {
    if (mine.Find(entry.dot) != nullptr) continue;
    taken_.insert({entry.dot, {kind, theirs_.elements->Find(kind)->LowerBound(key)}});
    Spend(kWriteElementWork);
  }
  return merged;
}

void SlicedMerge::MergeAgain(ElementKind kind, const ElementKey& key) {
  const Element mine = ElementsOf(mine_).Get(kind, key);
  Put(kind, key, Merge(kind, key, mine, ElementsOf(theirs_).Get(kind, key)));
}

// MergeAgain adds no dot of the run to `taken_`, because this node has heard of them all.
void SlicedMerge::MergeTakenAgain(const DotRun& run) {
  while (true) {
    const auto next = taken_.lower_bound({run.actor, run.first});
    if (next == taken_.end() || next->first > Dot{run.actor, run.last}) return;
    const auto [kind, place] = next->second;
    taken_.erase(next);
    MergeAgain(kind, theirs_.elements->Find(kind)->At(place).key);
  }
}

void SlicedMerge::TrimCovers(const CausalContext& dropped) {
  rule_->SetHead(&merged_);
  CausalContext covers = merged_.covers();
  covers.Subtract(dropped);
  CausalContext staying = covers;
  staying.Subtract(rule_->known);
  staying.Subtract(rule_->cover);
  if (staying == covers) return;
  const Elements walked = merged_;
  walked.ForEachCovered([this](ElementKind kind, const ElementKey& key, const Element& element) {
    if (!element.cover.empty()) MergeAgain(kind, key);
    Spend(kReadElementWork);
  });
}

void SlicedMerge::Put(ElementKind kind, const ElementKey& key, const Element& element) {
  const Elements::Located old = merged_.Locate(kind, key);
  if (old.element != element) merged_.Set(old, element);
  if (kind == ElementKind::kSortedSet) merged_.OrderEarly();
  Spend(3 * kWriteElementWork);  // it usually copies a block in each order
}

void SlicedMerge::Spend(uint64_t work) {
  spent_ += work;
  if (stage_ == Stage::kInPass) work_.Spend(work);
}

}  // namespace cartwheel
