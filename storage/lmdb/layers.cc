#include "storage/lmdb/layers.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/prefetch.h"
#include "storage/collection/paged_record.h"
#include "storage/lmdb/tree/tree_compression.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

// Enough for the head of a large image: a key has 64 KiB at most.
constexpr size_t kPeekedBytes = 128 << 10;
// LookAhead prefetches for this many positions at once.
constexpr size_t kMostLookedAhead = 64;
// Among the recent reads, this says that the tree has no record. No record is that short.
constexpr std::string_view kNoRecord = "-";

}  // namespace

Result<void> Layers::Load(Tree* tree) {
  tree_ = tree;
  if (auto done = tree_->LoadLeaves(&leaves_); !done) return done;
  const auto records = tree_->CountRecords();
  if (!records) return std::unexpected(records.error());
  records_ = *records;
  next_page_ = tree_->next_page();
  began_indexed_ = tree_->IsIndexed();
  has_stale_due_ = tree_->HasDueJournal();
  CountIndexed();
  return {};
}

const ObjectBuffer::Entry* Layers::FindBuffered(const Position& position,
                                                const ObjectBuffer* settled) const {
  const ObjectBuffer::Entry* entry = active_->Find(position);
  if (entry == nullptr && frozen_ != nullptr) entry = frozen_->Find(position);
  return entry == nullptr && settled != nullptr ? settled->Find(position) : entry;
}

uint64_t Layers::SequenceOf(const Position& position) const {
  const ObjectBuffer::Entry* const entry = FindBuffered(position, settled_.get());
  return entry != nullptr ? entry->sequence : 0;
}

// Every read and write passes here, so all but its rare ways are inlined.
[[gnu::flatten, gnu::noinline]] Result<std::optional<Found>> Layers::Locate(
    const Position& position, Source source, bool peek) {
  const bool takes_copies = source == Source::kCopies;
  const ObjectBuffer* const settled = takes_copies ? settled_.get() : nullptr;
  leaves_.Prefetch(position);
  if (const OpenRecord* const open = FindAhead(position)) {
    memo_ = Memo{position, open->head()};
    return ShowOpen(position, peek);
  }
  if (const ObjectBuffer::Entry* const entry = FindBuffered(position, settled)) {
    const std::string_view image = entry->image.view();
    memo_ = Memo{position, HeadOf(image), image};
    if (image.empty()) return std::nullopt;
    return Found{image, entry->sequence};
  }
  if (const auto copy = takes_copies ? recent_.Find(position) : ""; !copy.empty()) {
    if (copy == kNoRecord) {
      memo_ = Memo{position, {}};
      return std::nullopt;
    }
    memo_ = Memo{position, HeadOf(copy), copy};
    return Found{copy, 0};
  }
  return LocateStored(position, peek);
}

Result<std::optional<Found>> Layers::LocateStored(const Position& position, bool peek) {
  if (const Bytes* const copy = reads_.Find(position)) {
    memo_ = Memo{position, HeadOf(*copy), *copy};
    return Found{*copy, 0};
  }
  auto stored = tree_->Get(position, peek ? kPeekedBytes : SIZE_MAX);
  if (!stored) return std::unexpected(stored.error());
  const std::string_view image = stored->value_or(std::string_view());
  if (peek && image.size() > kPeekedBytes) {
    memo_.reset();
    if (!HasOutline(image)) return Found{.image = image, .sequence = 0, .unread = true};
    const bool damaged = damaged_at_ == position || !ReadOutline(image);
    memo_ = Memo{position, HeadOf(image), image, damaged, true};
    return Found{image, 0, damaged, true};
  }
  if (IsCompressed(image)) return ShowCompressed(position, image, peek);
  // The tree does not change within a turn, so a record's checksum is verified only once.
  const bool known = memo_.has_value() && memo_->position == position && !memo_->unread;
  const bool damaged = known ? memo_->damaged : stored->has_value() && !RecordIntact(image);
  memo_ = Memo{position, HeadOf(image), image, damaged};
  if (damaged) damaged_at_ = position;
  if (!stored->has_value()) return std::nullopt;
  if (!damaged) recent_.Add(position, image);
  return Found{image, 0, damaged};
}

Found Layers::ShowCompressed(const Position& position, std::string_view stored, bool peek) {
  // A short record is worth its expansion, because the recent reads then spare the next search.
  const bool stays = peek && HasOutline(stored) && !expanded_.contains(position) &&
                     PlainBytesOf(stored) > RecentReads::kMostImageBytes;
  const std::optional<std::string_view> image = !stays                 ? Expand(position, stored)
                                                : RecordIntact(stored) ? std::optional(stored)
                                                                       : std::nullopt;
  memo_ = Memo{position, HeadOf(stored), image.value_or(stored), !image, stays};
  if (!image) damaged_at_ = position;
  return {memo_->image, 0, !image, stays};
}

