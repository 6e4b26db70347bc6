// Register: one value that its members agree on, epoch after epoch. Single-decree Paxos decides
// each epoch (Lamport, "Paxos Made Simple", 2001). The previous epoch's value names the members
// that vote. As in CASPaxos (Rystsov, 2018), a proposal is a change of the current value. A
// proposer that finds another accepted value finishes that one first. Values are opaque bytes. The
// caller does all storing and sending.
//
// The acceptor's state must be durable before the frames that a call emitted leave.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/random.h"
#include "cluster/api/effects.h"
#include "cluster/api/types.h"

namespace cartwheel {

struct Prepare;
struct Promise;
struct Accept;
struct Accepted;

struct Ballot {
  uint64_t counter = 0;  // 0: none
  NodeId node = 0;

  auto operator<=>(const Ballot&) const = default;
};

struct AcceptorState {
  uint64_t name = 0;   // which register
  uint64_t epoch = 0;  // the one being decided
  Ballot promised;
  Ballot accepted;
  std::string value;  // accepted with that ballot
};

void EncodeAcceptor(const AcceptorState& acceptor, std::string* out);
bool DecodeAcceptor(Reader* in, AcceptorState* acceptor);

class Register {
 public:
  // Gets the highest clock among a majority's promises. Returns the value to propose, or nothing.
  // The register calls it only if no accepted value must be finished.
  using Change = std::function<std::optional<std::string>(uint64_t clock)>;

  struct Decision {
    std::string value;
    bool own = false;  // our Change produced the value
  };
  struct Send {
    NodeId to = 0;
    bool response = false;  // it answers a received message
    std::string frame;
  };
  struct Output {
    std::vector<Send> sends;
    std::optional<Decision> decision;  // of the open epoch; the caller opens the next one
  };
  // The time of a call, and the hybrid clock for our promises.
  struct At {
    int64_t mono_us = 0;
    uint64_t clock = 0;
  };

  Register(NodeId self, int64_t timeout_us, Random* random)
      : self_(self), timeout_us_(timeout_us), random_(random) {}

  void Restore(AcceptorState acceptor) { acceptor_ = std::move(acceptor); }
  const AcceptorState& acceptor() const { return acceptor_; }
  // The acceptor's state changed since the last call.
  bool TakeDirty() { return std::exchange(dirty_, false); }

  // Lets `members` decide `epoch`. The previous value must be known and durable. Drops any current
  // proposal. Keeps the acceptor's state if it belongs to this epoch.
  // The `guests` may propose, and have no vote. This node may be one.
  void Open(uint64_t name, uint64_t epoch, std::vector<NodeId> members,
            std::vector<NodeId> guests = {});
  // Takes part in nothing until the next Open.
  void Close();

  uint64_t name() const { return acceptor_.name; }
  uint64_t epoch() const { return acceptor_.epoch; }
  bool proposing() const { return phase_ != BallotPhase::kIdle; }
  // How many members have answered the proposal under way, and how many must.
  size_t answered() const { return granted_.size(); }
  size_t majority() const { return members_.size() / 2 + 1; }

  // Retries until this node learns of a decision, or until the next Open.
  void Propose(At at, Change change, Output* out);
  void Cancel() { phase_ = BallotPhase::kIdle; }

  // These ignore strangers, other registers, other epochs, and ballots that leap too far.
  void Receive(At at, NodeId from, const Prepare& message, Output* out);
  void Receive(At at, NodeId from, const Promise& message, Output* out);
  void Receive(At at, NodeId from, const Accept& message, Output* out);
  void Receive(At at, NodeId from, const Accepted& message, Output* out);

  void Tick(At at, Output* out);
  int64_t NextDeadline() const;

 private:
  enum class BallotPhase { kIdle, kPreparing, kAccepting, kWaiting };

  bool Concerns(NodeId from, uint64_t name, uint64_t epoch, const Ballot& ballot) const;
  void BeginBallot(At at, Output* out);
  void CountPromise(At at, NodeId from, const Promise& promise, Output* out);
  void BeginAccepting(At at, Output* out);
  void CountAccepted(NodeId from, Output* out);
  void CountRefusal(At at, NodeId from, Ballot promised);
  void BackOff(At at);
  void SendToOthers(const std::string& frame, Output* out) const;

  const NodeId self_;
  const int64_t timeout_us_;
  Random* const random_;

  AcceptorState acceptor_;
  bool dirty_ = false;
  // When this node will finish a value that it has accepted, if that is still undecided.
  int64_t finish_at_us_ = INT64_MAX;

  std::vector<NodeId> members_;  // of the open epoch; none: closed
  std::vector<NodeId> guests_;
  BallotPhase phase_ = BallotPhase::kIdle;
  Change change_;
  Ballot ballot_;
  uint64_t highest_counter_ = 0;  // the highest seen in the open epoch
  int64_t deadline_us_ = 0;       // of the phase
  uint32_t attempts_ = 0;
  std::vector<NodeId> granted_;
  std::vector<NodeId> refused_;
  Ballot best_accepted_;  // among the promises
  std::string value_;     // the value of best_accepted_; in kAccepting, the proposal
  bool own_ = false;
  uint64_t highest_clock_ = 0;
};

}  // namespace cartwheel
