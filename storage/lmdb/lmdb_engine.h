// LmdbEngine: the durable engine. A write goes to the log and to an object buffer in memory. A
// checkpoint thread writes full or old buffers into an LMDB tree. A start replays the log behind
// the last checkpoint. See docs/internals/storage.md. This is Dynamo, section 6.1, made
// crash-safe.
//
// The loop's thread owns the engine. Helper threads sync the log, write checkpoints and read ahead.
// They touch only the data that their headers name. When sequences() or the state may have changed,
// they call options.wake from their own threads. The loop should then call Flush soon.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/memory_budgets.h"
#include "storage/engine.h"
#include "storage/lmdb/cache_limits.h"
#include "storage/lmdb/checkpoint_policy.h"
#include "storage/lmdb/checkpointer.h"
#include "storage/lmdb/directory_lock.h"
#include "storage/lmdb/disk_reserve.h"
#include "storage/lmdb/high_water.h"
#include "storage/lmdb/last_run.h"
#include "storage/lmdb/layers.h"
#include "storage/lmdb/log/large_writes.h"
#include "storage/lmdb/log/log.h"
#include "storage/lmdb/log/log_syncer.h"
#include "storage/lmdb/posix_file.h"
#include "storage/lmdb/readers.h"
#include "storage/lmdb/tree/tree.h"

namespace cartwheel {

struct LmdbOptions {
  std::string dir;  // made when missing (its parent must exist); locked while the engine lives
  FsyncPolicy fsync = FsyncPolicy::kEverySecond;
  bool recover = false;                       // skip damaged records instead of refusing
  bool compression = false;                   // by checkpoints
  std::function<void()> wake = [] {};         // from helper threads
  uint64_t buffer_bytes = kWriteBufferBytes;  // really held, each of two buffers
  uint64_t buffer_growth = 2;  // on a roomy disk a buffer takes so many times that size
  size_t recent_bytes = kRecentRecordBytes;
  uint64_t open_bytes = kOpenRecordBytes;
  uint64_t max_cache_bytes = 0;    // lowers those limits until all fit; 0: no bound
  uint64_t machine_bytes = 0;      // without that bound, the buffers grow within a tenth of this
  size_t opens_from_bytes = 4096;  // smaller collections stay records
  size_t pages_from_bytes = 32 << 10;      // smaller collections stay in their key's record
  uint64_t least_shrink_bytes = 64 << 20;  // that a compact copy of the tree must gain
  BlockShape block_shape;
  uint64_t segment_bytes = 32 << 20;  // preallocated; there are at least two
  uint64_t segment_growth = 4;        // a segment may grow to so many times that size
  uint64_t reserve_bytes = 64 << 20;  // kept free for a full disk
  std::chrono::milliseconds checkpoint_interval = std::chrono::minutes(15);  // a buffer's most age
  std::chrono::seconds rest_time{3600};   // a record that changes sooner is not compressed
  size_t checkpoint_records = 4096;       // in one transaction
  size_t part_bytes = 4 << 20;            // larger images go to the log in such parts, one a turn
  uint64_t map_bytes = 1 << 30;           // of address space at first; it doubles as needed
  FileSystem* files = PosixFileSystem();  // under the log
  std::function<void()> before_commit;    // on the checkpoint thread; for crash tests
  // The clock by which buffers age; tests replace it.
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
  std::string boot = ReadBootId();  // of the machine; tests reboot it
  uint64_t control_version = 0;     // of the control files; 0: the node is new
};

// The bound of a small store's buffer. The disk's reserve is too small for grown buffers, so they
// need a roomy disk.
uint64_t BufferBytesOf(const LmdbOptions& options);

class LmdbEngine final : public StorageEngine, public DiskReads, private PageSource {
 public:
  static Result<std::unique_ptr<LmdbEngine>> Open(LmdbOptions options);
  // Closes the engine. If a failure matters, call Close instead.
  ~LmdbEngine() override;

  // Checkpoints everything and ends the threads. Unless the disk is full, the next start has
  // nothing to replay. A failure loses nothing: the log still has the writes. Call nothing else
  // afterwards.
  Result<void> Close();

