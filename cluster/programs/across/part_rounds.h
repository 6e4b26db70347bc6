// PartRounds is a home's side of a transaction across slots. It puts the calls into rounds of their
// own, and tells the coordinator what becomes of those. They stay prepared until Participant ends
// them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "cluster/messages/across_messages.h"
#include "cluster/programs/rounds/round_answers.h"
#include "cluster/programs/rounds/round_driver.h"
#include "cluster/programs/rounds/votes.h"
#include "cluster/programs/shared/hand_over.h"
#include "cluster/programs/shared/round_lines.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class PartRounds {
 public:
  struct Uses {
    OperationTable* operations;
    RoundLines* lines;
    const HandOver* hand_over;
    RoundAnswers* answers;
    Votes* votes;
    RoundDriver* driver;
  };
  enum class End : uint8_t { kCommit, kAbort, kReplaced, kUnknown };

  PartRounds(NodeContext* context, const Uses& uses) : context_(context), uses_(uses) {}

  // Returns false after it has refused the request.
  bool Begin(const NodeStep& step, const PrepareRequest& request);
  // Returns whether it had rounds that were undecided.
  bool Finish(const NodeStep& step, uint64_t transaction, End end);
  // The programs behind a large transaction must wait longer.
  void ProlongLines(const NodeStep& step, uint64_t transaction, int64_t allowance_us);
  // Passes on what the rounds have said.
  void TakeNews(const NodeStep& step);

  // The messages of the transaction have arrived, so later rounds may send theirs.
  void EndLingering(const NodeStep& step, uint64_t transaction);
  // It does so by itself if the coordinator is silent.
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return lingering_.empty() ? kNoDeadline : due_us_; }

 private:
  struct Part {
    NodeId coordinator = 0;
    std::vector<uint16_t> slots = {};
    NodeList peers = {};     // the other replicas of those
    size_t unanswered = 0;   // calls
    int64_t lingers_us = 0;  // at most so long after its commit
    bool is_committed = false;
    bool sloppy = false;
    uint64_t after = 0;
    int64_t prolonged_us = 0;
  };
  struct Lingering {
    std::vector<uint16_t> slots;
    int64_t until_us;
  };

  std::optional<PrepareResponse> ReadCalls(const NodeStep& step, const PrepareRequest& request,
                                           std::vector<Round::Entry>* entries) const;
  std::optional<PrepareStatus> RefusalOf(const Round::Entry& entry) const;
  void AddRounds(const NodeStep& step, const PrepareRequest& request,
                 std::vector<Round::Entry> entries, Part* part);
  void SayPrepared(const NodeStep& step, const Part& part, Operation* op);
  void OnAnswer(const NodeStep& step, const PartNews& news, Part* part);

  NodeContext* context_;
  Uses uses_;
  std::map<uint64_t, Part> parts_;  // by transaction
  std::map<uint64_t, Lingering> lingering_;
  int64_t due_us_ = kNoDeadline;
};

}  // namespace cartwheel
