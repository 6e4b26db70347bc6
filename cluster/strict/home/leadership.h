// Leadership: this node's time as the home of a strict database, under one ballot. At the end of
// each turn it runs a round: the calls of all lanes, whose writes become one batch.
//
// While a leadership lasts, only it advances the copy. So the copy's serial has its ballot, and no
// chosen serial lies ahead. Between two rounds, each receipt for a batch is in that batch.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "cluster/strict/home/home_clock.h"
#include "cluster/strict/home/publisher.h"
#include "cluster/strict/home/service.h"

namespace cartwheel::strict {

class Leadership {
 public:
  // Takes a response for this node's own lane.
  using Deliver = absl::FunctionRef<void(const CallsResponse&, const Bytes& replies)>;

  // Stores the first batch.
  Leadership(const Group* group, Copy* copy, const HomeBallot& ballot);

  Feed* feed() { return &feed_; }
  Publisher* publisher() { return &publisher_; }
  // While this is not 0, the leadership waits until that follower has all batches, and then ends.
  void set_successor(NodeId successor) { successor_ = successor; }
  // Whether the leadership ends at once, because this node's disk stalls or its peers cannot dial
  // it.
  bool GivesWay() const;
  // Whether this node stops, lacks room or doubts its copy, and so runs no more calls.
  bool HandsOver() const;
  // Whether another replica should be the home.
  bool IsOver() const;
  const Progress& progress() const { return news_.progress; }
  bool HasLongWork() { return service_.IsOccupied() || clock_.is_adjusting(); }

  void OnCalls(NodeId from, const CallsRequest& request, Bytes calls);
  void OnPeerLost(NodeId peer);
  void Work(const NodeStep& step, Deliver deliver);

 private:
  void RunRound(const NodeStep& step);
  void WatchLanes();
  void RunCalls(const NodeStep& step);
  void Answer(const NodeStep& step, Deliver deliver);

  const Group* const group_;
  Copy* const copy_;
  const int64_t since_us_;
  const bool was_ending_;
  const bool had_room_;
  bool is_last_resort_ = group_->IsUnfit();  // it has won while unfit, and has not recovered
  int64_t fit_since_us_ = since_us_;
  NodeId successor_ = 0;
  Feed feed_;
  Ledger news_;  // of the next batch
  LaneReceivers receivers_;
  Service service_{group_, copy_, &feed_, &receivers_, &news_.progress};
  HomeClock clock_{group_, copy_, service_.executor(), service_.chores(), &news_.progress};
  // Coordinators that have restarted, with their runs. Their pops must go back first.
  std::map<NodeId, uint64_t> restarted_;
  Publisher publisher_{group_, copy_, feed_.ballot()};
};

}  // namespace cartwheel::strict
