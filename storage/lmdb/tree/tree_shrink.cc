// The part of Tree that gives room back: it decides when a compact copy pays, and puts that copy in
// the file's place (tree_copy.h).
#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/check.h"
#include "base/random.h"
#include "base/sort.h"
#include "storage/lmdb/tree/tree_compression.h"
#include "storage/lmdb/tree/tree_handles.h"

namespace cartwheel {
namespace {

// The log and the checkpoints need room beside the copy. A small copy ends before they need much.
constexpr uint64_t kSpareDiskBytes = 128 << 20;
constexpr uint64_t kSpareCopies = 8;

uint64_t BytesOf(const MDB_stat& stat) {
  return (stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages) * stat.ms_psize;
}

// The mean room of a record in its leaf, from a few places. LMDB joins leaves only when it deletes
// keys, so tombstones leave them nearly empty. Under a PageGuard.
uint64_t SampleRowBytes(MDB_cursor* cursor, uint64_t page_bytes, Random* random) {
  constexpr int kPlaces = 64;
  constexpr int kRowsEach = 4;
  constexpr uint64_t kHeadBytes = 10 + kPositionBytes;
  uint64_t bytes = 0;
  uint64_t rows = 0;
  for (int place = 0; place < kPlaces; ++place) {
    PositionKey first({static_cast<uint16_t>(random->Below(kSlotCount)), random->Next(), 0});
    MDB_val key = first.value();
    MDB_val value = {};
    for (int i = 0; i < kRowsEach; ++i, ++rows) {
      if (mdb_cursor_get(cursor, &key, &value, i == 0 ? MDB_SET_RANGE : MDB_NEXT) != 0) break;
      const bool lies_outside = kHeadBytes + value.mv_size > page_bytes / 2;
      bytes += kHeadBytes + (lies_outside ? sizeof(uint64_t) : value.mv_size);
    }
  }
  return rows == 0 ? page_bytes : bytes / rows;
}

}  // namespace

std::vector<TreeCopy::Table> Tree::Handles::AllTables() const {
  const auto of_records = compresses() ? CompressRecord : nullptr;
  const auto of_pages = compresses() ? CompressPage : nullptr;
  std::vector<TreeCopy::Table> tables = {{"data", data, ComparePositions, of_records},
                                         {"hints", hints, ComparePositions},
                                         {"leaves", leaves},
                                         {"meta", meta},
                                         {"due", due.table()},
                                         {PageTable::kName, pages.pages(), nullptr, of_pages},
                                         {PageTable::kLooseName, pages.loose()}};
  Sort(&tables, {}, &TreeCopy::Table::handle);
  return tables;
}

Tree::Handles::Fill Tree::Handles::MeasureFill() const {
  Fill fill;
  const std::vector<TreeCopy::Table> tables = AllTables();
  const auto measure = [&](MDB_cursor* cursor) {
    MDB_txn* const txn = mdb_cursor_txn(cursor);
    MDB_stat stat = {};
    for (const TreeCopy::Table& table : tables) {
      fill.used_bytes += mdb_stat(txn, table.handle, &stat) == 0 ? BytesOf(stat) : 0;
    }
    mdb_stat(txn, data, &stat);
    Random random(mdb_txn_id(txn));
    const uint64_t in_leaves = stat.ms_leaf_pages * stat.ms_psize;
    const uint64_t in_rows = stat.ms_entries * SampleRowBytes(cursor, stat.ms_psize, &random);
    fill.needed_bytes = fill.used_bytes - in_leaves + std::min(in_leaves, in_rows);
  };
  bool is_whole = false;
  (void)WithCursor(
      data, [&](MDB_cursor* cursor) { is_whole = PageGuard::Run([&] { measure(cursor); }); });
  return is_whole ? fill : Fill{UINT64_MAX / 4, UINT64_MAX / 4};
}

uint64_t Tree::RewrittenBytes() const {
  uint64_t bytes = 0;
  (void)handles_->WithCursor(handles_->data, [&](MDB_cursor* cursor) {
    for (const MDB_dbi table : {handles_->data, handles_->due.table()}) {
      MDB_stat stat = {};
      if (Guarded([&] { return mdb_stat(mdb_cursor_txn(cursor), table, &stat); }) == 0)
        bytes += stat.ms_leaf_pages * stat.ms_psize;
    }
  });
  return bytes;
}

bool Tree::ShouldShrink(uint64_t least_gain, bool is_full) const {
  const uint64_t file_bytes = disk_bytes();
  if (file_bytes <= least_gain) return false;
  const auto [used, estimate] = handles_->MeasureFill();
  const uint64_t needed = std::min(used, estimate + handles_->underestimate);
  // Random writes leave the leaves half empty by themselves.
  const bool is_sparse = used <= file_bytes / 2 || needed <= file_bytes / 3;
  if (!is_sparse || file_bytes - needed < least_gain) return false;
  std::error_code error;
  const uint64_t room = std::filesystem::space(handles_->path, error).available;
  const uint64_t spare = std::min(kSpareDiskBytes, kSpareCopies * needed);
  return !error && room >= (is_full ? needed : 2 * needed + spare);
}

bool Tree::IsShrinking() const { return handles_->copy != nullptr; }

Result<Tree::ShrinkStep> Tree::ShrinkSome() {
  Handles& tree = *handles_;
  int error = 0;
  if (tree.copy == nullptr) {
    tree.copy = std::make_unique<TreeCopy>(tree.env, tree.path, tree.AllTables());
    error = tree.copy->Open();
  }
  TreeCopy& copy = *tree.copy;
  if (error == 0)
    error = copy.Step([&](MDB_txn* txn) { return tree.due.Seal(txn, tree.due_state); });
  if (error == 0 && !copy.is_complete()) {
    return copy.has_old_rows() ? ShrinkStep::kLags : ShrinkStep::kGoesOn;
  }
  if (error == 0) error = copy.ReplaceFile();
  if (error == 0) return ShrinkStep::kNeedsRemap;
  // After a power loss, either file may have the name.
  if (copy.has_replaced()) return tree.Fail("cannot sync its directory", error);
  GiveUpShrinking();
  return ShrinkStep::kFailed;
}

void Tree::GiveUpShrinking() { handles_->copy.reset(); }

void Tree::EndShrinking() {
  CHECK(handles_->copy->has_replaced());
  handles_->copy.reset();
  const auto [used, estimate] = handles_->MeasureFill();
  handles_->underestimate = used - estimate;
}

}  // namespace cartwheel