  // Replaces options.max_cache_bytes. The caches begin to shrink at the next Flush.
  void BoundCaches(uint64_t max_bytes);
  // Replaces options.compression.
  void SetCompression(bool compresses) { tree_->SetCompression(compresses); }

  // The start's findings: replayed records, an unsynced tail that it cut off, and skipped damage.
  const ReplayReport& replay() const { return log_->report(); }
  // Why writes that were acknowledged earlier may be missing here. Empty if none are. The next
  // start reports it again, unless Flush was called in between: by then the caller has noted it.
  const std::string& may_have_lost() const { return run_notes_.may_have_lost(); }
  // The store remembers how far the control files have come, so that a start notices older ones.
  void NoteControl(const ControlMark& control) { high_water_.NoteControl(control); }
  ControlMark noted_control() const { return high_water_.control(); }
  // Whether a checkpoint, or the clean-up after one, is under way.
  bool checkpoints_now() const { return layers_.frozen() != nullptr || cleaning_; }

  Result<std::optional<Found>> Get(const Position& position) override;
  void LookAhead(std::span<const Position> positions) const override {
    layers_.LookAhead(positions);
  }
  Result<std::optional<Found>> Peek(const Position& position) override;
  Bytes Share(const Position& position) override { return layers_.Share(position); }
  uint64_t PutLarge(const Position& position, RecordDraft&& draft) override;
  uint64_t Put(const Position& position, std::string_view image) override {
    return PutWithDue(position, image, DueOf(image));
  }
  uint64_t PutWithDue(const Position& position, std::string_view image,
                      const DueTimes& due) override;
  uint64_t PutEdited(const Position& position, std::string_view image, const Object& object,
                     const Edited& edited) override;
  bool KeepsOpen(size_t bytes) const override { return bytes >= options_.opens_from_bytes; }
  void KeepOpen(const Position& position, OpenRecord&& record) override;
  const OpenRecord* FindOpen(const Position& position) override {
    return layers_.FindOpen(position);
  }
  std::optional<uint64_t> PutOpen(const Position& position, OpenRecord&& record) override;
  Loan Lend(const Position& position) override { return layers_.Lend(position); }
  std::optional<uint64_t> Commit(const Position& position, const Loan& loan,
                                 const Edited& edited) override;
  void TakeBack(const Position& position, const Loan& loan) override;
  PageCache* page_cache() override { return layers_.page_cache().get(); }
  uint64_t Drop(const Position& position) override;
  uint64_t DropIntact(const Position& position) override { return Write(position, {}, {}); }
  void FinishLargeWrite(uint64_t sequence) override;
  Result<void> Flush() override;
  Sequences sequences() const override;
  void SyncSoon(uint64_t sequence) override;
  Result<void> Scan(const Position& first, const Position& last,
                    const Visitor& visit) const override {
    return layers_.Scan(first, last, visit, this);
  }
  Result<void> ScanDue(DueKind kind, const Due& after, const DueVisitor& visit) const override {
    return layers_.ScanDue(kind, after, visit);
  }
  DueTimes& new_due() override { return layers_.new_due(); }
  uint64_t swept_flushes() const override { return swept_flushes_; }
  void NoteSweptFlushes(uint64_t hash) override;
  uint64_t SumOfLeaves(uint32_t first, uint32_t end) const override {
    return layers_.leaves().SumOf(first, end);
  }
  std::optional<uint64_t> SumOfFineLeaves(uint16_t slot, uint32_t first,
                                          uint32_t end) const override {
    return layers_.leaves().SumOfFine(slot, first, end);
  }
  LeafTable* leaf_table() override { return layers_.leaves(); }
  Result<void> Recount(const Position& at) override;
  KeyCount CountKeys(uint32_t db, uint16_t first, uint16_t last) const override {
    return layers_.expiring().Count(layers_.leaves(), db, first, last);
  }
  uint64_t CountConflicts() const override { return layers_.expiring().conflicts(); }
  bool Full() const override { return reserve_->full() || log_->full(); }
  bool TakesNothing() const override;
  WriteHold hold() const override { return hold_; }
  EngineStats stats() const override;
  void AllowRenewals(bool allows) override { logs_renewals_ = allows; }

