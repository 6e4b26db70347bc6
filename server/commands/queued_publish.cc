#include "server/commands/queued_publish.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace cartwheel {
namespace {

bool IsPublish(const QueuedCommand& queued) {
  return queued.command->name == "publish" || queued.command->name == "spublish";
}

// As a PUBLISH outside MULTI counts them.
std::string ReceiversOf(const PubSub& pubsub, const QueuedCommand& publish) {
  const std::string& channel = publish.words[1];
  WorkMeter meter;
  std::string reply;
  ReplyWriter(&reply, Resp::k2)
      .Integer(publish.command->name == "publish"
                   ? pubsub.CountReceivers(channel, &meter)
                   : static_cast<int64_t>(pubsub.SubscribersOf(Subscription::kShard, channel)));
  return reply;
}

}  // namespace

bool AwaitsOwnMessages(Call& call, Joined again) {
  Session& session = call.session();
  if (!session.has_published || std::ranges::none_of(session.transaction.queue, IsPublish) ||
      !call.server().node->cluster().serves() ||
      !Has(call.server().node->cluster().state().level, Feature::kAcrossSlots))
    return false;
  session.has_published = false;
  call.Join(DeliveryOperation{}, again);
  return true;
}

bool ChoosePublishing(Call& call, const ProgramCall& program, const std::optional<Key>& first) {
  const ClusterState& ring = call.server().node->cluster().state();
  Transaction& transaction = call.session().transaction;
  std::vector<QueuedCommand>& queue = transaction.queue;
  const auto writes = [](const ProgramCall::Command& one) {
    return (one.row->flags & kReadonly) == 0;
  };
  const auto has_home_site = [&ring](const ProgramCall::Command& one) {
    return ring.home_sites.contains(one.db);
  };
  // The client's own subscriptions must change first.
  const auto subscribes = [](const QueuedCommand& queued) {
    return queued.command->name.ends_with("subscribe");
  };
  transaction.publishing_slot.reset();
  if (std::ranges::none_of(queue, IsPublish) || std::ranges::none_of(program.commands, writes) ||
      !Has(ring.level, Feature::kAcrossSlots) || call.sites() > 1 ||
      std::ranges::any_of(program.commands, has_home_site) ||
      std::ranges::any_of(queue, subscribes))
    return false;
  for (QueuedCommand& queued : queue) queued.publishes = IsPublish(queued);
  if (first) transaction.publishing_slot = ring.settings.keys.SlotOf(first->db, first->bytes);
  return true;
}

std::optional<DeliveryOperation> FinishPublishing(Call& call) {
  Session& session = call.session();
  const std::optional<uint16_t> slot = session.transaction.publishing_slot;
  for (QueuedCommand& queued : session.transaction.queue) {
    if (!queued.publishes) continue;
    // In `cluster` mode, a PUBLISH counts the subscribers of this node, and not those of the home.
    if (!slot || call.server().options.mode == RedisMode::kCluster)
      queued.reply = ReceiversOf(call.server().pubsub, queued);
    session.has_published = session.has_published || !slot;
  }
  return slot ? std::optional(DeliveryOperation{slot}) : std::nullopt;
}

}  // namespace cartwheel
