// LMDB's handles and keys. Only the files of this folder include this.
#pragma once

#include <lmdb.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <vector>

#include "storage/lmdb/tree/due_table.h"
#include "storage/lmdb/tree/page_guard.h"
#include "storage/lmdb/tree/page_table.h"
#include "storage/lmdb/tree/tree.h"
#include "storage/lmdb/tree/tree_copy.h"
#include "storage/position.h"

namespace cartwheel {

inline constexpr std::string_view kMarkKey = "mark";

// LMDB has no code of its own for a page that cannot be read or makes no sense.
inline constexpr int kBadPage = MDB_CORRUPTED;

std::unexpected<Status> TreeError(const std::string& path, const char* action, int error);
// Lets Guarded catch the faults and the assertions of this environment.
void GuardPages(MDB_env* env);
// Refuses a cut file: reading a page beyond its end would end the process with a signal.
Result<void> CheckLength(MDB_env* env, const std::string& path, uint64_t file_bytes);

// Opens a tree's file, or makes it. Even after an error, *env must be closed unless it is nullptr.
int OpenTreeEnvironment(const std::string& path, uint64_t map_bytes, MDB_env** env);
// The same byte order as LMDB's own comparison, but faster: a search compares a dozen times.
int ComparePositions(const MDB_val* a, const MDB_val* b);

// Under a PageGuard. Reads all pages of the bytes, and asks for many at once.
void TouchAll(std::string_view bytes);
// The same for the pages of a collection from `first` on, until they have `most_bytes`. Returns
// their bytes.
size_t ReadPagesAhead(MDB_cursor* cursor, const Position& position, uint64_t first,
                      size_t most_bytes);
inline constexpr size_t kCheckedPageBytes = 1 << 20;  // by one call of CheckPages

// The beginning of the image that such a reader touches. It reads the first page of the image.
std::string_view PartWithin(std::string_view image, Reach reach);
// The size of the file's pages. 0 if they are not those of this machine.
size_t SearchablePageBytes(MDB_env* env);

// Returns the result of an LMDB call, or kBadPage if the call would have ended the process.
template <typename Call>
int Guarded(const Call& call) {
  int error = 0;
  return PageGuard::Run([&] { error = call(); }) ? error : kBadPage;
}

inline MDB_val ValueOf(std::string_view bytes) {
  return {bytes.size(), const_cast<char*>(bytes.data())};
}
inline std::string_view ViewOf(const MDB_val& value) {
  return {static_cast<const char*>(value.mv_data), value.mv_size};
}

// Every write of a row goes through these, so that a TreeCopy learns of it.
inline void NoteRow(MDB_txn* txn, MDB_dbi table, std::string_view key) {
  auto* const copy = static_cast<TreeCopy*>(mdb_env_get_userctx(mdb_txn_env(txn)));
  if (copy != nullptr) copy->NoteRow(table, key);
}
inline int PutRow(MDB_txn* txn, MDB_dbi table, std::string_view key, std::string_view value) {
  NoteRow(txn, table, key);
  MDB_val row[] = {ValueOf(key), ValueOf(value)};
  return mdb_put(txn, table, &row[0], &row[1], 0);
}
// A missing row is no error.
inline int EraseRow(MDB_txn* txn, MDB_dbi table, std::string_view key) {
  NoteRow(txn, table, key);
  MDB_val name = ValueOf(key);
  const int error = mdb_del(txn, table, &name, nullptr);
  return error == MDB_NOTFOUND ? 0 : error;
}
// The same with a cursor, which spares a search. To erase, it must stand at the row.
inline int PutRowAt(MDB_cursor* cursor, std::string_view key, std::string_view value) {
  NoteRow(mdb_cursor_txn(cursor), mdb_cursor_dbi(cursor), key);
  MDB_val row[] = {ValueOf(key), ValueOf(value)};
  return mdb_cursor_put(cursor, &row[0], &row[1], 0);
}
inline int EraseRowAt(MDB_cursor* cursor, std::string_view key) {
  NoteRow(mdb_cursor_txn(cursor), mdb_cursor_dbi(cursor), key);
  return mdb_cursor_del(cursor, 0);
}

// A table within a write transaction, which also closes the cursor. It visits neighbouring rows
// without a search from the root.
class WrittenTable {
 public:
  WrittenTable(MDB_txn* txn, MDB_dbi table) : error_(mdb_cursor_open(txn, table, &cursor_)) {}

