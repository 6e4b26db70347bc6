#include "storage/lmdb/lmdb_engine.h"

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "base/check.h"
#include "storage/collection/paged_record.h"
#include "storage/lmdb/log/logged_changes.h"
#include "storage/lmdb/tree/paced_writes.h"
#include "storage/lmdb/tree/tree_compression.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

// How often the log tries again on a full disk.
constexpr std::chrono::milliseconds kLogRetry{250};

}  // namespace

Result<std::optional<Found>> LmdbEngine::Get(const Position& position) {
  auto found = layers_.Find(position, false);
  if (RecordDraft* const draft = DraftOf(found)) draft->Finish();
  return found;
}

Result<std::optional<Found>> LmdbEngine::Peek(const Position& position) {
  auto found = layers_.Find(position, true);
  if (DraftOf(found) != nullptr) (*found)->unread = true;
  return found;
}

bool LmdbEngine::Fetch(std::string_view bytes) const {
  if (RecordDraft* const draft = DraftOf(bytes)) draft->FillThrough(bytes);
  return Tree::Fetch(bytes);
}

bool LmdbEngine::Expand(std::string_view stored, std::string* image) const {
  return ExpandRecord(stored, image);
}

bool LmdbEngine::Prepare(const Position& position) {
  if (FindOpen(position) != nullptr) return true;
  const auto found = Peek(position);
  if (!found || !found->has_value() || (*found)->damaged || (*found)->is_open) return true;
  const std::string_view image = (*found)->image;
  if (RecordDraft* const draft = DraftOf(image)) {
    draft->Fill(options_.part_bytes);
    return draft->done();
  }
  return layers_.CopySome(position, image, options_.part_bytes);
}

uint64_t LmdbEngine::ReadAhead(std::vector<Stretch>&& stretches, ReadFor purpose) {
  if (purpose == ReadFor::kBackground && !MayBeCold() && readers_->IsTreeWarm()) return 0;
  std::erase_if(stretches, [this](const Stretch& stretch) {
    return stretch.first == stretch.last && stretch.page == 0 && layers_.IsInMemory(stretch.first);
  });
  return stretches.empty() ? 0 : readers_->Begin(stretches, purpose);
}

void LmdbEngine::Apply(const Position& position, std::string_view image, const DueTimes& due,
                       uint64_t sequence, Image adopted) {
  BeginAging();
  const auto was_damaged = layers_.Set(position, image, due, sequence, std::move(adopted));
  if (!was_damaged) {
    // Without the old record the leaf sums would stay wrong, so Flush must fail.
    if (state_) state_ = std::unexpected(was_damaged.error());
    return;
  }
  if (!*was_damaged) return layers_.leaves()->Refine(*this);
  if (image.empty()) run_notes_.NoteDroppedDamaged();
  // A damaged record no longer shows its share of the sums, so they need a recount.
  if (auto done = Recount(position); !done && state_) state_ = done;
}

// A turn may store its keys in another order than that of its commands. So it is one group.
uint64_t LmdbEngine::Append(const Position& position, std::string_view image) {
  log_->BeginGroup();
  return large_->SequenceOf(log_->Append(position, image));
}

// The parent must be in the log before its renewal, and a large write may still wait.
[[gnu::noinline]] uint64_t LmdbEngine::AppendOrRenew(const Position& position,
                                                     std::string_view image) {
  const bool renews =
      logs_renewals_ && large_->empty() &&
      EncodeLoggedRenewal(position, layers_.FindReplaced(position), image, &change_);
  return renews ? Append(kRenewalPosition, change_) : Append(position, image);
}

[[gnu::flatten, gnu::noinline]] uint64_t LmdbEngine::Write(const Position& position,
                                                           std::string_view image,
                                                           const DueTimes& due) {
  if (image.size() > options_.part_bytes) return WriteLarge(position, RecordDraft(image));
  if (!large_->empty()) large_->Replaced(position);
  const bool was_full = Full();
  const uint64_t sequence =
      image.size() > kLeastRenewedBytes ? AppendOrRenew(position, image) : Append(position, image);
  Apply(position, image, due, sequence);
  if (was_full) AgeOnFullDisk();
  return sequence;
}

[[gnu::noinline]] uint64_t LmdbEngine::WriteLarge(const Position& position, RecordDraft&& draft) {
  if (!large_->empty()) large_->Replaced(position);
  const uint64_t sequence = large_->NextSequence();
  Apply(position, draft.image(), DueOf(draft.image().view()), sequence,
        Image::Adopt(draft.image()));
  large_->Add(position, std::move(draft));
  return sequence;
}

uint64_t LmdbEngine::PutLarge(const Position& position, RecordDraft&& draft) {
  if (draft.image().size() <= options_.part_bytes) return Put(position, draft.Finish());
  return WriteLarge(position, std::move(draft));
}

void LmdbEngine::FinishLargeWrite(uint64_t sequence) {
  while (!large_->empty() && sequence > large_->SequenceOf(log_->last_sequence())) {
    log_->BeginGroup();
    unsynced_parts_ += large_->AppendPart(log_.get());
  }
}

uint64_t LmdbEngine::PutWithDue(const Position& position, std::string_view image,
                                const DueTimes& due) {
  CHECK(!image.empty());
  return Write(position, image, due);
}

