// A client's operation on the stream of changes, and its answer (docs/internals/changes.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace cartwheel {

inline constexpr size_t kMostFollowerNameBytes = 200;

struct StepOperation {
  enum class Kind : uint8_t {
    kBegin,   // reads the step behind `place`. An empty place begins a stream.
    kMore,    // reads on in `step`
    kStored,  // the follower has stored `place`. It is answered with Done, as is the next.
    kEnd,     // the follower will not return
  };

  Kind kind = Kind::kBegin;
  std::string name = {};
  std::string place = {};
  uint64_t step = 0;
  bool for_valkey = false;
  bool is_sure = false;  // the step has every acknowledged write, or fails
};

// It comes within a moment, perhaps without bytes. After a Status, the follower may try its place
// again, unless the code is kInvalid.
struct StepAnswer {
  uint64_t step = 0;
  std::string bytes = {};  // of an RDB file
  // Only the last answer has one of these two.
  std::string place = {};
  std::string why_lost = {};  // the follower needs a new snapshot; the file has only flushes
  int64_t time_ms = 0;        // of the new place
};

}  // namespace cartwheel
