#include "server/pubsub/pubsub.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/memory_budgets.h"
#include "cluster/pubsub/ring_subscriptions.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

// After this many steps, matching pauses so that other work can run.
constexpr int64_t kMatchSteps = 2'000'000;
// Each pattern gets this many, whatever the others have taken.
constexpr int64_t kLeastSteps = 1000;
constexpr int64_t kMatchPauseUs = 1000;

// The memory of a name in one client's session, and in the tables that all its clients share.
size_t BytesInSession(std::string_view name) { return name.size() + 128; }
size_t BytesInTables(std::string_view name) { return 2 * name.size() + 224; }

std::set<std::string, std::less<>>& NamesOf(Session* client, Subscription kind) {
  return client->subscriptions[static_cast<size_t>(kind)];
}

std::vector<const RingSubscriptions::Counts*> PeersOf(const RingSubscriptions* audience,
                                                      Subscription kind) {
  if (audience == nullptr) return {};
  return audience->CountsOfPeers(kind);
}

size_t ClientsIn(const std::set<Session*>& listeners) { return listeners.size(); }
size_t ClientsIn(uint64_t count) { return count; }

size_t ClientsOf(const auto& table, std::string_view name) {
  const auto found = table.find(name);
  return found == table.end() ? 0 : ClientsIn(found->second);
}

// Returns false if the client was not listed under that name.
bool RemoveListener(Session* client, std::string_view name, auto* table) {
  const auto found = table->find(name);
  if (found == table->end() || found->second.erase(client) == 0) return false;
  if (found->second.empty()) table->erase(found);
  return true;
}

size_t ClientsAtPeers(const RingSubscriptions* audience, Subscription kind, std::string_view name) {
  size_t clients = 0;
  for (const RingSubscriptions::Counts* const counts : PeersOf(audience, kind)) {
    clients += ClientsOf(*counts, name);
  }
  return clients;
}

template <typename Patterns>
size_t ClientsOfMatches(const Patterns& patterns, std::string_view channel, int64_t* steps) {
  size_t clients = 0;
  for (const auto& [pattern, listeners] : patterns) {
    *steps -= std::ssize(pattern) + std::ssize(channel);
    if (*steps <= 0) break;
    const bool matches = GlobMatch(pattern, channel).Go(steps) == GlobMatch::Outcome::kMatches;
    if (matches) clients += ClientsIn(listeners);
  }
  return clients;
}

size_t MatchesAtPeers(const RingSubscriptions* audience, std::string_view channel, int64_t* steps) {
  size_t clients = 0;
  for (const RingSubscriptions::Counts* const patterns :
       PeersOf(audience, Subscription::kPattern)) {
    clients += ClientsOfMatches(*patterns, channel, steps);
  }
  return clients;
}

// Only a keyspace event can be hidden from a subscriber.
void PushToListeners(const std::set<Session*>& listeners, std::span<const std::string_view> words,
                     std::string_view channel, bool is_pattern) {
  const std::optional<uint32_t> db = DatabaseOfEvents(channel);
  if (!db) [[likely]] {
    for (Session* const client : listeners) client->outlet->Push(words);
    return;
  }
  for (Session* const client : listeners) {
    if (client->user->MayHearEvents(*db, words[1], is_pattern)) client->outlet->Push(words);
  }
}

}  // namespace

void PubSub::set_most_bytes(uint64_t most) {
  most_bytes_ = most;
  if (audience_ != nullptr) audience_->set_most_bytes(most);
}

bool PubSub::HasRoomFor(const Session& client, Subscription kind,
                        std::span<const std::string_view> names) const {
  uint64_t more = 0;
  for (const std::string_view name : names) {
    if (client.subscriptions[static_cast<size_t>(kind)].contains(name)) continue;
    more += BytesInSession(name) + (Of(kind).contains(name) ? 0 : BytesInTables(name));
  }
  const uint64_t of_peers = audience_ != nullptr ? audience_->BytesOfPeers() : 0;
  return more == 0 || subscription_bytes_ + of_peers + more <= most_bytes_;
}

bool PubSub::Subscribe(Session* client, Subscription kind, std::string_view name) {
  SubscribeToSentinel(client, kind, name);
  std::set<Session*>& listeners = Of(kind)[std::string(name)];
  if (listeners.empty()) subscription_bytes_ += BytesInTables(name);
  if (!listeners.insert(client).second) return false;
  Announce(kind, name);
  return true;
}

