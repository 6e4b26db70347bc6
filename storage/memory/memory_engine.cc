#include "storage/memory/memory_engine.h"

#include <algorithm>
#include <utility>

namespace cartwheel {
namespace {

// An entry, and its share of the spare room. The test CountsWhatTheAllocatorHolds measures this.
constexpr uint64_t kMapBytesPerRecord = 30;
constexpr size_t kSpareBuffers = 256;
constexpr size_t kLookedAheadAtOnce = 32;

// An open record changes its size in place, so it does not count.
uint64_t ReservedBytes(const Position& position, const HeldRecord& record) {
  if (record.Is(HeldRecord::kOfClient) || record.Is(HeldRecord::kOpen) || IsHint(position))
    return 0;
  return record.held() + kMapBytesPerRecord;
}

}  // namespace

// Allocates the tables now, so that they count as memory that an empty node needs.
MemoryEngine::MemoryEngine(MemoryOptions options) : options_(options) {
  leaves_.SetSum(0, 0);
  leaves_.SetRecords(0, 0);
  leaves_.SetCount(0, 0, 0);
  expiring_.Add(0, 0, 0);
}

MemoryEngine::Map::Place MemoryEngine::Locate(const Position& position) {
  if (!memo_.has_value() || memo_->position != position) {
    memo_ = Memo{position, records_.LowerBound(position)};
  }
  return memo_->place;
}

Result<std::optional<Found>> MemoryEngine::Get(const Position& position) {
  const HeldRecord* record = Find(position);
  if (record == nullptr) return std::nullopt;
  if (record->Is(HeldRecord::kOpen)) {
    return Found{.image = Encoded(position, *record->open()), .sequence = 0};
  }
  if (!record->Is(HeldRecord::kPacked)) return Found{.image = record->bytes(), .sequence = 0};
  if (!IsShown(position)) {
    if (unpacked_used_ == unpacked_.size()) unpacked_.emplace_back();
    packer_.ImageOf(position, *record, &unpacked_[unpacked_used_]);
    ShownAt(position) = {position, turn_, unpacked_used_++};
  }
  return Found{.image = unpacked_[ShownAt(position).buffer], .sequence = 0};
}

// One pass for each place in memory that a look-up visits, so that the cache misses overlap.
[[gnu::flatten]] void MemoryEngine::LookAhead(std::span<const Position> positions) const {
  std::array<const HeldRecord*, kLookedAheadAtOnce> found;
  while (positions.size() > 1) {
    const auto group = positions.first(std::min(positions.size(), found.size()));
    positions = positions.subspan(group.size());
    for (const Position& position : group) records_.PrefetchSlot(position.slot);
    for (const Position& position : group) records_.PrefetchEntries(position);
    for (size_t i = 0; i < group.size(); ++i) {
      found[i] = records_.Find(group[i]);
      // A missing key is usually written next.
      found[i] != nullptr ? found[i]->PrefetchHead() : leaves_.Prefetch(group[i]);
    }
    for (size_t i = 0; i < group.size(); ++i) {
      if (found[i] != nullptr) found[i]->PrefetchRest();
    }
  }
}

const Bytes& MemoryEngine::Encoded(const Position& position, const OpenRecord& open) {
  Bytes& image = encoded_[position];
  if (image.empty()) image = open.Encode();
  return image;
}

Bytes MemoryEngine::Share(const Position& position) {
  const HeldRecord* const record = Find(position);
  if (record == nullptr) return {};
  return record->Is(HeldRecord::kOpen) ? Encoded(position, *record->open()) : record->Share();
}

std::optional<uint64_t> MemoryEngine::PutOpen(const Position& position, OpenRecord&& record) {
  const size_t bytes = ByteSize(record.object);
  if (!KeepsOpen(FindOpen(position) != nullptr ? 2 * bytes : bytes)) return std::nullopt;
  const RecordHead head = record.head();
  const DueTimes due = DueOf(record.object);
  return Store(position, head, due, HeldRecord::Open(std::move(record)));
}

Loan MemoryEngine::Lend(const Position& position) {
  HeldRecord* const held = Find(position);
  return {held->open(), DueOf(held->open()->object), held->held()};
}

std::optional<uint64_t> MemoryEngine::Commit(const Position& position, const Loan& loan,
                                             const Edited& edited) {
  OpenRecord& record = *loan.record;
  if (!KeepsOpen(2 * ByteSize(record.object))) return std::nullopt;
  const RecordHead old = record.head();
  record.version_hash = edited.version_hash;
  record.mark = edited.mark;
  const DueTimes due = DueOf(record.object);
  new_due_.Lower(due);
  due_.Replace(position, loan.due, due);
  expiring_.Note(position, old, loan.due, -1);
  expiring_.Note(position, record.head(), due, 1);
  leaves_.Replace(position, old, record.head());
  // As after a Put, the caller notes the expiry anew.
  HeldRecord* const held = Find(position);
  evictor_.Count(position.slot, *held, -1);
  held->Clear(HeldRecord::kExpires);
  evictor_.Count(position.slot, *held, 1);
  TakeBack(position, loan);
  return ++applied_;
}

void MemoryEngine::TakeBack(const Position& position, const Loan& loan) {
  const size_t held = Find(position)->held();
  held_bytes_ += held - loan.bytes;
  encoded_.erase(position);
  if (oversized_ == position) oversized_.reset();
  if (options_.max_bytes != 0 && held >= options_.max_bytes) oversized_ = position;
}

Result<void> MemoryEngine::Flush() {
  remains_.FreeSome();
  encoded_.clear();
  if (unpacked_.size() > kSpareBuffers) unpacked_.resize(kSpareBuffers);
  unpacked_used_ = 0;
  ++turn_;
  memo_.reset();
  return {};
}

// An expired value keeps its hash. Any other drop that is no eviction usually belongs to a flush.
bool MemoryEngine::IsLazy(const Position& position, const RecordHead& old,
                          const RecordHead& next) const {
  if (end_ && end_->first == position) return end_->second ? lazy_.expire : lazy_.user_del;
  if (next.version_hash == 0) return victim_ == position ? lazy_.eviction : lazy_.user_flush;
  if (next.has_value) return lazy_.server_del;
  return next.version_hash == old.version_hash ? lazy_.expire : lazy_.user_del;
}

DueTimes MemoryEngine::Retire(const Position& position, const HeldRecord& record,
                              const RecordHead& next, size_t shared) {
  const OpenRecord* const open = record.open();
  if (open != nullptr) encoded_.erase(position);
  std::string buffer;
  const bool is_shown = IsShown(position);
  const size_t shown = ShownAt(position).buffer;
  const std::string_view image =
      is_shown ? unpacked_[shown] : packer_.ImageOf(position, record, &buffer);
  const RecordHead old = open != nullptr ? open->head() : HeadOf(image);
  leaves_.Replace(position, old, next);
  const size_t held = record.held();
  const bool frees_much =
      open != nullptr ? held >= shared + Bytes::kLarge : image.size() >= Bytes::kLarge;
  // Under a bound the memory must be free at once.
  if (open != nullptr && shared == 0 && options_.max_bytes == 0)
    remains_.Add(*open->object.elements);
  if (frees_much && IsLazy(position, old, next)) ++lazily_freed_;
  // The image has ended with its record, so its buffer is free.
  if (is_shown) ShownAt(position).turn = 0;
  if (is_shown && shown + 1 == unpacked_used_) --unpacked_used_;
  held_bytes_ -= held;
  reserved_bytes_ -= ReservedBytes(position, record);
  dead_ -= record.Is(HeldRecord::kDead) ? 1 : 0;
  evictor_.Count(position.slot, record, -1);
  if (oversized_ == position) oversized_.reset();
  DueTimes due;
  if (!due_.empty()) due = open != nullptr ? DueOf(open->object) : DueOf(image);
  expiring_.Note(position, old, due, -1);
  return due;
}

uint64_t MemoryEngine::Store(const Position& position, const RecordHead& head, const DueTimes& due,
                             HeldRecord&& record) {
  new_due_.Lower(due);
  expiring_.Note(position, head, due, 1);
  const auto place = Locate(position);
  const size_t held = record.held();
  if (!IsHint(position) && head.db < options_.evictable_dbs) record.Set(HeldRecord::kOfClient);
  if (!head.has_value) record.Set(HeldRecord::kDead);
  held_bytes_ += held;
  reserved_bytes_ += ReservedBytes(position, record);
  dead_ += head.has_value ? 0 : 1;
  evictor_.Count(position.slot, record, 1);
  HeldRecord* const old = records_.At(place, position);
  record.set_use(old == nullptr || old->Is(HeldRecord::kDead) ? evictor_.FirstUse() : old->use());
  if (old != nullptr) {
    const size_t shared = record.Is(HeldRecord::kOpen) ? held : 0;
    due_.Replace(position, Retire(position, *old, head, shared), due);
    *old = std::move(record);
  } else {
    leaves_.Replace(position, {}, head);
    due_.Replace(position, {}, due);
    memo_ = Memo{position, records_.Insert(place, position, std::move(record))};
    hints_ += IsHint(position) ? 1 : 0;
  }
  if (options_.max_bytes != 0 && held >= options_.max_bytes) oversized_ = position;
  leaves_.Refine(*this);
  return ++applied_;
}

uint64_t MemoryEngine::Drop(const Position& position) {
  const auto place = Locate(position);
  if (const HeldRecord* old = records_.At(place, position); old != nullptr) {
    due_.Replace(position, Retire(position, *old, {}), {});
    records_.Erase(place, position);
    hints_ -= IsHint(position) ? 1 : 0;
    memo_.reset();
  }
  end_.reset();
  return ++applied_;
}

Result<void> MemoryEngine::Scan(const Position& first, const Position& last,
                                const Visitor& visit) const {
  std::string buffer;
  for (auto cursor = records_.Seek(first, last.slot); cursor.valid(); cursor.Next()) {
    const Position position = cursor.position();
    if (position > last) break;
    ScannedRecord met(packer_.ImageOf(position, cursor.value(), &buffer), cursor.value().open());
    if (!visit(position, met)) break;
  }
  return {};
}

bool MemoryEngine::Full() const { return IsOver() && !CanEvict(); }

// The room is for the writes that are under way until the peers know that this node is full.
bool MemoryEngine::HasSpareRoom() const {
  constexpr uint64_t kLeastSpareBytes = 1 << 20;
  return memory_bytes() < options_.max_bytes + std::max(options_.max_bytes / 32, kLeastSpareBytes);
}

void MemoryEngine::Touch(const Position& position) {
  if (HeldRecord* record = Find(position)) record->set_use(evictor_.NextUse(record->use()));
}

KeyUse MemoryEngine::UseOf(const Position& position) {
  const HeldRecord* record = Find(position);
  return record == nullptr ? KeyUse() : evictor_.Describe(record->use());
}

void MemoryEngine::SetUse(const Position& position, KeyUse use) {
  if (HeldRecord* record = Find(position)) record->set_use(evictor_.NoteOf(use));
}

// The bound moves with the buffers of clients and peers.
bool MemoryEngine::HasRoomFor(uint64_t bytes) const {
  const uint64_t margin = options_.max_bytes / 32;
  return options_.max_bytes == 0 || memory_bytes() + bytes + margin < options_.max_bytes;
}

void MemoryEngine::NoteExpiry(const Position& position) {
  HeldRecord* record = Find(position);
  CHECK(record != nullptr);
  evictor_.Count(position.slot, *record, -1);
  record->Set(HeldRecord::kExpires);
  evictor_.Count(position.slot, *record, 1);
}

std::optional<Position> MemoryEngine::NextVictim() {
  if (!IsOver() || !CanEvict()) return std::nullopt;
  // Evict an oversized record first: evicting all other keys would not make room for it.
  const HeldRecord* oversized = oversized_ ? Find(*oversized_) : nullptr;
  victim_ = oversized != nullptr && evictor_.MayEvict(*oversized) ? *oversized_ : evictor_.Choose();
  leaves_.Prefetch(*victim_);
  return victim_;
}

uint64_t MemoryEngine::memory_bytes() const {
  return held_bytes_ + records_.size() * kMapBytesPerRecord + due_.held();
}

EngineStats MemoryEngine::stats() const {
  EngineStats stats;
  stats.records = records_.size() - hints_;
  stats.memory_bytes = memory_bytes();
  stats.tombstones = dead_;
  stats.reserved_bytes = reserved_bytes_;
  return stats;
}

}  // namespace cartwheel
