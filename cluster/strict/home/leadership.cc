#include "cluster/strict/home/leadership.h"

#include <algorithm>
#include <utility>

#include "cluster/strict/shared/far_lane.h"

namespace cartwheel::strict {

Leadership::Leadership(const Group* group, Copy* copy, const HomeBallot& ballot)
    : group_(group),
      copy_(copy),
      since_us_(group->now_us()),
      was_ending_(group->common()->ends),
      had_room_(group->HasRoom(group->self())),
      feed_(group, copy, ballot),
      news_{copy->ledger().progress, {}} {
  news_.progress.flushed = std::max(news_.progress.flushed, group->entry().flushed);
  // Such a copy has lost its ledger. Repeating the last flush would drop all keys written since.
  if (copy->remains() != Remains::kRecords)
    news_.progress.flushed = group->context()->state->FlushedBefore(group->db());
  for (const auto& [node, marks] : news_.progress.lanes)
    if (node != kMessageLane) receivers_.try_emplace(node, group, node, copy->ledger());
  feed_.Append(&news_, {});
}

bool Leadership::HandsOver() const {
  if (copy_->DoubtsElection()) return true;
  if (group_->common()->ends && !was_ending_) return group_->voters().size() > 1;
  // Each replica in memory takes every batch. If one is full, no home could take writes.
  if (group_->context()->options.programs.in_memory) return false;
  if (!group_->context()->full_disks.IsOwnFull() ||
      (!had_room_ && group_->now_us() < since_us_ + 2 * group_->TimeoutUs()))
    return false;
  return group_->IsMajority([this](NodeId node) {
    return group_->HasRoom(node) && group_->context()->liveness.IsAlive(node);
  });
}

// An unfit node wins only if the others have failed without it. They would soon fail again.
bool Leadership::GivesWay() const {
  constexpr int64_t kTimeoutsBetweenTries = 10;
  if (is_last_resort_ &&
      group_->now_us() < since_us_ + kTimeoutsBetweenTries * group_->NodeTimeoutUs())
    return false;
  return feed_.HasFitterMajority();
}

bool Leadership::IsOver() const {
  if (GivesWay()) return true;
  const auto owes = [](const auto& lane) { return lane.second.OwesLargeReply(); };
  if (successor_ != 0 && feed_.HasAll(successor_) && feed_.IsAllChosen() &&
      std::ranges::none_of(receivers_, owes))
    return true;
  if (!feed_.HearsMajority() || copy_->DoubtsElection()) return true;
  // A follower can win at once only if it has the last batch.
  return HandsOver() && (feed_.IsAllChosen() || !feed_.HasQuorum() ||
                         group_->context()->replica.disk().TakesNothing());
}

void Leadership::OnCalls(NodeId from, const CallsRequest& request, Bytes calls) {
  const NodeId node = request.coordinator;
  if (node == kMessageLane) return;
  LaneReceiver& receiver =
      receivers_.try_emplace(node, group_, node, copy_->ledger()).first->second;
  if (request.marks.run > receiver.marks().run) {
    if (receiver.HasPops()) {
      CODE_PROBE(group_, "strict/restarted-coordinator-had-pops");
      restarted_[node] = request.marks.run;
      return;
    }
    service_.Close(&receiver, request.marks.run);
  }
  receiver.Take(from, request, std::move(calls));
}

void Leadership::OnPeerLost(NodeId peer) {
  feed_.OnPeerLost(peer);
  for (auto& [node, receiver] : receivers_) {
    if (receiver.way() == peer) service_.Reset(&receiver);
  }
}

void Leadership::WatchLanes() {
  constexpr int64_t kForgottenUs = 600'000'000;
  const bool may_put_back =
      !service_.IsOccupied() && !group_->context()->replica.disk().TakesNothing();
  for (auto at = receivers_.begin(); at != receivers_.end();) {
    const NodeId node = at->first;
    LaneReceiver& receiver = at++->second;
    const auto restarted = may_put_back && !restarted_.empty() ? restarted_.extract(node)
                                                               : decltype(restarted_)::node_type();
    if (restarted && restarted.mapped() > receiver.marks().run)
      service_.Close(&receiver, restarted.mapped());
    if (receiver.SilentUs() < 2 * group_->TimeoutUs()) continue;
    service_.Reset(&receiver);
    if (receiver.SilentUs() < group_->NodeTimeoutUs() || feed_.IsBusy()) continue;
    receiver.DropCalls();
    if (!may_put_back) continue;
    if (receiver.HasPops()) {
      CODE_PROBE(group_, "strict/silent-coordinator-had-pops");
      service_.Close(&receiver, receiver.marks().run + 1);
    } else if (receiver.SilentUs() > kForgottenUs &&
               group_->context()->whole().Find(node) == nullptr) {
      std::erase_if(news_.progress.lanes, [node](const auto& lane) { return lane.first == node; });
      receivers_.erase(node);
    }
  }
}

// The lanes take turns, until the round is full.
void Leadership::RunCalls(const NodeStep& step) {
  constexpr size_t kMostCalls = 4096;
  constexpr size_t kMostBytes = 512 << 10;
  const SliceTimer timer(group_->context()->options.stopwatch);
  for (size_t calls = 0, before = 1; std::exchange(before, calls) != calls;) {
    size_t bytes = 0;
    for (auto& [node, receiver] : receivers_) {
      calls += service_.RunNext(&receiver);
      bytes += receiver.replies()->size();
    }
    bytes += service_.executor()->writes()->size();
    if (calls != before && (calls >= kMostCalls || bytes >= kMostBytes || timer.IsOver()))
      return group_->TickSoon(step);
  }
}

void Leadership::RunRound(const NodeStep& step) {
  Progress& progress = news_.progress;
  Executor* const executor = service_.executor();
  clock_.BeginRound(step, feed_.HasRoom(), service_.IsOccupied());
  if (!clock_.is_adjusting()) {
    service_.BeginRound();
    WatchLanes();
    RunCalls(step);
  }
  const Progress& stored = copy_->ledger().progress;
  bool needs_batch =
      executor->TakeSawExpiry() && progress.time_ms > stored.time_ms && !group_->ReadsWithoutRoom();
  needs_batch = needs_batch || !executor->writes()->empty() || progress.chore != stored.chore ||
                progress.flushed != stored.flushed || clock_.NeedsBatch();
  for (auto& [node, receiver] : receivers_) needs_batch = receiver.EndRound(&news_) || needs_batch;
  needs_batch = publisher_.EndRound(service_.TakeMessages(), &news_) || needs_batch;
  if (needs_batch) feed_.Append(&news_, *executor->writes());
  executor->writes()->Clear();
}

void Leadership::Answer(const NodeStep& step, Deliver deliver) {
  publisher_.Send(step);
  const CallsResponse status{
      .name = group_->name(),
      .serial = copy_->serial(),
      .is_under_way = service_.IsOccupied() || feed_.IsBusy() || clock_.is_adjusting(),
      .busy = service_.Busy()};
  // A follower's acknowledgement proves that the batch is stored here.
  const bool is_alone = group_->IsPair(group_->self(), group_->self());
  for (auto& [node, receiver] : receivers_) {
    receiver.Answer(&feed_, status,
                    [&, way = receiver.way()](const CallsResponse& response, const Bytes& replies) {
                      if (way == group_->self()) return deliver(response, replies);
                      // An early response follows its batch on the same link.
                      if (response.is_early)
                        return step.RequestWith(way, response, replies, copy_->sequence());
                      step.RespondWith(way, response, replies, is_alone ? copy_->sequence() : 0);
                      CarryIfFar(step, *group_, way);
                    });
  }
}

void Leadership::Work(const NodeStep& step, Deliver deliver) {
  CHECK(copy_->serial().ballot == feed_.ballot() && copy_->chosen() <= copy_->serial());
  CHECK(news_.receipts.empty() && successor_ != group_->self());
  if (is_last_resort_) {
    if (group_->IsUnfit()) fit_since_us_ = group_->now_us();
    is_last_resort_ = group_->now_us() < fit_since_us_ + group_->NodeTimeoutUs();
  }
  if (feed_.TakesBatch() && clock_.IsReady(step.now) && !HandsOver() && successor_ == 0)
    RunRound(step);
  for (auto& [node, receiver] : receivers_) receiver.MarkReceipts(&feed_);
  feed_.Send(step);
  Answer(step, deliver);
}

}  // namespace cartwheel::strict
