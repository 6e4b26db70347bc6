#include "storage/lmdb/tree/tree_copy.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "storage/lmdb/tree/paced_writes.h"
#include "storage/lmdb/tree/tree_handles.h"

namespace cartwheel {
namespace {

constexpr size_t kStepBytes = 8 << 20;
// A changed row lies anywhere, so it costs a page.
constexpr size_t kChangedRowBytes = 2048;
constexpr size_t kRowHeadBytes = 64;

std::string PathOfCopy(const std::string& path) { return path + ".copy"; }

int SyncDirectoryOf(const std::string& path) {
  const std::string directory = std::filesystem::path(path).parent_path();
  const int descriptor = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return errno;
  const int error = ::fsync(descriptor) == 0 ? 0 : errno;
  ::close(descriptor);
  return error;
}

}  // namespace

void TreeCopy::RemoveBeside(const std::string& path) {
  for (const char* const end : {"", "-lock"}) ::unlink((PathOfCopy(path) + end).c_str());
}

TreeCopy::TreeCopy(MDB_env* source, std::string path, std::vector<Table> tables)
    : source_(source), path_(std::move(path)), tables_(std::move(tables)) {
  mdb_env_set_userctx(source_, this);
}

TreeCopy::~TreeCopy() {
  mdb_env_set_userctx(source_, nullptr);
  RemoveBeside(path_);
}

int TreeCopy::Open() {
  MDB_envinfo info = {};
  mdb_env_info(source_, &info);
  MDB_env* env = nullptr;
  int error = OpenTreeEnvironment(PathOfCopy(path_), info.me_mapsize, &env);
  env_.reset(env);
  MDB_txn* txn = nullptr;
  if (error == 0) error = mdb_txn_begin(env, nullptr, 0, &txn);
  if (error != 0) return error;
  for (const Table& table : tables_) {
    MDB_dbi handle = 0;
    if (error == 0) error = mdb_dbi_open(txn, table.name, MDB_CREATE, &handle);
    if (error == 0 && handle != table.handle) error = MDB_BAD_DBI;
    if (error == 0 && table.compare != nullptr) error = mdb_set_compare(txn, handle, table.compare);
  }
  if (error == 0) return mdb_txn_commit(txn);
  mdb_txn_abort(txn);
  return error;
}

void TreeCopy::NoteRow(MDB_dbi table, std::string_view key) {
  const Table& of = *std::ranges::find(tables_, table, &Table::handle);
  if (of.is_done || key <= of.last) changed_.emplace_back(table, key);
}

int TreeCopy::CopyChanged(MDB_txn* from, MDB_txn* to, size_t* bytes) {
  for (; !changed_.empty() && *bytes > 0; changed_.pop_front()) {
    const MDB_dbi table = changed_.front().first;
    MDB_val key = ValueOf(changed_.front().second);
    MDB_val value = {};
    int error = mdb_get(from, table, &key, &value);
    if (error == 0) {
      error = mdb_put(to, table, &key, &value, 0);
    } else if (error == MDB_NOTFOUND) {
      error = mdb_del(to, table, &key, nullptr);
    }
    if (error != 0 && error != MDB_NOTFOUND) return error;
    *bytes -= std::min(*bytes, kChangedRowBytes + value.mv_size);
  }
  return 0;
}

int TreeCopy::CopyFurther(MDB_txn* from, MDB_txn* to, Table* table, size_t* bytes) {
  MDB_cursor* cursor = nullptr;
  int error = mdb_cursor_open(from, table->handle, &cursor);
  if (error != 0) return error;
  MDB_val key = ValueOf(table->last);
  MDB_val value = {};
  error = mdb_cursor_get(cursor, &key, &value, table->last.empty() ? MDB_FIRST : MDB_SET_RANGE);
  if (error == 0 && ViewOf(key) == table->last)
    error = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
  while (error == 0 && *bytes > 0) {
    TouchAll(ViewOf(value));
    table->last = ViewOf(key);
    *bytes -= std::min(*bytes, kRowHeadBytes + value.mv_size);
    if (table->compress != nullptr) value = ValueOf(table->compress(ViewOf(value)));
    error = mdb_put(to, table->handle, &key, &value, MDB_APPEND);
    if (error == 0) error = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
  }
  mdb_cursor_close(cursor);
  table->is_done = error == MDB_NOTFOUND;
  return table->is_done ? 0 : error;
}

int TreeCopy::Step(const std::function<int(MDB_txn*)>& seal) {
  const PacedWrites paced;
  MDB_txn* from = nullptr;
  MDB_txn* to = nullptr;
  int error = mdb_txn_begin(source_, nullptr, MDB_RDONLY, &from);
  if (error != 0) return error;
  error = mdb_txn_begin(env_.get(), nullptr, 0, &to);
  const auto copy = [&] {
    size_t bytes = kStepBytes;
    int failed = CopyChanged(from, to, &bytes);
    for (Table& table : tables_) {
      if (failed == 0 && bytes > 0 && !table.is_done)
        failed = CopyFurther(from, to, &table, &bytes);
    }
    return failed == 0 && is_complete() ? seal(to) : failed;
  };
  if (error == 0) error = Guarded(copy);
  mdb_txn_abort(from);
  if (error == 0) return mdb_txn_commit(to);
  if (to != nullptr) mdb_txn_abort(to);
  return error;
}

int TreeCopy::ReplaceFile() {
  const std::string copy = PathOfCopy(path_);
  if (::rename(copy.c_str(), path_.c_str()) != 0) return errno;
  has_replaced_ = true;
  // A start makes the lock file's contents anew, so either one will do.
  (void)::rename((copy + "-lock").c_str(), (path_ + "-lock").c_str());
  return SyncDirectoryOf(path_);
}

}  // namespace cartwheel
