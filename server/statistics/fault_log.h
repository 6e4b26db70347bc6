// FaultLog: turns the counters of faults into log lines. It logs each kind of fault when it first
// occurs. After that it logs the kind at most once every kPauseUs, with a count.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "server/statistics/metric_table.h"

namespace cartwheel {

class FaultLog {
 public:
  static constexpr int64_t kPauseUs = 10'000'000;

  // Returns the lines that are due, given the current counters.
  std::vector<std::string> Note(int64_t now_us, const std::vector<StatusEntry>& counters);

 private:
  struct Told {
    uint64_t count = 0;
    int64_t at_us = -kPauseUs;
  };

  std::map<std::string_view, Told> told_;
};

}  // namespace cartwheel
