// TreeSize: how large a new tree gets if its records arrive in the order of their places. It
// follows LMDB's way of filling pages, and errs on the large side. A pure calculation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>

#include "storage/position.h"

namespace cartwheel::legacy {

class TreeSize {
 public:
  explicit TreeSize(uint64_t page_bytes) : page_bytes_(page_bytes) {}

  void Add(const Position& place, uint32_t db, size_t image_bytes);
  uint64_t bytes() const;

 private:
  const uint64_t page_bytes_;
  uint64_t full_pages_ = 0;
  uint64_t large_pages_ = 0;  // of records that have pages of their own
  uint64_t used_ = 0;         // bytes in the last page
  uint64_t last_node_ = 0;    // bytes of its last record
  uint64_t summary_bytes_ = 0;
  uint16_t slot_ = UINT16_MAX;
  std::set<uint32_t> dbs_;  // of slot_
};

}  // namespace cartwheel::legacy
