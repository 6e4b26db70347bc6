// Stage: one step of a running aggregation. It pulls rows from the stage before it. Each stage can
// stop between two rows and go on later, which serves both slices and cursors.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/memory_budgets.h"
#include "search/aggregate/plan.h"

namespace cartwheel::aggregate {

// What the stages of one pipeline share.
struct Account {
  bool MayWork() const { return work > 0 && error.empty(); }
  void Spend(size_t spent) { work -= static_cast<int64_t>(spent); }
  void Fail(std::string_view reason) {
    if (error.empty()) error = "ERR " + std::string(reason);
  }
  void Hold(size_t more) {
    bytes += more;
    if (bytes > kMostHeldRowsBytes) {
      Fail(
          "the groups and sorted rows of this aggregation need more than 64 MiB of memory: "
          "narrow the query, or load less");
    }
  }

  int64_t work = 0;    // that is left, as in base/work_meter.h
  size_t bytes = 0;    // that the stages hold
  uint64_t total = 0;  // the matches or the groups, less those that a FILTER has dropped
  std::string error;   // a whole line
};

// kLater: the work is spent, documents are needed, or the account has an error.
enum class Pulled : uint8_t { kRow, kEnd, kLater };

class Stage {
 public:
  virtual ~Stage() = default;
  virtual Pulled Next(Row* row) = 0;
  // Frees what it holds, while the account has work. Returns true once little is left.
  virtual bool Shed() { return true; }
};

// The order of SORTBY, in which a missing value is last in both directions.
int CompareBy(const SortKey& key, const Value& a, const Value& b);

// The arguments outlive the stage.
std::unique_ptr<Stage> MakeGrouper(const GroupStep* step, Stage* before, Account* account);

}  // namespace cartwheel::aggregate
