#include "storage/lmdb/tree/tree_reader.h"

#include <sys/stat.h>

#include <cerrno>

#include "storage/lmdb/tree/page_guard.h"
#include "storage/lmdb/tree/tree_handles.h"

namespace cartwheel {

Result<std::unique_ptr<TreeReader>> TreeReader::Open(const std::string& path) {
  constexpr unsigned kMostTables = 16;
  std::unique_ptr<TreeReader> reader(new TreeReader(path));
  struct stat info = {};
  if (::stat(path.c_str(), &info) != 0 && errno != ENOENT) {
    return TreeError(path, "cannot open", errno);
  }
  if (info.st_size == 0) return reader;
  int error = mdb_env_create(&reader->env_);
  if (error != 0) return TreeError(path, "cannot open", error);
  mdb_env_set_maxdbs(reader->env_, kMostTables);
  GuardPages(reader->env_);
  error = mdb_env_open(reader->env_, path.c_str(), MDB_NOSUBDIR | MDB_RDONLY | MDB_NOLOCK, 0);
  if (error != 0) return TreeError(path, "cannot open", error);
  if (auto whole = CheckLength(reader->env_, path, info.st_size); !whole) {
    return std::unexpected(whole.error());
  }
  error = mdb_txn_begin(reader->env_, nullptr, MDB_RDONLY, &reader->txn_);
  if (error != 0) return TreeError(path, "cannot open", error);
  return reader;
}

TreeReader::~TreeReader() {
  if (txn_ != nullptr) mdb_txn_abort(txn_);
  if (env_ != nullptr) mdb_env_close(env_);
}

int TreeReader::OpenTable(const char* name, unsigned* table) {
  if (txn_ == nullptr) return MDB_NOTFOUND;
  return Guarded([&] { return mdb_dbi_open(txn_, name, 0, table); });
}

Result<std::optional<std::string_view>> TreeReader::Get(const char* table, std::string_view key) {
  MDB_dbi opened = 0;
  MDB_val wanted = ValueOf(key);
  MDB_val value = {};
  int error = OpenTable(table, &opened);
  if (error == 0) error = Guarded([&] { return mdb_get(txn_, opened, &wanted, &value); });
  if (error == 0 && !Tree::Fetch(ViewOf(value))) error = kBadPage;
  if (error == MDB_NOTFOUND) return std::nullopt;
  if (error != 0) return TreeError(path_, "cannot read", error);
  return ViewOf(value);
}

Result<uint64_t> TreeReader::Count(const char* table) {
  MDB_dbi opened = 0;
  MDB_stat stat = {};
  int error = OpenTable(table, &opened);
  if (error == 0) error = mdb_stat(txn_, opened, &stat);
  if (error != 0 && error != MDB_NOTFOUND) return TreeError(path_, "cannot read", error);
  return stat.ms_entries;
}

Result<void> TreeReader::ForEach(const char* table, const Visitor& visit) {
  const Result<uint64_t> count = Count(table);
  if (!count) return std::unexpected(count.error());
  if (*count == 0) return {};
  MDB_dbi opened = 0;
  MDB_cursor* cursor = nullptr;
  int error = OpenTable(table, &opened);
  if (error == 0) error = mdb_cursor_open(txn_, opened, &cursor);
  const OwnedCursor closes(cursor);
  uint64_t visited = 0;
  while (error == 0 && visited <= *count) {
    MDB_val key = {};
    MDB_val value = {};
    error = Guarded([&] { return mdb_cursor_get(cursor, &key, &value, MDB_NEXT); });
    if (error == 0 && !(Tree::Fetch(ViewOf(key)) && Tree::Fetch(ViewOf(value)))) error = kBadPage;
    if (error != 0) break;
    ++visited;
    if (auto done = visit(ViewOf(key), ViewOf(value)); !done) return done;
  }
  if (error == MDB_NOTFOUND && visited == *count) return {};
  // A damaged page may look like one with fewer rows, or with more.
  return TreeError(path_, "cannot read", error == 0 || error == MDB_NOTFOUND ? kBadPage : error);
}

}  // namespace cartwheel
