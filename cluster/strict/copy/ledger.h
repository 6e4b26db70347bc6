// Ledger: all that the replicas of a strict database hold alike, apart from its keys. Plain data.
//
//   batch    := progress receipts writes           writes: cluster/strict/copy/writes.h
//   progress := time_ms:varint flushed:varint chore:byte [wiped:varint]
//               count { node:fixed64 run:fixed64 call:varint receipt:varint settled:varint }
//   receipts := count { node:fixed64 run:fixed64 number:varint replies:bytes put_backs:bytes }
//
// The highest bit of `chore` is `may_lag`. From level 5 on, the next says that `wiped` follows.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/coding.h"
#include "cluster/messages/strict_messages.h"

namespace cartwheel::strict {

// Work on all keys, which takes many batches. A new home takes it up.
enum class Chore : uint8_t {
  kNone,
  kUnite,  // keys keep only the sibling that GET shows
  kWipe,   // all keys go, and calls wait for that
};

struct Progress {
  int64_t time_ms = 0;   // of the last round (cluster/strict/home/home_clock.h)
  uint64_t flushed = 0;  // the last flush of the cluster state that has begun here
  Chore chore = Chore::kUnite;
  std::vector<std::pair<NodeId, LaneMarks>> lanes;
  // The time may be behind the true one. So the next home goes on from it, and does not leap to the
  // ring's time.
  bool may_lag = false;
  // The hybrid time of the last FLUSHDB, which leaves no other trace for a follower. 0: none.
  uint64_t wiped = 0;

  // Adds the lane if it is new.
  LaneMarks& LaneOf(NodeId node);
  void Encode(Writer* out) const;
  void Decode(Reader* in);
};

// One round's replies to one lane.
struct Receipt {
  NodeId node = 0;
  uint64_t run = 0;
  uint64_t number = 0;
  Bytes replies;
  Bytes put_backs;    // { call:bytes }: they undo its blocking pops
  uint32_t note = 0;  // where this node stores it; 0: beside the progress

  bool IsNeeded(const Progress& progress) const;
  size_t size() const { return replies.size() + put_backs.size(); }
  void Encode(Writer* out) const;
  static Receipt Decode(Reader* in);
};

// In a batch, it has only the new receipts.
struct Ledger {
  Progress progress;
  std::vector<Receipt> receipts;

  void Encode(std::string* bytes) const;
  bool Decode(Reader* in);
};

}  // namespace cartwheel::strict
