// Attempt is one try of a coordinator to commit some clients' calls as one transaction
// (docs/internals/across.md):
//
//   prepare at the homes -> ask the judges -> tell all nodes -> await W copies
//
// A very large one first warns all nodes, so that none takes another's long turn for a fault.
// Transactions makes it, and acts on the Progress that its methods return.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/programs/across/across_call.h"
#include "cluster/programs/across/participant.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Attempt {
 public:
  enum class Phase : uint8_t { kWarning, kPreparing, kHolding, kJudging, kStoring };
  enum class [[nodiscard]] Progress : uint8_t{
      kGoesOn,
      kHolds,    // for a call with `only_holds`
      kStored,   // each part has its outcome
      kAborted,  // nothing is written. `failure` says why.
      kUnknown,
  };
  struct Failure {
    PrepareStatus status = PrepareStatus::kAgain;
    NodeId home = 0;
    uint16_t slot = 0;
    std::string reason = {};
    std::optional<ProgramOutcome> outcome = {};  // of a part that has not run
  };
  // Where a part runs. Only a contended one may wait behind another transaction.
  struct Way {
    NodeId home = 0;
    bool is_contended = false;
  };

  // `ways` has one for each part of each call. `replaces` is as in PrepareRequest.
  Attempt(NodeContext* context, Participant* participant, std::vector<AcrossCall> calls,
          std::span<const Way> ways, uint64_t replaces);

  Progress Begin(const NodeStep& step);
  Progress On(const NodeStep& step, NodeId from, const PrepareResponse& response);
  Progress On(const NodeStep& step, NodeId from, const TransactionVerdict& verdict);
  // Another node has got this decision from the judges.
  Progress OnDecided(const NodeStep& step, bool commits);
  Progress OnPeerLost(const NodeStep& step, NodeId peer);
  // Call it twice in a hedge delay.
  Progress Tick(const NodeStep& step, bool may_doubt);
  // It must not have asked the judges.
  Progress Abort(const NodeStep& step, Failure failure);
  void Forgive(int64_t us);
  // After kStored: its messages have arrived.
  void SayDelivered(const NodeStep& step);

  uint64_t id() const { return head_.id; }
  uint64_t replaces() const { return replaces_; }
  bool is_large() const { return head_.allowance_us > 0; }
  Phase phase() const { return phase_; }
  std::vector<AcrossCall>& calls() { return calls_; }
  const std::vector<AcrossCall>& calls() const { return calls_; }
  Failure& failure() { return failure_; }
  uint64_t after() const { return after_; }
  bool sloppy() const { return sloppy_; }
  bool publishes() const { return publishes_; }
  // The other homes whose earlier messages may be under way.
  const NodeList& publishers() const { return publishers_; }

 private:
  struct Piece {
    CallParts::Part* part;
    NodeId home;
    bool has_outcome = false;
  };
  struct Home {
    NodeId node = 0;
    bool is_contended = false;
    bool is_asked = false;
    bool has_lost_link = false;         // so its kStored may never come
    size_t unprepared = 0;              // pieces
    std::vector<NodeList> copies = {};  // for each round: the home, and those that have promised
    int64_t stored_us = kNoDeadline;    // from then on its writes count as stored
  };

  void ChooseJudges();
  Home* FindHome(NodeId node);
  TransactionWord WordOf(Saying saying) const {
    return {.transaction = id(), .word = saying, .allowance_us = head_.allowance_us};
  }
  Progress AwaitNotices(const NodeStep& step);
  Progress AskNext(const NodeStep& step);
  void Ask(const NodeStep& step, Home* home, bool may_wait);
  Progress TakeOutcomes(const NodeStep& step, Home* home, const PrepareResponse& response);
  Progress Decide(const NodeStep& step);
  void Propose(const NodeStep& step);
  Progress Commit(const NodeStep& step, NodeId knower);
  Progress CheckStored(const NodeStep& step);
  void AskForCopies(const NodeStep& step, bool may_doubt);
  void Allow(const NodeStep& step, int64_t allowance_us);

  NodeContext* context_;
  Participant* participant_;
  std::vector<AcrossCall> calls_;
  uint64_t replaces_;
  TransactionHead head_;
  uint64_t epoch_;
  Phase phase_ = Phase::kPreparing;
  std::vector<Piece> pieces_;
  std::vector<Home> homes_;  // by their ids
  NodeList nodes_;           // the replicas of all slots, the judges, and this node
  NodeList aborting_;        // judges
  NodeList storing_;         // they have answered kAskStored
  NodeList publishers_;
  bool publishes_ = false;
  Failure failure_;
  size_t reply_bytes_ = 0;
  bool warns_ = false;
  uint64_t after_ = 0;
  bool sloppy_ = false;
  int64_t began_us_ = 0;
  int64_t moved_us_ = 0;  // when it last made progress
  int64_t told_us_ = 0;   // when it last told the others that it goes on
};

}  // namespace cartwheel
