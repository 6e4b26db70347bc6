#include "tests/simulation/world/sim_engine.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "storage/leaf_table.h"
#include "storage/record.h"

namespace cartwheel::sim {

Result<std::optional<Found>> SimEngine::Get(const Position& position) {
  const auto it = contents_.records.find(position);
  if (it == contents_.records.end()) return std::optional<Found>();
  const Stored& stored = it->second;
  return std::optional<Found>(Found{stored.image, stored.sequence, !stored.written.empty()});
}

Result<std::optional<Found>> SimEngine::Peek(const Position& position) {
  auto record = pages_ && !open_.contains(position) ? pages_->Reopen(position) : std::nullopt;
  if (!record) return Get(position);
  record->sequence = contents_.records.at(position).sequence;
  open_[position] = *std::move(record);
  return Found{.image = {}, .sequence = open_[position].sequence, .is_open = true};
}

PageCache* SimEngine::page_cache() {
  if (!cold_) return nullptr;
  if (!pages_) pages_.emplace(this, cold_->Next());
  return pages_->cache().get();
}

void SimEngine::Close(const Position& position) {
  open_.erase(position);
  if (pages_) pages_->NoteWritten(position);
}

void SimEngine::KeepOpen(const Position& position, OpenRecord&& record) {
  if (cold_ && FileOf(record) == nullptr) CHECK(PageIfLarge(pages_->cache(), position, 0, &record));
  open_[position] = std::move(record);
}

uint64_t SimEngine::Put(const Position& position, std::string_view given) {
  if (observer_) observer_(position, given);
  std::string image(given);
  Close(position);
  if (mutation_) image = mutation_(position, std::move(image));
  const auto [it, fresh] = contents_.records.try_emplace(position);
  ++applied_;
  undo_.push_back({applied_, position, fresh ? std::nullopt : std::optional(it->second)});
  if (!fresh) Account(position, it->second.whole(), false);
  Account(position, image, true);
  it->second = {std::move(image), applied_};
  return applied_;
}

const OpenRecord* SimEngine::FindOpen(const Position& position) {
  const auto it = open_.find(position);
  return it == open_.end() ? nullptr : &it->second;
}

std::optional<uint64_t> SimEngine::PutOpen(const Position& position, OpenRecord&& record) {
  const OpenRecord* const old = FindOpen(position);
  if (old == nullptr && !opens_at_write_) return std::nullopt;
  if (FileOf(record) != (old != nullptr ? FileOf(*old) : nullptr)) return std::nullopt;
  auto stored = DecodeOpenRecord(old != nullptr ? std::string(Written(position)) : record.Encode());
  if (old != nullptr) {
    std::string change;
    CHECK(EncodeChange(*old, record, SIZE_MAX, &change));
    CHECK(stored && ApplyChange(change, &*stored));
  }
  CHECK(stored && stored->object == record.object);
  if (FileOf(record) != nullptr) record.object.elements->Succeed(*old->object.elements);
  record.sequence = Put(position, stored->Encode());
  KeepOpen(position, std::move(record));
  return applied_;
}

OpenRecord SimEngine::Replayed(const Position& position, const Object& object,
                               const Edited& edited) {
  std::string change;
  EncodeChange(object, edited, &change);
  auto stored = DecodeOpenRecord(std::string(Written(position)));
  CHECK(stored && ApplyChange(change, &*stored));
  CHECK(stored->object == object);
  CHECK(VersionHash(position, stored->object) == edited.version_hash);
  return *std::move(stored);
}

uint64_t SimEngine::PutEdited(const Position& position, std::string_view image,
                              const Object& object, const Edited& edited) {
  if (mutation_ || edited.journal->HasNewActor(*object.elements)) return Put(position, image);
  return Put(position, Replayed(position, object, edited).Encode());
}

std::optional<uint64_t> SimEngine::Commit(const Position& position, const Loan& loan,
                                          const Edited& edited) {
  OpenRecord& record = *loan.record;
  if (edited.journal->HasNewActor(*record.object.elements) || full_) return std::nullopt;
  const OpenRecord stored = Replayed(position, record.object, edited);
  record.version_hash = edited.version_hash;
  record.mark = edited.mark;
  // Put would close the record, and its borrower still refers to it.
  auto lent = open_.extract(position);
  record.sequence = Put(position, stored.Encode());
  open_.insert(std::move(lent));
  if (cold_ && FileOf(record) == nullptr) CHECK(PageIfLarge(pages_->cache(), position, 0, &record));
  return applied_;
}

void SimEngine::TakeBack(const Position& position, const Loan& loan) {
  const auto stored = DecodeOpenRecord(std::string(Written(position)));
  CHECK(stored && stored->object == loan.record->object);
  // Its copied pages need a checkpoint.
  if (pages_) pages_->NoteWritten(position);
}

uint64_t SimEngine::Drop(const Position& position) {
  Close(position);
  const auto it = contents_.records.find(position);
  ++applied_;
  if (it == contents_.records.end()) return applied_;
  Account(position, it->second.whole(), false);
  if (!it->second.written.empty()) {
    dropped_damaged_ = true;
  } else if (drop_observer_) {
    drop_observer_(position, it->second.image);
  }
  undo_.push_back({applied_, position, std::move(it->second)});
  contents_.records.erase(it);
  return applied_;
}

Result<void> SimEngine::Flush() {
  written_ = applied_;
  if (pages_) pages_->EndTurn(&open_);
  return {};
}

Sequences SimEngine::sequences() const {
  return {applied_, policy_ == SyncPolicy::kAlways ? synced_ : written_, synced_};
}

Result<void> SimEngine::Scan(const Position& first, const Position& last,
                             const Visitor& visit) const {
  for (auto it = contents_.records.lower_bound(first);
       it != contents_.records.end() && it->first <= last; ++it) {
    const auto open = open_.find(it->first);
    ScannedRecord met =
        open == open_.end() ? ScannedRecord(it->second.image) : ScannedRecord({}, &open->second);
    if (!visit(it->first, met)) break;
  }
  return {};
}

uint64_t SimEngine::CountConflicts() const {
  uint64_t count = 0;
  contents_.due.Scan(DueKind::kConflict, {}, [&count](const Due&, bool) { return ++count > 0; });
  return count;
}

Result<void> SimEngine::ScanDue(DueKind kind, const Due& after, const DueVisitor& visit) const {
  contents_.due.Scan(kind, after, visit);
  return {};
}

uint64_t SimEngine::SumOfLeaves(uint32_t first, uint32_t end) const {
  const uint32_t slot = first / kBucketsPerSlot;
  if (first >= end || ((end - 1) / kBucketsPerSlot == slot && !contents_.used_slots[slot]))
    return 0;
  uint64_t sum = 0;
  for (auto it = contents_.leaf_sums.lower_bound(first);
       it != contents_.leaf_sums.end() && it->first < end; ++it) {
    sum += it->second;
  }
  return sum;
}

std::optional<uint64_t> SimEngine::SumOfFineLeaves(uint16_t slot, uint32_t first,
                                                   uint32_t end) const {
  if (!contents_.fine_slots[slot]) return std::nullopt;
  uint64_t sum = 0;
  for (auto it = contents_.records.lower_bound({slot, uint64_t{first} << 48, 0});
       it != contents_.records.end() && it->first.slot == slot && it->first.fine_leaf() < end;
       ++it) {
    sum += HeadOf(it->second.whole()).version_hash;
  }
  return sum;
}

KeyCount SimEngine::CountKeys(uint32_t db, uint16_t first, uint16_t last) const {
  KeyCount count;
  for (uint32_t slot = first; slot <= last; ++slot) {
    if (!contents_.used_slots[slot]) continue;
    const auto it = contents_.value_counts.find(uint64_t{db} << 16 | slot);
    count.keys += it == contents_.value_counts.end() ? 0 : it->second;
  }
  return count;
}

EngineStats SimEngine::stats() const {
  EngineStats stats;
  stats.records = contents_.records.size() - contents_.hints - contents_.notes;
  stats.syncs = syncs_;
  return stats;
}

void SimEngine::MarkSynced(uint64_t sequence) {
  CHECK(sequence <= written_);
  synced_ = std::max(synced_, sequence);
  ++syncs_;
  while (!undo_.empty() && undo_.front().sequence <= synced_) undo_.pop_front();
}

std::optional<Position> SimEngine::Flip(uint64_t choice) {
  std::vector<Position> whole;
  for (const auto& [position, stored] : contents_.records) {
    if (stored.sequence <= synced_ && stored.written.empty()) whole.push_back(position);
  }
  if (whole.empty()) return std::nullopt;
  const Position position = whole[choice % whole.size()];
  Flip(position, choice / whole.size(), static_cast<int>(choice >> 60) % 8);
  return position;
}

void SimEngine::Flip(const Position& position, uint64_t offset, int bit) {
  Stored& stored = contents_.records.at(position);
  stored.written = stored.image;
  Close(position);
  char& byte = stored.image[offset % stored.image.size()];
  byte = static_cast<char>(byte ^ 1 << bit);
  CHECK(!RecordIntact(stored.image));
}

std::string_view SimEngine::Written(const Position& position) const {
  const auto it = contents_.records.find(position);
  return it == contents_.records.end() ? std::string_view() : std::string_view(it->second.whole());
}

std::string_view SimEngine::OnDisk(const Position& position) const {
  const auto first = std::find_if(undo_.begin(), undo_.end(),
                                  [&](const Undo& undo) { return undo.position == position; });
  if (first == undo_.end()) return Written(position);
  return first->old ? std::string_view(first->old->whole()) : std::string_view();
}

bool SimEngine::IsDamaged(const Position& position) const {
  const auto it = contents_.records.find(position);
  return it != contents_.records.end() && !it->second.written.empty();
}

bool SimEngine::HasDamaged() const {
  return std::any_of(contents_.records.begin(), contents_.records.end(),
                     [](const auto& record) { return !record.second.written.empty(); });
}

std::vector<std::string> SimEngine::Crash(Loss loss,
                                          const std::function<bool(uint16_t)>& gives_away) {
  std::vector<std::pair<Position, std::string>> for_others;
  for (const auto& [position, stored] : contents_.records) {
    if (IsNote(position)) continue;
    if (IsHint(position) || (gives_away && gives_away(position.slot))) {
      for_others.emplace_back(position, stored.whole());
    }
  }
  const uint64_t kept = loss == Loss::kNothing ? written_ : synced_;
  while (!undo_.empty() && undo_.back().sequence > kept) {
    Undo& undo = undo_.back();
    const auto it = contents_.records.find(undo.position);
    if (it != contents_.records.end()) Account(undo.position, it->second.whole(), false);
    if (undo.old) {
      Account(undo.position, undo.old->whole(), true);
      contents_.records[undo.position] = *std::move(undo.old);
    } else if (it != contents_.records.end()) {
      contents_.records.erase(it);
    }
    undo_.pop_back();
  }
  if (loss == Loss::kAll) contents_ = {};
  if (loss == Loss::kSinceCopy || loss == Loss::kLog) contents_ = copy_;
  std::vector<std::string> lost;
  for (auto& [position, image] : for_others) {
    if (Written(position) != image) lost.push_back(std::move(image));
  }
  // Before it serves, the node replays the surviving writes from the log and syncs them.
  undo_.clear();
  open_.clear();
  pages_.reset();
  new_due_ = {};
  for (auto& [position, stored] : contents_.records) {
    stored.sequence = 0;
    if (!IsHint(position)) new_due_.Lower(DueOf(stored.whole()));
  }
  applied_ = written_ = synced_ = wanted_ = 0;
  return lost;
}

void SimEngine::Account(const Position& position, std::string_view image, bool add) {
  const auto record = ParseRecord(image);
  CHECK(record.has_value());
  if (IsHint(position)) {
    (IsNote(position) ? contents_.notes : contents_.hints) += add ? 1 : -1;
    return;
  }
  const DueTimes due = DueOf(image);
  contents_.due.Replace(position, add ? DueTimes() : due, add ? due : DueTimes());
  if (add) new_due_.Lower(due);
  contents_.used_slots.set(position.slot);
  uint64_t& sum = contents_.leaf_sums[position.leaf()];
  sum += add ? record->version_hash : -record->version_hash;
  if (record->has_value) {
    uint64_t& count = contents_.value_counts[uint64_t{record->db} << 16 | position.slot];
    count += add ? 1 : -1;
    if (count >= kManyValues) contents_.fine_slots.set(position.slot);
  }
}

}  // namespace cartwheel::sim
