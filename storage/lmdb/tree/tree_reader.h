// TreeReader: reads an LMDB file of any layout, and changes no file, not even LMDB's lock file. So
// no other process may write the file meanwhile. A start uses it before it opens the Tree. One
// thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"

struct MDB_env;
struct MDB_txn;

namespace cartwheel {

class TreeReader {
 public:
  // A missing or empty file reads as one without tables.
  static Result<std::unique_ptr<TreeReader>> Open(const std::string& path);
  ~TreeReader();
  TreeReader(const TreeReader&) = delete;
  TreeReader& operator=(const TreeReader&) = delete;

  // A missing table reads as an empty one. Views last as long as the reader.
  Result<std::optional<std::string_view>> Get(const char* table, std::string_view key);
  Result<uint64_t> Count(const char* table);
  using Visitor = std::function<Result<void>(std::string_view key, std::string_view value)>;
  // Visits all rows in the order of their keys. Returns kCorrupt if damage hides any of them.
  Result<void> ForEach(const char* table, const Visitor& visit);

 private:
  explicit TreeReader(std::string path) : path_(std::move(path)) {}
  // Returns 0 or LMDB's error.
  int OpenTable(const char* name, unsigned* table);

  const std::string path_;
  MDB_env* env_ = nullptr;
  MDB_txn* txn_ = nullptr;  // null for a file without tables
};

}  // namespace cartwheel