std::optional<std::string_view> Layers::Expand(const Position& position, std::string_view stored) {
  static_assert(kMostCompressedBytes <= RecentReads::kMostExpandedBytes);
  if (const auto found = expanded_.find(position); found != expanded_.end()) return found->second;
  std::string image;
  if (!ExpandRecord(stored, &image)) return std::nullopt;
  recent_.Add(position, image, RecentReads::kMostExpandedBytes);
  const std::string_view copy = recent_.Find(position);
  if (!copy.empty()) return copy;
  return expanded_[position] = std::move(image);
}

Result<std::optional<Found>> Layers::ShowOpen(const Position& position, bool peek) {
  const uint64_t sequence = open_.Peek(position)->sequence;
  if (peek) return Found{.image = {}, .sequence = sequence, .is_open = true};
  const std::string_view image = open_.ImageOf(position);
  if (image.empty()) return Error(ErrorCode::kIo, "a page of the collection cannot be read");
  return Found{image, sequence};
}

bool Layers::OpenPagedImage(const Position& position, std::string_view image,
                            uint64_t sequence) const {
  if (open_.Peek(position) != nullptr) return RecordIntact(image);
  auto record = OpenPaged(open_.pages(), position, image);
  if (!record) return false;
  record->sequence = sequence;
  open_.Set(position, *std::move(record), false);
  return true;
}

Result<std::optional<Found>> Layers::FindPaged(const Position& position, bool peek) {
  auto found = Locate(position, Source::kCopies);
  if (!found || !*found) return found;
  (*found)->damaged = !OpenPagedImage(position, (*found)->image, (*found)->sequence);
  return (*found)->damaged ? found : ShowOpen(position, peek);
}

// One pass for each place in memory that a look-up visits, so that the cache misses overlap.
[[gnu::flatten]] void Layers::LookAhead(std::span<const Position> positions) const {
  const ObjectBuffer* const buffers[] = {active_.get(), frozen_.get(), settled_.get()};
  std::array<const ObjectBuffer::Entry*, kMostLookedAhead> entries;
  while (!positions.empty()) {
    const auto group = positions.first(std::min(positions.size(), entries.size()));
    positions = positions.subspan(group.size());
    for (const Position& position : group) {
      leaves_.Prefetch(position);
      recent_.PrefetchBucket(position);
      for (const ObjectBuffer* buffer : buffers) {
        if (buffer != nullptr) buffer->PrefetchPlace(position);
      }
    }
    for (size_t i = 0; i < group.size(); ++i) {
      entries[i] = nullptr;
      for (const ObjectBuffer* buffer : buffers) {
        if (entries[i] == nullptr && buffer != nullptr) entries[i] = buffer->LikelyEntry(group[i]);
      }
      entries[i] != nullptr ? PrefetchWhole(entries[i]) : recent_.PrefetchCopy(group[i]);
    }
    for (size_t i = 0; i < group.size(); ++i) {
      if (entries[i] != nullptr) entries[i]->image.Prefetch();
    }
  }
}

bool Layers::IsCold(const Position& position, Reach reach) {
  if (IsInMemory(position)) return false;
  return reads_.Find(position) == nullptr && !tree_->IsInPageCache(position, reach);
}

Bytes Layers::Share(const Position& position) const {
  if (const auto* const entry = FindBuffered(position, settled_.get())) return entry->image.Share();
  const Bytes* const copy = reads_.Find(position);
  return copy != nullptr ? *copy : Bytes();
}

bool Layers::CopySome(const Position& position, std::string_view image, size_t bytes) {
  if (!HasOutline(image) || IsCompressed(image)) return true;
  if (FindBuffered(position, settled_.get()) != nullptr) return true;
  return reads_.CopySome(position, image, bytes);
}

// Call this before the position gets its next record. Returns the due times of its present one, if
// it has read them.
std::optional<DueTimes> Layers::IndexNext(const Position& position, const DueTimes& next,
                                          const Loan* loan) {
  std::optional<DueTimes> before;
  if (active_due_.empty()) {
    if (!next.any()) return before;
  } else if (const OpenRecord* const open = FindAhead(position)) {
    before = loan != nullptr ? loan->due : DueOf(open->object);
  } else if (const ObjectBuffer::Entry* const entry = active_->Find(position)) {
    before = DueOf(entry->image.view());
  }
  active_due_.Replace(position, before.value_or(DueTimes()), next);
  new_due_.Lower(next);
  return before;
}

