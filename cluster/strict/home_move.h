// HomeMove drives DYN.STRICT db HOME, at the node that has got the command. It asks the chosen
// replica how it is, proposes it as the successor of the present home, and waits until it serves.
// An ordinary election does the rest, so a move that fails at any point loses nothing.
#pragma once

#include <cstdint>
#include <optional>

#include "cluster/strict/election.h"

namespace cartwheel::strict {

class HomeMove {
 public:
  HomeMove(const Group* group, Election* election) : group_(group), election_(election) {}

  void Start(const NodeStep& step, uint64_t client, NodeId successor);
  void Work(const NodeStep& step);
  // The database is no longer strict.
  void End(const NodeStep& step);

 private:
  struct Move {
    uint64_t client = 0;
    // It names one other home, so one command ends one leadership at most.
    HomeProposal succession;
    int64_t since_us = 0;
    bool is_proposed = false;
  };

  Result<void> MayStart(NodeId successor) const;
  // Returns whether the successor serves, and knows that it is chosen.
  Result<bool> GoOn(const NodeStep& step, Move* move);

  const Group* const group_;
  Election* const election_;
  std::optional<Move> move_;
};

// Answers DYN.STRICT db HOME for a database that is not strict.
void RefuseHomeMove(const NodeStep& step, uint64_t client, uint32_t db);

}  // namespace cartwheel::strict
