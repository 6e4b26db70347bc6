// PlainTable: the records and pages that a checkpoint has not compressed, because their keys keep
// changing. Once one has rested, Tree::CompressRested finds it here. The rows lie in the table
// "meta":
//
//   "plain" position:18 bytes page:8 bytes, big-endian -> written_s:fixed64 bytes:fixed64
//   "plain" -> bytes:fixed64        the sum of those rows
//
// Page 0 is the key's record. The time is that of this machine's clock.
// A row may outlast its record, or its plain form. An object of this class serves one write
// transaction of the checkpoint thread. Functions return 0 or LMDB's error.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "storage/lmdb/tree/tree_compression.h"
#include "storage/lmdb/tree/tree_handles.h"

namespace cartwheel {

class PlainTable {
 public:
  PlainTable(MDB_txn* txn, MDB_dbi meta, std::chrono::seconds rest_time);

  int Begin();
  bool HasChangedLately(const ReplacedRecord& old) const;
  // Notes the row and sets *stays_plain, unless too many bytes are plain already.
  int TryToAdd(const Tree::RowName& name, size_t bytes, bool* stays_plain);
  int Forget(const Tree::RowName& name);
  // Call it before the commit.
  int Finish();

 private:
  MDB_txn* const txn_;
  WrittenTable rows_;
  const std::chrono::seconds rest_time_;
  const int64_t now_s_;
  uint64_t most_bytes_ = 0;
  uint64_t stored_bytes_ = 0;  // the sum at Begin
  uint64_t bytes_ = 0;
};

}  // namespace cartwheel
