// Blocked: this node's clients that wait for keys of a strict database. The home serves a ticket by
// itself. So a wait ends, or moves to a new home, only after a reply has shown the ticket as gone.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "cluster/strict/lane/lane.h"

namespace cartwheel::strict {

class Blocked {
 public:
  using Result = decltype(Answer::result);

  Blocked(const Group* group, Lane* lane) : group_(group), lane_(lane) {}

  bool empty() const { return waits_.empty(); }
  void Start(const NodeStep& step, uint64_t client, ProgramOperation&& operation);
  void End(const EndWaitOperation& operation);
  void EndAll();
  // While the database drains, its waits end here, and become operations again.
  std::vector<ClientOp> TakeGivenUp() { return std::exchange(given_up_, {}); }
  // The home must cancel all tickets. The clients then try again.
  void Renew();

  // A reply that answers no call.
  void OnNews(const NodeStep& step, const LaneReply& reply, uint64_t after);
  void OnCancelled(const NodeStep& step, uint64_t ticket, uint64_t after);
  // The ticket's try has not run, and never will.
  void OnRefused(const NodeStep& step, uint64_t ticket, Result&& why);
  void OnFailure(const NodeStep& step, uint64_t ticket, Result&& why);
  // The home has put back the pops of lost receipts. Of other calls, nobody knows the outcome.
  void OnClosed(const NodeStep& step, bool fails_all);
  void Tick(const NodeStep& step);

 private:
  struct Wait {
    uint64_t client = kNobody;  // kNobody once it has its answer
    ProgramOperation operation;
    uint64_t try_call = 0;  // the number of its last try
    uint64_t since = 0;     // 0 until it has waited
    int64_t until_us = INT64_MAX;
    std::optional<WaitEnd> end = {};  // kNot: this node stops
  };
  using Waits = std::map<uint64_t, Wait>;  // by ticket

  void Try(Waits::iterator wait);
  void Cancel(Waits::iterator wait, WaitEnd how);
  void Tell(const NodeStep& step, Wait* wait, Result&& result, uint64_t after = 0);
  void Erase(Waits::iterator wait);
  void OnWaits(const NodeStep& step, Waits::iterator wait, const LaneReply& reply);
  void OnReset(uint64_t call);

  const Group* const group_;
  Lane* const lane_;
  Waits waits_;
  uint64_t last_ticket_ = 0;
  std::map<uint64_t, uint64_t> tickets_;  // by client
  std::set<std::pair<int64_t, uint64_t>> deadlines_;
  std::vector<ClientOp> given_up_;
  bool renews_ = false;
};

}  // namespace cartwheel::strict
