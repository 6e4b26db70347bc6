// Snapshot: the records of a run of slots as they were at one moment, while writes go on. It hands
// each record out once, in no order. If a write would replace a record that the walk has not
// reached, the replica first gives that record to the snapshot. So it works with both engines, and
// holds no transaction of LMDB. The loop's thread.
#pragma once

#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "base/status.h"
#include "cluster/replica/read_ticket.h"
#include "cluster/replica/replica.h"

namespace cartwheel {

class Snapshot {
 public:
  struct Record {
    Key key;
    Object object;
  };
  enum class Progress : uint8_t { kGoesOn, kWaitsForDisk, kDone };

  // With `since`, it gives the records with a version from that hybrid time on, tombstones too.
  Snapshot(Replica* replica, uint16_t first_slot, uint16_t last_slot,
           std::optional<uint64_t> since = {});
  ~Snapshot();
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;

  // Appends a few records, perhaps none. After an error, the snapshot is of no use.
  Result<Progress> Take(std::deque<Record>* records);

  // --- for the replica
  void BeforeWrite(const KeyRef& key);
  // The record at the position is gone, and nobody could keep it.
  void OnLost(const Position& position);

 private:
  bool IsAhead(const Position& position) const;
  bool IsInMemory();
  Result<Progress> WalkOn(std::deque<Record>* records);
  Result<Progress> TakeLoaded(const Position& position, Key&& key, std::deque<Record>* records);

  Replica* const replica_;
  std::optional<Position> next_;  // the walk goes on here
  const Position last_;
  const std::optional<uint64_t> since_;
  absl::btree_set<Position> written_;  // ahead of the walk, which skips them
  std::deque<Record> kept_;
  size_t kept_bytes_ = 0;
  std::optional<Status> failure_;

  ReadTicket ticket_;
  size_t read_records_ = 0;  // what a thread has read ahead of the walk, at least
  size_t read_bytes_ = 0;
};

}  // namespace cartwheel
