#include "cluster/replica/expiry_sweep.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cluster/replica/sweeps.h"
#include "storage/collection/liveness.h"
#include "storage/collection/removal.h"

namespace cartwheel {
namespace {

// Whether the key has expired, and needs no program. The end of a stream may wake clients.
bool EndsQuietly(const Object& object, int64_t wall_ms) {
  const int64_t at_ms = KeyExpiryOf(object);
  return at_ms != 0 && at_ms <= wall_ms && HoldsValue(object) && !IsAlive(object, {wall_ms, 0}) &&
         (!object.elements || object.elements->Find(ElementKind::kStream) == nullptr);
}

}  // namespace

int64_t ExpirySweep::NextDeadline() const {
  if (!active_ || !replica_->knows_time()) return INT64_MAX;
  const bool is_idle =
      emptying_.IsIdle() && replica_->engine_->new_due()[DueKind::kExpiry] == kNotDue;
  return is_idle ? INT64_MAX : next_us_;
}

// The time in which the node stood still does not count.
bool ExpirySweep::WaitsInDoubt(const Now& now) {
  const int64_t passed_us = std::min(now.mono_us - std::exchange(last_us_, now.mono_us), kPauseUs);
  patience_us_ =
      std::clamp<int64_t>(patience_us_ + (doubts_ ? -passed_us : passed_us), 0, kPatienceUs);
  return doubts_ && patience_us_ > 0;
}

void ExpirySweep::Tick(const Now& now, std::vector<EndedKey>* gone, std::vector<EndedKey>* ended) {
  if (now.mono_us < NextDeadline()) return;
  next_us_ = now.mono_us + kPauseUs;
  if (WaitsInDoubt(now)) return;
  if (replica_->disk().TakesNothing() || replica_->disk().hold() >= WriteHold::kPeers) return;
  const int64_t new_ms = replica_->TakeNewDue(DueKind::kExpiry);
  telling_.NoteNew(new_ms);
  emptying_.NoteNew(new_ms);
  if (now.mono_us >= next_pass_us_) {
    next_pass_us_ = now.mono_us + kPauseUs;
    emptying_.BeginSecondPass();
  }
  const auto slice = [&](DueWalk* walk, const DueWalk::Work& work) {
    const auto soon_us = walk->Slice(now.mono_us, SliceTimer(stopwatch_), work);
    next_us_ = std::min(next_us_, now.mono_us + soon_us.value_or(kPauseUs));
  };
  if (told_.size() < kMostTold) {
    slice(&telling_, {Due::LastAt(now.wall_ms), [&](const Due& due) { Tell(due, gone); }});
  }
  const int64_t wall_ms = now.wall_ms - kGraceMs;
  const size_t ended_before = ended->size();
  slice(&emptying_, {std::min(Due::LastAt(wall_ms), telling_.passed()),
                     [&](const Due& due) { Empty(due, now, gone, ended); }});
  told_.erase(told_.begin(), told_.upper_bound(emptying_.passed()));
  const auto deletions = static_cast<int64_t>(ended->size() - ended_before);
  next_us_ = std::max(next_us_, now.mono_us + deletions * kDeletionUs);
}

void ExpirySweep::Tell(const Due& due, std::vector<EndedKey>* gone) {
  auto record = replica_->RecordAt(due.position);
  if (!record || !HoldsValue(record->object) || IsAlive(record->object, {due.at_ms, 0})) return;
  if (replica_->ExpiryClock(record->key.db, due.at_ms) < due.at_ms) return;
  if (told_.insert(due).second)
    gone->push_back({std::move(record->key), KeyExpiryOf(record->object)});
}

void ExpirySweep::Empty(const Due& due, const Now& now, std::vector<EndedKey>* gone,
                        std::vector<EndedKey>* ended) {
  int64_t wall_ms = now.wall_ms - kGraceMs;
  const auto record = replica_->RecordAt(due.position);
  if (!record) return;
  const auto& [key, object, hash] = *record;
  wall_ms = replica_->ExpiryClock(key.db, wall_ms);
  if (wall_ms < due.at_ms) emptying_.PutOff(due);  // until its import has ended
  if (wall_ms >= due.at_ms && replica_->LeaveToHome(key.db, key.bytes)) emptying_.PutOff(due);
  if (replica_->IsStrict(key.db)) return;
  if (replica_->MayErase(key.db, now.mono_us) && EndsQuietly(object, wall_ms)) {
    if (!told_.contains(due)) gone->push_back({key, KeyExpiryOf(object)});
    replica_->Erase({due.position, key.db, key.bytes}, hash, now.wall_ms, true);
    return;
  }
  const bool is_empty = LacksTombstone(object);
  int64_t over_ms = object.elements && !is_empty ? KeyExpiryOf(*object.elements) : 0;
  if (object.elements && !is_empty && over_ms == 0) over_ms = RemnantsEndOf(object);
  if ((is_empty || over_ms != 0) && over_ms <= wall_ms) {
    emptying_.PutOff(due);
    CODE_PROBE_IF(this, "replica/collection-outlives-expiry", IsAlive(object, {wall_ms, 0}));
    // A concurrent write may outlive the expiry. The home would then delete nothing.
    if (!IsAlive(object, {wall_ms, 0})) ended->push_back({key, over_ms});
  }
  const View view{wall_ms, 0};
  const auto lives = [&](const Sibling& sibling) { return record->object.IsLive(sibling, view); };
  const bool any_over = std::ranges::any_of(object.siblings, [&](const Sibling& sibling) {
    return sibling.kind == Kind::kValue && !lives(sibling);
  });
  if (any_over) {
    const bool is_all = std::ranges::none_of(object.siblings, lives);
    const bool is_gone = replica_->EmptyExpired({due.position, key.db, key.bytes}, is_all, wall_ms);
    if (is_gone && !told_.contains(due)) gone->push_back({key, KeyExpiryOf(object)});
  }
}

}  // namespace cartwheel
