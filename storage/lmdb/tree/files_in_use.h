// FilesInUse: the files of pages that some version in memory still refers to
// (storage/collection/page_cache.h). The loop notes them, and the sweep asks. Any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <set>
#include <utility>

#include "storage/position.h"

namespace cartwheel {

class FilesInUse {
 public:
  void Note(const Position& position, uint64_t first, bool is_in_use) {
    const std::lock_guard<std::mutex> lock(mutex_);
    is_in_use ? void(files_.emplace(position, first))
              : void(files_.erase(files_.find({position, first})));
  }
  // Whether the position has one, other than the one that begins at `first`.
  bool HasOther(const Position& position, uint64_t first) const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return std::any_of(files_.lower_bound({position, 0}),
                       files_.upper_bound({position, UINT64_MAX}),
                       [first](const auto& file) { return file.second != first; });
  }

 private:
  mutable std::mutex mutex_;
  std::multiset<std::pair<Position, uint64_t>> files_;
};

}  // namespace cartwheel
