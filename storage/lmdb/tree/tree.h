// Tree: the LMDB environment that holds all checkpointed data. It has records by position, and leaf
// sums and value counts by slot. Its mark says how much of the log it contains. The rest of the
// engine does not know LMDB. Syncs are always LMDB's full ones, so no crash corrupts the tree.
//
// The loop's thread reads (tree.cc). Its read transaction begins with the first read of a turn, and
// ends with EndTurn. An older transaction would keep LMDB from reusing pages. The checkpoint thread
// writes (tree_writer.cc). Other threads read ahead.
//
//   data:   position:18 bytes -> record (storage/record.h), perhaps compressed
//   hints:  the same, of positions behind the ring's slots
//   leaves: storage/lmdb/tree/leaf_row.h
//   meta:   "format" -> fixed64; "mark" -> sequence:fixed64 segment:fixed64
//           and the rows of storage/lmdb/tree/plain_table.h
//   due:    storage/lmdb/tree/due_table.h
//   pages, loose: storage/lmdb/tree/page_table.h
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "storage/collection/page_cache.h"
#include "storage/disk_reads.h"
#include "storage/due.h"
#include "storage/expiry_counts.h"
#include "storage/leaf_table.h"
#include "storage/lmdb/log/log_replay.h"
#include "storage/lmdb/object_buffer.h"
#include "storage/lmdb/tree/cold_spell.h"
#include "storage/lmdb/tree/files_in_use.h"
#include "storage/lmdb/tree/leaf_row.h"
#include "storage/position.h"
#include "storage/record.h"

namespace cartwheel {

inline constexpr char kTreeName[] = "tree.mdb";  // in the store's directory
// The versions of the tree's own layout, and of the records in it. Every layout keeps this number
// under this key in its table "meta", so that any release can tell which one it has met.
// Layouts 2 and 3 have the same tables, and no compressed rows. The engine raises them as it opens.
inline constexpr uint64_t kOldestTreeLayout = 2;
inline constexpr uint64_t kTreeLayout = 4;
inline constexpr std::string_view kTreeFormatKey = "format";

constexpr uint64_t TreeFormat(uint64_t layout) { return layout | uint64_t{kRecordVersion} << 8; }
constexpr uint64_t LayoutOfFormat(uint64_t format) { return format & 0xff; }
// Whether Tree opens it.
constexpr bool IsTreeFormat(uint64_t format) {
  return format >= TreeFormat(kOldestTreeLayout) && format <= TreeFormat(kTreeLayout);
}

// Refuses the format of a later release.
Result<void> CheckNotLater(const std::string& path, uint64_t format);

class Tree {
 public:
  // `path` is the data file, which is made if it is missing. LMDB keeps `path`-lock beside it.
  // `map_bytes` is the initial address space.
  static Result<std::unique_ptr<Tree>> Open(const std::string& path, uint64_t map_bytes);
  ~Tree();
  Tree(const Tree&) = delete;
  Tree& operator=(const Tree&) = delete;

  // There was no data file, or an empty one.
  bool made_new() const;
  uint64_t layout() const;
  // Whether later writes compress. Any thread.
  void SetCompression(bool compresses);

  // The loop's thread.
  // Valid until EndTurn. If the image is longer than `wanted`, only its outline is sure to be
  // readable. Without an outline, only its first `wanted` bytes are.
  Result<std::optional<std::string_view>> Get(const Position& position, size_t wanted = SIZE_MAX);
  static bool Fetch(std::string_view bytes);
  // Whether a Get would find its pages in memory. It reads nothing from the disk.
  bool IsInPageCache(const Position& position, Reach reach);
  // These are those of PageSource.
  std::optional<std::string_view> ReadPage(const Position& position, uint64_t page);
  bool IsPageCold(const Position& position, uint64_t page);
  bool CheckPages(const Position& position, uint64_t* page, uint64_t end);
  // No page of the file had this number or a higher one when it was opened.
  uint64_t next_page() const;
  ColdSpell& cold_spell() { return cold_spell_; }
  void EndTurn();
  // Moves to the compact copy, if ShrinkSome needs that. Otherwise doubles the size of the map.
  // Call it only between turns, and while the checkpoint thread waits.
  Result<void> Remap();
  Result<LogMark> LoadMark();
  Result<void> LoadLeaves(LeafTable* leaves);
  Result<uint64_t> CountRecords();
  uint64_t disk_bytes() const;
  // Of the pages that several records share. A write of one record rewrites its whole page.
  uint64_t RewrittenBytes() const;
  // Visits the index of due times behind `after`, until `visit` returns false.
  Result<void> ScanDue(DueKind kind, const Due& after,
                       const std::function<bool(const Due&)>& visit);
  // As the file had it. Call it before the first WriteBatch.
  uint64_t swept_flushes() const;
  // All results add up to the expiry counts of the file when it was opened. If it was indexed, the
  // first result has them all. Otherwise the rest comes with the steps of IndexSome.
  ExpiryChanges TakeIndexedExpiries();

