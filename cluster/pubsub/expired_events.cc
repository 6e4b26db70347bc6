#include "cluster/pubsub/expired_events.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/hash.h"
#include "cluster/pubsub/event_messages.h"
#include "cluster/pubsub/ring_subscriptions.h"

namespace cartwheel {

bool ExpiredEvents::MayBeFalse(const Now& now) const {
  const auto may_be_ahead = [&](const Member& member) {
    return member.id != context_->self() && context_->liveness.IsAlive(member.id) &&
           (now.mono_us < reads_until_us_ || !context_->catch_up.IsLevelWith(member.id));
  };
  return AreWanted() && std::ranges::any_of(context_->state->members, may_be_ahead);
}

void ExpiredEvents::OnSwept(const NodeStep& step, const EndedKey& ended) {
  if (!AreWanted()) return;
  const auto& [key, at_ms] = ended;
  // While this node was down, the next replica has announced its keys.
  const bool is_in_charge = context_->IsFirstLiveReplica(context_->SlotOf(key)) &&
                            (at_ms >= started_ms_ || context_->ring->n() == 1);
  if (is_in_charge && Announce(step, key, at_ms)) TellListeners(step, key, at_ms);
}

void ExpiredEvents::OnRead(const NodeStep& step, const KeyName& key, const Object& object) {
  OnMet(step, key, ExpiredAt(object, context_->ViewOf(key.db, step.now)), context_->self());
}

void ExpiredEvents::Meet(const NodeStep& step, const KeyName& key, int64_t at_ms,
                         NodeId coordinator) {
  if (at_ms < step.now.wall_ms - kRecentExpiryMs) return;
  const bool is_news = Announce(step, key, at_ms);
  if (coordinator == context_->self()) {
    if (is_news) TellListeners(step, key, at_ms);
  } else {
    step.Respond(coordinator, ExpiredNotice{context_->epoch(), key.db, at_ms, true, key.bytes});
  }
}

void ExpiredEvents::OnNotice(const NodeStep& step, const ExpiredNotice& notice) {
  if (!AreWanted()) return;
  const KeyName key(notice.db, notice.key);
  if (Announce(step, key, notice.at_ms) && notice.met) TellListeners(step, key, notice.at_ms);
}

void ExpiredEvents::PublishOwn(const NodeStep& step, const KeyName& key, std::string_view event,
                               uint32_t event_class) const {
  const uint32_t flags = context_->event_flags;
  if ((flags & event_class) == 0) return;
  ForEachEventMessage(flags, key, event, [&](std::string channel, std::string_view text) {
    for (const NodeId peer : context_->audience.ListenersOf(channel)) {
      step.Request(peer, Publish{context_->epoch(), false, channel, text});
    }
    step.effects->published.push_back({false, std::move(channel), std::string(text)});
  });
}

bool ExpiredEvents::Announce(const NodeStep& step, const KeyName& key, int64_t at_ms) {
  if (newer_.size() == kMostRemembered ||
      step.now.mono_us - newer_since_us_ > 2000 * kRecentExpiryMs) {
    older_ = std::exchange(newer_, {});
    newer_since_us_ = step.now.mono_us;
  }
  const uint64_t hash = Hash64(key.bytes, static_cast<uint64_t>(at_ms) << 16 ^ key.db);
  if (older_.contains(hash) || !newer_.insert(hash).second) return false;
  if (context_->options.mode != RedisMode::kCluster ||
      context_->IsFirstLiveReplica(context_->SlotOf(key))) {
    ForEachEventMessage(
        context_->event_flags, key, "expired", [&](std::string channel, std::string_view text) {
          step.effects->published.push_back({false, std::move(channel), std::string(text)});
        });
  }
  return true;
}

void ExpiredEvents::TellListeners(const NodeStep& step, const KeyName& key, int64_t at_ms) const {
  NodeList listeners;
  ForEachEventMessage(context_->event_flags, key, "expired",
                      [&](const std::string& channel, std::string_view) {
                        for (const NodeId peer : context_->audience.ListenersOf(channel)) {
                          if (!Contains(listeners, peer)) listeners.push_back(peer);
                        }
                      });
  for (const NodeId peer : listeners) {
    step.Request(peer, ExpiredNotice{context_->epoch(), key.db, at_ms, false, key.bytes});
  }
}

}  // namespace cartwheel