  DiskReads* disk_reads() override { return this; }
  bool MayBeCold() const override { return !closed_ && tree_->cold_spell().lasts(); }
  bool IsCold(const Position& position, Reach reach) override {
    return layers_.IsCold(position, reach);
  }
  uint64_t ReadAhead(std::vector<Stretch>&& stretches, ReadFor purpose) override;
  bool HasRead(uint64_t ticket) override { return readers_->HasRead(ticket); }
  bool Fetch(std::string_view bytes) const override;
  bool Expand(std::string_view stored, std::string* image) const override;
  bool Prepare(const Position& position) override;
  std::vector<uint64_t> TakeEndedReads() override { return readers_->TakeEnded(); }

 private:
  using Clock = std::chrono::steady_clock;

  explicit LmdbEngine(LmdbOptions options)
      : options_(std::move(options)),
        layers_(limits_.open_bytes, limits_.recent_bytes, this, options_.block_shape) {}

  std::optional<std::string_view> ReadPage(const Position& position, uint64_t page) override {
    return tree_->ReadPage(position, page);
  }
  bool IsPageCold(const Position& position, uint64_t page) override {
    return tree_->IsPageCold(position, page);
  }
  bool CheckPages(const Position& position, uint64_t* page, uint64_t end) override {
    return tree_->CheckPages(position, page, end);
  }
  void NoteFile(const Position& position, uint64_t first, bool is_in_use) override {
    files_in_use_.Note(position, first, is_in_use);
  }
  DiskReads& disk() override { return *this; }
  // Gives a large record its file, if that is allowed. Returns false if a page is lost.
  bool MayPage(const Position& position, OpenRecord* record);
  void SetOpen(const Position& position, OpenRecord&& record);
  // `old` is the head that the lent record had.
  void SetLent(const Position& position, const Loan& loan, const RecordHead& old);
  // Appends a record to the log, and returns its sequence.
  uint64_t Append(const Position& position, std::string_view image);
  // The same for an image that may keep the value of the position's present record.
  uint64_t AppendOrRenew(const Position& position, std::string_view image);
  // The same for `change_`.
  uint64_t LogChange(const Position& position);
  bool MayLogJournal(const Journal& journal, const Elements& elements) const;
  // The memory that the next checkpoint will free, without large images.
  uint64_t UnsavedBytes() const {
    return layers_.active().held_soon() - layers_.active().large_bytes() + layers_.unsaved_bytes() +
           layers_.active_index_bytes();
  }

  CheckpointBounds BoundsNow() const;
  CacheLimits LimitsOf(const CheckpointBounds& bounds) const;
  void RenewBounds();
  Result<void> Start();
  void MakeCheckpointer();
  Result<void> StartThreads();
  // Looks for the losses that show before the replay changes any file.
  Result<void> RaiseLayout();
  Result<void> JudgeFiles(const LogMark& mark);
  Result<void> Replay(const LogMark& mark);
  Result<void> SaveReplayed(const LogMark& mark);

  RecordDraft* DraftOf(std::string_view part) const {
    return large_->empty() ? nullptr : large_->DraftOf(part);
  }
  RecordDraft* DraftOf(const Result<std::optional<Found>>& found) const {
    return found && found->has_value() ? DraftOf((*found)->image) : nullptr;
  }
  // Puts the image (empty: a drop) under a sequence of the log.
  // The buffer copies `image`, unless `adopted` holds it.
  void Apply(const Position& position, std::string_view image, const DueTimes& due,
             uint64_t sequence, Image adopted = {});
  uint64_t Write(const Position& position, std::string_view image, const DueTimes& due);
  uint64_t WriteLarge(const Position& position, RecordDraft&& draft);