  // Reads a range of positions in order, and no record behind it. Lives within one turn.
  class Cursor {
   public:
    ~Cursor();
    Cursor(const Cursor&) = delete;
    Cursor& operator=(const Cursor&) = delete;
    bool valid() const { return valid_; }
    const Position& position() const { return position_; }
    std::string_view image() const { return image_; }
    Result<void> Next();

   private:
    friend class Tree;
    Cursor(Tree* tree, void* cursor) : tree_(tree), cursor_(cursor) {}
    Result<void> Move(int operation, std::string_view key);

    Tree* tree_;
    void* cursor_;
    bool valid_ = false;
    Position last_;
    Position position_;
    std::string_view image_;
  };
  Result<std::unique_ptr<Cursor>> Seek(const Position& first, const Position& last);

  // The free bytes within the file. LMDB uses them before the file grows. Any thread.
  uint64_t FreeBytes() const;

  // Brings the records' pages into the page cache, as far as they can be read. A scan that stops at
  // a bound has met the next record, so that comes too. Any thread.
  void ReadAhead(const Stretch& stretch);
  // Whether the page cache has all of the file. False for a file of over `most_bytes`. Any thread.
  bool IsAllInMemory(uint64_t most_bytes) const;

  // The checkpoint thread.
  enum class BatchOutcome { kDone, kMapFull, kDiskFull };  // nothing was changed unless kDone
  struct Batch {
    std::span<const ObjectBuffer::Entry* const> entries;  // in order
    const LeafChanges* leaves;
    std::optional<LogMark> mark;
    uint64_t swept_flushes = 0;  // stored with the mark
    // The writer yields to other threads until *is_late. With nullptr it never yields.
    const std::atomic<bool>* is_late = nullptr;
    bool indexes = true;  // false: the index of due times begins anew when the file is next opened
    const PagesByPosition* pages = nullptr;  // of the paged records; the new pages are written
    std::chrono::seconds rest_time{};        // a record that has changed sooner may stay plain
  };
  // Writes the entries, their shares in leaf sums and counts, and the mark, if given, in one
  // transaction. It is on the disk when this returns. before_commit may be empty.
  Result<BatchOutcome> WriteBatch(const Batch& batch, const std::function<void()>& before_commit);
  // One transaction, which changes only the layout's number, to kTreeLayout.
  Result<BatchOutcome> RaiseLayout();
  // Whether batches without a mark have left changes of the index of due times. A batch with a
  // mark must wait until ApplySomeDue has applied them all.
  bool HasDueJournal() const;
  // Sets *share to the part of them that it takes.
  Result<BatchOutcome> ApplySomeDue(const std::function<void()>& before_commit, double* share);
  struct RowName {
    Position position;
    uint64_t page = 0;  // 0: the record
  };
  // Compresses some of the rows from *from on that were left plain, and have not changed for
  // that long. Moves *from on. Returns false at the end of a pass, and if it finds no room.
  Result<bool> CompressRested(std::chrono::seconds rest_time, RowName* from);
  // Whether the index covers all records.
  bool IsIndexed() const;
  // Adds some more records to it.
  Result<BatchOutcome> IndexSome();

  struct NewPage {
    Position position;
    const PageChanges::Page* page;
  };
  // One transaction. No page has the number `next_page` or a higher one. `rest_time` is as in
  // Batch.
  Result<BatchOutcome> WritePages(std::span<const NewPage> pages, uint64_t next_page,
                                  std::chrono::seconds rest_time,
                                  const std::function<void()>& before_commit);
  // Whether there may be pages that no record names.
  bool HasLoosePages() const;
  // Deletes some of those that nobody uses. Returns how many. Not during a checkpoint.
  Result<size_t> SweepPages(const FilesInUse& in_use);

  // Whether a compact copy would be much smaller, by `least_gain` at least, and the disk has room.
  // On a full disk no values come, and only the copy may make room. So it then needs less room.
  bool ShouldShrink(uint64_t least_gain, bool is_full) const;
  bool IsShrinking() const;
  enum class ShrinkStep : uint8_t {
    kGoesOn,
    kLags,        // the copy still lacks some of the latest writes
    kNeedsRemap,  // write nothing before Remap and EndShrinking
    kFailed,      // the copy is gone, and nothing is lost
  };
  // Begins the copy, or does its next step. Not during a checkpoint.
  Result<ShrinkStep> ShrinkSome();
  void GiveUpShrinking();
  // Frees the old file.
  void EndShrinking();

 private:
  struct Handles;
  explicit Tree(std::unique_ptr<Handles> handles);
  Result<void> BeginRead();
  // Calls use(PageTable::Cursor&) under a PageGuard. Returns its result, or false after a fault.
  template <typename Use>
  bool WithPages(const Position& position, const Use& use);
  bool IsRowInMemory(const char* table, std::string_view key, size_t name_bytes, Reach reach);

  std::unique_ptr<Handles> handles_;
  ColdSpell cold_spell_;
};

}  // namespace cartwheel
