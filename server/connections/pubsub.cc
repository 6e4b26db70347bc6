#include "server/connections/pubsub.h"

#include <utility>

#include "server/execution/pipeline.h"

namespace cartwheel {
namespace {

// After this many steps, matching pauses so that other work can run.
constexpr int64_t kMatchSteps = 2'000'000;
constexpr int64_t kMatchPauseUs = 1000;

std::set<std::string, std::less<>>& NamesOf(Pipeline* client, Subscription kind) {
  return client->session().subscriptions[static_cast<size_t>(kind)];
}

}  // namespace

bool PubSub::Subscribe(Pipeline* client, Subscription kind, std::string_view name) {
  if (!NamesOf(client, kind).emplace(name).second) return false;
  Of(kind)[std::string(name)].insert(client);
  return true;
}

bool PubSub::Unsubscribe(Pipeline* client, Subscription kind, std::string_view name) {
  auto& names = NamesOf(client, kind);
  const auto own = names.find(name);
  if (own == names.end()) return false;
  const auto listeners = Of(kind).find(name);
  listeners->second.erase(client);
  if (listeners->second.empty()) Of(kind).erase(listeners);
  names.erase(own);
  return true;
}

void PubSub::UnsubscribeAll(Pipeline* client) {
  for (const Subscription kind :
       {Subscription::kChannel, Subscription::kPattern, Subscription::kShard}) {
    auto& names = NamesOf(client, kind);
    while (!names.empty()) Unsubscribe(client, kind, std::string(*names.begin()));
  }
}

std::shared_ptr<const Publication> PubSub::Publish(bool sharded, std::string_view channel,
                                                   std::string_view text) {
  auto message = std::make_shared<Message>();
  message->sharded = sharded;
  message->channel = channel;
  message->text = text;
  if (!waiting_.empty() && waiting_bytes_ + message->bytes() > kMostWaitingBytes) {
    ++dropped_;
    message->delivered = true;
    return message;
  }
  waiting_bytes_ += message->bytes();
  waiting_.push_back(message);
  if (waiting_.size() == 1) GoOn();
  return message;
}

void PubSub::GoOn() {
  int64_t steps = kMatchSteps;
  while (!waiting_.empty()) {
    Message& message = *waiting_.front();
    if (!std::exchange(message.begun, true)) TellChannel(&message);
    if (!message.sharded && !TellPatterns(&message, &steps)) {
      timers_->Add(now_->mono_us + kMatchPauseUs, [this] { GoOn(); });
      return;
    }
    message.delivered = true;
    waiting_bytes_ -= message.bytes();
    waiting_.pop_front();
  }
}

void PubSub::TellChannel(Message* message) {
  const Listeners& named = Of(message->sharded ? Subscription::kShard : Subscription::kChannel);
  const auto found = named.find(message->channel);
  if (found == named.end()) return;
  const std::string_view words[] = {message->sharded ? "smessage" : "message", message->channel,
                                    message->text};
  for (Pipeline* const client : found->second) client->Push(words);
  message->receivers += static_cast<int64_t>(found->second.size());
}

// Returns false if the steps run out before the last pattern.
bool PubSub::TellPatterns(Message* message, int64_t* steps) {
  const Listeners& patterns = Of(Subscription::kPattern);
  for (auto at = patterns.lower_bound(message->pattern); at != patterns.end(); ++at) {
    const auto& [pattern, listeners] = *at;
    // A match that was interrupted goes on, unless nobody listens to its pattern any more.
    if (message->match && message->pattern != pattern) message->match.reset();
    GlobMatch new_match(pattern, message->channel);
    const GlobMatch::Outcome outcome = (message->match ? *message->match : new_match).Go(steps);
    if (outcome == GlobMatch::Outcome::kUndecided) {
      if (!message->match) {  // begins again on a copy, which outlives the subscription
        message->pattern = pattern;
        message->match.emplace(message->pattern, message->channel);
      }
      return false;
    }
    message->match.reset();
    if (outcome == GlobMatch::Outcome::kDiffers) continue;
    const std::string_view words[] = {"pmessage", pattern, message->channel, message->text};
    for (Pipeline* const client : listeners) client->Push(words);
    message->receivers += static_cast<int64_t>(listeners.size());
  }
  return true;
}

std::vector<std::string_view> PubSub::Names(Subscription kind, std::string_view pattern,
                                            GlobBudget* budget) const {
  // A usual pattern works for any number of channels.
  constexpr int64_t kStepsPerName = 500;
  budget->Add(kStepsPerName * std::ssize(Of(kind)));
  std::vector<std::string_view> names;
  for (const auto& [name, listeners] : Of(kind)) {
    if (pattern.empty() || budget->Matches(pattern, name)) names.push_back(name);
  }
  return names;
}

size_t PubSub::SubscribersOf(Subscription kind, std::string_view name) const {
  const auto found = Of(kind).find(name);
  return found == Of(kind).end() ? 0 : found->second.size();
}

}  // namespace cartwheel
