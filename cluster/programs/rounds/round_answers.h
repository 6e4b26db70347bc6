// RoundAnswers sends the home's answers and refusals to the coordinators of its programs. It
// answers the rounds of a slot in the order in which they ran. It begins no round.
//
// An answer to this node itself goes straight to its coordinator, which may bring new programs at
// once. This is the only call from the home back to the classes above it.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "cluster/messages/batch_messages.h"
#include "cluster/programs/rounds/round_verdict.h"
#include "cluster/programs/rounds/sent_back.h"
#include "cluster/programs/shared/round.h"
#include "cluster/programs/shared/round_lines.h"
#include "cluster/programs/waiting/pop_keeper.h"
#include "cluster/programs/waiting/wait_tasks.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// Takes the home's answers to the programs of this node's own clients.
class OwnAnswers {
 public:
  // `after`: the storage sequence that the clients' answers must wait for.
  virtual void OnResponse(const NodeStep& step, NodeId from, const BatchResponse& response,
                          uint64_t after) = 0;
  virtual void OnResponse(const NodeStep& step, NodeId from, ProgramResponse&& response,
                          uint64_t after) = 0;

 protected:
  ~OwnAnswers() = default;
};

// What a round has to tell the transaction that it is a part of.
struct PartNews {
  uint64_t transaction = 0;
  uint64_t prepared = 0;  // the round's id. If it is 0, `response` answers one of its calls.
  ProgramResponse response = {};
  uint64_t after = 0;
};

class RoundAnswers {
 public:
  RoundAnswers(NodeContext* context, OperationTable* operations, RoundLines* lines,
               PopKeeper* keeper, WaitTasks* tasks, OwnAnswers* coordinator)
      : context_(context),
        operations_(operations),
        lines_(lines),
        keeper_(keeper),
        tasks_(tasks),
        coordinator_(coordinator),
        sent_back_(context) {}

  // Sends one answer to a peer, or to this node itself.
  void Respond(const NodeStep& step, NodeId to, ProgramResponse&& response, uint64_t after = 0);
  void SayPrepared(const Operation& op) { news_.push_back({RoundOf(op).transaction(), op.id}); }
  bool has_news() const { return !news_.empty(); }
  std::vector<PartNews> TakeNews() { return std::exchange(news_, {}); }
  const SentBack& sent_back() const { return sent_back_; }
  // A large value or a long program takes its time: the asking nodes must wait longer.
  void SayUnderWay(const NodeStep& step, const Round& round, size_t bytes);

  // The round is stored. Its answer waits for earlier rounds, and for the clients that it has
  // woken.
  void Settle(const NodeStep& step, Operation* op);
  // One client that the round `woken_by` has woken is served, or no longer waits.
  void OnServed(const NodeStep& step, uint64_t woken_by);
  // The answer of a stored round stops waiting for woken clients. Returns false if it did not
  // wait.
  bool GiveUpWoken(const NodeStep& step, Operation* op);
  // The round lingers no more.
  void LetGo(const NodeStep& step, Operation* op) {
    if (std::exchange(RoundOf(*op).lingers, false)) Release(step, {op->id});
  }

  // All programs of the round get this answer, and the round is freed. It has written nothing, or
  // its outcome is unknown.
  void RefuseAll(const NodeStep& step, Operation* op, const ProgramResponse& refusal);
  // Refuses the programs for which `is` holds, before they run. If it holds for all, only returns
  // `refusal`. RoundDriver then refuses the round.
  RoundVerdict RefuseSome(const NodeStep& step, Operation* op, RoundVerdict refusal,
                          const std::function<bool(const Round::Entry&)>& is);
  // The home has refused the program. If it had woken that client, it now wakes others.
  void Dismiss(const Round::Entry& entry);

 private:
  void Release(const NodeStep& step, std::vector<uint64_t> rounds);
  void AnswerProgram(const NodeStep& step, const Operation& op, const ProgramHead& head,
                     ProgramOutcome&& outcome);
  void AnswerBatches(const NodeStep& step, const Operation& op);
  void AnswerRound(const NodeStep& step, Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
  RoundLines* lines_;
  PopKeeper* keeper_;
  WaitTasks* tasks_;
  OwnAnswers* coordinator_;
  SentBack sent_back_;
  std::vector<PartNews> news_;
};

}  // namespace cartwheel
