// Marks: for each partition, when the last complete comparison from one site to another began. The
// second site has all that the first had then. A node keeps them in memory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "cluster/messages/site_messages.h"
#include "cluster/sites/link/partition_set.h"

namespace cartwheel::sites {

class Marks {
 public:
  explicit Marks(uint32_t partitions) : marks_(partitions) {}

  void Note(const SiteMarks& news) {
    const PartitionSet partitions(news.partitions);
    for (size_t i = 0; i < marks_.size(); ++i) {
      if (!partitions.Has(i)) continue;
      marks_[i] = {static_cast<int64_t>(news.began_ms),
                   std::max(marks_[i].epoch, news.began_epoch)};
    }
  }

  // These are 0 without a mark.
  int64_t MsOf(uint32_t partition) const { return marks_[partition].ms; }
  int64_t OldestMs() const { return std::ranges::min(marks_, {}, &Mark::ms).ms; }
  uint64_t OldestEpoch() const { return std::ranges::min(marks_, {}, &Mark::epoch).epoch; }

 private:
  struct Mark {
    int64_t ms = 0;
    uint64_t epoch = 0;
  };

  std::vector<Mark> marks_;
};

}  // namespace cartwheel::sites
