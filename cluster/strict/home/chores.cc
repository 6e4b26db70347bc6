#include "cluster/strict/home/chores.h"

#include <algorithm>
#include <utility>

#include "cluster/messages/written.h"
#include "cluster/programs/home/ended_collections.h"
#include "cluster/pubsub/expired_events.h"
#include "cluster/repair/reaper.h"
#include "cluster/strict/copy/writes.h"
#include "storage/shown.h"

namespace cartwheel::strict {

void Chores::Wipe(Progress* progress) {
  progress->chore = Chore::kWipe;
  from_ = copy_->records()->first();
  GoOnWiping(progress);
}

void Chores::GoOnWiping(Progress* progress) {
  const auto drop = [this](const Position& at) { AppendDropAt(at, executor_->writes()->tail()); };
  if (DropSome(*group_, copy_, &from_, drop)) {
    return group_->TickSoon(executor_->step());
  }
  tickets_->TouchAll();
  for (const auto& [position, hole] : std::exchange(copy_->holes(), {})) drop(position);
  progress->chore = Chore::kNone;
}

void Chores::Unite(const KeyRef& key) {
  const View view = executor_->view();
  StoredVersion version;
  if (!executor_->Load(key, &version) || TypeOf(version.object, view) != KeyType::kString) return;
  UniteSiblings(&version.object, view);
  const Sibling* const shown = version.object.Newest(view);
  if (shown == nullptr || IsChunked(version.object)) return;
  Versions versions{{shown->expires_at_ms, shown->bytes}};
  executor_->Overwrite(key, std::move(version), std::move(versions));
}

void Chores::GoOnUniting(Progress* progress) {
  constexpr size_t kMostRecords = 2048;
  constexpr int64_t kRestUs = 5000;
  const int64_t now_us = executor_->step().now.mono_us;
  if (now_us < unite_us_) return group_->TickAt(unite_us_);
  group_->TickAt(unite_us_ = now_us + kRestUs);
  if (group_->context()->replica.disk().HoldsBulkWork()) return;
  StrictRecords* const records = copy_->records();
  std::vector<std::string> keys;
  WalkBudget budget{kMostRecords * WalkBudget::kPassedBytes,
                    SliceTimer(group_->context()->options.stopwatch)};
  const auto stop =
      records->Walk(from_, records->last(), &budget, [&keys](const Position&, ScannedRecord& met) {
        const Object* const outline = met.Outline();
        if (outline != nullptr && outline->siblings.size() > 1) keys.emplace_back(met.Head()->key);
        return true;
      });
  for (const std::string& key : keys) Unite(records->Locate(key));
  from_ = stop.value_or(std::nullopt).value_or(from_);
  if (!stop || !*stop) progress->chore = Chore::kNone;
}

void Chores::Sweep(const KeyRef& key) {
  NodeContext* const context = group_->context();
  const NodeStep& step = executor_->step();
  const View view = executor_->view();
  StoredVersion version;
  if (!executor_->Load(key, &version, false) || version.hash == 0) return;
  const Object& object = version.object;
  if (!IsAlive(object, view)) {
    // WATCH and followers need young tombstones.
    const bool is_tombstone = !HoldsValue(object) && !LacksTombstone(object);
    const uint64_t latest = object.LatestTime();
    const bool is_young = HybridClock::ToWall(latest) > context->ForgetsUntilMs(step.now);
    if (is_tombstone && is_young) return;
    context->counters.tombstones_dropped += is_tombstone ? 1 : 0;
    context->expired_events.OnRead(step, {key.db, key.bytes}, object);
    tickets_->Touch(key.bytes);
    // The tombstone keeps the time, so a WATCH that has seen the key as expired sees no change.
    if (is_young) return executor_->Overwrite(key, std::move(version), {}, latest);
    copy_->records()->Erase(key);
    return AppendWritten({key.db, key.bytes}, {}, executor_->writes()->tail());
  }
  if (HasCollection(object)) {
    version = {};  // so that the fields go in place
    ProgramOutcome outcome;
    executor_->RunNow(RemovalOfExpiredFields(*context, {key.db, std::string(key.bytes)}).call,
                      &outcome);
    for (const auto& [of, name, event_class] : outcome.events)
      context->expired_events.PublishOwn(step, of, name, event_class);
    return;
  }
  if (object.elements || object.context.size() <= kLongContext) return;
  version = {};
  if (!executor_->Load(key, &version) || !PruneContext(&version.object)) return;
  copy_->records()->Install(key, version.object);
  AppendWritten({key.db, key.bytes}, version.object, {}, executor_->writes());
  ++context->counters.contexts_pruned;
}

void Chores::Work(Progress* progress) {
  NodeContext* const context = group_->context();
  // A flush hides all versions before its time, so none may be written after the wipe.
  const uint64_t flushed = executor_->view().flushed_before;
  if (const uint64_t latest = std::max(flushed, progress->flushed);
      context->clock.last() < latest) {
    context->clock.TickAbove(latest, 0);
  }
  if (flushed > progress->flushed) {
    progress->flushed = flushed;
    return Wipe(progress);
  }
  if (progress->chore == Chore::kWipe) return GoOnWiping(progress);
  std::vector<std::string>& due = copy_->records()->findings()->due;
  if (due.empty() && progress->chore == Chore::kNone) return;
  if (group_->entry().mode != StrictMode::kOn || context->replica.disk().TakesNothing()) return;
  if (progress->chore == Chore::kUnite) GoOnUniting(progress);
  for (const SliceTimer timer(context->options.stopwatch); !due.empty(); due.pop_back()) {
    if (timer.IsOver()) return group_->TickSoon(executor_->step());
    Sweep(copy_->records()->Locate(due.back()));
  }
}

}  // namespace cartwheel::strict
