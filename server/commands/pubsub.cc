// Pub/Sub. A subscription lives at the client's own node. A message published at any node reaches
// the subscribers of all nodes, best effort, as in Redis Cluster. Sharded channels are only another
// name space: any node takes them, as any node serves any key.
#include "server/pubsub/pubsub.h"

#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cluster/pubsub/ring_subscriptions.h"
#include "server/commands/counted_messages.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/replies.h"

namespace cartwheel {
namespace {

constexpr int64_t kLookAgainUs = 1000;

// The subscription count in a reply. Sharded channels are counted separately.
int64_t CountOf(const Session& session, Subscription kind) {
  if (kind == Subscription::kShard) return static_cast<int64_t>(session.subscriptions[2].size());
  return static_cast<int64_t>(session.subscriptions[0].size() + session.subscriptions[1].size());
}

void WriteChange(Call& call, const std::string_view* name, Subscription kind) {
  ReplyWriter reply(&call.scratch, call.Reply().version());
  reply.Push(3);
  reply.Bulk(call.command().name);
  if (name != nullptr) {
    reply.Bulk(*name);
  } else {
    reply.Null();
  }
  reply.Integer(CountOf(call.session(), kind));
}

void SendChanges(Call& call) {
  call.Mute(false);  // these are pushes, so CLIENT REPLY does not suppress them
  call.Reply().Encoded(std::move(call.scratch));
}

// Such a client must never get an application's message.
bool HearsOnlySentinel(const Call& call) {
  return call.session().sentinel || call.server().NeedsAuth(call.session());
}

void SubscribeToSentinel(Call& call, Subscription kind) {
  // These clients may be strangers, and all of their patterns are matched at each event.
  constexpr size_t kMostBytes = 64 << 10;
  Session& session = call.session();
  const auto names = call.args().subspan(1);
  size_t bytes = session.subscription_bytes;
  for (const std::string_view name : names) bytes += name.size();
  if (bytes > kMostBytes) {
    return call.Error("ERR a client of Sentinel may have 64 KB of subscriptions: use a pattern");
  }
  for (const std::string_view name : names) {
    call.server().pubsub.SubscribeToSentinel(&session, kind, name);
    WriteChange(call, &name, kind);
  }
  SendChanges(call);
}

void Subscribe(Call& call, Subscription kind) {
  if (HearsOnlySentinel(call)) return SubscribeToSentinel(call, kind);
  Server& server = call.server();
  const auto names = call.args().subspan(1);
  if (!server.pubsub.HasRoomFor(call.session(), kind, names)) {
    return call.Error(fmt::format(
        "OOM subscriptions may take {} bytes of this node: use fewer or shorter names{}",
        server.options.MostSubscriptionBytes(),
        server.options.BoundsProcess() ? ", or raise 'maxmemory'" : ""));
  }
  for (const std::string_view name : names) {
    server.pubsub.Subscribe(&call.session(), kind, name);
    WriteChange(call, &name, kind);
  }
  const bool may_be_skipped =
      server.node != nullptr && server.node->services().audience->MayBeSkipped();
  if (!server.options.ActsAsOneRedis() && !may_be_skipped) return SendChanges(call);
  // Once a node has confirmed a subscription, no peer's message skips it. Outside `cluster` mode,
  // all live nodes also count it, and those of its site send their events.
  call.Start(AudienceOperation{}, [](Call& known, Answer&) { SendChanges(known); });
}

struct UnsubscribeState : CallState {
  Subscription kind = Subscription::kChannel;
  std::vector<std::string> names;  // none: all
};

void FinishUnsubscribe(Call& call) {
  UnsubscribeState& state = call.StateAs<UnsubscribeState>();
  const auto& all = call.session().subscriptions[static_cast<size_t>(state.kind)];
  if (state.names.empty()) state.names.assign(all.begin(), all.end());
  if (state.names.empty()) WriteChange(call, nullptr, state.kind);
  for (const std::string_view name : state.names) {
    call.server().pubsub.Unsubscribe(&call.session(), state.kind, name);
    WriteChange(call, &name, state.kind);
  }
  SendChanges(call);
}

void Unsubscribe(Call& call, Subscription kind) {
  const auto names = call.args().subspan(1);
  auto state = std::make_unique<UnsubscribeState>();
  state->kind = kind;
  state->names.assign(names.begin(), names.end());
  call.state = std::move(state);
  PubSub& pubsub = call.server().pubsub;
  if (!pubsub.is_counted_by_peers() || call.session().sentinel) return FinishUnsubscribe(call);
  if (names.empty()) pubsub.WithdrawAll(&call.session(), kind);
  for (const std::string_view name : names) pubsub.Withdraw(&call.session(), kind, name);
  AfterCountedMessages<FinishUnsubscribe>(call);
}

void SubscribeCommand(Call& call) { Subscribe(call, Subscription::kChannel); }
void PSubscribeCommand(Call& call) { Subscribe(call, Subscription::kPattern); }
void SSubscribeCommand(Call& call) { Subscribe(call, Subscription::kShard); }
void UnsubscribeCommand(Call& call) { Unsubscribe(call, Subscription::kChannel); }
void PUnsubscribeCommand(Call& call) { Unsubscribe(call, Subscription::kPattern); }
void SUnsubscribeCommand(Call& call) { Unsubscribe(call, Subscription::kShard); }

struct PublishState : CallState {
  std::shared_ptr<const Publication> publication;
};

void ReplyReceivers(Call& call) {
  const Publication& publication = *call.StateAs<PublishState>().publication;
  if (publication.undecided > 0) return call.Later(kLookAgainUs, ReplyReceivers);
  call.Reply().Integer(publication.receivers + call.counter);
}

void PublishMessage(Call& call, bool sharded) {
  auto state = std::make_unique<PublishState>();
  state->publication = call.server().pubsub.Publish(sharded, call.arg(1), call.arg(2), true);
  call.state = std::move(state);
  call.session().has_published = true;
  call.counter = call.server().pubsub.CountReceiversAtPeers(sharded, call.arg(1));
  // Ignore a failure: a node without a ring has no peers to tell.
  call.Start(PublishOperation{sharded, call.CopyOf(1), call.CopyOf(2)},
             [](Call& told, Answer&) { ReplyReceivers(told); });
}

void PublishCommand(Call& call) { PublishMessage(call, false); }
void SPublishCommand(Call& call) { PublishMessage(call, true); }

void ReplyChannelNames(Call& call, Subscription kind) {
  if (call.arg_count() > 3) return ReplyWrongWords(call);
  const auto pattern = call.arg_count() == 3 ? std::optional(call.arg(2)) : std::nullopt;
  GlobBudget budget;
  const auto names = call.server().pubsub.Names(kind, pattern, &budget);
  if (budget.spent()) return call.Error(GlobBudget::kSpentError);
  ReplyWriter reply = call.Reply();
  reply.Array(names.size());
  for (const std::string_view name : names) reply.Bulk(name);
}

void ReplyCounts(Call& call, Subscription kind) {
  ReplyWriter reply = call.Reply();
  reply.Array(2 * (call.arg_count() - 2));
  for (const std::string_view name : call.args().subspan(2)) {
    reply.Bulk(name);
    reply.Integer(static_cast<int64_t>(call.server().pubsub.SubscribersOf(kind, name)));
  }
}

void PubSubChannels(Call& call) { ReplyChannelNames(call, Subscription::kChannel); }
void PubSubShardChannels(Call& call) { ReplyChannelNames(call, Subscription::kShard); }
void PubSubNumSub(Call& call) { ReplyCounts(call, Subscription::kChannel); }
void PubSubShardNumSub(Call& call) { ReplyCounts(call, Subscription::kShard); }
void PubSubNumPat(Call& call) {
  call.Reply().Integer(static_cast<int64_t>(call.server().pubsub.CountPatterns()));
}

constexpr uint32_t kListening = kPubSub | kNoScript | kAnytime | kWhileSubscribed | kBarrier;
constexpr uint32_t kPublishing = kPubSub | kAnytime | kFast | kMayReplicate;
constexpr uint32_t kAsking = kPubSub | kAnytime;
constexpr std::string_view kOwnNode = "in cluster mode, counts only this node's subscribers";

constexpr CommandRow kPubSubTable[] = {
    {"pubsub|channels", -2, kAsking, kNoKeys, PubSubChannels, "2.8.0", "Channels with subscribers.",
     "[pattern]", kOwnNode},
    {"pubsub|numpat", 2, kAsking, kNoKeys, PubSubNumPat, "2.8.0",
     "How many patterns are subscribed to.", "", kOwnNode},
    {"pubsub|numsub", -2, kAsking, kNoKeys, PubSubNumSub, "2.8.0",
     "How many subscribers channels have.", "[channel ...]", kOwnNode},
    {"pubsub|shardchannels", -2, kAsking, kNoKeys, PubSubShardChannels, "7.0.0",
     "Sharded channels with subscribers.", "[pattern]", kOwnNode},
    {"pubsub|shardnumsub", -2, kAsking, kNoKeys, PubSubShardNumSub, "7.0.0",
     "How many subscribers sharded channels have.", "[shardchannel ...]", kOwnNode},
};

constexpr CommandRow kPubSubCommands[] = {
    {"psubscribe", -2, kListening, kNoKeys, PSubscribeCommand, "2.0.0",
     "Listens to the channels that match patterns.", "pattern ..."},
    {"publish", 3, kPublishing, kNoKeys, PublishCommand, "2.0.0",
     "Sends a message to the subscribers of a channel at every node.", "channel message",
     "in cluster mode, the reply counts only this node's subscribers; in RESP3, a message to "
     "the publisher follows the reply, as since Redis 7.2"},
    {"pubsub", -2, 0, kNoKeys, nullptr, "2.8.0", "Shows channels and counts their subscribers.", "",
     "", kPubSubTable},
    {"punsubscribe", -1, kListening, kNoKeys, PUnsubscribeCommand, "2.0.0",
     "Stops listening to patterns.", "[pattern ...]"},
    {"spublish", 3, kPublishing, OneKey(kKeyNotKey), SPublishCommand, "7.0.0",
     "Sends a message to the subscribers of a sharded channel at every node.",
     "shardchannel message",
     "any node takes any sharded channel; the reply counts as PUBLISH's does"},
    {"ssubscribe", -2, kListening, AllKeys(kKeyNotKey), SSubscribeCommand, "7.0.0",
     "Listens to sharded channels.", "shardchannel ...", "any node takes any sharded channel"},
    {"subscribe", -2, kListening, kNoKeys, SubscribeCommand, "2.0.0", "Listens to channels.",
     "channel ..."},
    {"sunsubscribe", -1, kListening, AllKeys(kKeyNotKey), SUnsubscribeCommand, "7.0.0",
     "Stops listening to sharded channels.", "[shardchannel ...]"},
    {"unsubscribe", -1, kListening, kNoKeys, UnsubscribeCommand, "2.0.0",
     "Stops listening to channels.", "[channel ...]"},
};

}  // namespace

CommandFamily PubSubCommands() { return {"pubsub", kPubSubCommands}; }

}  // namespace cartwheel
