// RoundKeys is all that the quorums know of a round: the keys that one question confirms, and the
// writes that one message stores. The round of the programs builds on it
// (cluster/programs/shared/round.h).
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/rope.h"
#include "storage/key.h"
#include "storage/position.h"

namespace cartwheel {

struct RoundKeys {
  RoundKeys() = default;
  RoundKeys(const RoundKeys&) = delete;
  RoundKeys& operator=(const RoundKeys&) = delete;
  virtual ~RoundKeys() = default;

  // The key at `places[index]`.
  virtual KeyName KeyAt(size_t index) const = 0;
  // Those of its programs, for witnesses (cluster/shared/witness.h).
  virtual std::string Names() const = 0;
  virtual bool RunsLongScript() const = 0;
  virtual bool OnlyReads() const = 0;
  // Whether a program counts as no use of its keys.
  virtual bool AnyPeeks() const = 0;
  // Whether an answer should say which slots are the same (ConfirmResponse::same_slots).
  virtual bool WantsSameSlots() const = 0;
  // For the next round of its operation.
  virtual void Clear() = 0;

  absl::InlinedVector<uint16_t, 4> slots;
  bool settled = true;           // all its slots have the same nodes, as when it began
  bool has_copies = true;        // this node could read its copy of every key
  bool knows_all = true;         // and has a version of each
  bool is_voted = false;         // peers vote on it, and note its names only then
  bool stored = false;           // W nodes hold its writes
  std::vector<Position> places;  // where each key is stored
  std::vector<uint64_t> have;    // each key's hash, as told to the other replicas
  std::vector<uint64_t> sums;    // of each key's slot at that time, if the question has them
  Rope writes;                   // WritesRequest::writes
  std::string receipts;          // WritesRequest::receipts
  std::string pops;              // WritesRequest::pops
};

}  // namespace cartwheel
