// TreeCopy: a compact copy of the tree's file, made in small steps between the checkpoints. LMDB
// never shrinks a file, and its own copy would hold one transaction until the end: no checkpoint
// could reuse a page meanwhile, and the copy would lack them all.
//
// It copies each table in the order of its keys. The tree reports every row that it writes
// (PutRow in tree_handles.h). If the copy has passed that row, it copies it again. The checkpoint
// thread.
#pragma once

#include <lmdb.h>

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cartwheel {

struct CloseEnvironment {
  void operator()(MDB_env* env) const { mdb_env_close(env); }
};
using OwnedEnvironment = std::unique_ptr<MDB_env, CloseEnvironment>;

class TreeCopy {
 public:
  struct Table {
    const char* name = nullptr;
    MDB_dbi handle = 0;  // the same in both files
    MDB_cmp_func* compare = nullptr;
    // If set, gives the form in which the copy stores a value.
    std::string_view (*compress)(std::string_view value) = nullptr;
    std::string last = {};  // the last key that the copy has passed
    bool is_done = false;
  };

  // The copy of the file `path` lies beside it. This removes one that a crash has left.
  static void RemoveBeside(const std::string& path);

  // `tables` are in the order of their handles.
  TreeCopy(MDB_env* source, std::string path, std::vector<Table> tables);
  // Removes the copy, unless it has taken the file's place.
  ~TreeCopy();
  TreeCopy(const TreeCopy&) = delete;
  TreeCopy& operator=(const TreeCopy&) = delete;

  // These return 0 or LMDB's error.
  int Open();
  // One synced transaction. If it completes the copy, it ends with `seal`.
  int Step(const std::function<int(MDB_txn*)>& seal);
  // Gives the complete copy the file's name. Even after an error, has_replaced() may be true.
  int ReplaceFile();

  void NoteRow(MDB_dbi table, std::string_view key);
  bool has_old_rows() const { return !changed_.empty(); }
  bool is_complete() const { return tables_.back().is_done && changed_.empty(); }
  bool has_replaced() const { return has_replaced_; }
  // Takes the old file's environment in exchange, and closes it in the end.
  void SwapEnvironment(MDB_env** env) { env_.reset(std::exchange(*env, env_.release())); }

 private:
  // Each counts *bytes down.
  int CopyChanged(MDB_txn* from, MDB_txn* to, size_t* bytes);
  static int CopyFurther(MDB_txn* from, MDB_txn* to, Table* table, size_t* bytes);

  MDB_env* const source_;
  const std::string path_;
  std::vector<Table> tables_;
  std::deque<std::pair<MDB_dbi, std::string>> changed_;
  OwnedEnvironment env_;
  bool has_replaced_ = false;
};

}  // namespace cartwheel
