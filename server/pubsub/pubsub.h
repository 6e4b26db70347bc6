// PubSub: the subscriptions of this node's clients to channels, patterns and sharded channels.
// Messages from other nodes arrive through the core (Published in cluster/api/effects.h). Delivery
// is in order, and usually immediate. If a pattern is slow to match, a timer continues the work.
// Only that pattern's later messages wait. The loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/glob.h"
#include "base/memory_budgets.h"
#include "base/work_meter.h"
#include "cluster/api/types.h"
#include "io/time/timers.h"
#include "server/session/session.h"

namespace cartwheel {

class RingSubscriptions;

inline constexpr Subscription kSubscriptionKinds[] = {Subscription::kChannel,
                                                      Subscription::kPattern, Subscription::kShard};

// A message on its way to the subscribers of this node.
struct Publication {
  size_t undecided = 0;   // patterns that may still match
  int64_t receivers = 0;  // a client counts once for each matching subscription
};

class PubSub {
 public:
  PubSub(const Now* now, Timers* timers) : now_(now), timers_(timers) {}
  // It hears of all subscriptions. If this node is standalone, counts and names include its peers'.
  void set_audience(RingSubscriptions* audience) { audience_ = audience; }

  // Bounds the memory of the subscriptions, with the copies of the peers'. Set the audience first.
  void set_most_bytes(uint64_t most);
  bool HasRoomFor(const Session& client, Subscription kind,
                  std::span<const std::string_view> names) const;

  // These three return false if nothing changed.
  bool Subscribe(Session* client, Subscription kind, std::string_view name);
  bool Unsubscribe(Session* client, Subscription kind, std::string_view name);
  // Notes the name only in the session. Sentinel's events look there, and no other message does.
  // A later Subscribe to the same name adds the other messages.
  bool SubscribeToSentinel(Session* client, Subscription kind, std::string_view name);
  void UnsubscribeAll(Session* client);

  // Whether other nodes may count this node's subscribers.
  bool is_counted_by_peers() const;
  // The first half of an Unsubscribe: the peers stop counting the client, which still listens.
  void Withdraw(Session* client, Subscription kind, std::string_view name);
  void WithdrawAll(Session* client, Subscription kind);

  // Tells the subscribers of this node. Past kMostUnmatchedBytes, slow patterns miss the message.
  // With `is_uncounted`, nobody has counted its receivers yet. So it skips those that withdraw.
  std::shared_ptr<const Publication> Publish(bool sharded, std::string_view channel,
                                             std::string_view text, bool is_uncounted = false);
  // The receivers that Publish would find now. Patterns that are slow to match are left out.
  int64_t CountReceivers(std::string_view channel, WorkMeter* meter) const;
  // The same at the peers.
  int64_t CountReceiversAtPeers(bool sharded, std::string_view channel) const;
  uint64_t dropped() const { return dropped_; }

  // The names with subscribers, for PUBSUB CHANNELS and SHARDCHANNELS. All, if there is no pattern.
  std::vector<std::string_view> Names(Subscription kind, std::optional<std::string_view> pattern,
                                      GlobBudget* budget) const;
  size_t SubscribersOf(Subscription kind, std::string_view name) const;
  size_t CountPatterns() const;
  // The names at this node alone.
  size_t Count(Subscription kind) const { return Of(kind).size(); }

 private:
  using Listeners = std::map<std::string, std::set<Session*>, std::less<>>;

  struct Message : Publication {
    std::string channel;
    std::string text;
    bool skips_withdrawn = false;

    size_t bytes() const { return channel.size() + text.size(); }
  };
  // A message that waits behind a slow pattern.
  struct Waiting {
    std::shared_ptr<Message> message;
    std::optional<GlobMatch> match;  // nothing: it is known to match
  };

  void Announce(Subscription kind, std::string_view name);
  // The listeners that get the message. `room` may hold them.
  const std::set<Session*>& ReceiversOf(Subscription kind, const Listeners::value_type& named,
                                        const Message& message, std::set<Session*>* room) const;
  void TellChannel(bool sharded, Message* message);
  void TellPatterns(const std::shared_ptr<Message>& message);
  void TellPattern(const Listeners::value_type& pattern, const Message& message);
  void Defer(const std::string& pattern, const std::shared_ptr<Message>& message, bool matches);
  void GoOn();
  void Continue(const std::string& pattern, std::deque<Waiting>* queue, int64_t steps);

  Listeners& Of(Subscription kind) { return names_[static_cast<size_t>(kind)]; }
  const Listeners& Of(Subscription kind) const { return names_[static_cast<size_t>(kind)]; }

  RingSubscriptions* audience_ = nullptr;
  const Now* now_;
  Timers* timers_;
  Listeners names_[3];
  Listeners withdrawn_[3];                              // a part of names_
  std::map<std::string, std::deque<Waiting>> waiting_;  // by pattern; no queue is empty
  size_t waiting_bytes_ = 0;
  uint64_t subscription_bytes_ = 0;
  uint64_t most_bytes_ = UINT64_MAX;
  uint64_t dropped_ = 0;
};

}  // namespace cartwheel
