#include "cluster/search/kept_index.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/work_meter.h"
#include "storage/collection/liveness.h"

namespace cartwheel::searching {
namespace {

// From this length on, each turn indexes as many keys as it has changed.
constexpr size_t kLongBacklog = 4096;
// Only a frozen index or a slow disk gets so far. A new build then replaces the backlog.
constexpr size_t kMostBacklog = 1 << 20;
constexpr int64_t kLeastRetryPauseUs = 1'000'000;
constexpr int64_t kMostRetryPauseUs = 60'000'000;
constexpr size_t kKeysAtOnce = 128;
constexpr size_t kWarmedBytes = 2 << 20;

bool HoldsExpired(const Object& object, int64_t wall_ms) {
  const auto has_passed = [wall_ms](int64_t at_ms) { return at_ms != 0 && at_ms <= wall_ms; };
  return object.elements && object.elements->HasValue() &&
         (has_passed(KeyExpiryOf(object)) || has_passed(object.elements->FirstDeadline()));
}

}  // namespace

KeptIndex::KeptIndex(NodeContext* context, RetiredIndexes* retired, uint32_t db,
                     SharedDefinition definition, bool is_inherited)
    : context_(context),
      retired_(retired),
      db_(db),
      definition_(std::move(definition)),
      is_inherited_(is_inherited) {
  view_.flushed_before = context_->state->FlushedBefore(db_);
  Rebuild();
}

void KeptIndex::Note(const Position& position, std::string_view key) {
  if (overflow_) {
    overflow_->has_changed = true;
  } else if (backlog_.try_emplace(position, key).second) {
    order_.push_back(position);
  }
}

bool KeptIndex::OnDrop(const Position& position) {
  expired_.erase(position);
  if (reading_ && reading_->position == position) Note(position, reading_->key);
  if (overflow_) overflow_->has_changed = true;
  const auto row = rows_->Find(position);
  if (row) Note(position, row->key);
  return row.has_value();
}

void KeptIndex::Clear() {
  if (reading_) rows_->GiveUp(std::move(reading_->put));
  if (rows_) {
    retired_->push_back(std::move(rows_));
    plain_->is_void = freezing_->is_void = true;
  }
  rows_ = std::make_unique<SearchIndex>(definition_);
  plain_ = std::make_shared<Lease>();
  freezing_ = std::make_shared<Lease>();
  failures_.clear();
  backlog_.clear();
  order_.clear();
  expired_.clear();
  reading_.reset();
  document_ = {};
  next_.reset();
  overflow_.reset();
  is_built_ = false;
  left_ = warm_bytes_ = warm_keys_ = 0;
}

void KeptIndex::Rebuild() {
  Clear();
  const std::optional<uint16_t> slot = context_->state->settings.keys.SlotOfAll(db_);
  last_ = {slot.value_or(kSlotCount - 1), UINT64_MAX, UINT64_MAX};
  if (context_->replica.sums().CountKeys(db_, 0, kSlotCount - 1).keys != 0)
    next_ = Position{slot.value_or(0), 0, 0};
}

void KeptIndex::Follow(const View& view, uint64_t room, int64_t now_us) {
  // A new try needs a tenth more room, or a search after a change.
  const bool may_fit = overflow_ && (room - room / 10 > overflow_->room ||
                                     (std::exchange(is_awaited_, false) && overflow_->has_changed &&
                                      now_us >= overflow_->retry_us));
  if (may_fit || view.flushed_before != view_.flushed_before || order_.size() > kMostBacklog) {
    CODE_PROBE(context_, "search/index-built-again");
    Rebuild();
  }
  if (view.wall_ms < expired_ms_) {
    for (const auto& [position, key] : std::exchange(expired_, {})) Note(position, key);
    expired_ms_ = 0;
  }
  view_ = view;
}

std::optional<IndexedKey> KeptIndex::ExpiredRow() const {
  const std::optional<IndexedKey> row = rows_->FirstToExpire();
  return row && row->until_ms <= view_.wall_ms ? row : std::nullopt;
}

void KeptIndex::Work(Turn* turn, const View& view, uint64_t room) {
  Follow(view, room, turn->step.now.mono_us);
  CHECK(order_.size() == backlog_.size());
  // A search and a build both go on only when the backlog is empty.
  const size_t most = is_awaited_ || !is_built_ ? left_ : std::max(left_, kLongBacklog);
  size_t owed = order_.size() - std::min(order_.size(), most);
  while (!overflow_ && freezing_.use_count() == 1 && !rows_->is_held() && !IsCurrent() &&
         (owed > 0 || turn->MayWork())) {
    if (const auto row = order_.empty() && !reading_ ? ExpiredRow() : std::nullopt) {
      CODE_PROBE(context_, "search/row-expires");
      Note(row->position, row->key);
    }
    const uint64_t work = turn->work;
    if (reading_) {
      ReadOn(turn, owed > 0);
    } else if (!(order_.empty() ? WalkOn(turn) : IndexFirst(turn))) {
      turn->WakeIn(ReadTicket::kPollUs);
      break;
    }
    if (owed > 0) {
      --owed;
      turn->work = work;
      turn->timer = SliceTimer(context_->options.stopwatch);
    }
    if (bytes() <= room) continue;
    Clear();
    overflow_ = {room, turn->step.now.mono_us + retry_pause_us_};
    retry_pause_us_ = std::clamp(2 * retry_pause_us_, kLeastRetryPauseUs, kMostRetryPauseUs);
    turn->step.effects->log.push_back(
        {LogLevel::kWarning, "a search index of database " + std::to_string(db_) +
                                 " has outgrown its memory: raise maxmemory or the container's "
                                 "limit, or drop an index"});
  }
  left_ = order_.size();
  if (!IsCurrent()) return;
  is_built_ = true;
  long_readings_ = 0;
  retry_pause_us_ = 0;
  is_awaited_ = false;
}

bool KeptIndex::WalkOn(Turn* turn) {
  Replica& replica = context_->replica;
  if (warm_bytes_ == 0 && replica.MayBeCold()) {
    const auto ahead = [this] {
      return std::vector<Stretch>{{*next_, last_, UINT32_MAX, kWarmedBytes}};
    };
    if (!walk_ticket_.IsReady(replica.disk_reads(), ahead)) return false;
    warm_bytes_ = kWarmedBytes;
  }
  const bool was_warmed = warm_bytes_ != 0;
  std::vector<Position> damaged;
  WalkBudget budget{kKeysAtOnce * WalkBudget::kPassedBytes, turn->timer};
  const auto stop =
      replica.Walk(*next_, last_, &budget, [&](const Position& at, ScannedRecord& met) {
        if (was_warmed && warm_bytes_ == 0) return false;
        warm_bytes_ -= std::min(warm_bytes_, met.ByteSize());
        turn->Spend(kReadElementWork);
        if (const auto& head = met.Head(); !head) {
          damaged.push_back(at);
        } else if (met.HoldsValueOf(db_) && definition_->Covers(head->key)) {
          Note(at, head->key);
        }
        return true;
      });
  for (const Position& position : damaged) replica.SetAside(position);
  if (stop) next_ = *stop;
  return stop.has_value();
}

bool KeptIndex::IsFirstInMemory() {
  if (warm_keys_ != 0 || !context_->replica.IsCold(order_.front(), Reach::kOutline)) return true;
  const size_t count = std::min(order_.size(), kKeysAtOnce);
  const bool is_read = keys_ticket_.IsReady(context_->replica.disk_reads(), [&] {
    std::vector<Stretch> records;
    records.reserve(count);
    for (size_t i = 0; i < count; ++i) records.push_back(Stretch::Of(order_[i]));
    return records;
  });
  if (is_read) warm_keys_ = count;
  return is_read;
}

bool KeptIndex::IndexFirst(Turn* turn) {
  if (!IsFirstInMemory()) return false;
  warm_keys_ -= std::min<size_t>(warm_keys_, 1);
  const Position position = order_.front();
  order_.pop_front();
  const std::string key = std::move(backlog_.extract(position).mapped());
  StoredVersion version;
  // A record that was set aside counts as none, because this node is behind until it is back.
  const auto loaded = context_->replica.Load({position, db_, key}, &version, {.all = true});
  BeginSearchDocument(*definition_, version.object, view_, &document_);
  if (document_.state == DocumentState::kInterrupted ||
      (!loaded && loaded.error().code == ErrorCode::kIo)) {
    document_.long_texts = {};
    Note(position, key);
    return false;
  }
  turn->Spend(kCommandWork + document_.work);
  if (document_.state != DocumentState::kAbsent) use.last_us = turn->step.now.mono_us;
  if (rows_->IsLongPut(position, document_)) {
    BeginLongPut(position, key);
  } else {
    constexpr size_t kMostKeptCellBytes = 1 << 20;
    const uint64_t failed = rows_->counts().failed;
    turn->Spend(rows_->Put(position, key, document_));
    NoteFailures(position.slot, failed);
    if (document_.cells.capacity() > kMostKeptCellBytes) std::string().swap(document_.cells);
  }
  if (HoldsExpired(version.object, view_.wall_ms)) {
    expired_[position] = key;
    expired_ms_ = view_.wall_ms;
  } else {
    expired_.erase(position);
  }
  return true;
}

void KeptIndex::BeginLongPut(const Position& position, const std::string& key) {
  ++long_readings_;
  reading_ = {position, key, rows_->counts().failed, document_.long_texts.bytes(), nullptr};
  reading_->put = std::make_unique<LongWork>(
      [rows = rows_.get(), position, key,
       document = std::exchange(document_, {})](WorkMeter* meter) mutable {
        EndSearchDocument(*rows->definition(), meter, &document);
        if (!meter->stopped()) rows->Put(position, key, document, meter);
      });
}

void KeptIndex::ReadOn(Turn* turn, bool is_owed) {
  // Otherwise writers of long texts could outrun the slices, and a search would wait for ever.
  constexpr size_t kMostSlicedReadings = 4;
  const bool must_end = is_owed && long_readings_ > kMostSlicedReadings;
  do {
    turn->Spend(LongWork::kStepWork);
    if (!reading_->put->Step()) continue;
    NoteFailures(reading_->position.slot, reading_->failed);
    reading_.reset();
  } while (must_end && reading_);
}

void KeptIndex::NoteFailures(uint16_t slot, uint64_t failed) {
  if (rows_->counts().failed == failed) return;
  failures_[slot] += rows_->counts().failed - failed;
  if (failures_[slot] == 0) failures_.erase(slot);
}

LocalIndexStatus KeptIndex::Status() const {
  uint32_t permille = is_built_ || overflow_ ? 1000 : 999;
  if (next_) {
    permille = context_->state->settings.keys.SlotOfAll(db_)
                   ? next_->fine_leaf() * 1000 / kFineLeavesPerSlot
                   : next_->leaf() * 1000 / kLeafCount;
  }
  const IndexCounts& counts = rows_->counts();
  return {db_,
          definition_->name,
          counts.documents,
          order_.size(),
          {counts.failed, counts.terms, counts.records, bytes(), permille, is_past_memory(),
           counts.last_failure, counts.last_failed_key}};
}

}  // namespace cartwheel::searching