  // Call it before each write. A buffer ages from its first one on.
  void BeginAging() {
    if (layers_.AllFrozen()) checkpoint_due_ = options_.now() + options_.checkpoint_interval;
  }
  void CheckpointWithin(Clock::duration time);
  void AgeOnFullDisk();
  void LookAtDisk();
  Result<void> Failure();
  bool MayWritePart() const;
  Result<void> WriteLog();
  Result<void> MoveCheckpoint();
  bool MayExtendLog() const;
  // Whether a checkpoint would have anything to write.
  bool HasNews() const { return !layers_.AllFrozen() || swept_flushes_ != frozen_flushes_; }
  bool WantsFreeze() const;
  // Freezes the buffer, and returns the part of its job that needs no log.
  CheckpointJob Freeze(const LogMark& mark);
  void StartCheckpoint(const LogMark& mark, bool with_spare);
  Result<void> RollLog();
  WriteHold JudgeHold();
  Result<void> ServeCheckpointer();
  // Returns false if the disk was full and the checkpoint stood still for `patience`.
  Result<bool> FinishCheckpoint(Clock::duration patience);
  Result<void> CheckpointAll();
  uint64_t synced_log_sequence() const;

  const LmdbOptions options_;
  uint64_t max_cache_bytes_ = options_.max_cache_bytes;
  uint64_t rewritten_bytes_ = 0;  // of StoreRoom, at the last checkpoint
  CheckpointBounds bounds_ = BoundsNow();
  CacheLimits limits_ = LimitsOf(bounds_);
  Clock::time_point bounds_due_;  // for the next look at the free disk
  bool has_new_bound_ = false;    // the layers do not know it yet
  std::optional<DirectoryLock> lock_;
  std::unique_ptr<Tree> tree_;
  std::unique_ptr<DiskReserve> reserve_;
  std::unique_ptr<Log> log_;
  std::optional<LargeWrites> large_;  // set once the log is replayed
  uint64_t sync_soon_ = 0;            // a large write that must be synced once it is written
  size_t unsynced_parts_ = 0;    // bytes of large writes since the last sync that they asked for
  uint64_t parts_wait_for_ = 0;  // the log's sequence of that sync
  FilesInUse files_in_use_;
  Layers layers_;
  bool cleaning_ = false;         // old segments are being removed
  std::set<Position> recounted_;  // the next checkpoint recounts these leaves
  uint64_t base_ = 0;             // the log's last sequence at the start
  uint64_t written_ = 0;          // in the log file
  uint64_t checkpointed_ = 0;     // in the tree
  uint64_t frozen_last_ = 0;      // the frozen buffer's last sequence
  uint64_t swept_flushes_ = 0;
  uint64_t frozen_flushes_ = 0;       // swept_flushes_ at the last checkpoint
  std::optional<LogMark> rolled_;     // after a roll of the log: the next checkpoint's mark
  Clock::time_point checkpoint_due_;  // however little the buffer holds
  Clock::time_point rests_until_;     // a full buffer begins no checkpoint before then
  // What the next buffer may take during this checkpoint. A bound that falls meanwhile must not put
  // it far beyond its room at once, because that would cut the node off from its peers.
  struct NextRoom {
    uint64_t buffer_bytes = 0;
    uint64_t large_bytes = 0;
    uint64_t log_bytes = 0;
  };
  NextRoom next_room_;
  WriteHold hold_ = WriteHold::kNone;
  uint64_t holds_ = 0;
  Clock::time_point log_retry_;  // on a full disk
  std::string change_;           // or a renewal, on its way into the log
  bool logs_renewals_ = false;
  RunNotes run_notes_{options_.files,
                      options_.dir,
                      {.synced = options_.fsync == FsyncPolicy::kAlways, .boot = options_.boot}};
  HighWater high_water_{options_.dir, options_.boot};
  Result<void> state_;  // our first failure
  bool closed_ = false;

  // Declared last, so that their threads end before the members that they use.
  std::unique_ptr<LogSyncer> syncer_;
  std::unique_ptr<Checkpointer> checkpointer_;
  std::unique_ptr<Readers> readers_;
};

}  // namespace cartwheel
