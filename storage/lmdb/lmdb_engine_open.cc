// LmdbEngine, at its open records and logged changes (storage/collection/open_record.h).
#include <algorithm>

#include "storage/collection/paged_record.h"
#include "storage/lmdb/lmdb_engine.h"
#include "storage/lmdb/log/logged_changes.h"

namespace cartwheel {
namespace {

// A larger change of a paged record goes to the log as a whole image, in parts.
constexpr size_t kMostChangeBytes = 16 << 20;
// Such a change may replace thousands of pages.
constexpr size_t kWideChangeBytes = 64 << 10;
constexpr std::chrono::milliseconds kRest{50};

}  // namespace

bool LmdbEngine::MayPage(const Position& position, OpenRecord* record) {
  if (FileOf(*record) != nullptr) return true;
  // On a full disk the new form would not fit beside the old one.
  const size_t least_bytes = Full() ? SIZE_MAX : options_.pages_from_bytes;
  return PageIfLarge(layers_.page_cache(), position, least_bytes, record);
}

void LmdbEngine::SetOpen(const Position& position, OpenRecord&& record) {
  BeginAging();
  layers_.SetOpen(position, std::move(record));
}

// A record changes its form without a write in the log. After a crash it has its old form again.
void LmdbEngine::KeepOpen(const Position& position, OpenRecord&& record) {
  OpenRecord paged = record;
  layers_.KeepOpen(position, std::move(record));
  if (MayPage(position, &paged) && FileOf(paged) != nullptr) SetOpen(position, std::move(paged));
}

std::optional<uint64_t> LmdbEngine::PutOpen(const Position& position, OpenRecord&& record) {
  const OpenRecord* const old = layers_.FindOpen(position);
  if (old == nullptr || FileOf(*old) != FileOf(record)) return std::nullopt;
  // The whole image of a paged record would need all its pages.
  const size_t most = std::min(ByteSize(record.object),
                               FileOf(record) != nullptr ? kMostChangeBytes : options_.part_bytes);
  bool fits = false;
  const auto encode = [&] { fits = EncodeLoggedChange(position, *old, record, most, &change_); };
  if (!RunInterruptible(encode) || !fits || !MayPage(position, &record)) return std::nullopt;
  const bool is_wide = FileOf(record) != nullptr && change_.size() >= kWideChangeBytes;
  const uint64_t sequence = record.sequence = LogChange(position);
  const bool was_full = Full();
  SetOpen(position, std::move(record));
  if (was_full) AgeOnFullDisk();
  // A checkpoint visits all those pages again, so clients get their turn first.
  if (is_wide && Clock::now() > rests_until_ + 50 * kRest) rests_until_ = Clock::now() + kRest;
  return sequence;
}

uint64_t LmdbEngine::LogChange(const Position& position) {
  auto sequence = large_->HoldChange(position, change_);
  if (!sequence) sequence = Append(kChangePosition, change_);
  if (change_.capacity() > options_.part_bytes) std::string().swap(change_);
  return *sequence;
}

// A replay reads an element's earlier data with the old version's actors.
bool LmdbEngine::MayLogJournal(const Journal& journal, const Elements& elements) const {
  return !journal.HasNewActor(elements) && journal.bytes() <= options_.part_bytes && !Full();
}

uint64_t LmdbEngine::PutEdited(const Position& position, std::string_view image,
                               const Object& object, const Edited& edited) {
  constexpr size_t kLeastSparedBytes = 256;  // a change repeats about half of that
  if (image.size() < edited.journal->bytes() + kLeastSparedBytes ||
      !MayLogJournal(*edited.journal, *object.elements))
    return Write(position, image, DueOf(object));
  EncodeLoggedChange(position, object, edited, &change_);
  const uint64_t sequence = LogChange(position);
  Apply(position, image, DueOf(object), sequence);
  return sequence;
}

std::optional<uint64_t> LmdbEngine::Commit(const Position& position, const Loan& loan,
                                           const Edited& edited) {
  OpenRecord& record = *loan.record;
  const Elements& elements = *record.object.elements;
  const bool needs_pages =
      FileOf(record) == nullptr && elements.ByteSize() >= options_.pages_from_bytes;
  if (needs_pages || !MayLogJournal(*edited.journal, elements)) return std::nullopt;
  EncodeLoggedChange(position, record.object, edited, &change_);
  const RecordHead old = record.head();
  record.version_hash = edited.version_hash;
  record.mark = edited.mark;
  record.sequence = LogChange(position);
  SetLent(position, loan, old);
  return record.sequence;
}

// Its copied pages need a checkpoint, although the log has nothing.
void LmdbEngine::TakeBack(const Position& position, const Loan& loan) {
  if (FileOf(*loan.record) != nullptr) SetLent(position, loan, loan.record->head());
}

void LmdbEngine::SetLent(const Position& position, const Loan& loan, const RecordHead& old) {
  BeginAging();
  layers_.SetLent(position, loan, old);
}

}  // namespace cartwheel
