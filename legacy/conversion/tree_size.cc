#include "legacy/conversion/tree_size.h"

namespace cartwheel::legacy {
namespace {

constexpr uint64_t kPageHeadBytes = 16;
// A record's node in a page: its index, its head and its key.
constexpr uint64_t kNodeBytes = 2 + 8 + kPositionBytes;
// A slot's row of leaves, and one database's count in it (storage/lmdb/tree/leaf_row.h).
constexpr uint64_t kSummaryBytes = 160;
constexpr uint64_t kCountBytes = 8;
// LMDB's own pages, and those that the last transactions have replaced.
constexpr uint64_t kSparePages = 128;
// A branch page leads to more than this many pages.
constexpr uint64_t kLeastFanOut = 50;

}  // namespace

void TreeSize::Add(const Position& place, uint32_t db, size_t image_bytes) {
  const uint64_t room = page_bytes_ - kPageHeadBytes;
  uint64_t node = kNodeBytes + image_bytes + image_bytes % 2;
  if (node > room / 2) {
    large_pages_ += (kPageHeadBytes + image_bytes + page_bytes_ - 1) / page_bytes_;
    node = kNodeBytes + sizeof(uint64_t);
  }
  if (used_ + node > room) {
    // LMDB moves the last record of a full page to the next one.
    ++full_pages_;
    used_ = last_node_;
  }
  used_ += node;
  last_node_ = node;

  if (IsHint(place)) return;
  if (slot_ != place.slot) {
    slot_ = place.slot;
    dbs_.clear();
    summary_bytes_ += kSummaryBytes;
  }
  if (dbs_.insert(db).second) summary_bytes_ += kCountBytes;
}

uint64_t TreeSize::bytes() const {
  // The pages of the summaries may be half empty.
  const uint64_t leaves = full_pages_ + 2 * summary_bytes_ / page_bytes_;
  return (leaves + leaves / kLeastFanOut + large_pages_ + kSparePages) * page_bytes_;
}

}  // namespace cartwheel::legacy
