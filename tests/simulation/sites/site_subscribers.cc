#include "tests/simulation/sites/site_subscribers.h"

#include <fmt/format.h>

#include "cluster/pubsub/ring_subscriptions.h"
#include "tests/times.h"

namespace cartwheel::sim {

void SiteSubscribers::Act(int node) {
  CheckOldMessages();
  if (!world_->IsUp(node) || !world_->node(node).cluster().ready()) return;
  const std::string channel(1, static_cast<char>('a' + random_.Below(2)));
  const auto kind = static_cast<Subscription>(random_.Below(3));
  if (!world_->TakesInput(node) || world_->Ends(node)) return;
  if (random_.Chance(1, 5)) {
    Toggle(node, kind, kind == Subscription::kPattern ? channel + "*" : channel);
    return;
  }
  Send(node, kind == Subscription::kShard, channel);
  // This one has other recipients, so it may take another way.
  if (random_.Chance(1, 4) && world_->TakesInput(node)) Send(node, false, "a");
}

void SiteSubscribers::Toggle(int node, Subscription kind, const std::string& name) {
  auto& listeners = processes_[node].listeners;
  RingSubscriptions* const audience = world_->node(node).services().audience;
  const bool joins = listeners.erase({kind, name}) == 0;
  audience->SetOwnCount(kind, name, joins ? 1 : 0);
  ++last_id_;
  if (joins) listeners[{kind, name}] = {last_id_, !audience->MayBeSkipped()};
  world_->Submit(node, {last_id_, AudienceOperation{}});
}

void SiteSubscribers::Send(int node, bool sharded, const std::string& channel) {
  const std::string text = std::to_string(messages_.size());
  messages_.push_back(
      {node, processes_[node].life, world_->now_us(), world_->hits().Of(FaultKind::kDelay)});
  EventOperation twin{{}, "twin", text};
  for (const auto& [other, process] : processes_) {
    if (other == node || !world_->node(node).cluster().IsAlive(World::IdOf(other))) continue;
    for (const auto& [name, listener] : process.listeners) {
      const bool matches =
          (name.first == Subscription::kShard) == sharded && name.second.starts_with(channel);
      if (!matches || !listener.is_confirmed) continue;
      messages_.back().excuses[other] = ExcusesOf(node, other);
      twin.listeners.push_back(World::IdOf(other));
      break;
    }
  }
  std::vector<ClientOp> operations;
  operations.push_back({++last_id_, PublishOperation{sharded, channel, text}});
  operations.push_back({kNobody, std::move(twin)});
  world_->SubmitAll(node, std::move(operations));
}

bool SiteSubscribers::OnAnswer(int node, const Answer& answer) {
  if (answer.id <= kFirstId || answer.id > last_id_) return false;
  for (auto& [name, listener] : processes_[node].listeners) {
    if (listener.request == answer.id) listener.is_confirmed = true;
  }
  return true;
}

void SiteSubscribers::OnPublished(int node, const Published& published) {
  const size_t index = std::stoull(published.message);
  Message& message = messages_.at(index);
  const bool is_twin = published.channel == "twin";
  (is_twin ? message.have_twin : message.have_message).insert(node);
  if (is_twin || world_->SiteOf(node) == world_->SiteOf(message.origin)) return;
  size_t& next = processes_[node].next_from[{message.origin, message.life}];
  if (index < std::exchange(next, index + 1)) {
    failure_ = fmt::format("node {} hears message {} twice, or out of order", node + 1, index);
  }
}

void SiteSubscribers::OnNodeDown(int node) { processes_[node] = {processes_[node].life + 1}; }

// Only a frame revives a peer, so a look before each frame misses no broken link.
void SiteSubscribers::WatchLink(int from, int to) {
  if (!world_->IsUp(from) || !world_->node(from).cluster().IsAlive(World::IdOf(to)))
    ++doubts_[{from, to}];
}

uint64_t SiteSubscribers::ExcusesOf(int from, int to) {
  WatchLink(from, to);
  uint64_t sum = doubts_[{from, to}];
  for (const int node : {from, to}) {
    sum += processes_[node].life + static_cast<uint64_t>(world_->PausedUs(node));
  }
  // A real connection does none of these.
  for (const FaultKind kind : {FaultKind::kLoss, FaultKind::kReorder, FaultKind::kClog}) {
    sum += world_->hits().Of(kind);
  }
  return sum;
}

void SiteSubscribers::CheckOldMessages() {
  // By then the origin has repeated the message, and has noticed if that link is dead. Delayed
  // frames hold up both the last acknowledgement and the repeat.
  const auto is_old = [this](const Message& message) {
    const bool met_delays = world_->hits().Of(FaultKind::kDelay) != message.delays;
    return world_->now_us() - message.sent_us > (met_delays ? 12 : 6) * kSecond;
  };
  for (; checked_ < messages_.size() && is_old(messages_[checked_]); ++checked_) {
    const Message& message = messages_[checked_];
    for (const int node : message.have_twin) {
      if (message.have_message.contains(node) ||
          ExcusesOf(message.origin, node) != message.excuses.at(node)) {
        continue;
      }
      failure_ = fmt::format("a subscriber at node {} lacks message {}, which node {} sent at {}",
                             node + 1, checked_, message.origin + 1, message.sent_us);
    }
  }
}

}  // namespace cartwheel::sim