DueTimes Layers::CountedDueOf(const Memo& old, const std::optional<DueTimes>& known) const {
  if (!old.head.has_value || (began_indexed_ && !expiring_.Knows(old.head.db))) return {};
  if (known) return *known;
  const OpenRecord* const open = FindAhead(old.position);
  return open != nullptr ? DueOf(open->object) : DueOf(old.image);
}

std::string_view Layers::FindReplaced(const Position& position) {
  if (FindAhead(position) != nullptr) return {};
  const auto is_located = [&] { return memo_.has_value() && memo_->position == position; };
  // Set meets an error again, and reports it.
  if (!is_located() && !Locate(position, Source::kCopies, true)) return {};
  return is_located() && !memo_->damaged && !memo_->unread ? memo_->image : std::string_view();
}

Result<bool> Layers::Set(const Position& position, std::string_view image, const DueTimes& due,
                         uint64_t sequence, Image adopted) {
  const std::optional<DueTimes> known = IndexNext(position, due);
  if (const OpenRecord* const open = FindAhead(position)) memo_ = Memo{position, open->head()};
  const bool is_located = memo_.has_value() && memo_->position == position;
  DueTimes old_due;
  if (is_located) old_due = CountedDueOf(*memo_, known);
  if (!reads_.empty()) reads_.Forget(position);
  if (open_.Peek(position) != nullptr) open_.Forget(position);
  if (!is_located) {
    // A drop may be for a damaged record that a scan met in the tree, so it reads the tree's copy.
    const Source source = image.empty() ? Source::kTree : Source::kCopies;
    auto found = Locate(position, source, true);
    if (found && !memo_.has_value()) found = Locate(position, source);
    if (!found) return std::unexpected(found.error());
    old_due = CountedDueOf(*memo_, known);
  }
  recent_.Forget(position);
  if (damaged_at_ == position) damaged_at_.reset();
  const RecordHead after = HeadOf(image);
  expiring_.Replace(position, memo_->head, old_due, after, due);
  const bool damaged = memo_->damaged && !IsHint(position);
  RecordHead before = memo_->head;
  const bool has_fine = leaves_.HasFine(position.slot);
  if (damaged && has_fine) {
    // A recount recomputes the leaf's sum, but not the counts of a large slot. So the counts
    // trust the head, if it is plausible.
    before.has_value = before.has_value && leaves_.count(before.db, position.slot) != 0;
  }
  if (!damaged || has_fine) leaves_.Replace(position, before, after);
  if (!IsHint(position)) {
    records_ += static_cast<uint64_t>(after.present) - static_cast<uint64_t>(memo_->head.present);
  }
  const bool is_first = !memo_->head.present && !memo_->damaged && !has_stale_due_;
  if (!adopted.empty()) {
    active_->Set(position, std::move(adopted), sequence, is_first);
  } else if (image.empty() && (is_first || active_->EraseFirst(position))) {
    has_dropped_ = true;
    // The name of a lock often comes again. But that alone is not worth the ring's memory.
    if (!recent_.empty()) recent_.Add(position, kNoRecord);
  } else {
    active_->Copy(position, image, sequence, is_first);
  }
  memo_.reset();
  // A replay writes all its records in one turn.
  if (!expanded_.empty()) expanded_.erase(position);
  return damaged;
}

void Layers::SetOpen(const Position& position, OpenRecord&& record) {
  const DueTimes due = DueOf(record.object);
  IndexNext(position, due);
  const OpenRecord& old = *open_.Find(position);
  expiring_.Replace(position, old.head(), DueOf(old.object), record.head(), due);
  leaves_.Replace(position, old.head(), record.head());
  open_.Set(position, std::move(record), true);
  recent_.Forget(position);
  memo_.reset();
}

void Layers::SetLent(const Position& position, const Loan& loan, const RecordHead& old) {
  const RecordHead head = loan.record->head();
  const DueTimes due = DueOf(loan.record->object);
  IndexNext(position, due, &loan);
  expiring_.Replace(position, old, loan.due, head, due);
  leaves_.Replace(position, old, head);
  open_.SetLent(position, loan);
  recent_.Forget(position);
  memo_.reset();
}

void Layers::EndTurn() {
  open_.EndTurn(active_.get());
  memo_.reset();
  tree_->EndTurn();
  recent_.EndTurn();
  if (!expanded_.empty()) expanded_.clear();
  if (!reads_.empty()) reads_.Trim();
}

void Layers::Limit(const CacheLimits& limits) {
  open_.set_most_bytes(limits.open_bytes);
  if (recent_.ring_bytes() != limits.recent_bytes) recent_ = RecentReads(limits.recent_bytes);
  if (settled_ != nullptr && settled_->held() > limits.buffer_bytes) settled_.reset();
}

