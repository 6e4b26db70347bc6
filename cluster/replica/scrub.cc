#include "cluster/replica/scrub.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "storage/collection/paged_record.h"
#include "storage/object_outline.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

PageFile* PageFileOf(const ScannedRecord& met) {
  return met.open() != nullptr ? FileOf(*met.open()) : nullptr;
}

}  // namespace

void Scrub::Tick(const Now& now, Effects* effects) {
  if (now.mono_us < next_us_) return;
  const bool is_read = ticket_.IsReady(replica_->disk_reads(), [this] {
    return std::vector<Stretch>{{from_, LastOfSlice(), kSliceRecords, kSliceBytes, piece_}};
  });
  next_us_ = now.mono_us + 5 * ReadTicket::kPollUs;
  if (is_read) next_us_ = now.mono_us + (Slice(effects) ? kSlicePauseUs : kPassPauseUs);
}

Position Scrub::LastOfSlice() const {
  const uint32_t end =
      IsHint(from_) ? kEngineSlots : std::min<uint32_t>(from_.slot + kSliceSlots, kSlotCount);
  return {static_cast<uint16_t>(end - 1), UINT64_MAX, UINT64_MAX};
}

bool Scrub::Slice(Effects* effects) {
  if (from_ == Position()) {
    unreadable_ = false;
    BeginLeaf({});
  }
  const Position last = LastOfSlice();
  const SliceTimer timer(stopwatch_);
  uint32_t records = 0;
  uint64_t bytes = 0;
  bool cut_short = false;
  const auto scanned =
      replica_->engine_->Scan(from_, last, [&](const Position& position, ScannedRecord& met) {
        const std::string_view image = met.stored_image();
        if (std::exchange(from_, position) != position) piece_ = 0;
        // Judge the leaves that the scan has passed now. A write may enter them before the next
        // slice.
        if (!IsHint(position)) EnterLeaf(position);
        cut_short =
            records == kSliceRecords || bytes >= kSliceBytes || (records > 0 && timer.IsOver());
        if (cut_short) return false;
        const bool is_intact = CheckNextPiece(met);
        cut_short = piece_ != 0;
        if (cut_short) return false;
        ++records;
        bytes += PageFileOf(met) != nullptr ? met.ByteSize() : image.size();
        if (is_intact && Sound(position, met)) return true;
        damaged_.push_back(position);
        judged_ = false;
        return true;
      });
  counters_->scrub_records += records;
  uint32_t next_slot = last.slot + 1U;
  if (!scanned) {
    // The scan cannot reach the rest of the slot, so the current leaf is not judged.
    if (!std::exchange(unreadable_, true)) {
      effects->log.push_back({LogLevel::kWarning, fmt::format("scrub: slot {}: {}", from_.slot,
                                                              scanned.error().message)});
    }
    next_slot = from_.slot + uint32_t{1};
    if (!IsHint(from_)) BeginLeaf({static_cast<uint16_t>(next_slot), 0, 0});
  } else if (!cut_short && !IsHint(from_)) {
    EnterLeaf({static_cast<uint16_t>(next_slot), 0, 0});
  }
  Mend(effects);
  if (cut_short) return true;
  from_ = next_slot < kEngineSlots ? Position{static_cast<uint16_t>(next_slot), 0, 0} : Position();
  return next_slot < kEngineSlots;
}

// Returns false if the piece is damaged. `piece_` is 0 again when the record needs no more slices.
bool Scrub::CheckNextPiece(const ScannedRecord& met) {
  const std::string_view image = met.stored_image();
  const size_t index = std::exchange(piece_, 0);
  // The replica learns of a lost page from its file.
  if (PageFile* const file = PageFileOf(met)) {
    piece_ = file->CheckSome(index);
    return true;
  }
  const auto record = HasOutline(image) ? ReadOutline(image) : std::nullopt;
  if (!record || index >= record->CountPieces()) return true;
  if (!met.Fetch(record->Piece(index)) || !record->IsPieceIntact(index)) return false;
  piece_ = (index + 1) % record->CountPieces();
  return true;
}

bool Scrub::Sound(const Position& position, const ScannedRecord& met) {
  // A hint's hash depends on the key's own position, and the hint's position has only part of that.
  const auto has_hash = [&](const Object& object, uint64_t hash) {
    if (IsHint(position)) return true;
    sum_ += hash;
    return VersionHash(position, object) == hash;
  };
  // A record that exists only decoded has no checksum.
  if (const OpenRecord* const open = met.open(); open != nullptr && met.stored_image().empty()) {
    return has_hash(open->object, open->version_hash);
  }
  const auto record = ReadOutline(met.stored_image());
  return record && DecodeOutline(record->outline, &object_) &&
         has_hash(object_, record->version_hash);
}

// Judges the current leaf, and the leaves without records between it and `position`.
void Scrub::EnterLeaf(const Position& position) {
  while (leaf_.last() < position) {
    const bool unchanged = SumOf(replica_->sums(), leaf_) == expected_;
    if (judged_ && unchanged && sum_ != expected_) wrong_.push_back(leaf_.first());
    Position next = leaf_.last();
    next.low = 0;
    if (++next.high == 0) ++next.slot;
    BeginLeaf(PastEmptyLeaves(next, position));
  }
}

// Skips the leaves from `from` towards `position` if they have no sum: most leaves are empty.
// Otherwise returns `from`.
Position Scrub::PastEmptyLeaves(const Position& from, const Position& position) const {
  if (!(from < position)) return from;
  const LeafSums& sums = replica_->sums();
  if (from.slot == position.slot || from.high != 0) {
    const bool same = from.slot == position.slot;
    const uint32_t end = same ? position.fine_leaf() : kFineLeavesPerSlot;
    if (sums.SumOfFineLeaves(from.slot, from.fine_leaf(), end).value_or(1) != 0) return from;
    if (same) return {from.slot, uint64_t{end} << 48, 0};
    return {static_cast<uint16_t>(from.slot + 1), 0, 0};
  }
  const uint64_t sum =
      sums.SumOfLeaves(from.slot * kBucketsPerSlot, position.slot * kBucketsPerSlot);
  return sum == 0 ? Position{position.slot, 0, 0} : from;
}

// Begins a fine leaf if the slot has fine leaves.
void Scrub::BeginLeaf(const Position& first) {
  const LeafSums& sums = replica_->sums();
  leaf_ = Bucket(first, IsHint(first) ? 1 : LeafDepth(sums, first.slot));
  judged_ = true;
  sum_ = 0;
  expected_ = IsHint(first) ? 0 : SumOf(sums, leaf_);
}

// Runs after the scan, because the engine must not change during a scan.
void Scrub::Mend(Effects* effects) {
  for (const Position& position : damaged_) {
    ++counters_->scrub_rot_found;
    replica_->SetAside(position);
  }
  for (const Position& leaf : wrong_) {
    ++counters_->leaf_sums_mended;
    const auto mended = replica_->engine_->Recount(leaf);
    effects->log.push_back(
        {LogLevel::kWarning,
         fmt::format("scrub: slot {}, leaf {}: its sum was wrong: {}", leaf.slot, leaf.high >> 60,
                     mended ? "mended" : mended.error().message)});
  }
  damaged_.clear();
  wrong_.clear();
}

}  // namespace cartwheel
