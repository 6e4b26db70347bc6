#include "cluster/search/ring_search.h"

#include <algorithm>
#include <list>
#include <utility>

#include "cluster/search/aggregations.h"
#include "cluster/search/client_search.h"
#include "cluster/search/index_expiry.h"

namespace cartwheel {

struct RingSearch::Parts {
  Parts(NodeContext* context, strict::Databases* databases) : turn{context}, strict(databases) {}

  // Open work wakes the node once in each poll. After a longer gap, the node has stood still.
  void Enter(const NodeStep& step) {
    const int64_t gap_us = step.now.mono_us - turn.step.now.mono_us;
    turn.now_us += std::clamp<int64_t>(gap_us, 0, turn.PollUs());
    turn.step = {step.now, step.effects};
  }
  // A tick grants a whole slice. A new query grants a part, so that a short one needs no tick.
  void Grant(uint64_t one_in) {
    const uint64_t slice = turn.context->options.programs.slice_work;
    for (uint64_t* const work :
         {&upkeep_work, &search_work, &client_work, &aggregate_work, &expiry_work})
      *work = std::min(slice, *work + slice / one_in);
  }
  // Each kind of work has its own budget, so that none starves another.
  void WorkOn(uint64_t* budget, absl::FunctionRef<void()> work) {
    turn.work = *budget;
    turn.timer = SliceTimer(turn.context->options.stopwatch);
    work();
    *budget = turn.timer.IsOver() ? 0 : turn.work;
  }
  void AdvanceClients() {
    clients.remove_if([this](searching::ClientSearch& one) {
      std::optional<Answer> answer = one.Advance();
      if (!answer) return false;
      if (answer->id != kNobody) turn.step.effects->answers.push_back(*std::move(answer));
      return true;
    });
  }

  searching::Turn turn;
  strict::Databases* const strict;
  searching::Catalog catalog{turn.context, strict};
  searching::Exchange exchange{&turn, &catalog, strict};
  const searching::ClientSearch::Uses uses{&turn, &catalog, &exchange, strict};
  std::list<searching::ClientSearch> clients;
  searching::Aggregations aggregations{uses};
  searching::IndexExpiries expiries{uses};
  uint64_t upkeep_work = 0;
  uint64_t search_work = 0;
  uint64_t client_work = 0;
  uint64_t aggregate_work = 0;
  uint64_t expiry_work = 0;
};

RingSearch::RingSearch(NodeContext* context, strict::Databases* strict)
    : parts_(std::make_unique<Parts>(context, strict)) {}
RingSearch::~RingSearch() = default;

void RingSearch::Start(const NodeStep& step, uint64_t client, SearchOperation&& operation) {
  parts_->Enter(step);
  parts_->Grant(16);
  if (searching::Aggregations::Serves(operation.verb)) {
    parts_->aggregations.Start(client, std::move(operation));
  } else {
    parts_->clients.emplace_back(parts_->uses, client, std::move(operation));
  }
  is_in_use_ = true;
}

void RingSearch::On(const NodeStep& step, NodeId from, const MatchesRequest& request) {
  parts_->Enter(step);
  parts_->Grant(16);
  if (const auto call = searching::CursorCall::Decode(request.question)) {
    parts_->aggregations.OnCall(from, request.request, *call);
  } else if (const auto idle = searching::IdleCall::Decode(request.question)) {
    const std::string reply = searching::EncodeIdleReply(
        searching::IdleUsOf(*idle, *parts_->turn.context, &parts_->catalog, step.now.mono_us));
    step.Respond(from, MatchesResponse{request.request, MatchesStatus::kDone, reply});
  } else {
    parts_->exchange.OnRequest(from, request);
  }
  is_in_use_ = true;
}

void RingSearch::On(const NodeStep& step, NodeId from, const MatchesResponse& response) {
  parts_->Enter(step);
  parts_->exchange.OnResponse(from, response);
}

void RingSearch::On(const IndexesNotice& notice) {
  parts_->catalog.OnVersion(notice.version);
  is_in_use_ = true;
}

void RingSearch::OnPeerLost(NodeId peer) { parts_->exchange.OnPeerLost(peer); }

void RingSearch::Tick(const NodeStep& step) {
  parts_->catalog.Tick(step);
  parts_->Grant(1);
  next_us_ = INT64_MAX;
  is_in_use_ = is_in_use_ || !parts_->catalog.IsIdle();
}

void RingSearch::BeginSlice(const NodeStep& step, bool has_data) {
  parts_->Enter(step);
  parts_->turn.has_data = has_data;
}

std::vector<ClientOp> RingSearch::Work(const NodeStep& step) {
  Parts& parts = *parts_;
  parts.turn.wait_us = INT64_MAX;
  parts.exchange.Repeat();
  const bool may_expire = !parts.catalog.temporary().empty() || !parts.expiries.IsIdle();
  const bool is_searched = !parts.exchange.IsIdle() || !parts.clients.empty() ||
                           parts.aggregations.is_running() || !parts.expiries.IsIdle();
  parts.WorkOn(&parts.upkeep_work, [&] { parts.catalog.Work(&parts.turn, is_searched); });
  // The node must first learn that it has lost a record.
  if (parts.turn.context->replica.HasSetAside()) {
    parts.turn.WakeIn(0);
  } else if (is_searched || may_expire || !parts.aggregations.IsIdle()) {
    do {
      parts.WorkOn(&parts.search_work, [&] { parts.exchange.RunSearches(); });
      parts.WorkOn(&parts.client_work, [&] { parts.AdvanceClients(); });
      if (!parts.aggregations.IsIdle())
        parts.WorkOn(&parts.aggregate_work, [&] { parts.aggregations.Work(); });
      if (may_expire) parts.WorkOn(&parts.expiry_work, [&] { parts.expiries.Work(); });
    } while (parts.exchange.has_new_search());
  }
  has_slices_ = parts.turn.wait_us == 0;
  // Without a stopwatch a slice takes no time. So a pause lets other inputs come between two.
  constexpr int64_t kSlicePauseUs = 100;
  const int64_t least_us = parts.turn.context->options.stopwatch != nullptr ? 0 : kSlicePauseUs;
  const int64_t wait_us = std::max(parts.turn.wait_us, least_us);
  if (wait_us != INT64_MAX) next_us_ = std::min(next_us_, step.now.mono_us + wait_us);
  is_in_use_ = !parts.catalog.IsIdle() || !parts.exchange.IsIdle() || !parts.clients.empty() ||
               !parts.aggregations.IsIdle() || !parts.expiries.IsIdle();
  return std::exchange(parts.turn.operations, {});
}

std::vector<Key> RingSearch::TakeDeletedKeys() { return std::exchange(parts_->turn.deleted, {}); }

std::vector<LocalIndexStatus> RingSearch::Status() const { return parts_->catalog.Status(); }

}  // namespace cartwheel
