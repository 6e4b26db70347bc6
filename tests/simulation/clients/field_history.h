// FieldHistory: the writes of one field of a hash, and the two rules that its readers check.
//   - No field returns. If a reader finds the field, some write gave it that deadline and that
//     value. The deadline has not passed, and the reader need not know of a later write.
//   - No extension is lost. A reader that must know of a write finds the field until that write's
//     deadline, unless a write that may have seen it was shorter.
// An operation is "sure" if its nodes overlap with every other quorum.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cartwheel::sim {

class FieldHistory {
 public:
  static constexpr int64_t kNever = INT64_MAX;
  static constexpr int64_t kRemoved = 0;

  struct Write {
    int64_t until_ms = kRemoved;  // the deadline, or kNever
    bool inherits = false;        // it keeps the deadline that it finds
    std::string value = {};       // empty: it keeps the value
    int64_t began_us = 0;
    int64_t answered_us = kNever;  // kNever: it may still run
    bool is_sure = false;
  };
  struct Look {
    int64_t until_ms = kRemoved;  // what it has found
    std::string value = {};
    int64_t began_us = 0;  // kNever: it sees all replicas, which are equal
    bool is_sure = false;
    int64_t earliest_ms = 0;  // the reader's clock showed at least this
    int64_t latest_ms = 0;    // no node has ever taken the time for later
  };

  // The last write is the one that its client waits for.
  std::vector<Write>& writes() { return writes_; }
  // Says which rule the look breaks.
  std::optional<std::string> Judge(const Look& look) const;

 private:
  static bool MustKnow(const Look& look, const Write& write);
  bool IsReplaced(const Write& write, const Look& look) const;
  std::optional<std::string> JudgeFound(const Look& look) const;
  // The field must stay at least so long.
  int64_t Promised(const Look& look) const;

  std::vector<Write> writes_;
};

}  // namespace cartwheel::sim
