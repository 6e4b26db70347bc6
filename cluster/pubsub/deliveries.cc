#include "cluster/pubsub/deliveries.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/shared/node_context.h"

namespace cartwheel {

// A query travels behind this node's messages, so each report also confirms those.
void Deliveries::Await(const NodeStep& step, std::span<const NodeId> senders, Then then) {
  const auto is_gone = [this](NodeId node) {
    return context_->state->Find(node) == nullptr || !context_->liveness.IsAlive(node);
  };
  std::erase_if(unconfirmed_, [&](const auto& entry) { return is_gone(entry.first); });
  std::erase_if(silent_, is_gone);
  const bool awaits_own = std::ranges::contains(senders, context_->self());
  const uint64_t request = context_->NewOperation();
  std::set<NodeId> open;
  bool awaits_peers = false;
  for (const Member& member : context_->state->members) {
    const NodeId node = member.id;
    const bool is_sender = std::ranges::contains(senders, node);
    const bool is_recipient = awaits_own && unconfirmed_.contains(node);
    if (node == context_->self() || !(is_sender || is_recipient) || is_gone(node)) continue;
    step.Request(node, DeliveryQuery{request, context_->epoch(), is_sender});
    if (!silent_.contains(node)) open.insert(node);
    awaits_peers = awaits_peers || is_sender;
  }
  if (open.empty()) return then(step);
  // A sender may itself wait for a silent recipient.
  const int64_t until_us =
      step.now.mono_us + context_->timeouts.ReplicaUs() / (awaits_peers ? 2 : 4);
  due_us_ = std::min(due_us_, until_us);
  waiters_.emplace(request, Waiter{std::move(open), sent_, until_us, std::move(then)});
}

void Deliveries::On(const NodeStep& step, NodeId from, const DeliveryQuery& query) {
  const auto report = [from, request = query.request](const NodeStep& later) {
    later.Respond(from, DeliveryReport{request});
  };
  const NodeId self = context_->self();
  query.includes_sent ? Await(step, {&self, 1}, report) : report(step);
}

void Deliveries::On(const NodeStep& step, NodeId from, const DeliveryReport& report) {
  silent_.erase(from);
  const auto found = waiters_.find(report.request);
  if (found == waiters_.end() || found->second.open.erase(from) == 0) return;
  const auto last = unconfirmed_.find(from);
  if (last != unconfirmed_.end() && last->second <= found->second.sent) unconfirmed_.erase(last);
  if (found->second.open.empty()) waiters_.extract(found).mapped().then(step);
}

void Deliveries::Tick(const NodeStep& step) {
  if (step.now.mono_us < due_us_) return;
  due_us_ = INT64_MAX;
  std::vector<Then> ended;
  for (auto at = waiters_.begin(); at != waiters_.end();) {
    Waiter& waiter = at->second;
    if (waiter.until_us > step.now.mono_us) {
      due_us_ = std::min(due_us_, waiter.until_us);
      ++at;
      continue;
    }
    silent_.merge(waiter.open);
    ended.push_back(std::move(waiter.then));
    at = waiters_.erase(at);
  }
  for (const Then& then : ended) then(step);
}

}  // namespace cartwheel