bool PubSub::SubscribeToSentinel(Session* client, Subscription kind, std::string_view name) {
  if (!NamesOf(client, kind).emplace(name).second) return false;
  client->subscription_bytes += BytesInSession(name);
  subscription_bytes_ += BytesInSession(name);
  return true;
}

bool PubSub::Unsubscribe(Session* client, Subscription kind, std::string_view name) {
  auto& names = NamesOf(client, kind);
  const auto own = names.find(name);
  if (own == names.end()) return false;
  client->subscription_bytes -= BytesInSession(name);
  subscription_bytes_ -= BytesInSession(name);
  if (RemoveListener(client, name, &Of(kind))) {
    if (!Of(kind).contains(name)) subscription_bytes_ -= BytesInTables(name);
    if (!RemoveListener(client, name, &withdrawn_[static_cast<size_t>(kind)])) Announce(kind, name);
  }
  names.erase(own);
  return true;
}

void PubSub::UnsubscribeAll(Session* client) {
  for (const Subscription kind : kSubscriptionKinds) {
    auto& names = NamesOf(client, kind);
    while (!names.empty()) Unsubscribe(client, kind, std::string(*names.begin()));
  }
}

bool PubSub::is_counted_by_peers() const { return audience_ != nullptr && audience_->IsShared(); }

void PubSub::Withdraw(Session* client, Subscription kind, std::string_view name) {
  const auto found = Of(kind).find(name);
  if (found == Of(kind).end() || !found->second.contains(client)) return;
  if (withdrawn_[static_cast<size_t>(kind)][found->first].insert(client).second)
    Announce(kind, name);
}

void PubSub::WithdrawAll(Session* client, Subscription kind) {
  for (const std::string& name : NamesOf(client, kind)) Withdraw(client, kind, name);
}

void PubSub::Announce(Subscription kind, std::string_view name) {
  if (audience_ == nullptr) return;
  const size_t withdrawn = ClientsOf(withdrawn_[static_cast<size_t>(kind)], name);
  audience_->SetOwnCount(kind, name, ClientsOf(Of(kind), name) - withdrawn);
}

std::shared_ptr<const Publication> PubSub::Publish(bool sharded, std::string_view channel,
                                                   std::string_view text, bool is_uncounted) {
  auto message = std::make_shared<Message>();
  message->channel = channel;
  message->text = text;
  message->skips_withdrawn = is_uncounted;
  TellChannel(sharded, message.get());
  if (!sharded) TellPatterns(message);
  return message;
}

int64_t PubSub::CountReceivers(std::string_view channel, WorkMeter* meter) const {
  size_t receivers = SubscribersOf(Subscription::kChannel, channel);
  int64_t steps = kMatchSteps;
  receivers += ClientsOfMatches(Of(Subscription::kPattern), channel, &steps);
  receivers += MatchesAtPeers(audience_, channel, &steps);
  // Only now: the subscriptions may change while the meter pauses.
  meter->Spend(static_cast<uint64_t>(kMatchSteps - steps));
  return static_cast<int64_t>(receivers);
}

int64_t PubSub::CountReceiversAtPeers(bool sharded, std::string_view channel) const {
  if (sharded)
    return static_cast<int64_t>(ClientsAtPeers(audience_, Subscription::kShard, channel));
  int64_t steps = kMatchSteps;
  return static_cast<int64_t>(ClientsAtPeers(audience_, Subscription::kChannel, channel) +
                              MatchesAtPeers(audience_, channel, &steps));
}

const std::set<Session*>& PubSub::ReceiversOf(Subscription kind, const Listeners::value_type& named,
                                              const Message& message,
                                              std::set<Session*>* room) const {
  const Listeners& withdrawn = withdrawn_[static_cast<size_t>(kind)];
  const auto leavers = message.skips_withdrawn ? withdrawn.find(named.first) : withdrawn.end();
  if (leavers == withdrawn.end()) return named.second;
  std::ranges::set_difference(named.second, leavers->second, std::inserter(*room, room->end()));
  return *room;
}

void PubSub::TellChannel(bool sharded, Message* message) {
  const Subscription kind = sharded ? Subscription::kShard : Subscription::kChannel;
  const Listeners& named = Of(kind);
  const auto found = named.find(message->channel);
  if (found == named.end()) return;
  const std::string_view words[] = {sharded ? "smessage" : "message", message->channel,
                                    message->text};
  std::set<Session*> room;
  const std::set<Session*>& receivers = ReceiversOf(kind, *found, *message, &room);
  PushToListeners(receivers, words, message->channel, false);
  message->receivers += std::ssize(receivers);
}

