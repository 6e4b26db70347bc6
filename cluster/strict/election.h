// Election finds the home of a strict database. Every node uses it to learn the way to the home. A
// replica also keeps its promise here, and stands if no replica hears a home.
//
// These hold between any two calls:
//   - The promise never falls.
//   - A candidate or home has promised its own ballot, and has heard of no higher one.
//   - A replica that may have forgotten a promise has no role, and a home has lost nothing.
//   - A role goes from none to candidate, from candidate to home, and from either to none.
//   - Only the latest home is chosen.
#pragma once

#include <map>
#include <optional>

#include "cluster/strict/copy/copy.h"
#include "cluster/strict/far_copies.h"

namespace cartwheel::strict {

// A replica's durable part in the elections.
struct Pledged {
  uint64_t life = 0;
  HomeBallot promise = {};
  Recovery recovery = Recovery::kSound;
};

class Election {
 public:
  // `pledged` outlives this.
  Election(const Group* group, Copy* copy, Pledged* pledged)
      : group_(group), copy_(copy), pledged_(pledged) {}

  const HomeBallot& promise() const { return pledged_->promise; }
  bool is_sound() const { return pledged_->recovery == Recovery::kSound; }
  // Whether this node is the home, under its promise.
  bool has_won() const { return role_ == Role::kHome; }
  // The latest home that this node has heard of, and the node that takes its calls. 0: none.
  const HomeBallot& home() const { return home_; }
  NodeId way() const { return way_; }
  // FeedRequest::counting, or 0 without recent news of a home.
  uint8_t counting() const;
  bool IsChosenInPlacement() const;

  // While it knows no home, this node also asks the replicas of other sites. Returns a recent
  // answer.
  std::optional<Serial> SerialOf(NodeId replica) const;
  // By such answers: whether most voters have lost nothing.
  bool HasIntactMajority() const;

  // For DYN.STRICT HOME. Returns the replica's answer to a question of that time or later.
  std::optional<SerialResponse> AnswerSince(NodeId replica, int64_t asked_us) const;
  // Asks the voters how they stand, and tells them the succession, if any. Call it in each turn.
  void Propose(const NodeStep& step, const HomeProposal& succession);
  // The replica that should follow the home of this node's promise, or 0.
  NodeId Successor() const;
  // Whether an operator has made this node the home. That lasts until another node is the home, or
  // the placement changes.
  bool is_chosen() const { return is_chosen_; }
  // The voter that evens out the homes (cluster/strict/home_spread.h), or 0.
  NodeId wanted() const { return wanted_; }
  void set_wanted(NodeId wanted) { wanted_ = wanted; }

  // Returns whether this node follows the sender.
  bool OnFeed(const NodeStep& step, const FeedRequest& request);
  void OnRequest(const NodeStep& step, NodeId from, const SerialRequest& request);
  void OnResponse(NodeId from, const SerialResponse& response);
  void OnPeerLost(NodeId peer);
  void OnPlacementChanged();
  void NoteHigher(const HomeBallot& ballot);
  void NoteCounting(uint8_t counting);
  // The home has announced a long turn. A replica that has heard it so far goes on doing so.
  void Excuse();
  void Resign();
  // `doubts_way`: this node's calls get no answer.
  void Work(const NodeStep& step, bool doubts_way);

 private:
  enum class Role : uint8_t { kNone, kCandidate, kHome };
  // What the voters make of this node's copy.
  enum class Prospect : uint8_t {
    kLoses,
    kWinsWhole,      // it has all chosen batches
    kWinsAfterLoss,  // it is only the best that is left in this site
  };
  // A replica's last answer in this placement.
  struct Heard : SerialResponse {
    int64_t at_us = 0;
  };

  bool HearsHome() const { return has_won() || group_->now_us() < hears_until_us_; }
  void Become(Role role);
  void CheckInvariants() const;
  // An unfit replica neither stands nor promises, unless the others fail without it.
  bool Abstains() const;
  void NoteSuccession(const HomeProposal& succession);
  void TryNextRelay();
  int64_t PollUs() const;
  bool Admits(const HomeBallot& ballot);
  void Promise(const HomeBallot& ballot);
  void SetRecovery(Recovery recovery);
  void NoteHome(const HomeBallot& ballot, NodeId way);
  bool IsWanted() const;
  SerialResponse Own() const;
  std::optional<SerialResponse> Recent(NodeId replica) const;
  void Ask(const NodeStep& step);
  void AskWith(const NodeStep& step, const HomeProposal& succession);
  bool AsksGainers() const;
  void Recover();
  // Nothing unless the replica has answered lately, and since this node began to look for a home.
  std::optional<SerialResponse> Fresh(NodeId node) const;
  Prospect ProspectOf(bool by_promises) const;
  std::optional<FarDoubt> DoubtAfterLoss() const;
  bool WouldWin(bool by_promises) const;
  void WarnOfOtherSites(const NodeStep& step);
  bool ShouldStand();
  void Look(const NodeStep& step);

  const Group* const group_;
  Copy* const copy_;
  Pledged* const pledged_;
  Role role_ = Role::kNone;
  HomeBallot highest_;  // that any replica has promised
  std::map<NodeId, Heard> heard_;
  Serial to_reach_;  // after a possible loss
  uint64_t to_store_ = 0;

  HomeBallot home_;
  NodeId way_ = 0;
  uint8_t counting_ = 0;
  uint64_t chosen_in_ = 0;
  HomeProposal succession_;  // the last one that this node has accepted
  int promises_ = 0;         // since the last home
  NodeId wanted_ = 0;
  bool is_chosen_ = false;
  bool is_forced_ = false;
  bool may_lose_ = false;  // an election may pass over lost disks

  // By Group::now_us. 0: never.
  int64_t hears_until_us_ = 0;
  int64_t looks_since_us_ = 0;
  int64_t yields_until_us_ = 0;  // to a better replica
  int64_t quiet_until_us_ = 0;   // for another candidate
  int64_t asked_us_ = 0;
  int64_t home_answered_us_ = 0;
  int64_t new_home_us_ = 0;
  int64_t counted_us_ = 0;
  int64_t warned_us_ = 0;
  int64_t succession_us_ = 0;
  int64_t proposed_us_ = 0;
  int64_t spared_us_ = 0;       // this node was fit or the home, or the others served without it
  int64_t trusted_way_us_ = 0;  // the way was new, or no call doubted it
};

}  // namespace cartwheel::strict