std::shared_ptr<const ObjectBuffer> Layers::Freeze() {
  frozen_pages_ = open_.SaveAll(active_.get(), &next_page_);
  frozen_ = std::exchange(active_, std::make_shared<ObjectBuffer>());
  frozen_due_ = std::exchange(active_due_, {});
  has_dropped_ = false;
  memo_.reset();
  return std::exchange(settled_, nullptr);
}

std::shared_ptr<const void> Layers::Settle(bool keep) {
  if (keep) settled_ = frozen_;
  has_stale_due_ = false;
  open_.Settle(std::exchange(frozen_pages_, {}));
  memo_.reset();
  return std::make_shared<std::pair<std::shared_ptr<const ObjectBuffer>, DueIndex>>(
      std::exchange(frozen_, nullptr), std::exchange(frozen_due_, {}));
}

template <typename Visit>
Result<void> Layers::ScanImages(const Position& first, const Position& last,
                                const Visit& visit) const {
  auto tree = tree_->Seek(first, last);
  if (!tree) return std::unexpected(tree.error());
  Tree::Cursor& stored = **tree;
  auto fresh = active_->Seek(first, last.slot);
  std::optional<ObjectBuffer::Cursor> old;
  if (frozen_ != nullptr) old = frozen_->Seek(first, last.slot);
  for (;;) {
    // Take the least of the three positions. If they are equal, the newer image counts.
    std::optional<Position> least;
    if (stored.valid()) least = stored.position();
    const auto consider = [&least](const ObjectBuffer::Cursor& cursor) {
      if (!cursor.valid()) return;
      const Position position = cursor.entry().position();
      if (!least || position < *least) least = position;
    };
    consider(fresh);
    if (old.has_value()) consider(*old);
    if (!least.has_value() || *least > last) return {};

    std::string_view image;
    const bool in_tree = stored.valid() && stored.position() == *least;
    if (in_tree) image = stored.image();
    const auto take = [&](ObjectBuffer::Cursor* cursor) {
      if (!cursor->valid() || cursor->entry().position() != *least) return;
      image = cursor->entry().image.view();
      cursor->Next();
    };
    if (old.has_value()) take(&*old);
    take(&fresh);
    if (!image.empty() && !visit(*least, image)) return {};
    if (in_tree) {
      if (auto done = stored.Next(); !done) return done;
    }
  }
}

Result<void> Layers::Scan(const Position& first, const Position& last,
                          const StorageEngine::Visitor& visit, const DiskReads* disk) const {
  std::string room;
  return ScanImages(first, last, [&](const Position& position, std::string_view stored) {
    const std::string_view image = WithOutline(stored, &room);
    const bool is_only_open =
        FindAhead(position) != nullptr ||
        (IsPaged(image) && OpenPagedImage(position, image, SequenceOf(position)));
    ScannedRecord record(is_only_open ? "" : image, open_.Peek(position), disk);
    return visit(position, record);
  });
}

// An entry of the frozen buffer or of the tree is current unless a newer layer has its position.
Result<void> Layers::ScanDue(DueKind kind, const Due& after,
                             const StorageEngine::DueVisitor& visit) const {
  const auto is_active = [this](const Position& position) {
    return active_->Find(position) != nullptr || FindAhead(position) != nullptr;
  };
  std::optional<Due> fresh = active_due_.Next(kind, after);
  std::optional<Due> old = frozen_due_.Next(kind, after);
  bool goes_on = true;
  // Visits the entries in memory up to `last`. Returns whether `last` was one of them.
  const auto visit_buffered = [&](const Due& last) {
    std::optional<Due> visited;
    while (goes_on && (fresh || old)) {
      const Due least = fresh && (!old || *fresh <= *old) ? *fresh : *old;
      if (least > last) break;
      goes_on = visit(least, fresh == least || !is_active(least.position));
      if (fresh == least) fresh = active_due_.Next(kind, least);
      if (old == least) old = frozen_due_.Next(kind, least);
      visited = least;
    }
    return visited == last;
  };
  auto done = tree_->ScanDue(kind, after, [&](const Due& due) {
    if (visit_buffered(due) || !goes_on) return goes_on;
    const bool is_frozen = frozen_ != nullptr && frozen_->Find(due.position) != nullptr;
    return goes_on = visit(due, !is_frozen && !is_active(due.position));
  });
  if (done) visit_buffered(Due::LastAt(kNotDue));
  return done;
}

uint64_t Layers::memory_bytes() const {
  uint64_t bytes = open_.bytes() + recent_.held() + active_->held();
  bytes += active_due_.held() + frozen_due_.held();
  for (const auto& buffer : {frozen_, settled_}) {
    if (buffer != nullptr) bytes += buffer->held();
  }
  return bytes;
}

}  // namespace cartwheel
