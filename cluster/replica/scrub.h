// Scrub looks for damage in the background. It walks all records in the order of their positions,
// and checks their checksums and version hashes. It also checks each Merkle leaf's sum against its
// records. It sets damaged records aside, so that other replicas repair them, and recomputes wrong
// sums. Hints come after the ring's slots and have no sums, so it checks only their records.
//
// Dynamo, section 4.7, trusts its trees. The scrub justifies that trust. It has no clock: the
// caller gives the time, and the scrub works in slices. A thread reads each slice first.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "cluster/api/effects.h"
#include "cluster/api/slice_timer.h"
#include "cluster/api/status_counters.h"
#include "cluster/replica/read_ticket.h"
#include "cluster/replica/replica.h"
#include "storage/bucket.h"

namespace cartwheel {

class Scrub {
 public:
  Scrub(Replica* replica, StatusCounters* counters, Stopwatch stopwatch = nullptr)
      : replica_(replica), counters_(counters), stopwatch_(stopwatch) {}

  void Tick(const Now& now, Effects* effects);
  int64_t NextDeadline() const { return next_us_; }  // in mono_us

  // A hundredth of a processor at most, 5000 records a second.
  static constexpr uint32_t kSliceRecords = 500;
  static constexpr uint64_t kSliceBytes = 1 << 20;
  static constexpr uint32_t kSliceSlots = 64;
  static constexpr int64_t kSlicePauseUs = 100'000;
  static constexpr int64_t kPassPauseUs = 600'000'000;

 private:
  Position LastOfSlice() const;
  // Returns false at the end of a pass.
  bool Slice(Effects* effects);
  bool CheckNextPiece(const ScannedRecord& met);
  bool Sound(const Position& position, const ScannedRecord& met);
  void EnterLeaf(const Position& position);
  Position PastEmptyLeaves(const Position& from, const Position& position) const;
  void BeginLeaf(const Position& first);
  void Mend(Effects* effects);

  Replica* replica_;
  StatusCounters* counters_;
  Stopwatch stopwatch_;
  ReadTicket ticket_;
  int64_t next_us_ = 0;
  Position from_;
  size_t piece_ = 0;  // of the large record at from_
  // The leaf that contains from_. A large leaf takes several slices. If its sum changes meanwhile,
  // the scrub does not judge it.
  Bucket leaf_;
  bool judged_ = true;       // false: the leaf has a damaged record
  uint64_t sum_ = 0;         // of its records so far
  uint64_t expected_ = 0;    // the engine's sum when the scrub entered the leaf
  Object object_;            // of the current record
  bool unreadable_ = false;  // this pass has logged a read error
  std::vector<Position> damaged_;
  std::vector<Position> wrong_;  // the first positions of the leaves with wrong sums
};

}  // namespace cartwheel
