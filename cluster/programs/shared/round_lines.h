// RoundLines keeps the rounds of each slot in a line: the order in which they run and are answered.
// At most one round of a line asks the other replicas, and at most one takes new programs. A round
// of several slots stands in several lines. RoundLines makes rounds and moves programs between
// them. It sends nothing.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "cluster/programs/shared/round.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class RoundLines {
 public:
  RoundLines(NodeContext* context, OperationTable* operations)
      : context_(context), operations_(operations) {}

  bool empty() const { return lines_.empty(); }
  bool Has(uint16_t slot) const { return lines_.contains(slot); }
  // The number of the latest round. They count up.
  uint64_t last_round() const { return last_round_; }
  // The slot must have a line.
  std::span<Operation* const> RoundsOf(uint16_t slot) const { return lines_.at(slot).rounds; }
  // Each of these returns nullptr if the slot has no such round.
  Operation* Open(uint16_t slot) const;
  Operation* Asking(uint16_t slot) const;
  // Returns the asking round, or else the first one that collects.
  Operation* Current(uint16_t slot) const;
  // Whether an earlier round of its slots has that flag, and W nodes do not hold its writes yet.
  bool FollowsUnstored(const Operation& op, bool Round::*flag) const;
  // Returns whether a round has yet to answer a program of the sender and slot. If so, followers
  // are due once that round has left its lines.
  bool Follow(NodeId sender, uint16_t slot);
  bool are_followers_due() const { return are_followers_due_; }
  bool TakeFollowersDue() { return std::exchange(are_followers_due_, false); }

  // Returns an empty round that stands in no line yet.
  Operation* AddRound(const NodeStep& step, uint16_t slot, uint8_t r, uint8_t w);
  // Puts the round at the end of the slot's line. It becomes the open one.
  void Append(uint16_t slot, Operation* op);
  // The same, but directly behind the round of that transaction, if the slot has one.
  void AppendOrFollow(uint16_t slot, uint64_t transaction, Operation* op);
  // The slot's round of the transaction, or nullptr.
  Operation* RoundOfTransaction(uint16_t slot, uint64_t transaction) const;
  // Whether a round of an undecided transaction stands in the slot's line.
  bool HasOpenTransaction(uint16_t slot) const;
  // The same as Append if the slot has no line. Otherwise returns false.
  bool AppendIfFirst(uint16_t slot, Operation* op);
  // Returns a new round for woken clients. It overtakes the other rounds that still collect.
  Operation* AddFirstRound(const NodeStep& step, uint16_t slot, uint8_t r, uint8_t w);
  // Returns the rounds that are now first in all their lines. If this round ran and could not store
  // its writes, later rounds that ran may have read them. Marks those as doomed.
  std::vector<uint64_t> Leave(Operation* op);

  // The round becomes the asking one of its slots, and takes no further programs.
  void BeginAsking(Operation* op);
  void EndAsking(const Operation& op);

  // Gives each slot of the round a round of its own, and frees it. None of them asks yet.
  void Split(const NodeStep& step, Operation* op);
  // Moves the programs from `first` on to a new round, which runs next. It confirms `late`, too.
  void SplitOff(const NodeStep& step, Operation* op, size_t first, std::vector<Key> late);

 private:
  struct Line {
    absl::InlinedVector<Operation*, 2> rounds;
    Operation* asking = nullptr;  // its keys are being confirmed
    Operation* open = nullptr;    // it takes more programs
  };

  static void EnterLine(Line* line, size_t place, uint16_t slot, Operation* op);
  void EnterBehind(const Operation* earlier, uint16_t slot, Operation* op);
  void Absorb(Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
  absl::flat_hash_map<uint16_t, Line> lines_;
  uint64_t last_round_ = 0;
  bool are_followers_due_ = false;
};

}  // namespace cartwheel
