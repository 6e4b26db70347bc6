// The messages of the stream of changes (docs/internals/changes.md).
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/api/step.h"
#include "cluster/messages/frame.h"

namespace cartwheel {

// All live nodes take the phases up to kResume together, and then give their bytes in turn. From
// kGiveUp on, no answer follows.
enum class StepPhase : uint8_t {
  kReady = 0,   // catch up with the peers
  kPause = 1,   // begin no transaction across slots
  kCut = 2,     // the step has the keys as they are now
  kResume = 3,  // no transaction has begun since the pause
  kRead = 4,
  kGiveUp = 5,
  kStored = 6,  // the follower has stored its place
  kEnd = 7,     // the follower will not return
};

struct StepRequest {
  static constexpr uint8_t kType = 246;
  uint64_t stream = 0;
  uint64_t cut = 0;     // names this attempt at a step
  uint64_t number = 0;  // rises with each request of the attempt
  uint64_t epoch = 0;
  StepPhase phase = StepPhase::kReady;

  // The follower's place:
  uint64_t after = 0;        // the cut of its last step. 0 begins a stream, and gives no keys.
  int64_t after_ms = 0;      // the time of that step
  int64_t settled_ms = 0;    // it has all versions from before this time
  int64_t deletions_ms = 0;  // it may lack the deletions from this time on
  uint64_t flushed = 0;      // the earliest hybrid time of the flushes that it lacks; 0: none

  bool for_valkey = false;
  bool is_sure = false;      // compare with the peers, even if nothing is in doubt
  bool wants_whole = false;  // the follower's keys may be later than its place

  std::string_view name = {};        // of the follower
  std::string_view partitions = {};  // a bit for each one that this node gives
};

enum class StepStatus : uint8_t { kGoesOn = 0, kDone = 1, kRefused = 2 };

struct StepResponse {
  static constexpr uint8_t kType = 247;
  uint64_t cut = 0;
  uint64_t number = 0;
  StepStatus status = StepStatus::kGoesOn;

  // The answer to kCut says these:
  bool scans = false;  // the node has no list of some changes, and goes by versions' times
  bool keeps_deletions = false;  // all that the follower may lack
  bool lacks_deletions = false;  // some that its scan needs, whatever its peers keep
  bool is_behind = false;        // it may lack acknowledged writes
  int64_t settled_ms = 0;        // it has its partitions' versions from before this time

  // Entries of an RDB file, or the reason of a refusal. For kCut, { db:varint time:varint }: the
  // last FLUSHDB of each strict database that the node gives.
  std::string_view bytes = {};
};

}  // namespace cartwheel
