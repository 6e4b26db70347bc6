// Layers: the places where the durable engine holds records, newest first: the open records, the
// active buffer, the frozen buffer, the settled buffer, the recent reads, and the tree. It finds
// the newest record of a position, and keeps the leaf sums true. It knows nothing of the log, and
// does not decide when a checkpoint runs. The loop's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "storage/due_index.h"
#include "storage/engine.h"
#include "storage/expiry_counts.h"
#include "storage/leaf_table.h"
#include "storage/lmdb/cache_limits.h"
#include "storage/lmdb/large_reads.h"
#include "storage/lmdb/object_buffer.h"
#include "storage/lmdb/open_records.h"
#include "storage/lmdb/recent_reads.h"
#include "storage/lmdb/tree/tree.h"

namespace cartwheel {

class Layers {
 public:
  Layers(uint64_t open_bytes, size_t recent_bytes, PageSource* pages, BlockShape shape)
      : open_(open_bytes, pages, shape), recent_(recent_bytes) {}
  // Reads the sums and counts of the tree. Call it first.
  Result<void> Load(Tree* tree);

  // With `peek`, reads only the head of a large image in the tree, expands no long string, and
  // encodes no open record. It opens a paged record, so it shows no image of that form unless it is
  // damaged. Nor does Scan.
  Result<std::optional<Found>> Find(const Position& position, bool peek) {
    auto found = Locate(position, Source::kCopies, peek);
    if (found && *found && IsPaged((*found)->image)) [[unlikely]] {
      return FindPaged(position, peek);
    }
    return found;
  }
  // These are those of StorageEngine.
  void LookAhead(std::span<const Position> positions) const;
  Bytes Share(const Position& position) const;
  Result<void> Scan(const Position& first, const Position& last,
                    const StorageEngine::Visitor& visit, const DiskReads* disk) const;
  Result<void> ScanDue(DueKind kind, const Due& after,
                       const StorageEngine::DueVisitor& visit) const;
  DueTimes& new_due() { return new_due_; }
  // Whether a read of the position would not go to the tree.
  bool IsInMemory(const Position& position) {
    return FindBuffered(position, settled_.get()) != nullptr || open_.Peek(position) != nullptr ||
           recent_.Renew(position);
  }
  bool IsCold(const Position& position, Reach reach);
  // Copies about `bytes` more of a large image out of the tree. Returns true when none are left.
  bool CopySome(const Position& position, std::string_view image, size_t bytes);

  // Puts the image (empty: a drop) into the active buffer. The buffer copies `image`, unless
  // `adopted` holds it. A drop that hides no older record leaves no entry there.
  // Returns whether it replaces a damaged record, whose leaf needs a recount.
  Result<bool> Set(const Position& position, std::string_view image, const DueTimes& due,
                   uint64_t sequence, Image adopted);
  // The image that a Set of the position will replace, which then does not search again. Empty
  // unless it is intact and all there. Valid until that Set.
  std::string_view FindReplaced(const Position& position);
  // The next Set does not trust the last Find, and a drop looks at the tree's own copy.
  void ForgetLastFind() { memo_.reset(); }
  // Invalidates the images that Find has returned.
  void EndTurn();
  // Drops copies that no longer fit. Call it just before EndTurn.
  void Limit(const CacheLimits& limits);

  const OpenRecord* FindOpen(const Position& position) {
    return open_.empty() ? nullptr : open_.Find(position);
  }
  // `record` is what the position holds now.
  void KeepOpen(const Position& position, OpenRecord&& record) {
    open_.Set(position, std::move(record), false);
  }
  // Replaces a record that is open.
  void SetOpen(const Position& position, OpenRecord&& record);
  Loan Lend(const Position& position) { return open_.Lend(position); }
  // The lent record has changed in place. `old` is the head that it had.
  void SetLent(const Position& position, const Loan& loan, const RecordHead& old);

  // Whether nothing was written since the last Freeze.
  bool AllFrozen() const { return active_->empty() && !has_dropped_ && !open_.AnyAhead(); }
  // Freezes the active buffer for a checkpoint. Returns the settled one, which is no longer needed.
  std::shared_ptr<const ObjectBuffer> Freeze();
  // The tree has the frozen buffer now. With `keep` it stays as the settled one. Returns the
  // memory that another thread should free.
  std::shared_ptr<const void> Settle(bool keep);

