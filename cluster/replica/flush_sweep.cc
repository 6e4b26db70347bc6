#include "cluster/replica/flush_sweep.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "cluster/replica/sweeps.h"
#include "storage/collection/flushed.h"

namespace cartwheel {
namespace {

uint64_t HashOfFlushes(const std::map<uint32_t, uint64_t>& flushed_before) {
  std::string bytes;
  for (const auto& [db, time] : flushed_before) {
    PutFixed32(&bytes, db);
    PutFixed64(&bytes, time);
  }
  return Hash64(bytes);
}

bool HasFlushedString(const Object& object, uint64_t flushed_before) {
  return std::ranges::any_of(object.siblings, [flushed_before](const Sibling& sibling) {
    return sibling.kind == Kind::kValue && sibling.time < flushed_before;
  });
}

}  // namespace

void FlushSweep::SetFlushes(const std::map<uint32_t, uint64_t>& flushed_before,
                            const KeyPlacement& keys,
                            const std::map<uint32_t, uint64_t>& changed_layouts) {
  keys_ = keys;
  const bool is_start = !std::exchange(started_, true);
  if (is_start && replica_->engine_->swept_flushes() == HashOfFlushes(flushed_before)) {
    known_ = flushed_before;
  }
  for (const auto& [db, time] : flushed_before) {
    uint64_t& known = known_[db];
    if (known >= time) continue;
    known = time;
    std::erase_if(sweeps_, [db = db](const Sweep& sweep) { return sweep.db == db; });
    if (!is_start) replica_->since_flush()->Begin(db, time);
    const bool had_other_layout = changed_layouts.contains(db);
    const std::optional<uint16_t> slot = had_other_layout ? std::nullopt : keys.SlotOfAll(db);
    const Position first{slot.value_or(0), 0, 0};
    const Position last{slot.value_or(kSlotCount - 1), UINT64_MAX, UINT64_MAX};
    sweeps_.push_back({db, time, first.slot, first, last, had_other_layout});
  }
  if (!sweeps_.empty()) Slice();
}

void FlushSweep::Tick(const Now& now) {
  if (sweeps_.empty() || now.mono_us < next_us_) return;
  const Sweep& sweep = sweeps_.back();
  const bool is_read = ticket_.IsReady(replica_->disk_reads(), [&sweep] {
    return std::vector<Stretch>{{sweep.from, sweep.last, kSliceRecords, kSliceBytes}};
  });
  if (is_read) Slice();
  next_us_ = now.mono_us + ReadTicket::kPollUs;
}

void FlushSweep::Slice() {
  if (!replica_->snapshots_.empty()) return;  // they may be older than the flush
  Sweep& sweep = sweeps_.back();
  const auto before_drop = [this](const Position& position, const ScannedRecord& met) {
    if (IsHint(position)) replica_->CountHint(position, met.ByteSize(), 0);
    if (IsHint(position) || !replica_->IsStrict(met)) return true;
    // A strict database wipes its own slot, but not those of an earlier layout.
    return keys_.SlotOfAll(met.LeafShare().db).value_or(position.slot) != position.slot;
  };
  std::vector<Position> outliving;
  const auto on_kept = [&](const Position& position, ScannedRecord& met) {
    const Object& outline = *met.Outline();
    const bool has_flushed = MayHaveFlushed(outline, sweep.flushed_before) ||
                             HasFlushedString(outline, sweep.flushed_before);
    if (has_flushed && !IsHint(position) && !replica_->IsStrict(met)) outliving.push_back(position);
  };
  const bool has_more = SweepFlushed(
      replica_->engine_, sweep.db, sweep.flushed_before, kSliceRecords, &sweep.from, sweep.last,
      SliceTimer(stopwatch_), before_drop, sweep.had_other_layout ? &keys_ : nullptr, on_kept);
  for (const Position& position : outliving) DropFlushedAt(position, sweep.flushed_before);
  if (has_more) return;
  replica_->since_flush()->End(sweep.db);
  // Hints for a node that is full or away would keep their room.
  if (!IsHint(sweep.last) && replica_->hints().records() != 0) {
    sweep.from = HintPosition(0, {sweep.first_slot, 0, 0});
    sweep.last = HintPosition(UINT64_MAX, sweep.last);
    return;
  }
  sweeps_.pop_back();
  if (sweeps_.empty()) replica_->engine_->NoteSweptFlushes(HashOfFlushes(known_));
}

void FlushSweep::DropFlushedAt(const Position& position, uint64_t flushed_before) {
  const auto record = replica_->RecordAt(position);
  if (!record) return;
  const KeyRef key{position, record->key.db, record->key.bytes};
  StoredVersion version;
  if (!replica_->Load(key, &version) || version.hash == 0) return;
  Object& object = version.object;
  if (!DropFlushed(flushed_before, replica_->notes_removals_, &object)) return;
  const bool is_emptied = DropDeadBytes(&object, {0, flushed_before});
  const uint64_t hash = VersionHash(position, object);
  if (hash != version.hash) {
    replica_->Store(key, object, hash, version.mark, version);
  } else if (is_emptied) {
    replica_->Store(key, object, hash, version.mark, {});
  }
}

}  // namespace cartwheel
