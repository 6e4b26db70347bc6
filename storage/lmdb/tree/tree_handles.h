// LMDB's handles and keys. Only the files of this folder include this.
#pragma once

#include <lmdb.h>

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
#include "storage/lmdb/tree/tree.h"
#include "storage/position.h"

namespace cartwheel {

inline constexpr std::string_view kMarkKey = "mark";

// LMDB has no code of its own for a page that cannot be read or makes no sense.
inline constexpr int kBadPage = MDB_CORRUPTED;

tl::unexpected<Status> TreeError(const std::string& path, const char* action, int error);
// Lets Guarded catch the faults and the assertions of this environment.
void GuardPages(MDB_env* env);
// Refuses a cut file: reading a page beyond its end would end the process with a signal.
Result<void> CheckLength(MDB_env* env, const std::string& path, uint64_t file_bytes);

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

struct PositionKey {
  char bytes[kPositionBytes];
  explicit PositionKey(const Position& position) { EncodePosition(position, bytes); }
  MDB_val value() { return {kPositionBytes, bytes}; }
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
  std::mutex expiries_mutex;
  ExpiryChanges indexed_expiries;  // for TakeIndexedExpiries
  std::shared_mutex remapping;     // the map may not grow while a thread reads ahead
  size_t page_bytes = 0;           // SearchablePageBytes
  MDB_txn* read = nullptr;
  bool reading = false;
  bool made_new = false;

  ~Handles() {
    if (read != nullptr) mdb_txn_abort(read);
    if (env != nullptr) mdb_env_close(env);
  }
  MDB_dbi DatabaseOf(const Position& position) const { return IsHint(position) ? hints : data; }
  tl::unexpected<Status> Fail(const char* action, int error) const;
  // Calls `use` in a read transaction of its own. Returns 0, or LMDB's error.
  int WithCursor(MDB_dbi table, const std::function<void(MDB_cursor*)>& use) const;
  int Commit(MDB_txn* txn) const;
  // Runs a write transaction, which returns 0 or LMDB's error. Repeats it after some errors.
  Result<BatchOutcome> TryWriting(const std::function<int()>& transaction) const;
  void AddIndexedExpiries(const ExpiryChanges& changes, int sign);
  // A transaction on the table of due times alone. `state` holds after it.
  Result<BatchOutcome> WriteDue(const DueTable::State& state,
                                const std::function<int(MDB_txn*)>& write);
  // One transaction: 0, or LMDB's error.
  int TryToWrite(const Batch& batch, const std::function<void()>& before_commit);
  Result<void> OpenEnvironment(uint64_t map_bytes);
  Result<void> OpenDatabases();
};

}  // namespace cartwheel