  const ObjectBuffer& active() const { return *active_; }
  const std::shared_ptr<const ObjectBuffer>& frozen() const { return frozen_; }
  const PagesByPosition& frozen_pages() const { return frozen_pages_; }
  uint64_t next_page() const { return next_page_; }
  // OpenRecords::UnsavedOverflow.
  uint64_t unsaved_bytes() const { return open_.UnsavedOverflow(); }
  const std::shared_ptr<PageCache>& page_cache() const { return open_.pages(); }
  uint64_t active_index_bytes() const { return active_due_.held(); }
  LeafTable* leaves() { return &leaves_; }
  const LeafTable& leaves() const { return leaves_; }
  const ExpiryCounts& expiring() const { return expiring_; }
  // Call it after the tree has added records to its index of due times.
  void CountIndexed() { expiring_.Add(tree_->TakeIndexedExpiries()); }
  // The node's own, without hints.
  uint64_t records() const { return records_; }
  uint64_t memory_bytes() const;

 private:
  // The record that a position holds now.
  struct Memo {
    Position position;
    RecordHead head;
    std::string_view image = {};  // empty for an open record
    bool damaged = false;
    bool unread = false;  // the pieces of a large record
  };

  const OpenRecord* FindAhead(const Position& position) const {
    return open_.AnyAhead() ? open_.FindAhead(position) : nullptr;
  }
  std::optional<DueTimes> IndexNext(const Position& position, const DueTimes& next,
                                    const Loan* loan = nullptr);
  // The due times with which `expiring_` has counted the record. `known` is from IndexNext.
  DueTimes CountedDueOf(const Memo& old, const std::optional<DueTimes>& known) const;
  // Scan over the buffers and the tree. A record that is ahead shows an older image there.
  template <typename Visit>
  Result<void> ScanImages(const Position& first, const Position& last, const Visit& visit) const;
  const ObjectBuffer::Entry* FindBuffered(const Position& position,
                                          const ObjectBuffer* settled) const;
  uint64_t SequenceOf(const Position& position) const;
  // Without kCopies, Locate skips the settled buffer and the recent reads, which repeat the tree.
  enum class Source : uint8_t { kCopies, kTree };
  // Finds the newest image. Fills memo_, so that a following write does not search again. After a
  // peek at a large image in the tree, memo_ stays empty unless the image has an outline.
  Result<std::optional<Found>> Locate(const Position& position, Source source, bool peek = false);
  [[gnu::noinline]] Result<std::optional<Found>> LocateStored(const Position& position, bool peek);
  Found ShowCompressed(const Position& position, std::string_view stored, bool peek);
  // Returns nothing if the record is damaged.
  std::optional<std::string_view> Expand(const Position& position, std::string_view stored);
  [[gnu::noinline]] Result<std::optional<Found>> FindPaged(const Position& position, bool peek);
  [[gnu::noinline]] Result<std::optional<Found>> ShowOpen(const Position& position, bool peek);
  // Opens the paged record, unless it is open. Returns false if the image is damaged.
  bool OpenPagedImage(const Position& position, std::string_view image, uint64_t sequence) const;

  Tree* tree_ = nullptr;
  mutable OpenRecords open_;  // a scan opens paged records
  PagesByPosition frozen_pages_;
  uint64_t next_page_ = 1;
  std::shared_ptr<ObjectBuffer> active_ = std::make_shared<ObjectBuffer>();
  std::shared_ptr<const ObjectBuffer> frozen_;   // a checkpoint writes it
  std::shared_ptr<const ObjectBuffer> settled_;  // already in the tree, but faster to search
  DueIndex active_due_;  // of the active buffer, and of the open records that are ahead
  DueIndex frozen_due_;
  DueTimes new_due_;
  RecentReads recent_;
  LargeReads reads_;
  // The records of the tree that this turn has expanded, and for which recent_ had no room.
  std::map<Position, std::string> expanded_;
  LeafTable leaves_;
  ExpiryCounts expiring_;
  bool began_indexed_ = false;  // so expiring_ has always covered all records
  uint64_t records_ = 0;
  bool has_dropped_ = false;  // since the last Freeze; the log grows even if the buffer does not
  // A checkpoint was cut short. The tree's index of due times may name records that it has dropped,
  // and only an entry in a buffer hides those.
  bool has_stale_due_ = false;
  std::optional<Memo> memo_;
  std::optional<Position> damaged_at_;  // the last damage that Find has found
};

}  // namespace cartwheel
