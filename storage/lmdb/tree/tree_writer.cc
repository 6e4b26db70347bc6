#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <chrono>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "storage/lmdb/tree/leaf_writer.h"
#include "storage/lmdb/tree/paced_writes.h"
#include "storage/lmdb/tree/page_guard.h"
#include "storage/lmdb/tree/plain_table.h"
#include "storage/lmdb/tree/tree_compression.h"
#include "storage/lmdb/tree/tree_handles.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

// Some tens of microseconds of work. The thread then yields, because checkpoints are not urgent.
// Otherwise the loops of this machine's nodes would wait until its time slice ends. Without the
// yield, p99 beside a repair was a quarter longer.
constexpr size_t kYieldEvery = 16;  // records

// Beside a process that never sleeps, each yield gives away a whole time slice. So the thread works
// for an eighth of the time that it has lost, before it yields again.
void YieldIfDue(std::chrono::steady_clock::time_point* due) {
  const auto before = std::chrono::steady_clock::now();
  if (before < *due) return;
  std::this_thread::yield();
  const auto after = std::chrono::steady_clock::now();
  *due = after + (after - before) / 8;
}

// How often to try a transaction that LMDB could not write.
constexpr int kMostTries = 3;
// More than LMDB writes in one call.
constexpr off_t kProbeBytes = 1 << 20;

// If a full disk cuts a write short, LMDB reports EIO. Reserving room behind the file tells a full
// disk from a real I/O error.
bool IsDiskFull(MDB_env* env) {
  int descriptor = -1;
  struct stat info;
  if (mdb_env_get_fd(env, &descriptor) != 0 || ::fstat(descriptor, &info) != 0) return false;
  if (::fallocate(descriptor, FALLOC_FL_KEEP_SIZE, info.st_size, kProbeBytes) == 0) return false;
  return errno == ENOSPC || errno == EDQUOT;
}

// One write transaction of a checkpoint. Errors are LMDB's codes. The destructor aborts an
// uncommitted transaction.
class BatchWriter {
 public:
  struct Databases {
    MDB_dbi data;
    MDB_dbi hints;
    MDB_dbi leaves;
    MDB_dbi meta;
    const PageTable* pages;
    const DueTable* due;  // nullptr: it is not kept
    std::optional<Position> unindexed;
    bool compresses;
  };
  BatchWriter(MDB_env* env, const Databases& databases) : env_(env), databases_(databases) {}
  BatchWriter(const BatchWriter&) = delete;
  BatchWriter& operator=(const BatchWriter&) = delete;
  ~BatchWriter() {
    if (txn_ != nullptr) mdb_txn_abort(txn_);  // closes the cursors, too
  }

  int Begin(const Tree::Batch& batch) {
    page_changes_ = batch.pages;
    int error = mdb_txn_begin(env_, nullptr, 0, &txn_);
    if (error == 0) error = mdb_cursor_open(txn_, databases_.data, &data_cursor_);
    if (error == 0) error = mdb_cursor_open(txn_, databases_.hints, &hints_cursor_);
    if (error != 0) return error;
    leaves_.emplace(txn_, databases_.data, databases_.leaves, batch.leaves);
    if (!databases_.compresses || batch.rest_time.count() == 0) return 0;
    return plain_.emplace(txn_, databases_.meta, batch.rest_time).Begin();
  }
  int FinishPlain() { return plain_ ? plain_->Finish() : 0; }

  int Write(const Position& position, const Image& image);
  int WriteMark(const LogMark& mark);
  LeafWriter& leaves() { return *leaves_; }
  // After a fault the transaction cannot even be aborted. The process is about to end.
  void Abandon() { txn_ = nullptr; }
  // With `is_last`, the journal must be empty.
  int FinishDue(bool is_last, DueTable::State* state) {
    const DueTable* const due = databases_.due;
    if (due == nullptr) return 0;
    CHECK(!is_last || !state->has_journal);
    state->has_journal = state->has_journal || (!is_last && !due_changes_.empty());
    if (is_last) DueTable::Sort(&due_changes_);
    int error = is_last ? due->Apply(txn_, due_changes_) : due->AddToJournal(txn_, due_changes_);
    if (error == 0) error = due->AddToCounts(txn_, expiries_);
    return error == 0 ? due->Seal(txn_, *state) : error;
  }
  const ExpiryChanges& unindexed_expiries() const { return unindexed_expiries_; }
  bool leaves_loose() const { return leaves_loose_; }
  // For the commit, which frees the transaction even if it fails.
  MDB_txn* Release() { return std::exchange(txn_, nullptr); }

 private:
  int ForgetDeadPages(const Position& position) {
    for (const uint64_t page : page_changes_->at(position).dead) {
      if (const int error = plain_->Forget({position, page}); error != 0) return error;
    }
    return 0;
  }

  MDB_env* const env_;
  const Databases databases_;
  MDB_txn* txn_ = nullptr;
  MDB_cursor* data_cursor_ = nullptr;
  MDB_cursor* hints_cursor_ = nullptr;
  std::optional<LeafWriter> leaves_;
  std::optional<PlainTable> plain_;
  const PagesByPosition* page_changes_ = nullptr;
  bool leaves_loose_ = false;
  std::vector<DueTable::Change> due_changes_;
  ExpiryChanges expiries_;
  ExpiryChanges unindexed_expiries_;
  std::string old_room_;
};