  // These return 0 or LMDB's error. Only Get reports a missing row.
  int Get(std::string_view key, MDB_val* value) {
    MDB_val name = ValueOf(key);
    return error_ != 0 ? error_ : mdb_cursor_get(cursor_, &name, value, MDB_SET);
  }
  int Put(std::string_view key, std::string_view value) {
    return error_ != 0 ? error_ : PutRowAt(cursor_, key, value);
  }
  int Erase(std::string_view key) {
    MDB_val value = {};
    const int error = Get(key, &value);
    if (error == 0) return EraseRowAt(cursor_, key);
    return error == MDB_NOTFOUND ? 0 : error;
  }

 private:
  MDB_cursor* cursor_ = nullptr;
  int error_;
};

struct PositionKey {
  char bytes[kPositionBytes];
  explicit PositionKey(const Position& position) { EncodePosition(position, bytes); }
  MDB_val value() { return {kPositionBytes, bytes}; }
  std::string_view view() const { return {bytes, kPositionBytes}; }
};

struct CloseCursor {
  void operator()(MDB_cursor* cursor) const { mdb_cursor_close(cursor); }
};
using OwnedCursor = std::unique_ptr<MDB_cursor, CloseCursor>;

struct Tree::Handles {
  std::string path;
  MDB_env* env = nullptr;
  MDB_dbi data = 0;
  MDB_dbi hints = 0;
  MDB_dbi leaves = 0;
  MDB_dbi meta = 0;
  DueTable due;
  DueTable::State due_state;
  std::vector<DueTable::Change> due_journal;  // while it is being applied
  size_t due_applied = 0;
  PageTable pages;
  uint64_t next_page = 1;  // when the file was opened
  bool has_loose = false;
  std::unique_ptr<TreeCopy> copy;
  uint64_t underestimate = 0;  // by how much the last copy was larger than MeasureFill said
  std::mutex expiries_mutex;
  ExpiryChanges indexed_expiries;  // for TakeIndexedExpiries
  std::shared_mutex remapping;     // the map may not change while a thread reads ahead
  size_t page_bytes = 0;           // SearchablePageBytes
  MDB_txn* read = nullptr;
  bool reading = false;
  bool made_new = false;
  uint64_t layout = kTreeLayout;  // on the disk
  std::atomic<bool> wants_compression = false;
  std::string page_room;  // for the loop's reads of compressed pages

  ~Handles() {
    copy.reset();
    if (read != nullptr) mdb_txn_abort(read);
    if (env != nullptr) mdb_env_close(env);
  }
  bool compresses() const { return wants_compression; }
  MDB_dbi DatabaseOf(const Position& position) const { return IsHint(position) ? hints : data; }
  std::unexpected<Status> Fail(const char* action, int error) const;
  // Calls `use` in a read transaction of its own. Returns 0, or LMDB's error.
  int WithCursor(MDB_dbi table, const std::function<void(MDB_cursor*)>& use) const;
  int Commit(MDB_txn* txn) const;
  // Runs a write transaction, which returns 0 or LMDB's error. Repeats it after some errors.
  Result<BatchOutcome> TryWriting(const std::function<int()>& transaction) const;
  void AddIndexedExpiries(const ExpiryChanges& changes, int sign);
  struct Fill {
    uint64_t used_bytes = 0;    // of the pages that are not free
    uint64_t needed_bytes = 0;  // an estimate for a compact copy
  };
  Fill MeasureFill() const;
  std::vector<TreeCopy::Table> AllTables() const;
  // A transaction that changes no record. `state` holds after it.
  Result<BatchOutcome> WriteBeside(const DueTable::State& state,
                                   const std::function<int(MDB_txn*)>& write);
  // One transaction: 0, or LMDB's error.
  int TryToWrite(const Batch& batch, const std::function<void()>& before_commit);
  Result<void> OpenEnvironment(uint64_t map_bytes);
  Result<void> OpenDatabases();
};

}  // namespace cartwheel