uint64_t LmdbEngine::Drop(const Position& position) {
  const OpenRecord* const open = layers_.FindOpen(position);
  if (open != nullptr && open->HasLostPage()) run_notes_.NoteDroppedDamaged();
  layers_.ForgetLastFind();
  return Write(position, {}, {});
}

Result<void> LmdbEngine::Failure() {
  if (!state_) return state_;
  if (auto done = syncer_ != nullptr ? syncer_->state() : Result<void>(); !done) return done;
  return checkpointer_->state();
}

Result<void> LmdbEngine::Flush() {
  if (auto done = Failure(); !done) return done;
  if (std::exchange(has_new_bound_, false)) layers_.Limit(limits_);
  layers_.EndTurn();
  tree_->cold_spell().EndTurn(readers_->TakeMetCold());
  if (checkpointer_->TakeIndexed()) {
    layers_.CountIndexed();
    for (const DueKind kind : kDueKinds) new_due()[kind] = 0;
  }
  // A caller that closes the engine may still not know of a loss.
  if (auto done = closed_ ? Result<void>() : run_notes_.NoteRunning(); !done) return done;
  if (auto done = WriteLog(); !done) return done;
  auto done = MoveCheckpoint();
  if (std::exchange(hold_, JudgeHold()) == WriteHold::kNone && hold_ != WriteHold::kNone) ++holds_;
  return done;
}

// Another node on the same disk may be full, and wait for this room.
void LmdbEngine::NoteSweptFlushes(uint64_t hash) {
  if (std::exchange(swept_flushes_, hash) != hash && !IsRoomy(options_.dir)) {
    AgeOnFullDisk();
  }
}

bool LmdbEngine::MayWritePart() const {
  if (large_->empty() || log_->full()) return false;
  if (closed_) return true;
  if (synced_log_sequence() < parts_wait_for_) return false;
  return layers_.frozen() == nullptr || layers_.active().large_bytes() < limits_.large_bytes / 2 ||
         Full();
}

// On a full disk the batch waits, and so does all output that depends on its sequences.
Result<void> LmdbEngine::WriteLog() {
  if (log_->full() && Clock::now() < log_retry_) return {};
  if (MayWritePart()) unsynced_parts_ += large_->AppendPart(log_.get());
  if (unsynced_parts_ >= kMostUnsyncedBytes) {
    unsynced_parts_ = 0;
    parts_wait_for_ = log_->last_sequence();
    syncer_->SyncSoon(parts_wait_for_);
  }
  if (auto done = log_->Write(); !done) return done;
  if (log_->full()) log_retry_ = Clock::now() + kLogRetry;
  log_->NoteSynced(syncer_->synced());
  if (log_->written_sequence() > written_) {
    if (high_water_.NoteSegment(log_->segment())) syncer_->Written(written_, high_water_.file());
    written_ = log_->written_sequence();
    syncer_->Written(written_, log_->file());
  }
  high_water_.NoteLog(log_->LastWhole(written_), log_->LastWhole(syncer_->synced()));
  if (sync_soon_ != 0 && sync_soon_ <= large_->SequenceOf(written_)) {
    syncer_->SyncSoon(written_);
    sync_soon_ = 0;
  }
  if (MayWritePart()) options_.wake();  // for the next part
  return {};
}

[[gnu::noinline]] Result<void> LmdbEngine::Recount(const Position& at) {
  auto done = layers_.leaves()->Recount(*this, at);
  if (done) recounted_.insert(at);
  return done;
}

// Both buffers are full, or the log is.
bool LmdbEngine::TakesNothing() const {
  // Deletions make room on the disk, so a bound on the caches must not stop them sooner.
  const uint64_t buffer_bytes = std::max(limits_.buffer_bytes, options_.buffer_bytes);
  return log_->full() ||
         (reserve_->full() &&
          layers_.active().held() - layers_.active().large_bytes() + layers_.unsaved_bytes() >=
              2 * buffer_bytes);
}

Sequences LmdbEngine::sequences() const {
  Sequences sequences;
  const uint64_t synced = synced_log_sequence();
  sequences.applied = large_->Applied(log_->last_sequence());
  sequences.synced = large_->SequenceOf(synced);
  sequences.stored = large_->SequenceOf(
      options_.fsync == FsyncPolicy::kAlways ? synced : log_->LastWhole(written_));
  return sequences;
}

void LmdbEngine::SyncSoon(uint64_t sequence) {
  syncer_->SyncSoon(log_->last_sequence());
  if (sequence > large_->SequenceOf(log_->last_sequence())) sync_soon_ = sequence;
}

uint64_t LmdbEngine::synced_log_sequence() const {
  return std::max(log_->LastWhole(syncer_->synced()), checkpointed_);
}

EngineStats LmdbEngine::stats() const {
  EngineStats stats;
  stats.records = layers_.records();
  stats.memory_bytes = layers_.memory_bytes();
  stats.disk_bytes = tree_->disk_bytes() + log_->allocated_bytes() + reserve_->bytes();
  stats.shrinks = checkpointer_->shrinks();
  stats.checkpoints = checkpointer_->checkpoints();
  stats.holds = holds_;
  stats.log_bytes_written = log_->bytes_written();
  stats.syncs = syncer_->syncs();
  stats.log_cut = replay().cut.empty() ? 0 : 1;
  stats.damaged_skipped = replay().damaged.size();
  return stats;
}

}  // namespace cartwheel