int BatchWriter::Write(const Position& position, const Image& image) {
  const bool hint = IsHint(position);
  PositionKey encoded(position);
  MDB_val key = encoded.value();
  MDB_val old;
  MDB_cursor* cursor = hint ? hints_cursor_ : data_cursor_;
  int error = mdb_cursor_get(cursor, &key, &old, MDB_SET);
  const bool existed = error == 0;
  if (error != 0 && error != MDB_NOTFOUND) return error;
  if (!existed && image.empty()) return 0;
  const ReplacedRecord replaced(existed ? ViewOf(old) : "", &old_room_);
  // A hint is soon gone.
  bool stays_plain = !databases_.compresses || hint || !MayCompressRecord(image.view());
  if (!stays_plain && existed && plain_ && plain_->HasChangedLately(replaced)) {
    error = plain_->TryToAdd({position}, image.view().size(), &stays_plain);
    if (error != 0) return error;
  }
  if (!hint) {
    const RecordHead before = existed ? HeadOf(ViewOf(old)) : RecordHead{};
    const RecordHead after = HeadOf(image.view());
    error = leaves_->Replace(position, before, after);
    if (error == 0 && databases_.due != nullptr) {
      const DueTimes was_due = replaced.due();
      const DueTimes due = DueOf(image.view());
      DueTable::NoteChanges(position, was_due, due, &due_changes_);
      const bool is_indexed = !databases_.unindexed || position < *databases_.unindexed;
      ExpiryChanges& counts = is_indexed ? expiries_ : unindexed_expiries_;
      NoteInCounts(position, before, was_due, -1, &counts);
      NoteInCounts(position, after, due, 1, &counts);
    }
    if (error != 0) return error;
  }
  const std::string_view old_image = existed ? ViewOf(old) : std::string_view();
  if (const bool is_paged = IsPaged(image.view()); is_paged || IsPaged(old_image)) {
    leaves_loose_ = true;
    error = databases_.pages->Replace(txn_, position, old_image,
                                      is_paged ? &page_changes_->at(position) : nullptr);
    if (error == 0 && is_paged && plain_) error = ForgetDeadPages(position);
    if (error != 0) return error;
  }
  if (image.empty()) return EraseRowAt(cursor, encoded.view());
  return PutRowAt(cursor, encoded.view(),
                  stays_plain ? image.view() : CompressRecord(image.view()));
}

int BatchWriter::WriteMark(const LogMark& mark) {
  std::string encoded;
  PutFixed64(&encoded, mark.sequence);
  PutFixed64(&encoded, mark.segment);
  return PutRow(txn_, databases_.meta, kMarkKey, encoded);
}

}  // namespace

Result<Tree::BatchOutcome> Tree::WriteBatch(const Batch& batch,
                                            const std::function<void()>& before_commit) {
  return handles_->TryWriting([&] { return handles_->TryToWrite(batch, before_commit); });
}

Result<Tree::BatchOutcome> Tree::RaiseLayout() {
  std::string format;
  PutFixed64(&format, TreeFormat(kTreeLayout));
  auto outcome = handles_->WriteBeside(handles_->due_state, [&](MDB_txn* txn) {
    return PutRow(txn, handles_->meta, kTreeFormatKey, format);
  });
  if (outcome == BatchOutcome::kDone) handles_->layout = kTreeLayout;
  return outcome;
}

Result<Tree::BatchOutcome> Tree::Handles::TryWriting(
    const std::function<int()>& transaction) const {
  int error = transaction();
  for (int tries = 1; error == EIO && tries < kMostTries; ++tries) {
    if (IsDiskFull(env)) return BatchOutcome::kDiskFull;
    // There may have been no room a moment ago. All pages of the transaction are written again.
    error = transaction();
  }
  if (error == MDB_MAP_FULL) return BatchOutcome::kMapFull;
  if (error == ENOSPC || error == EDQUOT) return BatchOutcome::kDiskFull;
  if (error != 0) return Fail("cannot write a checkpoint", error);
  return BatchOutcome::kDone;
}

int Tree::Handles::TryToWrite(const Batch& batch, const std::function<void()>& before_commit) {
  const PacedWrites paced;
  BatchWriter writer(env, {data, hints, leaves, meta, &pages, batch.indexes ? &due : nullptr,
                           due_state.unindexed, compresses()});
  DueTable::State state = due_state;
  if (batch.mark.has_value()) state.swept_flushes = batch.swept_flushes;
  int error = 0;
  std::chrono::steady_clock::time_point yield_due;
  const bool whole = PageGuard::Run([&] {
    error = writer.Begin(batch);
    for (size_t i = 0; i < batch.entries.size(); ++i) {
      ObjectBuffer::LookAhead(batch.entries, i);
      const ObjectBuffer::Entry& entry = *batch.entries[i];
      if (error == 0) error = writer.Write(entry.position(), entry.image);
      if ((i + 1) % kYieldEvery == 0 && batch.is_late != nullptr && !*batch.is_late)
        YieldIfDue(&yield_due);
    }
    if (error == 0) error = writer.leaves().Finish();
    if (error == 0) error = writer.FinishPlain();
    if (error == 0 && batch.mark.has_value()) error = writer.leaves().RecountAll();
    if (error == 0 && batch.mark.has_value()) error = writer.WriteMark(*batch.mark);
    if (error == 0) error = writer.FinishDue(batch.mark.has_value(), &state);
    if (error == 0 && before_commit) before_commit();
    if (error == 0) error = Commit(writer.Release());
  });
  if (!whole) {
    writer.Abandon();
    error = kBadPage;
  }
  if (error != 0) return error;
  due_state = state;
  has_loose = has_loose || writer.leaves_loose();
  // The loop has counted these writes, and IndexSome will count them again.
  AddIndexedExpiries(writer.unindexed_expiries(), -1);
  return 0;
}

}  // namespace cartwheel