void PubSub::TellPatterns(const std::shared_ptr<Message>& message) {
  int64_t steps = kMatchSteps;
  for (const auto& entry : Of(Subscription::kPattern)) {
    const std::string& pattern = entry.first;
    steps = std::max(steps, kLeastSteps);
    const GlobMatch::Outcome outcome = GlobMatch(pattern, message->channel).Go(&steps);
    if (outcome == GlobMatch::Outcome::kDiffers) continue;
    const bool matches = outcome == GlobMatch::Outcome::kMatches;
    std::set<Session*> room;
    if (matches)
      message->receivers += std::ssize(ReceiversOf(Subscription::kPattern, entry, *message, &room));
    if (matches && !waiting_.contains(pattern)) {
      TellPattern(entry, *message);
    } else {
      Defer(pattern, message, matches);
    }
  }
}

void PubSub::TellPattern(const Listeners::value_type& pattern, const Message& message) {
  const std::string_view words[] = {"pmessage", pattern.first, message.channel, message.text};
  std::set<Session*> room;
  PushToListeners(ReceiversOf(Subscription::kPattern, pattern, message, &room), words,
                  message.channel, true);
}

void PubSub::Defer(const std::string& pattern, const std::shared_ptr<Message>& message,
                   bool matches) {
  if (!waiting_.empty() &&
      waiting_bytes_ + message->bytes() + sizeof(Waiting) > kMostUnmatchedBytes) {
    ++dropped_;
    return;
  }
  if (waiting_.empty()) timers_->Add(now_->mono_us + kMatchPauseUs, [this] { GoOn(); });
  waiting_bytes_ += message->bytes() + sizeof(Waiting);
  // The match looks at the queue's own copy of the pattern, which outlives the subscription.
  auto& [own_pattern, queue] = *waiting_.try_emplace(pattern).first;
  queue.push_back({message, std::nullopt});
  if (matches) return;
  queue.back().match.emplace(own_pattern, message->channel);
  ++message->undecided;
}

// The slow patterns share one slice.
void PubSub::GoOn() {
  const int64_t steps = std::max(kMatchSteps / std::ssize(waiting_), kLeastSteps);
  for (auto& [pattern, queue] : waiting_) Continue(pattern, &queue, steps);
  std::erase_if(waiting_, [](const auto& entry) { return entry.second.empty(); });
  if (!waiting_.empty()) timers_->Add(now_->mono_us + kMatchPauseUs, [this] { GoOn(); });
}

void PubSub::Continue(const std::string& pattern, std::deque<Waiting>* queue, int64_t steps) {
  const auto subscribed = Of(Subscription::kPattern).find(pattern);
  for (; !queue->empty(); queue->pop_front()) {
    auto& [message, match] = queue->front();
    auto outcome = GlobMatch::Outcome::kDiffers;
    if (subscribed != Of(Subscription::kPattern).end())
      outcome = match ? match->Go(&steps) : GlobMatch::Outcome::kMatches;
    if (outcome == GlobMatch::Outcome::kUndecided) return;
    if (outcome == GlobMatch::Outcome::kMatches) {
      TellPattern(*subscribed, *message);
      if (match) message->receivers += std::ssize(subscribed->second);
    }
    if (match) --message->undecided;
    waiting_bytes_ -= message->bytes() + sizeof(Waiting);
  }
}

std::vector<std::string_view> PubSub::Names(Subscription kind,
                                            std::optional<std::string_view> pattern,
                                            GlobBudget* budget) const {
  // A usual pattern works for any number of channels.
  constexpr int64_t kStepsPerName = 500;
  std::vector<std::string_view> names;
  const auto add = [&](const auto& table) {
    budget->Add(kStepsPerName * std::ssize(table));
    const auto before = std::ssize(names);
    for (const auto& [name, listeners] : table) {
      if (!pattern || budget->Matches(*pattern, name)) names.push_back(name);
    }
    std::ranges::inplace_merge(names, names.begin() + before);
  };
  add(Of(kind));
  for (const RingSubscriptions::Counts* const counts : PeersOf(audience_, kind)) add(*counts);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

size_t PubSub::SubscribersOf(Subscription kind, std::string_view name) const {
  return ClientsOf(Of(kind), name) + ClientsAtPeers(audience_, kind, name);
}

size_t PubSub::CountPatterns() const {
  GlobBudget unused;
  return Names(Subscription::kPattern, std::nullopt, &unused).size();
}

}  // namespace cartwheel
